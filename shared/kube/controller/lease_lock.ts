/** Reads and writes the role holders of a Lease on behalf of one candidate. @module */
import { type Clock, formatMicroTime } from "../../base/runtime/mod.ts";
import { hasReason, ignoreNotFound, type KubeClient } from "../client/mod.ts";
import { type Lease, LEASES } from "./resources.ts";
import { ALL_ROLES, createRenewalPatch, readRoleHolders, type RoleHolder, withRoleHolders } from "./role_holders.ts";

/** The roles that a candidate holds, each with its {@link RoleHolder.claim}. */
export type Claims = ReadonlyMap<string, string | undefined>;
export type Choose = (others: ReadonlyMap<string, RoleHolder>) => Claims;

export interface LeaseLockOptions {
  client: KubeClient;
  clock: Clock;
  /** Namespace of the Lease. */
  namespace: string;
  name: string;
  /** Holder identity of this candidate. It must be unique across processes. */
  identity: string;
}

/** Limit on immediate retries when the holders of other roles write the Lease at the same time. */
const MAX_CONFLICTS = 8;

export class LeaseLock {
  /** Whether a write was sent. It may have been stored even if its response was lost. */
  hasWritten = false;
  /** Expiry is measured from when a renewal was first seen locally, on the monotonic clock, to tolerate clock skew. */
  #observed = new Map<string, RoleHolder & { expiresAt: number }>();
  /**
   * The Lease as this process last wrote it, if it was the only holder. The next renewal can then skip reading the
   * Lease, as client-go's leader election does.
   */
  #soleLease: Lease | undefined;

  constructor(private readonly options: LeaseLockOptions, private readonly durationMs: number) {}

  /** Acquires or renews the chosen roles that no other candidate holds, and returns them. Releases all other roles. */
  async hold(choose: Choose, timeoutMs: number, signal?: AbortSignal): Promise<Claims> {
    const abort = new AbortController();
    const onAbort = () => abort.abort(signal!.reason);
    signal?.addEventListener("abort", onAbort, { once: true });
    const onTimeout = () => abort.abort(new Error(`No response within ${timeoutMs / 1000} s`));
    const cancel = this.options.clock.after(timeoutMs, onTimeout);
    try {
      for (let conflicts = 0;; conflicts++) {
        const known = this.#soleLease;
        this.#soleLease = undefined;
        try {
          return await this.#tryHold(choose, known, abort.signal);
        } catch (error) {
          if (known && hasReason(error, "NotFound")) continue;
          // Invalid means that a test operation of the patch failed.
          const isRace = ["Conflict", "AlreadyExists", "Invalid"].some((reason) => hasReason(error, reason));
          if (!isRace || conflicts >= MAX_CONFLICTS) throw error;
        }
      }
    } finally {
      cancel();
      signal?.removeEventListener("abort", onAbort);
    }
  }

  /** Returns the time until the next role expires, or Infinity. */
  msUntilExpiry(): number {
    const now = this.options.clock.monotonic();
    return Math.min(...[...this.#observed.values()].map(({ expiresAt }) => expiresAt - now).filter((ms) => ms > 0));
  }

  async #tryHold(choose: Choose, known: Lease | undefined, signal: AbortSignal): Promise<Claims> {
    const { client, clock, namespace, name, identity } = this.options;
    const now = clock.monotonic();
    const renewTime = formatMicroTime(clock.now());
    const stored = known ?? await ignoreNotFound(client.get<Lease>(LEASES, { namespace, name }, { signal }));
    // The holders of a deleted Lease are still running, so their last observed renewals stay valid.
    if (stored) this.#observe(stored);
    const holders = new Map<string, RoleHolder>(
      [...this.#observed].filter(([, holder]) => holder.identity !== identity && holder.expiresAt > now),
    );
    const free = new Map(holders.has(ALL_ROLES) ? [] : [...choose(holders)].filter(([role]) => !holders.has(role)));
    if (free.size === 0 && !this.#observed.values().some((holder) => holder.identity === identity)) return free;
    for (const [role, claim] of free) holders.set(role, { identity, renewTime, ...(claim && { claim }) });
    const lease = withRoleHolders(
      stored ?? { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata: { namespace, name } },
      holders,
      { renewTime, leaseDurationSeconds: holders.size > 0 ? Math.ceil(this.durationMs / 1000) : 1 },
    );
    this.hasWritten = true;
    // Both writes fail if the holders have changed since the read, so only one of two racing candidates succeeds. An
    // update also fails if another holder has only renewed, which could starve one of many shards.
    const body = stored && free.values().some(Boolean) && createRenewalPatch(stored, lease);
    const written = body
      ? await client.patch<Lease>(LEASES, { namespace, name }, { type: "json", body }, { signal })
      : await client[stored ? "update" : "create"](LEASES, lease, { signal });
    this.#observe(written);
    // Cache the Lease only if this process is its only holder and has no claim. A claim is the share of the clusters
    // that a replica takes when several divide them. Such a replica must read the Lease each time, to notice a new
    // replica before it chooses its share.
    if (free.size > 0 && holders.size === free.size && !free.values().some(Boolean)) this.#soleLease = written;
    return free;
  }

  #observe(lease: Lease): void {
    const expiresAt = this.options.clock.monotonic() + this.durationMs;
    this.#observed = new Map([...readRoleHolders(lease)].map(([role, holder]) => {
      const known = this.#observed.get(role);
      const isSame = known?.identity === holder.identity && known.renewTime === holder.renewTime;
      return [role, isSame ? known : { ...holder, expiresAt }];
    }));
  }
}
