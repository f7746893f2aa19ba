/** Preserves the values that a chart generates on each render, such as passwords and certificates. @module */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { canonicalJson, equalJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { type LocatedObject, parseManifests } from "../common/documents.ts";
import type { HelmOutput } from "../engine/contract.ts";
import { GeneratedTexts } from "./generated_text.ts";
import { hookSlots } from "../annotations/hooks.ts";
import { TextIndex } from "../secrets/text_index.ts";

const MIN_CHECKSUM_LENGTH = 6;

export interface Sample extends Pick<HelmOutput, "generated" | "checksums"> {
  objects: readonly Unstructured[];
}

/** Returns the earlier version of an object, from a Render or from the cluster. */
export type EarlierObject = (object: Unstructured) => Promise<Unstructured | undefined>;

/** A field that differs between two renders of the same input. Secret data is decoded. */
interface GeneratedField {
  object: Unstructured;
  path: readonly string[];
  value: JsonValue;
  second: JsonValue | undefined;
  earlier: JsonValue | undefined;
  set(value: JsonValue): void;
}

/**
 * Replaces generated values with their earlier values. A field counts as generated if it differs between the two samples.
 * Fixed text around a generated value is updated, and a checksum changes if the object that it covers does.
 *
 * @returns the objects, and the fields that were preserved as a whole although they also contain fixed text
 */
export async function keepGenerated(
  first: Sample,
  second: Sample,
  findEarlier: EarlierObject,
): Promise<{ objects: Unstructured[]; frozen: string[]; hasEarlier: boolean }> {
  const objects = structuredClone(first.objects) as Unstructured[];
  const findSecond = createCounterpartFinder(second.objects);
  const earlier = new Map<Unstructured, Unstructured | undefined>();
  const fields: GeneratedField[] = [];
  for (const object of objects) {
    const other = findSecond(object);
    if (!other || equalJson(object, other)) continue;
    earlier.set(object, await findEarlier(object));
    for (const field of generatedFields(object, other, earlier.get(object))) fields.push(field);
  }
  const texts = new GeneratedTexts(first.generated);
  const secondTexts = new GeneratedTexts(second.generated);
  for (const { value, earlier } of fields) {
    if (typeof value === "string" && typeof earlier === "string") texts.learn(value, earlier);
  }
  const frozen = fields.filter((field) => !restoreField(field, texts, secondTexts))
    .map(({ object, path }) => `${object.kind} "${object.metadata.name}" ${path.join(".")}`);
  const findInput = createInputFinder(first.checksums);
  const candidates = [...earlier.keys()].filter(({ kind }) => kind === "Secret" || kind === "ConfigMap");
  const findCovered = createCoverageFinder(candidates);
  for (const field of fields) updateChecksum(field, findInput, findCovered, earlier);
  return { objects, frozen, hasEarlier: earlier.values().some(Boolean) };
}

/** Returns a function that finds the object with the same identity. Hooks with one name are matched by their phases. */
export function createCounterpartFinder(
  objects: readonly Unstructured[],
): (object: Unstructured) => Unstructured | undefined {
  const identity = (object: Unstructured): string => {
    const { apiVersion, kind, metadata: { namespace, name } } = object;
    return [parseApiVersion(apiVersion).group, kind, namespace, name, ...hookSlots(object)].join("/");
  };
  const byIdentity = new Map(objects.map((object) => [identity(object), object]));
  return (object) => byIdentity.get(identity(object));
}

function generatedFields(object: Unstructured, second: Unstructured, earlier?: Unstructured): GeneratedField[] {
  const fields: GeneratedField[] = [];
  const visit = (parent: JsonObject | JsonValue[], other: JsonValue, old: JsonValue | undefined, at: string[]) => {
    const findItem = Array.isArray(parent) && Array.isArray(old) && createItemMatcher(parent, other, old);
    for (const [key, value] of Object.entries(parent)) {
      const second = child(other, key);
      const path = [...at, key];
      if (equalJson(value, second)) continue;
      const earlier = findItem ? findItem(Number(key)) : Array.isArray(parent) ? undefined : child(old, key);
      if (typeof value === "object" && value !== null && second) visit(value, second, earlier, path);
      else fields.push({ object, path, value, second, earlier, set: (next) => void Reflect.set(parent, key, next) });
    }
  };
  visit(object as never, second as never, earlier as never, []);
  if (object.kind !== "Secret") return fields;
  const earlierData = earlier && decodeSecretData(earlier);
  return fields.map((field) => decodeSecretField(field, earlierData));
}

function child(parent: JsonValue | undefined, key: string): JsonValue | undefined {
  return parent && typeof parent === "object" && Object.hasOwn(parent, key) ? Reflect.get(parent, key) : undefined;
}

/** Matches a list item by name or by flag (`--token=`), and otherwise by its predecessor or its position. */
function createItemMatcher(
  list: JsonValue[],
  second: JsonValue,
  old: JsonValue[],
): (at: number) => JsonValue | undefined {
  const getKey = (item?: JsonValue) => typeof item === "string" ? /^[\w.-]+=/.exec(item)?.[0] : child(item, "name");
  const oldByKey = Map.groupBy(old, getKey);
  const counts = new Map<JsonValue | undefined, number>();
  // For each item, the number of earlier items with its key.
  const positions = list.map(getKey).map((key) => counts.set(key, (counts.get(key) ?? -1) + 1).get(key)!);
  let firstIndexes: Map<string, number> | undefined;
  return (at) => {
    const key = getKey(list[at]);
    if (key !== undefined && key === getKey(child(second, String(at)))) return oldByKey.get(key)?.[positions[at]!];
    if (at === 0 || equalJson(old[at - 1], list[at - 1])) return old[at];
    firstIndexes ??= new Map(old.map((item, i) => [canonicalJson(item), i] as const).reverse());
    return old[(firstIndexes.get(canonicalJson(list[at - 1])) ?? at - 1) + 1];
  };
}

/** A live Secret has only `data`, whichever field its manifest uses. Latin-1 preserves binary values. */
function decodeSecretField(field: GeneratedField, earlierData: JsonObject | undefined): GeneratedField {
  const [section, key] = field.path;
  if ((section !== "data" && section !== "stringData") || key === undefined) return field;
  const encoding = section === "data" ? "base64" : "utf8";
  const decode = (value: JsonValue | undefined) => Buffer.from(String(value ?? ""), encoding).toString("latin1");
  const value = decode(field.value);
  return {
    ...field,
    value,
    second: decode(field.second),
    earlier: child(earlierData, key),
    set: (next) => field.set(next === value ? field.value : Buffer.from(String(next), "latin1").toString(encoding)),
  };
}

function decodeSecretData({ data, stringData }: Unstructured): JsonObject {
  const decode = (map: unknown, encoding: "base64" | "utf8") =>
    Object.entries(isObject(map) ? map : {})
      .map(([key, value]) => [key, Buffer.from(String(value ?? ""), encoding).toString("latin1")]);
  return Object.fromEntries([...decode(data, "base64"), ...decode(stringData, "utf8")]);
}

/** @returns false if the earlier value had to be used as a whole although the field has fixed text that it lacks */
function restoreField(field: GeneratedField, texts: GeneratedTexts, secondTexts: GeneratedTexts): boolean {
  const { value, second, earlier } = field;
  if (earlier !== undefined) field.set(earlier);
  if (typeof value !== "string" || typeof second !== "string") return true;
  if (earlier !== undefined && typeof earlier !== "string") return true;
  const fixed = (parts: string[]) => parts.filter((_, at) => at % 2 === 0);
  const fixedParts = fixed(texts.split(value));
  const restored = texts.restore(value, earlier);
  const isSeparable = equalJson(fixedParts, fixed(secondTexts.split(second)));
  if (earlier === undefined || (isSeparable && restored.isComplete)) {
    field.set(restored.text);
    return true;
  }
  const secondLines = new Set(second.split("\n"));
  const expected = isSeparable ? fixedParts : value.split("\n").filter((line) => secondLines.has(line));
  return expected.every((text) => earlier.includes(text));
}

/** Returns a function that finds the hashed text for a value that contains a checksum or is its beginning. */
function createInputFinder(checksums: Sample["checksums"]): (value: string) => string | undefined {
  const sums = Object.keys(checksums);
  const index = new TextIndex(sums);
  const byStart = Map.groupBy(sums, (sum) => sum.slice(0, MIN_CHECKSUM_LENGTH));
  return (value) => {
    const started = byStart.get(value.slice(0, MIN_CHECKSUM_LENGTH))?.find((sum) => sum.startsWith(value));
    const sum = started ?? index.findIn(value)[0];
    return sum && checksums[sum];
  };
}

/**
 * A chart hashes a separate render of its template, with other generated values, so the checksum cannot be recomputed.
 * Instead, a new checksum is derived from the old one when the covered objects change.
 */
function updateChecksum(
  field: GeneratedField,
  findInput: (checksum: string) => string | undefined,
  findCovered: ReturnType<typeof createCoverageFinder>,
  earlier: ReadonlyMap<Unstructured, Unstructured | undefined>,
): void {
  const { value, object } = field;
  if (typeof value !== "string" || value.length < MIN_CHECKSUM_LENGTH || field.earlier === undefined) return;
  if (object.kind === "Secret" && field.path[0] !== "metadata") return;
  const input = findInput(value);
  if (input === undefined) return;
  const covered = findCovered(input, field);
  if (covered.every((one) => equalJson(getData(one), getData(earlier.get(one))))) return;
  const hash = createHash("sha512").update(canonicalJson([field.earlier, covered.map(getData)]));
  field.set(hash.digest("hex").slice(0, value.length));
}

/**
 * Returns a function that finds the other objects that a field's checksum covers. The checksum's input can be their
 * manifests, their data or an embedded file.
 */
function createCoverageFinder(
  objects: readonly Unstructured[],
): (input: string, field: GeneratedField) => Unstructured[] {
  const getKey = ({ kind, metadata }: Unstructured) => `${kind}/${metadata.name}`;
  const positions = Map.groupBy(objects.keys(), (i) => getKey(objects[i]!));
  return (input, { object, path }) => {
    const manifests: LocatedObject[] = [];
    parseManifests("", input, manifests, [], { notes: [] });
    const found = new Set(manifests.flatMap((manifest) => positions.get(getKey(manifest.object)) ?? []));
    const named = [...found].sort((a, b) => a - b).map((i) => objects[i]!).filter((other) => other !== object);
    // A hash outside of metadata, or the hash of a single word, may itself be a credential and must not change.
    if (named.length > 0 || !path.includes("metadata") || !/[\s:]/.test(input)) return named;
    const others = objects.filter((other) => other !== object);
    const keyed = others.filter((other) => Object.keys(getData(other)).every((key) => input.includes(key)));
    return keyed.length > 0 ? keyed : others;
  };
}

function getData(object: Unstructured | undefined): JsonObject {
  if (object?.kind === "Secret") return decodeSecretData(object);
  return { ...object?.data as JsonObject, ...object?.binaryData as JsonObject };
}
