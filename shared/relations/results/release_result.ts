/** Reads the result of a commit in a Release. @module */
import { findAttemptEntry, isFailedResult, listAttempts } from "../../api/history/mod.ts";
import {
  getSourceRef,
  type GitRepository,
  isCatchingUp,
  listGenerators,
  matchesRevision,
  type Release,
} from "../../api/mod.ts";
import {
  activePin,
  DesignedWaits,
  followsSource,
  getFailureStage,
  hasOnlyOldFaults,
  hasSucceededOnce,
  type Input,
  isAtRest,
  isReachedBySet,
  listFetchedRevisions,
  listFileInputs,
  listInputs,
  readFetch,
  readProgress,
  readReleaseState,
  readSelectedProgress,
  reasonHas,
} from "../../api/state/mod.ts";
import { getSourceObject } from "../../hub/source_use/mod.ts";
import { carryRevisions } from "../../hub/unaffected/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { CommitScope } from "../scope.ts";
import { evaluateRolloutWait } from "../verdicts/evaluate.ts";
import type { Sources } from "../verdicts/observation.ts";
import { readSignals } from "../verdicts/signals.ts";
import { checkHealth } from "../verdicts/warnings.ts";
import { formatApplication, type RelationView } from "../view.ts";
import { type Carrier, describeCompany, describeLoss, findCarrier, toSuccess } from "./carrier.ts";
import { findPresence, wasRolledBackAndReverted } from "./presence.ts";
import { type CommitResult, EFFECTS, SUCCEEDED, withLaterFailure } from "./states.ts";

/** @param excusesHolds whether a hold exempts the Release from a commit that it has not tried, as it does below a parent */
export function readReleaseResult(scope: CommitScope, stored: Release, excusesHolds: boolean): CommitResult {
  const release = carryRevisions(scope.view, stored);
  const excuse = excusesHolds ? findExcuse(scope, release) : undefined;
  if (scope.age === undefined) return readOtherRevision(scope, release, excuse);
  const { revision, replacedBy } = scope.locate(stored);
  const carrier = findCarrier(scope, stored);
  const recorded = readCarrier(scope, stored, carrier);
  if (recorded && recorded.state !== "Succeeded" && (excuse || activePin(release) || recorded.state !== "Failed")) {
    return recorded;
  }
  if (excuse) return recorded || !carrier.attempt ? { ...recorded, ...excuse } : describeInterruption(stored, carrier);
  // The conditions describe the last commit that has changed the Release, and add its current health.
  if (!replacedBy) return readConditions(scope, release, revision);
  const later = readConditions(scope, release, undefined);
  const hasFailed = EFFECTS[later.state].status === "Failure";
  if (recorded?.state === "Failed") {
    return hasFailed && !recorded.isFinal
      ? { ...later, message: later.message + describeCompany(scope, stored, carrier) }
      : recorded;
  }
  if (recorded) return withLaterFailure(recorded, later, scope.revision!);
  const hasCommit = scope.listInputs(release).every(({ applied }) => scope.isIn(applied));
  const isOver = EFFECTS[later.state].wait === "Passes" || later.state === "Degraded";
  // A commit that needs no rollout can be applied before it is in the log.
  if (isOver ? hasCommit && !carrier.attempt : !hasFailed) return { ...later, isDeployed: isOver };
  const cause = later.message || `${formatApplication(release)} has not rolled it out`;
  return {
    state: "Waiting",
    message: `Revision ${scope.revision} awaits a later rollout: ${cause}`,
    hold: describeHold(release),
  };
}

/** Returns the recorded result, or undefined while the commit is pending. */
export function readCarrier(scope: CommitScope, release: Release, carrier: Carrier): CommitResult | undefined {
  const { result, attempt, loss } = carrier;
  const title = formatApplication(release);
  if (result === "Pending") return undefined;
  if (result === "Lost") return describeLoss(scope, loss!, title);
  if (result === "Succeeded") return { ...toSuccess(scope, carrier), ...attempt && readRemoval(scope, release, title) };
  const { history, failedRevisions, failures } = release.status ?? {};
  const entry = findAttemptEntry(history, attempt!);
  const isFinal = attempt !== listAttempts(release).at(-1);
  const current = isFinal ? undefined : failures?.find(({ reason }) => getFailureStage(reason) === "Render");
  const { message: error } = current ??
    failedRevisions?.find(({ revision }) => scope.isIn(revision) && !scope.isAfter(revision, attempt!)) ?? {};
  const cause = result === "Invalid" ? [`${title} could not render revision ${scope.revision}`, error] : [
    `The rollout of revision ${scope.revision} has failed in ${title}`,
    isFailedResult(entry?.result) && entry!.result,
    entry?.message,
  ];
  const message = cause.filter(Boolean).join(": ") + describeCompany(scope, release, carrier);
  return {
    state: "Failed",
    message,
    isFinal,
    cause: selectOwnCause(release, result === "Invalid" ? error : entry?.message),
  };
}

