/** Carries the results of a Release over to the commits that do not affect it. @module */
import {
  getValuesUse,
  isCatchingUp,
  listGenerators,
  type Release,
  sourceObjectKey,
  type SourceStatus,
  SYNC_REQUESTED_AT,
} from "../../api/mod.ts";
import {
  hasUnappliedAttempt,
  isSyncedByReport,
  pickRevisions,
  readReleaseState,
  selectMode,
} from "../../api/state/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { sharesRevisions } from "../source_use/mod.ts";
import { arePathsUnchanged } from "./changed_paths.ts";
import {
  type CommitLookup,
  getRenderedSource,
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
  const { observeOnly } = release.spec;
  // Other Releases can generate ConfigMaps or Secrets with this Release's values. `status.attemptedGenerators` records
  // their commits, unless this Release has `observeOnly`.
  const generated = listGenerators(releases, release).filter(({ spec }) => spec.source.git && !observeOnly)
    .map((use) => ({ use, revision: release.status!.attemptedGenerators?.[use.metadata.name] }));
  const outdated = [...listGitInputs(release), ...generated].filter((input) => !isNewest(repositories, input));
  if (outdated.length === 0 || !areManagersDone(hub, release, outdated)) return release;

  const status = { ...release.status };
  const source = { ...getRenderedSource(release)! };
  const valuesUse = getValuesUse(release);
  if (release.spec.source.git) {
    const { revision, digest, commit } = getArtifact(repositories, release)!;
    if (observeOnly) status.next = { ...status.next!, revision, commit };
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
  if (observeOnly) {
    const observed = { ...status.next!.observed!, digest: source.digest!, reads: source.reads };
    status.next = { ...status.next!, observed };
  } else status.source = source;
  if (status.sourceRender) status.sourceRender = { ...status.sourceRender, ...pickRevisions(source) };
  return { ...release, status };
}

/**
 * Whether the Release's input files are unchanged in all newly fetched commits. The Release must also have rolled out,
 * or have `observeOnly`. A new commit may still change the Release's own manifest, which a parent Release applies.
 */
export function hasUnchangedFiles(repositories: Repositories, release: Release): boolean {
  return (release.spec.observeOnly || isTrue(release, "RolloutSucceeded")) && hasHandledFiles(repositories, release);
}

/** Whether the status names the fetched commits of the Release's source and values repository. */
export function hasRecordedCommits(repositories: Repositories, release: Release): boolean {
  return listGitInputs(release).every((input) => isNewest(repositories, input));
}

function hasHandledFiles(repositories: Repositories, release: Release): boolean {
  const { metadata, spec, status } = release;
  if (!status || !(selectMode(release) === "Observe" ? isObserving(release) : isApplied(release))) return false;
  // A commit can end or replace each of these, even if it changes no file.
  if (spec.pin || status.approval || status.remediation || status.freeze?.override) return false;
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  if (isCatchingUp(release) || (request && request !== status.handledSyncRequest)) return false;
  return hasSameFiles(repositories, release);
}

function isApplied(release: Release): boolean {
  const { metadata, status } = release;
  return status!.appliedGeneration === metadata.generation && selectMode(release) === "Manage" && !status!.next &&
    isTrue(release, "Applied") && !hasUnappliedAttempt(status);
}

/**
 * Whether a Release with `observeOnly` has rendered its current spec and revision for comparison with the cluster. The
 * `Applied` condition alone does not show that, because it keeps its old value while a new spec briefly waits for the
 * parent Release that applies it.
 */
function isObserving(release: Release): boolean {
  const { metadata, spec, status } = release;
  const { next, attemptedRevision, toolObject } = status!;
  if (!next?.observed || next.observed.generation !== metadata.generation || spec.hub) return false;
  const { Applied, InSync } = readReleaseState(release).conditions;
  // While the Release is out of sync and waits for Argo CD or Flux to deploy, every commit must be stored in its
  // status. The drift loop reads the commit only from there, to compare it with the one that the tool has deployed.
  // Returning false makes the controller reconcile the Release, which stores the commit.
  const awaitsTool = spec.convertedFrom && InSync.current?.status === "False" && !isSyncedByReport(InSync.current) &&
    toolObject?.state !== "Absent";
  return !awaitsTool && next.revision === attemptedRevision && Applied.current?.reason === "ObserveOnly";
}

/** Whether the input files of the Release's last render are unchanged in all later commits that were fetched. */
export function hasSameFiles(repositories: Repositories, release: Release): boolean {
  return getRenderedSource(release)?.reads !== undefined &&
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
        if (!hasHandledFiles(repositories, manager)) return false;
        if (suppliesValues && !arePathsUnchanged(repository, paths, { revision: own.revision })) return false;
        queue.push(...listManagers(manager, suppliesValues));
      }
    }
  }
  return true;
}

function getArtifact(repositories: Repositories, use: Release): SourceStatus["artifact"] {
  return repositories.get(sourceObjectKey(use))?.status?.artifact;
}

function isNewest(repositories: Repositories, { use, revision }: ReadRevision): boolean {
  return getArtifact(repositories, use)?.revision === revision;
}
