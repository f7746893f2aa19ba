/**
 * Caches a store's state and recent changes in memory, and serves gets, lists and watches without contacting the
 * backend. The backend applies changes to the cache in revision order.
 *
 * A recently changed value is a single string that the state, the history and all readers share. Other values are
 * compressed, or replaced by a {@link Summary}, for which the caller must read the backend.
 * @module
 */
import {
  type ListOptions,
  type StorageEvent,
  type StoragePage,
  StorageUnavailable,
  type StoredValue,
} from "../contract.ts";
import { compareKeys } from "../keys.ts";
import { createEvent, WatchHub } from "../watch_hub.ts";
import { shrinkValue, Summary } from "./idle_values.ts";
import { SortedKeys } from "./sorted_keys.ts";
import { partitionPoint } from "../../../shared/base/runtime/mod.ts";

/** Limits the history of the cache. Old changes are dropped when either limit is exceeded. */
export interface CacheLimits {
  /** The maximum number of changes. @default 50_000 */
  count: number;
  /** The maximum total length of the values, in characters. @default 67_108_864 */
  size: number;
}

/** A change to a key. `value` is unset for a delete, and `unreadable` is set if the value cannot be decoded. */
export interface CacheChange {
  key: string;
  value?: string;
  unreadable?: Error;
  /** The state before the change. It is required if the cache has only a summary of it. */
  replaced?: Pick<CacheChange, "value" | "unreadable">;
}

/** A change together with the value that it replaced. */
export interface HistoryEntry {
  readonly event: StorageEvent;
  readonly previous: StoredValue | undefined;
}

export interface KeyChange {
  revision: number;
  /** The new value, or undefined if the key was deleted. */
  value: string | undefined;
  /** The revision of the value that the change replaced, or 0 if it created the key. */
  previousRevision: number;
}

export class WatchCache {
  readonly #values = new Map<string, StoredValue>();
  readonly #unreadable = new Map<string, Error>();
  readonly #keys = new SortedKeys();
  readonly #hub = new WatchHub();
  readonly #limits: CacheLimits;
  #history: HistoryEntry[] = [];
  #size = 0;
  /** The history contains every change after this revision. */
  #base = 0;
  #revision = 0;
  #waiters: { revision: number; done(error?: Error): void }[] = [];

  constructor(limits: Partial<CacheLimits> = {}) {
    this.#limits = { count: 50_000, size: 67_108_864, ...limits };
  }

  /** The revision of the cached state, or 0 before the first {@link load}. */
  get revision(): number {
    return this.#revision;
  }

  /** The oldest revision from which lists and watches can be served. */
  get oldest(): number {
    return this.#base;
  }

  /** Replaces the cache with the state at `revision`. Call {@link terminateWatchers} if watchers missed changes. */
  load(items: Iterable<StoredValue & { unreadable?: Error }>, revision: number): void {
    this.#values.clear();
    this.#unreadable.clear();
    for (const item of items) {
      this.#values.set(item.key, item);
      if (item.unreadable) this.#unreadable.set(item.key, item.unreadable);
    }
    this.#keys.reset(this.#values.keys());
    this.#history = [];
    this.#size = 0;
    this.#base = revision;
    this.#revision = 0;
    this.advance(revision);
  }

  /** Applies all changes of one revision, which must be newer than the cache, and notifies the watchers. */
  apply(revision: number, changes: readonly CacheChange[]): void {
    const events: StorageEvent[] = [];
    const failed: [string, Error][] = [];
    for (const { key, value, unreadable, replaced } of changes) {
      const cached = this.#values.get(key);
      const previous = cached && { key, value: replaced?.value ?? cached.value, revision: cached.revision };
      const previousError = replaced?.unreadable ?? this.#unreadable.get(key);
      this.#unreadable.delete(key);
      if (unreadable) this.#unreadable.set(key, unreadable);
      const decodeError = unreadable ?? previousError;
      if (decodeError) failed.push([key, decodeError]);
      const event = this.#applyChange(key, unreadable ? "" : value, previous, revision);
      if (event && !decodeError) events.push(event);
    }
    this.#trim();
    this.advance(revision);
    if (events.length > 0) this.#hub.publish(...events);
    for (const [key, error] of failed) this.#hub.fail(key, error);
  }

