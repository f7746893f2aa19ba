/** An LRU cache that frees its expired entries. @module */
import { LRUCache } from "lru-cache";
import { cacheClock, type Clock, systemClock } from "./clock.ts";

const PURGE_INTERVAL_MS = 60_000;

/**
 * lru-cache keeps an expired entry until it is read or the cache is full, unless it may start a timer for each entry.
 * This cache removes them when it is written, so that its memory follows recent use instead of growing to the limit.
 */
export class ExpiringCache<V extends object> extends LRUCache<string, V> {
  #purgedAt = 0;

  constructor(options: LRUCache.Options<string, V, unknown> & { ttl: number }, clock: Clock = systemClock) {
    super({ ...options, ttlResolution: 0, perf: cacheClock(clock) });
  }

  override set(key: string, value: V, options?: LRUCache.SetOptions<string, V, unknown>): this {
    if (this.perf.now() - this.#purgedAt >= PURGE_INTERVAL_MS) {
      this.#purgedAt = this.perf.now();
      this.purgeStale();
    }
    return super.set(key, value, options);
  }
}
