/** Decides what happens to the objects that were removed from a Render. @module */
import { describeSetRemoval, hasPruneRequest, RELEASE_SET, type SetRemoval } from "../../api/mod.ts";
import { removeHashSuffix } from "../../render/inputs/mod.ts";
import { loadLastManifests, sha256 } from "../../hub/mod.ts";
import { waitForEarlierSteps } from "./earlier_steps.ts";
import { type OwnRenderInputs, waitForOwnRender } from "./restored_objects.ts";
import { waitForSuccessorsOfChildren } from "./successors.ts";
import {
  entryId,
  type EntryKey,
  formatObjectRef,
  managedEntries,
  type ManagedEntry,
} from "../../status/inventory/mod.ts";
import { formatCount, formatList } from "../../base/format/mod.ts";
import type { Uses } from "../context.ts";
import { checkFleetLimit, isConfirmed, isFleetObject, isOverLimit, omitObserving } from "./fleet_limit.ts";
import { findContent, previewRemoval, type RemoveContext, type RemoveOptions } from "./removal.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { Blocked, isPruneFrozen } from "../common/mod.ts";
import { isSyncHook } from "../../render/pipeline/mod.ts";
import { type ChangeSet, hasPassedLimits, keepsObjects, type ObjectChange, selectEntries } from "./change_set.ts";
import { decideHandovers } from "./handover.ts";
import { waitForUnfinishedSets } from "./unfinished_sets.ts";
import type { HandoverInputs } from "./unrendered.ts";
import { decideConvertedChildren } from "./converted_children.ts";
import { decideRemovedSets, listUnconfirmedSets } from "./removed_sets.ts";
import { waitForObservers } from "./observers.ts";
import { decidePausedChildren } from "./paused_children.ts";
import { formatNamespaceFlag, nameRender } from "../../api/state/mod.ts";

/** Keeps a source that renders nothing by mistake from deleting the application. */
export function checkAllowEmpty(
  { release, rendered, objects }: Uses<"release" | "rendered" | "objects">,
  items: readonly ApplyItem[],
  stale: readonly ManagedEntry[],
): Blocked | undefined {
  if (items.length > 0 || release.spec.allowEmpty || objects.some(isSyncHook)) return undefined;
  return new Blocked(
    "EmptyRender",
    `${rendered.revision} has no objects; nothing is deleted (${formatCount(stale.length, "object")} would be). ` +
      "Fix the source, or set spec.allowEmpty: true to delete them and any data in them",
  );
}

/** Returns what happens to every stale object, if the Release cannot prune at all. */
export function findPruneObstacle(
  { release, status, rendered }: Uses<"release" | "status" | "rendered">,
): ObjectChange | undefined {
  if (isPruneFrozen(status)) return { action: "Wait", reason: "Frozen", message: "waits until the freeze has ended" };
  // Without its artifact digest, nothing shows whether the revision has moved objects to other Releases.
  if (rendered.isFallback && rendered.digest === undefined) {
    return {
      action: "Wait",
      reason: "Fallback",
      message:
        "waits until a commit can be rolled out again, which shows whether the object has moved to another Release",
    };
  }
  return release.spec.prune ? undefined : { action: "Keep", reason: "PruneDisabled", message: "spec.prune is false" };
}

