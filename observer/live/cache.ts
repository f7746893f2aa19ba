/** The in-memory state that a loop keeps for each Release. @module */
import type { Release } from "../../shared/api/mod.ts";

export class ReleaseCache {
  /** The monotonic time of the last status or inventory write. */
  writtenAt = -Infinity;
  /** The monotonic time since which the inventory has had entries that await deletion. */
  unmonitoredSince: number | undefined;
}

/** Holds one cache per Release. A cache is reset if its Release is recreated or moves to another cluster. */
export class KeyedCache<M> {
  readonly #byKey = new Map<string, { identity: string; cache: M }>();

  constructor(readonly create: () => M) {}

  get(key: string, release: Release): M {
    const identity = `${release.metadata.uid} ${release.spec.cluster.name}`;
    let entry = this.#byKey.get(key);
    if (entry?.identity !== identity) this.#byKey.set(key, entry = { identity, cache: this.create() });
    return entry.cache;
  }

  peek(key: string): M | undefined {
    return this.#byKey.get(key)?.cache;
  }

  delete(key: string): void {
    this.#byKey.delete(key);
  }
}
