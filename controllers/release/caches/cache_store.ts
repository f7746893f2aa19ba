/** Per-Release caches. Losing one may cost requests, but must not change the outcome of a reconcile. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { ApplyCache } from "./apply_cache.ts";
import { DriftCache } from "./drift_cache.ts";
import { HookCache } from "./hook_cache.ts";
import { PruneCache } from "./prune_cache.ts";
import { SteadyClock } from "./steady_clock.ts";

/** Caches the workloads that the current restart has finished, so that they are not read again. */
class RestartCache {
  request = "";
  /** The finished workloads by entry ID, each with the reason if it was skipped. */
  readonly finished = new Map<string, string | undefined>();
  polls = 0;
}

export interface ReleaseCaches {
  applyCache: ApplyCache;
  driftCache: DriftCache;
  hookCache: HookCache;
  pruneCache: PruneCache;
  restartCache: RestartCache;
}

interface Entry {
  uid: string | undefined;
  clock: SteadyClock;
  caches: ReleaseCaches;
}

export class CacheStore {
  readonly #byKey = new Map<string, Entry>();

  /** Returns the Release's caches. */
  get(release: Release): ReleaseCaches {
    return this.#getEntry(release).caches;
  }

  /**
   * Returns the time on the Release's {@link SteadyClock}. If that clock has jumped, the Release's caches are cleared,
   * because the retry times in them are no longer comparable with it.
   */
  readTime(release: Release, wallTime: number, monotonic: number): number {
    const entry = this.#getEntry(release);
    const { now, hasJumped } = entry.clock.read(release, wallTime, monotonic);
    if (hasJumped) entry.caches = createCaches();
    return now;
  }

  forget(key: string): void {
    this.#byKey.delete(key);
  }

  /**
   * Returns the Release's entry, creating it if needed. A Release that was recreated under the same name gets a new
   * one.
   */
  #getEntry(release: Release): Entry {
    const { uid } = release.metadata;
    const found = this.#byKey.get(keyOf(release));
    if (found && found.uid === uid) return found;
    const entry = { uid, clock: new SteadyClock(), caches: createCaches() };
    this.#byKey.set(keyOf(release), entry);
    return entry;
  }
}

function createCaches(): ReleaseCaches {
  return {
    applyCache: new ApplyCache(),
    driftCache: new DriftCache(),
    hookCache: new HookCache(),
    pruneCache: new PruneCache(),
    restartCache: new RestartCache(),
  };
}
