/** Per-Release caches. Losing one may cost requests, but must not change the outcome of a reconcile. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { ApplyCache } from "./apply_cache.ts";
import { DriftCache } from "./drift_cache.ts";
import { HookCache } from "./hook_cache.ts";
import { PruneCache } from "./prune_cache.ts";
import { isActionRunning, rolloutStatus } from "../../../shared/release/common/mod.ts";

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

/** If the wall clock and the monotonic clock diverge by more than this, the wall clock is considered to have jumped. */
const JUMP_MS = 2_000;
/**
 * How far a stored timestamp may be in the future without indicating that the wall clock was set back. Each rollout's
 * start time is at least a second after the previous one's, so rollouts in quick succession are slightly ahead.
 */
const AHEAD_MS = 30_000;

/**
 * A clock that protects a Release's timeouts from jumps of the wall clock. Timeouts count from timestamps in the
 * status, so a jump would shorten or extend them.
 *
 * Normally this clock equals the wall clock. After a jump, it continues at the pace of the monotonic clock. It returns
 * to the wall clock once the running work has finished and the wall clock has caught up with the stored timestamps.
 */
class SteadyClock {
  /** The last time minus the monotonic time at that moment. */
  #offset: number | undefined;

  /** Returns the time in ms since the epoch, and whether earlier readings are no longer comparable with it. */
  read(release: Release, wallTime: number, monotonic: number): { now: number; hasJumped: boolean } {
    const steady = this.#offset === undefined ? wallTime : Math.round(monotonic + this.#offset);
    const latest = findLatestTimestamp(release);
    const isAhead = latest > wallTime + AHEAD_MS;
    const continues = Math.abs(steady - wallTime) > JUMP_MS && (isAhead || isBusy(release));
    const now = continues ? steady : isAhead ? latest : wallTime;
    this.#offset = now - monotonic;
    return { now, hasJumped: Math.abs(now - steady) > JUMP_MS };
  }
}

function isBusy({ status = {} }: Release): boolean {
  const { history, remediation } = status;
  return (history !== undefined && rolloutStatus(status) === "Unknown") || isActionRunning(status) ||
    (remediation?.nextRetryAt ?? remediation?.rollbackAt) !== undefined;
}

function findLatestTimestamp({ metadata, status }: Release): number {
  const rollout = status?.history?.at(-1);
  const times = [
    metadata.deletionTimestamp,
    rollout?.startedAt,
    rollout?.finishedAt,
    status?.lifecycle?.startedAt,
    ...(status?.corrections ?? []).map(({ time }) => time),
  ];
  return times.reduce((latest, time) => Math.max(latest, time ? Date.parse(time) : 0), 0);
}
