/** Searches text for known Secret values. @module */
import { Buffer } from "node:buffer";

export const REDACTED = "[redacted]";
/** Shorter values occur in ordinary text. */
export const MIN_SECRET_LENGTH = 4;
/** A word that shares this many consecutive characters with a value counts as a part of that value. */
const FRAGMENT_LENGTH = 8;
/** Longer values, such as encoded files, are searched for only as a whole. */
const MAX_FRAGMENTED_LENGTH = 1024;
/** Bounds the work for a large encrypted file. Further values are also searched for only as a whole. */
const MAX_FRAGMENTED_VALUES = 5_000;
/** For more fragments than this, one pass over the values is faster than a search for each. */
const MAX_SEPARATE_SEARCHES = 200;

/** Finds forms in a time that does not depend on their number. All text is in lower case. */
interface FormIndex {
  forms: Set<string>;
  /** The lengths of the forms, by their first {@link MIN_SECRET_LENGTH} characters. */
  lengths: Map<string, Set<number>>;
}

const formIndexes = new WeakMap<readonly string[], FormIndex>();
const fragmentSources = new WeakMap<readonly string[], string>();

/** Returns the values and their lines: plain, with the JSON escapes of JavaScript and Go, URL-encoded and in base64. */
export function listForms(values: Iterable<string>): string[] {
  const forms = new Set<string>();
  for (const value of values) {
    for (const text of new Set([value, ...value.split("\n").map((line) => line.trim())])) {
      if (text.length < MIN_SECRET_LENGTH) continue;
      const json = JSON.stringify(text).slice(1, -1);
      const goJson = json.replace(/[&<>\u2028\u2029]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);
      const base64 = Buffer.from(text).toString("base64");
      forms.add(text).add(json).add(goJson).add(encodeURIComponent(text.toWellFormed())).add(base64);
    }
  }
  return [...forms];
}

/**
 * Replaces each occurrence of the forms, in any letter case. Overlapping occurrences are replaced together.
 * @param lists forms of at least {@link MIN_SECRET_LENGTH} characters. A list is indexed once, so it must not change.
 */
export function maskForms(text: string, ...lists: (readonly string[])[]): string {
  return replaceForms(text, lists, () => REDACTED);
}

/** Like {@link maskForms}, with a replacement for each run of text that was found. */
export function replaceForms(
  text: string,
  lists: readonly (readonly string[])[],
  replace: (found: string) => string,
): string {
  const indexes = lists.filter((forms) => forms.length > 0).map(indexForms);
  if (indexes.length === 0) return text;
  const lower = toLowerAscii(text);
  const isSecret = new Uint8Array(text.length);
  for (const { forms, lengths } of indexes) {
    for (let at = 0; at + MIN_SECRET_LENGTH <= lower.length; at++) {
      for (const length of lengths.get(lower.slice(at, at + MIN_SECRET_LENGTH)) ?? []) {
        const end = at + length;
        if (end <= lower.length && forms.has(lower.slice(at, end))) isSecret.fill(1, at, end);
      }
    }
  }
  if (!isSecret.includes(1)) return text;
  // A value may be a part of the marker, and text can be redacted twice.
  for (const { index } of text.matchAll(/\[redacted\]/g)) isSecret.fill(1, index, index + REDACTED.length);
  return text.replace(/[^]/g, (character, at) => {
    if (!isSecret[at]) return character;
    if (isSecret[at - 1]) return "";
    const end = isSecret.indexOf(0, at);
    return replace(text.slice(at, end < 0 ? undefined : end));
  });
}

function indexForms(list: readonly string[]): FormIndex {
  const cached = formIndexes.get(list);
  if (cached) return cached;
  const index: FormIndex = { forms: new Set(list.map(toLowerAscii)), lengths: new Map() };
  for (const form of index.forms) {
    const prefix = form.slice(0, MIN_SECRET_LENGTH);
    index.lengths.set(prefix, (index.lengths.get(prefix) ?? new Set<number>()).add(form.length));
  }
  formIndexes.set(list, index);
  return index;
}

/**
 * Returns the words that contain a part of a value, such as the password of a URL or a truncated token.
 * @param values are prepared once, so the list must not change
 */
export function findFragments(words: readonly string[], values: readonly string[]): Set<string> {
  const byFragment = Map.groupBy(
    words.flatMap((word) => listFragments(word).map((fragment) => ({ word, fragment }))),
    ({ fragment }) => fragment,
  );
  if (byFragment.size === 0) return new Set();
  const source = joinForms(values);
  const shared = new Set<string>();
  if (byFragment.size <= MAX_SEPARATE_SEARCHES) {
    for (const fragment of byFragment.keys()) if (source.includes(fragment)) shared.add(fragment);
  } else {
    for (let at = 0; at + FRAGMENT_LENGTH <= source.length; at++) {
      const fragment = source.slice(at, at + FRAGMENT_LENGTH);
      if (byFragment.has(fragment)) shared.add(fragment);
    }
  }
  return new Set([...shared].flatMap((fragment) => byFragment.get(fragment)!.map(({ word }) => word)));
}

/** Returns the forms whose fragments count, in lower case and one per line. */
function joinForms(values: readonly string[]): string {
  const cached = fragmentSources.get(values);
  if (cached !== undefined) return cached;
  const forms = values.slice(0, MAX_FRAGMENTED_VALUES).flatMap((value) => {
    if (value.length > MAX_FRAGMENTED_LENGTH || /\s/.test(value.trim())) return [];
    // The base64 form of a value depends on its offset in the encoded text.
    const shifted = [" ", "  "].map((prefix) => Buffer.from(prefix + value).toString("base64"));
    return [...listForms([value]), ...shifted];
  });
  const source = toLowerAscii(forms.join("\n"));
  fragmentSources.set(values, source);
  return source;
}

function listFragments(text: string): string[] {
  const lower = toLowerAscii(text);
  return Array.from({ length: lower.length - FRAGMENT_LENGTH + 1 }, (_, at) => lower.slice(at, at + FRAGMENT_LENGTH));
}

/** Unlike `toLowerCase`, never changes the length. */
function toLowerAscii(text: string): string {
  if (!/[\u0080-\uffff]/.test(text)) return text.toLowerCase();
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
