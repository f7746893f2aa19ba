/** Mode Manage: rolls the pinned or newest Render out, or maintains the active one while that is blocked. @module */
import { Blocked, catchTargetErrors, conditionStatus, rolloutStatus } from "../../../shared/release/common/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import type { ReconcileContext, Uses } from "../context.ts";
import { computeWarnings } from "../desired/ineffective_settings.ts";
import { selectBlocked } from "../desired/rollback.ts";
import { type DesiredState, isSettledState, type SettledState } from "../../../shared/release/desired/mod.ts";
import { selectRender } from "../desired/select_render.ts";
import { findRolloutOrigin } from "../status/rollout_origin.ts";
import type { Mode } from "./mode.ts";
import { checkOrderIsPossible } from "../../../shared/release/gates/predecessors.ts";
import { checkToolIsStopped } from "../../../shared/release/gates/stopped_tool.ts";
import { withProvenPhases } from "../hooks/takeover.ts";
import { recordOverwrites } from "../restore/overwrites.ts";
import { awaitSource, checkRollout, needsFullApply } from "../restore/restore.ts";
import { evaluateAction, reconcileAction } from "../lifecycle/action.ts";
import { storeReviewedRender } from "../next_render.ts";
import { checkPreconditions } from "../preconditions.ts";
import { explainEmptyRender } from "../prune/prune.ts";
import { listUnapplied, toResults } from "../apply/withheld.ts";
import { decideWithheld } from "../../../shared/release/gates/withheld.ts";
import { reconcileRollout } from "../rollout/rollout.ts";
import { evaluateSettled } from "../rollout/settled.ts";
import { awaitValueReaders } from "../status/value_readers.ts";
import { computeStatus } from "../status/compute.ts";
import { trimEqualRevisions } from "../status/history.ts";
import type { Outcome } from "../status/outcome.ts";
import { recordStart } from "../status/start.ts";
import { withRenderReports } from "../status/waiting.ts";
import { continueObservation } from "./observe.ts";
import { storeRender, updateChartRecord } from "../retention.ts";
import { findFirstHold, RENDER_GATES, ROLLOUT_GATES } from "../../../shared/release/gates/gates.ts";
import { getOwner, type Target } from "../../../shared/cluster/target/mod.ts";
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import { addEqualRevisions, hasUnchangedFiles, withCarriedRevisions } from "../../../shared/hub/unaffected/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { appliedStatus, haveSameRevisions, pickRevisions, withEqualRevisions } from "../../../shared/api/state/mod.ts";
import { NotReadyError } from "../../../shared/kube/controller/mod.ts";

type Subject = DesiredState | SettledState;

export const manageMode: Mode<Subject> = {
  async select(ctx) {
    const cluster = await checkPreconditions(ctx);
    if (cluster instanceof Blocked) return { subject: cluster };
    const unfetched = awaitSource(ctx);
    if (unfetched) return { subject: unfetched };
    return await withRenderReports(ctx, () => selectRender(ctx, cluster));
  },

  async findHold(ctx, subject) {
    // A settled Render passed the gates when it was applied, and this reconcile sends none of its objects.
    if (isSettledState(subject)) return checkOrderIsPossible(ctx, subject);
    const invalid = await findFirstHold(ctx, RENDER_GATES, {
      objects: subject.objects,
      target: subject.cluster.target,
    });
    if (invalid) return invalid;
    // `status.overwrites` lists the objects of an earlier Release that this rollout would change, which takes a manual
    // sync. Record it before the gates below can hold the rollout. A user can then review all Releases at once,
    // including those that still wait for other Releases.
    const status = await recordOverwrites(ctx, subject);
    if (status instanceof Blocked) return status;
    ctx.status = status;
    const hold = await findFirstHold(ctx, ROLLOUT_GATES, subject) ?? await checkToolIsStopped(ctx);
    if (hold) return hold;
    if (subject.isProvisional && await ctx.renderer.loader.hasNewCapabilities(ctx.release, subject.cluster.target)) {
      throw new NotReadyError(
        "The cluster's capabilities have changed since the chart was rendered, so it is rendered again",
        0,
      );
    }
    return await checkRollout(ctx, subject);
  },

  async act(ctx, { subject, blocked }) {
    // `spec.observeOnly` was removed, but the first rollout is blocked. The Release keeps observing until it can start.
    if (blocked && ctx.status.observedSince) return await continueObservation(ctx, blocked);
    if (subject) ctx.status = await keepEqualRevisions(ctx, subject, blocked);
    const outcome: Outcome = subject ? await advance(ctx, subject, blocked) : { blocked };
    const next = await storeReviewedRender({ ...ctx, status: outcome.started ?? ctx.status }, outcome.blocked);
    return { ...outcome, ...next };
  },
};

async function advance(ctx: ReconcileContext, subject: Subject, blocked: Blocked | undefined): Promise<Outcome> {
  const { target } = subject.cluster;
  const outcome = isSettledState(subject) ? evaluate(ctx, subject, blocked) : await rollOut(ctx, subject, blocked);
  return await awaitValueReaders(ctx, target, await confirmTimeout(ctx, target, outcome));
}

/**
 * Evaluates a settled Render from the inventory, without applying anything.
 * @param blocked set if the subject is the fallback
 */
function evaluate(ctx: ReconcileContext, settled: SettledState, blocked: Blocked | undefined): Outcome {
  const rollout = evaluateSettled(ctx, settled, blocked !== undefined);
  const sourceRender = blocked ? undefined : describeSourceRender(settled.source, settled.settledRef);
  return { blocked, rollout, sourceRender, action: evaluateAction(ctx, rollout, blocked) };
}

