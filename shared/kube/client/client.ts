/** Implements {@link KubeClient} on top of any {@link Transport}. @module */
import { isObject, parseJson, stringifyJson } from "../../base/json/mod.ts";
import { parseRetryAfter } from "../../base/net/mod.ts";
import { type Clock, type Metrics, PausableTimer, sleep, systemClock } from "../../base/runtime/mod.ts";
import {
  type KubeClient,
  type ListOptions,
  type Patch,
  type Transport,
  TransportError,
  type TransportRequest,
  type TransportResponse,
  UnexpectedResponseError,
  type WatchEvent,
  type WriteOptions,
} from "./contract.ts";
import { collectionPath, formatQuery, listQuery, objectPath, watchQuery } from "./paths.ts";
import { RateLimiter } from "./rate_limit.ts";
import { announceRequest } from "./request_listener.ts";
import { discardBody, parseErrorResponse, readErrorBody, readJsonResponse } from "./http/response.ts";
import { type ListSize, ResponseLimiter, ResponseLimitError, type ResponseLimits } from "./http/response_limits.ts";
import type { KubeList, KubeObject, ObjectKey, Resource } from "./types.ts";
import { type Exchange, OriginVerifier } from "./http/verify_origin.ts";
import { parseWarnings } from "../../base/format/mod.ts";

export interface KubeClientOptions {
  /** Maximum sustained number of requests per second. @default no limit */
  qps?: number;
  /** Maximum number of requests in a burst. @default 2 × qps */
  burst?: number;
  /** Timeout for the complete response. For a watch, it covers only the response headers. @default 60_000 */
  requestTimeoutMs?: number;
  /** Maximum number of retries after a 429 or 503 response with a Retry-After header. @default 4 */
  maxRetries?: number;
  /** Whether the caller retries after a 429, so that the client does not. @default false */
  callerRetriesThrottled?: boolean | undefined;
  /** Called with the headers of each response. */
  onResponse?(headers: TransportResponse["headers"]): void;
  /** Upper limit for the delay that a Retry-After header can request. @default 30_000 */
  maxRetryWaitMs?: number;
  /** Limits for a server that is not trusted with this process's memory. @default no limits */
  responseLimits?: ResponseLimits;
  /** The User-Agent header. @default "convoy" */
  userAgent?: string;
  /** Value of the `server` metric label, which identifies the server that this client calls. @default "convoy" */
  name?: string;
  clock?: Clock;
  metrics?: Metrics;
}

const PATCH_TYPES = {
  apply: "application/apply-patch+yaml",
  merge: "application/merge-patch+json",
  json: "application/json-patch+json",
  strategic: "application/strategic-merge-patch+json",
} as const;