/** Decides from the hub alone. {@link checkPruneLimit} and the deletion guard can still stop a deletion. */
export async function decidePrune(
  ctx: HandoverInputs & OwnRenderInputs & Uses<"status" | "inventory" | "objects">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const obstacle = findPruneObstacle(ctx);
  if (obstacle) return new Map(stale.map((entry) => [entry, obstacle]));
  const handovers: ChangeSet = new Map();
  const isReleased = hasPruneRequest(ctx.release, ctx.status, "held");
  // The first decision counts, except that a lasting one replaces a brief wait.
  for (
    const find of [
      decidePausedChildren,
      decideHandovers,
      waitForObservers,
      decideConvertedChildren,
      waitForUnfinishedSets,
      waitForSuccessorsOfChildren,
      waitForOwnRender,
      waitForEarlierSteps,
    ]
  ) {
    const open = stale.filter((entry) => isUndecided(handovers.get(entry)));
    const found = await find(ctx, stale);
    for (const [entry, change] of isReleased ? found : []) {
      if (change.action === "Wait" && change.isDoubt) found.delete(entry);
    }
    for (const entry of open.filter((entry) => found.has(entry))) handovers.set(entry, found.get(entry)!);
  }
  const waiting = selectEntries(handovers, "Wait");
  // A Namespace or a CRD waits with its contents.
  const decide = (entry: ManagedEntry): ObjectChange | undefined =>
    handovers.get(entry) ?? handovers.get(findContent(entry, waiting)!);
  return await decideRemovedSets(ctx, new Map(stale.map((entry) => [entry, decide(entry) ?? { action: "Delete" }])));
}

function isUndecided(change: ObjectChange | undefined): boolean {
  return !change || (change.action === "Delete" && change.wasPostponed) ||
    (change.action === "Wait" && change.reason === "NotReadYet");
}

export interface PruneLimit {
  /** Set if the prune needs a confirmation. */
  blocked?: Blocked | undefined;
  /** The removed ReleaseSets whose deletion a user has yet to confirm, for `status.unconfirmedSets`. */
  unconfirmedSets?: SetRemoval[] | undefined;
  changes: ChangeSet;
}

type LimitContext = RemoveContext & Uses<"status" | "rendered" | "inventory">;

/**
 * Checks whether deleting the objects needs a confirmation that the user has not given. If so, the result's `blocked`
 * says why. One is needed if the prune deletes the Releases of a ReleaseSet, or may exceed `spec.maxPrune` or
 * `spec.hub.maxDelete`.
 */
export async function checkPruneLimit(
  ctx: LimitContext,
  decided: ChangeSet,
  options: RemoveOptions,
  all: readonly ManagedEntry[] = selectEntries(decided, "Delete"),
): Promise<PruneLimit | undefined> {
  const entries = all.filter((entry) => !hasPassedLimits(entry, decided.get(entry)));
  const limit = await checkCounts(ctx, decided, options, entries);
  const unconfirmed = listUnconfirmedSets(ctx, decided);
  if (unconfirmed.size === 0) return limit;
  const deleted = await selectUnprotected(ctx, entries.filter((entry) => !keepsObjects(decided.get(entry))), options);
  const unconfirmedSets = deleted.flatMap((entry) => unconfirmed.get(entry) ?? []);
  if (unconfirmedSets.length === 0) return limit;
  const command = `"convoy sync ${ctx.release.metadata.name} --confirm-prune${formatNamespaceFlag(ctx.release)}"`;
  const cause = limit?.blocked?.message ??
    `${nameRender(ctx, ctx.rendered)} would delete ${
        formatList(deleted.map(formatObjectRef))
      }. The removal of a ReleaseSet ` +
      `always needs a confirmation: restore it in the source, or run ${command}`;
  return {
    blocked: new Blocked("PruneBlocked", `${cause}. ${formatList(unconfirmedSets.map(describeSetRemoval), 10)}`),
    unconfirmedSets,
    changes: limit?.blocked ? limit.changes : new Map(
      deleted.map((entry) => [entry, { action: "Wait", reason: "Limit", message: `waits for ${command}` }]),
    ),
  };
}

