/** Keeps a restored ReleaseSet from planning with incomplete caches or outdated sources. @module */
import type { GitRepository, ReleaseSet } from "../../../shared/api/mod.ts";
import { haveRelisted } from "../../common/mod.ts";

/**
 * Whether a set that was restored from a backup must wait for the informers to relist and for its Git snapshots to be
 * fetched. The set would otherwise replace a snapshot that has no artifact yet, which starts a rollout.
 */
export function awaitsRestore(
  { status }: ReleaseSet,
  informers: Parameters<typeof haveRelisted>[0],
  snapshots: readonly GitRepository[],
): boolean {
  if (status?.restoreRevision === undefined) return false;
  return !haveRelisted(informers, status.restoreRevision) ||
    snapshots.some((r) => !r.status?.conditions);
}
