import {
  DISCOVERY_CHANGED,
  isAuthenticationError,
  type KubeClient,
  type Resource,
  StatusError,
  TransportError,
} from "../../kube/client/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import type { AdaptiveLimit } from "./adaptive_limit.ts";
import type { CircuitBreaker } from "./breaker.ts";
import { TargetError } from "./contract.ts";
import { isThrottled, retryThrottled } from "./throttling.ts";

interface GuardOptions {
  /** The cluster's name in messages, such as `Cluster fleet/prod`. */
  name: string;
  breaker: CircuitBreaker;
  limit: AdaptiveLimit;
  clock: Clock;
  /** Returns the client of the current connection. @throws TargetError */
  current(): Promise<KubeClient>;
  /** Reloads rejected credentials, and returns a new client if they have changed. @throws TargetError */
  reloadCredentials(rejected: KubeClient): Promise<KubeClient | undefined>;
  /** Describes the source of the credentials for an error message. */
  describeCredentials(): string;
  /** Called with true when the cluster rejects the credentials, and with false when it accepts them. */
  onAuthentication(isRejected: boolean): void;
  /** Called when a response shows that the cached discovery is out of date. */
  onDiscoveryChanged(): void;
}

interface GuardedRequest<T> {
  call(client: KubeClient): Promise<T>;
  signal: AbortSignal | undefined;
  verb: string;
  /** The resource, if the request is for one object. The latency of other requests depends on their size. */
  resource: Resource | undefined;
}

/**
 * Creates a client that fails with a TargetError if the cluster is unreachable, and immediately while the breaker is
 * open. A request is retried after a 429, and once if its rejected credentials were rotated. Watches do not count
 * toward the concurrency limit. `close` does nothing, because the connection is shared.
 */
export function guardedClient(guard: GuardOptions): KubeClient {
  function guarded<T>(
    call: GuardedRequest<T>["call"],
    signal: AbortSignal | undefined,
    verb: string,
    resource?: Resource,
  ): Promise<T> {
    return retryThrottled(guard, (isRetry) => authenticate({ call, signal, verb, resource }, isRetry), signal);
  }
  async function authenticate<T>(request: GuardedRequest<T>, isRetry: boolean): Promise<T> {
    const client = await guard.current();
    try {
      return await send(client, request, isRetry);
    } catch (error) {
      if (!isAuthenticationError(error)) throw error;
      // Retrying is safe, because the server does not process a request that fails authentication.
      const renewed = await guard.reloadCredentials(client);
      if (!renewed) return rejectCredentials(error);
      return await send(renewed, request, isRetry).catch((e) =>
        isAuthenticationError(e) ? rejectCredentials(e) : Promise.reject(e)
      );
    }
  }
  function rejectCredentials(error: StatusError): never {
    guard.onAuthentication(true);
    throw credentialsError(guard, error);
  }
  async function send<T>(client: KubeClient, request: GuardedRequest<T>, isRetry: boolean): Promise<T> {
    const { call, signal, verb, resource } = request;
    throwIfOpen(guard);
    const slot = verb === "watch" ? undefined : await guard.limit.acquire(signal);
    try {
      throwIfOpen(guard);
      const result = await call(client);
      guard.breaker.recordSuccess();
      // Anonymous users may read `/version`.
      if (verb !== "raw") guard.onAuthentication(false);
      slot?.recordResponse(resource && `${verb} ${resource.plural}.${resource.group}`);
      return result;
    } catch (error) {
      // A request that is always rejected, such as one of a ServiceAccount without seats, must not starve the others.
      if (isThrottled(error) && !isRetry) slot?.recordThrottled();
      if (error instanceof StatusError && error.status.details?.causes?.[0]?.reason === DISCOVERY_CHANGED) {
        guard.onDiscoveryChanged();
      }
      throw classifyError(guard, error, signal);
    } finally {
      slot?.release();
    }
  }
  return {
    get: (r, key, options) => guarded((c) => c.get(r, key, options), options?.signal, "get", r),
    list: (r, options) => guarded((c) => c.list(r, options), options?.signal, "list"),
    watch: (r, options) => guarded((c) => c.watch(r, options), options?.signal, "watch"),
    create: (r, object, options) => guarded((c) => c.create(r, object, options), options?.signal, "create", r),
    update: (r, object, options) => guarded((c) => c.update(r, object, options), options?.signal, "update", r),
    patch: (r, key, patch, options) => guarded((c) => c.patch(r, key, patch, options), options?.signal, "patch", r),
    apply: (r, object, options) => guarded((c) => c.apply(r, object, options), options.signal, "apply", r),
    delete: (r, key, options) => guarded((c) => c.delete(r, key, options), options?.signal, "delete", r),
    raw: (request) => guarded((c) => c.raw(request), request.signal, "raw"),
    // A log comes from a kubelet, so its timeouts and 401 responses say nothing about the cluster or its credentials.
    async stream(r, key, options) {
      throwIfOpen(guard);
      return await (await guard.current()).stream!(r, key, options);
    },
    close() {},
  };
}

function throwIfOpen({ breaker, name }: Pick<GuardOptions, "breaker" | "name">): void {
  if (breaker.open) throw unreachableError(name, breaker.lastError, Math.ceil(breaker.retryInMs / 1000));
}

export function unreachableError(name: string, cause: Error | undefined, retryInSeconds?: number): TargetError {
  return new TargetError("ClusterUnreachable", `${name} cannot be reached: ${cause?.message ?? "no response"}`, {
    cause,
    retryInSeconds,
  });
}

/** Whether the credentials lack a permission, or the resource lacks the verb. A narrower request may succeed. */
export function isDenied(error: unknown): error is StatusError {
  return error instanceof StatusError && (error.code === 403 || error.code === 405);
}

export function credentialsError(
  guard: Pick<GuardOptions, "name" | "describeCredentials">,
  error: StatusError,
): TargetError {
  const detail =
    `the server rejected the credentials (${error.code} ${error.reason}); renew ${guard.describeCredentials()}`;
  return new TargetError("ClusterUnreachable", `${guard.name} cannot be used: ${detail}`, {
    cause: error,
    problem: "CredentialsRefused",
  });
}

/** Records a failed request in the circuit breaker, and returns the error to throw to the caller. */
export function classifyError(
  guard: Pick<GuardOptions, "breaker" | "name">,
  error: unknown,
  signal?: AbortSignal,
): unknown {
  if (error instanceof TargetError || signal?.aborted) return error;
  if (error instanceof TransportError) {
    guard.breaker.recordFailure(error);
    return unreachableError(guard.name, error);
  }
  if (error instanceof StatusError) guard.breaker.recordSuccess();
  return error;
}
