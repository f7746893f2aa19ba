/**
 * Computes digests that show whether a Cluster or a source has changed in a way that requires an idle ReleaseSet, one
 * with no work in progress, to be reconciled. The digests omit status fields that change all the time without affecting
 * such a set, such as `lastFetchTime`.
 * @module
 */
import { hash } from "node:crypto";
import type { ClusterStatus, SourceStatus } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";

/**
 * A change of these status fields of a source does not affect an idle set. `handledSyncRequests` matters only while a
 * set has a pending sync request, and such a set polls instead of being idle.
 */
const SOURCE_FIELDS: (keyof SourceStatus)[] = ["lastFetchTime", "handledSyncRequests"];
const CLUSTER_FIELDS: (keyof ClusterStatus)[] = ["releases", "untracked", "lastProbeTime", "handledSyncRequest"];

/** The status fields that an idle set does not read, by kind. */
const UNREAD_FIELDS = new Map<string | undefined, readonly string[]>([
  ["Cluster", CLUSTER_FIELDS],
  ["GitRepository", SOURCE_FIELDS],
  ["HelmRegistry", SOURCE_FIELDS],
  ["OCIRegistry", SOURCE_FIELDS],
]);

const digests = new WeakMap<object, string>();

/** Returns a digest of a Cluster or a source, without its `UNREAD_FIELDS`. Any other value is returned as it is. */
export function identifyState(value: unknown): unknown {
  const object = value as Unstructured;
  const unread = UNREAD_FIELDS.get(object?.kind);
  if (!unread) return value;
  return digests.getOrInsertComputed(object, () => {
    const { resourceVersion: _version, managedFields: _fields, ...metadata } = object.metadata;
    const status = Object.entries(object["status"] ?? {}).filter(([field]) => !unread.includes(field));
    return hash("sha256", JSON.stringify({ ...object, metadata, status }), "base64");
  });
}
