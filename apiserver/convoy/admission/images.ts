/** Validates the combinations of fields in `spec.images`. Type errors are left to the schema. @module */
import { RE2JS } from "re2js";
import { hasSetExpression } from "../../../shared/api/releaseset/mod.ts";
import { getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { isValuePath } from "../../../shared/render/pipeline/mod.ts";
import type { FieldError } from "../../generic/mod.ts";

export function checkImage(value: JsonValue, path: string): FieldError[] {
  const image = path.startsWith("spec.template.") ? blankExpressions(value) : value;
  if (!isObject(image)) return [];
  const has = (field: string): boolean => image[field] !== undefined;
  return toErrors(path, [
    ["pattern", has("pattern") && has("tag") && "cannot be combined with tag: use order or semver instead of tag"],
    ["extract", has("extract") && !has("pattern") && "requires pattern: set it, or remove extract"],
    ["descending", image["descending"] === true && !has("order") && "requires order: set it, or remove descending"],
    ["replaces", /@|:[^/]*$/.test(getString(image, "replaces")) && "must be an image name without a tag or a digest"],
    ...checkPattern(getString(image, "pattern"), getString(image, "extract")),
    ...objectItems(image["assign"]).flatMap(checkAssignment),
  ]);
}

/** A ReleaseSet may set `render.substitute` in its overrides, so this applies only to a Release. */
export function checkImageVariables(spec: JsonValue, path: string): FieldError[] {
  if (!isObject(spec) || getObject(spec, "render")["substitute"] !== undefined) return [];
  const problems = objectItems(spec["images"]).flatMap((image, i) =>
    objectItems(image["assign"]).map(({ variable }, j): Problem => [
      `images[${i}].assign[${j}].variable`,
      variable !== undefined && "requires spec.render.substitute: set it, for example to {}",
    ])
  );
  return toErrors(path, problems);
}

/** The result of an expression is checked when the set writes the Release. */
function blankExpressions(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(blankExpressions);
  if (!isObject(value)) return hasSetExpression(value) ? "" : value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, blankExpressions(child)]));
}

/** A field, and why it is invalid if it is. */
type Problem = [string, string | false];

function checkPattern(pattern: string, extract: string): Problem[] {
  if (!pattern) return [];
  let expression: RE2JS;
  try {
    expression = RE2JS.compile(pattern);
  } catch (error) {
    return [["pattern", `must be a regular expression in RE2 syntax: ${(error as Error).message}`]];
  }
  const exists = (group: string): boolean =>
    /^\d+$/.test(group) ? Number(group) <= expression.groupCount() : Object.hasOwn(expression.namedGroups(), group);
  return [...extract.matchAll(/\$(?:\$|\{(\w+)\}|(\w+))/g)].map(([, braced, group = braced]) => [
    "extract",
    group !== undefined && !exists(group) &&
    `pattern has no group "${group}": use a capture group of the pattern, and if text follows its name, write the name as \${NAME}`,
  ]);
}

function checkAssignment(assignment: JsonObject, index: number): Problem[] {
  const value = getString(assignment, "value");
  const unknown = /(?<!\$)\{(?!(name|tag|digest)\})\w+\}/.exec(getString(assignment, "format"));
  return [
    [`assign[${index}].value`, value !== "" && !isValuePath(value) && "must be a path such as image.tag or a[0].image"],
    [`assign[${index}].format`, unknown !== null && `${unknown[0]} is unknown: use {name}, {tag} or {digest}`],
  ];
}

function toErrors(path: string, problems: readonly Problem[]): FieldError[] {
  return problems.flatMap(([field, cause]) =>
    cause ? { field: `${path}.${field}`, type: "FieldValueInvalid", message: `Invalid value: ${cause}` } : []
  );
}
