/** Records requests as audit.k8s.io/v1 events, omitting Secret data and tokens. @module */
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import {
  type ApiHandler,
  type Authorizer,
  parseRequest,
  type RequestInfo,
  type ServerRequest,
  type ServerResponse,
  type UserInfo,
} from "../../generic/mod.ts";
import { decodeOrKeep, type RejectedRequest } from "../../serving/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import type { AuditSink } from "./log_file.ts";
import type { AuditDecision, AuditPolicy, Stage } from "./policy.ts";
import { parseKubeMessage } from "../../../shared/kube/client/mod.ts";
import { formatMicroTime } from "../../../shared/base/runtime/mod.ts";

export interface Audit {
  wrap(handler: ApiHandler): ApiHandler;
  authorizer(inner: Authorizer): Authorizer;
  /** Records a request that was rejected before it reached the handler. */
  recordRejection(request: RejectedRequest, status: { code: number; reason?: string; message?: string }): void;
}

/** Resources whose bodies are never recorded because they can contain Secret data or tokens. */
const SENSITIVE_RESOURCES = new Set([
  "/secrets",
  "/serviceaccounts/token",
  "authentication.k8s.io/tokenreviews",
  "convoy.kumodo.io/renders",
  "convoy.kumodo.io/plans",
  "convoy.kumodo.io/backups",
  "convoy.kumodo.io/restores",
  "convoy.kumodo.io/clusters/kubeconfig",
  "convoy.kumodo.io/releases/render",
  "convoy.kumodo.io/releases/values",
  "convoy.kumodo.io/releases/diff",
  "convoy.kumodo.io/releases/objects",
  "convoy.kumodo.io/releases/log",
  "convoy.kumodo.io/releasesets/diff",
]);

export function createAudit(policy: AuditPolicy, sink: AuditSink): Audit {
  const decisions = new WeakMap<UserInfo, { allowed: boolean; reason: string }>();
  return {
    authorizer: (inner) => ({
      async authorize(user, attributes) {
        const result = await inner.authorize(user, attributes);
        if (!decisions.has(user)) decisions.set(user, { allowed: result.allowed, reason: result.reason ?? "" });
        return result;
      },
    }),
    recordRejection(request, status) {
      const info = parseRequest(request.method, request.path);
      const user = request.user ?? { name: "", groups: [] };
      if (!info) return;
      const decision = policy.decide(request.impersonator ?? user, info);
      if (decision.level === "None") return;
      const event = buildEvent({ ...request, user }, info, decision);
      event["responseStatus"] = buildStatus(status);
      emit(sink, event, decision, "ResponseStarted");
    },
    wrap: (handler) => ({
      close: () => handler.close(),
      async handle(request) {
        const info = parseRequest(request.method, request.path);
        const decision = info && policy.decide(request.impersonator ?? request.user, info);
        if (!info || !decision || decision.level === "None") return await handler.handle(request);
        // Authorization decisions are keyed by user object, so each request needs its own copy.
        const auditedRequest = { ...request, user: { ...request.user } };
        const event = buildEvent(auditedRequest, info, decision);
        emit(sink, event, decision, "RequestReceived");
        let response: ServerResponse;
        try {
          response = await handler.handle(auditedRequest);
        } catch (error) {
          const responseStatus = buildStatus({ code: 500, reason: "InternalError" });
          emit(sink, { ...event, responseStatus }, decision, "Panic");
          throw error;
        }
        const authorization = decisions.get(auditedRequest.user);
        const allowed = authorization?.allowed ?? response.status !== 403;
        event["annotations"] = {
          "authorization.k8s.io/decision": allowed ? "allow" : "forbid",
          "authorization.k8s.io/reason": authorization?.reason ?? "",
        };
        if (!UNDECODED_BODY_CODES.has(response.status)) completeRef(event["objectRef"], info, request.body);
        const { body } = response;
        if (typeof body !== "string" && !(body instanceof Uint8Array)) {
          event["responseStatus"] = buildStatus({ code: response.status });
          emit(sink, event, decision, "ResponseStarted");
          return { ...response, body: notifyOnEnd(body, () => emit(sink, event, decision, "ResponseComplete")) };
        }
        recordResponse(event, info, decision, response);
        emit(sink, event, decision, "ResponseComplete");
        return response;
      },
    }),
  };
}

/** Status codes that mean the request body was rejected or never decoded. */
const UNDECODED_BODY_CODES = new Set([400, 401, 403, 405, 413, 415]);

/** Fills in `objectRef` fields that the URL does not provide from the request body, as kube-apiserver does. */
function completeRef(ref: JsonValue | undefined, info: RequestInfo, body: ServerRequest["body"]): void {
  if (!isObject(ref) || (info.verb !== "create" && info.verb !== "update")) return;
  const value = parseBody(body);
  const meta = isObject(value) ? getObject(value, "metadata") : {};
  for (const key of ["namespace", "name", "uid", "resourceVersion"]) {
    if (typeof meta[key] === "string" && meta[key] !== "") ref[key] ??= meta[key];
  }
}

async function* notifyOnEnd(body: AsyncIterable<string>, onEnd: () => void): AsyncGenerator<string> {
  try {
    yield* body;
  } finally {
    onEnd();
  }
}

function isSensitive(info: RequestInfo): boolean {
  return SENSITIVE_RESOURCES.has(`${info.group}/${info.resource}`) ||
    SENSITIVE_RESOURCES.has(`${info.group}/${info.resource}/${info.subresource}`);
}

