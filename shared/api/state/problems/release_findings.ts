/** Lists what needs attention in one Release. The API server sends the result with each row of a Table. @module */
import { isHubOnly } from "../../hub_cluster.ts";
import type { Release } from "../../kinds/types.ts";
import { RELEASE_SET } from "../../metadata_keys.ts";
import { isRollbackReason, reasonHas } from "../applied_reasons.ts";
import { getToolName, readDeployer } from "../deployer.ts";
import { describePartialApply, getFailureStage, isEffectOfFailure, summarizeFailure } from "../failures.ts";
import { awaitsFirstPush } from "../first_push.ts";
import { isObservedApplication } from "../mode.ts";
import { classifyApplication } from "../observation.ts";
import {
  explainHolds,
  type Flag,
  hasError,
  type HoldExplanation,
  type OverallState,
  type Overview,
  type ShownCondition,
  summarizeRelease,
} from "../overview.ts";
import { isRolledBack } from "../questions.ts";
import type { ReleaseState } from "../release_state.ts";
import { shortenCause } from "../set_headline.ts";
import {
  formatStaleness,
  maskMessage,
  omitAppliedRevision,
  parseAwaitedDependency,
  parseAwaitedParent,
  parseConnectionError,
} from "../stored_text.ts";
import type { Finding } from "./finding.ts";
import { describeClusterOutage, findSourceFailure } from "./outages.ts";

/**
 * Maps a condition's reason to the entry of `HOLDS` with the same meaning, so that a pause, for example, is listed only
 * once.
 */
const HOLD_REASONS: Partial<Record<string, Flag>> = {
  Suspended: "Paused",
  Stopped: "Stopped",
  Retired: "Retired",
  ObserveOnly: "Observed",
  Frozen: "Frozen",
};

const MAX_CELL_MESSAGE = 1_000;

interface Cause {
  state: OverallState;
  condition: ShownCondition;
}

/**
 * Returns the findings of a Release, in this order:
 * 1. The cause of its overall state.
 * 2. Its other, independent problems.
 * 3. Its holds, such as a pause or a pin, except for one that the first finding already reports.
 */
export function inspectRelease(state: ReleaseState, overview: Overview = summarizeRelease(state)): Finding[] {
  const { release } = state;
  const { overall, cause } = overview;
  const holds = explainHolds(state);
  const reported = holds.find(({ hold, message }) =>
    cause &&
    (hold === (overall === "Differing" ? "Observed" : HOLD_REASONS[cause.reason]) ||
      (hold === "Behind" && message === cause.message))
  );
  const behind = holds.find(({ hold }) => hold === "Behind");
  // `Behind` means that a newer revision waits to be deployed. Hide that finding if another one already says why, such
  // as a wait for a dependency, a pause or a pin.
  const isHeld = !isRolledBack(release) && (cause?.type === "Applied" || state.holds.includes("Pinned"));
  const problems = listCauses(state, overview).map((one) => describeCause(state, one));
  const [main] = problems;
  if (main) {
    main.explains = [`Release ${toKey(release)}`];
    if (cause!.type === "Applied" && cause!.status === "False") main.explains.push(`Parent ${toKey(release)}`);
    if (reported) {
      main.next = suggestCommand(release, overview, reported);
      if (main.reason === "ObserveOnly") main.message = reported.message;
      if (reported.hold === "Paused" || reported.hold === "Frozen") main.summary = reported.message;
    } else if (main.reason === "WaitingForSync" && behind?.end) main.next = behind.end.command;
    if (isEffectOfFailure("Behind", overview)) main.note ??= describePartialApply(release);
  }
  const rest = holds.filter((one) => one !== reported).map((one): Omit<Finding, "signature"> => ({
    state: overall,
    reason: one.hold,
    message: one.message,
    note: one.hold === "Pinned" && isHeld ? behind?.message : undefined,
    next: suggestCommand(release, overview, one),
    isHold: true,
    isEffect: isEffectOfFailure(one.hold, overview) || (one.hold === "Observed" && main !== undefined) ||
      (one === behind && isHeld),
    causedBy: one.hold === "Frozen" ? `Freeze ${toClusterKey(release)}` : undefined,
  }));
  const { metadata: { name, labels }, spec: { cluster, convertedFrom } } = release;
  const application = labels?.[RELEASE_SET] ?? convertedFrom?.name ?? name.replace(`-${cluster.name}`, "");
  return [...problems, ...rest].map((one) => ({
    ...one,
    signature: one.causedBy && !/^(Release|Parent) /.test(one.causedBy)
      ? one.causedBy
      : maskMessage(one.summary ?? one.message, [convertedFrom?.file, name, cluster.name, application]),
  }));
}

/**
 * Returns the findings as JSON for a cell of a Table response, without their suggested commands. Omits the findings
 * with `isEffect`. Also omits the hold `Observed`, which just says that the Release has `spec.observeOnly`.
 */
export function formatFindings(state: ReleaseState): string | null {
  const findings = inspectRelease(state).filter(({ isEffect, isHold, reason }) =>
    !isEffect && !(isHold && reason === "Observed")
  ).map((one) => ({ ...one, message: one.message.slice(0, MAX_CELL_MESSAGE).toWellFormed(), next: "" }));
  return findings.length > 0 ? JSON.stringify(findings) : null;
}

/**
 * Returns the cause of the overall state, followed by the Release's unrelated problems. For example, if the cause is an
 * outage of Git, a crashing Pod is listed too.
 */
