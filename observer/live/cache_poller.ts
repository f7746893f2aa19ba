/** Polls cached state whose changes trigger no reconcile. @module */
import { backoffDelay, type Clock } from "../../shared/base/runtime/mod.ts";

const BACKOFF = { minMs: 25, maxMs: 1_000, jitter: 0 };

/** Holds at most one check per key. A check costs far less than a reconcile, so it can run much more often. */
export class CachePoller {
  readonly #cancels = new Map<string, () => void>();
  #isClosed = false;

  constructor(private readonly clock: Clock, private readonly enqueue: (key: string) => void) {}

  /** Enqueues the key as soon as `check` is true. Replaces the key's previous check. */
  set(key: string, check: (() => boolean) | undefined, attempts = 0): void {
    this.#cancels.get(key)?.();
    this.#cancels.delete(key);
    if (!check || this.#isClosed) return;
    const poll = (): void => {
      if (!check()) return this.set(key, check, attempts + 1);
      this.#cancels.delete(key);
      this.enqueue(key);
    };
    this.#cancels.set(key, this.clock.after(backoffDelay(attempts, BACKOFF), poll));
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cancels.values()) cancel();
    this.#cancels.clear();
  }
}
