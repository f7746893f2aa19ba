/** Keeps a restored ReleaseSet from planning with incomplete caches or outdated sources. @module */
import type { GitRepository, ReleaseSet } from "../../../shared/api/mod.ts";
import { haveRelisted } from "../../common/mod.ts";

/** Whether the set has to wait. A snapshot that is not fetched yet would be replaced, which starts a rollout. */
export function awaitsRestore(
  { status }: ReleaseSet,
  informers: Parameters<typeof haveRelisted>[0],
  snapshots: readonly GitRepository[],
): boolean {
  if (status?.restoreRevision === undefined) return false;
  return !haveRelisted(informers, status.restoreRevision) ||
    snapshots.some((r) => !r.status?.conditions);
}
