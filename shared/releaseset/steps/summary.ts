/** Describes the state of each step, and derives the set's `RolloutSucceeded` condition from them. @module */
import type { StepStatus } from "../../api/mod.ts";
import {
  describeStep,
  describeStep as formatStep,
  findSkip,
  formatStepMessage,
  selectHeadlineStep,
} from "../../api/state/mod.ts";
import { formatCount, formatNames } from "../../base/format/mod.ts";
import { findStepApproval } from "./approvals.ts";
import type { Updates } from "./budget.ts";
import {
  describeRestoreBlock,
  findBlockCause,
  findFailureCause,
  formatClusters,
  hasClusterRolledOut,
  hasRestore,
  MIN_SUPERSEDED,
  participates,
  type StepResult,
} from "./context.ts";
import { hasFailed } from "./failures.ts";
import { describeBudgetWait, describeLagging, describeTargets, describeWithdrawn } from "./lagging.ts";
import { mayUpdate } from "./rollout.ts";
import { type ClusterState, type Reason, REASONS, type Verdict } from "./types.ts";
import { describeWithheld } from "./undone_changes.ts";

const MAX_CLUSTER_NAMES = 10;
const MAX_MESSAGE_LENGTH = 1024;

const STATES: Partial<Record<Reason, StepStatus["state"]>> = {
  Succeeded: "Done",
  Progressing: "Progressing",
  Soaking: "Soaking",
  WaitingForApproval: "WaitingForApproval",
  Pinned: "Pinned",
  RestoreBlocked: "Waiting",
  RolledBack: "RolledBack",
};

/** Returns what the step reports, or undefined if it waits for a newer revision to pass the earlier steps. */
function selectVerdict(result: StepResult): Verdict | undefined {
  const verdict = selectProgress(result);
  return verdict?.reason === "Succeeded" || verdict?.reason === "Pinned" ? checkRestored(result) ?? verdict : verdict;
}

/** A pass or a deployed pin that comes from a backup does not show what the clusters run now. */
function checkRestored({ context, clusters }: StepResult): Verdict | undefined {
  const active = clusters.own.filter((state) => participates(context, state));
  const blocked = active.filter((state) => hasRestore(state, "RestoreBlocked"));
  if (blocked.length > 0) return describeRestoreBlock(blocked);
  const pending = active.filter((state) => hasRestore(state, "RestorePending"));
  if (pending.length === 0) return undefined;
  return {
    reason: "RestorePending",
    message: `Restored from a backup. Waiting for the restored Releases to be compared with the live objects on ${
      formatClusters(pending)
    }`,
  };
}

function selectProgress({ context, running, waiting, isPinned }: StepResult): Verdict | undefined {
  const { input, record } = context;
  const { trigger, passed, failedRevision, retrying } = record.status;
  if (waiting || !running || isPinned) return waiting?.verdict ?? running;
  const newest = input.progress.revisions[0]!;
  const isQueued = input.spec.strategy.onChange === "Queue";
  if (trigger === "Rollback") {
    return !retrying && (isQueued || failedRevision === newest.revision) ? running : undefined;
  }
  if (record.hasHotfix && REASONS[running.reason] === "False") return running;
  if (record.revision === newest) return record.mayRun(newest) ? running : undefined;
  return isQueued && mayUpdate(context) && (!passed || running.reason === "WaitingForApproval") &&
      running.reason !== "Succeeded"
    ? running
    : undefined;
}

/** Marks the first step that gets nothing because each revision restarts the rollout before the previous one arrives. */
export function noteStarvation(results: readonly StepResult[]): void {
  const { input, input: { spec: { strategy }, progress: { revisions, history } } } = results[0]!.context;
  if (strategy.onChange === "Queue" || strategy.commits === "Follow" || results.some(({ isPinned }) => isPinned)) {
    return;
  }
  const failed = new Set(history.flatMap(({ revision, result }) => result === "Failed" ? revision : []));
  for (const result of results.slice(revisions[0]!.passedSteps + 1)) {
    const { record, records, index } = result.context;
    const last = revisions.find(({ revision, heldStep }) =>
      revision === record.status.revision || heldStep || failed.has(revision)
    );
    const count = revisions[0]!.sequence! - (last?.sequence ?? 0) - 1;
    if (
      count < MIN_SUPERSEDED ||
      result.clusters.own.every(({ cluster }) => records.compare(cluster, revisions[0]!.revision)?.current)
    ) continue;
    result.starvation =
      `${count} revisions in a row were superseded before they reached ${describeStep(input, index + 1)}: ` +
      "set spec.strategy.onChange: Queue, so that each step finishes its revision";
    return;
  }
}

