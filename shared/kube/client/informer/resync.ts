/** Schedules an informer's periodic resync and spreads it evenly over the period to avoid bursts. @module */
import type { Clock } from "../../../base/runtime/mod.ts";

/** Maximum number of batches per period. */
const MAX_BATCHES = 200;

interface ResyncOptions {
  clock: Clock;
  /** Interval at which each key is emitted. 0 disables the resync. */
  periodMs: number;
  /** Returns the keys to emit. It is called at the start of each period. */
  keys: () => Iterable<string>;
  emit: (key: string) => void;
}

/**
 * Emits each key once per period. Key i of n is due after (i + 0.5) / n of the period. Keys that are added during a
 * period wait for the next one. Returns a function that stops the resync.
 */
export function startResync({ clock, periodMs, keys, emit }: ResyncOptions): () => void {
  if (periodMs <= 0) return () => {};
  let stop = () => {};
  let stopped = false;
  const startPeriod = () => {
    const start = clock.monotonic();
    const all = [...keys()];
    let next = 0;
    const dueAt = (i: number) => start + ((i + 0.5) / all.length) * periodMs;
    const schedule = () => {
      if (stopped) return;
      if (next >= all.length) {
        stop = clock.after(Math.max(0, start + periodMs - clock.monotonic()), startPeriod);
        return;
      }
      stop = clock.after(Math.max(periodMs / MAX_BATCHES, dueAt(next) - clock.monotonic()), () => {
        while (next < all.length && dueAt(next) <= clock.monotonic()) emit(all[next++]!);
        schedule();
      });
    };
    schedule();
  };
  startPeriod();
  return () => {
    stopped = true;
    stop();
  };
}
