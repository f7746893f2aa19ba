/** Dispatches resource requests and serves discovery, OpenAPI and health checks. @module */
import { type JsonObject, parseJson, stringifyJson } from "../../shared/base/json/mod.ts";
import { silentLogger, systemClock, trimTrailing } from "../../shared/base/runtime/mod.ts";
import { authorize } from "./authorize.ts";
import type { ApiServer, ApiServerOptions, KindDefinition, ServerRequest, ServerResponse } from "./contract.ts";
import {
  apiGroupList,
  apiResourceList,
  apiVersions,
  buildAggregatedDiscovery,
  findApiGroup,
  versionInfo,
} from "./discovery/discovery.ts";
import { badRequest, failure, methodNotAllowed, StatusError, tooLarge, UNKNOWN_PATH, unknownPath } from "./errors.ts";
import { EventCache } from "./handlers/event_cache.ts";
import { createNamespaceCheck } from "./handlers/namespace_check.ts";
import { LiveCache } from "./handlers/live_cache.ts";
import { checkRoute, negotiate, ROUTE_MEDIA_TYPES, wantsAggregated } from "./codec/negotiate.ts";
import { OpenApi } from "./discovery/openapi.ts";
import { OPENAPI_V2_PROTOBUF, prefersOpenApiProtobuf } from "./codec/protobuf/mod.ts";
import { Registry } from "./registry.ts";
import { isTrue, parseRequest, type RequestInfo } from "./request_info.ts";
import { handleResource, type ResourceHost } from "./handlers/resource_handler.ts";
import { jsonResponse, statusResponse } from "./codec/responses.ts";
import {
  StorageClosed,
  StorageDiskError,
  StorageTooLarge,
  StorageUnavailable,
  StorageUnreadable,
} from "../storage/mod.ts";
import { Workers } from "./gc/workers.ts";

/** Creates an API server. The caller must close the server before closing its storage. */
export function createApiHandler(options: ApiServerOptions): ApiServer {
  return new Server(options);
}

class Server implements ApiServer {
  readonly #registry = new Registry();
  readonly #host: ResourceHost;
  readonly #openapi: OpenApi;
  readonly #workers: Workers;
  readonly #watchClosers = new Set<() => void>();
  #closed = false;

