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

/** The start of a part of a text, and the index after its end. */
export type Span = [start: number, end: number];

/**
 * Finds each occurrence of the forms, in any letter case. The spans may overlap.
 * @param list forms of at least {@link MIN_SECRET_LENGTH} characters. A list is indexed once, so it must not change.
 */
export function findForms(text: string, list: readonly string[]): Span[] {
  if (list.length === 0) return [];
  const { forms, lengths } = indexForms(list);
  const lower = toLowerAscii(text);
  const spans: Span[] = [];
  for (let at = 0; at + MIN_SECRET_LENGTH <= lower.length; at++) {
    for (const length of lengths.get(lower.slice(at, at + MIN_SECRET_LENGTH)) ?? []) {
      if (at + length <= lower.length && forms.has(lower.slice(at, at + length))) spans.push([at, at + length]);
    }
  }
  return spans;
}

/** Replaces each occurrence of the forms with {@link REDACTED}, unless it is only a part of one of the `names`. */
export function maskForms(text: string, forms: readonly string[], names: readonly Span[] = []): string {
  const isInName = ([start, end]: Span): boolean =>
    names.some(([from, to]) => from <= start && end <= to && end - start < to - from);
  const found = findForms(text, forms).filter((span) => !isInName(span));
  // A value may be a part of the marker, and text can be redacted twice.
  const markers = text.matchAll(/\[redacted\]/g).map(({ index }): Span => [index, index + REDACTED.length]);
  return replaceSpans(text, [...found, ...markers], () => REDACTED);
}

/** Sorts spans and joins those that touch. With `text`, it also joins those that only white space separates. */
export function mergeSpans(spans: readonly Span[], text?: string): Span[] {
  const merged: Span[] = [];
  for (const [start, end] of spans.toSorted(([a], [b]) => a - b)) {
    const last = merged.at(-1);
    if (last && (start <= last[1] || text?.slice(last[1], start).trim() === "")) last[1] = Math.max(last[1], end);
    else merged.push([start, end]);
  }
  return merged;
}

export function replaceSpans(text: string, spans: readonly Span[], replace: (found: string) => string): string {
  let result = "";
  let at = 0;
  for (const [start, end] of mergeSpans(spans)) {
    result += text.slice(at, start) + replace(text.slice(start, end));
    at = end;
  }
  return result + text.slice(at);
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
