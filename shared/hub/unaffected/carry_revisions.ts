/** Carries the results of a Release over to the commits that do not affect it. @module */
import {
  getRestoreState,
  getValuesUse,
  listGenerators,
  type Release,
  sourceObjectKey,
  SYNC_REQUESTED_AT,
} from "../../api/mod.ts";
import { hasUnappliedAttempt, pickRevisions, selectMode } from "../../api/state/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { sharesRevisions } from "../source_use/mod.ts";
import { arePathsUnchanged } from "./changed_paths.ts";
import {
  type CommitLookup,
  type GitInput,
  isTrue,
  listGitInputs,
  listManagers,
  NO_REGISTRIES,
  type Repositories,
} from "./release_inputs.ts";

type ReadRevision = Pick<GitInput, "use" | "revision">;

/**
 * Returns the Release with the revisions that its next reconcile is going to record, if the fetched commits are known
 * to change nothing else. Otherwise, or if it has them already, returns the same object. The result is never stored.
 */
export function carryRevisions(hub: CommitLookup, release: Release): Release {
  const { repositories, releases } = hub;
  if (!hasUnchangedFiles(repositories, release)) return release;
  const generated = listGenerators(releases, release).filter(({ spec }) => spec.source.git)
    .map((use) => ({ use, revision: release.status!.attemptedGenerators?.[use.metadata.name] }));
  const outdated = [...listGitInputs(release), ...generated].filter((input) => !isNewest(repositories, input));
  if (outdated.length === 0 || !areManagersDone(hub, release, outdated)) return release;

  const status = { ...release.status };
  const source = status.source = { ...status.source! };
  const valuesUse = getValuesUse(release);
  if (release.spec.source.git) {
    const { revision, digest } = getArtifact(repositories, release)!;
    status.attemptedRevision = source.revision = revision;
    source.digest = digest;
  }
  if (valuesUse) {
    const { revision, digest } = getArtifact(repositories, valuesUse)!;
    status.attemptedValuesRevision = source.valuesRevision = revision;
    source.reads = { ...source.reads, valuesDigest: digest };
  }
  for (const { use } of generated) {
    const revision = getArtifact(repositories, use)?.revision;
    if (revision) status.attemptedGenerators = { ...status.attemptedGenerators, [use.metadata.name]: revision };
  }
  if (status.sourceRender) status.sourceRender = { ...status.sourceRender, ...pickRevisions(source) };
  return { ...release, status };
}

/** Whether the Release is rolled out, and no later commit has changed its own files. It may still affect a parent. */
export function hasUnchangedFiles(repositories: Repositories, release: Release): boolean {
  return isTrue(release, "RolloutSucceeded") && hasAppliedFiles(repositories, release);
}

/** Whether the status names the fetched commits of the Release's source and values repository. */
export function hasRecordedCommits(repositories: Repositories, release: Release): boolean {
  return listGitInputs(release).every((input) => isNewest(repositories, input));
}

function hasAppliedFiles(repositories: Repositories, release: Release): boolean {
  const { metadata, spec, status } = release;
  if (!status?.source?.reads || status.appliedGeneration !== metadata.generation) return false;
  if (!isTrue(release, "Applied") || hasUnappliedAttempt(status) || selectMode(release) !== "Manage") return false;
  // A commit can end or replace each of these, even if it changes no file.
  if (spec.pin || status.next || status.approval || status.remediation || status.freeze?.override) return false;
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  if (getRestoreState(release) || (request && request !== status.handledSyncRequest)) return false;
  return hasSameFiles(repositories, release);
}

/** Whether the fetched commits have changed none of the files of the applied Render. */
export function hasSameFiles(repositories: Repositories, release: Release): boolean {
  return release.status?.source?.reads !== undefined &&
    listGitInputs(release).every((input) =>
      arePathsUnchanged(repositories.get(sourceObjectKey(input.use)), input.paths, input)
    );
}

/**
 * Whether the commits bring nothing more through other Releases. A parent need only have applied them, because a new
 * spec shows in the generation. New values do not show, so the files of a Release that supplies them must be unchanged.
 */
function areManagersDone(
  { releases, repositories }: CommitLookup,
  release: Release,
  outdated: ReadRevision[],
): boolean {
  const sources = { repositories, registries: NO_REGISTRIES };
  const queue = listManagers(release, false);
  const seen = new Set<string>();
  for (const { key, suppliesValues } of queue) {
    if (key === keyOf(release) || seen.has(`${key} ${suppliesValues}`)) continue;
    seen.add(`${key} ${suppliesValues}`);
    const manager = releases.get(key);
    if (!manager) return false;
    for (const { use, paths } of listGitInputs(manager)) {
      const repository = repositories.get(sourceObjectKey(use));
      if (!repository) return false;
      for (const own of outdated.filter((own) => sharesRevisions(own.use, use, sources))) {
        if (repository.status?.artifact?.revision !== getArtifact(repositories, own.use)?.revision) return false;
        if (!hasAppliedFiles(repositories, manager)) return false;
        if (suppliesValues && !arePathsUnchanged(repository, paths, { revision: own.revision })) return false;
        queue.push(...listManagers(manager, suppliesValues));
      }
    }
  }
  return true;
}

function getArtifact(repositories: Repositories, use: Release): { revision: string; digest: string } | undefined {
  return repositories.get(sourceObjectKey(use))?.status?.artifact;
}

function isNewest(repositories: Repositories, { use, revision }: ReadRevision): boolean {
  return getArtifact(repositories, use)?.revision === revision;
}
