/** Validates the expressions and items of a ReleaseSet, as far as that is possible without its Clusters. @module */
import { releaseSpec } from "../../../../shared/api/mod.ts";
import {
  checkExpressions,
  ExpressionError,
  hasSetExpression,
  usesExpressions,
} from "../../../../shared/api/releaseset/mod.ts";
import { compilePathPatterns, GlobError } from "../../../../shared/base/globs/mod.ts";
import { asArray, getObject, objectItems } from "../../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import { type FieldError, invalidOmitted } from "../../../generic/mod.ts";

const MAX_EXPRESSIONS = 2000;
const ENABLE = "set spec.variables, even to {}, to enable expressions";

/**
 * Sets `spec.variables` if every `${{ }}` reads the cluster. Other tools use the same syntax, and text that the stored
 * set treats as literal must stay so.
 */
export function enableExpressions(set: JsonObject, old: JsonObject = {}): void {
  const listLiterals = (spec: JsonObject): string[] =>
    usesExpressions(spec)
      ? []
      : listExpressions([spec["template"] ?? null, spec["overrides"] ?? null], "").flatMap(([, text]) =>
        text.split("${{").slice(1)
      );
  const spec = getObject(set, "spec");
  const literals = listLiterals(spec);
  if (literals.length === 0 || listLiterals(getObject(old, "spec")).length > 0) return;
  if (literals.every((text) => /^[^}]*(?<![\w.-])cluster[.[]/.test(text))) spec["variables"] = {};
}

export function checkSetExpressions(spec: JsonObject): FieldError[] {
  return usesExpressions(spec) ? [...checkSyntax(spec), ...checkItems(spec)] : checkLiterals(spec);
}

/** The schema cannot tell whether expressions are enabled, so it accepts them in any set. */
function checkLiterals(spec: JsonObject): FieldError[] {
  const template = getObject(spec, "template");
  const release = getObject(template, "spec");
  const unexpanded = new Set(listExpressions(release, "spec.template.spec").map(([field]) => field));
  const issues = unexpanded.size > 0 ? releaseSpec.safeParse(release).error?.issues ?? [] : [];
  const fields = issues.map(({ path }) =>
    path.reduce<string>(
      (field, key) => typeof key === "number" ? `${field}[${key}]` : `${field}.${String(key)}`,
      "spec.template.spec",
    )
  );
  return [
    ...new Set(fields.filter((field) => unexpanded.has(field))),
    ...listExpressions(getObject(template, "metadata")["labels"], "spec.template.metadata.labels").map(([field]) =>
      field
    ),
    ...objectItems(spec["overrides"]).flatMap((o, i) => o["variables"] ? `spec.overrides[${i}].variables` : []),
    ...objectItems(spec["overrides"]).flatMap((o, i) => o["items"] ? `spec.overrides[${i}].items` : []),
  ].map((field) => invalidOmitted(field, field.endsWith("].items") ? "requires spec.items" : ENABLE));
}

function checkSyntax(spec: JsonObject): FieldError[] {
  const strings = [
    ...["template", "overrides", "variables", "where"].flatMap((key) => listExpressions(spec[key], `spec.${key}`)),
    ...listExpressions(getObject(spec, "items")["name"], "spec.items.name"),
  ];
  if (strings.reduce((count, [, text]) => count + text.split("${{").length - 1, 0) > MAX_EXPRESSIONS) {
    return [invalidOmitted("spec", `must not have more than ${MAX_EXPRESSIONS} expressions`)];
  }
  return strings.flatMap(([field, text]) => catchError(field, () => checkExpressions(text, field)));
}

function checkItems(spec: JsonObject): FieldError[] {
  const items = getObject(spec, "items");
  const errors: FieldError[] = [];
  for (const [field, text] of [["spec.items.name", items["name"]], ["spec.where", spec["where"]]] as const) {
    if (typeof text === "string" && !hasSetExpression(text)) {
      errors.push(invalidOmitted(field, "must contain an expression in ${{ }}"));
    }
  }
  objectItems(items["list"]).forEach(({ name }, i) => {
    if (items["name"] !== undefined || (typeof name === "string" && /[a-z0-9]/i.test(name))) return;
    errors.push(
      invalidOmitted(`spec.items.list[${i}].name`, "must be a name such as web, unless spec.items.name is set"),
    );
  });
  for (const key of ["directories", "files", "exclude"]) {
    const field = `spec.items.git.${key}`;
    const patterns = asArray(getObject(items, "git")[key]).slice(0, 100).map(String);
    errors.push(...catchError(field, () => compilePathPatterns(patterns, field)));
  }
  return errors;
}

/** Returns the path and the text of each string that has an expression. */
function listExpressions(value: JsonValue | undefined, path: string): [string, string][] {
  if (Array.isArray(value)) return value.flatMap((item, i) => listExpressions(item, `${path}[${i}]`));
  if (isObject(value)) return Object.entries(value).flatMap(([key, item]) => listExpressions(item, `${path}.${key}`));
  return hasSetExpression(value) ? [[path, value]] : [];
}

function catchError(field: string, check: () => void): FieldError[] {
  try {
    check();
    return [];
  } catch (error) {
    if (!(error instanceof ExpressionError || error instanceof GlobError)) throw error;
    return [invalidOmitted(field, error instanceof ExpressionError ? error.problem : error.message)];
  }
}

/** Checks the expressions in all strings of a value without a schema. */
export function checkNestedExpressions(value: JsonValue, field: string): FieldError[] {
  if (typeof value === "string") return catchError(field, () => checkExpressions(value, field));
  if (Array.isArray(value)) return value.flatMap((item, i) => checkNestedExpressions(item, `${field}[${i}]`));
  return isObject(value)
    ? Object.entries(value).flatMap(([key, child]) => checkNestedExpressions(child, `${field}.${key}`))
    : [];
}
