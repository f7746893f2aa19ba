/** Decides when a change leads to a reconcile, so that a loop reconciles only once it can store a result. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { CachePoller } from "./cache_poller.ts";

/** The longest time for which a change waits for an apply, which may hang or never be recorded. */
export const APPLY_WAIT_MS = 5_000;
/**
 * After a Release's spec changes, the observer postpones its reconcile until the Release controller has seen the new
 * spec, but at most for this long. That controller can have a backlog or be down.
 */
const MAX_DEFERRAL_MS = 30_000;

interface ScheduleOptions {
  clock: Clock;
  /** Changes of one Release within this time cause one reconcile. */
  debounceMs: number;
  /** Returns the ms until the loop may write results for the Release again. */
  untilWritable(key: string): number;
  /** Returns the IDs of the Release's entries that the controller is about to apply. */
  findAwaited(key: string): ReadonlySet<string>;
  enqueue(key: string, priority: boolean): void;
}

/** The changes of a Release since its last reconcile started. */
interface Changes {
  /** The monotonic time of the first one. */
  since: number;
  /** The IDs of the affected entries, or undefined if a change must not wait for an apply. */
  entries: Set<string> | undefined;
  /** Whether a rollout waits for the result. */
  priority?: boolean;
  cancelTimer?: (() => void) | undefined;
}

/** Collects the changes of each Release, and enqueues it once for all of them. */
export class Schedule {
  readonly #changes = new Map<string, Changes>();
  readonly #running = new Set<string>();
  /** For each polled Release, the entries that were awaited during its last reconcile. */
  readonly #awaited = new Map<string, ReadonlySet<string>>();
  readonly #poller: CachePoller;

  constructor(private readonly options: ScheduleOptions) {
    this.#poller = new CachePoller(options.clock, (key) => {
      const changes = this.#record(key, this.#awaited.get(key));
      changes.priority = true;
      this.#enqueueIfDue(key, changes);
    });
  }

  /** Records a change. If it affects only `entries`, it waits until the first of them has been applied. */
  add(key: string, entries?: ReadonlySet<string>): void {
    const { clock, debounceMs } = this.options;
    const changes = this.#record(key, entries);
    changes.cancelTimer ??= clock.after(debounceMs, () => this.#enqueueIfDue(key, changes));
  }

  /**
   * Enqueues the Release once `isDue` is true, or after {@link MAX_DEFERRAL_MS} at the latest. If another event
   * triggers a reconcile first, the deferred reconcile is canceled. If a reconcile is running now, this method does
   * nothing and returns false.
   */
  defer(key: string, isDue: () => boolean): boolean {
    if (this.#running.has(key)) return false;
    const { clock, findAwaited } = this.options;
    const end = clock.monotonic() + MAX_DEFERRAL_MS;
    this.#poller.set(key, () => {
      if (!isDue() && clock.monotonic() < end) return false;
      this.#awaited.set(key, findAwaited(key));
      return true;
    });
    return true;
  }

  /**
   * Runs a reconcile, which covers all changes so far.
   * @param reconcile Receives the monotonic time of the first change. If it returns `hasProgressed`, that function is
   * polled until the next reconcile, and counts as a change once it is true.
   */
  async run<T extends { hasProgressed?: (() => boolean) | undefined }>(
    key: string,
    reconcile: (changedAt: number) => Promise<T>,
  ): Promise<T> {
    const changes = this.#changes.get(key);
    changes?.cancelTimer?.();
    this.#changes.delete(key);
    this.#awaited.delete(key);
    this.#poller.set(key, undefined);
    const awaited = this.options.findAwaited(key);
    this.#running.add(key);
    try {
      const result = await reconcile(changes?.since ?? this.options.clock.monotonic());
      if (result.hasProgressed) this.#awaited.set(key, awaited);
      this.#poller.set(key, result.hasProgressed);
      return result;
    } finally {
      this.#running.delete(key);
    }
  }

  close(): void {
    this.#poller.close();
    for (const changes of this.#changes.values()) changes.cancelTimer?.();
  }

  #record(key: string, entries: ReadonlySet<string> | undefined): Changes {
    const since = this.options.clock.monotonic();
    const changes = this.#changes.getOrInsertComputed(key, () => ({ since, entries: new Set() }));
    if (entries?.size) entries.forEach((id) => changes.entries?.add(id));
    else changes.entries = undefined;
    return changes;
  }

  #enqueueIfDue(key: string, changes: Changes): void {
    const { clock, debounceMs, untilWritable, findAwaited, enqueue } = this.options;
    changes.cancelTimer?.();
    changes.cancelTimer = undefined;
    const awaitsApply = clock.monotonic() < changes.since + APPLY_WAIT_MS &&
      changes.entries?.isSubsetOf(findAwaited(key));
    if (awaitsApply) changes.priority = true;
    // A running reconcile may still write, which starts a new write interval.
    const delay = Math.max(untilWritable(key), awaitsApply || this.#running.has(key) ? debounceMs : 0);
    if (delay > 0) changes.cancelTimer = clock.after(Math.ceil(delay), () => this.#enqueueIfDue(key, changes));
    else enqueue(key, changes.priority ?? false);
  }
}
