/** Predicts what deleting or retiring a Release does to its cluster. @module */
import { keyOf, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { isHook, type StoredRender, tryGetRender } from "../../../../shared/render/pipeline/mod.ts";
import { Blocked } from "../../../../shared/release/common/mod.ts";
import { findDeleteHookRender } from "../../../../shared/release/changes/delete_hooks.ts";
import type { ObjectPreview } from "../../../../shared/release/preview/object_preview.ts";
import { previewCreation } from "./creations.ts";
import { listEffectiveEdits, reportNewRules } from "./new_rules.ts";
import type { ClusterContext } from "./cluster_context.ts";
import { previewObservedRemovals } from "./observed.ts";
import { reportPreviews } from "./report_previews.ts";
import {
  previewUninstall,
  toObjectPreviews,
  type UninstallPreview,
} from "../../../../shared/release/preview/preview_removal.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { createRenderRedactor } from "../../../../shared/masking/mod.ts";
import { reportHook } from "./report_hook.ts";

/** @param isDeleted false for a retirement, which leaves the namespace */
export async function predictUninstall(
  ctx: ClusterContext,
  deployed: StoredRender | undefined,
  isDeleted: boolean,
): Promise<void> {
  const { release, target } = ctx;
  const renderRef = findDeleteHookRender(release);
  const { objects = [] } = renderRef && await tryGetRender(ctx.client, release.metadata, renderRef) || {};
  const peers = await ctx.peers.read(target);
  const uninstall = await previewUninstall({ ...ctx, peers, objects, wallTime: ctx.clock.now() }, isDeleted);
  if (uninstall.namespace) reportNamespace(ctx, uninstall.namespace);
  const previews = await toObjectPreviews(ctx, uninstall.changes, true);
  const hooks = await reportDeleteHooks(ctx, uninstall.hooks);
  await reportNewRules(ctx, previews, hooks);
  await reportRemovals(ctx, deployed, [...previews, ...hooks]);
}

/**
 * Predicts which of the `objects` are deleted by the tool that deploys them, such as Argo CD or Flux.
 * @param remaining the objects that the application still has after the change. Unset if the application is removed
 */
export async function predictObservedUninstall(
  ctx: ClusterContext,
  objects: readonly Unstructured[],
  remaining?: readonly Unstructured[],
): Promise<void> {
  await reportRemovals(ctx, undefined, await previewObservedRemovals(ctx, objects, remaining));
}

function reportRemovals(
  ctx: ClusterContext,
  deployed: StoredRender | undefined,
  previews: ObjectPreview[],
): Promise<void> {
  return reportPreviews({
    ...ctx,
    mask: createRenderRedactor(ctx.release, [deployed ?? { objects: [], secretInputs: true }]),
    shown: [],
    reviewed: [],
    hasHiddenValues: false,
    listEdits: () => [...deployed?.objects.filter(isHook) ?? [], ...listEffectiveEdits(ctx.peers.listChanges())],
    isUnedited: () => false,
    isApproximate: () => Promise.resolve(false),
  }, previews);
}

function reportNamespace(ctx: ClusterContext, { name, denial }: NonNullable<UninstallPreview["namespace"]>): void {
  const key = { group: "", kind: "Namespace", namespace: "", name };
  const user = ctx.peers.findNamespaceUser(name);
  if (denial?.kind === "keep") ctx.findings.add("Keep", key, denial.reason);
  else if (user) {
    ctx.findings.addGap(
      "Limitation",
      key,
      `it is deleted with its contents unless Release ${keyOf(user)} deploys to it before the deletion`,
    );
  } else {
    ctx.findings.add("Delete", key, "with all its contents");
    if (denial?.kind === "hold") ctx.findings.addHold(`Namespace ${name} cannot be deleted yet: ${denial.reason}`);
  }
}

/** Adds the hooks that run, and returns the results of their dry runs. */
async function reportDeleteHooks(ctx: ClusterContext, hooks: UninstallPreview["hooks"]): Promise<ObjectPreview[]> {
  const { findings } = ctx;
  if (hooks instanceof Blocked) findings.add("Reject", undefined, hooks.message);
  if (typeof hooks === "string") findings.add("Note", undefined, `Delete hooks do not run: ${hooks}`);
  if (!Array.isArray(hooks)) return [];
  for (const { object, phase } of hooks) await reportHook(ctx, object, phase);
  return await mapLimit(hooks, ({ object }) => previewCreation(ctx, object));
}
