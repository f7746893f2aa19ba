/** Preserves the values that a chart generates on each render, such as passwords and certificates. @module */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { canonicalJson, equalJson, isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { type LocatedObject, parseManifests } from "../common/documents.ts";
import type { GeneratedValue, HelmOutput } from "../engine/contract.ts";
import { findGeneratedWords, GeneratedTexts } from "./generated_text.ts";
import { haveOtherCertificates } from "./renewed_values.ts";
import { type ClusterValue, identifySecret, locateValue } from "../secrets/cluster_values.ts";
import { hookSlots } from "../annotations/hooks.ts";
import { TextIndex } from "../secrets/text_index.ts";

const MIN_CHECKSUM_LENGTH = 6;

export interface Sample extends Pick<HelmOutput, "generated" | "checksums"> {
  objects: readonly Unstructured[];
}

/**
 * Returns the earlier version of an object, from a Render or from the cluster. A Secret may have the extra field
 * `lastData`, whose entries override those of `data`. It holds generated values in base64, including those that a
 * commit has since removed or replaced.
 */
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

interface KeepOptions {
  /**
   * If true, a generated value keeps its earlier value only if it is in a Secret. Its checksums, and its copies in
   * other objects, are kept too. All other generated values are new.
   */
  isLimitedToSecrets?: boolean;
  /** Selects further fields to keep when `isLimitedToSecrets` is set. */
  isAlsoKept?(object: Unstructured, value: JsonValue): boolean;
  /**
   * Renders the chart again with the same inputs, but overrides generator functions such as `randAlphaNum`. For each
   * generator call, `replace` receives the value from the first render and returns the value to use.
   */
  replay?(replace: (generated: GeneratedValue) => JsonValue): Promise<readonly Unstructured[] | undefined>;
}

/** A key of a Secret that has a generated value. */
export interface GeneratedKey {
  value: ClusterValue;
  hasEarlier: boolean;
}

export interface Preserved {
  objects: Unstructured[];
  /**
   * The fields that keep their whole earlier value, because the generated part could not be replaced alone. If the
   * chart changes the fixed text around that part, the change is not deployed.
   */
  frozen: string[];
  keys: GeneratedKey[];
  hasEarlier: boolean;
  /**
   * Whether each generated field has a usable earlier value. An earlier certificate is unusable if, for example, the
   * chart now requests other host names.
   */
  isComplete: boolean;
}

/**
 * Replaces generated values with their earlier values. A field counts as generated if it differs between the two samples.
 * Fixed text around a generated value is updated, and a checksum changes if the object that it covers does.
 */
export async function keepGenerated(
  first: Sample,
  second: Sample,
  findEarlier: EarlierObject,
  { isLimitedToSecrets = false, isAlsoKept, replay }: KeepOptions = {},
): Promise<Preserved> {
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
  const secrets = fields.filter(isSecretData);
  const [texts, secondTexts] = indexTexts(first, second, secrets);
  const findInput = createInputFinder(first.checksums);
  const isChecksum = createChecksumTest(first.generated, secrets, findInput);
  const { kept = [], fresh = [] } = Object.groupBy(
    fields,
    (field) =>
      field.earlier !== undefined && !isOfOtherUser(field) &&
        (!isLimitedToSecrets || isSecretData(field) || isChecksum(field) || isAlsoKept?.(field.object, field.value))
        ? "kept"
        : "fresh",
  );
  for (const { value, earlier } of kept) {
    if (typeof value === "string" && typeof earlier === "string") texts.learn(value, earlier);
  }
  // Render the chart again, with its generator functions returning the earlier values. Only the templates know what
  // else they derive from those values, such as a hash or a nested encoding.
  const isReplayed = (fresh.length > 0 || objects.some((object) => !findSecond(object))) &&
    first.generated.some(({ value }) => texts.recall(value) !== undefined);
  const findReplayed = createCounterpartFinder(
    isReplayed && await replay?.(({ value }) => texts.recall(value) ?? value) || [],
  );
  for (const [object, own] of Map.groupBy(fresh, ({ object }) => object)) {
    const changed = generatedFields(object, findReplayed(object) ?? object);
    const derived = new Map(changed.map(({ path, second }) => [canonicalJson(path), second]));
    for (const { path, value, set } of own) {
      const next = derived.get(canonicalJson(path)) ?? value;
      set(typeof next === "string" ? texts.restore(next, undefined).text : next);
    }
  }
  const frozen = kept.filter((field) => !restoreField(field, texts, secondTexts))
    .map(({ object, path }) => `${object.kind} "${object.metadata.name}" ${path.join(".")}`);
  const findCovered = createCoverageFinder(objects.filter(isConfig), [...earlier.keys()].filter(isConfig));
  const readEarlier: EarlierObject = async (object) => earlier.get(object) ?? await findEarlier(object);
  for (const field of kept) await updateChecksum(field, findInput, findCovered, readEarlier);
  return {
    // An object with a random name may contain a value that must be kept, such as a password. Its earlier version
    // cannot be found by name. So take the object from the render that reused the earlier values.
    objects: objects.map((object) => !findSecond(object) && findReplayed(object) || object),
    frozen,
    keys: secrets.map(({ object, path: [, key], value, earlier }) => ({
      value: locateValue(identifySecret(object), key!, `${decodeSecretData(object)[key!]}`, texts.split(`${value}`)),
      hasEarlier: earlier !== undefined,
    })),
    hasEarlier: earlier.values().some(Boolean),
    isComplete: fresh.length === 0 &&
      !secrets.some(({ value, earlier }) => haveOtherCertificates(`${value}`, `${earlier}`)),
  };
}

/**
 * Keeps the deployed checksum annotations of the Secrets that the chart reads with `lookup`, if the Secrets' data is
 * unchanged.
 *
 * During an install, `lookup` finds nothing, so the chart generates one password for the Secret and a different one
 * when it computes the checksum. In the first upgrade, `lookup` finds the Secret, so the checksum would change and
 * needlessly restart the workloads.
 *
 * @param renderInstall renders the chart as if those Secrets were missing
 */
export async function keepInstallChecksums(
  rendered: readonly Unstructured[],
  deployed: readonly Unstructured[],
  lookedUp: (object: Unstructured) => boolean,
  renderInstall: () => Promise<Pick<Sample, "objects" | "checksums"> | undefined>,
): Promise<readonly Unstructured[]> {
  const findDeployed = createCounterpartFinder(deployed);
  const isHash = (value: JsonValue | undefined): boolean => typeof value === "string" && /^[0-9a-f]{8,}$/.test(value);
  const objects = structuredClone(rendered) as Unstructured[];
  const changed = objects.filter(({ spec }) => spec).flatMap((object) =>
    generatedFields(object, findDeployed(object) ?? object)
  )
    .filter(({ value, second }) => isHash(value) && isHash(second));
  const install = changed.length > 0 && await renderInstall();
  if (!install) return rendered;
  const findInstalled = createCounterpartFinder(install.objects);
  const findInput = createInputFinder(install.checksums);
  const secrets = objects.filter(lookedUp);
  const findCovered = createCoverageFinder(objects.filter(isConfig), secrets);
  for (const field of changed) {
    const checksum = field.path.reduce(child, findInstalled(field.object) as never as JsonValue | undefined);
    const input = checksum !== field.value && typeof checksum === "string" ? findInput(checksum) : undefined;
    const covered = input === undefined ? [] : findCovered(input, field);
    if (covered.some(lookedUp) && covered.every((one) => equalJson(getData(one), getData(findDeployed(one))))) {
      field.set(field.second!);
    }
  }
  return objects;
}

function isSecretData({ object, path: [section, key] }: GeneratedField): boolean {
  return object.kind === "Secret" && (section === "data" || section === "stringData") && key !== undefined;
}

function isConfig({ kind }: Unstructured): boolean {
  return kind === "Secret" || kind === "ConfigMap";
}

/** Whether the new and the earlier value are `htpasswd` results (`USER:HASH`) for different users. */
function isOfOtherUser({ value, earlier }: GeneratedField): boolean {
  const [user, earlierUser] = [value, earlier].map((text) => /^([^:\n]*):\$2a\$\S+$/.exec(`${text}`)?.[1]);
  return user !== undefined && earlierUser !== undefined && user !== earlierUser;
}

/**
 * Returns one index of generated values for each of the two renders. A template can transform such a value, for example
 * by encoding it, before writing it to a Secret. The index then includes the transformed value too.
 */
function indexTexts(
  first: Sample,
  second: Sample,
  secrets: readonly GeneratedField[],
): [GeneratedTexts, GeneratedTexts] {
  const texts = new GeneratedTexts(first.generated);
  const secondTexts = new GeneratedTexts(second.generated);
  const words = secrets.filter((field) => first.generated.length > 0 && !isSeparable(field, texts, secondTexts))
    .flatMap(({ value, second }) => findGeneratedWords(`${value}`, `${second}`));
  return words.length === 0 ? [texts, secondTexts] : [
    new GeneratedTexts([...first.generated, ...words.map(([word]) => word)]),
    new GeneratedTexts([...second.generated, ...words.map(([, word]) => word)]),
  ];
}

/**
 * Whether the field has the same text in both renders once the known generated values are removed. If so, its fixed
 * text can be told apart from its generated values.
 */
function isSeparable({ value, second }: GeneratedField, texts: GeneratedTexts, secondTexts: GeneratedTexts): boolean {
  return equalJson(selectFixed(texts.split(`${value}`)), selectFixed(secondTexts.split(`${second}`)));
}

function selectFixed(parts: readonly string[]): string[] {
  return parts.filter((_, at) => at % 2 === 0);
}

/**
 * Returns a function that tells whether a field is the checksum of a Secret.
 *
 * To compute a checksum, a chart renders the Secret a second time, with new random values. The hashed text therefore
 * does not match the Secret. So if the chart generates Secret data, the function accepts every hash that the chart has
 * computed, except for two kinds that are meant to change in each render:
 * - the hash of a time
 * - the hash of a random value that no Secret uses, as in `randAlphaNum 5 | sha256sum`
 */
function createChecksumTest(
  generated: readonly GeneratedValue[],
  secrets: readonly GeneratedField[],
  findInput: (checksum: string) => string | undefined,
): (field: GeneratedField) => boolean {
  const data = secrets.map(({ value }) => value).join("\n");
  const calls = new Map(generated.map(({ call, value }) => [value, call]));
  const isInSecret = (call: string): boolean =>
    generated.some((one) => one.call === call && data.includes(`${one.value}`));
  return ({ value }) => {
    const input = typeof value === "string" && /^\S+$/.test(value) ? findInput(value) : undefined;
    if (input === undefined || secrets.length === 0) return false;
    return calls.has(input) ? isInSecret(calls.get(input)!) : !/^\d{4}-\d\d-\d\d \d\d:/.test(input);
  };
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
  const earlierData = earlier &&
    { ...decodeSecretData(earlier), ...decodeSecretData({ data: earlier.lastData }) };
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
  if (!isSecretData(field)) return field;
  const [section, key = ""] = field.path;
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

function decodeSecretData({ data, stringData }: Record<string, unknown>): JsonObject {
  const decode = (map: unknown, encoding: "base64" | "utf8") =>
    Object.entries(isObject(map) ? map : {})
      .map(([key, value]) => [key, Buffer.from(String(value ?? ""), encoding).toString("latin1")]);
  return Object.fromEntries([...decode(data, "base64"), ...decode(stringData, "utf8")]);
}

/** @returns false if the earlier value had to be used as a whole although the field has fixed text that it lacks */
function restoreField(field: GeneratedField, texts: GeneratedTexts, secondTexts: GeneratedTexts): boolean {
  const { value, second, earlier } = field;
  field.set(earlier!);
  if (typeof value !== "string" || typeof second !== "string" || typeof earlier !== "string") return true;
  const restored = texts.restore(value, earlier);
  const isLocated = isSeparable(field, texts, secondTexts);
  if (isLocated && restored.isComplete) {
    field.set(restored.text);
    return true;
  }
  const secondLines = new Set(second.split("\n"));
  const expected = isLocated
    ? selectFixed(texts.split(value))
    : value.split("\n").filter((line) => secondLines.has(line));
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
async function updateChecksum(
  field: GeneratedField,
  findInput: (checksum: string) => string | undefined,
  findCovered: ReturnType<typeof createCoverageFinder>,
  findEarlier: EarlierObject,
): Promise<void> {
  const { value, object } = field;
  if (typeof value !== "string" || value.length < MIN_CHECKSUM_LENGTH) return;
  if (object.kind === "Secret" && field.path[0] !== "metadata") return;
  const input = findInput(value);
  if (input === undefined) return;
  const covered = findCovered(input, field);
  const earlier = await Promise.all(covered.map(findEarlier));
  if (equalJson(covered.map(getData), earlier.map(getData))) return;
  const hash = createHash("sha512").update(canonicalJson([field.earlier, covered.map(getData)]));
  field.set(hash.digest("hex").slice(0, value.length));
}

/**
 * Returns a function that finds the objects that a checksum field covers. The function's argument `input` is the hashed
 * text: the objects' manifests, their data, or a file that is embedded in them. The result never includes the object
 * that holds the checksum.
 *
 * @param generating the objects that contain generated values, such as random passwords
 */
function createCoverageFinder(
  objects: readonly Unstructured[],
  generating: readonly Unstructured[],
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
    const others = generating.filter((other) => other !== object);
    const keyed = others.filter((other) => Object.keys(getData(other)).every((key) => input.includes(key)));
    return keyed.length > 0 ? keyed : others;
  };
}

function getData(object: Unstructured | undefined): JsonObject {
  if (object?.kind === "Secret") return decodeSecretData(object);
  return { ...object?.data as JsonObject, ...object?.binaryData as JsonObject };
}
