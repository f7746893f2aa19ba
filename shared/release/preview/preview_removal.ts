/** Asks for every step of a prune or an uninstall at once, where the controller asks for one at a time. @module */
import { isRollingBack } from "../changes/rollback_hold.ts";
import {
  type ChangeSet,
  decideUninstall,
  describeWaits,
  explainKept,
  getMembers,
  selectEntries,
} from "../changes/change_set.ts";
import { withoutPosition } from "../changes/successors.ts";
import { type ObjectPreview, type ObjectsInput, orUnknown, previewDeletion, unlessBlocked } from "./object_preview.ts";
import type { ApplyItem, DesiredState } from "../desired/mod.ts";
import { entryId, entryKey, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import { NO_ARTIFACTS, readSurroundings } from "../peers/stored_peers.ts";
import { activePin } from "../../api/state/mod.ts";
import { checkAllowEmpty, checkPruneLimit, decidePrune } from "../changes/prune.ts";
import { previewRemoval, type RemoveContext, type RemoveOptions } from "../changes/removal.ts";
import { createManifestFinder, loadLastManifests } from "../../hub/mod.ts";
import { getGroupVersionKind } from "../../render/pipeline/mod.ts";
import type { RenderHook } from "../diff/mod.ts";
import { Blocked } from "../common/mod.ts";
import type { Denial } from "../../cluster/deletion/mod.ts";
import type { Uses } from "../context.ts";
import { findNewOwners } from "../changes/handover.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { previewNamespaceRemoval } from "../changes/namespace.ts";
import { findSkipReason, isRetired, selectDeleteHooks } from "../changes/delete_hooks.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { goesToHub, isOrphaned } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { previewAdoptions } from "../changes/unfinished_sets.ts";

export interface PrunePreview {
  changes: ChangeSet;
  /** What the deletions wait for. */
  holds: string[];
}

/** @throws BlockedRolloutError */
export async function previewPrune(
  input: ObjectsInput,
  { items, objects }: Pick<DesiredState, "items" | "objects">,
  stale: readonly ManagedEntry[],
): Promise<PrunePreview> {
  if (stale.length === 0) return { changes: new Map(), holds: [] };
  const { client, plan, rendered: { renderRef } } = input;
  // A freeze holds the whole rollout. A confirmed prune or an automatic rollback does not carry over to a new one.
  const { freeze: _freeze, ...current } = input.release.status ?? {};
  const { remediation: _remediation, renders, ...later } = current;
  const status = renderRef === current.renderRef ? current : later;
  const release = { ...plan ? withoutPosition(input.release) : input.release, status };
  const { peers, artifacts } = plan ?? { ...await readSurroundings(client, release), artifacts: NO_ARTIFACTS };
  const isRollback = renderRef !== current.next?.renderRef &&
    renders?.slice(0, -1).some((row) => row.renderRef === renderRef);
  const isPinned = isRollback || (!plan && activePin(release, input.now) !== undefined);
  const rendered = {
    ...input.rendered,
    ...!isPinned && { digest: (plan && peers.findHead(release)?.digest) ?? peers.findArtifact(release).digest },
  };
  const ctx = { ...input, release, status, peers, artifacts, rendered, objects, inventory: () => input.inventory };
  unlessBlocked(checkAllowEmpty(ctx, items, stale));
  const adoptions = release.spec.hub ? await previewAdoptions(client, items, stale) : [];
  const changes: ChangeSet = new Map([...await decidePrune(ctx, stale), ...adoptions]);
  const updates = new Map(items.map(({ id, object }) => [id, object]));
  const options: RemoveOptions = {
    cause: "prune",
    manifests: await loadLastManifests(stale, release, client),
    desired: items,
    isRollback: isRollback || (renderRef === current.renderRef && isRollingBack(ctx)),
    findUpdate: (live) => updates.get(entryId({ ...getGroupVersionKind(live), ...live.metadata })),
  };
  const limit = await checkPruneLimit(ctx, changes, options);
  await addProtections(ctx, changes, options);
  const holds = describeWaits(changes).held;
  const listed = new Set(stale.map(entryId));
  const members = [...changes.values()].flatMap((change) => getMembers(change) ?? []);
  for (const { entry } of members.filter((one) => !listed.has(entryId(one.entry)))) {
    changes.set(entry, { action: "Delete" });
  }
  if (limit) holds.push(...limit.blocked ? [limit.blocked.message] : describeWaits(limit.changes).held);
  if (selectEntries(changes, "Delete").length > 0) holds.push(...describeEditedSets(input, items));
  return { changes: new Map([...changes, ...limit?.changes ?? []]), holds };
}

/** What a set still needs is known only once it has rendered its new revision. */
function describeEditedSets({ release, deployed }: ObjectsInput, items: readonly ApplyItem[]): string[] {
  const findDeployed = createManifestFinder(deployed, release);
  return items.filter((item) => item.kind === "ReleaseSet" && goesToHub(release, item.group))
    .filter((item) => getField(item.object, "spec", "strategy") && !equalJson(findDeployed(item), item.object))
    .map(({ name }) =>
      `Removed objects that ReleaseSet ${name} may still need are deleted once the set has finished its rollout`
    );
}

export interface UninstallPreview {
  changes: ChangeSet;
  /** The delete hooks that run, or why they are skipped or cannot run. */
  hooks: RenderHook[] | string | Blocked;
  /** The namespace that `createNamespace.deletionPolicy: Delete` concerns. */
  namespace: { name: string; denial: Denial | undefined } | undefined;
}

/** `ctx.objects` are those of the Render that has the delete hooks. */
export async function previewUninstall(
  ctx: RemoveContext & Uses<"inventory" | "objects" | "releases" | "wallTime">,
  isDeletion: boolean,
): Promise<UninstallPreview> {
  const { release, client, peers } = ctx;
  const changes = decideUninstall(release, managedEntries(ctx.inventory()), isDeletion);
  const entries = selectEntries(changes, "Delete");
  const claims = await findNewOwners(ctx, isDeletion && isOrphaned(release) ? [] : [...changes.keys()]);
  for (const entry of changes.keys()) {
    const to = claims.get(entryId(entry));
    if (to) changes.set(entry, { action: "HandOver", to });
  }
  await addProtections(ctx, changes, {
    cause: "uninstall",
    manifests: await loadLastManifests(entries, release, client),
  });
  const alsoDeleted = new Set(peers.listAll(release).filter(({ metadata }) => metadata.deletionTimestamp).map(keyOf));
  const namespace = isDeletion ? await previewNamespaceRemoval(ctx, alsoDeleted) : undefined;
  for (const entry of namespace && namespace.denial?.kind !== "keep" ? entries : []) {
    if ((entry.kind === "Namespace" ? entry.name : entry.namespace) === namespace!.name) {
      changes.set(entry, { action: "Delete" });
    }
  }
  const hooks = isRetired(release, changes.size) ? [] : selectDeleteHooks(ctx.objects, release, ctx.wallTime);
  if (hooks instanceof Blocked || hooks.length === 0) return { changes, namespace, hooks };
  return { changes, namespace, hooks: await findSkipReason(ctx, false) ?? hooks };
}

/** Adds the verdicts of the deletion guard, which the controller gets as it deletes. */
async function addProtections(ctx: RemoveContext, changes: ChangeSet, options: RemoveOptions): Promise<void> {
  const entries = [...changes].flatMap(([entry, change]) => explainKept(change) ? [] : [entry]);
  for (const [entry, outcome] of await previewRemoval(ctx, entries, options)) {
    if (outcome.kind === "failed") changes.set(entry, { action: "Unknown", message: outcome.reason });
    else if (outcome.kind === "keep" || outcome.kind === "hold") {
      changes.set(entry, { action: "Keep", reason: "Protected", message: outcome.reason });
    }
  }
}

/** Only an object that would be deleted gets a `live` object, which makes a diff show it as removed. */
export function toObjectPreviews(
  ctx: Uses<"release" | "target" | "signal">,
  changes: ChangeSet,
  sendsDryRuns: boolean,
): Promise<ObjectPreview[]> {
  return mapLimit([...changes], ([entry, change]) =>
    orUnknown(entryKey(entry), async () => {
      if (change.action === "Unknown") return { error: change.message };
      // Another application may need this object (`isDoubt`). The controller can search the source files of other
      // Releases to find out, but a preview cannot. So report the object as kept only if it was removed from the
      // manifests earlier and the controller is already delaying its deletion.
      if (entry.stale && change.action === "Wait" && change.isDoubt && ctx.release.status?.heldBy) {
        return { effect: "Keep", reason: `it was removed earlier, and ${change.message}`, note: change.message };
      }
      const reason = explainKept(change);
      if (reason) {
        return {
          effect: change.action === "Keep" ? "Keep" : "HandOver",
          reason,
          note: `will not be deleted: ${reason}`,
        };
      }
      // The entry is a Release whose ReleaseSet was removed from the parent's manifests. Report its deletion directly.
      // A preview of the deletion would check that the parent owns the Release, but the parent has not taken it over
      // yet.
      if (entry.removedSet) {
        const effect = entry.keepsObjects ? "its objects stay" : "uninstalled";
        const note = `is deleted with ReleaseSet ${entry.removedSet}, and ${effect}`;
        return { effect: "Delete", note, keepsObjects: entry.keepsObjects };
      }
      const deletion = await previewDeletion(ctx, entry, sendsDryRuns);
      return deletion.live && change.action === "Wait" ? { ...deletion, note: change.message } : deletion;
    }));
}
