/** Runs the periodic tasks that keep keys, certificates and their copies current. @module */
import { type Clock, type Logger, type Metrics, sleep } from "../../shared/base/runtime/mod.ts";

const INTERVAL_MS = 2_000;

export interface SyncLoop {
  /** Aborts when the loop stops. */
  signal: AbortSignal;
  /** Calls `sync` every two seconds. Each failure is counted, and logged unless it repeats the previous one. */
  repeat(task: string, sync: () => Promise<void>): void;
  stop(): Promise<void>;
}

export function createSyncLoop(
  { clock, logger, metrics }: { clock: Clock; logger: Logger; metrics: Metrics },
): SyncLoop {
  const abort = new AbortController();
  const { signal } = abort;
  const running: Promise<void>[] = [];
  const errors = metrics.counter(
    "convoy_apiserver_key_sync_errors_total",
    "Number of failed attempts to update keys, certificates, issued kubeconfigs or the APIService, by task",
    ["task"],
  );
  async function run(task: string, sync: () => Promise<void>): Promise<void> {
    errors.inc({ task }, 0);
    for (let lastError = "";;) {
      try {
        await sleep(clock, INTERVAL_MS, signal);
        await sync();
        lastError = "";
      } catch (error) {
        if (signal.aborted) return;
        errors.inc({ task });
        if (String(error) !== lastError) logger.error("Cannot update keys or certificates, retrying", error, { task });
        lastError = String(error);
      }
    }
  }
  return {
    signal,
    repeat: (task, sync) => void running.push(run(task, sync)),
    async stop() {
      abort.abort();
      await Promise.all(running);
    },
  };
}