/** Sets the fields of the step's status that only describe it. */
export function setStepSummary(result: StepResult, updates: Updates): void {
  const { context, waiting } = result;
  const { input, record, step } = context;
  const { status, entry } = record;
  const verdict = selectVerdict(result);
  const { own, shared } = waiting?.clusters ?? result.clusters;
  const active = own.filter((state) => participates(context, state));
  const sharing = shared.filter((state) => participates(context, state)).length;
  const revision = waiting?.revision ?? (verdict ? status.revision : undefined) ??
    input.progress.revisions[0]!.revision;
  const promoted = entry?.revision === revision && status.trigger === "Promotion" ? entry : undefined;
  const approver = promoted?.trigger === "Promotion" ? promoted.by : undefined;
  const approval = step.approval === "Required" ? findStepApproval(context, revision) : undefined;
  const state = verdict
    ? STATES[verdict.reason] ?? (REASONS[verdict.reason] === "False" ? "Failed" : "Waiting")
    : "Pending";
  // A verdict about a newer revision would hide that the step still has to deploy its own.
  const lagging = verdict === result.running ? describeBudgetWait(result, updates) : describeLagging(result, updates);
  // A step that holds no later cluster back passes without the Releases that the set cannot write, but it has not succeeded.
  const blocked = state === "Done" && !findSkip(input.spec, status.step, revision) ? findBlockCause(own) : undefined;
  const message = formatStepMessage(
    verdict?.message,
    blocked,
    describeWithdrawn(result),
    describeTargets(result),
    lagging,
    result.queueHint,
    result.starvation,
    describeWithheld(context),
    state === "Pending" && record.hasHotfix
      ? `The step keeps ${status.revision} from its pin until a newer revision passes its gates`
      : undefined,
  );
  Object.assign(
    status,
    {
      clusters: active.length + sharing,
      updated: verdict ? active.filter(({ current }) => current).length + sharing : 0,
      ownClusters: own.length,
      clusterNames: own.length > 0 ? own.slice(0, MAX_CLUSTER_NAMES).map(({ cluster }) => cluster) : undefined,
      state,
      reason: blocked ? "Failed" : verdict?.reason,
      message: message.slice(0, MAX_MESSAGE_LENGTH) || undefined,
      tolerated: describeTolerated(own)?.slice(0, MAX_MESSAGE_LENGTH),
      nextRevision: waiting || state === "WaitingForApproval" ? revision : undefined,
      queuedRevision: state === "Progressing" ? result.queuedRevision : undefined,
      checks: status.checks?.filter(({ name }) => step.checks?.some((check) => check.name === name)),
      soakEndsAt: state === "Soaking" ? status.soakEndsAt : undefined,
      finishedAt: status.passed && verdict && !waiting ? promoted?.finishedAt ?? status.finishedAt : undefined,
      approvedBy: approver ?? approval?.by,
      approvedAt: promoted?.approvedAt ?? approval?.at,
    } satisfies Partial<StepStatus>,
  );
  if (status.checks?.length === 0) delete status.checks;
}

/** Returns the reason and the message of the set. It has succeeded only if every step is done with the newest revision. */
export function summarizeSteps(results: readonly StepResult[], updates: Updates): Pick<Verdict, "reason" | "message"> {
  const { reason, message } = selectHeadline(results, updates.unavailable);
  const { input } = results[0]!.context;
  const chosen = new Set(updates.chosen);
  const empty = input.observe(input.progress.revisions[0]!.revision).filter(({ cluster, members }) =>
    !chosen.has(cluster) && members.some(({ isMissing }) => isMissing)
  );
  const missing = empty.length > 0 ? `no Release yet on ${formatClusters(empty)}` : undefined;
  const tolerated = describeTolerated(results.flatMap(({ clusters }) => clusters.own));
  const notes = results.flatMap((
    result,
  ) => [describeWithdrawn(result), result.starvation, describeWithheld(result.context)]);
  return { reason, message: joinMessages(message, missing, ...notes, tolerated) };
}

function describeTolerated(states: readonly ClusterState[]): string | undefined {
  const [first, ...others] = states.filter(({ tolerated }) => tolerated);
  const more = others.length > 0 ? `; also failures on ${formatClusters(others)}` : "";
  return first && `not counted against the revision on ${first.cluster}: ${first.tolerated}${more}`;
}

