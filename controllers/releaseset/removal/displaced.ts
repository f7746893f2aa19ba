/**
 * Undoes the rename of an item when a step returns to a revision from before the rename. The Release with the new name
 * still owns the objects, and must be deleted so that the Release with the old name can take them back.
 * @module
 */
import type { GitRepository, ReleaseSet } from "../../../shared/api/mod.ts";
import type { Informer } from "../../../shared/kube/client/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import type { ObservedCluster } from "../observe/cluster_state.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import type { ItemRemovalPlan } from "./removed_items.ts";
import { checkSuccessor } from "../../../shared/releaseset/removal/successors.ts";

/**
 * Lists the Releases that only a newer revision has. One is deleted only if the Releases of the step's revision take over
 * all its objects, so a rollback uninstalls nothing.
 * @param newest the Releases of the newest revision
 * @param assigned the clusters, compared with the revisions of their steps
 */
export function listDisplaced(
  { spec }: ReleaseSet,
  newest: readonly ObservedMember[],
  assigned: readonly ObservedCluster[],
  repositories: Pick<Informer<GitRepository>, "get">,
): ItemRemovalPlan["delete"] {
  if (!spec.items || spec.onUnmatch !== "Delete" || spec.suspend) return [];
  const byCluster = Map.groupBy(newest.filter(({ excluded }) => !excluded), ({ cluster }) => cluster);
  return assigned.flatMap(({ cluster, members }) => {
    const desired = new Set(members.map(({ key }) => key));
    const releases = (byCluster.get(cluster) ?? []).flatMap(({ key, live }) => !desired.has(key) && live || []);
    if (releases.length === 0) return [];
    const claimants = members.flatMap((member) =>
      member.health !== "Succeeded" && !checkSuccessor(member, repositories) && member.live || []
    );
    return claimants.length > 0 ? [{ releases, claimants }] : [];
  });
}

/** Returns the `DeletionPending` condition for those Releases, because only a user can delete one that keeps an object. */
export function describeDisplaced(groups: ItemRemovalPlan["delete"]): ItemRemovalPlan["pending"] {
  const names = groups.flatMap(({ releases }) => releases.map(({ metadata }) => metadata.name));
  if (names.length === 0) return undefined;
  const message =
    `A step has returned to a revision that does not include ${formatNames(names)}. The set deletes such a ` +
    "Release only if other Releases take over all its objects. If another Release keeps waiting for a handover, run " +
    `kubectl delete release ${names[0]}, which also deletes the objects that are not taken over`;
  return { reason: "NotInStepRevision", message };
}
