/**
 * Finds the revision that a dependency's set must have deployed before a dependent Release rolls out. Each set has its
 * own revision IDs, so they are matched by the commits that they share, and otherwise by creation time.
 * `status.revisions` is sorted newest first, so a lower index is a newer revision.
 * @module
 */
import type { ReleaseSet } from "../../api/mod.ts";
import { hasUnrecordedInputs, isCurrent } from "../../api/state/mod.ts";
import type { SourceDeps } from "../../hub/source_use/mod.ts";
import { getsSameRevisions, listReadSources, qualify, readHead } from "./followed.ts";

/** Two sets can record the same change this far apart, because each fetches its sources first. */
const MAX_SKEW_MS = 30_000;
/** Timestamps have whole seconds. */
const PRECISION_MS = 1_000;

/** A revision of a set, by its index in `status.revisions`. */
export interface Position {
  set: ReleaseSet;
  index: number;
}

/** Whether the set's newest revision contains its current spec and the newest revisions of its sources. */
export function hasReadInputs(sources: SourceDeps, set: ReleaseSet): boolean {
  const { status } = set;
  return status?.revisions !== undefined && isCurrent(status, set) && !hasUnrecordedInputs(set) &&
    listReadSources(set).every((source) => source.revision === (readHead(sources, source) ?? source.revision));
}

/**
 * Returns the index of the oldest revision of `set` that has all changes up to `own`, or undefined if the set has not
 * recorded it yet. Later changes are not required, or frequent commits would starve the dependent.
 *
 * @param own omitted for a Release that deploys the current inputs
 */
export function findRequiredRevision(sources: SourceDeps, set: ReleaseSet, own?: Position): number | undefined {
  if (!own) return hasReadInputs(sources, set) ? 0 : undefined;
  if (own.set.metadata.uid === set.metadata.uid) return own.index;
  const { revisions = [], sources: followed } = set.status ?? {};
  const { [own.index]: revision, [own.index - 1]: successor } = own.set.status!.revisions!;
  const time = Date.parse(revision!.createdAt);
  const times = revisions.map(({ createdAt }) => Date.parse(createdAt));
  const current = qualify(set, followed);
  const shared = qualify(own.set, revision!.sources).filter((a) =>
    current.some((b) => getsSameRevisions(sources, a, b))
  );
  const containing = shared.map(({ revision: commit = "" }) =>
    revisions.map(({ sources = [], equalSourceRevisions = [] }) =>
      sources.some((source) => source.revision === commit) || equalSourceRevisions.includes(commit)
    )
  );
  const hasMovedOn = shared.length > 0 && containing.every((flags) => flags.includes(true)) &&
    !shared.some((a) => current.some((b) => getsSameRevisions(sources, a, b) && a.revision === b.revision));
  if (!hasMovedOn && !hasReadInputs(sources, set)) return undefined;

  // The set may have recorded no revision for a commit. The first revision that it recorded afterwards then contains
  // its changes.
  const next = Math.max(
    0,
    times.findLastIndex((other, i) => times.slice(0, i + 1).every((t) => t >= other) && other > time + PRECISION_MS),
  );
  const byCommit = containing.map((flags) => flags.includes(true) ? flags.lastIndexOf(true) : next);
  // Edits of the two sets, and sources that they do not share, are related only by their time.
  const skew = Math.min(MAX_SKEW_MS, successor ? Math.max(0, Date.parse(successor.createdAt) - time) / 2 : Infinity);
  const byTime = times.findIndex((other, i) =>
    containing.every((flags) => flags[i]) ? other <= time + skew : other < time
  );
  return Math.min(...byCommit, byTime < 0 ? revisions.length - 1 : byTime);
}
