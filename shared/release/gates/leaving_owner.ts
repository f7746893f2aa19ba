/** Holds an installation back while its objects belong to a Release that its ReleaseSet is going to delete. @module */
import { clusterKey } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { isContainerKind } from "../../cluster/deletion/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { entryKey, formatObjectRef } from "../../status/inventory/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { FAST_POLL_MS } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import type { PendingRollout } from "../desired/desired_state.ts";
import { createManifestFinder } from "../../hub/mod.ts";

/**
 * The deletion hands the objects over. A rollout that started earlier would fail with an ownership conflict, or time out
 * during the set's `deletionDelay`.
 */
export function checkLeavingOwners(
  { release, status, peers, clusters }: Uses<"release" | "status" | "peers" | "clusters">,
  { plan, objects }: PendingRollout,
): Blocked | undefined {
  if (plan.rollout !== "Start" || status.renderRef !== undefined) return undefined;
  for (const { release: owner, entries } of peers.list(release)) {
    const set = peers.sets?.findSet(owner);
    if (set?.spec.onUnmatch !== "Delete") continue;
    // The status of the set may not show yet that the cluster has left.
    const cluster = clusters.get(clusterKey(owner));
    if (!cluster || selectsCluster(set.spec.clusters, cluster)) continue;
    const find = createManifestFinder(objects.filter((object) => !isContainerKind(object)), release);
    const item = entries().map(entryKey).find(find);
    if (!item) continue;
    const { name } = set.metadata;
    const end = set.spec.suspend
      ? `"convoy unpause releaseset/${name}"`
      : findCondition(set.status?.conditions, "DeletionBlocked")?.status === "True"
      ? `"convoy approve ${name} --deletion"`
      : "its spec.deletionDelay";
    const message = `${formatObjectRef(item)} belongs to Release ${keyOf(owner)}, which hands it over when ` +
      `ReleaseSet ${name} deletes that Release, after ${end}`;
    return new Blocked("WaitingForDependency", message, FAST_POLL_MS);
  }
  return undefined;
}
