/** The words in which tables, `convoy status`, the web UI and the metrics show the state of a Release. @module */
import { describePausedUninstall, isDeletionPaused, isDeletionRequested } from "../queries/deletion.ts";
import { describeImages, findChangedImages } from "../queries/input_revisions.ts";
import { describePauseRequest } from "../history/mod.ts";
import type { Release } from "../kinds/types.ts";
import { listKeptFieldsWarnings } from "./kept_fields.ts";
import { reasonHas } from "./applied_reasons.ts";
import { describeDeployer, findDeployerFault, readDeployer } from "./deployer.ts";
import { awaitsFirstPush, describeFirstPush } from "./first_push.ts";
import { describeFreeze } from "./freeze.ts";
import { isObservedApplication } from "./mode.ts";
import { classifyApplication, comparesSource } from "./observation.ts";
import { findOpenRollback } from "../queries/active_render.ts";
import { describeRolledBack, describeUndone, describeUnhealthy, hasNothingToCheck, isRolledBack } from "./questions.ts";
import {
  type ConditionState,
  findPendingRevision,
  type Hold,
  HOLDS,
  readReleaseState,
  type ReleaseState,
  type StoredCondition,
} from "./release_state.ts";

/**
 * The overall states, with the most urgent first. Three of them need an explanation:
 * - `Differing` replaces `Drifted` for a Release that only observes.
 * - `Uncompared` means that an error, such as a failed render, keeps Convoy from comparing the application with Git. It
 *   replaces `Failing` if Argo CD or Flux deploys the application, because the error does not affect that tool.
 * - `Paused` means that a user has deliberately halted the application or its updates.
 */
export const OVERALL_STATES = [
  "Failing",
  "Stale",
  "Drifted",
  "Differing",
  "Uncompared",
  "Waiting",
  "Paused",
  "Ready",
] as const;
export type OverallState = typeof OVERALL_STATES[number];

/** What is shown in addition to the overall state. An observed Release that has been compared is `Matching` or `Differing`. */
export const FLAGS = ["Drifted", ...HOLDS, "Matching", "Differing", "Unconverted"] as const;
export type Flag = typeof FLAGS[number];

export type StateWord = OverallState | Flag;
export const STATE_WORDS: readonly StateWord[] = [...new Set([...OVERALL_STATES, ...FLAGS])];

export interface ShownCondition {
  type: string;
  status: "True" | "False" | "Unknown" | "Stale";
  reason: string;
  message: string;
}

export interface Overview {
  overall: OverallState;
  /** The condition that explains the overall state. A ready Release has none. */
  cause?: ShownCondition;
  flags: Flag[];
}

export interface HoldExplanation {
  hold: Hold;
  message: string;
  /** The command that ends the state, without the Release's namespace. */
  end?: { command: string; purpose: string } | undefined;
}

const AWAITED_RESULT = {
  status: "Unknown",
  reason: "Pending",
  message: "Not reported for the new Render yet",
} as const;

/** A failed apply explains a failed rollout, whose message includes the cause of an unhealthy object. */
const PRIORITY = ["Applied", "RolloutSucceeded", "Healthy", "LifecycleSucceeded", "InSync"];

/** Returns the most important False condition, or else `Delayed`, or else an Unknown one. */
export function findMainCondition<T extends { type: string; status: string }>(
  conditions: readonly T[] = [],
): T | undefined {
  const ordered = PRIORITY.flatMap((type) => conditions.filter((condition) => condition.type === type));
  return ordered.find(({ status }) => status === "False") ?? conditions.find(isDelay) ??
    ordered.find(({ status }) => status === "Unknown");
}

function isDelay({ type }: { type: string }): boolean {
  return type === "Delayed";
}

/** Returns the four conditions, even if they are not reported yet, and `LifecycleSucceeded` and `Delayed` if they are. */
export function showConditions({ release, conditions }: ReleaseState): ShownCondition[] {
  const delays = (release.status?.conditions ?? []).filter(isDelay)
    .map(({ type, status, reason, message }) => ({ type, status, reason, message }));
  return Object.values(conditions).filter(({ type, stored }) => stored || type !== "LifecycleSucceeded")
    .map((condition) => showCondition(condition, release)).concat(delays);
}

