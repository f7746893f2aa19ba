/**
 * Divides the Clusters into buckets, which are the units that shards own. All processes must agree on the bucket of a
 * Cluster, also during an upgrade, so neither the hash nor the number of buckets may change.
 * @module
 */
import { createHash } from "node:crypto";
import { keyOf, type KubeObject, type Resource } from "../kube/client/mod.ts";
import { clusterKey } from "./queries/references.ts";
import { CLUSTERS, GROUP, RELEASE_INVENTORIES, RELEASES } from "./resources.ts";
import type { Release } from "./kinds/types.ts";

export const BUCKETS = 256;

/** The resources whose objects belong to a bucket. Those that others refer to come first. */
export const BUCKETED: readonly Resource[] = [CLUSTERS, RELEASE_INVENTORIES, RELEASES];

/** The annotation of a ReleaseInventory that holds the `namespace/name` of its Release's Cluster. */
export const INVENTORY_CLUSTER = `${GROUP}/cluster`;

/** Every table row and every event of a shard's watch needs its bucket several times. */
const knownBuckets = new Map<string, number>();
const MAX_KNOWN_BUCKETS = 20_000;

/** Returns the bucket of the Cluster with this `namespace/name`. */
export function clusterBucket(key: string): number {
  let bucket = knownBuckets.get(key);
  if (bucket === undefined) {
    if (knownBuckets.size >= MAX_KNOWN_BUCKETS) knownBuckets.clear();
    bucket = createHash("sha256").update(key).digest()[0]!;
    knownBuckets.set(key, bucket);
  }
  return bucket;
}

/** Returns the bucket of a Cluster, Release or ReleaseInventory. It is undefined if an inventory names no Cluster. */
export function getBucket(object: KubeObject): number | undefined {
  if (object.kind === CLUSTERS.kind) return clusterBucket(keyOf(object));
  if (object.kind === RELEASES.kind) return clusterBucket(clusterKey(object as Release));
  const cluster = object.metadata.annotations?.[INVENTORY_CLUSTER];
  return cluster === undefined ? undefined : clusterBucket(cluster);
}

/** Returns the bucket whose shard must cache the object, or undefined if every shard must. */
export function getCachingBucket(object: KubeObject): number | undefined {
  if (object.kind !== RELEASES.kind || !object.metadata.deletionTimestamp) return getBucket(object);
  // The deletion of a Release on any cluster may have to wait for this one.
  const { dependsOn, clusterWave } = (object as Release).spec;
  return dependsOn?.length || clusterWave > 0 ? undefined : getBucket(object);
}

/** Returns a hexadecimal number in which bit N is set for bucket N. */
export function formatBuckets(buckets: Iterable<number>): string {
  return [...buckets].reduce((bits, bucket) => bits | 1n << BigInt(bucket), 0n).toString(16);
}

/** Reverses {@link formatBuckets}. Returns undefined if the text has another format. */
export function parseBuckets(text = ""): ReadonlySet<number> | undefined {
  if (text.length > BUCKETS / 4 || !/^[0-9a-f]+$/.test(text)) return undefined;
  const bits = BigInt(`0x${text}`);
  return new Set(Array(BUCKETS).keys().filter((bucket) => bits >> BigInt(bucket) & 1n));
}