/** Creates a client. Closing the client also closes the transport. */
export function createKubeClient(transport: Transport, options: KubeClientOptions = {}): KubeClient {
  const send = createSender(transport, options);
  const limiter = options.responseLimits &&
    new ResponseLimiter(transport.server ?? "the API server", options.responseLimits);
  const limited = (...args: Parameters<ResponseLimiter["limit"]>) => limiter?.limit(...args) ?? args[0];

  const verifier = new OriginVerifier((path, signal) =>
    requestJson({ method: "GET", path, ...(signal && { signal }) }, `GET ${path}`)
  );

  async function readError(exchange: Exchange): Promise<Error> {
    const { response, operation } = exchange;
    const error = parseErrorResponse(response.status, await readErrorBody(response), operation, response.headers);
    return await verifier.verifyError(error, exchange);
  }

  async function readResult<T>(exchange: Exchange): Promise<T> {
    const { response, operation } = exchange;
    if (response.status < 200 || response.status > 299) throw await readError(exchange);
    const body = await readJsonResponse(response, operation);
    verifier.verifyResult(body, exchange);
    return body as T;
  }

  async function requestJson<T>(
    request: TransportRequest,
    operation: string,
    { onWarning, isResult }: Pick<WriteOptions, "onWarning"> & Pick<Exchange, "isResult"> = {},
  ): Promise<T> {
    return await send(request, (response) => {
      if (onWarning) { for (const text of parseWarnings(response.headers.warning)) onWarning(text); }
      return readResult<T>({ request, response: limited(response), operation, isResult });
    });
  }

  async function list<T extends KubeObject>(resource: Resource, options: ListOptions = {}): Promise<KubeList<T>> {
    const path = collectionPath(resource, options.namespace) + listQuery(options);
    const request = { method: "GET" as const, path, headers: optionHeaders(options), ...pickSignal(options) };
    const size = limiter?.resumeList(options.continue);
    const isIndivisible = (options.limit ?? 0) <= 1;
    let page: KubeList<T>;
    try {
      const operation = `list ${resource.plural}`;
      page = await send(
        request,
        (response) => readResult<KubeList<T>>({ request, response: limited(response, size, isIndivisible), operation }),
      );
      page.items ??= [];
    } catch (error) {
      if (!(error instanceof ResponseLimitError) || isIndivisible) throw error;
      // Large objects fit in smaller pages. Callers already accept fewer items than they requested.
      return await list(resource, { ...options, limit: Math.ceil(options.limit! / 8) });
    }
    if (size) limiter!.addObjects(size, page.items.length, page.metadata.continue);
    return page;
  }

  /** Applies the limits of a list to the initial events of a watch, which end with a bookmark. */
  async function* limitInitialEvents<T>(events: AsyncIterable<WatchEvent<T>>, size: ListSize) {
    let isInitial = true;
    for await (const event of events) {
      isInitial &&= event.type !== "BOOKMARK" || !event.object.metadata?.annotations?.["k8s.io/initial-events-end"];
      if (isInitial) limiter!.addObjects(size, 1);
      yield event;
    }
  }

  async function write<T>(
    method: "POST" | "PUT" | "PATCH",
    path: string,
    body: unknown,
    contentType: string,
    options: WriteOptions & { force?: boolean },
    operation: string,
  ): Promise<T> {
    const request = {
      method,
      path: path + formatQuery({
        fieldManager: options.fieldManager,
        dryRun: options.dryRun ? "All" : undefined,
        fieldValidation: options.fieldValidation,
        force: options.force || undefined,
      }),
      headers: { "content-type": contentType, ...optionHeaders(options) },
      body: stringifyJson(body),
      ...pickSignal(options),
    };
    return await requestJson<T>(request, operation, options);
  }

  // The methods are async so that invalid arguments reject the promise, like every other error.
  return {
    async get(resource, key, options = {}) {
      return requestJson(
        {
          method: "GET",
          path: objectPath(resource, key, options.subresource),
          headers: impersonationHeaders(options),
          ...pickSignal(options),
        },
        `get ${formatObjectRef(resource, key)}`,
        options,
      );
    },
    list,
    async watch<T extends KubeObject>(resource: Resource, options: Parameters<KubeClient["watch"]>[1] = {}) {
      const operation = `watch ${resource.plural}`;
      const path = collectionPath(resource, options.namespace) + watchQuery(options);
      const request = { method: "GET" as const, path, headers: optionHeaders(options), ...pickSignal(options) };
      return await send(request, async (response, release) => {
        const exchange = { request, response: limited(response), operation };
        if (response.status !== 200) throw await readError(exchange);
        await verifier.verifyWatch(exchange);
        const size = options.sendInitialEvents ? limiter?.resumeList(undefined) : undefined;
        const events = watchEvents<T>(limited(response, size), operation, options.signal, release);
        return size ? limitInitialEvents(events, size) : events;
      }, true);
    },
    async stream(resource, key, options) {
      const operation = `read the ${options.subresource} of ${formatObjectRef(resource, key)}`;
      const request = {
        method: "GET" as const,
        path: objectPath(resource, key, options.subresource) + formatQuery(options.query ?? {}),
        headers: { accept: "application/json, */*", ...impersonationHeaders(options) },
        isolated: true,
        ...pickSignal(options),
      };
      return await send(request, async (response, release) => {
        if (response.status === 200) return readChunks(response, operation, options.signal, release);
        throw parseErrorResponse(response.status, await readErrorBody(limited(response)), operation, response.headers);
      }, true);
    },
    async create(resource, object, options = {}) {
      const { namespace, name } = object.metadata;
      // A subresource such as pods/x/eviction is created below its object.
      const path = options.subresource
        ? objectPath(resource, object.metadata, options.subresource)
        : collectionPath(resource, namespace);
      if (resource.namespaced && !namespace) {
        throw new TypeError(`Cannot create ${resource.kind} "${name}": it has no namespace`);
      }
      const operation = `create ${formatObjectRef(resource, object.metadata)}`;
      return write("POST", path, object, "application/json", options, operation);
    },
    async update(resource, object, options = {}) {
      const path = objectPath(resource, object.metadata, options.subresource);
      const operation = `update ${formatObjectRef(resource, object.metadata)}`;
      return write("PUT", path, object, "application/json", options, operation);
    },
    async patch<T extends KubeObject>(resource: Resource, key: ObjectKey, patch: Patch, options: WriteOptions = {}) {
      const force = patch.type === "apply" && patch.force === true;
      const path = objectPath(resource, key, options.subresource);
      const operation = `patch ${formatObjectRef(resource, key)}`;
      return write<T>("PATCH", path, patch.body, PATCH_TYPES[patch.type], { ...options, force }, operation);
    },
    async apply(resource, object, options) {
      const path = objectPath(resource, object.metadata, options.subresource);
      const operation = `apply ${formatObjectRef(resource, object.metadata)}`;
      return write("PATCH", path, object, PATCH_TYPES.apply, options, operation);
    },
    async delete(resource, key, options = {}) {
      const { preconditions, propagationPolicy, gracePeriodSeconds } = options;
      // The server ignores the query of a DELETE request with a body. It is set for proxies and audit logs.
      const dryRun = options.dryRun ? ["All"] : undefined;
      const fields = { preconditions, propagationPolicy, gracePeriodSeconds, dryRun };
      return await requestJson({
        method: "DELETE",
        path: objectPath(resource, key) + formatQuery({ dryRun: dryRun?.[0] }),
        headers: { "content-type": "application/json", ...impersonationHeaders(options) },
        body: stringifyJson({ apiVersion: "v1", kind: "DeleteOptions", ...fields }),
        ...pickSignal(options),
      }, `delete ${formatObjectRef(resource, key)}`);
    },
    async raw(request) {
      return requestJson(
        {
          method: request.method,
          path: request.path,
          headers: {
            ...request.headers,
            ...impersonationHeaders(request),
            ...(request.accept ? { accept: request.accept } : {}),
            ...(request.body === undefined ? {} : { "content-type": request.contentType ?? "application/json" }),
          },
          ...(request.body === undefined ? {} : { body: stringifyJson(request.body) }),
          ...pickSignal(request),
        },
        `${request.method} ${request.path.split("?")[0]}`,
        request,
      );
    },
    close: () => transport.close(),
  };
}