/** Returns the stored conditions, for readers that show them one by one. A result for another Render becomes Unknown. */
export function listConditions(release: Release): StoredCondition[] {
  const states: Partial<Record<string, ConditionState>> = readReleaseState(release).conditions;
  return (release.status?.conditions ?? []).map((condition) =>
    states[condition.type]?.freshness === "OtherRender" ? { ...condition, ...AWAITED_RESULT } : condition
  );
}

function showCondition({ type, freshness, stored, staleCause }: ConditionState, release: Release): ShownCondition {
  if (staleCause !== undefined) return { type, status: "Stale", reason: "Stale", message: staleCause };
  if (!stored) return { type, status: "Unknown", reason: "Pending", message: "Not reported yet" };
  const { status, reason, message } = stored;
  if (freshness === "Current") return { type, status, reason, message };
  if (freshness === "OtherRender") return { type, ...AWAITED_RESULT };
  // Deleting a Release also raises its generation, which must not be reported as a change of the spec.
  if (release.metadata.deletionTimestamp) {
    return { type, status: "Unknown", reason: "Pending", message: "Not reported since the Release was deleted" };
  }
  const outdated = `The spec has changed since the last result (${reason}: ${message})`;
  return { type, status: "Stale", reason: "Outdated", message: outdated };
}

export function summarizeRelease(state: ReleaseState): Overview {
  const flags = listFlags(state);
  const isUnconverted = state.release.spec.convertedFrom?.error !== undefined;
  return { ...selectOverall(state), flags: isUnconverted ? [...flags, "Unconverted"] : flags };
}

/** Whether the cause of the state is an error, which `listFailures` can explain. */
export function hasError(overall: OverallState): boolean {
  return overall === "Failing" || overall === "Uncompared";
}

/** Returns the overall state and the flags, such as `["Ready", "Pinned", "Behind"]`. */
export function listStateWords({ overall, flags }: Overview): StateWord[] {
  return [...new Set([overall, ...flags])];
}

/** Returns the text of a table cell, such as `Ready,Pinned,Behind`. */
export function formatState(state: ReleaseState): string {
  return listStateWords(summarizeRelease(state)).join();
}

function selectOverall(state: ReleaseState): Omit<Overview, "flags"> {
  const { fault, obstacle } = isObservedApplication(state.release)
    ? classifyApplication(state)
    : { fault: findDeployerFault(state.release) };
  if (fault) return { overall: "Failing", cause: fault };
  const isCompared = comparesSource(state);
  const conditions = showConditions(state).filter(({ type, status }) =>
    // An observing Release has no apply and no rollout, so only the comparison and the health describe it.
    !(isCompared && (type === "Applied" || type === "RolloutSucceeded")) &&
    !(type === "InSync" && status === "False" && state.mode === "Observe" && !isCompared) &&
    !(type === "LifecycleSucceeded" && status === "False" && isActionSuperseded(state)) &&
    !((type === "InSync" || type === "Healthy") && hasNothingToCheck(state, type))
  );
  const failedWrite = conditions.find(({ reason }) => reason === "WriteFailed");
  if (failedWrite) return { overall: "Failing", cause: failedWrite };
  const drift = conditions.find(({ type, status }) => type === "InSync" && status === "False");
  const stale = conditions.find(({ status }) => status === "Stale");
  if (obstacle && obstacle.reason !== "ClusterUnreachable" && obstacle.reason !== "Suspended") {
    return stale ? { overall: "Stale", cause: stale } : { overall: "Uncompared", cause: obstacle };
  }
  const main = findMainCondition(conditions.filter((condition) => !isDelay(condition) && condition !== drift));
  if (main?.status === "False" && awaitsFirstPush(state.release)) {
    return { overall: "Waiting", cause: { ...main, message: describeFirstPush(state.release) } };
  }
  if (main && (main.status === "False" || main.reason === "ClusterUnreachable")) {
    return { overall: "Failing", cause: main };
  }
  if (stale) return { overall: "Stale", cause: stale };
  if (drift) return { overall: isCompared ? "Differing" : "Drifted", cause: drift };
  const delay = conditions.find(isDelay);
  if (delay) return { overall: "Waiting", cause: delay };
  if (main) return { overall: reasonHas(main.reason, "requested") ? "Paused" : "Waiting", cause: main };
  const cause = { type: "Healthy", status: "Unknown" } as const;
  if (state.holds.includes("Stopped")) {
    return {
      overall: "Paused",
      cause: { ...cause, reason: "Stopped", message: explainHold(state, "Stopped").message },
    };
  }
  const message = describeUnhealthy(state);
  return message ? { overall: "Waiting", cause: { ...cause, reason: "Progressing", message } } : { overall: "Ready" };
}

