/** Competes for a shard in a group's Lease, and passes the buckets that it holds to the caches. @module */
import type { Logger } from "../../base/runtime/mod.ts";
import { formatBuckets } from "../../api/mod.ts";
import { type Claims, LeadershipLostError, type RoleHolder } from "../../kube/controller/mod.ts";
import { computeQuota, findLeaders, listShards, selectBuckets, shardRole } from "./assignment.ts";
import type { ShardCaches } from "./caches.ts";

export class ShardCandidate {
  /** The index that the last call of `choose` selected, and the buckets to work on once that is stored. */
  #proposal = { index: 0, buckets: new Set<number>() };
  /** The signal of the running term. */
  #term: AbortSignal | undefined;
  #isStandingBy = false;

  /** @param roles the names of the roles that the shards divide */
  constructor(
    private readonly caches: ShardCaches,
    private readonly roles: readonly string[],
    private readonly logger: Logger,
  ) {}

  /**
   * Returns the shard role to hold, if any. A bucket is claimed only when no other shard claims it.
   * @param isLeader whether this process holds an unsharded role of the same Lease
   */
  choose(others: ReadonlyMap<string, RoleHolder>, isLeader: boolean): Claims {
    const isHeldUnsharded = this.roles.some((role) => others.has(role));
    if (isHeldUnsharded && !this.#isStandingBy) {
      this.logger.info("Standing by until the replica that runs without --sharded has exited", {
        roles: this.roles.join(),
      });
    }
    this.#isStandingBy = isHeldUnsharded;
    if (isHeldUnsharded || this.#term?.reason instanceof LeadershipLostError) return new Map();
    const shards = listShards(others);
    if (!this.#term) {
      // The first renewal claims no bucket, so that replicas that start together do not load each other's shares.
      const index = Array(shards.size + 1).keys().find((index) => !shards.has(index))!;
      this.#proposal = { index, buckets: new Set() };
      return new Map([[shardRole(index), formatBuckets([])]]);
    }
    const { index, assigned, inUse } = this.caches;
    const taken = new Set(shards.values().flatMap(({ buckets }) => buckets));
    // Claims overlap only if the Lease was deleted or edited.
    if (!inUse.isDisjointFrom(taken)) return new Map();
    const leaders = findLeaders(others);
    if (isLeader) leaders.add(index);
    const buckets = selectBuckets(computeQuota(index, shards.keys(), leaders), assigned, taken);
    this.#proposal = { index, buckets };
    return new Map([[shardRole(index), formatBuckets(buckets.union(inUse))]]);
  }

  onRenewed(held: Claims): void {
    const { index, buckets } = this.#proposal;
    if (this.#term?.aborted === false && held.has(shardRole(index))) this.caches.assign(buckets);
  }

  /** Runs the roles for one term. `run` must return once its signal has aborted. */
  async lead(signal: AbortSignal, run: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    const failed = new AbortController();
    const term = this.#term = AbortSignal.any([signal, failed.signal]);
    const following = this.caches.follow(this.#proposal.index, term).catch((error) => {
      if (term.aborted) return;
      failed.abort(new LeadershipLostError("The shard must start again", { cause: error }));
    });
    await Promise.all([following, run(term)]);
    this.caches.clear();
    this.#term = undefined;
    if (failed.signal.aborted) throw failed.signal.reason.cause;
  }
}
