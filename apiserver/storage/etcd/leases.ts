/**
 * Shares etcd leases between keys that expire at about the same time, so that each Event does not need its own lease.
 * @module
 */
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import type { EtcdConnection } from "./connection.ts";
import { GRANT } from "./methods.ts";

/** Limits the keys per lease, because etcd deletes all of them in one transaction. */
const MAX_KEYS_PER_LEASE = 1_000;
/** As in kube-apiserver, a key may outlive its TTL by this fraction, up to a maximum number of seconds. */
const TTL_SLACK_FRACTION = 0.05;
const MAX_TTL_SLACK_SECONDS = 60;

interface Lease {
  id: bigint;
  /** The expiry time in milliseconds since the epoch. */
  expiresAt: number;
  keys: number;
}

export class Leases {
  readonly #newest = new Map<number, Promise<Lease>>();

  constructor(readonly connection: EtcdConnection, readonly clock: Clock, readonly timeoutMs: number) {}

  /** Returns the ID of a lease that is valid for at least `ttl` seconds. */
  async acquire(ttl: number): Promise<bigint> {
    for (;;) {
      const cached = this.#newest.get(ttl);
      const newest = cached ?? this.#grant(ttl);
      const lease = await newest;
      // Always accept a lease that was granted for this call, even if the grant was slow.
      if (!cached || lease.expiresAt - this.clock.monotonic() >= ttl * 1000 && lease.keys < MAX_KEYS_PER_LEASE) {
        lease.keys++;
        return lease.id;
      }
      if (this.#newest.get(ttl) === newest) this.#newest.delete(ttl);
    }
  }

  /** Stops reusing a lease that no longer exists in etcd. */
  async drop(id: bigint): Promise<void> {
    for (const [ttl, lease] of this.#newest) if ((await lease).id === id) this.#newest.delete(ttl);
  }

  #grant(ttl: number): Promise<Lease> {
    const leaseSeconds = Math.ceil(ttl + Math.min(MAX_TTL_SLACK_SECONDS, Math.max(1, ttl * TTL_SLACK_FRACTION)));
    const requestedAt = this.clock.monotonic();
    const lease = this.connection.call(GRANT, { TTL: BigInt(leaseSeconds) }, this.timeoutMs)
      .then(({ value }) => ({ id: value.ID, expiresAt: requestedAt + leaseSeconds * 1000, keys: 0 }));
    this.#newest.set(ttl, lease);
    lease.catch(() => this.#newest.get(ttl) === lease && this.#newest.delete(ttl));
    return lease;
  }
}
