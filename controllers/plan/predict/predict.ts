/**
 * Predicts the effect of a change on one Release. The diff is between the base and the merge. The consequences are between
 * the cluster and the merge, so they include what the Release has not deployed yet.
 * @module
 */
import {
  activeRender,
  clusterKey,
  getRestoreState,
  isOrphaned,
  type Release,
  SET_ROLLOUT,
} from "../../../shared/api/mod.ts";
import { OBSERVING_HOLD } from "../../../shared/api/plan/mod.ts";
import { describeDeployer, readDeployer, selectMode } from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { keyOf, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { computeRenderRef, type StoredRender, tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import { entryKey, managedEntries, toEntryKey } from "../../../shared/status/inventory/mod.ts";
import type { PlanContext, PlannedPeer, Prediction, ReleaseChange } from "./types.ts";
import { getTarget, isDeletedOrRetired } from "../../../shared/release/common/mod.ts";
import { type ClusterContext, listObserved, type Rollout } from "./cluster/cluster_context.ts";
import { explainChangedRead, summarizeEdits } from "./cluster_reads.ts";
import { compareSides, listChangedSettings, toDiff } from "./diff.ts";
import {
  isPlaceholder,
  reportDifferences,
  reportLapsedSwitch,
  reportSwitchedMove,
  reportToolInRemoval,
} from "./converted.ts";
import { Findings } from "./findings.ts";
import { isRemovedByTool, PlannedPeers } from "./planned_peers.ts";
import { createOfflineTarget } from "./offline/offline_target.ts";
import { NEW_RENDER, predictFromManifests, predictRollout } from "./cluster/predict_rollout.ts";
import { predictObservedUninstall, predictUninstall } from "./cluster/predict_uninstall.ts";
import {
  type BaseRender,
  findCurrentRender,
  type MergedRender,
  renderChange,
  type RenderedSides,
} from "./render_change.ts";
import { catchFailures, RenderFailure } from "./side_renderer.ts";
import { decideUninstall, explainKept } from "../../../shared/release/changes/change_set.ts";
import {
  type HoldContext,
  listRolloutHolds,
  listUninstallHolds,
} from "../../../shared/release/preview/preview_holds.ts";
import { hasSecretInputs, type RenderFacts } from "../../../shared/masking/mod.ts";
import { listChartChanges, listImageConsequences } from "../../../shared/release/diff/mod.ts";
import { settingsDigest } from "../../../shared/release/desired/mod.ts";
import { compareWithDeployed, reportLiftedHolds } from "./lifted_holds.ts";
import { toSettingsDiff } from "./tool_settings.ts";
import { excuseExistingFailure } from "./existing_failures.ts";
import { type AtBase, reportConversionError, reportRenderFailure } from "./unrendered.ts";

type PredictContext = Omit<ClusterContext, "target"> & {
  deployed: StoredRender | undefined;
  atBase: AtBase;
};

const NO_OBJECTS: RenderFacts = { objects: [], hiddenSpans: "" };

export async function predict(
  base: PlanContext,
  change: ReleaseChange,
  sides: RenderedSides,
  peers: readonly PlannedPeer[],
): Promise<Prediction> {
  const { before, after, pending } = change;
  const { release } = (after ?? before)!;
  await base.pacer.awaitTurn(base.signal, release.metadata.namespace);
  const active = findCurrentRender(release);
  const inventory = base.inventories.get(keyOf(release));
  const { base: render, breaksBase } = pending ? await renderChange(base, { before: pending }) : sides;
  const ctx: PredictContext = {
    ...base,
    release,
    findings: new Findings(),
    peers: new PlannedPeers(base, release, peers),
    inventory: () => inventory,
    atBase: { release: (before ?? pending)?.release, render, breaksBase },
    deployed: active && await tryGetRender(base.client, release.metadata, active.renderRef),
  };
  const settings = before && after ? listChangedSettings(before.release, after.release) : [];
  const origin = after?.release.spec.convertedFrom;
  // Add no note if the Release was converted from an Argo CD or Flux object, because the plan already shows a diff of
  // that object, under the Release that converts the repository.
  if (origin) ctx.findings.prediction.isChanged = settings.length > 0;
  else if (settings.length > 0) ctx.findings.add("Note", undefined, `Changed settings: ${settings.join(", ")}`);
  if (origin) reportLapsedSwitch(ctx.findings, ctx.atBase.release, release);
  if (change.parentChange && !release.spec.observeOnly) reportSwitchedMove(ctx.findings, release, change.parentChange);
  const isRetiring = before && selectMode(release) === "Retire" && selectMode(before.release) !== "Retire";
  if (!sides.merged || isRetiring) await predictRemoval(ctx, change, sides);
  else if (origin?.error !== undefined) reportConversionError(ctx, change, origin);
  else {
    const read = await explainChangedRead(base, change, sides, () => summarizeEdits(ctx.peers.listChanges()));
    const { merged } = sides;
    if (merged instanceof RenderFailure) {
      const isOpen = read && merged.kind === "Invalid";
      const failure = isOpen
        ? new RenderFailure(read.cause, `the render fails, but ${read.message}: ${merged.message}`)
        : merged;
      reportRenderFailure(ctx, change, failure);
    } else {
      if (read) ctx.findings.addGap(read.cause, undefined, read.message);
      ctx.findings.isDoubtful = read !== undefined || sides.doubts.length > 0;
      ctx.findings.lacksInputs = read !== undefined || sides.lacksInputs;
      await predictUpdate(ctx, change, sides, merged);
      for (const warning of merged.warnings) ctx.findings.add("Note", undefined, `the render warns: ${warning}`);
      for (const secret of merged.regenerated) {
        ctx.findings.add(
          "Note",
          toEntryKey(secret),
          "the chart replaces its random data, such as a password: supply fixed values or remove helm.keepGenerated",
        );
      }
    }
  }
  if (release.spec.render.convert) ctx.findings.prediction.diff = toSettingsDiff(release, sides.settings);
  if (sides.toolDeletions) ctx.findings.prediction.toolDeletions = sides.toolDeletions;
  for (const message of sides.order?.cycles ?? []) ctx.findings.add("Reject", undefined, message);
  for (const message of sides.order?.missing ?? []) ctx.findings.addGap("Limitation", undefined, message);
  if (origin) reportDifferences(ctx.findings, ctx.atBase.release, origin);
  if (sides.encryptedFiles.has("Unverified")) {
    const cause = "a plan uses no cloud or Vault key, and does not try to decrypt a file with new unencrypted values";
    ctx.findings.addGap(
      "Limitation",
      undefined,
      `it is unknown whether a new or changed SOPS file can be decrypted: ${cause}`,
    );
  }
  ctx.findings.prediction.isChanged ||= !before || !after;
  return ctx.findings.prediction;
}

/** Whether the Release sends its requests to the same cluster and in the same way as without the change. */
function keepsSettings({ release, atBase }: PredictContext): boolean {
  const select = (
    side: Release,
  ): unknown[] => [
    settingsDigest(side),
    clusterKey(side),
    selectMode(side),
    side.spec.mutations,
    side.spec.drift,
    side.spec.prune,
  ];
  return atBase.release !== undefined && equalJson(select(atBase.release), select(release));
}

async function predictRemoval(
  ctx: PredictContext,
  { after, isEmptied }: ReleaseChange,
  { base }: RenderedSides,
): Promise<void> {
  const { release, findings } = ctx;
  const mode = after ? "Retire" : "Delete";
  const rendered = base instanceof RenderFailure ? undefined : base;
  if (isPlaceholder(release)) return findings.add("Note", undefined, "Its definition no longer has an error");
  if (mode === "Delete") reportToolInRemoval(findings, release, ctx.releases);
  if (isRemovedByTool(release)) {
    const keepsObjects = !isEmptied && release.spec.deletionPolicy === "Orphan";
    if (rendered && !keepsObjects) {
      findings.prediction.diff = toDiff(compareSides(release, toFacts(rendered), NO_OBJECTS));
    }
    reportObservation(ctx);
    const objects = rendered?.shown ?? ctx.deployed?.objects;
    if (objects) {
      const run = (cluster: ClusterContext) => predictObservedUninstall(cluster, objects, isEmptied ? [] : undefined);
      return await useCluster(ctx, run, { objects, run });
    }
    if (keepsObjects) return;
    // Quote the error only in a plan without a cluster. With a cluster, the error may contain real Secret data.
    const cause = ctx.standIn && base instanceof RenderFailure ? `: ${base.message}` : "";
    return findings.addGap(
      "Limitation",
      undefined,
      `it cannot be rendered without the change, so its deletions are unknown${cause}`,
    );
  }
  if (mode === "Delete" && isOrphaned(release)) {
    const changes = decideUninstall(release, managedEntries(ctx.inventory()), true);
    for (const [entry, change] of changes) findings.add("Keep", entryKey(entry), explainKept(change));
    return;
  }
  if (rendered) findings.prediction.diff = toDiff(compareSides(release, toFacts(rendered), NO_OBJECTS));
  for (const { message } of await listUninstallHolds(await toHoldContext(ctx), mode)) findings.addHold(message);
  await useCluster(ctx, (cluster) => predictUninstall(cluster, ctx.deployed, mode === "Delete"));
}

async function predictUpdate(
  ctx: PredictContext,
  change: ReleaseChange,
  sides: RenderedSides,
  merged: MergedRender,
): Promise<void> {
  const { release, findings, deployed } = ctx;
  const { prediction } = findings;
  const { namespace = "", name } = release.metadata;
  for (const doubt of sides.doubts) findings.addGap("Limitation", undefined, doubt);
  const isUnblocked = await reportLiftedHolds(ctx, change, sides.base, () => toHoldContext(ctx));
  const { parentChange } = change;
  prediction.isChanged ||= merged.isChanged || parentChange !== undefined;
  if (!prediction.isChanged) return;
  if (sides.encryptedFiles.size > 0 && deployed) {
    findings.add("Note", undefined, "A SOPS value counts as changed even if it was only encrypted again");
  }
  const base = sides.base instanceof RenderFailure ? undefined : sides.base;
  const from = base ? toFacts(base) : replaceBase(ctx, sides, merged);
  const content = from && compareSides(release, from, toFacts(merged));
  prediction.diff = content && toDiff(content);
  if (merged.isExact && !findings.isDoubtful) {
    prediction.renderRef = computeRenderRef({ namespace, name }, merged.applied);
  }

  const isDeployed = (objects: readonly Unstructured[]) => equalJson(objects, deployed?.objects);
  const isObserving = selectMode(release) === "Observe";
  if (isObserving) reportObservation(ctx);
  else {
    const isNew = merged.isExact || !merged.isChanged ? !isDeployed(merged.applied) : true;
    const renderRef = isNew ? NEW_RENDER : activeRender(release.status)!.renderRef;
    const rollout = { rendered: { renderRef, revision: "this change", digest: "" }, objects: merged.shown };
    for (const { message } of await listRolloutHolds(await toHoldContext(ctx), rollout)) findings.addHold(message);
  }
  if (isDeletedOrRetired(release)) return;
  const changes = content?.changes ?? [];
  prediction.charts = listChartChanges((base ?? findCurrentRender(release))?.chart, merged.chart, changes);
  prediction.consequences.push(...listImageConsequences(changes.filter(({ from }) => from)));
  const showsAll = isUnblocked && await compareWithDeployed(ctx, merged);
  if (base && deployed && !isDeployed(base.real) && !showsAll && !isObserving) {
    findings.add(
      "Note",
      undefined,
      "The revision before the change is not deployed, so the listed consequences include changes that the diff does not show",
    );
  }
  const isMoved = change.before?.release.spec.render.targetNamespace !== release.spec.render.targetNamespace;
  if (!from || (isObserving && !merged.isChanged && !isMoved && !parentChange)) return;

  const { render } = ctx.atBase;
  const baseline = keepsSettings(ctx) && !(render instanceof RenderFailure) ? render : undefined;
  const probe = async () => {
    const { merged } = await renderChange(ctx, change, { isProbe: true });
    return !merged || merged instanceof RenderFailure ? [] : merged.applied;
  };
  const rollout: Rollout = { before: change.before?.release, base, baseline, merged, deployed, probe };
  await useCluster({ ...ctx, parentChange }, (cluster) => predictRollout(cluster, rollout), {
    objects: listObserved(ctx, rollout) ?? [],
    run: (cluster) => predictFromManifests(cluster, rollout),
  });
}

/** The other tool applies the change, so it holds back no Release that reads the objects. Nothing applies those in the hub. */
function reportObservation({ release, findings }: PredictContext): void {
  const { spec } = release;
  const deployer = readDeployer(release);
  if (deployer.type === "Neither" && !deployer.isSwitching) return findings.addHold(describeDeployer(release));
  if (spec.hub) findings.addHold(OBSERVING_HOLD);
  else findings.prediction.holds.push(OBSERVING_HOLD);
  if (spec.convertedFrom && (spec.suspend || spec.syncPolicy === "Manual")) {
    findings.addHold(`Its ${spec.convertedFrom.kind} is ${spec.suspend ? "suspended" : "synced manually"}`);
  }
}

/** A set gives the Release a new revision after the merge, so what holds or forces its current one does not count. */
async function toHoldContext(ctx: PredictContext): Promise<HoldContext> {
  const { [SET_ROLLOUT]: _update, ...annotations } = ctx.release.metadata.annotations ?? {};
  const release = { ...ctx.release, metadata: { ...ctx.release.metadata, annotations } };
  return { ...ctx, ...ctx.fleet, release, peers: await ctx.peers.read(), wallTime: ctx.clock.now() };
}

/** Returns the old side of the diff if there is no Render of the base, as when the change fixes a render error. */
function replaceBase(
  { release, findings, deployed, standIn }: PredictContext,
  { base }: RenderedSides,
  merged: MergedRender,
): RenderFacts | undefined {
  if (!findCurrentRender(release)) {
    // Convoy has deployed nothing for this Release. If it only observes the application, Argo CD or Flux may have
    // deployed objects, so warn that the plan does not know them.
    if (base instanceof RenderFailure && selectMode(release) === "Observe") {
      const effect = "all its objects appear as added, and its deletions are unknown";
      // Quote the error only in a plan without a cluster. With a cluster, the error may contain real Secret data.
      const cause = standIn ? `: ${base.message}` : "";
      findings.addGap("Limitation", undefined, `it cannot be rendered without the change, so ${effect}${cause}`);
    }
    return NO_OBJECTS;
  }
  const isOutage = base instanceof RenderFailure && base.kind === "Unavailable";
  if (!deployed || isOutage || !merged.isExact || hasSecretInputs(release, [deployed])) {
    const cause = isOutage ? `: ${base.message}` : ", and the deployed Render may have Secret data";
    findings.addGap(isOutage ? "Unavailable" : "Limitation", undefined, `the base cannot be rendered${cause}`);
    return undefined;
  }
  findings.add(
    "Note",
    undefined,
    "The revision before the change cannot be rendered, so the diff starts at the deployed manifests",
  );
  // Without a record, the Render may have values that a chart in a kustomization has generated.
  return { objects: deployed.objects, hiddenSpans: deployed.hiddenSpans };
}

function toFacts({ shown, hiddenSpans }: BaseRender | MergedRender): RenderFacts {
  return { objects: shown, hiddenSpans };
}

type ClusterStep = (ctx: ClusterContext) => Promise<void>;

/**
 * Runs a step of the prediction against the Release's cluster, and reports a failure to use the cluster as a gap.
 * @param offline the step to run instead if there is no connection. It sees a fake cluster that has its `objects`
 */
async function useCluster(
  ctx: PredictContext,
  run: ClusterStep,
  offline?: { objects: readonly Unstructured[]; run: ClusterStep },
): Promise<void> {
  const { release, findings } = ctx;
  const runOffline = () => offline?.run({ ...ctx, target: createOfflineTarget(release, offline.objects) });
  if (ctx.standIn) return await runOffline();
  const { length } = findings.prediction.consequences;
  if (getRestoreState(release)) {
    findings.addGap(
      "Unavailable",
      undefined,
      "the Release was restored from a backup, so its cluster may run another revision",
    );
  } else if (activeRender(release.status) && !ctx.inventory()) {
    findings.addGap("Unavailable", undefined, "the Release has no inventory, so its deletions are unknown");
  }
  try {
    const failure = await catchFailures(release, async () => await run({ ...ctx, target: await getTarget(ctx) }));
    if (!failure) return;
    const { cause, message } = excuseExistingFailure(failure, { hasSameInputs: keepsSettings(ctx) }) ?? failure;
    findings.addGap(cause, undefined, message);
    // If the cluster is unreachable, predict without it. Skip that if the cluster gave some results before the outage,
    // because those are more exact.
    if (failure.facts.isUnreachable && findings.prediction.consequences.length === length) await runOffline();
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    // The message may quote Secret data.
    findings.addGap(
      "Unavailable",
      undefined,
      `a request failed with status ${error.code}`,
    );
  }
}
