/**
 * Keeps confidential values out of the spec of a "root", the Release that follows an Argo CD or Flux repository.
 * Everyone who can read Releases sees that spec, and it has copies of objects from the cluster, such as the top
 * Application. If a value in them, such as a Helm value, does not occur in Git, it may be confidential. This module
 * "hides" such a value: it moves the value to a Secret, and leaves a reference such as `convoy_private_…` in its place.
 * @module
 */
import {
  type ConvertSettings,
  ENTRY_JSON_PREFIX,
  ENTRY_NUMBER_PREFIX,
  ENTRY_VALUE_PREFIX,
  type EntryReferences,
  formatOrigin,
  getEntryValueKey,
  hasEntryValue,
} from "../../api/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { tryParseDocuments } from "../../base/yaml/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { replaceEntryValues } from "../../render/pipeline/mod.ts";
import { getId } from "../collector.ts";
import type { OutputObject } from "../conversion.ts";
import { getReleaseSpec, isRelease, readOrigin } from "./assemble.ts";
import { findComputedFields } from "./computed_values.ts";
import { containsText, listSettings, listTexts, replaceTexts } from "./entry_texts.ts";

export interface Repository {
  /** Returns the `texts` that occur in at least one file of the repository. */
  findTexts(texts: readonly string[]): Promise<string[]>;
  /** Converts the repository with these settings, and returns the resulting Releases and sources. */
  convert(settings: ConvertSettings): Promise<OutputObject[]>;
}

export interface EntryValues {
  settings: ConvertSettings;
  /** The data for the Secret that stores the hidden values. */
  values: Record<string, string>;
  /**
   * The fields that keep a possibly confidential value as plain text in `settings`. Moving such a value to the Secret
   * would change the converted Releases.
   */
  readable: string[];
  /** The fields whose value was moved to the Secret even though that changes the converted Releases. */
  lacking?: string[];
}

type Split = Pick<EntryValues, "settings" | "values">;

/**
 * Hides the possibly confidential values in `settings`, which entry_texts.ts calls "texts". Returns the settings with
 * references in their place, and the data for the Secret.
 *
 * A text stays readable if it is public anyway: it occurs in the repository, or in an ordinary setting of an
 * application, such as a name, a namespace or a URL.
 * @param live the Argo CD or Flux objects on the cluster
 * @param open opens the repository. If it returns undefined, the repository is assumed to contain none of the texts
 * @param mustMatch if true, a text also stays readable if hiding it would change a converted Release. This rule always
 * applies to numbers
 * @param salt if set, a reference's ID comes from the salt and the text. By default, it comes from the text's location
 */
export async function extractEntryValues(
  settings: ConvertSettings,
  live: readonly JsonObject[],
  open: () => Promise<Repository | undefined>,
  mustMatch = false,
  salt?: string,
): Promise<EntryValues> {
  const hidden = new Set(listTexts(settings).values().filter((text) => !hasEntryValue(text)));
  const hide = (texts: ReadonlySet<string>): Split => hideTexts(settings, (text) => texts.has(text), salt);
  const keepSettings = (objects: readonly unknown[]): void => {
    const known = listSettings(objects as JsonValue).join("\n");
    for (const text of hidden) if (containsText(known, text)) hidden.delete(text);
  };
  keepSettings([...live.filter(({ kind }) => kind !== "Secret"), ...settings.objects]);
  const repository = hidden.size > 0 ? await open() : undefined;
  for (const text of await repository?.findTexts([...hidden]) ?? []) hidden.delete(text);
  if (!repository || hidden.size === 0) return { ...hide(hidden), readable: [] };
  const expected = await repository.convert(settings);
  keepSettings(expected);

  let matching = { texts: new Set<string>(), ...hide(new Set()) };
  async function addTexts(more: readonly string[]): Promise<void> {
    const texts = matching.texts.union(new Set(more));
    const split = await matchConversion(hide(texts), expected, repository!);
    if (split) matching = { texts, ...split };
    else if (more.length > 1) {
      await addTexts(more.slice(0, more.length >> 1));
      await addTexts(more.slice(more.length >> 1));
    }
  }
  if (hidden.size > 0) await addTexts([...hidden]);
  const needed = hidden.difference(matching.texts);
  const [readable, lacking] = [new Set<string>(), new Set<string>()];
  replaceTexts(settings, (text, place, isNumber) => {
    if (needed.has(text) && (mustMatch || isNumber)) {
      hidden.delete(text);
      readable.add(place);
    } else if (needed.has(text)) lacking.add(place);
    return text;
  });
  const { settings: { objects }, values } = hide(hidden);
  return {
    settings: { ...matching.settings, objects },
    values: { ...matching.values, ...values },
    readable: [...readable],
    lacking: [...lacking],
  };
}

