/** Decides whether an apply returns fields to their values in an earlier version. @module */
import { equalJson } from "../../../base/json/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { type FieldPath, readPath } from "../preserve/kept_fields.ts";

/** What a rollout knows about the earlier versions of one object. It is read only if the cluster rejects the apply. */
export interface Past {
  isRollback: boolean;
  /** Returns the object's manifests, as `desiredObject` prepares them, in the order of their rollouts. */
  listVersions(): Promise<{ manifest: Unstructured; hasSucceeded: boolean }[]>;
}

/**
 * Returns those of `paths` that the apply returns to an earlier value. In a rollback, that is all of them. Otherwise, a
 * path counts if its desired value was once deployed successfully and was changed afterwards.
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
