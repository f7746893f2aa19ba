/** Predicts what deleting or retiring a Release does to its cluster. @module */
import { goesToHub } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { createRenderRedactor, isHook, type StoredRender, tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import { entryKey, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { Blocked } from "../../../shared/release/common/blocked.ts";
import {
  findDeleteHookRender,
  findSkipReason,
  selectDeleteHooks,
} from "../../../shared/release/changes/delete_hooks.ts";
import { previewNamespaceRemoval } from "../../../shared/release/changes/namespace.ts";
import type { PeerReleases } from "../../../shared/release/peers/peers.ts";
import { mapLimit, type ObjectPreview, orUnknown } from "../../../shared/release/preview/object_preview.ts";
import { previewDeletion } from "../../../shared/release/preview/preview_stale.ts";
import { checkUninstall } from "../../../shared/release/preview/preview_uninstall.ts";
import { locateManifest, previewCreation } from "./creations.ts";
import { reportNewRules } from "./new_rules.ts";
import type { ClusterContext } from "./cluster_context.ts";
import { reportPreviews } from "./report_previews.ts";

/** @param isDeleted false for a retirement, which leaves the namespace */
export async function predictUninstall(
  ctx: ClusterContext,
  deployed: StoredRender | undefined,
  isDeleted: boolean,
): Promise<void> {
  const { release, target } = ctx;
  const entries = managedEntries(ctx.inventory());
  const peers = await ctx.peers.read(target);
  const deletedNamespace = isDeleted ? await predictNamespace(ctx, peers) : undefined;
  if (entries.length === 0 && release.status?.interruptedBy === "Retirement") return;
  const onCluster = entries.filter(({ group }) => !goesToHub(release, group));
  const { kept, failed } = await checkUninstall({ ...ctx, peers }, onCluster);
  const previews = await mapLimit(entries, (entry) =>
    orUnknown(entryKey(entry), async () => {
      const reason = goesToHub(release, entry.group)
        ? "objects in the hub are deleted only by pruning"
        : kept.get(entry);
      if (kept.has(entry) && entryKey(entry).namespace === deletedNamespace) return { effect: "Delete" };
      if (reason) return { effect: ctx.peers.findRival(entryKey(entry)) ? "HandOver" : "Keep", reason };
      return failed.has(entry) ? { error: failed.get(entry)! } : await previewDeletion(ctx, entry, true);
    }));
  const hooks = await predictDeleteHooks(ctx, peers);
  await reportNewRules(ctx, previews, hooks);
  await reportPreviews({
    ...ctx,
    mask: createRenderRedactor(release, [deployed ?? { objects: [], secretInputs: true }]),
    shown: [],
    reviewed: [],
    hasHiddenValues: false,
    listEdits: () => [...deployed?.objects.filter(isHook) ?? [], ...ctx.peers.listEdits()],
    isApproximate: () => Promise.resolve(false),
  }, [...previews, ...hooks]);
}

/** Covers `createNamespace.deletionPolicy: Delete`. Returns the name of the namespace if it is deleted. */
async function predictNamespace(ctx: ClusterContext, peers: PeerReleases): Promise<string | undefined> {
  const deleted = peers.listAll(ctx.release).filter(({ metadata }) => metadata.deletionTimestamp);
  const removal = await previewNamespaceRemoval({ ...ctx, peers }, new Set(deleted.map(keyOf)));
  if (!removal) return;
  const { name, denial } = removal;
  const key = { group: "", kind: "Namespace", namespace: "", name };
  const user = ctx.peers.findNamespaceUser(name);
  if (denial?.kind === "keep") ctx.findings.add("Keep", key, denial.reason);
  else if (user) {
    ctx.findings.addNotChecked(key, `it is deleted with its contents unless Release ${keyOf(user)} uses it first`);
  } else {
    ctx.findings.add("Delete", key, "with all its contents");
    if (denial?.kind === "hold") ctx.findings.addHold(`Namespace ${name} cannot be deleted yet: ${denial.reason}`);
    return name;
  }
}

/** Adds the hooks that run, and returns the results of their dry runs. */
async function predictDeleteHooks(ctx: ClusterContext, peers: PeerReleases): Promise<ObjectPreview[]> {
  const { release, findings } = ctx;
  const renderRef = findDeleteHookRender(release);
  const { objects = [] } = renderRef && await tryGetRender(ctx.client, release.metadata, renderRef) || {};
  const hooks = selectDeleteHooks(objects, release, ctx.clock.now());
  if (hooks instanceof Blocked) {
    findings.add("Reject", undefined, hooks.message);
    return [];
  }
  const skipped = hooks.length > 0 && await findSkipReason({ ...ctx, peers, objects }, false);
  if (skipped) {
    findings.add("Note", undefined, `Delete hooks do not run: ${skipped}`);
    return [];
  }
  for (const { object, phase } of hooks) findings.add("Hook", await locateManifest(ctx, object), phase);
  return await mapLimit(hooks, ({ object }) => previewCreation(ctx, object));
}
