/** Predicts what deleting or retiring a Release does to its cluster. @module */
import { goesToHub } from "../../../shared/api/mod.ts";
import { createRenderRedactor, isHook, type StoredRender } from "../../../shared/render/pipeline/mod.ts";
import { entryKey, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { findSkipReason } from "../hooks/application.ts";
import { findDeleteHookRender, selectDeleteHooks } from "../hooks/uninstall.ts";
import type { PeerReleases } from "../peers/peers.ts";
import { mapLimit, type ObjectPreview, orUnknown } from "../preview/object_preview.ts";
import { previewDeletion } from "../preview/preview_stale.ts";
import { checkUninstall } from "../preview/preview_uninstall.ts";
import { locateManifest, previewCreation } from "./creations.ts";
import type { ClusterContext } from "./predict_rollout.ts";
import { reportPreviews } from "./report_previews.ts";
import { loadRender } from "./side_renderer.ts";

export async function predictUninstall(ctx: ClusterContext, deployed: StoredRender | undefined): Promise<void> {
  const { release, target } = ctx;
  const entries = managedEntries(ctx.inventory());
  if (entries.length === 0 && release.status?.interruptedBy === "Retirement") return;
  const peers = await ctx.peers.read(target);
  const onCluster = entries.filter(({ group }) => !goesToHub(release, group));
  const { kept, failed } = await checkUninstall({ ...ctx, peers }, onCluster);
  const previews = await mapLimit(entries, (entry) =>
    orUnknown(entryKey(entry), async () => {
      const reason = goesToHub(release, entry.group)
        ? "objects in the hub are deleted only by pruning"
        : kept.get(entry);
      if (reason) return { effect: ctx.peers.findRival(entryKey(entry)) ? "HandOver" : "Keep", reason };
      return failed.has(entry) ? { error: failed.get(entry)! } : await previewDeletion(ctx, entry, true);
    }));
  await reportPreviews({
    ...ctx,
    mask: createRenderRedactor(release, [deployed ?? { objects: [], secretInputs: true }]),
    shown: [],
    listEdits: () => [...deployed?.objects.filter(isHook) ?? [], ...ctx.peers.listEdits()],
    isApproximate: () => Promise.resolve(false),
  }, [...previews, ...await predictDeleteHooks(ctx, peers)]);
}

/** Adds the hooks that run, and returns the results of their dry runs. */
async function predictDeleteHooks(ctx: ClusterContext, peers: PeerReleases): Promise<ObjectPreview[]> {
  const { release, findings } = ctx;
  const renderRef = findDeleteHookRender(release);
  const { objects = [] } = renderRef && await loadRender(ctx, release, renderRef) || {};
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