function pickSignal(options: { signal?: AbortSignal }): { signal?: AbortSignal } {
  return options.signal ? { signal: options.signal } : {};
}

function formatObjectRef(resource: Resource, key: { namespace?: string; name: string }): string {
  return `${resource.kind} ${key.namespace ? `${key.namespace}/` : ""}${key.name}`;
}

function optionHeaders(options: ListOptions | WriteOptions): Record<string, string | string[]> {
  const headers = impersonationHeaders(options);
  if (options.dropManagedFields) headers["accept"] = "application/json;drop=metadata.managedFields, application/json";
  return headers;
}

function impersonationHeaders(options: Pick<WriteOptions, "impersonate">): Record<string, string | string[]> {
  if (!options.impersonate) return {};
  const { user, groups } = options.impersonate;
  return { "impersonate-user": user, ...(groups?.length ? { "impersonate-group": groups } : {}) };
}

/** Returns a function that sends requests with rate limiting, a timeout, Retry-After handling and metrics. */
function createSender(transport: Transport, options: KubeClientOptions) {
  const clock = options.clock ?? systemClock;
  const limiter = options.qps ? new RateLimiter(options.qps, options.burst ?? options.qps * 2, clock) : undefined;
  const timeoutMs = options.requestTimeoutMs ?? 60_000;
  const maxRetries = options.maxRetries ?? 4;
  const maxWait = options.maxRetryWaitMs ?? 30_000;
  const labels = ["server", "verb", "code"];
  const requests = options.metrics?.counter(
    "convoy_kube_requests_total",
    "API requests by server, verb and code",
    labels,
  );
  const server = options.name ?? "convoy";

  return async function send<T>(
    request: TransportRequest,
    read: (response: TransportResponse, release: () => void) => Promise<T>,
    stream = false,
  ): Promise<T> {
    const headers = { accept: "application/json", "user-agent": options.userAgent ?? "convoy", ...request.headers };
    announceRequest();
    const verb = stream ? "WATCH" : request.method;
    for (let attempt = 0;; attempt++) {
      await limiter?.acquire(request.signal);
      request.signal?.throwIfAborted();
      const timeout = startTimeout(clock, timeoutMs, request.signal, transport.server ?? "the API server");
      let watching = false;
      try {
        const response = await timeout.timer.run(() =>
          transport.request({ ...request, headers, signal: timeout.signal })
        );
        requests?.inc({ server, verb, code: String(response.status) });
        options.onResponse?.(response.headers);
        const isRetryable = response.status === 429 && !options.callerRetriesThrottled || response.status === 503;
        const wait = isRetryable ? parseRetryAfter((name) => response.headers[name], clock.now()) : undefined;
        if (wait !== undefined && attempt < maxRetries) {
          await discardBody(response);
          timeout.stop();
          await sleep(clock, Math.min(wait, maxWait), request.signal);
          continue;
        }
        const result = await read(response, timeout.stop);
        watching = stream;
        return result;
      } catch (error) {
        if (error instanceof TransportError && !(error instanceof UnexpectedResponseError)) {
          requests?.inc({ server, verb, code: "none" });
        }
        throw error;
      } finally {
        // An open watch has no timeout, but the caller's signal must still be able to abort it.
        if (watching) timeout.timer.stop();
        else timeout.stop();
      }
    }
  };
}