/**
 * Returns the result of a commit that succeeded on the Release's cluster and was then rolled back, or undefined if the
 * cluster still has it.
 * @param place names the cluster or the Release in the message
 */
export function readRemoval(scope: CommitScope, release: Release, place: string): CommitResult | undefined {
  const { hasCommit, state: current } = findPresence(scope, release);
  const state = hasCommit && wasRolledBackAndReverted(scope, release) ? "RolledBack" : current;
  const text = state && {
    Unknown: `may have been rolled back in ${place}: Convoy's records do not go back far enough to tell`,
    RollingBack: `is being rolled back in ${place}`,
    RollbackFailed: `was partly rolled back in ${place}: the rollback has failed`,
    RolledBack: `was rolled back in ${place}`,
    Failed: `was rolled back in ${place}, and a later rollout of it has failed`,
    RollingOut: `is returning to ${place} after a rollback`,
  }[state];
  return state &&
    { state: state === "RollingOut" ? state : "RolledBack", message: `Revision ${scope.revision} ${text}` };
}

/** A rollback or a pause is the usual response to a bad commit, so it does not excuse a Release that has tried the commit. */
function describeInterruption(release: Release, { attempt }: Carrier): CommitResult {
  const title = formatApplication(release);
  const hold = describeHold(release);
  const cause = readReleaseState(release).conditions.Applied.stored?.message;
  return attempt!.results[0] === "Progressing"
    ? { state: "Waiting", message: `its rollout in ${title} has not finished: ${cause}`, hold }
    : { state: "Blocked", message: `its rollout in ${title} was replaced before it had succeeded`, hold };
}

/** Reads the result of an artifact's digest, or of a commit that the branch no longer lists. Only the history has those. */
function readOtherRevision(scope: CommitScope, release: Release, excuse: CommitResult | undefined): CommitResult {
  const { revision, replacedBy } = scope.locate(release);
  const results = scope.listInputs(release).map((input) => readProgress(release, input, revision ?? ""));
  const unsuccessful = results.find(({ rollout, renderError }) => renderError || rollout?.result !== "Succeeded");
  const { rollout, renderError } = unsuccessful ?? {};
  if (excuse && !rollout && !renderError) return excuse;
  if (!excuse && (!replacedBy || results.every(({ state }) => state !== "Superseded" && state !== "Waiting"))) {
    return readConditions(scope, release, revision);
  }
  if (hasSucceededOnce(release, results)) {
    return withLaterFailure(SUCCEEDED, readConditions(scope, release, undefined), revision!);
  }
  const cause = renderError ?? rollout?.message ?? `${formatApplication(release)} has no record of its success`;
  const hasFailed = renderError !== undefined || isFailedResult(rollout?.result);
  const verb = replacedBy ? `was superseded by ${replacedBy}` : "is not rolled out";
  return {
    state: hasFailed ? "Failed" : "Superseded",
    message: `Revision ${revision} ${verb}; ${cause}`,
    isFinal: true,
  };
}

/** @param wanted by default, what the sources have fetched last */
function readConditions(scope: CommitScope, release: Release, wanted: string | undefined): CommitResult {
  const inputs = scope.listInputs(release);
  // A pinned Render has nothing from a commit that changes only the spec or the values.
  if (inputs.length === 0 && wanted && activePin(release)) {
    return { state: "Blocked", message: `Release ${keyOf(release)} is pinned`, hold: describeHold(release) };
  }
  const behind = inputs.find(({ followed }) => followed && !hasFetched(scope, followed));
  if (behind) {
    const [own, other] = [behind.followed!, scope.repository!].map(({ metadata }) => `GitRepository ${metadata.name}`);
    const message = `Release ${
      keyOf(release)
    }: ${own} is at another commit than ${other}; sync the Release to fetch the commit`;
    return { state: "Waiting", message };
  }
  const result = readRollout(
    scope,
    release,
    wanted === undefined ? [] : inputs,
    inputs.length > 0 ? wanted : undefined,
  );
  return EFFECTS[result.state].status === "Pending" && !result.isDeployed
    ? { ...result, hold: describeHold(release) }
    : result;
}

function hasFetched(scope: CommitScope, repository: GitRepository): boolean {
  return listFetchedRevisions(repository).some((one) => scope.isIn(one));
}

/**
 * Combines the progress of a revision with the Release's current health.
 * @param inputs those that must have the revision. The others must have what their sources fetched last
 */
