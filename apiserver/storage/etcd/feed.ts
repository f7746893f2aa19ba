/**
 * Keeps a {@link WatchCache} in sync with etcd by loading the state and then watching it. After a disconnect the watch
 * resumes from the last revision. The state is reloaded if etcd has compacted the missed changes.
 * @module
 */
import {
  Backoff,
  backoffDelay,
  type BackoffOptions,
  type Logger,
  sleep,
  systemClock,
} from "../../../shared/base/runtime/mod.ts";
import { createEvent } from "../watch_hub.ts";
import { type CacheChange, type HistoryEntry, shrinkValue, type WatchCache } from "../cache/mod.ts";
import { StorageCompacted, StorageUnavailable, type StoredValue } from "../contract.ts";
import type { EtcdConnection } from "./connection.ts";
import { isCompacted, isPermissionDenied, throwUnavailable, unavailable } from "./errors.ts";
import { type Event, Event_EventType, type RangeResponse } from "./gen/etcd.ts";
import { RANGE, STATUS, TXN } from "./methods.ts";
import { RevisionProbe } from "./probe.ts";
import { findCompressed, type KeySpace } from "./key_space.ts";
import { openWatch, type RunningWatch } from "./watch_stream.ts";
import { createTxn } from "./txn.ts";

/** The first page has a fixed number of keys. Later pages are sized to hold about {@link PAGE_BYTES}. */
const FIRST_PAGE_SIZE = 100;
const MAX_PAGE_SIZE = 10_000;
const PAGE_BYTES = 8_388_608;
const REWATCH_BACKOFF: BackoffOptions = { minMs: 50, maxMs: 2_000, jitter: 0 };
/** The watch is checked at this interval, and is restarted if it does not catch up within the maximum lag. */
const LAG_CHECK_INTERVAL_MS = 10_000;
const MAX_LAG_MS = 3_000;
/** The initial delay before a waiting reader triggers a progress request or a dummy write, and the backoff limit. */
const PROGRESS_DELAY_MS = 4;
const TOUCH_DELAY_MS = 30;
const MAX_PROGRESS_DELAY_MS = 500;

export class EtcdFeed {
  readonly #probe: RevisionProbe;
  readonly #aborter = new AbortController();
  #watch: RunningWatch | undefined;
  #running: Promise<void>;
  #loaded = false;
  #supportsProgress: boolean | undefined;
  #requestingProgress = false;
  /** The highest revision that a reader is waiting for. */
  #awaitedRevision = 0;
  /** The revision of this store's latest write. The watch reaches it without a progress request. */
  #lastWriteRevision = 0;
  #lastError: unknown = new StorageUnavailable("etcd is unavailable: the store is being loaded");
  #extending: Promise<void> = Promise.resolve();
  #loadedWaiters: (() => void)[] = [];

