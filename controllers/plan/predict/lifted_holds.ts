/** Reports what a Release has yet to deploy, if the change removes a hold that keeps it waiting. @module */
import { activeRender, type Release } from "../../../shared/api/mod.ts";
import { readAwaitedRevision } from "../../../shared/api/preview/mod.ts";
import { selectMode } from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { hasSecretInputs } from "../../../shared/masking/mod.ts";
import { listChartChanges, listImageConsequences } from "../../../shared/release/diff/mod.ts";
import { type HoldContext, listRolloutHolds } from "../../../shared/release/preview/preview_holds.ts";
import { type StoredRender, tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import type { ClusterContext } from "./cluster/cluster_context.ts";
import { compareSides, listChangedSettings, toDiff } from "./diff.ts";
import { NEW_RENDER } from "./cluster/predict_rollout.ts";
import type { MergedRender, RenderedSides } from "./render_change.ts";
import { RenderFailure } from "./side_renderer.ts";
import type { ReleaseChange } from "./types.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { hasUnappliedSettings, type PendingRollout } from "../../../shared/release/desired/mod.ts";

type Context = Pick<ClusterContext, "release" | "releases" | "findings" | "client" | "clock"> & {
  deployed: StoredRender | undefined;
};

/** Reports the holds that the change removes from a Release that has not deployed the base. Returns whether there are any. */
export async function reportLiftedHolds(
  ctx: Context,
  change: ReleaseChange,
  base: RenderedSides["base"],
  readHoldContext: () => Promise<HoldContext>,
): Promise<boolean> {
  const { release, deployed, findings, clock } = ctx;
  if (base instanceof RenderFailure) return false;
  const before = change.before?.release;
  const sides = [before ?? release, release];
  const settings = before ? listWaitingSettings(ctx, before) : [];
  const isManaged = sides.every((side) => selectMode(side) === "Manage");
  const hasNewObjects = !base || !equalJson(base.real, deployed?.objects);
  const awaitsApply = isManaged && (hasNewObjects || sides.every((side) => hasUnappliedSettings(side, clock.now())));
  if (!awaitsApply && settings.length === 0) return false;

  const lifted = [...change.lifted ?? []];
  if (awaitsApply && before && base && !equalJson(before.spec, release.spec)) {
    const renderRef = hasNewObjects ? NEW_RENDER : activeRender(release.status)!.renderRef;
    const rollout = { rendered: { renderRef, revision: "the base", digest: "" }, objects: base.shown };
    lifted.push(...await listOwnLiftedHolds(await readHoldContext(), before, rollout));
  }
  if (lifted.length === 0) return false;
  findings.add("Unblock", undefined, `It no longer waits for ${lifted.join(", or for ")}`);
  if (settings.length > 0) findings.add("Note", undefined, `Waiting settings: ${settings.join(", ")}`);
  return true;
}

/** Lists the settings of the base that a set or a parent has yet to write to the Release, unless the change reverts them. */
function listWaitingSettings({ release, releases }: Context, before: Release): string[] {
  const live = releases.get(keyOf(release));
  if (!live) return [];
  const remaining = listChangedSettings(live, release);
  return listChangedSettings(live, before).filter((field) => remaining.includes(field));
}

async function listOwnLiftedHolds(
  ctx: HoldContext,
  { spec }: Release,
  rollout: Pick<PendingRollout, "rendered" | "objects">,
): Promise<string[]> {
  const held = await listRolloutHolds({ ...ctx, release: { ...ctx.release, spec } }, rollout);
  const remaining = new Set((await listRolloutHolds(ctx, rollout)).map(({ reason }) => reason));
  return held.filter(({ reason }) => !remaining.has(reason))
    .map(({ reason, message }) => `its hold ${reason} (${message})`);
}

/**
 * Makes the versions and the diff start at the deployed Render. Returns false if the diff cannot, because it might show
 * Secret data or generated values.
 */
export async function compareWithDeployed(ctx: Context, merged: MergedRender): Promise<boolean> {
  const { release, deployed, findings: { prediction } } = ctx;
  const active = activeRender(release.status);
  if (active && !deployed) return false;
  const from = deployed ?? { objects: [], hiddenSpans: "" };
  const isShown = !deployed || (merged.isExact && !hasSecretInputs(release, [deployed]));
  const to = isShown ? { objects: merged.shown, hiddenSpans: merged.hiddenSpans } : await loadWaiting(ctx);
  const content = to && compareSides(release, from, to);
  const changes = content?.changes ?? [];
  prediction.charts = listChartChanges(active?.chart, merged.chart, changes);
  if (isShown) {
    prediction.diff = toDiff(content!);
    prediction.consequences = prediction.consequences.filter(({ type }) => type !== "Image");
  }
  prediction.consequences.unshift(...listImageConsequences(changes.filter(({ from }) => from)));
  return isShown;
}

/** Returns the Render that an approval or a manual sync would show. */
async function loadWaiting({ release, client }: Context): Promise<StoredRender | undefined> {
  const { renderRef } = readAwaitedRevision(release)?.preview ?? release.status?.next ?? {};
  return renderRef ? await tryGetRender(client, release.metadata, renderRef) : undefined;
}
