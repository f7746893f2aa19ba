/** Saves memory by letting the objects in an informer's cache share equal strings and unchanged subtrees. @module */
import { type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";

/** Strings longer than this are not shared, because they seldom repeat in other objects. */
const MAX_STRING_LENGTH = 256;
const MAX_STRINGS = 4_096;
/** Values nested deeper than this are not shared, so that no object can overflow the stack. */
const MAX_DEPTH = 32;

/**
 * Interns the strings of recently parsed objects. `JSON.parse` alone allocates a separate copy of a name, digest or
 * message for each object that contains it.
 */
const strings = new Map<string, string>();

/**
 * Modifies a newly parsed object so that it reuses recent strings, and the unchanged parts of its previous version.
 * Skips frozen parts. V8 frees the new duplicates cheaply, whereas it would need a full garbage collection to free the
 * long-lived previous version.
 */
export function shareValues<T extends object>(object: T, previous: T | undefined): T {
  share(object as JsonObject, previous as JsonObject | undefined, 0);
  return object;
}

function share(value: JsonValue, previous: JsonValue | undefined, depth: number): JsonValue {
  if (value === previous) return previous;
  if (typeof value === "string") return shareString(value);
  if (typeof value !== "object" || value === null || depth > MAX_DEPTH || Object.isFrozen(value)) return value;
  const isComparable = typeof previous === "object" && previous !== null &&
    Array.isArray(previous) === Array.isArray(value);
  const [own, old] = [value, isComparable ? previous : {}] as [JsonObject, JsonObject];
  const [keys, oldKeys] = [Object.keys(own), Object.keys(old)];
  let isEqual = isComparable && keys.length === oldKeys.length;
  for (const [i, key] of keys.entries()) {
    const before = Object.hasOwn(old, key) ? old[key] : undefined;
    const shared = share(own[key]!, before, depth + 1);
    setKey(own, key, shared);
    isEqual &&= key === oldKeys[i] && shared === before;
  }
  return isEqual ? old : own;
}

function shareString(text: string): string {
  if (text.length > MAX_STRING_LENGTH) return text;
  if (strings.size >= MAX_STRINGS) strings.clear();
  return strings.getOrInsert(text, text);
}
