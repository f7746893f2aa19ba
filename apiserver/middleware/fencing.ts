/** Rejects late writes of a process that no longer holds the role for which it sent them. @module */
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { type Clock, startExpiryTimer } from "../../shared/base/runtime/mod.ts";
import { failure, ignoreForbidden, type StatusError } from "../../shared/kube/client/mod.ts";
import {
  FENCING_HEADER,
  type FencingToken,
  findRoleHolder,
  type Lease,
  parseFencingToken,
} from "../../shared/kube/controller/mod.ts";
import type { ApiHandler } from "../generic/mod.ts";

const LEASE_NAMES = ["convoy-controller-manager", "convoy-observer"];
/** No candidate takes a role within 15 s of a renewal. The rest of that time is left for the write to finish. */
const PROOF_MS = 10_000;
const REFRESH_MS = 1_000;

interface FencingOptions {
  systemNamespace: string;
  /** Reads a Lease of the system namespace without a cache. Returns undefined if it does not exist. */
  readLease(name: string): Promise<Lease | undefined>;
  clock: Clock;
}

/** Checks the writes that carry a fencing token. Rejections have the code 503, which the loops retry. */
export function withFencing(api: ApiHandler, { systemNamespace, readLease, clock }: FencingOptions): ApiHandler {
  const fences = new Map(
    LEASE_NAMES.map((name) => [`${systemNamespace}/${name}`, new LeaseFence(() => readLease(name), clock)]),
  );
  async function findRejection(header: string): Promise<StatusError | undefined> {
    const token = parseFencingToken(header);
    if (!token) return failure(400, "BadRequest", `The header ${FENCING_HEADER} is malformed; omit it`);
    const problem = await fences.get(token.lease)?.allows(token).then(
      (isAllowed) => !isAllowed && "its sender has lost that role",
      () => "the Lease cannot be read",
    );
    if (!problem) return undefined;
    return failure(503, "ServiceUnavailable", `Cannot write as role ${token.role} of Lease ${token.lease}: ${problem}`);
  }
  return {
    async handle(request) {
      const header = request.method === "GET" ? undefined : request.headers[FENCING_HEADER];
      const rejection = header === undefined ? undefined : await findRejection(header);
      if (!rejection) return await api.handle(request);
      const headers = { "content-type": "application/json" };
      return { status: rejection.code, headers, body: stringifyJson(rejection.status) };
    },
    close: () => api.close(),
  };
}

interface Reading {
  /** When the read started, on the monotonic clock. */
  at: number;
  /** Returns the time since then, including any sleep of the machine. */
  getAge(): number;
  /** Undefined if the Lease does not exist or this server may not read it. */
  lease: Lease | undefined;
}

/** Checks tokens against one Lease. It reads the Lease only while writes arrive. */
class LeaseFence {
  /** The readings of the last PROOF_MS, oldest first, and at most two per REFRESH_MS. */
  #readings: Reading[] = [];
  #getLastReadAge = (): number => Infinity;

  constructor(private readonly readLease: () => Promise<Lease | undefined>, private readonly clock: Clock) {}

  async allows(token: FencingToken): Promise<boolean> {
    if (!this.#isKnownToAllow(token)) {
      const lease = await this.#read();
      return !lease || isHolder(lease, token);
    }
    if (this.#getLastReadAge() >= REFRESH_MS) this.#read().catch(() => {});
    return true;
  }

  /** A renewal that an earlier reading lacks was stored after that read started, so it cannot have expired yet. */
  #isKnownToAllow(token: FencingToken): boolean {
    const latest = this.#readings.at(-1);
    if (!latest?.lease) return latest !== undefined && latest.getAge() < 2 * REFRESH_MS;
    if (!isHolder(latest.lease, token)) return false;
    const { renewTime } = findRoleHolder(latest.lease, token.role)!;
    return this.#readings.some(({ getAge, lease }) => {
      const earlier = lease && getAge() < PROOF_MS ? findRoleHolder(lease, token.role) : undefined;
      return earlier?.identity === token.identity && earlier.renewTime < renewTime;
    });
  }

  async #read(): Promise<Lease | undefined> {
    const at = this.clock.monotonic();
    const getAge = this.#getLastReadAge = startExpiryTimer(this.clock);
    const lease = await ignoreForbidden(this.readLease());
    // Concurrent reads can finish in any order.
    const latestAt = this.#readings.at(-1)?.at ?? -Infinity;
    if (at < latestAt) return lease;
    const readings = this.#readings.filter((reading) => reading.getAge() < PROOF_MS);
    if (at - (readings.at(-2)?.at ?? -Infinity) < REFRESH_MS) readings.pop();
    this.#readings = [...readings, { at, getAge, lease }];
    return lease;
  }
}

/** A renewal after the token's deadline may belong to a later term of the same process. Both times are the holder's. */
function isHolder(lease: Lease, { role, identity, deadline }: FencingToken): boolean {
  const holder = findRoleHolder(lease, role);
  return holder?.identity === identity && Date.parse(holder.renewTime) < deadline;
}
