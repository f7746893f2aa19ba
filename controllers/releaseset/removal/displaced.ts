/** Undoes the rename of an item when a step returns to a revision from before it. @module */
import type { GitRepository, ReleaseSet } from "../../../shared/api/mod.ts";
import type { Informer } from "../../../shared/kube/client/mod.ts";
import type { ObservedCluster } from "../observe/cluster_state.ts";
import type { ObservedMember } from "../observe/members.ts";
import type { ItemRemovalPlan } from "./removed_items.ts";
import { checkSuccessor } from "./successors.ts";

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