async function checkCounts(
  ctx: LimitContext,
  decided: ChangeSet,
  options: RemoveOptions,
  entries: readonly ManagedEntry[],
): Promise<PruneLimit | undefined> {
  const { release, status, rendered } = ctx;
  const { maxPrune } = release.spec;
  // Deletions that are only delayed count too, or a commit could pass the limit in parts.
  const delayed = [...decided].flatMap(([entry, change]) =>
    change.action === "Wait" && ["MayBeClaimed", "NotReadYet"].includes(change.reason) && !entry.removedSet ? entry : []
  );
  const before = Math.max(options.manifests.count, entries.length + delayed.length);
  const isFleet = (entry: ManagedEntry): boolean => isFleetObject(release, entry);
  const mayExceed = entries.some(isFleet) || isOverLimit(entries.length + delayed.length, before, maxPrune);
  if (!mayExceed || isConfirmed(release, status)) return undefined;
  const deleted = await selectUnprotected(ctx, entries.filter((entry) => !keepsObjects(decided.get(entry))), options);
  const wait = `exceeds the deletion limit, and waits for "convoy sync ${release.metadata.name} --confirm-prune${
    formatNamespaceFlag(release)
  }"`;
  const changes: ChangeSet = new Map(
    deleted.map((entry) => [entry, { action: "Wait", reason: "Limit", message: wait }]),
  );
  const counted = deleted.some(isFleet) ? await omitObserving(ctx, [...deleted, ...delayed].filter(isFleet)) : [];
  const fleet = checkFleetLimit(
    ctx,
    "delete",
    counted,
    managedEntries(ctx.inventory()).filter((one) => !one.removedSet),
  );
  if (fleet) return { blocked: fleet, changes };
  if (deleted.length === 0 || !isOverLimit(deleted.length + delayed.length, before, maxPrune)) return undefined;
  if (!isOverLimit(deleted.length, before, maxPrune)) {
    const message =
      "waits for the other removed objects, which exceed spec.maxPrune unless they are handed over to another Release";
    return { changes: new Map(deleted.map((entry) => [entry, { action: "Wait", reason: "Limit", message }])) };
  }
  const message = `${nameRender(ctx, rendered)} would delete ${deleted.length} of ${formatCount(before, "object")}, ` +
    `more than spec.maxPrune: ${maxPrune} allows: ${
      formatList(deleted.map(formatObjectRef))
    }. Restore them in the source, ` +
    `or run "convoy sync ${release.metadata.name} --confirm-prune${
      formatNamespaceFlag(release)
    }" to delete them and any data in them`;
  return { blocked: new Blocked("PruneBlocked", message), changes };
}

/**
 * Identifies the deletions that are put off on this cluster, and that another cluster of the set would carry out untested.
 * Many revisions replace a Job or a generated object, whose deletion needs no test.
 */
export async function digestDeferred(
  ctx: RemoveContext,
  changes: ChangeSet,
  desired: readonly EntryKey[],
): Promise<string | undefined> {
  const { release, client } = ctx;
  const deferred = [...changes].flatMap(([entry, change]) =>
    change.action === "Wait" && change.reason !== "Claimed" && change.reason !== "NotReadYet" ? entry : []
  );
  if (deferred.length === 0 || !release.metadata.labels?.[RELEASE_SET]) return undefined;
  const manifests = await loadLastManifests(deferred, release, client);
  const deleted = await selectUnprotected(ctx, deferred, { cause: "prune", manifests, desired });
  const identify = (key: EntryKey): string => entryId({ ...key, name: removeHashSuffix(key.name) });
  const replaced = new Set(desired.filter(({ kind }) => kind === "ConfigMap" || kind === "Secret").map(identify));
  const ids = deleted.filter((entry) => entry.kind !== "Job" && !replaced.has(identify(entry))).map(entryId);
  return ids.length > 0 ? sha256(ids.sort().join()) : undefined;
}

/** Returns the existing objects that the deletion guard neither holds nor orphans. */
async function selectUnprotected(
  ctx: RemoveContext,
  entries: readonly ManagedEntry[],
  options: RemoveOptions,
): Promise<ManagedEntry[]> {
  const outcomes = await previewRemoval(ctx, entries, options);
  return entries.filter((entry) => ["deletable", "wait", "failed"].includes(outcomes.get(entry)!.kind));
}
