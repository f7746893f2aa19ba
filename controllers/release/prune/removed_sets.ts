/**
 * Deletes the ReleaseSets that were removed from the manifests of a parent, which is a Release that applies other
 * Releases and ReleaseSets. The parent first becomes the owner of those ReleaseSets' Releases, to prune them later.
 * @module
 */
import { isReleaseSet, RELEASES } from "../../../shared/api/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { APPLY_MANAGER } from "../../../shared/cluster/apply/mod.ts";
import { getOwner, OWNER_ANNOTATION, OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import { loadLastManifests } from "../../../shared/hub/mod.ts";
import { ignoreNotFound, keyOf, StatusError } from "../../../shared/kube/client/mod.ts";
import { type ChangeSet, getMembers, selectEntries } from "../../../shared/release/changes/change_set.ts";
import { checkPruneLimit, decidePrune } from "../../../shared/release/changes/prune.ts";
import { previewRemoval, type RemoveOptions } from "../../../shared/release/changes/removal.ts";
import { FAST_POLL_MS } from "../../../shared/release/common/mod.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import {
  entryId,
  formatObjectRef,
  managedEntries,
  type ManagedEntry,
  membershipWriter,
  toMembershipEntry,
} from "../../../shared/status/inventory/mod.ts";
import type { PruneResult } from "../caches/prune_cache.ts";
import type { PruneContext, StaleObjects } from "./types.ts";
import { removeEntries } from "./remove.ts";

/**
 * Deletes the removed ReleaseSets before the rollout reaches its prune step. A ReleaseSet that replaces one of them, as
 * in a rename, cannot become healthy while the old one still owns the Releases. This uninstalls nothing yet. Returns
 * undefined if there is no ReleaseSet to delete.
 */
export async function pruneSetsEarly(
  ctx: PruneContext,
  items: readonly ApplyItem[],
  { entries, handoverErrors }: StaleObjects,
): Promise<PruneResult | undefined> {
  const stale = entries.filter((entry) => !handoverErrors.has(entryId(entry)));
  if (!stale.some(isReleaseSet)) return undefined;
  const changes = await decidePrune(ctx, stale);
  if (listDeletedSets(changes).length === 0) return undefined;
  const manifests = await loadLastManifests(stale, ctx.release, ctx.client);
  const options: RemoveOptions = { cause: "prune", manifests, desired: items };
  const limit = await checkPruneLimit(ctx, changes, options);
  if (!limit) return await deleteSets(ctx, changes, options);
  const { blocked, unconfirmedSets } = limit;
  const pending = entries.map(formatObjectRef);
  return { blocked, unconfirmedSets, removed: new Set(), pending, held: [], requeueAfter: FAST_POLL_MS };
}

function listDeletedSets(changes: ChangeSet): ManagedEntry[] {
  return selectEntries(changes, "Delete").filter((entry) => getMembers(changes.get(entry)));
}

/**
 * Adds the Releases of the removed ReleaseSets to this Release's inventory, and deletes the ReleaseSets. Call it only
 * after `checkPruneLimit` has allowed the prune. Other removed objects, such as a Cluster, are left to the next
 * reconcile, because those Releases may need them in order to uninstall. Returns undefined if there is no ReleaseSet to
 * delete.
 */
export async function deleteSets(
  ctx: PruneContext,
  changes: ChangeSet,
  options: RemoveOptions,
): Promise<PruneResult | undefined> {
  const { release, writer, target, events, signal } = ctx;
  const outcomes = await previewRemoval(ctx, listDeletedSets(changes), options);
  const sets = [...outcomes].flatMap(([entry, { kind }]) => ["keep", "hold", "gone"].includes(kind) ? [] : [entry]);
  if (sets.length === 0) return undefined;
  const members = sets.flatMap((entry) => getMembers(changes.get(entry))!);
  // Write the inventory first and delete the sets last, so that a crash at any point leaves no Release untracked.
  const entries = [...managedEntries(ctx.inventory()), ...members.map(({ entry }) => entry)].map(toMembershipEntry);
  await membershipWriter.run({ writer, release, inventory: ctx.inventory(), entries });
  // Use the unconfined client, because `target.client` refuses to write Releases that this parent Release has not
  // created. The unconfined client still acts as the parent's ServiceAccount.
  const { client } = target.unconfined!;
  const failures: string[] = [];
  await forEachLimit(members, async ({ entry, release: member }) => {
    if (getOwner(member)?.uid === release.metadata.uid) return;
    const labels = { [OWNER_LABEL]: release.metadata.uid };
    const body = {
      metadata: { uid: member.metadata.uid, labels, annotations: { [OWNER_ANNOTATION]: keyOf(release) } },
    };
    try {
      await ignoreNotFound(
        client.patch(RELEASES, entry, { type: "merge", body }, { fieldManager: APPLY_MANAGER, signal }),
      );
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      failures.push(`${formatObjectRef(entry)} cannot be deleted with its ReleaseSet: ${error.message}`);
    }
  });
  if (failures.length > 0) {
    return { removed: new Set(), pending: failures.sort(), held: [], requeueAfter: FAST_POLL_MS };
  }
  const { done, pending } = await removeEntries(ctx, sets, options);
  if (done.length > 0) {
    events.event(
      release,
      "Normal",
      "Pruned",
      `Deleted ${formatCount(done.length, "object")}: ${formatList(done.map(formatObjectRef))}`,
    );
  }
  return {
    removed: new Set(),
    pending: [...pending, ...done.map(formatObjectRef)],
    held: [],
    requeueAfter: pending.length > 0 ? FAST_POLL_MS : 1,
  };
}
