/** Reports what a Release has yet to deploy, if the change removes a hold that keeps it waiting. @module */
import { activeRender } from "../../../shared/api/mod.ts";
import { readAwaitedRevision } from "../../../shared/api/preview/mod.ts";
import { selectMode } from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { hasSecretInputs } from "../../../shared/masking/mod.ts";
import { listChartChanges, listImageConsequences } from "../../../shared/release/diff/mod.ts";
import { type HoldContext, listRolloutHolds } from "../../../shared/release/preview/preview_holds.ts";
import { type StoredRender, tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import type { ClusterContext } from "./cluster_context.ts";
import { compareSides, toDiff } from "./diff.ts";
import { NEW_RENDER } from "./predict_rollout.ts";
import type { MergedRender, RenderedSides } from "./render_change.ts";
import { RenderFailure } from "./side_renderer.ts";
import type { ReleaseChange } from "./types.ts";

type Context = Pick<ClusterContext, "release" | "findings" | "client"> & { deployed: StoredRender | undefined };

/** Names the holds that the change removes from a Release that has not deployed the base. */
export async function listLiftedHolds(
  { release, deployed }: Context,
  { before, lifted = [] }: ReleaseChange,
  base: RenderedSides["base"],
  readHoldContext: () => Promise<HoldContext>,
): Promise<readonly string[]> {
  if (selectMode(release) !== "Manage" || base instanceof RenderFailure) return [];
  if (!before || !base) return lifted;
  const keepsSpec = equalJson(before.release.spec, release.spec);
  if (selectMode(before.release) !== "Manage" || (keepsSpec && lifted.length === 0)) return [];
  if (equalJson(base.real, deployed?.objects)) return [];
  const ctx = await readHoldContext();
  const rollout = { rendered: { renderRef: NEW_RENDER, revision: "the base", digest: "" }, objects: base.shown };
  const held = await listRolloutHolds({ ...ctx, release: { ...ctx.release, spec: before.release.spec } }, rollout);
  const remaining = new Set((await listRolloutHolds(ctx, rollout)).map(({ reason }) => reason));
  return [...lifted, ...held.filter(({ reason }) => !remaining.has(reason)).map(({ reason }) => `its hold ${reason}`)];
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
