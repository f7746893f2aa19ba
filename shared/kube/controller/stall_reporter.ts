/** Reports the keys that wait for a worker behind slow reconciles. @module */
import { type Clock, type Logger, sleep } from "../../base/runtime/mod.ts";
import type { Informer, KubeObject } from "../client/mod.ts";
import { SLOW_KEY_MS, type WorkQueue } from "./work_queue.ts";

interface StallOptions {
  clock: Clock;
  informer: Pick<Informer<KubeObject>, "retain">;
}

/** Reports one key at a time, so that a long queue causes no burst of requests. */
export class StallReporter {
  onStalled: ((key: string) => Promise<void>) | undefined;
  /** The report in progress. A reconcile of its key must wait for it. */
  current: { key: string; done: Promise<void> } | undefined;
  readonly #abort = new AbortController();
  #running: Promise<void> | undefined;

  constructor(
    private readonly queue: WorkQueue,
    private readonly options: StallOptions,
    private readonly logger: Logger,
  ) {}

  start(): void {
    if (this.onStalled) this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      for (const key of this.queue.listStalled()) {
        this.current = { key, done: this.#report(key) };
        await this.current.done;
        this.current = undefined;
      }
      await sleep(this.options.clock, SLOW_KEY_MS / 2, signal).catch(() => {});
    }
  }

  async #report(key: string): Promise<void> {
    const { informer } = this.options;
    const retained = informer.retain?.(key);
    if (informer.retain && !retained) return;
    try {
      await this.onStalled!(key);
    } catch (error) {
      this.logger.debug("Cannot report that an object's reconcile is still waiting for a free worker", {
        key,
        error: String(error),
      });
    } finally {
      retained?.release();
    }
  }
}