  constructor(private readonly options: ApiServerOptions) {
    const { storage, clock = systemClock, logger = silentLogger } = options;
    this.#registry.setStaticKinds(options.kinds);
    this.#openapi = new OpenApi(this.#registry, versionInfo(options.version).gitVersion);
    this.#host = {
      storage,
      ...(options.admitIsReadOnly ?? !options.admit ? { liveCache: new LiveCache() } : {}),
      clock,
      registry: this.#registry,
      authorizer: options.authorizer,
      admit: options.admit,
      admitDelete: options.admitDelete,
      onDeleted: options.onDeleted,
      explainUnknown: options.explainUnknown,
      events: new EventCache(),
      maxObjectBytes: options.maxObjectBytes ?? Infinity,
      bookmarkMs: options.bookmarkMs ?? 60_000,
      finalizesCrds: (options.serveCrds ?? false) && options.workers !== false,
      checkNamespace: createNamespaceCheck(this.#registry, options),
      track: (end) => {
        this.#watchClosers.add(end);
        return () => this.#watchClosers.delete(end);
      },
    };
    this.#workers = new Workers({
      host: this.#host,
      logger,
      serveCrds: options.serveCrds ?? false,
      collectGarbage: options.workers ?? true,
      kindsChanged: () => this.#openapi.reset(),
    });
  }

  setKinds(kinds: KindDefinition[]): void {
    this.#registry.setStaticKinds(kinds);
    this.#openapi.reset();
  }

  kinds(): KindDefinition[] {
    return this.#registry.all().map((k) => k.def);
  }

  settled(): Promise<void> {
    return this.#workers.settled();
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const end of [...this.#watchClosers]) end();
    await this.#workers.close();
  }

  async handle(request: ServerRequest): Promise<ServerResponse> {
    const info = parseRequest(request.method, request.path);
    let response: ServerResponse;
    try {
      if (!info) throw badRequest("The request path contains invalid percent-encoding");
      if (this.#closed) throw failure(503, "ServiceUnavailable", "the server is shutting down");
      await this.#workers.ready();
      response = info.isResourceRequest
        ? await handleResource(this.#host, request, info)
        : await this.#handleNonResource(request, info);
    } catch (error) {
      response = this.#errorResponse(error, request);
    }
    response.headers["cache-control"] ??= "no-cache, private";
    return prettyPrint(response, info?.query);
  }

  #errorResponse(error: unknown, request: ServerRequest): ServerResponse {
    let status: StatusError;
    if (error instanceof StatusError) status = error;
    else if (error instanceof StorageClosed) {
      status = failure(503, "ServiceUnavailable", "the storage backend is closed");
    } else if (error instanceof StorageUnavailable) {
      const retry = { retryAfterSeconds: 1 };
      status = error.outcomeUnknown
        ? failure(504, "Timeout", `Timeout: ${error.message}`, retry)
        : failure(503, "ServiceUnavailable", error.message, retry);
    } else if (error instanceof StorageTooLarge) {
      status = tooLarge(error.message);
    } else if (error instanceof StorageDiskError) {
      this.options.logger?.error("Failed to write to storage", error, { path: request.path.split("?")[0]! });
      status = failure(500, "InternalError", `Internal error occurred: ${error.message}`);
    } else if (error instanceof StorageUnreadable) {
      // The message is safe to return: it names the object and the cause, but contains no stored data.
      this.options.logger?.error("Failed to read a stored object", error);
      status = failure(500, "InternalError", `Internal error occurred: ${error.message}`);
    } else {
      // The cause is only logged, because it may contain sensitive data.
      const logger = this.options.logger ?? silentLogger;
      logger.error("Request failed", error, { method: request.method, path: request.path.split("?")[0] });
      status = failure(500, "InternalError", "Internal error occurred: the request could not be handled", {
        causes: [{ message: "the request could not be handled" }],
      });
    }
    // kube-apiserver returns a plain-text 404 for paths outside its built-in routes.
    const path = request.path.split("?")[0]!;
    if (status.code === 404 && status.status.message === UNKNOWN_PATH && !this.#isBuiltinRoute(path)) {
      return pageNotFound();
    }
    return statusResponse(status, request.headers["accept"]);
  }

  async #handleNonResource(request: ServerRequest, info: RequestInfo): Promise<ServerResponse> {
    await authorize(this.options.authorizer, request.user, info);
    const path = trimTrailing(info.path, "/") || "/";
    const accept = request.headers["accept"];
    if (this.#isBuiltinRoute(path)) {
      // Only the built-in routes check the method and the Accept header.
      if (request.method !== "GET") throw methodNotAllowed();
      if (!wantsAggregated(accept) || path !== "/api") {
        checkRoute(accept, path === "/version" ? ROUTE_MEDIA_TYPES.json : ROUTE_MEDIA_TYPES.item);
      }
    }
    const json = (value: JsonObject) => jsonResponse(200, value, negotiate(accept, false, false));
    if (path === "/api" || path === "/apis") {
      const core = path === "/api";
      if (wantsAggregated(accept)) {
        return {
          status: 200,
          headers: {
            "content-type": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList",
            "vary": "Accept",
            "cache-control": "public",
          },
          body: stringifyJson(buildAggregatedDiscovery(this.#registry, core)),
        };
      }
      const host = request.headers["host"] ?? request.headers[":authority"] ?? "";
      return json(core ? apiVersions(this.#registry, host) : apiGroupList(this.#registry));
    }
    const parts = path.split("/").slice(1).map(decodeURIComponent);
    if (parts[0] === "api" && parts.length === 2) {
      return json(requireFound(apiResourceList(this.#registry, "", parts[1]!)));
    }
    if (parts[0] === "apis" && parts.length === 2) return json(requireFound(findApiGroup(this.#registry, parts[1]!)));
    if (parts[0] === "apis" && parts.length === 3) {
      return json(requireFound(apiResourceList(this.#registry, parts[1]!, parts[2]!)));
    }
    if (parts[0] === "openapi") return this.#openapiDocument(path, request);
    if (path === "/version") return json({ ...versionInfo(this.options.version) });
    if (/^\/(healthz|livez|readyz)(\/|$)/.test(path)) {
      return await this.#runHealthChecks(path.split("/")[1]!, info);
    }
    if (path === "/") return json({ paths: this.#rootPaths() });
    throw unknownPath();
  }

  /** Reports whether kube-apiserver would handle the path with its router for built-in kinds. */
  #isBuiltinRoute(path: string): boolean {
    const [first, group, version] = path.split("/").slice(1);
    if (first === "api" || path === "/version") return true;
    if (first !== "apis" || group === undefined || version === undefined) return false;
    return this.#registry.all().some(({ def, custom }) => def.group === group && !custom);
  }

  #openapiDocument(path: string, request: ServerRequest): ServerResponse {
    const respond = (body: string | Uint8Array, hash: string, type = "application/json"): ServerResponse => {
      const etag = `"${hash}"`;
      const headers = { "content-type": type, etag };
      if (request.headers["if-none-match"] === etag) return { status: 304, headers, body: "" };
      return { status: 200, headers, body };
    };
    if (path === "/openapi/v2") {
      const { text, hash } = this.#openapi.v2();
      const response = prefersOpenApiProtobuf(request.headers["accept"])
        ? respond(this.#openapi.v2Protobuf(), `${hash}-P`, OPENAPI_V2_PROTOBUF)
        : respond(text, hash);
      response.headers["vary"] = "Accept-Encoding, Accept";
      return response;
    }
    if (path === "/openapi/v3") {
      const response = jsonResponse(200, this.#openapi.index());
      // kube-apiserver sets no content type here, so Go detects the body as plain text.
      response.headers["content-type"] = "text/plain; charset=utf-8";
      return response;
    }
    const document = this.#openapi.v3(path.slice("/openapi/v3/".length));
    if (!path.startsWith("/openapi/v3/") || !document) throw unknownPath();
    return respond(document.text, document.hash);
  }

  async #runHealthChecks(endpoint: string, info: RequestInfo): Promise<ServerResponse> {
    const lines: string[] = [];
    let failed = false;
    const all: Record<string, () => Promise<void>> = endpoint === "livez" ? { ping: async () => {} } : {
      ping: async () => {},
      storage: async () => void await this.#host.storage.currentRevision(),
      ...(endpoint === "readyz" ? this.options.readyChecks : {}),
    };
    const requested = info.path.split("/").slice(2);
    if (requested.length > 0 && (requested.length > 1 || !Object.hasOwn(all, requested[0]!))) throw unknownPath();
    const excluded = new Set(info.query.getAll("exclude"));
    const checks = Object.entries(all).filter(([name]) =>
      requested.length > 0 ? name === requested[0] : !excluded.has(name)
    );
    for (const [name, check] of checks) {
      try {
        await check();
        lines.push(`[+]${name} ok`);
      } catch {
        failed = true;
        lines.push(`[-]${name} failed: reason withheld`);
      }
    }
    const headers = {
      "content-type": "text/plain; charset=utf-8",
      // kube-apiserver omits this header when an individual check succeeds.
      ...(requested.length > 0 && !failed ? {} : { "x-content-type-options": "nosniff" }),
    };
    if (failed) return { status: 500, headers, body: [...lines, `${endpoint} check failed`, ""].join("\n") };
    const body = requested.length === 0 && info.query.has("verbose")
      ? [...lines, `${endpoint} check passed`, ""].join("\n")
      : "ok";
    return { status: 200, headers, body };
  }

  #rootPaths(): string[] {
    const paths = new Set(["/api", "/apis", "/healthz", "/livez", "/openapi/v2", "/openapi/v3", "/readyz", "/version"]);
    for (const { def } of this.#registry.all()) {
      for (const { name, served } of def.versions) {
        if (!served) continue;
        if (def.group === "") paths.add(`/api/${name}`);
        else paths.add(`/apis/${def.group}`).add(`/apis/${def.group}/${name}`);
      }
    }
    return [...paths].sort();
  }
}

function pageNotFound(): ServerResponse {
  const headers = { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff" };
  return { status: 404, headers, body: "404 page not found\n" };
}

function requireFound<T>(value: T | undefined): T {
  if (value === undefined) throw unknownPath();
  return value;
}

/** Indents a JSON response if the request sets the `pretty` parameter. */
function prettyPrint(response: ServerResponse, query: URLSearchParams | undefined): ServerResponse {
  if (!query?.has("pretty") || !isTrue(query.get("pretty")) || typeof response.body !== "string") return response;
  if (response.headers["content-type"]?.startsWith("application/json") && response.body !== "") {
    response.body = stringifyJson(parseJson(response.body), 2) + "\n";
  }
  return response;
}
