/**
 * The etcd store. Writes are etcd transactions. Linearizable reads and watches are served from an in-memory cache,
 * except that old Renders are read from etcd.
 * @module
 */
import { Buffer } from "node:buffer";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { type KeyChange, Summary, WatchCache } from "../cache/mod.ts";
import {
  type ListOptions,
  type Storage,
  StorageClosed,
  StorageCompacted,
  StorageConflict,
  type StorageEvent,
  StorageFuture,
  type StoragePage,
  StorageUnavailable,
  type StoredValue,
  type WriteOptions,
} from "../contract.ts";
import { checkKey } from "../keys.ts";
import { plainCodec } from "../value_codec.ts";
import { Compactor } from "./compactor.ts";
import { EtcdConnection } from "./connection.ts";
import {
  checkRequestSize,
  isCompacted,
  isFuture,
  isLeaseNotFound,
  isQuotaExceeded,
  isTooLarge,
  throwUnavailable,
  unavailable,
  valueTooLarge,
} from "./errors.ts";
import { EtcdFeed } from "./feed.ts";
import type { TxnRequest } from "./gen/etcd.ts";
import { EtcdHistory } from "./history.ts";
import { Leases } from "./leases.ts";
import { RANGE, TXN } from "./methods.ts";
import type { EtcdStorageOptions } from "./options.ts";
import { WriteFailure } from "../write_failure.ts";
import { KeySpace } from "./key_space.ts";
import { RAISE_BATCH_SIZE, repeatWrite } from "./bulk.ts";
import { createTxn, deleteTxn, getCurrentValue, putTxn } from "./txn.ts";
import { ValueReader } from "./value_reader.ts";

interface AttemptedWrite {
  key: string;
  /** The new value, or undefined for a delete. */
  value: string | undefined;
  /** The revision that the write replaces, or 0 for a create. */
  expected: number;
  /** The revision of the cache before the write was sent. */
  since: number;
}

