/**
 * Finds live fields that make an otherwise valid manifest invalid. For example, `kubectl set env` gave a variable a
 * `value`, and the manifest gives it a `valueFrom`. Dry runs identify the fields, so this works for every kind and rule.
 *
 * @module
 */
import { advance, covers, formatPath, type Pattern, type Step } from "../../drift/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import type { StatusError, Unstructured } from "../../../kube/client/mod.ts";
import type { ForeignField, MergeResult } from "./merge.ts";

/** How far above an invalid field to search. Two levels lead from `ports[1].name` to the other ports. */
const MAX_LEVELS = 2;
/** Stored data is never removed to make a manifest fit. */
const PROTECTED_SECTIONS = ["metadata", "status", "data", "binaryData"];
const SIZE_LIMITS = ["FieldValueTooLong", "FieldValueTooMany"];

/** The merged object without the incompatible fields. */
interface Resolution {
  object: Unstructured;
  /** Paths of the removed fields. */
  removed: string[];
}

type Validate = (object: Unstructured) => Promise<boolean>;

/**
 * Removes a minimal set of foreign fields near the invalid ones, such that the target accepts the object.
 *
 * @param isValid sends a dry run
 * @returns undefined if there is no such set, which means that the manifest itself is invalid
 */
export async function removeIncompatibleFields(
  { object, foreign }: MergeResult,
  error: StatusError,
  ignore: readonly Pattern[],
  isValid: Validate,
): Promise<Resolution | undefined> {
  const causes = error.status.details?.causes ?? [];
  if (causes.some(({ reason = "" }) => SIZE_LIMITS.includes(reason))) return undefined;
  const invalid = causes.map(({ field = "" }) => field.split(/[.[\]]+/).filter(Boolean));
  const removable = foreign.filter((field) => isRemovable(field, ignore));
  let tried = 0;
  for (let level = 0; level <= MAX_LEVELS; level++) {
    const scopes = invalid.map((names) => names.slice(0, Math.max(0, names.length - level)));
    const suspects = removable.filter(({ path }) => scopes.some((scope) => overlaps(path, scope)));
    if (suspects.length === tried) continue;
    tried = suspects.length;
    if (!await isValid(withoutFields(object, suspects))) continue;
    const needed = await minimize(suspects, [], (fields) => isValid(withoutFields(object, fields)));
    return { object: withoutFields(object, needed), removed: needed.map(({ path }) => formatPath(path)) };
  }
  return undefined;
}

/** Finds a minimal subset of `suspects` by bisection. Removing them all, plus `removed`, must make the object valid. */
async function minimize(
  suspects: readonly ForeignField[],
  removed: readonly ForeignField[],
  suffices: (fields: readonly ForeignField[]) => Promise<boolean>,
): Promise<ForeignField[]> {
  if (await suffices(removed)) return [];
  if (suspects.length > 1) {
    const half = suspects.length >> 1;
    const rest = suspects.slice(half);
    const needed = await minimize(suspects.slice(0, half), [...removed, ...rest], suffices);
    return [...needed, ...await minimize(rest, [...removed, ...needed], suffices)];
  }
  const parts = splitField(suspects[0]!);
  if (parts.length < 2 || !await suffices([...removed, ...parts])) return [...suspects];
  return await minimize(parts, removed, suffices);
}

function splitField({ path, value }: ForeignField): ForeignField[] {
  if (Array.isArray(value)) return value.map((item, index) => ({ path: [...path, { index, item }], value: item }));
  return Object.entries(isObject(value) ? value : {}).map(([key, part]) => ({ path: [...path, { key }], value: part }));
}

function isRemovable({ path }: ForeignField, ignore: readonly Pattern[]): boolean {
  if (PROTECTED_SECTIONS.includes(stepName(path[0]!))) return false;
  return path.reduce((patterns, step) => covers(patterns) ? patterns : advance(patterns, step), ignore).length === 0;
}

/** Whether one path contains the other. Indexes are not compared, because the server may order items differently. */
function overlaps(path: readonly Step[], names: readonly string[]): boolean {
  return path.every((step, i) => i >= names.length || !("key" in step) || step.key === names[i]);
}

function withoutFields(object: Unstructured, fields: readonly ForeignField[]): Unstructured {
  const remove = (value: JsonValue, paths: readonly string[][]): JsonValue => {
    if (paths.length === 0) return value;
    const entries = Object.entries(value as JsonObject).flatMap(([name, child]): [string, JsonValue][] => {
      const below = paths.filter((path) => path[0] === name).map((path) => path.slice(1));
      return below.some((path) => path.length === 0) ? [] : [[name, remove(child, below)]];
    });
    return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
  };
  return remove(
    object as unknown as JsonObject,
    fields.map(({ path }) => path.map(stepName)),
  ) as unknown as Unstructured;
}

function stepName(step: Step): string {
  return "key" in step ? step.key : String(step.index);
}
