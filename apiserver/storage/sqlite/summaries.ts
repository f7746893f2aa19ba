/**
 * Caches a summary of each stored Release: its namespace, labels and owners. A list with a label selector uses the
 * summaries to skip the Releases that do not match, without decoding them.
 * @module
 */
import { LRUCache } from "lru-cache";
import { GROUP, RELEASES } from "../../../shared/api/mod.ts";
import { summarize } from "../cache/mod.ts";
import type { ListOptions, StoredValue } from "../contract.ts";

/**
 * The key prefix of Releases, the only kind that is summarized. Releases are listed by label far more than other kinds,
 * because that is how each request about a ReleaseSet finds the set's Releases.
 */
const PREFIX = `/${GROUP}/${RELEASES.plural}/`;
/** The size limit of the cache, in characters. It holds the summaries of about 30,000 Releases. */
const MAX_SIZE = 8 * 2 ** 20;

/**
 * Returns an object's summary if it is cached for this revision and the list does not need the full object. Otherwise,
 * it calls `decode` and returns the object's JSON.
 */
export type ValueReader = (key: string, revision: number, decode: () => string) => string;

export class Summaries {
  readonly #known = new LRUCache<string, Omit<StoredValue, "key">>({
    maxSize: MAX_SIZE,
    sizeCalculation: ({ value }, key) => key.length + value.length,
  });

  /** Returns a reader that uses and fills the cache for one list, or undefined if the list must decode every value. */
  createReader(prefix: string, { needsValue }: ListOptions): ValueReader | undefined {
    if (!needsValue || !prefix.startsWith(PREFIX)) return undefined;
    return (key, revision, decode) => {
      const known = this.#known.get(key);
      if (known?.revision === revision) return needsValue(known.value) ? decode() : known.value;
      const value = decode();
      const summary = summarize(value);
      if (summary !== undefined) this.#known.set(key, { value: summary, revision });
      return value;
    };
  }
}