/** Stores objects in etcd. Multiple processes can use the same prefix concurrently. */
export class EtcdStorage implements Storage {
  readonly expires = true;
  readonly #connection: EtcdConnection;
  readonly #space: KeySpace;
  readonly #writeFailure: WriteFailure;
  readonly #cache: WatchCache;
  readonly #history: EtcdHistory;
  readonly #feed: EtcdFeed;
  readonly #reader: ValueReader;
  readonly #leases: Leases;
  readonly #compactor: Compactor;
  readonly #timeoutMs: number;
  readonly #maxBytes: number;
  #compacted = 0;
  #writes = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  /**
   * Connection errors are reported by the first request.
   * @throws Error if the prefix or an endpoint is invalid, or a TLS file cannot be read.
   */
  constructor(endpoints: readonly string[], readonly options: EtcdStorageOptions = {}) {
    const { clock = systemClock, logger = silentLogger, prefix = "/convoy" } = options;
    if (!/^(\/[^/\0]+)+$/.test(prefix)) {
      throw new Error(`Invalid etcd prefix "${prefix}": it must be a path such as /convoy, without a trailing slash`);
    }
    this.#timeoutMs = options.timeoutMs ?? 8_000;
    this.#maxBytes = options.maxRequestBytes ?? 1_572_864;
    this.#connection = new EtcdConnection(endpoints, options);
    this.#space = new KeySpace(prefix, options.codec ?? plainCodec);
    this.#writeFailure = new WriteFailure(clock);
    this.#cache = new WatchCache(options.cache);
    this.#history = new EtcdHistory(this.#connection, this.#space, this.#timeoutMs);
    this.#feed = new EtcdFeed(this.#connection, this.#space, this.#cache, { timeoutMs: this.#timeoutMs, logger });
    this.#reader = new ValueReader(this.#connection, this.#space, this.#timeoutMs);
    this.#leases = new Leases(this.#connection, clock, this.#timeoutMs);
    this.#compactor = new Compactor(this.#connection, this.#history, this.#space.internalKey("compacted"), {
      everyMs: options.compactEveryMs ?? 300_000,
      timeoutMs: this.#timeoutMs,
      clock,
      logger,
      onCompaction: options.onCompaction,
    });
  }

  async get(key: string): Promise<StoredValue | undefined> {
    this.#assertOpen();
    await this.#sync();
    const cached = this.#cache.get(key);
    if (cached instanceof Summary) return await this.#whileOpen(() => this.#reader.get(key));
    return cached && { key, value: cached.value, revision: cached.revision };
  }

  getCached(key: string): StoredValue | undefined {
    return this.#feed.loaded ? this.#cache.peek(key) : undefined;
  }

  async list(prefix: string, options: ListOptions = {}): Promise<StoragePage> {
    this.#assertOpen();
    const { revision } = options;
    await this.#ready();
    if (revision === undefined) {
      await this.#sync();
      return await this.#completePage(this.#cache.list(prefix, options)!, options);
    }
    if (revision > this.#cache.revision) {
      const current = await this.#sync();
      if (revision > current) throw new StorageFuture(current);
    }
    if (revision < this.#compacted) throw new StorageCompacted(this.#compacted);
    const page = this.#cache.list(prefix, options);
    return await (page ? this.#completePage(page, options) : this.#listFromEtcd(prefix, revision, options));
  }

  async create(key: string, value: string, options: WriteOptions = {}): Promise<StoredValue> {
    this.#assertOpen();
    checkKey(key);
    if (!key.startsWith("/")) throw new TypeError(`Cannot store the key ${key}: it must begin with a slash`);
    return this.#put(key, value, 0, options);
  }

  async update(key: string, value: string, expected: number, options: WriteOptions = {}): Promise<StoredValue> {
    this.#assertOpen();
    // etcd treats revision 0 as "the key does not exist", which would turn this update into a create.
    if (expected <= 0) throw new StorageConflict(await this.get(key));
    return this.#put(key, value, expected, options);
  }

  async delete(key: string, expected: number): Promise<number> {
    this.#assertOpen();
    if (expected <= 0) throw new StorageConflict(await this.get(key));
    return this.#trackWrite(async () => {
      await this.#ready();
      const since = this.#cache.revision;
      const result = await this.#transact(key, deleteTxn(this.#space.key(key), expected)).catch(async (error) => {
        if (!isQuotaExceeded(error.cause)) throw error;
        await this.#findWrite({ key, value: undefined, expected, since }, error);
        // The key was deleted, but the history does not show which client deleted it.
        throw unknownOutcomeError(key);
      });
      if (result.succeeded) return result.revision;
      // After a lost response, a delete in the history may come from the earlier attempt or from another client.
      if (result.lost) {
        const [first] = await this.#listChangesAfter(key, expected, result.revision);
        if (!first || first.value === undefined) throw unknownOutcomeError(key);
      }
      throw new StorageConflict(result.current);
    });
  }

  async watch(
    prefix: string,
    from: number,
    onEvent: (event: StorageEvent) => void,
    onLost?: (error: Error) => void,
  ): Promise<() => void> {
    this.#assertOpen();
    if (this.#cache.revision === 0) await this.#sync();
    for (;;) {
      this.#assertOpen();
      if (from < this.#compacted) throw new StorageCompacted(this.#compacted);
      const cancel = this.#cache.watch(prefix, from, onEvent, onLost);
      if (cancel) return cancel;
      await this.#history.assertRetained(from);
      await this.#feed.extendHistory(from);
    }
  }

  async currentRevision(): Promise<number> {
    this.#assertOpen();
    return await this.#sync();
  }

  async compact(revision: number): Promise<void> {
    this.#assertOpen();
    await this.#trackWrite(async () => {
      const until = Math.min(revision, await this.#sync());
      if (until <= this.#compacted) return;
      await this.#history.discard(until);
      this.#compacted = Math.max(this.#compacted, until);
      this.#cache.compact(until);
    });
  }

  async raiseRevision(revision: number): Promise<number> {
    const current = await this.currentRevision();
    const remaining = Math.max(0, revision + 1 - current);
    const steps = Math.min(remaining, RAISE_BATCH_SIZE);
    const put = { key: this.#space.internalKey("raised"), value: new Uint8Array() };
    const request = createTxn([], { case: "requestPut", value: put });
    await repeatWrite(steps, () => this.#connection.call(TXN, request, this.#timeoutMs).catch(throwUnavailable));
    // Without compaction, millions of writes would exhaust etcd's quota.
    if (remaining > steps) await this.compact(current);
    return remaining - steps;
  }

  checkSize(key: string, value: string): void {
    checkRequestSize(key, this.#space.encode(key, value), this.#maxBytes);
  }

  /** Reads and decodes all values under a prefix directly from etcd, so that the codec can detect stale encryption. */
  async reread(prefix: string): Promise<void> {
    this.#assertOpen();
    let after: string | undefined;
    do {
      const request = { ...this.#space.range(prefix, after), limit: 200n };
      const { value } = await this.#connection.call(RANGE, request, this.#timeoutMs).catch(throwUnavailable);
      for (const kv of value.kvs) {
        const name = this.#space.toStorageKey(kv.key);
        if (name === undefined) continue;
        const { value, unreadable } = this.#space.toCacheChange(name, kv.value);
        if (!unreadable && value !== undefined) this.#cache.repair(name, value, Number(kv.modRevision));
      }
      const last = value.kvs.at(-1);
      after = value.more && last ? Buffer.from(last.key).toString("utf8").slice(this.#space.prefix.length) : undefined;
    } while (after !== undefined);
  }

  /** Waits for the writes in progress, then terminates the watches and disconnects. */
  close(): Promise<void> {
    this.#closing ??= (async () => {
      while (this.#writes.size > 0) await Promise.allSettled(this.#writes);
      await this.#compactor.close();
      const feedClosed = this.#feed.close();
      this.#connection.close();
      this.#cache.close(new StorageClosed());
      await feedClosed;
    })();
    return this.#closing;
  }

  #assertOpen(): void {
    if (this.#closing) throw new StorageClosed();
  }

  #sync(): Promise<number> {
    return this.#whileOpen(() => this.#feed.sync());
  }

  /** Waits until the cache is loaded. This also blocks reads and writes during a migration into the store. */
  #ready(): Promise<void> | undefined {
    return this.#feed.loaded ? undefined : this.#whileOpen(() => this.#feed.ready());
  }

  async #whileOpen<T>(run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      // While close() is waiting for writes, those writes must see the original error.
      if (this.#closing && this.#writes.size === 0) throw new StorageClosed();
      throw error;
    }
  }

  describeWriteProblem(): string | undefined {
    return this.#writeFailure.message;
  }

  describeCompactionProblem(): string | undefined {
    return this.#compactor.problem;
  }

  async #trackWrite<T>(run: () => Promise<T>): Promise<T> {
    const started = performance.now();
    const running = run();
    this.#writes.add(running);
    try {
      const result = await running;
      this.options.onCommit?.(1, (performance.now() - started) / 1000);
      return result;
    } finally {
      this.#writes.delete(running);
    }
  }

  #put(key: string, value: string, expected: number, options: WriteOptions): Promise<StoredValue> {
    return this.#trackWrite(async () => {
      await this.#ready();
      const bytes = this.#space.encode(key, value);
      checkRequestSize(key, bytes, this.#maxBytes);
      const since = this.#cache.revision;
      let result;
      for (let isRetry = false;; isRetry = true) {
        const lease = options.ttlSeconds === undefined
          ? undefined
          : await this.#leases.acquire(options.ttlSeconds).catch(throwUnavailable);
        try {
          result = await this.#transact(key, putTxn(this.#space.key(key), bytes, expected, lease), expected === 0);
          break;
        } catch (error) {
          if (!(error instanceof StorageUnavailable)) throw error;
          if (isQuotaExceeded(error.cause)) this.#writeFailure.record(error.message);
          if (isQuotaExceeded(error.cause) || (expected === 0 && error.outcomeUnknown)) {
            return { key, value, revision: await this.#findWrite({ key, value, expected, since }, error) };
          }
          if (lease === undefined || isRetry || !isLeaseNotFound(error.cause)) throw error;
          await this.#leases.drop(lease);
        }
      }
      this.#writeFailure.record(undefined);
      if (result.succeeded) return { key, value, revision: result.revision };
      if (!result.lost) throw new StorageConflict(result.current);
      // The conflict may have been caused by an earlier attempt of this write whose response was lost.
      const [first] = await this.#listChangesAfter(key, expected, result.revision);
      if (!first) throw unknownOutcomeError(key);
      if (first.value === value) return { key, value, revision: first.revision };
      throw new StorageConflict(result.current);
    });
  }

  /**
   * Searches the history for a write that failed with `error` but may have been applied, and returns its revision.
   * @throws `error` if the write is not in the history, or an unknown outcome if the history is not available.
   */
  async #findWrite({ key, value, expected, since }: AttemptedWrite, error: StorageUnavailable): Promise<number> {
    try {
      await this.#feed.sync();
    } catch {
      throw unavailable(error.cause, true);
    }
    const found = this.#cache.listChanges(key, since)
      .find((change) => change.previousRevision === expected && change.value === value);
    if (found) return found.revision;
    throw this.#cache.oldest <= since ? error : unavailable(error.cause, true);
  }

  /** Runs a compare-and-swap transaction. If the comparison fails, the result contains the key's current value. */
  async #transact(
    key: string,
    request: TxnRequest,
    once = false,
  ): Promise<{ succeeded: boolean; lost: boolean; revision: number; current: StoredValue | undefined }> {
    try {
      // Retrying an update is safe because the expected revision never recurs. A retried create could be applied twice
      // if the object is deleted between the attempts, so creates set `once`.
      const { value, lost } = await this.#connection.call(TXN, request, this.#timeoutMs, { once });
      const revision = Number(value.header!.revision);
      if (value.succeeded) this.#feed.recordWrite(revision);
      const kv = value.succeeded ? undefined : getCurrentValue(value);
      const current = kv && { key, value: this.#space.decode(key, kv.value), revision: Number(kv.modRevision) };
      return { succeeded: value.succeeded, lost, revision, current };
    } catch (error) {
      if (error instanceof StorageClosed || error instanceof StorageUnavailable) throw error;
      if (isTooLarge(error)) throw valueTooLarge(key, getValueSize(request), this.#maxBytes);
      throw unavailable(error);
    }
  }

  /** Waits for `revision`, then returns the key's changes after `expected`, or none if that history was dropped. */
  async #listChangesAfter(key: string, expected: number, revision: number): Promise<KeyChange[]> {
    try {
      await this.#feed.waitForRevision(revision);
    } catch (error) {
      throw unavailable(error, true);
    }
    return this.#cache.oldest <= expected ? this.#cache.listChanges(key, expected) : [];
  }

  #completePage(page: StoragePage, options: ListOptions): Promise<StoragePage> {
    return this.#whileOpen(() => this.#reader.complete(page, options));
  }

  async #listFromEtcd(prefix: string, revision: number, options: ListOptions): Promise<StoragePage> {
    await this.#history.assertRetained(revision);
    const request = {
      ...this.#space.range(prefix, options.after),
      revision: BigInt(revision),
      limit: BigInt(Math.min(options.limit ?? 0, Number.MAX_SAFE_INTEGER)),
    };
    try {
      const { value } = await this.#connection.call(RANGE, request, this.#timeoutMs);
      const items = value.kvs.flatMap((kv) => {
        const key = this.#space.toStorageKey(kv.key);
        return key === undefined
          ? []
          : [{ key, value: this.#space.decode(key, kv.value), revision: Number(kv.modRevision) }];
      });
      if (!value.more) return { items, revision, more: false };
      return { items, revision, more: true, remaining: Number(value.count) - value.kvs.length };
    } catch (error) {
      if (isCompacted(error)) throw new StorageCompacted(this.#cache.oldest);
      if (isFuture(error)) throw new StorageFuture(this.#cache.revision);
      throw unavailable(error);
    }
  }
}

function getValueSize(request: TxnRequest): number {
  const put = request.success[0]?.request;
  return put?.case === "requestPut" ? put.value.value.length : 0;
}

function unknownOutcomeError(key: string): StorageUnavailable {
  return new StorageUnavailable(
    `the write of ${key} to etcd may or may not have been applied. Read the object again to check`,
    true,
  );
}
