/** Derives the status of a pull request's head commit from the Releases of its environment. @module */
import { getHeadCommit, listSourceInputs, type Release, sourceObjectKey } from "../../shared/api/mod.ts";
import { activePin, isCurrent } from "../../shared/api/state/mod.ts";
import {
  type Commit,
  type CommitInputs,
  type CommitSummary,
  deploysCommits,
  type Progress,
  readProgress,
  summarizeIncomplete,
  summarizeProgress,
} from "./commit_state.ts";
import type { EnvironmentMember } from "./environment_members.ts";
import { readSignals } from "./signals.ts";

/**
 * Returns undefined if the pull request has no environment.
 * @param before the state that was last sent for the commit
 */
export function readEnvironmentState(
  inputs: CommitInputs,
  commit: string,
  existing: readonly Release[],
  desired: readonly EnvironmentMember[],
  before: Commit["state"] | undefined,
): CommitSummary | undefined {
  const byProgress = Map.groupBy(existing.filter(deploysCommits), (release): Progress => {
    const progress = readHeadProgress(inputs, release, commit);
    // Without the set, its other Releases are unknown.
    return progress === "Succeeded" && !inputs.findSet(release) ? "Unverified" : progress;
  });
  const summary = byProgress.size > 0 ? summarizeProgress(byProgress, before) : undefined;
  const byCluster = Map.groupBy(existing, ({ spec }): string | undefined => spec.cluster?.name);
  const missing = desired.filter(({ set, cluster }) =>
    !byCluster.get(cluster)?.some((release) => inputs.findSet(release) === set && !release.metadata.deletionTimestamp)
  );
  if (missing.length === 0 || summary?.state === "Failure") return summary;
  return summarizeIncomplete(missing.map(({ set }) => set));
}

function readHeadProgress(inputs: CommitInputs, release: Release, sha: string): Progress {
  if (getHeadCommit(release) !== sha) return "Waiting";
  const read = listSourceInputs(release).slice(0, 1).filter(({ use }) =>
    use.spec.source.git && inputs.repositories.get(sourceObjectKey(use))?.spec.ref?.commit === sha
  );
  if (read.length > 0) return readProgress(inputs, release, read, sha);
  // With another source, the commit is only in the spec, for example as an image tag.
  if (activePin(release) || release.spec.suspend) return "Waiting";
  const { Failed } = readSignals(release, inputs.heartbeats);
  if (isCurrent(Failed.present, release)) return "Failed";
  return Failed.absent ? "Succeeded" : "Unverified";
}
