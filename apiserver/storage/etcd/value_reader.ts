/** Reads from etcd the values of which the cache holds only a summary. @module */
import { Buffer } from "node:buffer";
import { Summary } from "../cache/mod.ts";
import { type ListOptions, StorageCompacted, type StoragePage, type StoredValue } from "../contract.ts";
import type { EtcdConnection } from "./connection.ts";
import { isCompacted, unavailable } from "./errors.ts";
import type { KeyValue } from "./gen/etcd.ts";
import type { KeySpace } from "./key_space.ts";
import { RANGE } from "./methods.ts";

const KEYS_PER_REQUEST = 100;
const LATEST = 0;

export class ValueReader {
  constructor(readonly connection: EtcdConnection, readonly space: KeySpace, readonly timeoutMs: number) {}

  /** @throws StorageCompacted, StorageUnavailable, StorageUnreadable */
  async get(key: string, revision = LATEST): Promise<StoredValue | undefined> {
    const [kv] = await this.#readRange(key, key, revision);
    return kv && this.#decode(key, kv);
  }

  /** Replaces the summaries in a page with their values. @throws StorageCompacted, StorageUnavailable, StorageUnreadable */
  async complete(page: StoragePage, { needsValue = () => true }: ListOptions): Promise<StoragePage> {
    const { items } = page;
    const isNeeded = (item: StoredValue | undefined): boolean => item instanceof Summary && needsValue(item.value);
    for (let start = 0; start < items.length; start++) {
      if (!isNeeded(items[start])) continue;
      let end = start + 1;
      while (end - start < KEYS_PER_REQUEST && isNeeded(items[end])) end++;
      items.splice(start, end - start, ...await this.#readAdjacent(items.slice(start, end), page.revision));
    }
    return page;
  }

  /** Prefers the latest state, because etcd may have compacted a revision that the cache still serves. */
  async #readAdjacent(summaries: readonly StoredValue[], listRevision: number): Promise<StoredValue[]> {
    const kvs = await this.#readRange(summaries[0]!.key, summaries.at(-1)!.key, LATEST);
    const latest = new Map(kvs.map((kv) => [this.space.toStorageKey(kv.key), kv]));
    const values: StoredValue[] = [];
    for (const { key, revision } of summaries) {
      const kv = latest.get(key);
      const stored = kv?.modRevision === BigInt(revision) ? this.#decode(key, kv) : await this.get(key, listRevision);
      // The revisions differ only if etcd's data was replaced, and the reader must then start again.
      if (stored?.revision !== revision) throw new StorageCompacted(listRevision + 1);
      values.push(stored);
    }
    return values;
  }

  async #readRange(first: string, last: string, revision: number): Promise<KeyValue[]> {
    const rangeEnd = Buffer.concat([this.space.key(last), Buffer.alloc(1)]);
    const request = { key: this.space.key(first), rangeEnd, revision: BigInt(revision) };
    try {
      return (await this.connection.call(RANGE, request, this.timeoutMs)).value.kvs;
    } catch (error) {
      throw isCompacted(error) ? new StorageCompacted(revision + 1) : unavailable(error);
    }
  }

  #decode(key: string, kv: KeyValue): StoredValue {
    return { key, value: this.space.decode(key, kv.value), revision: Number(kv.modRevision) };
  }
}
