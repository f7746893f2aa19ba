/** The in-memory cache of a store's state and recent history. @module */
export { type CacheChange, type CacheLimits, type HistoryEntry, type KeyChange, WatchCache } from "./watch_cache.ts";
export { shrinkValue, summarize, Summary } from "./idle_values.ts";
