/** Writes and reads `status.changes` of a GitRepository. A path includes everything below it, and "." is the root. @module */
import type { GitRepository, SourceStatus } from "../../api/mod.ts";
import { isCurrent } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";

type Changes = NonNullable<SourceStatus["changes"]>;

/** Twice the time in which a Release records a commit. */
const RETENTION_MS = 60_000;
/** This many entries stay longer, for the waits that later commits overtake. */
const RECENT_ENTRIES = 20;
/** Limits the whole list, in characters. One entry may take half. */
const MAX_LENGTH = 32_768;

/** For each path, the position of the newest entry that lists the path itself, or something below it. */
interface Index {
  at: Map<string, number>;
  below: Map<string, number>;
}

/** The indexes of whole lists and of single entries. */
const indexes = new WeakMap<Changes | Changes[number], Index>();

interface Artifact {
  revision: string | undefined;
  digest?: string | undefined;
}

/** Returns sorted paths that cover the given ones. The deepest give way to their directories until the list fits. */
export function summarizePaths(paths: Iterable<string>, maxLength: number): string[] {
  let all = new Set(paths);
  while (!all.has("") && !all.has(".")) {
    const outer = [...all].filter((path) => !listDirectories(path).some((directory) => all.has(directory)));
    if (JSON.stringify(outer).length <= maxLength) return outer.sort();
    const split = outer.map((path) => path.split("/"));
    const depth = split.reduce((deepest, parts) => Math.max(deepest, parts.length), 0);
    all = new Set(split.map((parts) => parts.slice(0, depth - 1).join("/")));
  }
  return ["."];
}

/** Returns the list with a new first entry. Only the oldest entries are dropped, because a gap would hide changes. */
export function addChanges(earlier: Changes, entry: Changes[number]): Changes {
  const all = [{ ...entry, paths: summarizePaths(entry.paths, MAX_LENGTH / 2) }, ...earlier];
  let length = 0;
  const end = all.findIndex((one, position) => {
    length += JSON.stringify(one).length;
    const isOld = Date.parse(entry.replacedAt) - Date.parse(one.replacedAt) > RETENTION_MS;
    return length > MAX_LENGTH || (isOld && position >= RECENT_ENTRIES);
  });
  return end < 0 ? all : all.slice(0, end);
}

/** Whether the last fetch has succeeded with the current spec. */
export function isFetched(repository: GitRepository): boolean {
  const { status } = repository;
  if (!status?.artifact || !isCurrent(status, repository)) return false;
  return findCondition(status.conditions, "Ready")?.status === "True";
}

/** Whether the repository shows that no artifact after `since` has changed the paths, not even temporarily. */
export function arePathsUnchanged(
  repository: GitRepository | undefined,
  paths: readonly string[] | undefined,
  since: Artifact,
): boolean {
  if (!repository || !paths || !isFetched(repository)) return false;
  const { artifact, changes = [] } = repository.status!;
  if (isSame(artifact!, since)) return true;
  // A branch that was reset has had the revision twice, and the Release may have seen only the first.
  const start = changes.findLastIndex((one) => isSame(one, since));
  return start >= 0 && !hasChanged(indexes.getOrInsertComputed(changes, () => indexChanges(changes)), paths, start);
}

/**
 * Returns the revisions around `known` in which the paths have the same content, newest first.
 * @param includesLater whether to look at the artifacts after `known` too
 */
export function listUnchangedRevisions(
  repository: GitRepository | undefined,
  paths: readonly string[] | undefined,
  known: Artifact,
  includesLater: boolean,
): string[] {
  const { artifact, changes = [] } = repository?.status ?? {};
  // The commits of such a repository are a user's or a set's selection, and come with other changes of the spec.
  if (!artifact || !paths || repository!.spec.ref?.commit) return [];
  const artifacts = [artifact, ...changes];
  const position = artifacts.findIndex((one) => isSame(one, known));
  if (position < 0) return [];
  const isHarmless = (entry: Changes[number] | undefined): boolean =>
    entry !== undefined && !hasChanged(indexes.getOrInsertComputed(entry, () => indexChanges([entry])), paths, 0);
  let newest = position;
  let oldest = position;
  while (includesLater && isHarmless(changes[newest - 1])) newest--;
  while (isHarmless(changes[oldest])) oldest++;
  return artifacts.slice(newest, oldest + 1).map(({ revision }) => revision);
}

function isSame({ revision, digest }: Artifact, known: Artifact): boolean {
  return revision === known.revision && digest === (known.digest ?? digest);
}

/** Whether one of the entries up to the position `last` has changed any of the paths. */
function hasChanged({ at, below }: Index, paths: readonly string[], last: number): boolean {
  const isNew = (position = Infinity): boolean => position <= last;
  return paths.some((path) => isNew(below.get(path)) || listDirectories(path).some((one) => isNew(at.get(one))));
}

function indexChanges(changes: Changes): Index {
  const at = new Map<string, number>();
  const below = new Map<string, number>();
  for (const [position, { paths }] of changes.entries()) {
    for (const path of paths) {
      at.getOrInsert(path, position);
      for (const outer of [path, ...listDirectories(path)]) below.getOrInsert(outer, position);
    }
  }
  return { at, below };
}

export function listDirectories(path: string): string[] {
  const directories = ["."];
  for (let end = path.indexOf("/"); end > 0; end = path.indexOf("/", end + 1)) directories.push(path.slice(0, end));
  return directories;
}