/**
 * Hides values in `settings` again, using the `salt` and `keys` from an earlier call of {@link extractEntryValues}. If
 * a value has changed since that call, its key is different, so it stays readable.
 */
export function applyEntryReferences(
  settings: ConvertSettings,
  { salt, keys, computed }: EntryReferences,
): ConvertSettings {
  const hidden = new Set(keys);
  return { ...hideTexts(settings, (_, key) => hidden.has(key), salt).settings, computed };
}

function hideTexts(settings: ConvertSettings, isHidden: (text: string, key: string) => boolean, salt?: string): Split {
  const values: Record<string, string> = {};
  const counts = new Map<string, number>();
  const objects = replaceTexts(settings, (text, place, isNumber) => {
    counts.set(place, (counts.get(place) ?? 0) + 1);
    // Without a salt, derive the ID from the field's location. An unsalted digest of the text would let anyone check a
    // guess of the text.
    const id = sha256(salt ? `${salt} ${text}` : `${place} ${counts.get(place)}`).slice(0, 12);
    const reference = isNumber ? createNumberReference(id, text) : ENTRY_VALUE_PREFIX + id;
    const key = getEntryValueKey(reference);
    if (!isHidden(text, key)) return text;
    values[key] = text;
    return reference;
  });
  return { settings: { ...settings, objects }, values };
}

function createNumberReference(id: string, text: string): string {
  const number = parseInt(id, 16);
  const digits = `${number % 1e7}`.padStart(7, "0") + (1 + number % 9);
  return ENTRY_NUMBER_PREFIX + (Math.abs(Number(text)) < 1e6 ? "0" : "1") + digits;
}

/**
 * Checks that `settings`, in which values are hidden, still converts to the `expected` Releases and sources. If a
 * template has computed a wrong result from a reference, it adds the correct result to `values`, lists the field in
 * `settings.computed`, and checks again. Returns the settings and values that pass, or undefined if the check still
 * fails.
 */
async function matchConversion(
  { settings, values }: Split,
  expected: readonly OutputObject[],
  repository: Repository,
): Promise<Split | undefined> {
  const isSame = (hidden: unknown, real: unknown): boolean => isEquivalent(hidden, real, values);
  const converted = await repository.convert(settings);
  if (isSame(converted, expected)) return { settings, values };
  const byId = new Map(expected.map((object) => [getId(object), object]));
  const getRender = (release: OutputObject): JsonValue => getReleaseSpec(release)["render"] ?? {};
  const fields = converted.filter((one) => isRelease(one) && byId.has(getId(one))).flatMap((one) =>
    findComputedFields(formatOrigin(readOrigin(one)), getRender(one), getRender(byId.get(getId(one))!), isSame)
  );
  if (fields.length === 0) return undefined;
  for (const [{ digest }, value] of fields) values[ENTRY_JSON_PREFIX + digest] = stringifyJson(value);
  const completed = { ...settings, computed: [...settings.computed ?? [], ...fields.map(([field]) => field)] };
  return isSame(await repository.convert(completed), expected) ? { settings: completed, values } : undefined;
}

/**
 * Whether `a` and `b`, which are converted objects or parts of them, are equal once their references are replaced with
 * `values`. It ignores the differences that `normalize` removes.
 */
export function isEquivalent(a: unknown, b: unknown, values: Readonly<Record<string, string>>): boolean {
  const resolve = (value: unknown): JsonValue =>
    normalize(replaceEntryValues(value as JsonValue, (key) => values[key] ?? stringifyJson(key)));
  return equalJson(a, b) || equalJson(resolve(a), resolve(b));
}

/**
 * Prepares a converted object, or a part of one, for comparison. It removes the harmless differences that hiding a
 * value causes: the formatting of patches, the `substitute` settings that read the Secret, and the wording of messages.
 */
function normalize(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(normalize);
  if (!isObject(value)) return value;
  const entries = Object.entries(value).flatMap(([key, item]): [string, JsonValue][] => {
    if (key === "patch" && typeof item === "string") return [[key, tryParseDocuments(item) ?? item]];
    if (key === "convertedFrom" && isObject(item)) {
      const { differences: _differences, inputs: _inputs, error, blockers, ...origin } = item;
      return [[key, { ...origin, isFailed: error !== undefined, isBlocked: blockers !== undefined }]];
    }
    if (key !== "substitute" || !isObject(item)) return [[key, normalize(item)]];
    return item["variables"] ? [[key, item["variables"]]] : [];
  });
  return Object.fromEntries(entries);
}
