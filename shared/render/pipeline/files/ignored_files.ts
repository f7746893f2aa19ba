/** Hides files from a render, as a `.sourceignore` does in Flux. @module */
import { LRUCache } from "lru-cache";
import { unlessThrown } from "../../../base/errors/mod.ts";
import { compileGlobs, GlobError } from "../../../base/globs/mod.ts";
import type { SourceFiles } from "./source_files.ts";

/** Many Releases have the same rules, and ask about the same paths at every commit. */
const filters = new LRUCache<string, (path: string) => boolean>({ max: 32 });

/** Returns whether a path is included. The last matching rule decides, and an invalid one matches nothing. */
function compileIgnoreRules(rules: readonly string[]): (path: string) => boolean {
  const key = rules.join("\n");
  const known = filters.get(key);
  if (known) return known;
  const compiled = rules.map((rule) => ({
    includes: rule.startsWith("!"),
    matches: unlessThrown(GlobError, () => compileGlobs("", [rule.replace(/^!/, "")])),
  }));
  const results = new LRUCache<string, boolean>({
    max: 20_000,
    memoMethod: (path) => compiled.findLast(({ matches }) => matches?.(path))?.includes ?? true,
  });
  const isIncluded = (path: string): boolean => results.memo(path);
  filters.set(key, isIncluded);
  return isIncluded;
}

/**
 * Applies `render.ignore`. A folder whose files are all hidden still exists.
 * @param root the folder that the rules are relative to
 */
export function withoutIgnored(files: SourceFiles, rules: readonly string[] = [], root = ""): SourceFiles {
  if (rules.length === 0) return files;
  const filter = compileIgnoreRules(rules);
  const isIncluded = root
    ? (path: string) => !path.startsWith(`${root}/`) || filter(path.slice(root.length + 1))
    : filter;
  return {
    file(path) {
      const file = files.file(path);
      return file && isIncluded(path) ? file : undefined;
    },
    isFolder: (path) => files.isFolder(path),
    listFiles: (path, hint) => files.listFiles(path, hint).filter((file) => isIncluded(file.path)),
  };
}
