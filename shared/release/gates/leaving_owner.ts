/** Holds a Release back while objects move between it and a ReleaseSet or a parent that is not ready for that. @module */
import { listPendingSuccessors } from "../changes/pending_successors.ts";
import { entryKey, managedEntries } from "../../status/inventory/mod.ts";
import type { GateContext } from "../context.ts";
import type { PendingRollout } from "../desired/mod.ts";
import { Blocked, FAST_POLL_MS } from "../common/mod.ts";
import { createManifestFinder } from "../../hub/mod.ts";
import { isContainerKind } from "../../cluster/deletion/mod.ts";
import { selectManagedObjects } from "../../render/pipeline/mod.ts";
import { formatObjectRef } from "../../base/format/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { clusterKey, type Release, type ReleaseSet } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { loadSetPreview } from "../changes/handover.ts";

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
  for (const { release: owner, entries, isHeld } of peers.list(release)) {
    const set = sets.findSet(owner);
    const key = set && set !== sets.findSet(release) && entries().map(entryKey).find(find);
    if (!key) continue;
    const conflict = `${formatObjectRef(key)} belongs to Release ${keyOf(owner)}, which`;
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

function describeEnd({ metadata: { name }, spec, status }: ReleaseSet): string {
  if (spec.suspend) return `"convoy unpause releaseset/${name}"`;
  const needsApproval = findCondition(status?.conditions, "DeletionBlocked")?.status === "True";
  return needsApproval ? `"convoy approve ${name} --deletion"` : "its spec.deletionDelay";
}

/** Keeps an uninstall from deleting what a set or the child of a parent is going to take over. */
export async function checkWaitingSuccessors(ctx: GateContext): Promise<Blocked | undefined> {
  const { release, peers, peers: { sets }, client, inventory } = ctx;
  if (release.spec.pruneHandover !== "Wait" || !sets) return undefined;
  const isOther = (set: ReleaseSet): boolean => set !== sets.findSet(release) && !set.spec.items?.pullRequests;
  const future = await sets.listFutureReleases(release, peers.listAll(release), isOther);
  const candidates = [
    ...future.map(({ set, name = "" }) => ({ set, member: name })),
    ...peers.list(release).map(({ release: member }) => ({ set: sets.findSet(member), member })),
  ];
  for (const { set, member } of candidates) {
    if (!set || !isOther(set)) continue;
    const preview = await loadSetPreview(client, set, member);
    const objects = preview?.objects.filter((object) => !isContainerKind(object)) ?? [];
    const find = createManifestFinder(objects, preview?.release ?? release);
    // Without a preview, the spec still shows a Release that continues the application.
    const { spec } = !preview && future.find(({ name }) => name === member) || {};
    const isCopy = spec && isSameApplication(release, spec);
    if (!isCopy && !managedEntries(inventory()).map(entryKey).some(find)) continue;
    return waitForSuccessor(`ReleaseSet ${set.metadata.name} is going to take over objects of this Release`);
  }
  const [pending] = managedEntries(inventory()).length > 0 ? await listPendingSuccessors(ctx) : [];
  return pending ? waitForSuccessor(`${pending} has yet to apply a Release that may take over objects`) : undefined;
}

/** A retirement that a user requests is not part of a commit that moves objects. */
export async function checkRetirementSuccessors(ctx: GateContext): Promise<Blocked | undefined> {
  const { release, inventory } = ctx;
  const { desiredState, lifecycle } = release.spec;
  const isDeclared = desiredState === "Retired" && lifecycle?.action !== "Retire";
  return isDeclared && managedEntries(inventory()).length > 0 ? await checkWaitingSuccessors(ctx) : undefined;
}

function waitForSuccessor(cause: string): Blocked {
  const fix =
    "Let it continue, or set spec.pruneHandover: None to uninstall the application, which can destroy its data";
  return new Blocked("Deleting", `${cause}. ${fix}`, FAST_POLL_MS);
}

function isSameApplication({ spec }: Release, other: Release["spec"]): boolean {
  const identify = ({ source: { git, chart, oci }, render }: Release["spec"]): string =>
    [git?.path, chart?.name, oci?.repository, render?.targetNamespace].join();
  return identify(spec) === identify(other);
}
