/** Caches parsed objects, so that repeated server-side applies do not have to parse them again. @module */
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { objectItems } from "../../../shared/base/json_fields/mod.ts";
import type { ServedResource } from "../registry.ts";
import type { StoredValue } from "../../storage/mod.ts";
import { ensureMetadata, parseStored } from "../stored.ts";

interface Entry {
  readonly revision: number;
  readonly apiVersion: string;
  readonly units: number;
  readonly object: JsonObject;
}

/** The default for `LiveCacheOptions.verify`. The test server enables it. */
export const liveCacheVerification = { on: false };

interface LiveCacheOptions {
  /** Maximum number of cached objects. @default 200 */
  entries?: number;
  /** Maximum total string length of the cached objects' JSON. They use several times more memory. @default 16 Mi */
  units?: number;
  /** Compares every cache hit with the stored object. Intended for tests. @default `liveCacheVerification.on` */
  verify?: boolean;
}

/**
 * An LRU cache of parsed custom resources by storage key and revision. Entries are deeply frozen, so an accidental
 * mutation throws instead of affecting other requests.
 */
export class LiveCache {
  #entries = new Map<string, Entry>();
  #units = 0;
  readonly #maxEntries: number;
  readonly #maxUnits: number;
  readonly #verify: boolean;
  constructor({ entries = 200, units = 16 * 1024 * 1024, verify = liveCacheVerification.on }: LiveCacheOptions = {}) {
    this.#maxEntries = entries;
    this.#maxUnits = units;
    this.#verify = verify;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Returns the parsed object. The caller may modify its top level and its metadata, but deeper values are frozen. */
  read(served: ServedResource, stored: StoredValue): JsonObject {
    const { kind, version } = served;
    const cached = this.#entries.get(stored.key);
    if (
      cached && cached.revision === stored.revision && cached.apiVersion === version.apiVersion && !kind.schemaChanged
    ) {
      this.#entries.delete(stored.key);
      this.#entries.set(stored.key, cached);
      if (this.#verify) {
        const expected = parseStored(kind, version, stored.value, stored.revision);
        if (!equalJson(expected, cached.object)) {
          throw new Error(`Cached object ${stored.key} differs from the stored object`);
        }
      }
      return copyTopLevels(cached.object);
    }
    const object = parseStored(kind, version, stored.value, stored.revision);
    for (const entry of objectItems(ensureMetadata(object).managedFields)) shareEqualNeighbors(entry.fieldsV1);
    this.set(served, stored, object);
    return object;
  }

  /**
   * Caches `object`, which must match `stored`, including its resourceVersion. Freezes all of `object` except its top
   * level and the top level of its metadata.
   */
  set(served: ServedResource, stored: StoredValue, object: JsonObject): void {
    const { kind, version } = served;
    if (!kind.custom || kind.schemaChanged) return;
    this.delete(stored.key);
    const units = stored.value.length;
    if (units > this.#maxUnits / 4) return;
    const entry = { revision: stored.revision, apiVersion: version.apiVersion, units, object: copyTopLevels(object) };
    deepFreeze(entry.object);
    this.#entries.set(stored.key, entry);
    this.#units += units;
    for (const [key] of this.#entries) {
      if (this.#entries.size <= this.#maxEntries && this.#units <= this.#maxUnits) break;
      this.delete(key);
    }
  }

  delete(key: string): void {
    const cached = this.#entries.get(key);
    if (!cached) return;
    this.#entries.delete(key);
    this.#units -= cached.units;
  }
}

/** Makes equal neighbors in a fieldsV1 object the same object. A manager owns the same fields of most list items. */
function shareEqualNeighbors(fields: JsonValue | undefined): void {
  if (!isObject(fields)) return;
  let previous: JsonValue = null;
  for (const key in fields) {
    if (equalJson(previous, fields[key])) fields[key] = previous;
    else shareEqualNeighbors(fields[key]);
    previous = fields[key]!;
  }
}

function copyTopLevels(object: JsonObject): JsonObject {
  return { ...object, metadata: { ...object.metadata as JsonObject } };
}

/**
 * Freezes a value recursively. Frozen subtrees are skipped, which is safe because they are frozen at every level.
 * Most of an updated object is shared with its previous state.
 */
function deepFreeze(value: JsonValue): void {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return;
  Object.freeze(value);
  if (Array.isArray(value)) value.forEach(deepFreeze);
  else for (const key in value) deepFreeze(value[key]!);
}