  /** Records that there are no further changes up to `revision`. */
  advance(revision: number): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    if (this.#waiters.length === 0) return;
    const waiting = this.#waiters;
    this.#waiters = waiting.filter((waiter) => waiter.revision > revision);
    for (const waiter of waiting) if (waiter.revision <= revision) waiter.done();
  }

  /** Waits until the cache reaches `revision`. @throws StorageUnavailable on timeout. */
  waitForRevision(revision: number, timeoutMs: number): Promise<void> {
    if (this.#revision >= revision) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#waiters = this.#waiters.filter((waiter) => waiter !== waiting);
        reject(new StorageUnavailable("timed out waiting for the watch cache to catch up with the store"));
      }, timeoutMs);
      const waiting = {
        revision,
        done(error?: Error) {
          clearTimeout(timer);
          if (error) reject(error);
          else resolve();
        },
      };
      this.#waiters.push(waiting);
    });
  }

  /** Returns the current value. @throws StorageUnreadable if the value could not be decoded. */
  get(key: string): StoredValue | undefined {
    this.#assertReadable(key);
    return this.#values.get(key);
  }

  /** Works like {@link get}, but returns undefined for a summary, and for a value that cannot be decoded. */
  peek(key: string): StoredValue | undefined {
    return this.#unreadable.has(key) || this.hasOnlySummary(key) ? undefined : this.#values.get(key);
  }

  hasOnlySummary(key: string): boolean {
    return this.#values.get(key) instanceof Summary;
  }

  /** Lists the values under a prefix. Returns undefined if the requested revision is older than the history. */
  list(prefix: string, options: ListOptions = {}): StoragePage | undefined {
    const revision = Math.min(options.revision ?? this.#revision, this.#revision);
    if (revision < this.#base) return undefined;
    const overlay = revision < this.#revision ? this.#collectOldValues(prefix, revision) : undefined;
    const limit = options.limit || Infinity;
    const items: StoredValue[] = [];
    const page = { items, revision: options.revision ?? this.#revision };
    const { after } = options;
    for (const item of overlay ? this.#listHistorical(prefix, after, overlay) : this.#listCurrent(prefix, after)) {
      // Check the limit first, so that an unreadable value after this page does not fail the request.
      if (items.length === limit) {
        return overlay
          ? { ...page, more: true }
          : { ...page, more: true, remaining: this.#keys.countAfter(prefix, items.at(-1)!.key) };
      }
      if (this.#values.get(item.key) === item) this.#assertReadable(item.key);
      items.push(item);
    }
    return { ...page, more: false };
  }

  /** Starts a watch and returns its cancel function, or undefined if `from` is older than the history. */
  watch(
    prefix: string,
    from: number,
    onEvent: (event: StorageEvent) => void,
    onLost?: (error: Error) => void,
  ): (() => void) | undefined {
    if (from < this.#base) return undefined;
    return this.#hub.add(prefix, from, this.#replayEvents(prefix, from), onEvent, onLost);
  }

  /** Replaces an unreadable value that has become readable, for example after an encryption key was added. */
  repair(key: string, value: string, revision: number): void {
    const stored = this.#values.get(key);
    if (stored?.revision !== revision || !this.#unreadable.delete(key)) return;
    this.#values.set(key, shrinkValue({ key, value, revision }));
  }

  /** Discards the history up to `revision`. */
  compact(revision: number): void {
    if (revision <= this.#base) return;
    this.#drop(this.#indexAfter(revision));
    this.#base = Math.min(revision, this.#revision);
  }

  /** Extends the history backward. `older` must contain, in order, every change after `from` up to {@link oldest}. */
  prepend(from: number, older: readonly HistoryEntry[]): void {
    this.#history = [...older, ...this.#history];
    for (const { event } of older) this.#size += event.value.length;
    this.#base = from;
  }

  /** Returns the changes to a key after `revision` that are still in the history. */
  listChanges(key: string, revision: number): KeyChange[] {
    const changes: KeyChange[] = [];
    for (let i = this.#indexAfter(revision); i < this.#history.length; i++) {
      const { event, previous } = this.#history[i]!;
      if (event.key !== key) continue;
      changes.push({
        revision: event.revision,
        value: event.type === "DELETE" ? undefined : event.value,
        previousRevision: previous?.revision ?? 0,
      });
    }
    return changes;
  }

  /** Returns the revision of the first change in the history, or undefined if the history is empty. */
  firstChange(): number | undefined {
    return this.#history[0]?.event.revision;
  }

  terminateWatchers(error: Error): void {
    this.#hub.close(error);
  }

  /** Fails all watchers and waiting readers with `error` and empties the cache. */
  close(error: Error): void {
    this.terminateWatchers(error);
    for (const waiter of this.#waiters.splice(0)) waiter.done(error);
    this.#values.clear();
    this.#keys.reset([]);
    this.#history = [];
  }

  #applyChange(
    key: string,
    value: string | undefined,
    previous: StoredValue | undefined,
    revision: number,
  ): StorageEvent | undefined {
    if (value === undefined) {
      if (!previous) return undefined;
      this.#values.delete(key);
      this.#keys.delete(key);
    } else {
      if (!previous) this.#keys.add(key);
      this.#values.set(key, { key, value, revision });
    }
    const event = createEvent(key, revision, value, previous?.value);
    this.#history.push({ event, previous });
    this.#size += event.value.length;
    return event;
  }

  /** Drops the history that exceeds the limits. It works in batches to keep the amortized cost of a write constant. */
  #trim(): void {
    const { count, size } = this.#limits;
    if (this.#history.length <= count * 1.25 && this.#size <= size * 1.25) return;
    let n = 0;
    let remainingSize = this.#size;
    while (n < this.#history.length && (this.#history.length - n > count || remainingSize > size)) {
      remainingSize -= this.#history[n++]!.event.value.length;
    }
    const last = this.#history[n - 1];
    if (!last) return;
    // Changes that share a revision must be dropped together.
    while (this.#history[n]?.event.revision === last.event.revision) n++;
    this.#drop(n);
    this.#base = last.event.revision;
  }

  #drop(n: number): void {
    for (const { event } of this.#history.splice(0, n)) {
      this.#size -= event.value.length;
      const current = this.#values.get(event.key);
      if (current?.revision === event.revision) this.#values.set(event.key, shrinkValue(current));
    }
  }

  /** Returns the index of the first change after `revision`. */
  #indexAfter(revision: number): number {
    return partitionPoint(this.#history, ({ event }) => event.revision <= revision);
  }

  *#replayEvents(prefix: string, from: number): Generator<StorageEvent> {
    // Iterate over a copy, because a watch callback may write to the store and cause the history to be trimmed.
    for (const { event } of this.#history.slice(this.#indexAfter(from))) {
      if (event.key.startsWith(prefix)) yield event;
    }
  }

  *#listCurrent(prefix: string, after: string | undefined): Generator<StoredValue> {
    for (const key of this.#keys.range(prefix, after)) yield this.#values.get(key)!;
  }

  /** Returns the value at `revision` of each key that has changed since. */
  #collectOldValues(prefix: string, revision: number): Map<string, StoredValue | undefined> {
    const oldValues = new Map<string, StoredValue | undefined>();
    for (let i = this.#history.length - 1; i >= 0; i--) {
      const { event, previous } = this.#history[i]!;
      if (event.revision <= revision) break;
      if (event.key.startsWith(prefix)) oldValues.set(event.key, previous);
    }
    return oldValues;
  }

  /** Yields the values of an earlier revision in key order by overlaying `oldValues` on the current state. */
  *#listHistorical(
    prefix: string,
    after: string | undefined,
    oldValues: Map<string, StoredValue | undefined>,
  ): Generator<StoredValue> {
    const deleted = [...oldValues.values()]
      .filter((v) =>
        v !== undefined && !this.#values.has(v.key) && (after === undefined || compareKeys(v.key, after) > 0)
      )
      .map((v) => v!).sort((a, b) => compareKeys(a.key, b.key));
    let nextDeleted = 0;
    for (const key of this.#keys.range(prefix, after)) {
      while (nextDeleted < deleted.length && compareKeys(deleted[nextDeleted]!.key, key) < 0) {
        yield deleted[nextDeleted++]!;
      }
      const old = oldValues.has(key) ? oldValues.get(key) : this.#values.get(key);
      if (old) yield old;
    }
    while (nextDeleted < deleted.length) yield deleted[nextDeleted++]!;
  }

  #assertReadable(key: string): void {
    if (this.#unreadable.size === 0) return;
    const error = this.#unreadable.get(key);
    if (error) throw error;
  }
}
