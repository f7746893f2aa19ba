/** Writes and reads `status.changes` of a GitRepository. A path includes everything below it, and "." is the root. @module */
import type { GitRepository, SourceStatus } from "../../api/mod.ts";
import { isCurrent } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";

type Changes = NonNullable<SourceStatus["changes"]>;

/** Twice the time in which a Release records a commit. */
const RETENTION_MS = 60_000;
/** Limits the whole list, in characters. One entry may take half. */
const MAX_LENGTH = 32_768;

/** For each path, the position of the newest entry that lists the path itself, or something below it. */
const indexes = new WeakMap<Changes, { at: Map<string, number>; below: Map<string, number> }>();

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
  const end = all.findIndex((one) => {
    length += JSON.stringify(one).length;
    return length > MAX_LENGTH || Date.parse(entry.replacedAt) - Date.parse(one.replacedAt) > RETENTION_MS;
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
  since: { revision: string | undefined; digest?: string | undefined },
): boolean {
  if (!repository || !paths || !isFetched(repository)) return false;
  const { artifact, changes = [] } = repository.status!;
  const isStart = ({ revision, digest }: typeof since): boolean =>
    revision === since.revision && digest === (since.digest ?? digest);
  if (isStart(artifact!)) return true;
  // A branch that was reset has had the revision twice, and the Release may have seen only the first.
  const start = changes.findLastIndex(isStart);
  if (start < 0) return false;
  const { at, below } = indexes.getOrInsertComputed(changes, indexChanges);
  const isNew = (position = Infinity): boolean => position <= start;
  return !paths.some((path) => isNew(below.get(path)) || listDirectories(path).some((one) => isNew(at.get(one))));
}

function indexChanges(changes: Changes): { at: Map<string, number>; below: Map<string, number> } {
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

function listDirectories(path: string): string[] {
  const directories = ["."];
  for (let end = path.indexOf("/"); end > 0; end = path.indexOf("/", end + 1)) directories.push(path.slice(0, end));
  return directories;
}
