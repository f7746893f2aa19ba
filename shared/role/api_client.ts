/** The client with which loops call Convoy's own API. Its timeouts bound the delay from losing an API server. @module */
import { Semaphore } from "../base/runtime/mod.ts";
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

const UNAVAILABLE: readonly number[] = [429, 502, 503, 504];

/**
 * Creates a client that throws TransientError while the API is unavailable or rejects its credentials. Reconcilers attribute a TransportError or
 * StatusError to the target cluster, and would report it in a condition. Watches keep their errors for the reflector.
 * Watches and requests for Leases do not count toward `maxInFlight`.
 */
export function createApiClient(
  transport: Transport,
  { maxInFlight = Infinity, ...options }: KubeClientOptions & { maxInFlight?: number },
): KubeClient {
  const slots = new Semaphore(maxInFlight);
  const limit = async <R>(args: unknown[], send: () => Promise<R>): Promise<R> => {
    if (args[0] === LEASES) return await send();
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
