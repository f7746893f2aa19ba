/** Finds the `inspect` role that works on a Release's Cluster, and sends it a request. @module */
import { type Clock, sleep } from "../../../shared/base/runtime/mod.ts";
import {
  failure,
  httpTransport,
  parseErrorResponse,
  StatusError,
  TransportError,
} from "../../../shared/kube/client/mod.ts";
import type { Lease } from "../../../shared/kube/controller/mod.ts";
import {
  formatInspectPath,
  INSPECT_LABEL,
  INSPECT_SERVER_NAME,
  type InspectKeys,
  type InspectRequest,
  type LocalInspector,
  MISDIRECTED,
  parseAnnouncement,
} from "../../../shared/role/mod.ts";

/** Limit on the wait for a failover or for a Cluster that moves to another shard. */
const FAILOVER_MS = 25_000;
const RETRY_MS = 250;
/** The query must fit in the headers of the request to the role, which HTTP/2 limits to 64 KiB. */
const MAX_QUERY_LENGTH = 32_768;

const NOT_RUNNING =
  "no inspect role is running for its Cluster; that role reads live objects and is part of the observer. Start the observer with --role=observer, " +
  "or upgrade it to the version of the API server";

export interface ForwardOptions {
  localInspector?: LocalInspector | undefined;
  /** Lists the Leases of the system namespace that have this label value. */
  listLeases(label: string, value: string): Promise<Lease[]>;
  /** Returns the keys, and creates them if they do not exist. */
  ensureKeys(): Promise<InspectKeys>;
  clock: Clock;
}

export interface ForwardedResponse {
  contentType: string;
  /** Throws unless the role has completed the response. */
  body: AsyncIterable<string>;
}

/** @throws StatusError of the role, 400 if the query is too long, or 503 if no role can be reached */
export async function forward(
  { localInspector, listLeases, ensureKeys, clock }: ForwardOptions,
  request: InspectRequest,
  bucket: number,
): Promise<ForwardedResponse> {
  const subject = `the ${request.subresource} of Release ${request.namespace}/${request.name}`;
  const { length } = String(request.query);
  if (length > MAX_QUERY_LENGTH) {
    const reason = `the query has ${length} characters; shorten it to ${MAX_QUERY_LENGTH}`;
    throw failure(400, "BadRequest", `Cannot read ${subject}: ${reason}`);
  }
  const deadline = clock.monotonic() + FAILOVER_MS;
  /** The renewal time at the last failed connection, by holder. */
  const failedAt = new Map<string | undefined, number>();
  let isUnreachable = false;
  let cause = NOT_RUNNING;
  const noteFailure = (error: unknown): undefined => {
    if (error instanceof StatusError && error.code === MISDIRECTED) cause = `${error.message}; try again`;
    else if (error instanceof TransportError) {
      cause =
        `the inspect role, which reads live objects in the observer, does not respond (${error.message}); check that the observer is running, ` +
        "and that the API server can reach its --advertise-address and the port of its --inspect-listen";
    } else throw error;
  };
  for (let delayMs = RETRY_MS;; delayMs = Math.min(2 * delayMs, 1_000)) {
    const local = localInspector?.current;
    const response = await local?.(request, bucket).catch(noteFailure);
    if (response) return { ...response, body: decode(response.body) };
    const leases = (await listLeases(INSPECT_LABEL, "true")).sort((a, b) => getRenewTime(b) - getRenewTime(a));
    const keys = leases.length > 0 ? await ensureKeys() : undefined;
    const isCurrent = (lease: Lease) => getRenewTime(lease) + lease.spec?.leaseDurationSeconds! * 1000 > clock.now();
    const candidates = leases.filter((lease) => parseAnnouncement(lease).buckets?.has(bucket) ?? true)
      // The newest Lease may only seem to have expired, because its time is from another clock.
      .filter((lease, index) => index === 0 || isCurrent(lease))
      .map((lease) => ({ ...parseAnnouncement(lease, keys), lease }));
    for (const { address, lease } of candidates) {
      const response = address && await send(address, keys!, request, bucket).catch((error) => {
        noteFailure(error);
        if (!(error instanceof TransportError)) return;
        // A role that renews its Lease between two failed connections is running, so no successor will come.
        const holder = lease.spec?.holderIdentity;
        isUnreachable ||= getRenewTime(lease) > (failedAt.get(holder) ?? Infinity);
        failedAt.set(holder, getRenewTime(lease));
      });
      if (response) return response;
    }
    const problem = candidates[0]?.problem;
    if (problem || isUnreachable || clock.monotonic() >= deadline || !local && !leases.some(isCurrent)) {
      const reason = problem ? `the inspect role is unavailable, because ${problem}` : cause;
      throw failure(503, "ServiceUnavailable", `Cannot read ${subject}: ${reason}`);
    }
    await sleep(clock, delayMs, request.signal);
  }
}

function getRenewTime({ spec }: Lease): number {
  return Date.parse(spec?.renewTime ?? "") || 0;
}

/** Each request has its own connection, so that a slowly read log cannot delay another response. */
async function send(
  address: string,
  keys: InspectKeys,
  request: InspectRequest,
  bucket: number,
): Promise<ForwardedResponse> {
  const { signal } = request;
  signal.throwIfAborted();
  const transport = httpTransport({
    server: `https://${address}`,
    tls: { ca: keys["ca.crt"], serverName: INSPECT_SERVER_NAME },
    credentials: { get: async () => ({ cert: keys["client.crt"], key: keys["client.key"] }), invalidate: () => false },
    connectTimeoutMs: 5_000,
    pingIntervalMs: 5_000,
  });
  signal.addEventListener("abort", transport.close);
  try {
    const response = await transport.request({ method: "GET", path: formatInspectPath(request, bucket), signal });
    if (response.status === 200) return { contentType: response.headers["content-type"]!, body: response.chunks!() };
    throw parseErrorResponse(response.status, await response.text(), "call the inspect role");
  } catch (error) {
    signal.removeEventListener("abort", transport.close);
    transport.close();
    throw error;
  }
}

async function* decode(body: AsyncIterable<Uint8Array>): AsyncIterable<string> {
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  for await (const chunk of body) yield decoder.decode(chunk, { stream: true });
  const rest = decoder.decode();
  if (rest) yield rest;
}