/** Returns a signal that is aborted with the caller's signal, or with a TransportError after `ms`. */
function startTimeout(clock: Clock, ms: number, signal: AbortSignal | undefined, server: string) {
  const abort = new AbortController();
  const onAbort = () => abort.abort(signal!.reason);
  signal?.addEventListener("abort", onAbort, { once: true });
  const timer = new PausableTimer(
    clock,
    ms,
    () => abort.abort(new TransportError(`Cannot reach ${server}: no response within ${ms / 1000} s`)),
  );
  return {
    signal: abort.signal,
    timer,
    stop() {
      timer.stop();
      signal?.removeEventListener("abort", onAbort);
    },
  };
}

async function* readChunks(
  response: TransportResponse,
  operation: string,
  signal: AbortSignal | undefined,
  release: () => void,
): AsyncIterable<string> {
  try {
    if (response.chunks) yield* response.chunks();
    else for await (const line of response.lines(undefined, { keepEmpty: true })) yield `${line}\n`;
  } catch (error) {
    if (signal?.aborted) throw signal.reason;
    throw new TransportError(`Cannot ${operation}: the connection was lost before the end of the response`, {
      cause: error,
    });
  } finally {
    release();
  }
}

async function* watchEvents<T extends KubeObject>(
  response: TransportResponse,
  operation: string,
  signal: AbortSignal | undefined,
  release: () => void,
): AsyncIterable<WatchEvent<T>> {
  try {
    for await (const line of response.lines()) {
      let event: unknown;
      try {
        event = parseJson(line);
      } catch {
        throw new UnexpectedResponseError(operation, response.status, "with an event that is not JSON");
      }
      if (!isObject(event) || typeof event.type !== "string" || !isObject(event.object)) {
        throw new UnexpectedResponseError(operation, response.status, "with JSON that is not a watch event");
      }
      yield event as unknown as WatchEvent<T>;
    }
  } catch (error) {
    // A watch that the caller aborted ends without an error.
    if (!signal?.aborted) throw error;
  } finally {
    release();
  }
}
