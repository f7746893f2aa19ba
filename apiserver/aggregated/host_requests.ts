/** Serves the few requests outside Convoy's group that the shared web UI needs. @module */
import { getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { type JsonObject, parseJsonObject, stringifyJson } from "../../shared/base/json/mod.ts";
import type { Logger } from "../../shared/base/runtime/mod.ts";
import { failure, StatusError, type Transport, type TransportResponse } from "../../shared/kube/client/mod.ts";
import {
  type ApiHandler,
  authorize,
  type Authorizer,
  badRequest,
  nameErrors,
  parseRequest,
  type RequestInfo,
  type ServerRequest,
  type ServerResponse,
} from "../generic/mod.ts";
import { HOST_TIMEOUT_MS } from "./core_proxy.ts";

export interface HostRequestOptions {
  /** Has the API server's own credentials, which can also read Secrets. */
  host: Transport;
  /** Authorizes the request itself, and may audit the decision. */
  authorizer: Authorizer;
  /** Answers the question in a SelfSubjectAccessReview. */
  reviewer: Authorizer;
  logger: Logger;
}

const LIST_PARAMETERS = ["fieldSelector", "labelSelector", "limit", "continue", "resourceVersion"];
/** The user's token and permission are checked only when a watch starts. */
const MAX_WATCH_SECONDS = 60;
const MAX_LIST_BYTES = 32 * 2 ** 20;

/**
 * Serves the self reviews, and lists and watches of the host's Events and Namespaces. The host may not know the user,
 * so each read is authorized with a review and then sent with the server's credentials. Everything else is not found.
 */
export function serveHostRequests(options: HostRequestOptions): ApiHandler {
  async function route(request: ServerRequest): Promise<ServerResponse> {
    const info = parseRequest(request.method, request.path);
    if (info?.isResourceRequest && info.version === "v1" && !info.name && !info.subresource) {
      const isRead = info.method === "GET";
      const isReview = info.method === "POST" && !info.namespace;
      const resource = `${info.group}/${info.resource}`;
      if (isRead && ["/events", "/namespaces"].includes(resource)) return await readFromHost(request, info, options);
      if (isReview && resource === "authentication.k8s.io/selfsubjectreviews") return reviewSelf(request);
      if (isReview && resource === "authorization.k8s.io/selfsubjectaccessreviews") {
        return await reviewOwnAccess(request, options.reviewer);
      }
    }
    throw failure(404, "NotFound", "the server could not find the requested resource");
  }
  return {
    close: async () => {},
    handle: (request) =>
      route(request).catch((error) => {
        if (error instanceof StatusError) return toResponse(error.code, error.status);
        if (!request.signal?.aborted) options.logger.error("Cannot read from the host cluster for the web UI", error);
        const message = "Cannot read from the host cluster; see the log of Convoy's API server";
        return toResponse(503, failure(503, "ServiceUnavailable", message).status);
      }),
  };
}

async function readFromHost(
  request: ServerRequest,
  info: RequestInfo,
  { host, authorizer }: HostRequestOptions,
): Promise<ServerResponse> {
  const { namespace, resource, verb } = info;
  if (namespace && nameErrors("dns1123Label", namespace).length > 0) {
    throw badRequest(`Cannot ${verb} ${resource}: ${JSON.stringify(namespace)} is not a valid namespace name`);
  }
  await authorize(authorizer, request.user, info);
  // The request is built from what was authorized, so the host cannot read the client's path or headers differently.
  const query = new URLSearchParams([...info.query].filter(([name]) => LIST_PARAMETERS.includes(name)));
  let timeoutMs = HOST_TIMEOUT_MS;
  if (verb === "watch") {
    const requested = Number.parseInt(info.query.get("timeoutSeconds") ?? "");
    const seconds = requested > 0 ? Math.min(requested, MAX_WATCH_SECONDS) : MAX_WATCH_SECONDS;
    query.set("watch", "true");
    query.set("allowWatchBookmarks", String(info.query.get("allowWatchBookmarks") === "true"));
    query.set("timeoutSeconds", String(seconds));
    timeoutMs += seconds * 1000;
  }
  const response = await host.request({
    method: "GET",
    path: `/api/v1/${namespace && `namespaces/${namespace}/`}${resource}?${query}`,
    headers: { accept: "application/json" },
    signal: AbortSignal.any([AbortSignal.timeout(timeoutMs), request.signal ?? []].flat()),
  });
  const { status } = response;
  const headers = { "content-type": "application/json", "cache-control": "no-cache, private" };
  if (verb === "watch" && status === 200) return { status, headers, body: readEvents(response) };
  const body = await response.text({
    max: MAX_LIST_BYTES,
    error: () => badRequest(`Cannot list ${resource}: the result exceeds 32 MiB; use a selector or a limit`),
  });
  // The browser would take these codes to be about the user.
  if (status === 401 || status === 403) {
    throw new Error(
      `the host cluster returned ${status}: allow the API server's ServiceAccount to ${verb} ${resource}`,
    );
  }
  return { status, headers, body };
}

async function* readEvents(response: TransportResponse): AsyncGenerator<string> {
  for await (const line of response.lines()) yield `${line}\n`;
}

function reviewSelf({ user: { name, ...rest } }: ServerRequest): ServerResponse {
  const status = { userInfo: { username: name, ...rest } };
  return toResponse(201, { kind: "SelfSubjectReview", apiVersion: "authentication.k8s.io/v1", metadata: {}, status });
}

async function reviewOwnAccess({ user, body }: ServerRequest, reviewer: Authorizer): Promise<ServerResponse> {
  const attributes = getObject(getObject(parseObject(body), "spec"), "resourceAttributes");
  const read = (name: string): string => getString(attributes, name);
  if (!read("verb") || !read("resource")) {
    throw badRequest("Cannot review access: set spec.resourceAttributes.verb and spec.resourceAttributes.resource");
  }
  const status = await reviewer.authorize(user, {
    isResourceRequest: true,
    path: "",
    verb: read("verb"),
    group: read("group"),
    version: read("version"),
    resource: read("resource"),
    subresource: read("subresource"),
    namespace: read("namespace"),
    name: read("name"),
  });
  const spec = { resourceAttributes: attributes };
  const apiVersion = "authorization.k8s.io/v1";
  return toResponse(201, { kind: "SelfSubjectAccessReview", apiVersion, metadata: {}, spec, status });
}

function parseObject(body: ServerRequest["body"]): JsonObject {
  const value = parseJsonObject(typeof body === "string" ? body : new TextDecoder().decode(body));
  if (value) return value;
  throw badRequest("Cannot review access: the request body is not a JSON object");
}

function toResponse(status: number, body: object): ServerResponse {
  return { status, headers: { "content-type": "application/json" }, body: stringifyJson(body) };
}
