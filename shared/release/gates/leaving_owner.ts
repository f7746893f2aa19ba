/** Holds a Release back while objects move between it and a ReleaseSet or a parent that is not ready for that. @module */
import { findRestoringParent } from "../changes/restored_objects.ts";
import { isRemovedWithSet } from "../changes/removed_sets.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { findParentWait } from "../../hub/parent/mod.ts";
import { describeSuccessorWait, findSuccessorWait } from "../changes/successors.ts";
import { entryKey, managedEntries } from "../../status/inventory/mod.ts";
import type { GateContext } from "../context.ts";
import type { PendingRollout } from "../desired/mod.ts";
import { Blocked, BRIEF_POLL_MS, FAST_POLL_MS } from "../common/mod.ts";
import { createManifestFinder } from "../../hub/mod.ts";
import { isContainerKind } from "../../cluster/deletion/mod.ts";
import { selectManagedObjects } from "../../render/pipeline/mod.ts";
import { formatObjectRef } from "../../base/format/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { clusterKey, type ReleaseSet } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { formatNamespaceFlag } from "../../api/state/mod.ts";

/** A rollout that started earlier would fail with an ownership conflict, or time out while the set waits. */
export async function checkLeavingOwners(
  ctx: GateContext,
  { plan, objects, rendered }: PendingRollout,
): Promise<Blocked | undefined> {
  const { release, status, peers, peers: { sets }, clusters } = ctx;
  if (plan.rollout !== "Start" || !sets) return undefined;
  const find = createManifestFinder(objects.filter((object) => !isContainerKind(object)), release);
  const applied = managedEntries(ctx.inventory()).filter((entry) => !entry.stale && find(entryKey(entry)));
  if (applied.length >= selectManagedObjects(objects).filter((object) => !isContainerKind(object)).length) {
    return undefined;
  }
  if (!peers.listAll(release).some((other) => sets.findSet(other))) return undefined;
  for (const { release: owner, entries, isHeld } of peers.list(release)) {
    const set = sets.findSet(owner);
    const key = set && set !== sets.findSet(release) && entries().map(entryKey).find(find);
    if (!key) continue;
    const conflict = `${formatObjectRef(key)} belongs to Release ${keyOf(owner)}, which`;
    if (await isRemovedWithSet(ctx, owner)) {
      const message = `${conflict} hands it over when Release ${
        getOwner(set)!.release
      } prunes ReleaseSet ${set.metadata.name}`;
      return new Blocked("WaitingForDependency", message, FAST_POLL_MS);
    }
    // The status of the set may not show yet that the cluster has left.
    const cluster = clusters.get(clusterKey(owner));
    if (cluster && !selectsCluster(set.spec.clusters, cluster)) {
      if (set.spec.onUnmatch !== "Delete" || status.renderRef !== undefined) continue;
      const message = `${conflict} hands it over when ReleaseSet ${set.metadata.name} deletes that Release, after ${
        describeEnd(set)
      }`;
      return new Blocked("WaitingForDependency", message, FAST_POLL_MS);
    }
    if (rendered.digest === undefined || !peers.sourceOverlap(release, owner)) continue;
    if (!isHeld && !await sets.describeBehind(owner, release)) continue;
    const message = `${conflict} cannot hand it over until ReleaseSet ${set.metadata.name} has updated that Release`;
    return new Blocked("WaitingForPromotion", message, FAST_POLL_MS);
  }
}

function describeEnd(set: ReleaseSet): string {
  const { metadata: { name }, spec, status } = set;
  const flag = formatNamespaceFlag(set);
  if (spec.suspend) return `"convoy unpause releaseset/${name}${flag}"`;
  const needsApproval = findCondition(status?.conditions, "DeletionBlocked")?.status === "True";
  return needsApproval ? `"convoy approve ${name} --deletion${flag}"` : "its spec.deletionDelay";
}

/** Keeps an uninstall from deleting what another Release may take over. */
async function checkWaitingSuccessors(ctx: GateContext): Promise<Blocked | undefined> {
  const wait = await findSuccessorWait(ctx, managedEntries(ctx.inventory()));
  return wait &&
    new Blocked("Deleting", describeSuccessorWait(wait, ctx.release), wait.isBrief ? BRIEF_POLL_MS : FAST_POLL_MS);
}

/** The commit that ends the wait for a successor can be a revert. */
export async function checkDeletionSuccessors(ctx: GateContext): Promise<Blocked | undefined> {
  const wait = await checkWaitingSuccessors(ctx) ?? await findRestoringParent(ctx);
  return wait instanceof Blocked ? wait : undefined;
}

/** A retirement that a user requests is not part of a commit that moves objects. */
export async function checkRetirementSuccessors(ctx: GateContext): Promise<Blocked | undefined> {
  const { release, inventory } = ctx;
  const { desiredState, lifecycle } = release.spec;
  const isDeclared = desiredState === "Retired" && lifecycle?.action !== "Retire";
  if (!isDeclared || managedEntries(inventory()).length === 0) return undefined;
  return await checkWaitingSuccessors(ctx) ?? await checkRevertedRetirement(ctx);
}

/** The commit that ends the wait for a successor can be a revert, which reaches this Release only through its parent. */
async function checkRevertedRetirement(ctx: GateContext): Promise<Blocked | undefined> {
  const { release, peers } = ctx;
  const hasWaited = findCondition(release.status?.conditions, "Applied")?.reason === "Deleting";
  if (!hasWaited || release.spec.pruneHandover !== "Wait") return undefined;
  const reads = [{ use: release, revision: peers.findHead(release)?.revision }];
  const child = { kind: "Release", object: release, readerUid: release.metadata.uid, reads } as const;
  const wait = await findParentWait({ ...peers.sources, ...ctx }, child);
  return wait && new Blocked("Deleting", wait.message, wait.isBrief ? BRIEF_POLL_MS : FAST_POLL_MS);
}