function buildEvent(request: ServerRequest, info: RequestInfo, decision: AuditDecision): JsonObject {
  const { user, impersonator, sourceIp, headers } = request;
  const event: JsonObject = {
    kind: "Event",
    apiVersion: "audit.k8s.io/v1",
    level: decision.level,
    auditID: crypto.randomUUID(),
    stage: "",
    requestURI: redactTokens(request.path),
    verb: info.verb,
    user: userToJson(impersonator ?? user),
    ...(impersonator ? { impersonatedUser: userToJson(user) } : {}),
    sourceIPs: sourceIp ? [sourceIp] : [],
    ...(headers["user-agent"] ? { userAgent: headers["user-agent"] } : {}),
    requestReceivedTimestamp: formatMicroTime(Date.now()),
  };
  if (info.isResourceRequest) {
    event["objectRef"] = {
      resource: info.resource,
      ...(info.namespace ? { namespace: info.namespace } : {}),
      ...(info.name ? { name: info.name } : {}),
      ...(info.group ? { apiGroup: info.group } : {}),
      apiVersion: info.version,
      ...(info.subresource ? { subresource: info.subresource } : {}),
    };
  }
  if ((decision.level === "Request" || decision.level === "RequestResponse") && !isSensitive(info)) {
    const body = sanitizeBody(request.body, decision);
    if (body !== undefined) event["requestObject"] = body;
  }
  return event;
}

function recordResponse(event: JsonObject, info: RequestInfo, decision: AuditDecision, response: ServerResponse): void {
  const failed = response.status >= 400;
  const result = failed || (decision.level === "RequestResponse" && !isSensitive(info))
    ? sanitizeBody(response.body, decision)
    : undefined;
  const status = failed && isObject(result) ? result : {};
  const statusFields = Object.fromEntries(
    ["status", "message", "reason"].filter((f) => typeof status[f] === "string").map((f) => [f, status[f]!]),
  );
  // The error message for a rejected Secret may quote its data.
  if (isSensitive(info)) delete statusFields["message"];
  else if (typeof statusFields["message"] === "string") {
    statusFields["message"] = redactQuotedBody(statusFields["message"]);
  }
  event["responseStatus"] = { metadata: {}, ...statusFields, code: response.status };
  const ref = event["objectRef"];
  if (result !== undefined && !failed) {
    event["responseObject"] = result;
    const meta = isObject(result) ? getObject(result, "metadata") : {};
    if (isObject(ref) && info.verb === "create" && typeof meta["name"] === "string") ref["name"] ??= meta["name"];
  }
}

function buildStatus(status: { code: number; reason?: string; message?: string }): JsonObject {
  return {
    metadata: {},
    ...(status.code >= 400 ? { status: "Failure" } : {}),
    ...(status.reason ? { reason: status.reason } : {}),
    ...(status.message ? { message: status.message } : {}),
    code: status.code,
  };
}

function emit(sink: AuditSink, event: JsonObject, decision: AuditDecision, stage: Stage): void {
  if (decision.omitStages.includes(stage)) return;
  sink.write(stringifyJson({ ...event, stage, stageTimestamp: formatMicroTime(Date.now()) }));
}

function parseBody(body: ServerResponse["body"] | undefined): JsonValue | undefined {
  if (typeof body !== "string" && !(body instanceof Uint8Array)) return undefined;
  const text = typeof body === "string" ? body : new TextDecoder().decode(body);
  try {
    return parseJson(text);
  } catch {
    try {
      return parseYaml(text).value;
    } catch {
      return undefined;
    }
  }
}

function sanitizeBody(body: ServerResponse["body"] | undefined, decision: AuditDecision): JsonValue | undefined {
  let value = parseBody(body);
  // A scalar body has no kind, so it cannot be ruled out that it is Secret data.
  if (typeof value !== "object" || value === null || containsSecret(value)) return undefined;
  if (decision.omitManagedFields && isObject(value) && isObject(value["metadata"])) {
    const { managedFields: _, ...metadata } = value["metadata"];
    value = { ...value, metadata };
  }
  return value;
}

/** Reports whether a value contains a Secret at any depth. A value too deep to check is assumed to contain one. */
function containsSecret(value: JsonValue, levels = MAX_DEPTH): boolean {
  if (typeof value !== "object" || value === null) return false;
  if (levels === 0) return true;
  if (isObject(value) && (value["kind"] === "Secret" || Object.hasOwn(value, "stringData"))) return true;
  return Object.values(value).some((inner) => containsSecret(inner, levels - 1));
}

/** The maximum nesting depth that the server accepts in a request body. */
const MAX_DEPTH = 1_000;

/** Removes the request body that a missing-kind error quotes in its message. */
function redactQuotedBody(message: string): string {
  const [start] = parseKubeMessage(message, "MissingKind");
  return start ? `${start} the body` : message;
}

function userToJson(user: UserInfo): JsonObject {
  return {
    ...(user.name ? { username: user.name } : {}),
    ...(user.uid ? { uid: user.uid } : {}),
    ...(user.groups.length > 0 ? { groups: [...user.groups] } : {}),
    ...(user.extra ? { extra: structuredClone(user.extra) } : {}),
  };
}

/** Redacts query parameters with "token" in their name. Must run in linear time because the path is untrusted. */
function redactTokens(path: string): string {
  const queryStart = path.indexOf("?");
  if (queryStart < 0) return path;
  const parameters = path.slice(queryStart + 1).split("&").map((parameter) => {
    const name = parameter.split("=", 1)[0]!;
    const isToken = decodeOrKeep(name).toLowerCase().includes("token");
    return name.length < parameter.length && isToken ? `${name}=REDACTED` : parameter;
  });
  return `${path.slice(0, queryStart)}?${parameters.join("&")}`;
}
