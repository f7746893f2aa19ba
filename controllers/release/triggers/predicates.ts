/** Decides which changes of other objects enqueue a Release. @module */
import {
  type Cluster,
  type GitRepository,
  type HelmRegistry,
  type InventoryEntry,
  type OCIRegistry,
  type Release,
  type ReleaseInventory,
  requestedArtifact,
  requestedImage,
  RESTORE_CONFIRMED,
  RESTORED,
} from "../../../shared/api/mod.ts";
import {
  describeNotReady,
  describeRepair,
  isCurrent,
  isReadOnly,
  readReleaseState,
} from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { type Enqueue, findCondition } from "../../../shared/kube/controller/mod.ts";
import { entryId, hookId } from "../../../shared/status/inventory/mod.ts";
import type { ReconcilerDeps } from "../context.ts";

/** Whether the status of `Applied` or `Healthy` changed, which enqueues the higher cluster waves. */
export function appliedOrHealthyChanged(old: Release, release: Release): boolean {
  return ["Applied", "Healthy"].some((type) =>
    findCondition(old.status?.conditions, type)?.status !== findCondition(release.status?.conditions, type)?.status
  );
}

/** Whether a change can end, start or alter the wait of the Releases that name this one in `spec.dependsOn`. */
export function readinessChanged(old: Release, release: Release): boolean {
  return appliedOrHealthyChanged(old, release) || hasChanged(old, release, (one) => [
    one.metadata.generation ?? 0,
    one.status?.source ?? null,
    one.status?.attemptedGenerators ?? null,
    findCondition(one.status?.conditions, "Applied")?.reason ?? "",
    findCondition(one.status?.conditions, "RolloutSucceeded")?.status ?? "",
    ...(["Applied", "RolledOut"] as const).map((until) => describeNotReady(readReleaseState(one), until) === undefined),
  ]);
}

/**
 * Whether a parent Release has made progress that its children may be waiting for: it has rendered another revision,
 * applied a wave or a Render, or has another reason in `Applied`.
 */
export function applyChanged(old: Release, release: Release): boolean {
  return hasChanged(old, release, ({ status }) => [
    status?.sourceRender ?? null,
    status?.renderRef ?? "",
    status?.waves?.map(({ applied, objects }) => applied === objects) ?? [],
    status?.unapplied
      ? [status.unapplied.map(({ object }) => object), status.waves?.map(({ applied }) => applied) ?? []]
      : [],
    findCondition(status?.conditions, "Applied")?.reason ?? "",
  ]);
}

/** Whether the entries, or the health results that a rollout acts on, changed. The controller's own fields do not count. */
export function healthChanged(old: ReleaseInventory, inventory: ReleaseInventory): boolean {
  if ((old.inventory?.length ?? 0) !== (inventory.inventory?.length ?? 0)) return true;
  const before = new Map(old.inventory?.map((entry) => [entryId(entry), entry]));
  return (inventory.inventory ?? []).some((entry) => {
    const previous = before.get(entryId(entry));
    return !previous || previous.state !== entry.state || previous.assessedRenderRef !== entry.assessedRenderRef ||
      previous.hasOutdatedPods !== entry.hasOutdatedPods || previous.isPromoting !== entry.isPromoting ||
      describeRepair(previous) !== describeRepair(entry) || previous.pods?.isTolerated !== entry.pods?.isTolerated ||
      hasSettled(previous.pods, entry.pods) ||
      (entry.state === "Degraded" &&
        (previous.pods?.fault !== entry.pods?.fault || previous.pods?.isRoutine !== entry.pods?.isRoutine));
  });
}

/**
 * Whether an object's Pods have changed in a way that can alter `isSettling` in the Release's status. Pods are in the
 * phase `Settling` while a crash would still fail the rollout. Entering that phase does not count: the object's health
 * state changes at the same time, which already triggers a reconcile.
 */
function hasSettled(before: InventoryEntry["pods"], after: InventoryEntry["pods"]): boolean {
  if (before?.phase !== "Settling") return false;
  return before.startedBy !== after?.startedBy ||
    (before.isRestarted === true &&
      (after?.phase !== "Settling" || !after.isRestarted || before.fault !== after.fault));
}

