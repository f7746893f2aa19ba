/** Says in `Warning` headers what an action on a Release or a ReleaseSet will do, with and without a dry run. @module */
import { GROUP, type Release, RELEASE_SET, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import { PREVIEW } from "../../../shared/api/preview/mod.ts";
import { parseWarnings } from "../../../shared/base/format/mod.ts";
import { isObject, type JsonObject, type JsonValue, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import { getField, getString } from "../../../shared/base/json_fields/mod.ts";
import type { Clock, Logger } from "../../../shared/base/runtime/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { createKubeClient, type KubeClient, StatusError } from "../../../shared/kube/client/mod.ts";
import {
  type ApiHandler,
  type Authorizer,
  inProcessTransport,
  isTrue,
  parseRequest,
  type RequestInfo,
  type ServerRequest,
  type ServerResponse,
  warningHeader,
} from "../../generic/mod.ts";
import { LOOPBACK_USER } from "../../serving/mod.ts";
import { createDiffCheck } from "../renders/diff.ts";
import type { PreviewContext, SetSnapshot } from "./context.ts";
import { previewReleaseAction } from "./release.ts";
import { previewSetAction } from "./set.ts";

/** The time limit of a preview without a dry run. The action is already stored, so only the response is delayed. */
const LIMIT_MS = 2_000;
const DRY_RUN_LIMIT_MS = 10_000;
const SUBRESOURCES = ["sync", "pin", "mutations", "lifecycle", "approve"];
/**
 * The size limit for parsing a request body to identify its action. It is small because the request has not been
 * authorized yet at that point. The bodies of ordinary actions are far shorter.
 */
const MAX_BODY_LENGTH = 16_384;

interface PreviewDeps {
  authorizer: Authorizer;
  clock: Clock;
  logger: Logger;
}

export function withActionPreviews(api: ApiHandler, deps: PreviewDeps): ApiHandler {
  return {
    handle(request) {
      const { method, path } = request;
      const info = method !== "GET" && path.startsWith(`/apis/${GROUP}/`) ? parseRequest(method, path) : undefined;
      const action = info && identifyAction(info, request);
      return action ? handleAction(api, deps, request, info, action) : api.handle(request);
    },
    close: () => api.close(),
  };
}

type Action = Pick<PreviewContext, "action" | "body">;

function identifyAction({ resource, subresource, name }: RequestInfo, request: ServerRequest): Action | undefined {
  if (!name || (resource !== RELEASES.plural && resource !== RELEASE_SETS.plural)) return undefined;
  if (SUBRESOURCES.includes(subresource)) {
    const body = parseBody(request.body);
    const isUnpin = subresource === "pin" && request.method === "DELETE";
    return { action: isUnpin ? "unpin" : subresource, body: isObject(body) ? body : {} };
  }
  if (subresource || !/^application\/(merge|json)-patch/.test(request.headers["content-type"] ?? "")) return undefined;
  const patch = parseBody(request.body) ?? {};
  const operation = Array.isArray(patch) ? patch.findLast((one) => getString(one, "path") === "/spec/suspend") : {};
  const suspend = getField(operation ?? {}, "value") ?? getField(patch, "spec", "suspend");
  return typeof suspend === "boolean" ? { action: suspend ? "pause" : "unpause", body: {} } : undefined;
}

/** Parses a JSON body. Returns undefined if it is too long or invalid, and leaves errors to the request's handler. */
function parseBody(body: ServerResponse["body"] | undefined, maxLength = MAX_BODY_LENGTH): JsonValue | undefined {
  if (!(typeof body === "string" || body instanceof Uint8Array) || body.length > maxLength) return undefined;
  try {
    return parseJson(typeof body === "string" ? body : new TextDecoder().decode(body));
  } catch {
    return undefined;
  }
}

async function handleAction(
  api: ApiHandler,
  { authorizer, clock, logger }: PreviewDeps,
  request: ServerRequest,
  info: RequestInfo,
  { action, body }: Action,
): Promise<ServerResponse> {
  const { resource, namespace, name, query } = info;
  // Give the preview's own reads a copy of the user. The audit log stores the authorization decision in a WeakMap keyed
  // by the user object, so with the same object these reads would overwrite the decision for the action.
  const user = { ...request.user };
  const [client, hub] = [user, LOOPBACK_USER]
    .map((identity) => createKubeClient(inProcessTransport(api, identity), { clock })) as [KubeClient, KubeClient];
  using stack = new DisposableStack();
  stack.defer(() => [client, hub].forEach((one) => one.close()));
  const snapshot = resource === RELEASE_SETS.plural ? readSet(client, info) : undefined;
  const response = await api.handle(request);
  const object = response.status === 200 ? parseBody(response.body, Infinity) : undefined;
  if (!isObject(object) || !object["spec"]) return response;

  const warnings = parseWarnings(response.headers["warning"]);
  const isDryRun = query.has("dryRun") || body["dryRun"] !== undefined;
  const ctx: PreviewContext = {
    action: action === "lifecycle" ? getString(object, "spec", "lifecycle", "action").toLowerCase() : action,
    body,
    query,
    isDryRun,
    now: clock.now(),
    client,
    hub,
    mayDiff: () => createDiffCheck(authorizer, user)(resource, namespace, name),
    warn: (text) => void warnings.push(text),
    rollouts: [],
  };
  const preview = snapshot
    ? snapshot.then((before) => previewSetAction(ctx, object as unknown as ReleaseSet, before))
    : previewReleaseAction(ctx, object as unknown as Release);
  const end = Promise.withResolvers<unknown>();
  stack.defer(clock.after(isDryRun ? DRY_RUN_LIMIT_MS : LIMIT_MS, () => end.resolve("it took too long")));
  preview.then(end.resolve, end.resolve);
  const failure = await end.promise;
  if (failure instanceof Error && !(failure instanceof StatusError)) {
    logger.error("Cannot preview an action", failure, { resource, namespace, name });
  }
  // Hide the error's text. Some reads use the server's permissions, so it could reveal objects that the user may not
  // read.
  const cause = typeof failure === "string" ? failure : "the server could not read some of the required objects";
  if (failure) warnings.push(`this preview is incomplete, because ${cause}`);
  if (warnings.length > 0) response.headers["warning"] = warningHeader(warnings);
  if (!isDryRun || !isTrue(query.get(PREVIEW))) return response;
  return {
    ...response,
    body: stringifyJson({ ...object, preview: { rollouts: ctx.rollouts } } as unknown as JsonObject),
  };
}

/** Reads a ReleaseSet and its Releases. The action runs concurrently, so the result may already include its write. */
async function readSet(client: KubeClient, { namespace, name }: RequestInfo): Promise<SetSnapshot> {
  const labelSelector = `${RELEASE_SET}=${setLabel(name)}`;
  const [set, list] = await Promise.all([
    client.get<ReleaseSet>(RELEASE_SETS, { namespace, name }).catch(() => undefined),
    client.list<Release>(RELEASES, { namespace, labelSelector }).catch(() => undefined),
  ]);
  return { set, members: list?.items };
}