function listCauses(state: ReleaseState, { overall, cause }: Overview): Cause[] {
  if (!cause) return [];
  const { Applied, Healthy, InSync, RolloutSucceeded } = state.conditions;
  const [applied, healthy, rollout] = [Applied.current, Healthy.current, RolloutSucceeded.current];
  const isRollingOut = cause.type === "Applied" && cause.reason === "Progressing";
  // During a rollout, prefer `Healthy`, which says why an object is not ready. `Applied` reports only the progress.
  const causes = [{ state: overall, condition: isRollingOut && healthy?.reason === "Progressing" ? healthy : cause }];
  const add = (state: OverallState, condition: ShownCondition | undefined): void => {
    if (condition && causes.every((one) => one.condition.type !== condition.type)) causes.push({ state, condition });
  };
  const isObserved = isObservedApplication(state.release);
  const isAboutObjects = isRollingOut || ["Healthy", "RolloutSucceeded", "Delayed"].includes(cause.type) ||
    getFailureStage(cause.reason) === "Rollout" || isRollbackReason(cause.reason);
  const isRunning = state.mode === "Observe" || (state.mode === "Manage" && !state.holds.includes("Stopped"));
  if (!isAboutObjects && isRunning) {
    // If the newest change cannot be rendered, do not report an earlier failed rollout or missing objects. The newest
    // change replaces the one that failed, so its render error is what the user has to fix.
    const isReplaced = cause.reason === "RenderFailed" || cause.reason === "EmptyRender";
    const isUnhealthy = healthy?.status === "False" && overall !== "Uncompared" &&
      !(isReplaced && state.release.status?.healthSummary?.degraded === 0);
    const hasFailed = rollout?.status === "False" && getFailureStage(rollout.reason) === "Rollout";
    if (hasFailed && !isReplaced) add("Failing", rollout);
    else if (isUnhealthy) add("Failing", healthy);
    else if (healthy?.reason === "Progressing") add("Waiting", healthy);
    if (cause.reason === "SourceFailed" && state.mode === "Manage" && InSync.current?.status === "False") {
      add("Drifted", InSync.current);
    }
  }
  if (applied?.reason === "ClusterUnreachable") add("Failing", applied);
  else if (applied?.reason === "Suspended" && !state.release.spec.suspend) add("Paused", applied);
  else if (isObserved) add("Uncompared", classifyApplication(state).obstacle?.status === "False" ? applied : undefined);
  const stale = [Applied, InSync, Healthy].find(({ staleCause }) => staleCause !== undefined);
  if (stale && cause.reason !== "Stale") {
    causes.push({
      state: "Stale",
      condition: { type: stale.type, status: "Stale", reason: "Stale", message: stale.staleCause! },
    });
  }
  return causes;
}

function describeCause(releaseState: ReleaseState, { state, condition }: Cause): Omit<Finding, "signature"> {
  const { release, conditions } = releaseState;
  const { metadata: { name, namespace }, spec, status } = release;
  const { type, reason, message } = condition;
  const next = awaitsFirstPush(release) ? `convoy sync ${name} --wait` : `convoy status ${name}`;
  const finding = { state, type, reason, message, next };
  const cluster = toClusterKey(release);
  if (reason === "Stale") {
    const staleness = Object.fromEntries(Object.values(conditions).map(({ type, staleCause }) => [type, staleCause]));
    return { ...finding, summary: formatStaleness(staleness).join(". "), next: "convoy check" };
  }
  if (reason === "Outdated") return { ...finding, summary: "The spec has changed since the last result" };
  // Blame a connection error on this Release's Cluster, unless the error may come from another Release. A message can
  // quote the error of a child Release or of a dependency, and that Release may use another Cluster.
  const isOwn = !spec.hub && !reasonHas(reason, "waitsForReleases");
  if (reason === "ClusterUnreachable" || (isOwn && parseConnectionError(message))) {
    return { ...finding, summary: describeClusterOutage(spec.cluster.name, message), causedBy: `Cluster ${cluster}` };
  }
  if (reason === "Suspended" && !spec.suspend) return { ...finding, causedBy: `Cluster ${cluster}` };
  if (reason === "Frozen") return { ...finding, causedBy: `Freeze ${cluster}` };
  const source = reason === "SourceFailed" ? findSourceFailure(message, namespace) : undefined;
  const failure = hasError(state) ? summarizeFailure(release, condition) : undefined;
  const parent = parseAwaitedParent(message);
  const dependency = reason === "WaitingForDependency" ? parseAwaitedDependency(message) : undefined;
  const isOfChildren = spec.hub && ["Healthy", "RolloutSucceeded"].includes(type) && reason !== "HookFailed";
  const { degraded = 0, missing = 0, progressing = 0 } = status?.healthSummary ?? {};
  const children = state === "Failing" ? degraded + missing : progressing;
  return {
    ...finding,
    ...failure && { ...failure, summary: omitAppliedRevision(failure.summary) },
    ...source && failure && { summary: shortenCause(omitAppliedRevision(message)), origin: undefined },
    note: state === "Uncompared" && readDeployer(release).type === "Tool"
      ? `Only Convoy's comparison is affected. ${getToolName(release)} still deploys the objects`
      : undefined,
    causedBy: source ?? (parent ? `Parent ${parent}` : dependency && `Release ${namespace}/${dependency}`),
    children: isOfChildren ? (isHubOnly(release) ? children : "Inventory") : undefined,
  };
}

function suggestCommand({ metadata: { name } }: Release, { flags }: Overview, { hold, end }: HoldExplanation): string {
  return end?.command ?? `convoy ${hold === "Observed" && !flags.includes("Matching") ? "diff" : "status"} ${name}`;
}

function toKey({ metadata: { namespace, name } }: Release): string {
  return `${namespace}/${name}`;
}

function toClusterKey({ metadata, spec: { cluster } }: Release): string {
  return `${cluster.namespace ?? metadata.namespace}/${cluster.name}`;
}