  constructor(
    readonly connection: EtcdConnection,
    readonly space: KeySpace,
    readonly cache: WatchCache,
    readonly options: { timeoutMs: number; logger: Logger },
  ) {
    this.#probe = new RevisionProbe(connection, space.internalKey("probe"), options.timeoutMs, (revision) => {
      options.logger.error(
        "Reloading the cache because the etcd revision decreased, which means that etcd's data was replaced",
        undefined,
        { revision },
      );
      this.#loaded = false;
      this.#watch?.cancel();
    });
    this.#running = this.#run();
    this.#monitorLag();
  }

  get loaded(): boolean {
    return this.#loaded;
  }

  /**
   * Waits until the cache contains every write that etcd committed before this call, and returns etcd's revision.
   * @throws StorageUnavailable
   */
  async sync(): Promise<number> {
    await this.ready();
    const revision = await this.#probe.revision().catch(throwUnavailable);
    await this.waitForRevision(revision);
    return revision;
  }

  /** Waits until the cache reaches `revision`. @throws StorageUnavailable on timeout. */
  async waitForRevision(revision: number, timeoutMs = this.options.timeoutMs): Promise<void> {
    if (this.cache.revision >= revision) return;
    this.#requestProgress(revision);
    await this.cache.waitForRevision(revision, timeoutMs);
  }

  recordWrite(revision: number): void {
    this.#lastWriteRevision = Math.max(this.#lastWriteRevision, revision);
  }

  /**
   * Loads older changes from etcd so that the cached history covers `from`.
   * @throws StorageCompacted, StorageUnavailable
   */
  async extendHistory(from: number): Promise<void> {
    await this.ready();
    this.#extending = this.#extending.catch(() => {}).then(() => this.#extend(from));
    await this.#extending;
  }

  async close(): Promise<void> {
    this.#aborter.abort();
    this.#watch?.cancel();
    for (const done of this.#loadedWaiters.splice(0)) done();
    await this.#running;
  }

  /** Waits until the cache is loaded. @throws StorageUnavailable on timeout. */
  async ready(): Promise<void> {
    if (this.#loaded) return;
    await new Promise<void>((resolve) => {
      const done = () => {
        clearTimeout(timer);
        this.#loadedWaiters = this.#loadedWaiters.filter((w) => w !== done);
        resolve();
      };
      const timer = setTimeout(done, this.options.timeoutMs);
      this.#loadedWaiters.push(done);
    });
    if (!this.#loaded) throw unavailable(this.#lastError);
  }

  async #run(): Promise<void> {
    const { signal } = this.#aborter;
    let errorLogged = false;
    const backoff = new Backoff(REWATCH_BACKOFF);
    while (!signal.aborted) {
      try {
        if (!this.#loaded) {
          this.#awaitedRevision = this.#lastWriteRevision = 0;
          await this.#load();
        }
        const lastRevision = this.cache.revision;
        const failure = await this.#runWatch(() => {
          if (errorLogged) this.options.logger.info("Resumed the etcd watch", { revision: this.cache.revision });
          errorLogged = false;
        });
        if (signal.aborted) return;
        if (failure) throw failure;
        if (this.cache.revision > lastRevision) backoff.reset();
      } catch (error) {
        if (signal.aborted) return;
        this.#lastError = error;
        if (!errorLogged) this.options.logger.error("Cannot watch etcd, retrying", error);
        errorLogged = true;
      }
      await this.#sleep(backoff.next());
    }
  }

  async #load(): Promise<void> {
    const items: (StoredValue & { unreadable?: Error })[] = [];
    const summaries = new Map<string, string>();
    let revision = 0;
    let limit = FIRST_PAGE_SIZE;
    for (let key = this.space.first;;) {
      const value = await this.#readPage(key, limit, revision);
      revision ||= Number(value.header!.revision);
      let bytes = 0;
      for (const kv of value.kvs) {
        bytes += kv.value.length;
        if (this.space.isMigrationMarker(kv.key)) throw this.#migrationError();
        const name = this.space.toStorageKey(kv.key);
        if (name === undefined) continue;
        const { value: text = "", unreadable } = this.space.toCacheChange(name, kv.value);
        const stored = { key: name, value: text, revision: Number(kv.modRevision) };
        if (unreadable) items.push({ ...stored, unreadable });
        else items.push(shrinkValue(stored, { compressed: findCompressed(kv.value), summaries }));
      }
      const last = value.kvs.at(-1);
      if (!value.more || !last) break;
      key = new Uint8Array([...last.key, 0]);
      limit = Math.max(1, Math.min(MAX_PAGE_SIZE, Math.floor(PAGE_BYTES / Math.max(1, bytes / value.kvs.length))));
    }
    const isReload = this.cache.revision > 0;
    this.cache.load(items, revision);
    if (isReload) this.cache.terminateWatchers(new StorageCompacted(revision));
    this.#loaded = true;
    for (const done of this.#loadedWaiters.splice(0)) done();
  }

  /** A page can time out if its values are much larger than the previous ones. Restarting the load would repeat that. */
  async #readPage(key: Uint8Array, limit: number, revision: number): Promise<RangeResponse> {
    const request = { key, rangeEnd: this.space.end, limit: BigInt(limit), revision: BigInt(revision) };
    try {
      return (await this.connection.call(RANGE, request, this.options.timeoutMs)).value;
    } catch (error) {
      if (!(error instanceof StorageUnavailable) || limit <= FIRST_PAGE_SIZE) throw error;
      return await this.#readPage(key, Math.ceil(limit / 4), revision);
    }
  }

  /** Applies watch events to the cache until the watch ends. Returns the error that ended it, if any. */
  async #runWatch(created: () => void): Promise<unknown> {
    this.#supportsProgress ??= await this.#progressIsReliable();
    const { first: key, end: rangeEnd } = this.space;
    const range = { key, rangeEnd, start: this.cache.revision + 1, previous: true };
    this.#watch = await openWatch(this.connection, range, {
      created,
      changes: (revision, events) => {
        if (events.some((e) => this.space.isMigrationMarker(e.kv!.key) && e.type !== Event_EventType.DELETE)) {
          this.#loaded = false;
          throw this.#migrationError();
        }
        this.cache.apply(revision, events.flatMap((e) => this.#toCacheChange(e) ?? []));
      },
      progress: (revision) => this.cache.advance(revision),
    });
    if (this.#aborter.signal.aborted) this.#watch.cancel();
    const { compacted, error } = await this.#watch.ended;
    this.#watch = undefined;
    if (compacted === undefined) return error;
    this.options.logger.error(
      "Reloading the cache and terminating watches because etcd compacted unread changes",
      undefined,
      { compacted },
    );
    this.#loaded = false;
    return undefined;
  }

  #migrationError(): StorageUnavailable {
    return new StorageUnavailable(
      `etcd is unavailable: a migration to ${this.space.prefix} is incomplete. If it was interrupted, run convoy storage migrate again`,
    );
  }

  #toCacheChange(event: Event): CacheChange | undefined {
    const key = this.space.toStorageKey(event.kv!.key);
    if (key === undefined) return undefined;
    const change = event.type === Event_EventType.DELETE ? { key } : this.space.toCacheChange(key, event.kv!.value);
    if (!this.cache.hasOnlySummary(key)) return change;
    if (!event.prevKv) {
      // etcd has compacted the previous value, without which watchers cannot be given this event.
      this.#loaded = false;
      throw new StorageUnavailable("etcd is unavailable: the store is being reloaded after a compaction");
    }
    return { ...change, replaced: this.space.toCacheChange(key, event.prevKv.value, true) };
  }

  /**
   * Makes the watch advance to `revision`, which may belong to a write outside the store's prefix and produce no event.
   * It requests a progress notification, or writes an internal key on etcd versions where those are unreliable.
   */
  #requestProgress(revision: number): void {
    if (revision <= this.#lastWriteRevision) return;
    this.#awaitedRevision = Math.max(this.#awaitedRevision, revision);
    if (this.#requestingProgress) return;
    this.#requestingProgress = true;
    void this.#pollProgress().finally(() => this.#requestingProgress = false);
  }

  async #pollProgress(): Promise<void> {
    for (let lastRevision = this.cache.revision, attempt = 0;; attempt++) {
      const minMs = this.#supportsProgress ? PROGRESS_DELAY_MS : TOUCH_DELAY_MS;
      await this.#sleep(backoffDelay(attempt, { minMs, maxMs: MAX_PROGRESS_DELAY_MS, jitter: 0 }));
      if (this.cache.revision >= this.#awaitedRevision || this.#aborter.signal.aborted) return;
      if (this.cache.revision > lastRevision) attempt = 0;
      lastRevision = this.cache.revision;
      if (this.#supportsProgress) this.#watch?.requestProgress();
      else await this.touch().catch(() => {});
    }
  }

  /** Writes an internal key so that the watch receives an event with a new revision. */
  async touch(): Promise<void> {
    const put = { key: this.space.internalKey("touched"), value: new Uint8Array() };
    await this.connection.call(TXN, createTxn([], { case: "requestPut", value: put }), this.options.timeoutMs);
  }

  /** Before etcd 3.4.31 and 3.5.13, a progress notification could overtake the events that it covers. */
  async #progressIsReliable(): Promise<boolean> {
    const version = await this.connection.call(STATUS, {}, this.options.timeoutMs).then(
      ({ value }) => value.version,
      // Some versions, such as 3.6.8, report their status only to the root role.
      (error) => isPermissionDenied(error) ? "0" : Promise.reject(error),
    );
    const [major = 0, minor = 0, patch = 0] = version.split(/[.-]/).map(Number);
    if (major !== 3) return major > 3;
    return minor > 5 || (minor === 5 && patch >= 13) || (minor === 4 && patch >= 31);
  }

  async #extend(from: number): Promise<void> {
    const { cache, space } = this;
    if (from >= cache.oldest) return;
    const until = cache.oldest;
    if (cache.firstChange() === undefined) await this.touch();
    const { first: key, end: rangeEnd } = space;
    const older: HistoryEntry[] = [];
    const watch = await openWatch(this.connection, { key, rangeEnd, start: from + 1, previous: true }, {
      changes: (revision, events) => {
        if (revision > until) return watch.cancel();
        for (const event of events) {
          const name = space.toStorageKey(event.kv!.key);
          if (name === undefined) continue;
          const before = event.prevKv;
          const previous = before &&
            { key: name, value: space.decode(name, before.value), revision: Number(before.modRevision) };
          const value = event.type === Event_EventType.DELETE ? undefined : space.decode(name, event.kv!.value);
          if (value === undefined && !previous) continue;
          older.push({ event: createEvent(name, revision, value, previous?.value), previous });
        }
      },
      progress: (revision) => revision > until && watch.cancel(),
    });
    const timer = setTimeout(() => watch.fail(new Error("timed out reading the history")), this.options.timeoutMs);
    const { compacted, error } = await watch.ended;
    clearTimeout(timer);
    if (compacted !== undefined) throw new StorageCompacted(compacted);
    if (error !== undefined) throw isCompacted(error) ? new StorageCompacted(until) : unavailable(error);
    if (cache.oldest === until) cache.prepend(from, older);
  }

  /** Periodically compares the cache with etcd's revision and restarts the watch if it has stalled. */
  async #monitorLag(): Promise<void> {
    const { signal } = this.#aborter;
    for (;;) {
      await this.#sleep(LAG_CHECK_INTERVAL_MS);
      if (signal.aborted) return;
      const watch = this.#watch;
      if (!this.#loaded || !watch) continue;
      try {
        const revision = await this.#probe.revision();
        await this.waitForRevision(revision, MAX_LAG_MS).catch(() => {
          if (this.cache.revision < revision && this.#watch === watch) watch.cancel();
        });
      } catch {
        // etcd is unreachable. The watch loop handles reconnecting.
      }
    }
  }

  /** Waits for `delayMs`, or until the feed is closed. */
  #sleep(delayMs: number): Promise<void> {
    return sleep(systemClock, delayMs, this.#aborter.signal).catch(() => {});
  }
}
