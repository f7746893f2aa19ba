/** Decides whether an apply sets fields back to values from an earlier rollout, as a Git revert does. @module */
import { equalJson } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { type FieldPath, readPath } from "../preserve/kept_fields.ts";

/** What a rollout knows about the earlier versions of one object. It is read only if the cluster rejects the apply. */
export interface Past {
  isRollback: boolean;
  /** Returns the object's manifests in the order of their rollouts, with the namespace and the owner label set. */
  listVersions(): Promise<{ manifest: Unstructured; hasSucceeded: boolean }[]>;
}

/**
 * Filters `paths` to the fields that the apply sets back to an earlier value. In a rollback, all paths qualify.
 * Otherwise, a path qualifies if a successful rollout once deployed the desired value, and a later rollout changed it.
 */
export async function selectReturning(
  past: Past,
  desired: Unstructured,
  paths: readonly FieldPath[],
): Promise<readonly FieldPath[]> {
  if (past.isRollback || paths.length === 0) return paths;
  const versions = await past.listVersions();
  return paths.filter((path) => {
    const isSame = (manifest: Unstructured): boolean => equalJson(readPath(manifest, path), readPath(desired, path));
    const first = versions.findIndex(({ manifest, hasSucceeded }) => hasSucceeded && isSame(manifest));
    return first >= 0 && versions.slice(first).some(({ manifest }) => !isSame(manifest));
  });
}
