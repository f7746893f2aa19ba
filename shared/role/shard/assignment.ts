/** Decides which buckets a shard claims in its group's Lease. @module */
import { BUCKETS, parseBuckets } from "../../api/mod.ts";
import type { RoleHolder } from "../../kube/controller/mod.ts";

const SHARD_ROLE = /^shard-(0|[1-9]\d{0,5})$/;
/** The unsharded roles cache every Release, which takes about as much memory as owning this many buckets. */
const LEADER_LOAD = 32;

/** Returns the name of the role that a shard holds in the Lease. */
export function shardRole(index: number): string {
  return `shard-${index}`;
}

/** Returns the shards among the holders of a Lease, by index. */
export function listShards(
  holders: ReadonlyMap<string, RoleHolder>,
): Map<number, RoleHolder & { buckets: ReadonlySet<number> }> {
  return new Map([...holders].flatMap(([role, holder]) => {
    const index = SHARD_ROLE.exec(role)?.[1];
    return index ? [[Number(index), { ...holder, buckets: parseBuckets(holder.claim) ?? new Set<number>() }]] : [];
  }));
}

/** Returns the shards whose processes also hold an unsharded role. */
export function findLeaders(holders: ReadonlyMap<string, RoleHolder>): Set<number> {
  const identities = new Set([...holders].flatMap(([role, { identity }]) => SHARD_ROLE.test(role) ? [] : [identity]));
  return new Set([...listShards(holders)].flatMap(([index, { identity }]) => identities.has(identity) ? [index] : []));
}

/**
 * Returns the number of buckets that a shard should own. The buckets are dealt to the shard with the least load, so a
 * shard that joins increases no other quota.
 * @param leaders the shards whose processes also run unsharded roles
 */
export function computeQuota(index: number, others: Iterable<number>, leaders: ReadonlySet<number>): number {
  const shards = [index, ...others].sort((a, b) => a - b)
    .map((index) => ({ index, load: leaders.has(index) ? LEADER_LOAD : 0 }));
  let quota = 0;
  for (let dealt = 0; dealt < BUCKETS; dealt++) {
    const next = shards.reduce((least, shard) => shard.load < least.load ? shard : least);
    next.load++;
    if (next.index === index) quota++;
  }
  return quota;
}

/** Returns up to `quota` buckets that are not taken. Those that the shard already owns come first. */
export function selectBuckets(quota: number, owned: ReadonlySet<number>, taken: ReadonlySet<number>): Set<number> {
  const free = new Set([...owned, ...Array(BUCKETS).keys()]).difference(taken);
  return new Set(free.values().take(quota));
}
