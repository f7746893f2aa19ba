/** Converts the `directory` settings of an Application's source. @module */
import type { JsonObject } from "../../../base/json/mod.ts";
import type { Expand } from "./build_environment.ts";
import type { Fields } from "../../fields.ts";
import { compact, isSet } from "../values.ts";

const MAX_PATTERNS = 100;

/** Returns fields of the Release's `spec.render`. */
export function convertDirectory(directory: Fields, expand: Expand): JsonObject {
  const recurse = directory.boolean("recurse") ?? false;
  const include = convertPatterns(directory, "include", recurse);
  if (isSet(directory, "include") && include.length === 0) directory.fail("include", "matches no manifest");
  const exclude = convertPatterns(directory, "exclude", recurse);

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
  return compact({ recurse: recurse && undefined, include, exclude, jsonnet });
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
