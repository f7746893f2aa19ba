/** The client with which loops call Convoy's own API. Its timeouts bound the delay from losing an API server. @module */
import { Semaphore, systemClock } from "../base/runtime/mod.ts";
import {
  createKubeClient,
  isAuthenticationError,
  type KubeClient,
  type KubeClientOptions,
  StatusError,
  type Transport,
  TransportError,
} from "../kube/client/mod.ts";
import { fencedTransport, LEASES, TransientError } from "../kube/controller/mod.ts";

/** Transport options that detect a silent server within 6 seconds. */
export const API_CONNECTION = { connectTimeoutMs: 3_000, pingIntervalMs: 2_000, pingTimeoutMs: 4_000 } as const;

/** Limit on the silence of a remote request or watch. Pings do not detect a dead server behind a proxy. */
export const API_TIMEOUT_MS = 10_000;

/** Concurrent requests to a remote API server. More would only wait there, and delay the renewals of all Leases. */
export const API_MAX_IN_FLIGHT = 16;
const MIN_IN_FLIGHT = 2;
/** A slower request for a Lease indicates an overloaded server. Losing the Lease would add the load of a restart. */
const SLOW_LEASE_MS = 500;

const UNAVAILABLE: readonly number[] = [429, 502, 503, 504];

/**
 * Creates a client that throws TransientError while the API is unavailable or rejects its credentials. Reconcilers attribute a TransportError or
 * StatusError to the target cluster, and would report it in a condition. Watches keep their errors for the reflector.
 * Watches and requests for Leases do not count toward `maxInFlight`. The limit is lower while the latter are slow.
 */
export function createApiClient(
  transport: Transport,
  { maxInFlight = Infinity, ...options }: KubeClientOptions & { maxInFlight?: number },
): KubeClient {
  const slots = new Semaphore(maxInFlight);
  const { clock = systemClock } = options;
  const sendForLease = <R>(send: () => Promise<R>): Promise<R> => {
    const startedAt = clock.monotonic();
    return send().finally(() => {
      const isSlow = clock.monotonic() - startedAt > SLOW_LEASE_MS;
      const next = isSlow ? Math.max(MIN_IN_FLIGHT, Math.floor(slots.limit / 2)) : slots.limit + 1;
      slots.limit = Math.min(maxInFlight, next);
    });
  };
  const limit = async <R>(args: unknown[], send: () => Promise<R>): Promise<R> => {
    if (args[0] === LEASES) return await sendForLease(send);
    const release = await slots.acquire((args.at(-1) as { signal?: AbortSignal } | undefined)?.signal);
    return await send().finally(release);
  };
  const client = createKubeClient(fencedTransport(transport, { sendsToken: true }), {
    maxRetryWaitMs: 2_000,
    ...options,
  });
  const guard = <A extends unknown[], R>(send: (...args: A) => Promise<R>) => (...args: A): Promise<R> =>
    limit(args, () => send(...args)).catch((cause) => {
      const isOutage = cause instanceof TransportError || isAuthenticationError(cause) ||
        cause instanceof StatusError && UNAVAILABLE.includes(cause.code);
      throw isOutage ? new TransientError(`Convoy's API is unavailable: ${cause.message}`, { cause }) : cause;
    });
  return {
    ...client,
    isSaturated: () => slots.waiting > 0,
    get: guard(client.get),
    list: guard(client.list),
    create: guard(client.create),
    update: guard(client.update),
    patch: guard(client.patch),
    apply: guard(client.apply),
    delete: guard(client.delete),
    raw: guard(client.raw),
  } as KubeClient;
}

/** Sends the requests for Leases over their own connection, where they do not wait behind a backlog of watch events. */
export function separateLeases(main: Transport, leases: Transport): Transport {
  return {
    get server() {
      return main.server!;
    },
    request: (request) => (request.path.startsWith(`/apis/${LEASES.group}/`) ? leases : main).request(request),
    close: () => [main, leases].forEach((transport) => transport.close()),
  };
}
