/**
 * Delivers each event to watchers exactly once and in order. A failing watcher affects neither writers nor other
 * watchers.
 * @module
 */
import type { StorageEvent } from "./contract.ts";

interface Watcher {
  /** The revision of the last event delivered to this watcher. */
  delivered: number;
  active: boolean;
  onEvent(event: StorageEvent): void;
  onLost(error: Error): void;
}

/** Builds the event for a change. `value` is undefined for a delete, and `previous` is undefined for a create. */
export function createEvent(
  key: string,
  revision: number,
  value: string | undefined,
  previous: string | undefined,
): StorageEvent {
  if (previous === undefined) return { type: "CREATE", key, value: value!, revision };
  return { type: value === undefined ? "DELETE" : "UPDATE", key, value: value ?? previous, previous, revision };
}

/**
 * Indexes a store's watchers by prefix. `onEvent` runs synchronously in the writer and should only buffer the event.
 */
export class WatchHub {
  #byPrefix = new Map<string, Set<Watcher>>();
  /** Counts the watched prefixes of each length. Matching a key takes one lookup per length, not one per watcher. */
  #lengths = new Map<number, number>();
  #queue: (() => void)[] = [];
  #delivering = false;

  /** Reports whether any watcher matches the key. If none does, the store can skip reading the previous value. */
  isWatched(key: string): boolean {
    for (const _ of this.#findWatchers(key)) return true;
    return false;
  }

  /** Yields each watched prefix of the key together with its watchers. */
  *#findWatchers(key: string): Generator<[prefix: string, watchers: Set<Watcher>]> {
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      const prefix = key.slice(0, length);
      const watchers = this.#byPrefix.get(prefix);
      if (watchers) yield [prefix, watchers];
    }
  }

  get size(): number {
    let n = 0;
    for (const set of this.#byPrefix.values()) n += set.size;
    return n;
  }

  /**
   * Adds a watcher and returns its cancel function. `backlog` must hold the past events under `prefix` after `from`.
   */
  add(
    prefix: string,
    from: number,
    backlog: Iterable<StorageEvent>,
    onEvent: (event: StorageEvent) => void,
    onLost: (error: Error) => void = () => {},
  ): () => void {
    const watcher: Watcher = { delivered: from, active: true, onEvent, onLost };
    this.#enqueue(() => {
      // Register only after the current delivery ends. That event is either in the backlog or not after `from`.
      if (watcher.active) this.#register(prefix, watcher);
      try {
        for (const event of backlog) this.#deliver(prefix, watcher, event);
      } catch (error) {
        // An unreadable event in the backlog terminates only this watch.
        this.#terminate(prefix, watcher, error);
      }
    });
    return () => this.#remove(prefix, watcher);
  }

  /** Delivers new events, which must all have the same revision. */
  publish(...events: StorageEvent[]): void {
    this.#enqueue(() => {
      const { revision } = events[0]!;
      const byPrefix = new Map<string, { set: Set<Watcher>; matching: StorageEvent[] }>();
      for (const event of events) {
        for (const [prefix, set] of this.#findWatchers(event.key)) {
          const found = byPrefix.get(prefix);
          if (found) found.matching.push(event);
          else byPrefix.set(prefix, { set, matching: [event] });
        }
      }
      for (const [prefix, { set, matching }] of byPrefix) {
        for (const watcher of set) {
          // Check once per revision, because keys that expire together produce several events with the same revision.
          if (watcher.delivered < revision) { for (const event of matching) this.#deliver(prefix, watcher, event); }
        }
      }
    });
  }

  /** Terminates the watchers of a key because one of its events cannot be decoded. */
  fail(key: string, error: Error): void {
    this.#enqueue(() => {
      for (const [prefix, set] of [...this.#findWatchers(key)]) {
        for (const watcher of set) this.#terminate(prefix, watcher, error);
      }
    });
  }

  close(error: Error): void {
    for (const [prefix, set] of this.#byPrefix) {
      for (const watcher of set) this.#terminate(prefix, watcher, error);
    }
  }

  /** Serializes deliveries, so that an event caused by a watch callback cannot overtake the event being delivered. */
  #enqueue(deliver: () => void): void {
    this.#queue.push(deliver);
    if (this.#delivering) return;
    this.#delivering = true;
    for (let next = this.#queue.shift(); next; next = this.#queue.shift()) next();
    this.#delivering = false;
  }

  #deliver(prefix: string, watcher: Watcher, event: StorageEvent): void {
    if (!watcher.active) return;
    watcher.delivered = event.revision;
    try {
      watcher.onEvent(event);
    } catch (error) {
      this.#terminate(prefix, watcher, error);
    }
  }

  #terminate(prefix: string, watcher: Watcher, error: unknown): void {
    this.#remove(prefix, watcher);
    try {
      watcher.onLost(error instanceof Error ? error : new Error(String(error)));
    } catch {
      // The watcher is already removed, and an error in its callback must not affect other watchers.
    }
  }

  #register(prefix: string, watcher: Watcher): void {
    let set = this.#byPrefix.get(prefix);
    if (!set) {
      this.#byPrefix.set(prefix, set = new Set());
      this.#lengths.set(prefix.length, (this.#lengths.get(prefix.length) ?? 0) + 1);
    }
    set.add(watcher);
  }

  #remove(prefix: string, watcher: Watcher): void {
    watcher.active = false;
    const set = this.#byPrefix.get(prefix);
    if (!set?.delete(watcher) || set.size > 0) return;
    this.#byPrefix.delete(prefix);
    const remaining = this.#lengths.get(prefix.length)! - 1;
    if (remaining > 0) this.#lengths.set(prefix.length, remaining);
    else this.#lengths.delete(prefix.length);
  }
}
