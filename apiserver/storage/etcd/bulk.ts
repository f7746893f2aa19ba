/** Bulk access to a store in etcd, without a cache or a watch. Migrations and consistency checks use it. @module */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Buffer } from "node:buffer";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import type { StoredValue, WriteOptions } from "../contract.ts";
import { plainCodec } from "../value_codec.ts";
import { EtcdConnection } from "./connection.ts";
import {
  checkRequestSize,
  isTooLarge,
  REQUEST_OVERHEAD_BYTES,
  throwUnavailable,
  unavailable,
  valueTooLarge,
} from "./errors.ts";
import type { Compare, RangeRequestSchema, RangeResponse, TxnRequest, TxnResponse } from "./gen/etcd.ts";
import { Leases } from "./leases.ts";
import { RANGE, TXN } from "./methods.ts";
import type { EtcdStorageOptions } from "./options.ts";
import { KeySpace, MIGRATING } from "./key_space.ts";
import { compareRevision, createTxn, getCurrentValue, putTxn, type TxnOperation } from "./txn.ts";
import { EtcdHistory, NO_REVISION } from "./history.ts";

/** The number of keys that one request reads or deletes. */
const READ_PAGE_SIZE = 200;
const DELETE_PAGE_SIZE = 2_000;
/** Raising the revision uses this many concurrent empty writes, and checks the revision after each batch. */
const RAISE_CONCURRENCY = 128;
export const RAISE_BATCH_SIZE = 10_000;
/** While the revision is being raised, etcd is compacted after this many batches. */
const BATCHES_PER_COMPACTION = 20;
/** The limit on empty writes without compaction, which keeps them well below etcd's default quota of 2 GiB. */
const MAX_UNCOMPACTED_WRITES = 5_000_000;

interface EtcdState {
  revision: number;
  objects: number;
  /** The content of the migration marker, if a migration into this store is incomplete. */
  migration?: string;
}

/** Reads or replaces an entire store. During a migration, a marker key prevents API servers from using the store. */
export class EtcdBulk {
  readonly #connection: EtcdConnection;
  readonly #space: KeySpace;
  readonly #history: EtcdHistory;
  readonly #leases: Leases;
  readonly #timeoutMs: number;
  readonly #maxBytes: number;
  /** The revision at which this instance wrote the migration marker. */
  #markerRevision = 0n;

  /** Does not connect until the first request. @throws Error if an endpoint is invalid or a TLS file cannot be read. */
  constructor(endpoints: readonly string[], options: EtcdStorageOptions = {}) {
    this.#timeoutMs = options.timeoutMs ?? 8_000;
    this.#maxBytes = options.maxRequestBytes ?? 1_572_864;
    this.#connection = new EtcdConnection(endpoints, options);
    this.#space = new KeySpace(options.prefix ?? "/convoy", options.codec ?? plainCodec);
    this.#history = new EtcdHistory(this.#connection, this.#space, this.#timeoutMs);
    this.#leases = new Leases(this.#connection, options.clock ?? systemClock, this.#timeoutMs);
  }

  get prefix(): string {
    return this.#space.prefix;
  }

