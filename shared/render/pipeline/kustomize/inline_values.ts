/** Merges the `valuesInline` of a kustomization's chart with its values file, by Kustomize's rules. @module */
import { asRecord } from "../../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import { parseDocuments, YamlError } from "../../../base/yaml/mod.ts";
import type { HelmValues } from "../engine/contract.ts";
import { findValuesProblem, ValuesSyntaxError } from "../helm/values_syntax.ts";
import { createProblem } from "../common/error.ts";

const EXPLICIT_NULL = /(?<=:[ \t]{1,80})(null|Null|NULL|~)(?=[ \t]{0,80}(\r?$|[,}#]))/gm;

/**
 * Returns the merged values as JSON. Lists are replaced, and a null in the values that take precedence removes the key.
 * @param prefersFile whether the file takes precedence, as with `valuesMerge: merge`
 * @throws RenderError if the file is invalid
 */
export function mergeInlineValues(file: HelmValues | undefined, inline: JsonObject, prefersFile: boolean): string {
  if (!file) return stringifyJson(inline);
  const values = parseValues(file.name, file.text);
  // Kustomize preserves `key: null` in the file but drops `key:`. A second parse tells the two apart.
  const marked = parseValues(file.name, file.text.replace(EXPLICIT_NULL, "true"));
  return stringifyJson(
    expandMergeKeys(prefersFile ? merge(inline, values, inline, true) : merge(values, inline, marked)),
  );
}

function parseValues(name: string, text: string): JsonObject {
  try {
    const parse = (version: "1.1" | "1.2") => parseDocuments(text, { duplicates: "report", version })[0]?.value ?? {};
    const value = withNumbersOf(parse("1.1"), parse("1.2"));
    if (isObject(value)) return value;
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
  }
  throw new ValuesSyntaxError([findValuesProblem(name, text) ?? createProblem(name, 0, "values must be a YAML map")]);
}

/** Kustomize reads `yes` as text like YAML 1.2, but `0644` as octal like YAML 1.1. */
function withNumbersOf(old: JsonValue | undefined, value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map((item, i) => withNumbersOf(Array.isArray(old) ? old[i] : old, item));
  if (!isObject(value)) return typeof old === "number" ? old : value;
  const convert = (
    [key, item]: [string, JsonValue],
  ) => [key, withNumbersOf(key === "<<" ? old : asRecord(old)[key], item)];
  return Object.fromEntries(Object.entries(value).map(convert));
}

function merge(base: JsonObject, patch: JsonObject, marked: JsonObject, keepsNulls = false): JsonObject {
  const entries = [...new Set([...Object.keys(base), ...Object.keys(patch)])].flatMap((key): [string, JsonValue][] => {
    const [old, value, mark] = [base, patch, marked].map((map) => Object.hasOwn(map, key) ? map[key] : undefined);
    if (value === null || (value === undefined && old === null && mark === null && !keepsNulls)) return [];
    const selected = value ?? old!;
    return [[key, isObject(selected) ? merge(asRecord(old), asRecord(value), asRecord(mark), keepsNulls) : selected]];
  });
  return Object.fromEntries(entries);
}

/** Kustomize merges `<<` like any other key, and resolves it afterwards. */
function expandMergeKeys(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(expandMergeKeys);
  if (!isObject(value)) return value;
  const { "<<": inherited, ...own } = Object.fromEntries(
    Object.entries(value).map(([k, v]) => [k, expandMergeKeys(v)]),
  );
  return Object.fromEntries([...[inherited].flat().reverse(), own].flatMap((map) => Object.entries(asRecord(map))));
}
