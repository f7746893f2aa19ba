/** Finds generated values inside a longer text, such as a password in a URL, and their earlier values. @module */
import { Buffer } from "node:buffer";
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import type { GeneratedValue } from "../engine/contract.ts";
import { TextIndex } from "../secrets/text_index.ts";

/** Shorter values occur in a text by chance. */
const MIN_LENGTH = 5;
const MAX_TRIMMED_LENGTH = 200;
const encode = (text: string): string => Buffer.from(text).toString("base64");
const escape = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");

/** The values that one render generated, in the forms in which templates commonly write them. */
export class GeneratedTexts {
  readonly #forms: TextIndex;
  /** Earlier values by new value. */
  readonly #earlier = new Map<string, string>();

  constructor(values: readonly GeneratedValue[]) {
    const texts = values.flatMap(({ value }) => isObject(value) ? Object.values(value) : [value])
      .filter((value): value is string => typeof value === "string" && value.length >= MIN_LENGTH);
    const forms = texts.flatMap((text) => [text, encode(text), text.toLowerCase(), text.toUpperCase()]);
    this.#forms = new TextIndex([...new Set(forms)].sort((a, b) => b.length - a.length));
  }

  /** Splits a text. Even positions hold fixed text and odd positions hold generated values. */
  split(text: string): string[] {
    const present = this.#forms.findIn(text);
    return present.length > 0 ? text.split(new RegExp(`(${present.map(escape).join("|")})`)) : [text];
  }

  /** Records the earlier values that one field reveals, for other fields that use the same generated value. */
  learn(text: string, earlierText: string): void {
    if (text.length < MIN_LENGTH) this.#earlier.set(text, earlierText);
    const parts = this.split(text);
    for (let at = 1; at < parts.length; at += 2) {
      const earlier = findEarlier(parts, at, earlierText);
      if (earlier !== undefined) this.#earlier.set(parts[at]!, earlier).set(encode(parts[at]!), encode(earlier));
    }
  }

  /**
   * Returns the earlier value that corresponds to a newly generated one, such as the deployed password for a new random
   * one. Returns undefined if `learn` has not recorded an earlier value for it.
   */
  recall(value: JsonValue): JsonValue | undefined {
    if (typeof value !== "string") return undefined;
    const encoded = this.#earlier.get(encode(value));
    return this.#earlier.get(value) ?? this.#earlier.get(value.toLowerCase()) ??
      this.#earlier.get(value.toUpperCase()) ??
      (encoded && Buffer.from(encoded, "base64").toString());
  }

  /**
   * Replaces each newly generated value in `text`, such as a random password, with its earlier value.
   * @param earlierText the previous version of the field that holds `text`
   * @returns the new text. `isComplete` is true if each generated value was replaced or was just added to the field
   */
  restore(text: string, earlierText: string | undefined): { text: string; isComplete: boolean } {
    const parts = this.split(text);
    const restored = parts.map((part, at) => {
      if (at % 2 === 0) return part;
      if (earlierText === undefined) return this.#earlier.get(part);
      return findEarlier(parts, at, earlierText) ?? this.#earlier.get(part);
    });
    const result = restored.map((part, at) => part ?? parts[at]).join("");
    const hasCandidate = (part: string): boolean =>
      earlierText!.match(new RegExp(`[\\w+/-]{${part.replace(/=+$/, "").length},}`, "g"))?.some((word) =>
        !result.includes(word)
      ) ?? false;
    // A value that was just added to a multi-line file has no earlier value to restore. An earlier value would be a
    // word in `earlierText` that is at least as long as the new value and is missing from `result`. If there is no such
    // word, the value counts as just added. A value with special characters never does, because the search finds only
    // words.
    const isNew = (part: string): boolean =>
      earlierText?.includes("\n") === true && /^[\w+/=-]+$/.test(part) && !hasCandidate(part);
    const isComplete = restored.every((part, at) => part !== undefined || isNew(parts[at]!));
    return { text: result, isComplete };
  }
}

/**
 * Compares the text of one field in two renders with the same inputs, and returns the pairs of words that differ. Such
 * a word is a random value that a template has transformed, for example by encoding it.
 */
export function findGeneratedWords(first: string, second: string): [first: GeneratedValue, second: GeneratedValue][] {
  const [a = [], b = []] = [first, second].map((text) => text.match(/[\w+/-]+/g) ?? []);
  if (a.length !== b.length) return [];
  return a.flatMap((word, at) => {
    if (word === b[at]) return [];
    // Strip a prefix and a suffix that both words share, such as the fixed parts of a path.
    const [, , value = word, , other = b[at]!] = word.length > MAX_TRIMMED_LENGTH
      ? []
      : /^(.{2,}[/_-]|)(.*?)([/_-].{2,}|) \1(.*)\3$/.exec(`${word} ${b[at]}`) ?? [];
    return [[{ call: "", value }, { call: "", value: other }]];
  });
}

/** Finds what the earlier text has in place of `parts[at]`. Returns undefined unless exactly one value fits. */
function findEarlier(parts: readonly string[], at: number, earlierText: string): string | undefined {
  const value = parts[at]!;
  const text = parts.join("");
  if (value === text) return earlierText;
  const before = parts[at - 1]!.split("\n").at(-1)!;
  const after = parts[at + 1]!.split("\n")[0]!;
  const unique = (pattern: string, accepts: (candidate: string) => boolean): string | undefined => {
    const found = new Set([...earlierText.matchAll(new RegExp(pattern, "gm"))].map((m) => m[1]!).filter(accepts));
    return found.size === 1 ? [...found][0] : undefined;
  };
  const sameLine = before + after === "" ? undefined : unique(`^${escape(before)}(\\S+)${escape(after)}$`, () => true);
  if (sameLine?.length === value.length) return sameLine;
  // The line changed. Search for a word of the same length that has the same text on one side and is not fixed text.
  const word = `(?<![A-Za-z0-9])([\\w+/=-]{${value.length}})(?![A-Za-z0-9])`;
  const isAbsent = (candidate: string) => !text.includes(candidate);
  const between = (left: string, right: string) =>
    unique(`(?<=${escape(left) || "^"})${word}(?=${escape(right) || "$"})`, isAbsent);
  return between(before, after.slice(0, 1)) ?? (after.length > 2 ? between(before.slice(-1), after) : undefined) ??
    sameLine;
}
