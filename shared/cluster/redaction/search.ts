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

/** Replaces each occurrence of the forms, in any letter case. Overlapping occurrences are replaced together. */
export function maskForms(text: string, forms: readonly string[]): string {
  if (forms.length === 0) return text;
  const lower = toLowerAscii(text);
  const isSecret = new Uint8Array(text.length);
  for (const form of forms) {
    if (form.length > text.length) continue;
    const needle = toLowerAscii(form);
    for (let at = lower.indexOf(needle); at >= 0; at = lower.indexOf(needle, at + 1)) {
      isSecret.fill(1, at, at + needle.length);
    }
  }
  // A value may be a part of the marker, and text can be redacted twice.
  for (const { index } of text.matchAll(/\[redacted\]/g)) isSecret.fill(1, index, index + REDACTED.length);
  return text.replace(/[^]/g, (character, at) => !isSecret[at] ? character : isSecret[at - 1] ? "" : REDACTED);
}

/** Returns the words that contain a part of a value, such as the password of a URL or a truncated token. */
export function findFragments(words: readonly string[], values: readonly string[]): Set<string> {
  const byFragment = Map.groupBy(
    words.flatMap((word) => listFragments(word).map((fragment) => ({ word, fragment }))),
    ({ fragment }) => fragment,
  );
  const found = new Set<string>();
  for (const value of byFragment.size > 0 ? values.slice(0, MAX_FRAGMENTED_VALUES) : []) {
    if (value.length > MAX_FRAGMENTED_LENGTH || /\s/.test(value.trim())) continue;
    // The base64 form of a value depends on its offset in the encoded text.
    const shifted = [" ", "  "].map((prefix) => Buffer.from(prefix + value).toString("base64"));
    for (const fragment of [...listForms([value]), ...shifted].flatMap(listFragments)) {
      for (const { word } of byFragment.get(fragment) ?? []) found.add(word);
      byFragment.delete(fragment);
    }
  }
  return found;
}

function listFragments(text: string): string[] {
  const lower = toLowerAscii(text);
  return Array.from({ length: lower.length - FRAGMENT_LENGTH + 1 }, (_, at) => lower.slice(at, at + FRAGMENT_LENGTH));
}

/** Unlike `toLowerCase`, never changes the length. */
function toLowerAscii(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
