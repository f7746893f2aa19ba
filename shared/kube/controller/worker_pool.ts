/** Worker pool that starts an overflow worker when a reconcile blocks for more than two seconds. @module */
import type { Clock } from "../../base/runtime/mod.ts";

/** A worker that spends this long on one key is replaced by an overflow worker. */
const BLOCKED_MS = 2_000;
/** A timer that fires this late indicates that the process is CPU-bound, so more workers would slow it down. */
const MAX_TIMER_LAG_MS = 50;
const MAX_OVERFLOW_WORKERS = 2_000;

interface WorkerPoolOptions {
  /** Number of workers, not counting overflow workers. */
  size: number;
  /** Whether the pool may exceed `size` while workers are blocked. */
  overflow: boolean;
  /** Whether workers wait for something that they all share, so that more of them would not help. */
  isSaturated?(): boolean;
  clock: Clock;
  /** Waits for the next key. Returning undefined stops the calling worker. */
  take(): Promise<string | undefined>;
  /** Processes one key. Must not throw. */
  work(key: string): Promise<void>;
}

/**
 * Runs workers until `take` has no more keys. Reconciles mostly wait for servers, so a few hanging servers could occupy
 * the entire pool. With `overflow`, a blocked worker is replaced and exits when it finishes its key.
 */
export async function runWorkerPool(options: WorkerPoolOptions): Promise<void> {
  const { size, overflow, clock, take, work } = options;
  const workers = new Set<Promise<void>>();
  let overflowWorkers = 0;
  const startWorker = () => {
    const running = processKeys().finally(() => workers.delete(running));
    workers.add(running);
  };
  const processKeys = async () => {
    for (let key = await take(); key !== undefined; key = await take()) {
      if (clock.awaitTimeSlice) await clock.awaitTimeSlice();
      let isReplaced = false;
      let cancel = () => {};
      const scheduleReplacement = () => {
        const due = clock.monotonic() + BLOCKED_MS;
        cancel = clock.after(BLOCKED_MS, () => {
          if (
            clock.monotonic() - due > MAX_TIMER_LAG_MS || overflowWorkers >= MAX_OVERFLOW_WORKERS ||
            options.isSaturated?.()
          ) {
            return scheduleReplacement();
          }
          isReplaced = true;
          overflowWorkers++;
          startWorker();
        });
      };
      if (overflow) scheduleReplacement();
      await work(key);
      cancel();
      if (!isReplaced) continue;
      overflowWorkers--;
      return;
    }
  };
  for (let i = 0; i < size; i++) startWorker();
  while (workers.size > 0) await Promise.all(workers);
}
