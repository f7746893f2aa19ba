/** Finds the clusters that have a commit, from the attempts that their Releases have recorded. @module */
import {
  findAttemptEntry,
  findRenderAttempt,
  findRevisionAttempt,
  isFailedResult,
  listAttempts,
  readStartTime,
} from "../../api/history/mod.ts";
import { isCatchingUp, isHubOnly, type Release } from "../../api/mod.ts";
import {
  activePin,
  type CommitClusters,
  findReleaseStep,
  formatVersionChange,
  hasRolledOut,
  isHeldFromSet,
  isObservedApplication,
  listActivePins,
  listSteps,
  NO_DEPLOYER,
  type Placement,
  readReleaseState,
  shortenCause,
  summarizeRelease,
  summarizeVersion,
} from "../../api/state/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { findLastAge, findNewestAge } from "../attempts.ts";
import { deploysCommits } from "../branch_inputs.ts";
import { usesObject } from "../changed.ts";
import { type Carrier, findCarrier } from "../results/carrier.ts";
import { findPresence, lacksCommit } from "../results/presence.ts";
import { findMemberCarrier, findStepAge } from "../results/set_record.ts";
import { type CommitResult, EFFECTS } from "../results/states.ts";
import type { CommitScope } from "../scope.ts";
import { type Application, isSet } from "../view.ts";
import { toCommitInfo } from "./commit_range.ts";

const MAX_NAMES = 10;

type Place = Pick<CommitClusters, "state" | "since" | "laterCommit" | "laterSince">;

/**
 * Returns the state of the commit on each of the application's clusters, such as `Deployed` or `Waiting`. Clusters with
 * the same step and outcome share one entry.
 *
 * @param getResult returns the commit's overall result for a ReleaseSet or a Release. It returns undefined for a
 * Release that gets its commits through the steps of a set
 */
export function listPlacements(
  scope: CommitScope,
  application: Application,
  getResult: (application: Application) => CommitResult | undefined,
): CommitClusters[] {
  const set = isSet(application) ? application : undefined;
  const unmatched = set?.status?.unmatched?.releases ?? [];
  const releases = (isSet(application) ? scope.view.listMembers(application) : [application])
    .filter((one) => !isHubOnly(one) && !unmatched.includes(one.metadata.name));
  const places: Omit<CommitClusters, "count">[] = releases.map((release) => {
    const { overall, cause } = summarizeRelease(readReleaseState(release));
    const place = locate(scope, release, getResult(release), set && getResult(set));
    const isThere = ["Deployed", "RollingOut", "Failed"].includes(place.state) && place.since !== undefined;
    return {
      ...place,
      awaitsRollback: (isThere && isRollbackRequested(scope, release)) || undefined,
      isExempt: (set && !deploysCommits(release)) || undefined,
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
    ({ step, state, laterCommit, problem, awaitsRollback, isExempt }) =>
      [step, state, laterCommit?.sha, !problem, awaitsRollback, isExempt].join(),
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
      laterSince: group.flatMap(({ laterSince }) => laterSince ?? []).sort().at(-1),
      version: formatList([...new Set(group.flatMap(({ version }) => version || []))], 2),
    };
  }).sort((a, b) => (a.step ?? 0) - (b.step ?? 0));
}

