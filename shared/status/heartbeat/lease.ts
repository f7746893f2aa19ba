/** The format of the Lease that holds a loop's heartbeat. @module */
import { crc32 } from "node:zlib";
import { BUCKETS, GROUP, parseBuckets } from "../../api/mod.ts";
import type { Lease } from "../../kube/controller/mod.ts";

export const LOOPS = ["drift", "health"] as const;
export type LoopName = typeof LOOPS[number];
/**
 * The names of all heartbeats. The Release controller sends `release`. Only the API server monitors that heartbeat, and
 * takes it as a sign that the whole controller manager is running.
 */
export const HEARTBEATS = [...LOOPS, "release"] as const;
export type HeartbeatName = typeof HEARTBEATS[number];
/** The Release condition that each loop writes. */
export const LOOP_CONDITIONS = { drift: "InSync", health: "Healthy" } as const;

/** A loop without a heartbeat for this long is down. A failover takes less. */
export const STALE_MS = 30_000;

/** The annotation that lists the Releases whose assessment is overdue, as hashes of their keys. */
export const OVERDUE_ANNOTATION = `${GROUP}/overdue-releases`;
/** A longer list would approach the size limit of annotations, and is replaced by ALL. */
const MAX_OVERDUE = 25_000;
const ALL = "*";

/** The label of a shard's Lease. Its value is the loop. */
export const SHARD_LABEL = `${GROUP}/shard-heartbeat`;
/** The annotation that lists the buckets that a shard's heartbeat covers. */
export const BUCKETS_ANNOTATION = `${GROUP}/buckets`;
const ALL_BUCKETS = Array.from({ length: BUCKETS }, (_, bucket) => bucket);

/** Shard indexes are reused, so the number of Leases is bounded and none needs to be deleted. */
export function heartbeatLeaseName(loop: HeartbeatName, shardIndex?: number): string {
  return `convoy-${loop}-heartbeat${shardIndex === undefined ? "" : `-${shardIndex}`}`;
}

/** Returns the buckets that a heartbeat covers. That of an unsharded loop covers all of them. */
export function listCoveredBuckets({ metadata }: Lease): number[] {
  if (!metadata.labels?.[SHARD_LABEL]) return ALL_BUCKETS;
  return [...parseBuckets(metadata.annotations?.[BUCKETS_ANNOTATION]) ?? []];
}

export function formatOverdue(keys: readonly string[]): string {
  return keys.length > MAX_OVERDUE ? ALL : keys.map(hashKey).join(" ");
}

export function parseOverdue(lease: Lease): ReadonlySet<string> {
  return new Set(lease.metadata.annotations?.[OVERDUE_ANNOTATION]?.match(/\S+/g));
}

/** Whether the Release with this key is in the list. Without a key, whether any Release is. */
export function isOverdue(overdue: ReadonlySet<string>, key?: string): boolean {
  return overdue.size > 0 && (key === undefined || overdue.has(ALL) || overdue.has(hashKey(key)));
}

/** A collision only shows one more Release as stale. */
function hashKey(key: string): string {
  return crc32(key).toString(36);
}
