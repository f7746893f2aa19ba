/** The indexed object cache of an informer. @module */
import { keyOf, type KubeObject } from "../types.ts";

interface Index<T> {
  getValues: (object: T) => string[];
  /** Object keys by indexed value. */
  keys: Map<string, Set<string>>;
}

/** Stores objects by `namespace/name`. */
export class Store<T extends KubeObject> {
  readonly #objects = new Map<string, T>();
  readonly #indexes = new Map<string, Index<T>>();

  get size(): number {
    return this.#objects.size;
  }
  get(key: string): T | undefined {
    return this.#objects.get(key);
  }
  list(): Iterable<T> {
    return this.#objects.values();
  }
  keys(): Iterable<string> {
    return this.#objects.keys();
  }

  /** Adds an index and populates it from the stored objects. Does nothing if the index already exists. */
  addIndex(name: string, getValues: (object: T) => string[]): void {
    if (this.#indexes.has(name)) return;
    const index: Index<T> = { getValues, keys: new Map() };
    this.#indexes.set(name, index);
    for (const [key, object] of this.#objects) addTo(index, key, object);
  }

  /** @throws RangeError when there is no such index. */
  byIndex(name: string, value: string): T[] {
    const index = this.#indexes.get(name);
    if (!index) throw new RangeError(`Cannot look up by index "${name}": there is no such index`);
    return Array.from(index.keys.get(value) ?? [], (key) => this.#objects.get(key)!);
  }

  /** Stores an object and returns the object that it replaced. */
  set(object: T): T | undefined {
    const key = keyOf(object);
    const old = this.#objects.get(key);
    for (const index of this.#indexes.values()) {
      if (old) removeFrom(index, key, old);
      addTo(index, key, object);
    }
    this.#objects.set(key, object);
    return old;
  }

  /** Removes an object and returns it. */
  delete(key: string): T | undefined {
    const old = this.#objects.get(key);
    if (!old) return undefined;
    for (const index of this.#indexes.values()) removeFrom(index, key, old);
    this.#objects.delete(key);
    return old;
  }
}

function addTo<T>(index: Index<T>, key: string, object: T): void {
  for (const value of index.getValues(object)) {
    const keys = index.keys.getOrInsertComputed(value, () => new Set());
    keys.add(key);
  }
}

function removeFrom<T>(index: Index<T>, key: string, object: T): void {
  for (const value of index.getValues(object)) {
    const keys = index.keys.get(value);
    if (keys?.delete(key) && keys.size === 0) index.keys.delete(value);
  }
}

export function deepFreeze<T>(value: T): T {
  if (typeof value === "object" && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value);
    for (const child of Object.values(value)) deepFreeze(child);
  }
  return value;
}

/**
 * Removes `metadata.managedFields` in place. The field takes about half of an object's memory, and only server-side
 * apply needs it.
 */
export function dropManagedFields<T extends KubeObject>(object: T): T {
  delete object.metadata.managedFields;
  return object;
}
