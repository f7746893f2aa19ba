/** Finds the commits that later ones undo, from their lines. Nothing here asks Convoy. @module */
import type { Commit } from "./commits.ts";

/** By path and line, how many copies a commit adds. The number is negative if it removes them. */
type Delta = Map<string, number>;

/** Returns for each commit whether later ones, alone or together, have the opposite of all its changes. */
export function markReverted(commits: readonly Pick<Commit, "changes">[]): boolean[] {
  const files = new Map<string, string>();
  const deltas = commits.map(({ changes }) => {
    const delta: Delta = new Map();
    for (const [path, file] of changes) {
      countLines(delta, path, files.get(path) ?? "", -1);
      files.set(path, file?.data.toString() ?? "");
      countLines(delta, path, files.get(path)!, 1);
    }
    return new Map([...delta].filter(([, count]) => count !== 0));
  });
  return deltas.map((delta, index) => delta.size > 0 && isUndone(delta, deltas.slice(index + 1)));
}

function isUndone(delta: Delta, later: readonly Delta[]): boolean {
  const remaining = new Map(delta);
  return later.some((next) => {
    for (const [line, count] of remaining) remaining.set(line, count + (next.get(line) ?? 0));
    return remaining.values().every((count) => count === 0) ||
      delta.entries().every(([line, count]) => next.get(line) === -count);
  });
}

function countLines(delta: Delta, path: string, text: string, sign: number): void {
  for (const line of text.split("\n")) delta.set(`${path}\n${line}`, (delta.get(`${path}\n${line}`) ?? 0) + sign);
}