/**
 * Stores the commits that the last rollout stands for, before readers can no longer derive them. A wait for a parent
 * needs them once the rollout is replaced or pinned, or a commit has changed the files without starting another.
 */
async function keepEqualRevisions(
  ctx: ReconcileContext,
  subject: Subject,
  blocked: Blocked | undefined,
): Promise<ReleaseStatus> {
  const { release, repositories, status } = ctx;
  const isInFamily = release.spec.hub || getOwner(release) || status.source?.reads?.releases;
  const isNewlyPinned = subject.source.digest === undefined && status.source?.digest !== undefined;
  const isReplaced = isNewlyPinned || (!isSettledState(subject) && subject.plan.rollout !== undefined);
  const hasNewFiles = !haveSameRevisions(status.source, subject.source) && !hasUnchangedFiles(repositories, release);
  const startsToFail = blocked && appliedStatus(blocked.reason) === "False" &&
    conditionStatus(status, "Applied") !== "False";
  if (!isInFamily || !(isReplaced || hasNewFiles || startsToFail)) return status;
  const derived = await withCarriedRevisions(ctx, release, addEqualRevisions);
  if (derived === release) return status;
  return {
    ...status,
    history: trimEqualRevisions(withEqualRevisions(status.history!, derived.status!.history!.at(-1)!.equalRevisions!)),
  };
}

/**
 * Starts or continues the rollout of a Render, and then advances the lifecycle action.
 * @param blocked set if the subject is the fallback
 */
async function rollOut(ctx: ReconcileContext, subject: DesiredState, blocked: Blocked | undefined): Promise<Outcome> {
  const { release, client, events, statusWriter } = ctx;
  const { rendered, objects, items, cluster, plan } = subject;
  const checked = await withProvenPhases(ctx, subject);
  if (checked instanceof Blocked) return { blocked: checked };
  const desired: DesiredState = needsFullApply(release, subject)
    ? { ...checked, plan: { ...plan, scope: "All" } }
    : checked;
  // The Render of a new rollout is stored first, because the status refers to it.
  const stored = plan.rollout === "Start"
    ? await storeRender(client, { ...release, status: ctx.status }, rendered)
    : undefined;
  await updateChartRecord(ctx, desired);
  if (stored && rendered.notes?.length) events.event(release, "Normal", "RenderNotes", formatList(rendered.notes));
  const outcome: Outcome = {
    blocked,
    started: recordStart(ctx, desired, stored, plan.rollout && await findRolloutOrigin(ctx, desired)),
    ...blocked ? {} : {
      notes: computeWarnings(ctx, desired),
      sourceRender: describeSourceRender(desired.source, rendered.renderRef),
    },
  };
  const checkpoint = (message: string): Promise<void> => {
    outcome.hasCheckpoint = true;
    return statusWriter.write(computeStatus(ctx, { ...outcome, checkpoint: message }).status);
  };
  const rolloutCtx = { ...ctx, status: outcome.started!, target: cluster.target, rendered, objects, checkpoint };
  const result = await catchTargetErrors(release, async () => {
    // `spec.hub.maxDelete` is checked here and not in a gate. A user's confirmation refers to a specific rollout, so
    // `recordStart` must have added that rollout to the status first.
    const progress = ctx.applyCache.takeProgress(release, rendered.renderRef, desired.plan);
    const withheld = await decideWithheld(
      { ...rolloutCtx, progress, explainEmptyRender: (child) => explainEmptyRender(rolloutCtx, child) },
      items,
    );
    if (plan.rollout) outcome.started = { ...outcome.started, unapplied: listUnapplied(items, toResults(withheld)) };
    const rollout = await reconcileRollout(rolloutCtx, desired, withheld);
    if (rollout instanceof Blocked) return selectBlocked(blocked, rollout);
    return { rollout, action: await reconcileAction(rolloutCtx, items, rollout, blocked) };
  });
  return result instanceof Blocked ? { ...outcome, blocked: result } : { ...outcome, ...result };
}

/**
 * Returns the value for `status.sourceRender`. Returns undefined for a pinned Render, which has no artifact digest and
 * does not show what the source renders now.
 */
function describeSourceRender(source: Subject["source"], renderRef: string): Outcome["sourceRender"] {
  return source.digest === undefined ? undefined : { ...pickRevisions(source), renderRef };
}

/**
 * Keeps an unnoticed outage from failing a revision.
 * Sends one request before a running rollout fails for lack of time. A connection that drops packets looks like a
 * cluster on which nothing changes, until a ping fails. Returns a blocked outcome if the cluster does not respond.
 */
async function confirmTimeout(
  { release, status, signal }: Uses<"release" | "status" | "signal">,
  target: Target,
  outcome: Outcome,
): Promise<Outcome> {
  const { rollout, action: _, ...rest } = outcome;
  const mayBeTimeout = ["TimedOut", "HookFailed"].includes(rollout?.verdict.reason ?? "");
  if (!mayBeTimeout || rolloutStatus(outcome.started ?? status) !== "Unknown") return outcome;
  const result = await catchTargetErrors(
    release,
    () =>
      target.client.raw({ method: "GET", path: "/version", signal }).catch((error) => {
        if (!(error instanceof StatusError)) throw error;
      }),
  );
  return result instanceof Blocked ? { ...rest, blocked: result } : outcome;
}