function selectHeadline(
  results: readonly StepResult[],
  unavailable: readonly string[],
): Pick<Verdict, "reason" | "message"> {
  const newest = results[0]!.context.input.progress.revisions[0]!.revision;
  const selected = selectHeadlineStep(results.map(({ context }) => context.record.status), newest);
  const headline = results.find(({ context }) => context.record.status === selected);
  if (!headline) return conclude(results);
  const { reason, message } = selectVerdict(headline) ?? { reason: "Progressing", message: "" };
  const progress = formatProgress(headline, results, new Set(unavailable));
  if (headline.context.input.spec.suspend && reason !== "Pinned") {
    return { reason: "Suspended", message: `The rollout is suspended by spec.suspend; ${progress}` };
  }
  return { reason, message: joinMessages(message, progress, results.find(({ queueHint }) => queueHint)?.queueHint) };
}

function joinMessages(...messages: (string | undefined)[]): string {
  return messages.filter(Boolean).join("; ");
}

/** A step counts its own clusters, or those that it shares if it has none. The final step counts all of the set. */
function formatProgress(result: StepResult, results: readonly StepResult[], unavailable: ReadonlySet<string>): string {
  const { context, clusters, waiting } = result;
  const { input, isFinal, step, record: { status, revision } } = context;
  const { own, shared } = waiting?.clusters ?? clusters;
  const sharing = shared.filter((state) => participates(context, state)).length;
  const blocked = (isFinal ? [...shared, ...own] : own).filter(({ excluded }) => excluded === "Blocked");
  const total = status.clusters + blocked.length;
  const earlier = isFinal || sharing === total ? 0 : sharing;
  const elsewhere = results.filter((other) => !isFinal && other !== result).map(({ clusters, context }) => ({
    title: formatStep(input, context.record.status.step),
    count: clusters.own.filter(({ cluster }) => unavailable.has(cluster)).length,
  })).filter(({ count }) => count > 0);
  const ownUnavailable = elsewhere.reduce((rest, { count }) => rest - count, unavailable.size);
  const name = step.name ? ` (${step.name})` : "";
  const prefix = isFinal ? "" : `step ${status.step} of ${input.spec.strategy.steps!.length}${name}: `;
  const failed =
    clusters.own.filter((state) =>
      !state.excluded && hasFailed(state, revision?.finishedAt) && !hasRestore(state, "RestoreBlocked")
    ).length;
  const updated = `${Math.max(0, status.updated - earlier)} of ${formatCount(total - earlier, "cluster")}`;
  return joinMessages(
    `${prefix}${updated} updated, ${ownUnavailable} unavailable${failed > 0 ? `, ${failed} failed` : ""}`,
    ...elsewhere.map(({ title, count }) => `${count} unavailable in ${title}`),
  );
}

function conclude(results: readonly StepResult[]): Pick<Verdict, "reason" | "message"> {
  const all = results.flatMap(({ clusters }) => clusters.own);
  const active = results.flatMap(({ context, clusters }) =>
    clusters.own.filter((state) => participates(context, state))
  );
  const { finishedAt } = results[0]!.context.input.progress.revisions[0]!;
  const isUnreachable = ({ unreachableSince }: ClusterState) => unreachableSince !== undefined;
  const unreachable = all.filter(isUnreachable);
  const held = all.filter((state) => !isUnreachable(state)).flatMap(({ members }) => members)
    .filter(({ excluded }) => excluded === "Held").length;
  const observing = all.filter(({ excluded }) => excluded === "Observing").length;
  let suffix = unreachable.length > 0 ? `; ${formatCount(unreachable.length, "cluster")} cannot be reached` : "";
  if (held > 0) suffix += `; ${formatCount(held, "Release")} held (suspended, pinned, retired or being deleted)`;
  const failed = [
    ...new Set([
      ...active.filter((state) => !hasClusterRolledOut(state, finishedAt)),
      ...all.filter(({ members }) => members.some(({ excluded }) => excluded === "Blocked")),
    ]),
  ];
  if (failed.length > 0) {
    const message = `Failed on ${formatCount(failed.length, "cluster")}: ${formatClusters(failed)}${suffix}`;
    return { reason: "Failed", message: joinMessages(message, findFailureCause(failed)) };
  }
  if (observing > 0) suffix += `; ${formatCount(observing, "cluster")} only observed (observeOnly)`;
  if (active.length === 0) {
    const holds = all.flatMap(({ members }) => members).flatMap(({ doubt }) => doubt ?? []);
    const advice = holds.length > 0 ? `: ${formatNames(holds)}; to continue, run convoy unpause, unpin or resume` : "";
    return observing > 0
      ? { reason: "ObserveOnly", message: `Nothing is applied${suffix}` }
      : { reason: "ClustersUnreachable", message: `No reachable cluster is updated${suffix}${advice}` };
  }
  const outdated = unreachable.filter(({ excluded, current }) => !excluded && !current).length;
  const message = `Rolled out to ${formatCount(active.length, "cluster")}${suffix}`;
  return { reason: outdated > active.length ? "ClustersUnreachable" : "Succeeded", message };
}
