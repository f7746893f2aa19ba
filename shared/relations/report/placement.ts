/** Finds the clusters that have a commit, from the attempts that their Releases have recorded. @module */
import { findAttemptEntry, getAttemptRevision, readStartTime } from "../../api/history/mod.ts";
import { getRestoreState, isHubOnly, type Release } from "../../api/mod.ts";
import {
  type CommitClusters,
  findReleaseStep,
  formatVersionChange,
  hasRolledOut,
  isDeployedByTool,
  isHeldFromSet,
  listSteps,
  type Placement,
  readReleaseState,
  shortenCause,
  summarizeRelease,
  summarizeVersion,
} from "../../api/state/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import { findNewestAge, listLoggedAttempts } from "../attempts.ts";
import { deploysCommits } from "../branch_inputs.ts";
import { type Carrier, findCarrier, isRolledBack } from "../results/carrier.ts";
import { findMemberCarrier, isStepRolledBack } from "../results/set_record.ts";
import { type CommitResult, EFFECTS } from "../results/states.ts";
import type { CommitScope } from "../scope.ts";
import { type Application, isSet } from "../view.ts";
import { toCommitInfo } from "./commit_range.ts";

const MAX_NAMES = 10;

type Place = Pick<CommitClusters, "state" | "since" | "laterCommit">;

/** @param getResult returns the result of the commit in a Release that gets it without a set's steps */
export function listPlacements(
  scope: CommitScope,
  application: Application,
  getResult: (release: Release) => CommitResult | undefined,
): CommitClusters[] {
  const set = isSet(application) ? application : undefined;
  const unmatched = set?.status?.unmatched?.releases ?? [];
  const releases = (isSet(application) ? scope.view.listMembers(application) : [application])
    .filter((one) => !isHubOnly(one) && !unmatched.includes(one.metadata.name));
  const places: Omit<CommitClusters, "count">[] = releases.map((release) => {
    const { overall, cause } = summarizeRelease(readReleaseState(release));
    return {
      ...locate(scope, release, getResult(release)),
      step: set && findReleaseStep(set, release),
      names: [release.spec.cluster.name],
      version: formatVersionChange(summarizeVersion(release), ", "),
      problem: overall === "Failing" ? shortenCause(cause!.message) : undefined,
    };
  });
  const installed = new Set(releases.map(({ spec }) => spec.cluster.name));
  for (const { step, clusterNames = [] } of set ? listSteps(set) : []) {
    const names = clusterNames.filter((name) => !installed.has(name));
    if (names.length > 0) places.push({ step, names, state: "Waiting", version: "" });
  }
  const groups = Map.groupBy(
    places,
    ({ step, state, laterCommit, problem }) => [step, state, laterCommit?.sha, !problem].join(),
  );
  return [...groups.values()].map((group): CommitClusters => {
    const [first] = group;
    const names = [...new Set(group.flatMap(({ names }) => names))].sort();
    return {
      ...first!,
      stepName: set?.spec.strategy.steps?.[first!.step! - 1]?.name,
      names: names.slice(0, MAX_NAMES),
      count: names.length,
      since: group.flatMap(({ since }) => since ?? []).sort().at(-1),
      version: formatList([...new Set(group.flatMap(({ version }) => version || []))], 2),
    };
  }).sort((a, b) => (a.step ?? 0) - (b.step ?? 0));
}

function locate(scope: CommitScope, release: Release, result: CommitResult | undefined): Place {
  const { spec, status: { history = [] } = {} } = release;
  if (isDeployedByTool(release)) return { state: result?.state === "Failed" ? "Failed" : "Observed" };
  if ((spec.desiredState ?? "Running") !== "Running") return { state: "Stopped" };
  // The records of a restored Release describe the time of the backup.
  if (getRestoreState(release) || !deploysCommits(release)) return { state: "Waiting" };
  const set = scope.view.findSet(release);
  const step = set && set.spec.strategy.commits !== "Follow" ? findReleaseStep(set, release) : undefined;
  const passed = step ? findCarrier(scope, set!, step) : undefined;
  const carrier = findMemberCarrier(scope, release, passed);
  const { attempt, loss } = carrier;
  const { branch } = scope.changes!;
  const last = history.at(-1);
  const entry = attempt && findAttemptEntry(history, attempt);
  if (carrier.result === "Lost") {
    return loss!.cause === "Reverted"
      ? { state: "Reverted", laterCommit: toCommitInfo(branch, loss!.age) }
      : { state: "Waiting" };
  }
  const hasReturned = passed?.result === "Succeeded"
    ? isStepRolledBack(scope, set!, step!, passed)
    : attempt?.id !== undefined && isRolledBack(release, attempt);
  if (hasReturned) return { state: "RolledBack", since: last?.startedAt };
  if (carrier.result === "Failed" || carrier.result === "Invalid") return { state: "Failed", since: entry?.startedAt };
  if (carrier.result === "Pending") {
    if (attempt?.results[0] !== "Progressing") return { state: readWithoutRollout(release, result, passed) };
    const laterCommit = carrier.carriedBy === undefined ? undefined : toCommitInfo(branch, carrier.carriedBy);
    return { state: "RollingOut", since: entry?.startedAt, laterCommit };
  }
  const running = Math.min(
    findRunningAge(scope, release),
    passed?.result === "Succeeded" ? findRunningAge(scope, set!, step) : Infinity,
  );
  const revert = branch.findRevert(scope.age!, Math.min(running, scope.age!));
  const later = revert ??
    branch.commits.keys().take(scope.age!).drop(Math.min(running, scope.age!)).find((age) =>
      scope.changes!.concerns(release, age)
    );
  const laterCommit = later === undefined ? undefined : toCommitInfo(branch, later);
  const before = entry && history[history.indexOf(entry) - 1];
  if (
    revert !== undefined ||
    (laterCommit && before && before.renderRef === last!.renderRef && entry.renderRef !== before.renderRef)
  ) {
    return { state: "Reverted", since: last?.startedAt, laterCommit };
  }
  if (!attempt || findNewestAge(branch, attempt.first) > scope.age!) return { state: "Unchanged" };
  return { state: "Deployed", since: entry?.finishedAt ?? rfc3339(readStartTime(attempt)), laterCommit };
}

/** Returns the age of the newest commit whose rollout has succeeded and has not been rolled back. */
function findRunningAge(scope: CommitScope, application: Application, step = 1): number {
  const running = listLoggedAttempts(application).findLast((attempt) =>
    attempt.results[step - 1] === "Succeeded" &&
    (isSet(application)
      ? getAttemptRevision(attempt) === listSteps(application)[step - 1]?.passedRevision
      : !isRolledBack(application, attempt))
  );
  return running ? findNewestAge(scope.changes!.branch, running.first) : Infinity;
}

/** @param passed the carrier in the Release's step */
function readWithoutRollout(
  release: Release,
  result: CommitResult | undefined,
  passed: Carrier | undefined,
): Placement {
  const state = readReleaseState(release);
  if (passed && !result) {
    return passed.result === "Failed" && state.conditions.Applied.current?.status === "False" ? "Failed" : "Waiting";
  }
  const status = result && EFFECTS[result.state].status;
  const isCurrent = hasRolledOut(state) && !isHeldFromSet(state);
  return status === "Failure" ? "Failed" : status !== "Pending" && isCurrent ? "Unchanged" : "Waiting";
}
