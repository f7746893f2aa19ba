/** Evaluates the patterns of a Git generator on a local copy of its repository. @module */
import { readdirSync } from "node:fs";
import { posix } from "node:path";
import { compilePathPatterns, GlobError } from "../../../../shared/base/globs/mod.ts";
import { isObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import { join } from "../../../../shared/base/paths/mod.ts";
import { describeReadError, readTextFileSync, TextError } from "../../../../shared/base/text/mod.ts";
import { parseYaml } from "../../../../shared/base/yaml/mod.ts";
import type { GitItems, SetContext } from "../../../../shared/convert/argocd/application_set/release_set/parameters.ts";
import { ConversionError } from "../../../../shared/convert/fields.ts";
import type { ArgoContext } from "../context.ts";

export function createMatchReader({ folders }: Pick<ArgoContext, "folders">): NonNullable<SetContext["readMatches"]> {
  return ({ repoURL, patterns }) => {
    const root = folders.find(repoURL, ".");
    if (!root) return undefined;
    const paths = listMatches(root, patterns);
    return { paths, contents: patterns.files && paths.map((path) => readContent(root, path)) };
  };
}

/** Returns the paths below `root` that the patterns select. */
export function listMatches(root: string, { directories, files, exclude = [] }: GitItems["patterns"]): string[] {
  try {
    const isIncluded = compilePathPatterns(files ?? directories!, "path");
    const isExcluded = compilePathPatterns(exclude, "path");
    return listTree(root).filter(({ path, isFolder }) =>
      (files ? !isFolder : isFolder && !/(^|\/)\./.test(path)) && isIncluded(path) && !isExcluded(path)
    ).map(({ path }) => path).sort();
  } catch (error) {
    throw error instanceof GlobError ? new ConversionError(error.message) : error;
  }
}

const trees = new Map<string, { path: string; isFolder: boolean }[]>();

function listTree(root: string): { path: string; isFolder: boolean }[] {
  const walk = (folder: string): { path: string; isFolder: boolean }[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = posix.join(folder, entry.name);
      if (entry.isFile()) return [{ path, isFolder: false }];
      return entry.isDirectory() && entry.name !== ".git" ? [{ path, isFolder: true }, ...walk(path)] : [];
    });
  try {
    if (!trees.has(root)) trees.set(root, walk(""));
  } catch (error) {
    throw new ConversionError(`cannot list the repository: ${(error as Error).message}`);
  }
  return trees.get(root)!;
}

function readContent(root: string, path: string): JsonValue {
  try {
    const value = parseYaml(readTextFileSync(join(root, path)), { duplicates: "report" }).value ?? {};
    if ([value].flat().every(isObject)) return value;
  } catch (error) {
    if (error instanceof TextError) throw new ConversionError(`${path}: ${describeReadError(error)}`);
    // The parser's message can quote the file.
  }
  throw new ConversionError(`${path} is not a YAML map or a list of maps`);
}
