/** Polls cached state whose changes trigger no reconcile. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";

const FIRST_POLL_MS = 25;
const SWEEP_MS = 1_000;

type Check = () => boolean;

/**
 * Polls a check for each Release, and enqueues the Release once its check returns true. A check is a function that
 * tests cached state. It costs far less than a reconcile, so it can run much more often.
 *
 * Each check starts with its own timer, and its interval doubles after every poll. Once the interval reaches one
 * second, the check moves to a shared timer. This saves CPU time when many Releases wait, because a timer costs more
 * than a check.
 */
export class CachePoller {
  readonly #cancels = new Map<string, () => void>();
  readonly #swept = new Map<string, Check>();
  #cancelSweep: (() => void) | undefined;
  #isClosed = false;

  constructor(private readonly clock: Clock, private readonly enqueue: (key: string) => void) {}

  /** Enqueues the key as soon as `check` is true. Replaces the key's previous check. */
  set(key: string, check: Check | undefined, delayMs: number = FIRST_POLL_MS): void {
    this.#cancels.get(key)?.();
    this.#cancels.delete(key);
    this.#swept.delete(key);
    if (!check || this.#isClosed) return;
    if (delayMs >= SWEEP_MS) {
      this.#swept.set(key, check);
      return this.#scheduleSweep();
    }
    const poll = (): void => {
      if (!check()) return this.set(key, check, 2 * delayMs);
      this.#cancels.delete(key);
      this.enqueue(key);
    };
    this.#cancels.set(key, this.clock.after(delayMs, poll));
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelSweep?.();
    for (const cancel of this.#cancels.values()) cancel();
    this.#cancels.clear();
    this.#swept.clear();
  }

  #scheduleSweep(): void {
    this.#cancelSweep ??= this.clock.after(SWEEP_MS, () => {
      this.#cancelSweep = undefined;
      this.#swept.forEach((check, key) => {
        if (!check()) return;
        this.#swept.delete(key);
        this.enqueue(key);
      });
      if (this.#swept.size > 0) this.#scheduleSweep();
    });
  }
}