function locate(scope: CommitScope, release: Release, result: CommitResult | undefined, ofSet?: CommitResult): Place {
  const { metadata, spec, status: { history = [] } = {} } = release;
  if (result?.hold?.reason === NO_DEPLOYER) return { state: "Waiting" };
  if (isObservedApplication(release)) return { state: result?.state === "Failed" ? "Failed" : "Observed" };
  if ((spec.desiredState ?? "Running") !== "Running" || metadata.deletionTimestamp) return { state: "Stopped" };
  const set = scope.view.findSet(release);
  if (set && spec.observeOnly) return { state: "Observed" };
  // A Release that was restored from a backup counts as waiting, because its status describes the time of the backup.
  if (isCatchingUp(release) || !deploysCommits(release)) return { state: "Waiting" };
  const step = set && set.spec.strategy.commits !== "Follow" ? findReleaseStep(set, release) : undefined;
  const passed = step ? findCarrier(scope, set!, step) : undefined;
  const carrier = passed ? findMemberCarrier(scope, release, set!, passed) : findCarrier(scope, release);
  const { attempt, loss } = carrier;
  const { branch } = scope.changes!;
  const last = history.at(-1);
  const entry = attempt && findAttemptEntry(history, attempt);
  // A commit can change only a ConfigMap or Secret that holds the set's values. If the set reads nothing from the
  // branch, its status never names that commit. In that case, report how the set's newest revision rolled out.
  const isSupplied = ofSet?.state === "Succeeded" && passed?.result === "Pending" && !passed.attempt &&
    scope.listSources(set!).length === 0;
  if (isSupplied && listSteps(set!)[step! - 1]?.revision === set!.status?.revision) {
    const state = readReleaseState(release);
    if (!last || !hasRolledOut(state) || isHeldFromSet(state)) return { state: "Waiting" };
    const hasReacted = Date.parse(last.startedAt) >= (Date.parse(branch.commits[scope.age!]!.fetchedAt) || 0);
    return hasReacted ? { state: "Deployed", since: last.finishedAt } : { state: "Unchanged" };
  }
  if (carrier.result === "Lost") {
    return loss!.cause === "Reverted"
      ? { state: "Reverted", laterCommit: toCommitInfo(branch, loss!.age) }
      : { state: "Waiting" };
  }
  const presence = attempt && findPresence(scope, release);
  if (attempt?.id && presence!.state && (carrier.result === "Succeeded" || !presence!.hasCommit)) {
    return { state: presence!.state, since: presence!.since };
  }
  if (carrier.result === "Failed" || carrier.result === "Invalid") return { state: "Failed", since: entry?.startedAt };
  if (carrier.result === "Pending") {
    if (attempt?.results[0] !== "Progressing") {
      // The cluster can run the commit even though no rollout is recorded as deploying it. That happens if its rollout
      // was replaced before it finished, and a user later pinned the Release to those manifests.
      if (!presence?.hasCommit) return { state: readWithoutRollout(release, result, passed) };
      const state = last!.result === "Succeeded" ? "Deployed" : isFailedResult(last!.result) ? "Failed" : "RollingOut";
      return { state, since: last!.finishedAt ?? last!.startedAt };
    }
    const laterCommit = carrier.carriedBy === undefined ? undefined : toCommitInfo(branch, carrier.carriedBy);
    return { state: "RollingOut", since: entry?.startedAt, laterCommit };
  }
  const succeeded = findRenderAttempt(release, history.findLast(({ result }) => result === "Succeeded")?.renderRef);
  // Find the newest commit that the cluster runs. Check the set's step as well as the Release's last successful
  // rollout, because a Release records nothing for a revision of its set that leaves it unchanged.
  const isStepDone = passed?.result === "Succeeded" && listSteps(set!)[step! - 1]?.passed;
  const running = Math.min(
    findNewestAge(branch, succeeded?.first ?? []),
    isStepDone ? findStepAge(scope, release, set!) : Infinity,
  );
  const revert = branch.findRevert(scope.age!, Math.min(running, scope.age!));
  const later = revert ??
    branch.commits.keys().take(scope.age!).drop(Math.min(running, scope.age!)).find((age) =>
      scope.changes!.concerns(release, age)
    );
  const laterCommit = later === undefined ? undefined : toCommitInfo(branch, later);
  const laterSince = later === undefined ? undefined : findArrival(scope, release, later);
  const before = entry && history[history.indexOf(entry) - 1];
  if (
    revert !== undefined ||
    (laterCommit && before && before.renderRef === last!.renderRef && entry.renderRef !== before.renderRef)
  ) {
    return { state: "Reverted", since: laterSince, laterCommit };
  }
  if (!attempt || findNewestAge(branch, attempt.first) > scope.age!) return { state: "Unchanged" };
  if (entry?.isSettling && passed?.result !== "Succeeded") {
    return { state: "RollingOut", since: entry.startedAt, laterCommit };
  }
  return { state: "Deployed", since: entry?.finishedAt ?? rfc3339(readStartTime(attempt)), laterCommit, laterSince };
}

/**
 * Returns when the Release first finished a successful rollout that includes the commit at position `age` of the
 * branch, where 0 is the newest. Returns undefined if there is none, or if the commit needed no rollout.
 */
function findArrival({ changes }: CommitScope, release: Release, age: number): string | undefined {
  const { branch } = changes!;
  const attempt = listAttempts(release).find((one) =>
    one.results[0] === "Succeeded" && findLastAge(branch, one) <= age
  );
  if (!attempt?.id || findNewestAge(branch, attempt.first) > age) return undefined;
  const time = findAttemptEntry(release.status?.history, attempt)?.finishedAt ?? rfc3339(readStartTime(attempt));
  // Ignore a rollout that finished before the commit was fetched. That happens if a user first rolled back and then
  // reverted in Git: the revert renders what the rollback has already deployed, so it gets no rollout of its own.
  return Date.parse(time) < Date.parse(branch.commits[age]!.fetchedAt) ? undefined : time;
}

/**
 * Whether a user has pinned a version from before the commit. The pin can be on the Release, on the step of its
 * ReleaseSet, or on the parent Release that applies its manifest.
 */
function isRollbackRequested(scope: CommitScope, release: Release): boolean {
  const pin = activePin(release, scope.now);
  if (pin) {
    const target = release.status?.renders?.findLast((row) =>
      row.renderRef === pin.renderRef || row.revision === pin.revision
    );
    return target !== undefined && lacksCommit(scope, release, target.renderRef);
  }
  const set = scope.view.findSet(release);
  const stepPin = set && listActivePins(set, scope.now).find(({ step }) => step === findReleaseStep(set, release));
  if (stepPin) {
    return findNewestAge(scope.changes!.branch, findRevisionAttempt(set!, stepPin.revision)?.first ?? []) > scope.age!;
  }
  const parent = scope.view.releases.get(getOwner(set ?? release)?.release ?? "");
  const objects = parent && scope.changes!.listObjects(parent, scope.age!);
  return objects?.some((id) => usesObject(set ?? release, id)) === true &&
    findPresence(scope, parent!).hasCommit === false;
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
