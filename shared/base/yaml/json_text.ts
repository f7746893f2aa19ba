/** Parses manifests that are written as JSON. @module */
import { type JsonValue, parseJson } from "../json/mod.ts";
import { MAX_DUPLICATES, ParseBudget } from "./budget.ts";
import { YamlError } from "./error.ts";

export function startsLikeJson(text: string): boolean {
  return /^\s*[{[]/.test(text);
}

/** Calls `visit` with the first character and the extent of each string and punctuation mark, in linear time. */
function forEachToken(text: string, visit: (first: string, start: number, end: number) => void): void {
  for (let at = 0; at < text.length; at++) {
    const first = text[at]!;
    const start = at;
    if (first === '"') {
      at = findEndOfString(text, at);
      if (at === text.length) return;
    } else if (first === " " || !"{}[],:".includes(first)) continue;
    visit(first, start, at + 1);
  }
}

/** Counts the values, keys and nesting levels of JSON text without building it. An empty map or list counts twice. */
export function measureJsonText(text: string): { values: number; keys: number; depth: number } {
  let values = 1;
  let keys = 0;
  let depth = 0;
  let level = 0;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '"') at = findEndOfString(text, at);
    else if (char === ":") keys++;
    else if (char === ",") values++;
    else if (char === "}" || char === "]") level--;
    else if (char === "{" || char === "[") {
      depth = Math.max(depth, ++level);
      values++;
    }
  }
  return { values, keys, depth };
}

/** Returns the offset of the closing quote, or the length of the text if there is none. */
function findEndOfString(text: string, start: number): number {
  let at = start;
  do at = text.indexOf('"', at + 1); while (at >= 0 && isEscaped(text, at));
  return at < 0 ? text.length : at;
}

/**
 * Parses a JSON object or array. Returns undefined for other input, and for input with numbers that overflow a float,
 * because YAML treats those as strings.
 */
export function tryParseJson(text: string): JsonValue | undefined {
  if (!startsLikeJson(text)) return undefined;
  try {
    const value = parseJson(text);
    return containsInfinity(value) ? undefined : value;
  } catch {
    return undefined;
  }
}

/**
 * Splits a stream of JSON objects, as `jq` prints it. Returns undefined for any other text, including a single object.
 * @throws YamlError if the stream has too many values
 */
export function splitJsonObjects(text: string): string[] | undefined {
  if (!/^\s*\{/.test(text) || !/\}\s*\{/.test(text)) return undefined;
  const problem = new ParseBudget().spend(0, measureJsonText(text).values);
  if (problem) throw new YamlError(problem, "", 1, 1, { code: "TooLarge" });
  const objects: string[] = [];
  let depth = 0;
  let start = 0;
  forEachToken(text, (token, _, end) => {
    if (token === "{") depth++;
    else if (token === "}" && --depth === 0) objects.push(text.slice(start, start = end));
  });
  const isStream = objects.length > 1 && text.slice(start).trim() === "" &&
    objects.every((object) => tryParseJson(object));
  return isStream ? objects : undefined;
}

function containsInfinity(value: JsonValue): boolean {
  const stack: JsonValue[] = [value];
  for (let current = stack.pop(); current !== undefined; current = stack.pop()) {
    if (current === Infinity || current === -Infinity) return true;
    if (typeof current === "object" && current !== null) {
      for (const child of Object.values(current)) if (typeof child !== "string") stack.push(child);
    }
  }
  return false;
}

/** Returns the name and offset of each duplicate key. `text` must be valid JSON that parses to `value`. */
export function findDuplicateKeys(
  text: string,
  value: JsonValue,
  keysInText: number = measureJsonText(text).keys,
): { key: string; offset: number }[] {
  // Duplicates collapse during parsing, so equal counts rule them out. Counting is much faster than tokenizing.
  return keysInText === countKeysInValue(value) ? [] : scanForDuplicates(text);
}

/** Reports whether the character is preceded by an odd number of backslashes. */
function isEscaped(text: string, offset: number): boolean {
  let count = 0;
  while (text.charCodeAt(offset - 1 - count) === 92) count++;
  return count % 2 === 1;
}

function countKeysInValue(value: JsonValue): number {
  // Use an explicit stack, because the input may be nested arbitrarily deep.
  const stack: JsonValue[] = [value];
  let count = 0;
  for (let current = stack.pop(); current !== undefined; current = stack.pop()) {
    if (typeof current !== "object" || current === null) continue;
    const values = Array.isArray(current) ? current : Object.values(current);
    if (values !== current) count += values.length;
    for (const child of values) if (typeof child === "object" && child !== null) stack.push(child);
  }
  return count;
}

function scanForDuplicates(text: string): { key: string; offset: number }[] {
  const out: { key: string; offset: number }[] = [];
  const stack: (Set<string> | undefined)[] = [];
  let pending: { key: string; offset: number } | undefined;
  forEachToken(text, (token, start, end) => {
    if (token === "{") stack.push(new Set());
    else if (token === "[") stack.push(undefined);
    else if (token === "}" || token === "]") stack.pop();
    else if (token === ":" && pending) {
      const keys = stack.at(-1);
      if (keys?.has(pending.key) && out.length < MAX_DUPLICATES) out.push(pending);
      keys?.add(pending.key);
    }
    pending = token === '"' ? { key: JSON.parse(text.slice(start, end)), offset: start } : undefined;
  });
  return out;
}
