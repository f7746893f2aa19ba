/** Generates the names and labels of a set's objects. @module */
import { ORIGINAL_REPOSITORY_ANNOTATION, RELEASE_SET } from "../api/mod.ts";
import type { KubeObject } from "../kube/client/mod.ts";
import { releaseName, setLabel, truncateName } from "../hub/mod.ts";

export { releaseName, setLabel, truncateName };

/** Annotation of a snapshot in another namespace: the `namespace/name` of its set. */
export const SNAPSHOT_OWNER = "convoy.kumodo.io/of-release-set";

/**
 * A snapshot is a GitRepository that a ReleaseSet has created to pin one commit. If its `RELEASE_SET` label has this
 * value, all ReleaseSets in its namespace may use it.
 */
export const SHARED_LABEL = "";

export function isSharedSnapshot({ metadata: { labels, annotations } }: KubeObject): boolean {
  return labels?.[RELEASE_SET] === SHARED_LABEL && annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] !== undefined;
}

/** Identifies a Release within its set. */
export function memberKey(cluster: string, item: string | undefined): string {
  return item === undefined ? cluster : `${cluster}/${item}`;
}

/** Returns the label value of a set's snapshots in a namespace. A set in another namespace is qualified by its own. */
export function snapshotLabel({ metadata }: KubeObject, namespace: string): string {
  return setLabel(namespace === metadata.namespace ? metadata.name : `${metadata.namespace}_${metadata.name}`);
}

/** Returns `namespace/label` for the set that a Release belongs to. */
export function owningSetKey({ metadata }: KubeObject): string | undefined {
  const label = metadata.labels?.[RELEASE_SET];
  return label === undefined ? undefined : `${metadata.namespace ?? ""}/${label}`;
}
