/** Predicts what pruning does with the objects that are removed from a Render. @module */
import { goesToHub } from "../../api/mod.ts";
import { checkOwnership, getLive, impersonation, isAutoscaler } from "../../cluster/apply/mod.ts";
import { DeletionGuard } from "../../cluster/deletion/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { getGroupVersionKind } from "../../render/pipeline/mod.ts";
import { entryId, entryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import { loadLastManifests } from "../../hub/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/items.ts";
import { checkPruneLimit } from "../changes/prune.ts";
import { locateEntry } from "../changes/live.ts";
import { previewRemoval, type RemoveOptions } from "../changes/removal.ts";
import { findClaims } from "../changes/handover.ts";
import { mapLimit, type ObjectPreview, type ObjectsInput, orUnknown } from "./object_preview.ts";
import { readPeers } from "../peers/read_peers.ts";

/**
 * Previews the objects that the inventory lists but the Render does not. Only those that would be deleted get a `live`
 * object, which makes the diff show them as removed.
 */
export async function previewStale(
  input: ObjectsInput,
  items: readonly ApplyItem[],
  stale: readonly ManagedEntry[],
): Promise<{ previews: ObjectPreview[]; isAutoscalerMoving: boolean; hold: string | undefined }> {
  const { release, client, isDrift, plan } = input;
  const notes = new Map<ManagedEntry, string>();
  const spared = new Map<ManagedEntry, Pick<ObjectPreview, "effect" | "reason">>();
  const errors = new Map<ManagedEntry, string>();
  const spare = (entry: ManagedEntry, reason: string, effect: "Keep" | "HandOver" = "Keep"): void => {
    spared.set(entry, { effect, reason });
    if (!isDrift) notes.set(entry, `will not be deleted: ${reason}`);
  };
  let hold: string | undefined;
  let isAutoscalerMoving = false;
  if (!release.spec.prune) { for (const entry of stale) spare(entry, "spec.prune is false"); }
  else if (!isDrift && stale.length > 0) {
    // A confirmation of the current rollout's prune, or its automatic rollback, does not carry over to a new one.
    const isCurrent = input.rendered.renderRef === release.status?.renderRef;
    const { remediation: _remediation, renders: _renders, ...later } = release.status ?? {};
    const status = isCurrent ? release.status! : later;
    const peers = await (plan ? plan.readPeers() : readPeers(client, release));
    const ctx = { ...input, release: { ...release, status }, status, peers, inventory: () => input.inventory };
    const claims = await findClaims(ctx, stale.map(entryKey));
    const unclaimed = stale.filter((entry) => !claims.has(entryId(entry)));
    for (const entry of stale.filter((entry) => claims.has(entryId(entry)))) {
      spare(entry, `it is handed over to Release ${claims.get(entryId(entry))}`, "HandOver");
      isAutoscalerMoving ||= isAutoscaler(entry);
    }
    const manifests = await loadLastManifests(unclaimed, release, client);
    const updates = new Map(items.map(({ id, object }) => [id, object]));
    const findUpdate = (live: Unstructured) => updates.get(entryId({ ...getGroupVersionKind(live), ...live.metadata }));
    const options: RemoveOptions = { cause: "prune", manifests, desired: items, findUpdate };
    hold = (await checkPruneLimit(ctx, unclaimed, options))?.blocked?.message;
    for (const [entry, outcome] of await previewRemoval(ctx, unclaimed, options)) {
      if (outcome.kind === "keep" || outcome.kind === "hold") spare(entry, outcome.reason);
      else if (outcome.kind === "failed") errors.set(entry, outcome.reason);
      else if (hold) notes.set(entry, 'exceeds the deletion limit, and waits for "convoy sync --confirm-prune"');
    }
  }
  const previews = await mapLimit(stale, (entry) =>
    orUnknown(entryKey(entry), async () => {
      if (errors.has(entry)) return { error: errors.get(entry)! };
      if (spared.has(entry)) return { ...spared.get(entry), note: notes.get(entry) };
      const deletion = await previewDeletion(input, entry, plan !== undefined);
      return deletion.live ? { ...deletion, note: notes.get(entry) } : {};
    }));
  return { previews, isAutoscalerMoving, hold };
}

/**
 * Previews a deletion that the guard allows. The result is empty if the Release has no such object.
 * @throws StatusError if the cluster rejects the read or the dry run
 */
export async function previewDeletion(
  { release, target, signal }: Uses<"release" | "target" | "signal">,
  entry: ManagedEntry,
  sendsDryRun: boolean,
): Promise<Omit<ObjectPreview, "key">> {
  const location = await locateEntry(entry, target);
  const { impersonate } = goesToHub(release, entry.group) ? {} : impersonation(release);
  const live = location && await getLive(target, location.resource, location.key, signal, impersonate);
  if (!live || !["own", "former"].includes(checkOwnership(live, release))) return {};
  if (sendsDryRun && !live.metadata.deletionTimestamp) {
    await new DeletionGuard({ target, release, cause: "prune", impersonate, signal }).dryRun(location.resource, live);
  }
  return { live, effect: "Delete" };
}
