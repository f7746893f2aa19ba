/**
 * The outer request handler, which records request metrics and serves /metrics, the CRD list and OIDC discovery.
 * @module
 */
import { customResourceDefinitions } from "../convoy/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { failure, StatusError } from "../../shared/kube/client/mod.ts";
import type { Logger, Metrics } from "../../shared/base/runtime/mod.ts";
import {
  type ApiHandler,
  authorize,
  type Authorizer,
  type KindDefinition,
  parseRequest,
  type RequestAttributes,
  type ServerRequest,
  type ServerResponse,
} from "../generic/mod.ts";
import type { TokenKeys } from "../auth/mod.ts";

interface OuterHandlerOptions {
  api: ApiHandler;
  authorizer: Authorizer;
  metrics: Metrics;
  kinds: readonly KindDefinition[];
  /** The token issuer published at `/.well-known/openid-configuration` and `/openid/v1/jwks`. */
  issuer: { issuer: string; keys: TokenKeys; url(): string };
  logger: Logger;
}

/** Wraps the API handler. Metric labels come from a fixed set, so clients cannot increase their cardinality. */
export function createOuterHandler(options: OuterHandlerOptions): ApiHandler {
  const { api, metrics, kinds } = options;
  const measure = measureRequests(metrics, kinds);
  return {
    async handle(request) {
      const info = parseRequest(request.method, request.path);
      const done = measure(info);
      let response: ServerResponse;
      try {
        response = (info && await serveExtraPaths(request, info, options)) ?? await api.handle(request);
      } catch (error) {
        response = toErrorResponse(error, options.logger);
      }
      return done(response);
    },
    close: () => api.close(),
  };
}

async function serveExtraPaths(
  request: ServerRequest,
  info: RequestAttributes,
  { authorizer, metrics, issuer }: OuterHandlerOptions,
): Promise<ServerResponse | undefined> {
  if (info.path === "/metrics") {
    await authorize(authorizer, request.user, info);
    const headers = { "content-type": "text/plain; version=0.0.4; charset=utf-8" };
    return { status: 200, headers, body: await metrics.text() };
  }
  if (request.method === "GET" && info.path === CRDS_PATH) {
    // The list reveals no more than discovery does, so it requires the same permission.
    await authorize(authorizer, request.user, parseRequest("GET", "/apis")!);
    return { status: 200, headers: { "content-type": "application/json" }, body: crdList() };
  }
  if (request.method === "GET" && (info.path === OIDC_CONFIG_PATH || info.path === JWKS_PATH)) {
    await authorize(authorizer, request.user, info);
    const { verifying } = await issuer.keys.current();
    const isKeys = info.path === JWKS_PATH;
    const body = isKeys ? { keys: verifying.map((key) => ({ ...key.jwk })) } : {
      issuer: issuer.issuer,
      jwks_uri: `${issuer.url()}${JWKS_PATH}`,
      response_types_supported: ["id_token"],
      subject_types_supported: ["public"],
      id_token_signing_alg_values_supported: [...new Set(verifying.map((key) => key.alg))].sort(),
    };
    const type = isKeys ? "application/jwk-set+json" : "application/json";
    return {
      status: 200,
      headers: { "content-type": type, "cache-control": "public, max-age=3600" },
      body: JSON.stringify(body),
    };
  }
  return undefined;
}

/** kubectl lists CRDs before reporting an unknown kind, and prints a misleading error if that request fails. */
const CRDS_PATH = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
let crds: string | undefined;

function crdList(): string {
  return crds ??= stringifyJson({
    kind: "CustomResourceDefinitionList",
    apiVersion: "apiextensions.k8s.io/v1",
    metadata: {},
    items: customResourceDefinitions(),
  });
}

const OIDC_CONFIG_PATH = "/.well-known/openid-configuration";
const JWKS_PATH = "/openid/v1/jwks";

function toErrorResponse(error: unknown, logger: Logger): ServerResponse {
  if (!(error instanceof StatusError)) logger.error("Request failed", error);
  const { status } = error instanceof StatusError
    ? error
    : failure(500, "InternalError", "Internal error occurred: the request could not be handled");
  return { status: status.code, headers: { "content-type": "application/json" }, body: stringifyJson(status) };
}

/** Returns a function that starts timing a request. Call its result with the response to record the metrics. */
function measureRequests(metrics: Metrics, kinds: readonly KindDefinition[]) {
  const known = new Set(kinds.map((kind) => `${kind.group}/${kind.plural}`));
  const requests = metrics.counter(
    "convoy_apiserver_requests_total",
    "Number of API requests, by verb, resource and status code",
    ["verb", "resource", "code"],
  );
  const seconds = metrics.histogram(
    "convoy_apiserver_request_seconds",
    "Duration of API requests in seconds, excluding watches",
    ["verb", "resource"],
    [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 30],
  );
  const watches = metrics.gauge("convoy_apiserver_watches", "Number of open watches, by resource", ["resource"]);
  const open = new Map<string, number>();
  const count = (resource: string, delta: number) => {
    open.set(resource, (open.get(resource) ?? 0) + delta);
    watches.set(open.get(resource)!, { resource });
  };
  return (info: RequestAttributes | undefined) => {
    const started = performance.now();
    const isKnown = info?.isResourceRequest && known.has(`${info.group}/${info.resource}`);
    const subresource = info?.subresource ? `/${SUBRESOURCES.has(info.subresource) ? info.subresource : "other"}` : "";
    const resource = isKnown ? info.resource + subresource : "";
    const verb = info && VERBS.has(info.verb) ? info.verb : "other";
    return (response: ServerResponse): ServerResponse => {
      requests.inc({ verb, resource, code: String(response.status) });
      const { body } = response;
      if (typeof body === "string" || body instanceof Uint8Array || response.finite) {
        seconds.observe((performance.now() - started) / 1000, { verb, resource });
        return response;
      }
      return { ...response, body: trackOpenWatch(body, resource, count) };
    };
  };
}

const VERBS = new Set(["get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"]);
const SUBRESOURCES = new Set([
  "status",
  "sync",
  "pin",
  "mutations",
  "lifecycle",
  "render",
  "values",
  "diff",
  "objects",
  "log",
  "finalize",
]);

/** Counts a watch as open while its stream is read. An async generator would add overhead to every event. */
function trackOpenWatch(
  body: AsyncIterable<string>,
  resource: string,
  count: (resource: string, delta: number) => void,
): AsyncIterable<string> {
  return {
    [Symbol.asyncIterator]() {
      const chunks = body[Symbol.asyncIterator]();
      let open = true;
      count(resource, 1);
      const end = () => {
        if (open) count(resource, -1);
        open = false;
      };
      return {
        async next() {
          try {
            const chunk = await chunks.next();
            if (chunk.done) end();
            return chunk;
          } catch (error) {
            end();
            throw error;
          }
        },
        async return() {
          end();
          return await chunks.return?.() ?? { done: true, value: undefined };
        },
      };
    },
  };
}