/** Whether the health loop has a new result for a hook. */
export function hooksChanged(old: ReleaseInventory, inventory: ReleaseInventory): boolean {
  const before = new Map(old.hooks?.map((hook) => [hookId(hook), hook]));
  return (inventory.hooks ?? []).some((hook) => {
    const previous = before.get(hookId(hook));
    return previous?.state !== hook.state || previous?.assessedRun !== hook.assessedRun ||
      previous?.lostStart !== hook.lostStart;
  });
}

/** Whether any field of an entry's `drift` changed. */
export function driftChanged(old: ReleaseInventory, inventory: ReleaseInventory): boolean {
  const before = new Map(old.inventory?.map((entry) => [entryId(entry), entry.drift]));
  return (inventory.inventory ?? []).some((entry) => !equalJson(before.get(entryId(entry)), entry.drift));
}

/** Whether the `message` or `cause` of an entry or hook that is not healthy, or has outdated Pods, changed. */
export function healthMessagesChanged(old: ReleaseInventory, inventory: ReleaseInventory): boolean {
  const summarize = (one: ReleaseInventory): string =>
    [...one.inventory ?? [], ...one.hooks ?? []]
      .flatMap((item) =>
        item.state && item.state !== "Healthy" || "hasOutdatedPods" in item ? [item.message, item.cause] : []
      ).join("\n");
  return summarize(old) !== summarize(inventory);
}

export function restoreChanged(old: Release, { metadata }: Release): boolean {
  return [RESTORED, RESTORE_CONFIRMED].some((name) =>
    old.metadata.annotations?.[name] !== metadata.annotations?.[name]
  );
}

export function sourceChanged(old: GitRepository, source: GitRepository): boolean {
  return hasChanged(old, source, ({ status }) => {
    const { status: ready, reason, message } = findCondition(status?.conditions, "Ready") ?? {};
    return [status?.artifact?.digest, status?.artifact?.revision, status?.observedGeneration, ready, reason, message];
  });
}

export function dependenciesChanged(old: Pick<GitRepository | HelmRegistry, "status">, source: typeof old): boolean {
  return !equalJson(old.status?.dependencies, source.status?.dependencies);
}

/**
 * Returns a predicate for the Releases whose artifact changed in the registry's status.
 * A new version of one chart enqueues only the Releases that use it.
 */
export function entryChanged(
  old: HelmRegistry | OCIRegistry,
  registry: HelmRegistry | OCIRegistry,
): (release: Release) => boolean {
  // When the status catches up with the registry's spec or falls behind it, every Release is affected.
  const affectsAll = hasChanged(old, registry, (one) => [
    isCurrent(one.status, one),
    findCondition(one.status?.conditions, "Ready")?.observedGeneration,
  ]);
  // The name of an image depends on the URL, and its selection on the suspension.
  const affectsImages = old.metadata.generation !== registry.metadata.generation;
  const [before, after] = [old, registry].map(({ status }) =>
    new Map(status?.artifacts?.map((e) => [entryKey(e), [e.digest, e.revision, e.reason, e.message].join("\n")]))
  );
  return ({ spec }) => {
    if (affectsAll || (affectsImages && spec.images)) return true;
    const requests = [requestedArtifact(spec) ?? [], spec.images?.map(requestedImage) ?? []].flat();
    return requests.map(entryKey).some((key) => before!.get(key) !== after!.get(key));
  };
}

function entryKey({ name, reference }: { name: string; reference: string }): string {
  return `${name}\n${reference}`;
}

export function clusterChanged(old: Cluster, cluster: Cluster): boolean {
  return old.metadata.generation !== cluster.metadata.generation || isReadOnly(old) !== isReadOnly(cluster) ||
    hasChanged(
      old,
      cluster,
      ({ status }) => [status?.clusterID, findCondition(status?.conditions, "Reachable")?.status],
    );
}

function hasChanged<T>(old: T, current: T, summarize: (object: T) => unknown[]): boolean {
  return !equalJson(summarize(old), summarize(current));
}

/** Subscribes to one kind of change and enqueues the affected Releases. Returns the functions that unsubscribe. */
export type Trigger = (deps: ReconcilerDeps, enqueue: Enqueue) => (() => void)[];
