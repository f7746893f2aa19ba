/** The `buckets` parameter, with which a shard lists and watches only its own objects. @module */
import { getCachingBucket, parseBuckets } from "../../shared/api/mod.ts";
import { failure, type KubeObject } from "../../shared/kube/client/mod.ts";
import type { ObjectFilter } from "../generic/mod.ts";
import type { StoredValue } from "../storage/mod.ts";

/** When a shard dies, all others list again at once. Without this, each list would parse every object. */
const knownBuckets = new WeakMap<StoredValue, number | undefined>();

/** @throws StatusError 400 */
export function parseBucketFilter(query: URLSearchParams): ObjectFilter | undefined {
  const text = query.get("buckets");
  if (text === null) return undefined;
  const buckets = parseBuckets(text);
  if (!buckets) {
    throw failure(400, "BadRequest", "The parameter buckets must have 1 to 64 lowercase hexadecimal digits");
  }
  return (parse, stored) => {
    const isKnown = stored && knownBuckets.has(stored);
    const bucket = isKnown ? knownBuckets.get(stored) : getCachingBucket(parse() as unknown as KubeObject);
    if (stored && !isKnown) knownBuckets.set(stored, bucket);
    return bucket === undefined || buckets.has(bucket);
  };
}
