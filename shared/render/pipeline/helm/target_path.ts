/** Turns `valuesFrom` entries with a `targetPath` into values documents. Paths and types are those of `helm --set`. @module */
import { isObject, type JsonObject, type JsonValue, setKey, stringifyJson } from "../../../base/json/mod.ts";
import { createFileError } from "../common/error.ts";
import type { ChartValues } from "../secrets/secret_texts.ts";
import { parseSetValue, removeEscapes } from "../common/set_value.ts";
import { tryParseDocuments } from "../../../base/yaml/mod.ts";

type Step = string | number;

/** One key, in which a backslash escapes the next character, and its list indexes. */
const SEGMENT = /((?:[^\\.[=,]|\\.)+)((?:\[\d{1,4}\])*)(?:\.(?!$)|$)/gsy;

/**
 * Returns the values documents in the order in which Helm merges them. An entry with a `targetPath` becomes a document
 * that sets one value.
 *
 * The order gives the results of Flux, which applies the entries in order and merges `inline` last. However, Flux sets
 * a `targetPath` in a result that shares lists and unmerged maps with `inline`, so a value in those becomes part of it.
 * @throws RenderError
 */
export function resolveTargetPaths(entries: readonly ChartValues[], inline: ChartValues | undefined): ChartValues[] {
  const ordered: ChartValues[] = [];
  const last = inline ? [inline] : [];
  let isFirst = true;
  for (const entry of entries) {
    const { targetPath, name, text } = entry;
    if (!targetPath) {
      ordered.push(entry);
      continue;
    }
    const path = parsePath(targetPath, name);
    const listAt = path.findIndex((step) => typeof step === "number");
    // Helm replaces a list as a whole, so the document repeats the list's other items.
    const keys = listAt < 0 ? path : path.slice(0, listAt);
    const list = listAt < 0 ? undefined : findLast([...ordered, ...last], keys);
    const value = withValue(list, path.slice(keys.length), parseSetValue(text));
    const inlineList = listAt < 0 ? undefined : findLast(last, keys);
    const isInList = Array.isArray(inlineList) && Number(path[listAt]) < inlineList.length;
    const isInMap = isFirst && keys.slice(1).map((_, i) => keys.slice(0, i + 1))
      .some((parent) => isObject(findLast(last, parent)) && !isObject(findLast(ordered, parent)));
    (isInList || isInMap ? last : ordered).push({ name, text: stringifyJson(withValue(undefined, keys, value)) });
    isFirst = false;
  }
  return [...ordered, ...last];
}

/** Returns a document that sets one value on top of `documents`. @throws RenderError for an invalid path */
export function overrideValue(
  documents: readonly ChartValues[],
  targetPath: string,
  item: JsonValue,
  name: string,
): ChartValues {
  const path = parsePath(targetPath, name);
  const listAt = path.findIndex((step) => typeof step === "number");
  const keys = listAt < 0 ? path : path.slice(0, listAt);
  const value = withValue(listAt < 0 ? undefined : findLast(documents, keys), path.slice(keys.length), item);
  return { name, text: stringifyJson(withValue(undefined, keys, value)) };
}

/** Whether the text is a path such as `image.tag` or `sidecars[0].image`. */
export function isValuePath(text: string): boolean {
  return Boolean(tryParsePath(text)?.length);
}

/** Whether `values` has a value at a `targetPath`, or a list on the way to it. False for an invalid path. */
export function overlapsTargetPath(values: JsonValue | undefined, targetPath: string): boolean {
  const path = tryParsePath(targetPath) ?? [];
  const listAt = path.findIndex((step) => typeof step === "number");
  return path.length > 0 && readValue(values, listAt < 0 ? path : path.slice(0, listAt)) !== undefined;
}

function parsePath(targetPath: string, name: string): Step[] {
  const path = tryParsePath(targetPath);
  if (path) return path;
  throw createFileError(name, `the targetPath "${targetPath}" is invalid: write it like db.password or hosts[0].name`);
}

function tryParsePath(targetPath: string): Step[] | undefined {
  const segments = [...targetPath.matchAll(SEGMENT)];
  if (segments.map(([text]) => text).join("") !== targetPath) return undefined;
  return segments.flatMap(([, key, indexes]) => [removeEscapes(key!), ...(indexes!.match(/\d+/g) ?? []).map(Number)]);
}

/** Returns the value at `keys` in the last document that sets it. */
function findLast(documents: readonly ChartValues[], keys: readonly Step[]): JsonValue | undefined {
  // Helm reports an invalid document.
  return documents.flatMap(({ text }) => tryParseDocuments(text) ?? []).map((root) => readValue(root, keys))
    .findLast((value) => value !== undefined);
}

function readValue(root: JsonValue | undefined, keys: readonly Step[]): JsonValue | undefined {
  return keys.reduce((value, key) => isObject(value) && Object.hasOwn(value, key) ? value[key] : undefined, root);
}

function withValue(root: JsonValue | undefined, [step, ...rest]: readonly Step[], value: JsonValue): JsonValue {
  if (step === undefined) return value;
  if (typeof step === "number") {
    const list = Array.isArray(root) ? [...root] : [];
    list[step] = withValue(list[step], rest, value);
    return Array.from(list, (item) => item ?? null);
  }
  const map: JsonObject = isObject(root) ? { ...root } : {};
  setKey(map, step, withValue(Object.hasOwn(map, step) ? map[step] : undefined, rest, value));
  return map;
}