/**
 * Whether the action in `status.lifecycle`, such as a restart, is out of date. Any action is out of date once a later
 * rollout has succeeded. A rollback is also out of date once its `spec.pin` has been removed or replaced.
 */
function isActionSuperseded({ release }: ReleaseState): boolean {
  const { status } = release;
  if (status?.lifecycle?.action === "Rollback" && describeUndone(release, status)) return true;
  const rollout = status?.history?.at(-1);
  return rollout?.result === "Succeeded" &&
    Date.parse(rollout.startedAt) > Date.parse(status?.lifecycle?.finishedAt ?? "");
}

function listFlags(state: ReleaseState): Flag[] {
  const { mode, holds, conditions: { InSync } } = state;
  const inSync = InSync.current?.status;
  if (mode !== "Observe") return inSync === "False" ? ["Drifted", ...holds] : holds;
  if (!comparesSource(state)) return holds;
  if (inSync === "True" || hasNothingToCheck(state, "InSync")) return [...holds, "Matching"];
  return inSync === "False" ? [...holds, "Differing"] : holds;
}

export const SKIPPED_HOOK_ADVICE =
  "To run a skipped hook, deploy a commit that changes any manifest, such as an annotation of the hook";

/** @param hooks from `skippedHooks` of the last rollout */
export function describeSkippedHooks(hooks: readonly string[] = []): string[] {
  return hooks.length > 0 ? [`Returning to an earlier version skips ${hooks.join(", ")}. ${SKIPPED_HOOK_ADVICE}`] : [];
}

/** Returns the reports about input that has no effect, or only a partial one. */
export function listWarnings({ status }: Release): string[] {
  const mutations = (status?.mutations ?? []).flatMap(({ name, message }) =>
    message ? `Mutation ${name}: ${message}` : []
  );
  return [
    ...listKeptFieldsWarnings(status),
    ...status?.warnings ?? [],
    ...mutations,
    ...describeSkippedHooks(status?.history?.at(-1)?.skippedHooks),
  ];
}

/** Explains each hold of the Release. */
export function explainHolds(state: ReleaseState): HoldExplanation[] {
  return state.holds.map((hold) => explainHold(state, hold));
}

function explainHold(state: ReleaseState, hold: Hold): HoldExplanation {
  const { metadata: { name }, status = {} } = state.release;
  const explain = (message: string, command: string, purpose: string): HoldExplanation => ({
    hold,
    message,
    end: { command: `convoy ${command}`, purpose },
  });
  switch (hold) {
    case "Paused":
      return explain(
        describePause(state),
        `unpause ${name}`,
        describeUnpause(state.release),
      );
    case "Stopped":
      return explain("Workloads are scaled to zero by convoy suspend", `resume ${name}`, "start the workloads");
    case "Retired": {
      const applied = state.conditions.Applied.current;
      const text = applied?.reason === "Deleting" ? applied.message : "The objects are removed from the cluster";
      return explain(text, `resume ${name}`, "install it again");
    }
    case "Pinned":
      return findOpenRollback(state.release)
        ? explain(
          describePin(state),
          `unpin ${name} --revision FIX`,
          "follow the source again, starting with the fixed revision FIX",
        )
        : explain(describePin(state), `unpin ${name}`, "follow the source again");
    case "Mutated": {
      const texts = (status.mutations ?? []).map(({ name, expiresAt }) =>
        `Mutation ${name} is active${formatExpiry(expiresAt)}`
      );
      return explain(texts.join("; "), `mutate ${name} --clear`, "remove the mutations");
    }
    case "Frozen":
      return { hold, message: describeFreeze(state.release.spec.cluster.name, status.freeze!) };
    case "Observed":
      return explainObservation(state);
    case "Unpruned":
      return state.mode === "Manage"
        ? { hold, message: `Removed from the source, but not deleted: ${status.unpruned}` }
        : { hold, message: state.conditions.InSync.current!.message };
    case "Behind":
      return explainPendingRevision(state);
  }
}

