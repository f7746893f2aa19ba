/**
 * A sorted key set for hundreds of thousands of keys. It is split into chunks to keep inserts and deletes cheap.
 * @module
 */
import { compareKeys, lowerBound, prefixEnd } from "../keys.ts";
import { partitionPoint } from "../../../shared/base/runtime/mod.ts";

/** A chunk that grows beyond this number of keys is split in half. */
const MAX_CHUNK_SIZE = 512;

/** A set of keys ordered by {@link compareKeys}. */
export class SortedKeys {
  #chunks: string[][] = [];
  #size = 0;

  add(key: string): void {
    const chunk = this.#chunks[this.#findChunk(key)] ?? this.#chunks.at(-1);
    if (!chunk) {
      this.#chunks.push([key]);
      this.#size = 1;
      return;
    }
    const position = lowerBound(chunk, key);
    if (chunk[position] === key) return;
    chunk.splice(position, 0, key);
    this.#size++;
    if (chunk.length > MAX_CHUNK_SIZE) {
      this.#chunks.splice(this.#chunks.indexOf(chunk) + 1, 0, chunk.splice(MAX_CHUNK_SIZE >> 1));
    }
  }

  delete(key: string): void {
    const index = this.#findChunk(key);
    const chunk = this.#chunks[index];
    if (!chunk) return;
    const position = lowerBound(chunk, key);
    if (chunk[position] !== key) return;
    chunk.splice(position, 1);
    this.#size--;
    if (chunk.length === 0) this.#chunks.splice(index, 1);
  }

  reset(keys: Iterable<string>): void {
    const sorted = [...keys].sort(compareKeys);
    this.#chunks = [];
    this.#size = sorted.length;
    for (let i = 0; i < sorted.length; i += MAX_CHUNK_SIZE / 2) {
      this.#chunks.push(sorted.slice(i, i + MAX_CHUNK_SIZE / 2));
    }
  }

  /** Yields the keys under `prefix` that are greater than `after`. The set must not be modified during iteration. */
  *range(prefix: string, after?: string): Generator<string> {
    const from = after !== undefined && compareKeys(after, prefix) >= 0 ? after : prefix;
    for (let chunkIndex = this.#findChunk(from); chunkIndex < this.#chunks.length; chunkIndex++) {
      const chunk = this.#chunks[chunkIndex]!;
      for (let i = lowerBound(chunk, from); i < chunk.length; i++) {
        const key = chunk[i]!;
        if (key === after) continue;
        if (!key.startsWith(prefix)) return;
        yield key;
      }
    }
  }

  /** Counts the keys under `prefix` that are greater than `after`. */
  countAfter(prefix: string, after: string): number {
    const end = prefixEnd(prefix);
    return (end === undefined ? this.#size : this.#rank(end, false)) - this.#rank(after, true);
  }

  /** Counts the keys that are less than `key`, or less than or equal to it if `inclusive` is set. */
  #rank(key: string, inclusive: boolean): number {
    const index = this.#findChunk(key);
    let count = 0;
    for (let chunkIndex = 0; chunkIndex < index; chunkIndex++) count += this.#chunks[chunkIndex]!.length;
    const chunk = this.#chunks[index];
    if (!chunk) return count;
    const position = lowerBound(chunk, key);
    return count + position + (inclusive && chunk[position] === key ? 1 : 0);
  }

  /** Returns the index of the first chunk whose last key is at least `key`, or the chunk count if there is none. */
  #findChunk(key: string): number {
    return partitionPoint(this.#chunks, (chunk) => compareKeys(chunk.at(-1)!, key) < 0);
  }
}