  /** Reads the revision, the object count and the migration marker. @throws StorageUnavailable */
  async readState(): Promise<EtcdState> {
    const { first, end } = this.#space;
    const all = await this.#range({ key: first, rangeEnd: end, countOnly: true });
    const internal = await this.#range({ ...this.#space.internalRange(), countOnly: true });
    const marker = (await this.#range({ key: this.#space.internalKey(MIGRATING) })).kvs[0];
    return {
      revision: Number(all.header!.revision),
      objects: Number(all.count - internal.count),
      ...(marker ? { migration: Buffer.from(marker.value).toString("utf8") } : {}),
    };
  }

  /** Writes the migration marker. This replaces the marker of any earlier migration, which can then no longer write. */
  async begin(text: string): Promise<void> {
    const put = { key: this.#space.internalKey(MIGRATING), value: Buffer.from(text) };
    const response = await this.#transact(createTxn([], { case: "requestPut", value: put }));
    this.#markerRevision = response.header!.revision;
  }

  /** Deletes every key of the store except the migration marker. Keys that another client adds meanwhile may remain. */
  async clear(): Promise<void> {
    const marker = Buffer.from(this.#space.internalKey(MIGRATING));
    const { first, end } = this.#space;
    for (const [from, to] of [[first, marker], [Buffer.concat([marker, Buffer.alloc(1)]), end]] as const) {
      // Delete in pages, because a single large delete stalls etcd and all of its watchers.
      for (let pages = Infinity; pages > 0; pages--) {
        const page = await this.#range({ key: from, rangeEnd: to, keysOnly: true, limit: BigInt(DELETE_PAGE_SIZE) });
        // The first count bounds the loop, because a client that keeps writing would never leave the range empty.
        pages = Math.min(pages, Math.ceil(Number(page.count) / DELETE_PAGE_SIZE));
        const last = page.kvs.at(-1);
        if (!last) break;
        const rangeEnd = Buffer.concat([last.key, Buffer.alloc(1)]);
        await this.#writeIfOwner({ case: "requestDeleteRange", value: { key: from, rangeEnd } });
      }
    }
  }

  /** Checks that raising the revision to `revision` cannot fill etcd. @throws Error if it could. */
  async checkRaise(revision: number): Promise<void> {
    const writes = revision - (await this.readState()).revision;
    if (writes <= MAX_UNCOMPACTED_WRITES || await this.#history.tryCompact(NO_REVISION)) return;
    throw new Error(
      `Cannot migrate to etcd: raising etcd's revision to that of the source store takes ${writes} writes, which could exhaust its quota because the etcd user lacks the permission to compact. ` +
        `Migrate as a user with the root role, or first raise the revision with etcdutl snapshot restore --bump-revision ${writes} --mark-compacted`,
    );
  }

  /** Raises etcd's revision to at least `revision`. Each increment takes one empty write. */
  async raiseRevision(revision: number, onProgress: (remaining: number) => void): Promise<void> {
    const key = this.#space.internalKey("raised");
    for (let step = 0;; step++) {
      const current = Number((await this.#range({ key, countOnly: true })).header!.revision);
      const remaining = revision - current;
      if (remaining <= 0) return;
      onProgress(remaining);
      // Without compaction, millions of writes would exhaust etcd's quota.
      if (step % BATCHES_PER_COMPACTION === BATCHES_PER_COMPACTION - 1) await this.#history.tryCompact(current);
      const steps = Math.min(remaining, RAISE_BATCH_SIZE);
      await repeatWrite(
        steps,
        () => this.#writeIfOwner({ case: "requestPut", value: { key, value: new Uint8Array() } }),
      );
    }
  }

  /** Checks that the encoded value fits in an etcd request. @throws StorageTooLarge */
  checkSize(key: string, value: string): void {
    // This is an upper bound on the encoded size, which avoids encoding small values.
    if (value.length * 3 + REQUEST_OVERHEAD_BYTES * 2 + key.length > this.#maxBytes) {
      checkRequestSize(key, this.#space.encode(key, value), this.#maxBytes);
    }
  }

  /** Stores a new object. @throws Error if the key holds a different value or another migration has started. */
  async put(key: string, value: string, options: WriteOptions = {}): Promise<void> {
    const bytes = this.#space.encode(key, value);
    checkRequestSize(key, bytes, this.#maxBytes);
    const lease = options.ttlSeconds === undefined
      ? undefined
      : await this.#leases.acquire(options.ttlSeconds).catch(throwUnavailable);
    const request = putTxn(this.#space.key(key), bytes, 0, lease);
    request.compare.push(this.#compareMarker());
    let response: TxnResponse;
    try {
      response = await this.#transact(request);
    } catch (error) {
      throw isTooLarge(error) ? valueTooLarge(key, bytes.length, this.#maxBytes) : error;
    }
    if (response.succeeded) return;
    const kv = getCurrentValue(response);
    // An identical value means that an earlier attempt succeeded and its response was lost.
    if (kv && this.#space.decode(key, kv.value) === value) return;
    throw kv
      ? new Error(`Cannot copy ${key}: another client wrote it to etcd during the migration`)
      : supersededError();
  }

  /** Yields all objects at a single revision, in key order. @throws StorageUnreadable, StorageUnavailable */
  async *pages(): AsyncGenerator<StoredValue[]> {
    for await (const page of this.rawPages()) {
      yield page.map(({ key, read, revision }) => ({ key, value: read(), revision }));
    }
  }

  /** Like {@link pages}, but defers decoding to `read`, which may throw StorageUnreadable. */
  async *rawPages(): AsyncGenerator<{ key: string; read(): string; revision: number }[]> {
    const { first, end } = this.#space;
    let revision = 0n;
    for (let key = first;;) {
      const page = await this.#range({ key, rangeEnd: end, limit: BigInt(READ_PAGE_SIZE), revision });
      revision ||= page.header!.revision;
      yield page.kvs.flatMap((kv) => {
        const name = this.#space.toStorageKey(kv.key);
        if (name === undefined) return [];
        return [{ key: name, read: () => this.#space.decode(name, kv.value), revision: Number(kv.modRevision) }];
      });
      const last = page.kvs.at(-1);
      if (!page.more || !last) return;
      key = Buffer.concat([last.key, Buffer.alloc(1)]);
    }
  }

  /** Discards the history so that no watch can resume from before the migration, then deletes the marker. */
  async end(): Promise<void> {
    await this.#writeIfOwner({ case: "requestDeleteRange", value: { key: this.#space.internalKey("raised") } });
    await this.#history.discard((await this.readState()).revision);
    await this.#writeIfOwner({ case: "requestDeleteRange", value: { key: this.#space.internalKey(MIGRATING) } }, true);
  }

  close(): void {
    this.#connection.close();
  }

  async #range(request: MessageInitShape<typeof RangeRequestSchema>): Promise<RangeResponse> {
    const call = this.#connection.call(RANGE, request, this.#timeoutMs);
    return (await call.catch(throwUnavailable)).value;
  }

  async #transact(request: TxnRequest): Promise<TxnResponse> {
    try {
      return (await this.#connection.call(TXN, request, this.#timeoutMs)).value;
    } catch (error) {
      throw isTooLarge(error) ? error : unavailable(error);
    }
  }

  /**
   * Applies a change only if this migration still owns the marker. Set `deletesMarker` if the change deletes the
   * marker, because a retry after a lost response then fails the ownership check.
   */
  async #writeIfOwner(change: TxnOperation, deletesMarker = false): Promise<void> {
    const request = createTxn([this.#compareMarker()], change);
    const { value, lost } = await this.#connection.call(TXN, request, this.#timeoutMs).catch(throwUnavailable);
    if (!value.succeeded && !(deletesMarker && lost && (await this.readState()).migration === undefined)) {
      throw supersededError();
    }
  }

  #compareMarker(): Compare {
    return compareRevision(this.#space.internalKey(MIGRATING), this.#markerRevision);
  }
}

/** Calls `write` `count` times, with enough concurrency for etcd to batch the writes. */
export async function repeatWrite(count: number, write: () => Promise<unknown>): Promise<void> {
  let started = 0;
  const run = async () => {
    while (started++ < count) await write();
  };
  await Promise.all(Array.from({ length: Math.min(RAISE_CONCURRENCY, count) }, run));
}

function supersededError(): Error {
  return new Error(
    "Cannot continue the migration: another migration into this store has started, or the migration marker was deleted",
  );
}