export function readRollout(
  { view, heartbeats }: Pick<CommitScope, "view" | "heartbeats">,
  release: Release,
  inputs: readonly Input[],
  revision: string | undefined,
): CommitResult {
  const sources = readViewSources(view, release);
  const verdict = evaluateRolloutWait(release, sources, { revision });
  const { Failed } = readSignals(release, heartbeats);
  const results = inputs.map((input) => readProgress(release, input, revision!));
  const { state, cause, rollout } = results.find((one) => one.state !== "Succeeded") ?? results[0] ??
    readSelectedProgress(release);
  if ("done" in verdict && state === "Succeeded") {
    const { pending: message = "", failsIfLasting } = checkHealth(release) ?? {};
    if (failsIfLasting && !isCatchingUp(release)) {
      return {
        ...SUCCEEDED,
        state: "Degraded",
        message,
        cause: selectOwnCause(release, findCondition(release.status!.conditions, "Healthy")?.message),
      };
    }
    const isTolerated = hasOnlyOldFaults(release) && !isCatchingUp(release) &&
      !heartbeats?.describeStale("health", release);
    return Failed.absent || isTolerated
      ? SUCCEEDED
      : { ...SUCCEEDED, state: message ? "Waiting" : "Unverified", message };
  }
  const error = "failed" in verdict ? verdict.failed : undefined;
  const message = error ??
    `Release ${keyOf(release)}: ${"pending" in verdict ? verdict.pending : "an input lacks the revision"}`;
  const isDeployed = release.status?.source !== undefined &&
    (inputs.length > 0
      ? inputs.every((one) => matchesRevision(one.applied ?? one.selected, revision!))
      : state !== "Held");
  const hasFailed = state === "Failed" || (state === "Held" && isFailedResult(rollout?.result));
  // SourceFailed also reports a path that the commit lacks.
  const isFetched = listFileInputs(release).every(({ label }) =>
    findCondition(sources.states.get(label)?.object.status?.conditions, "Ready")?.status === "True"
  );
  if (hasFailed && Failed.present && (cause?.reason !== "SourceFailed" || isFetched)) {
    return {
      state: error ? "Failed" : "Interrupted",
      message,
      isDeployed,
      cause: selectOwnCause(release, cause?.message),
    };
  }
  if ("failsIfLasting" in verdict) return { state: "Unsupplied", message, isDeployed };
  return { state: error ? "Blocked" : state === "RollingOut" ? state : "Waiting", message, isDeployed };
}

/** The messages of a parent quote its children, which can belong to other teams. */
function selectOwnCause({ spec }: Release, message: string | undefined): string | undefined {
  return spec.hub ? undefined : message;
}

function readViewSources(view: RelationView, release: Release): Sources {
  const generators = new Map(listGenerators(view.releases, release).map((one) => [keyOf(one), one]));
  const states: Sources["states"] = new Map();
  for (const input of listInputs(release, generators)) {
    const ref = getSourceRef(input.use);
    const object = getSourceObject(view, input.use) as GitRepository | undefined;
    if (object) {
      states.set(input.label, { ...readFetch(input, object), title: `${ref.resource.kind} ${ref.name}`, ref, object });
    }
  }
  return { generators, states };
}

/** Returns undefined if the Release deploys new commits at the moment. */
export function findExcuse(scope: CommitScope, release: Release): CommitResult | undefined {
  const state = readReleaseState(release);
  const applied = state.conditions.Applied.current;
  const set = scope.view.findSet(release);
  const wait = scope.findWait(release);
  const excuse = (cause: string): CommitResult => ({
    state: wait === "Verifying" ? "Held" : "Unrelated",
    message: `Release ${keyOf(release)} still waits: ${cause}`,
  });
  const paused = scope.listInputs(release).find(({ followed }) =>
    followed?.spec.suspend && keyOf(followed) !== keyOf(scope.repository!)
  );
  if (paused) return { ...excuse(`GitRepository ${paused.followed!.metadata.name} is paused`), state: "Held" };
  if (isAtRest(wait) && applied?.status === "Unknown") return excuse(applied.message);
  if (release.status?.pin && release.status.next) return excuse("it is pinned");
  const awaitsSet = set && isAtRest(scope.findWait(set)) && readSelectedProgress(release).state === "Held";
  return !followsSource(state) || awaitsSet || (set && !isReachedBySet(release)) ? SUCCEEDED : undefined;
}

export function describeHold(release: Release): CommitResult["hold"] {
  const reason = activePin(release) ? "Pinned" : readReleaseState(release).conditions.Applied.current?.reason;
  const isLasting = reason === "Pinned" || reasonHas(reason, "targetUnavailable") ||
    new DesignedWaits().find(release) === "Held";
  const cause = reason === "Applied" && release.spec.desiredState === "Suspended" ? "it is suspended" : reason;
  return reason && isLasting ? { reason, description: `Release ${release.metadata.name} waits: ${cause}` } : undefined;
}