/** Says what `convoy unpause` does to the Release. */
export function describeUnpause(release: Release): string {
  return isDeletionRequested(release) ? "uninstall and delete the Release" : "continue applying";
}

function describePause({ release }: ReleaseState): string {
  const request = describePauseRequest(release);
  const effect = isDeletionPaused(release)
    ? `The uninstall waits, because ${describePausedUninstall(release)}`
    : "Nothing is applied or pruned, and workloads keep running";
  return `${request && `Paused${request}. `}${effect}`;
}

function describePin({ release: { status } }: ReleaseState): string {
  const { renderRef, revision, by, reason, expiresAt } = status!.pin!;
  const pinned = revision ?? status!.renders?.findLast((row) => row.renderRef === renderRef)?.revision ?? renderRef;
  return `Pinned to ${pinned}${formatExpiry(expiresAt)}${by ? ` by ${by}` : ""}${reason ? ` (${reason})` : ""}`;
}

function formatExpiry(time: string | undefined): string {
  return time ? ` until ${time}` : "";
}

function explainObservation(state: ReleaseState): HoldExplanation {
  const { metadata: { name }, spec: { convertedFrom } } = state.release;
  const flags = listFlags(state);
  if (convertedFrom || readDeployer(state.release).type === "Neither") {
    const result = flags.includes("Matching") ? "match" : flags.includes("Differing") ? "differ from" : undefined;
    const subject = readDeployer(state.release).type === "Tool" ? ", and they" : ". The objects";
    const comparison = result && !flags.includes("Unpruned") ? `${subject} ${result} Git` : "";
    return { hold: "Observed", message: describeDeployer(state.release) + comparison };
  }
  if (!flags.includes("Matching")) {
    const result = flags.includes("Differing")
      ? "differ from their manifests"
      : "are not compared with their manifests yet";
    return { hold: "Observed", message: `The objects ${result}` };
  }
  return {
    hold: "Observed",
    message: "The objects match the Render, so the Release can take them over",
    end: describeTakeover(name),
  };
}

/** Returns the command that ends the observation of a Release. */
export function describeTakeover(name: string): NonNullable<HoldExplanation["end"]> {
  return { command: `convoy switch ${name}`, purpose: "stop Argo CD or Flux, and take the objects over" };
}

function explainPendingRevision(state: ReleaseState): HoldExplanation {
  const { release, holds, conditions } = state;
  if (isRolledBack(release)) return { hold: "Behind", message: describeRolledBack(release) };
  const revision = findPendingRevision(release);
  const next = release.status?.next;
  const subject = revision === release.status?.source?.revision ? "A new Render of" : "Revision";
  const { source, attemptedImages } = release.status ?? {};
  const images = describeImages(findChangedImages(source?.images, next ? next.images : attemptedImages));
  const last = release.status?.history?.at(-1);
  const hasStarted = last?.revision === revision && last?.renderRef !== release.status?.renderRef &&
    release.status?.waves?.some(({ applied }) => applied > 0);
  const progress = next ? "is pending" : hasStarted ? "is partly applied" : "is not deployed";
  const message = `${subject} ${revision}${images && ` with ${images}`} ${progress}`;
  const hold = holds.find((hold) => hold === "Paused" || hold === "Pinned");
  if (hold) return { hold: "Behind", message, end: explainHold(state, hold).end };
  // Other causes, such as a failure or a dependency, have no single command that ends them.
  const end = next && conditions.Applied.current?.reason === "WaitingForSync"
    ? { command: `convoy sync ${release.metadata.name} --revision ${next.renderRef}`, purpose: "deploy it" }
    : undefined;
  return { hold: "Behind", message, end };
}
