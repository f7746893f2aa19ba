/** Derives the status of a pull request's head commit from the Releases of its environment. @module */
import {
  getHeadCommit,
  getPullRequestRef,
  hasAllLabels,
  type PullRequest,
  type Release,
  type ReleaseSet,
  sourceObjectKey,
} from "../../shared/api/mod.ts";
import { activePin, isCurrent } from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import {
  type Commit,
  type CommitInputs,
  type CommitSummary,
  deploysCommits,
  type Progress,
  readProgress,
  summarizeProgress,
} from "./commit_state.ts";
import { readSignals } from "./signals.ts";

interface Environment {
  releases: readonly Release[];
  /** The sets that may deploy the pull request. */
  sets: readonly ReleaseSet[];
}

/** Whether the set selects a pull request of the GitRepository `source`, without regard to `spec.where`. */
export function mayDeploy({ metadata, spec }: ReleaseSet, source: string, pull: PullRequest): boolean {
  if (!spec.items?.pullRequests || metadata.deletionTimestamp || spec.template.spec.observeOnly) return false;
  const { namespace = metadata.namespace, repository, labels } = spec.items.pullRequests;
  return `${namespace}/${repository}` === source && hasAllLabels(pull, labels);
}

/**
 * Returns undefined if the pull request has no environment.
 * @param members all Releases of each set
 * @param before the state that was last sent for the commit
 */
export function readEnvironmentState(
  inputs: CommitInputs,
  { number, commit }: PullRequest,
  environment: Environment,
  members: ReadonlyMap<ReleaseSet | undefined, Release[]>,
  before: Commit["state"] | undefined,
): CommitSummary | undefined {
  const releases = environment.releases.filter(deploysCommits);
  // A set with `where` may exclude the pull request, so it neither starts a status nor withdraws a success.
  const isRollingOut = releases.length > 0 && before !== "Success";
  const missing = environment.sets.filter((set) =>
    (isRollingOut || !set.spec.where) && isMissing(set, members.get(set) ?? [], number)
  );
  if (releases.length === 0) return describeMissing(missing);
  const isComplete = before === "Success" ||
    new Set(releases.map(inputs.findSet)).values().every((set) =>
      set && hasAllReleases(set, members.get(set) ?? [], number)
    );
  const byProgress = Map.groupBy(releases, (release): Progress => {
    const progress = readHeadProgress(inputs, release, commit);
    return progress === "Succeeded" && !isComplete ? "Waiting" : progress;
  });
  const summary = summarizeProgress(byProgress, before);
  return summary.state === "Failure" ? summary : describeMissing(missing) ?? summary;
}

/** Whether the set has yet to create its first Release for the pull request. */
function isMissing(set: ReleaseSet, members: readonly Release[], number: number): boolean {
  const exists = members.some((release) =>
    !release.metadata.deletionTimestamp && getPullRequestRef(release)?.number === number
  );
  return !exists && !(set.spec.where && hasAllReleases(set, members, number));
}

function describeMissing(sets: readonly ReleaseSet[]): CommitSummary | undefined {
  if (sets.length === 0) return undefined;
  const names = formatNames(sets.map(({ metadata }) => metadata.name).sort());
  return { state: "Pending", description: `Waiting for the Releases of ReleaseSet ${names}` };
}

/** Whether the pull request has a Release on every cluster of the set, or the set lacks no Release at all. */
function hasAllReleases({ status }: ReleaseSet, members: readonly Release[], number: number): boolean {
  const live = members.filter(({ metadata }) => !metadata.deletionTimestamp);
  return live.filter((release) => getPullRequestRef(release)?.number === number).length >=
      (status?.clusters?.total || Infinity) ||
    live.length - (status?.unmatched?.count ?? 0) === status?.releases?.total;
}

function readHeadProgress(inputs: CommitInputs, release: Release, sha: string): Progress {
  if (getHeadCommit(release) !== sha) return "Waiting";
  const readsCommit = release.spec.source.git &&
    inputs.repositories.get(sourceObjectKey(release))?.spec.ref?.commit === sha;
  if (readsCommit) return readProgress(inputs, release, undefined, sha);
  // With another source, the commit is only in the spec, for example as an image tag.
  if (activePin(release) || release.spec.suspend) return "Waiting";
  const { Failed } = readSignals(release, inputs.heartbeats);
  if (isCurrent(Failed.present, release)) return "Failed";
  return Failed.absent ? "Succeeded" : "Unverified";
}
