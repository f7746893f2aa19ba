/** Converts the `directory` settings of an Application's source. @module */
import { readdirSync } from "node:fs";
import { join, relative } from "../../../base/paths/mod.ts";
import { compileGlobs, GlobError } from "../../../base/globs/mod.ts";
import type { JsonObject } from "../../../base/json/mod.ts";
import { readFileStart } from "../../../base/text/mod.ts";
import type { Expand } from "./build_environment.ts";
import type { Fields } from "../../fields.ts";
import { compact, isSet } from "../values.ts";
import { isFile, readYamlMap } from "../local_files.ts";

const MANIFEST = /\.(ya?ml|json|jsonnet)$/;
const MAX_PATTERNS = 100;

/** Returns fields of the Release's `spec.render`. `folder` is the local copy of the source path, if there is one. */
export function convertDirectory(directory: Fields, folder: string | undefined, expand: Expand): JsonObject {
  const recurse = directory.boolean("recurse") ?? false;
  const include = convertPatterns(directory, "include", recurse);
  if (isSet(directory, "include") && include.length === 0) directory.fail("include", "matches no manifest");
  const exclude = convertPatterns(directory, "exclude", recurse);
  const files = folder === undefined
    ? []
    : listManifests(directory, folder, include, recurse ? exclude : [...exclude, "/*/"]);
  const skipped = files.filter((file) => isSkipped(join(folder!, file)));
  exclude.push(...skipped.map((file) => `/${file.replace(/[*?[\\]/g, "\\$&")}`));

  const settings = directory.at("jsonnet");
  const variables = (key: string): JsonObject[] =>
    settings.items(key).map((variable) =>
      compact({
        name: variable.string("name"),
        value: expand(variable.at("value")),
        code: variable.boolean("code") || undefined,
      })
    );
  const jsonnet = compact({
    externalVariables: variables("extVars"),
    topLevelArguments: variables("tlas"),
    libraries: settings.strings("libs"),
  });
  const usesJsonnet = folder === undefined || isSet(directory, "jsonnet") || files.some((f) => f.endsWith(".jsonnet"));
  return { ...compact({ recurse: recurse && undefined, include, exclude }), ...(usesJsonnet ? { jsonnet } : {}) };
}

/** Translates Argo CD's pattern, which matches a file's entire path, has `{a,b}`, and whose `*` also matches `/`. */
function convertPatterns(directory: Fields, key: string, recurse: boolean): string[] {
  const expandFirst = (patterns: string[], token: RegExp, choices: (match: string) => string[]): string[] => {
    if (patterns.length > MAX_PATTERNS) directory.fail(key, "has too many alternatives: simplify the pattern");
    if (!patterns.some((pattern) => token.test(pattern))) return patterns;
    const expanded = patterns.flatMap((pattern) => {
      const match = token.exec(pattern)?.[0];
      return match ? choices(match).map((choice) => pattern.replace(token, () => choice)) : [pattern];
    });
    return expandFirst(expanded, token, choices);
  };
  const text = directory.string(key);
  const alternatives = expandFirst(text ? [text] : [], /\{[^{}]*\}/, (group) => group.slice(1, -1).split(","))
    // The others match no manifest in Argo CD, but could match a directory in Convoy.
    .filter((pattern) => !/^\.?\//.test(pattern) && /([*?\]]|ya?ml|json|jsonnet)$/.test(pattern))
    .map((pattern) => pattern.replace(/\*+/g, "*"));
  if (!recurse) return alternatives.map((pattern) => `/${pattern}`);
  // NUL marks a star that is yet to be translated. A final star already matches the contents of a directory.
  const marked = alternatives.map((pattern) =>
    `/${pattern}`.replace(/\*(?!$)/g, "\0").replaceAll("/\0/", "/*/**/").replaceAll("/\0", "/**/*")
  );
  return expandFirst(marked, /\0/, () => ["*", "*/**/*"]);
}

function listManifests(directory: Fields, folder: string, include: string[], exclude: string[]): string[] {
  try {
    const isSelected = compileGlobs(directory.path, include, exclude);
    const list = (path: string): string[] =>
      readdirSync(path, { withFileTypes: true }).flatMap((entry) => {
        const child = join(path, entry.name);
        const name = relative(folder, child);
        if (entry.isDirectory()) return entry.name !== ".git" && isSelected.mayMatchUnder(name) ? list(child) : [];
        return MANIFEST.test(name) && isSelected(name) && isFile(child) ? [name] : [];
      });
    return list(folder).sort();
  } catch (error) {
    if (error instanceof GlobError) directory.fail("", error.message);
    throw error;
  }
}

/** Whether Argo CD skips a file that Convoy would read: one with the skip marker, or YAML that is not a manifest. */
function isSkipped(path: string): boolean {
  const text = readFileStart(path).toString("utf8");
  if (text.includes("+argocd:skip-file-rendering")) return true;
  if (!/\.ya?ml$/.test(path) || text.includes("\0") || !/^\s*[^#\s]/m.test(text)) return false;
  return !["apiVersion:", "kind:", "metadata:"].every((word) => text.includes(word)) && !readYamlMap(path)?.kind;
}
