/** Finds the rules of a chart's values schemas that can tell a real value from its placeholder. @module */
import { canonicalJson, isObject } from "../../../../shared/base/json/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { tryParseDocuments } from "../../../../shared/base/yaml/mod.ts";

type Path = readonly string[];

/** A placeholder has the type of its value, so only these keywords can treat the two differently. */
const READS_VALUE = /^(pattern|format|(min|max)(Length|imum)|exclusiveM\w+|multipleOf|content\w+)$/;
/** These also read the values below an object or a list. */
const READS_TREE = /^(enum|const|uniqueItems)$/;
const CONDITIONS = ["anyOf", "oneOf", "not", "if", "then", "else"];
const WILDCARDS = ["items", "prefixItems", "additionalItems", "contains", "unevaluatedItems", "unevaluatedProperties"];

/** Returns a text for each rule and replaced value. Equal texts accept the same values. */
export function listConstraints(
  schemas: readonly string[],
  values: readonly unknown[],
  isReplaced: (text: string) => boolean,
): string[] {
  const listPaths = (value: unknown, path: Path): Path[] => {
    if (typeof value !== "object" || value === null) return isReplaced(`${value}`) ? [path] : [];
    return Object.entries(value).flatMap(([key, item]) => listPaths(item, [...path, key]));
  };
  const paths = values.flatMap((value) => listPaths(value, []));
  if (paths.length === 0) return [];
  return schemas.flatMap((text) => {
    const [root] = tryParseDocuments(text) ?? [];
    if (!root) return text;
    // The schema of a subchart describes the values below its name.
    return paths.flatMap((path) =>
      path.flatMap((_, start) =>
        findRules(root, path.slice(start))?.map((rule) => `${path} ${start} ${rule}`) ?? [`${path}`, text]
      )
    );
  });
}

/** Returns undefined if a rule has a condition or cannot be resolved, so that the whole schema counts. */
function findRules(root: unknown, path: Path): string[] | undefined {
  const rules: string[] = [];
  const followed = new Set<string>();
  let isOpaque = false;

  function visit(schema: unknown, depth: number, isConditional: boolean): void {
    if (Array.isArray(schema)) return schema.forEach((item) => visit(item, depth, isConditional));
    if (!isObject(schema)) return;
    const key = path[depth];
    for (const [keyword, value] of Object.entries(schema)) {
      if (READS_TREE.test(keyword) || (key === undefined && READS_VALUE.test(keyword))) {
        rules.push(canonicalJson([depth, keyword, value]));
        isOpaque ||= isConditional;
      } else if (/^\$(r|dynamicR|recursiveR)ef$/.test(keyword)) follow(`${value}`, depth, isConditional);
    }
    visit(schema.allOf, depth, isConditional);
    visit(CONDITIONS.map((keyword) => schema[keyword]), depth, true);
    visit(Object.values(schema.dependentSchemas ?? schema.dependencies ?? {}), depth, true);
    if (key === undefined) return;
    visit(getField(schema, "properties", key) ?? schema.additionalProperties, depth + 1, isConditional);
    visit(
      [WILDCARDS.map((keyword) => schema[keyword]), Object.values(schema.patternProperties ?? {})],
      depth + 1,
      true,
    );
  }

  function follow(ref: string, depth: number, isConditional: boolean): void {
    const id = `${ref} ${depth} ${isConditional}`;
    if (followed.has(id)) return;
    followed.add(id);
    const [document, ...keys] = ref.split("/");
    const schema = document === "#" ? getField(root, ...keys) : undefined;
    isOpaque ||= schema === undefined;
    visit(schema, depth, isConditional);
  }

  visit(root, 0, false);
  return isOpaque ? undefined : rules;
}
