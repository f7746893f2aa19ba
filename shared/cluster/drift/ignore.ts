import { type IgnoreRule, matchesLabels } from "../../api/mod.ts";
import { parsePattern, type Pattern } from "./path.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";

export type IgnoreRules = readonly IgnoreRule[];

interface ObjectName extends EntryKey {
  /** The labels in the manifest. If omitted, rules with a label selector do not match. */
  labels?: Record<string, string>;
}

export interface CompiledIgnore {
  /** Returns the ignored paths of an object. */
  for(object: ObjectName): Pattern[];
  /** Returns the field managers whose fields are ignored in an object. */
  managersFor(object: ObjectName): string[];
  /** An error message for each invalid path. Invalid paths have no effect. */
  readonly errors: readonly string[];
}

/** Compiles ignore rules without throwing. A selector field that is omitted or `*` matches every object. */
export function compileIgnore(rules: IgnoreRules): CompiledIgnore {
  const errors: string[] = [];
  const compiled = rules.map((rule) => ({
    rule,
    patterns: (rule.paths ?? []).flatMap((path) => {
      try {
        return [parsePattern(path)];
      } catch (error) {
        errors.push((error as Error).message);
        return [];
      }
    }),
  }));
  const matches = (selector: string | undefined, value: string) =>
    selector === undefined || selector === "*" || selector === value;
  const select = (object: ObjectName) =>
    compiled.filter(({ rule }) =>
      matches(rule.group, object.group) && matches(rule.kind, object.kind) &&
      matches(rule.namespace, object.namespace) && matches(rule.name, object.name) &&
      (!rule.labelSelector || object.labels && matchesLabels(rule.labelSelector, object.labels))
    );
  return {
    errors,
    managersFor: (object) => select(object).flatMap(({ rule }) => rule.fieldManagers ?? []),
    for: (object) => {
      const patterns = select(object).flatMap((c) => c.patterns);
      return object.kind === "Secret" && object.group === "" ? patterns.map(toStoredSecretPath) : patterns;
    },
  };
}

/** Rewrites a path under a Secret's `stringData` to `data`, where the API server stores the value. */
function toStoredSecretPath(pattern: Pattern): Pattern {
  const [first, ...rest] = pattern;
  return first && "name" in first && first.name === "stringData" ? [{ name: "data" }, ...rest] : pattern;
}
