/** Renders previews outside the reconciles, so that they take no worker, engine or cache entry from a rollout. @module */
import { backoffDelay, type Clock, type Logger, Semaphore } from "../../base/runtime/mod.ts";

/**
 * Previews mostly wait for a render engine. Several run concurrently so that a cluster that hangs does not block the
 * rest.
 */
const CONCURRENCY = 4;
const BACKOFF = { minMs: 1_000, maxMs: 300_000, jitter: 0.1 };

export type PreviewResult<T> = { value: T } | { error: string };

interface Job<T> {
  id: string;
  abort: AbortController;
  result?: PreviewResult<T>;
  cancelRetry?: () => void;
}

/** Holds at most one job for each Release. */
export class PreviewQueue<T> {
  /** Receives the key of each Release that has a new result. */
  enqueue: (key: string) => void = () => {};
  readonly #jobs = new Map<string, Job<T>>();
  readonly #slots = new Semaphore(CONCURRENCY, { hasSpare: true });

  constructor(private readonly deps: { clock: Clock; logger: Logger }) {}

  /** Returns the latest result of the job `id`, and starts that job if it is new. A failed job is retried until it is removed. */
  poll(key: string, id: string, run: (signal: AbortSignal) => Promise<PreviewResult<T>>): PreviewResult<T> | undefined {
    const known = this.#jobs.get(key);
    if (known?.id === id) return known.result;
    this.remove(key);
    const job: Job<T> = { id, abort: new AbortController() };
    this.#jobs.set(key, job);
    void this.#attempt(key, job, run, 0);
    return undefined;
  }

  remove(key: string): void {
    const job = this.#jobs.get(key);
    job?.abort.abort();
    job?.cancelRetry?.();
    this.#jobs.delete(key);
  }

  close(): void {
    for (const key of [...this.#jobs.keys()]) this.remove(key);
  }

  async #attempt(
    key: string,
    job: Job<T>,
    run: (signal: AbortSignal) => Promise<PreviewResult<T>>,
    attempts: number,
  ): Promise<void> {
    const { signal } = job.abort;
    const previous = job.result;
    try {
      const release = await this.#slots.acquire(signal, key.split("/")[0]);
      job.result = await run(signal).finally(release);
    } catch (error) {
      if (signal.aborted) return;
      this.deps.logger.error("Cannot render the preview of a ReleaseSet revision", error, { release: key });
      job.result = { error: "an unexpected error occurred; see the log of the Release controller" };
    }
    if (signal.aborted) return;
    const { result } = job;
    if ("error" in result) {
      const retry = (): void => void this.#attempt(key, job, run, attempts + 1);
      job.cancelRetry = this.deps.clock.after(backoffDelay(attempts, BACKOFF), retry);
      if (previous && "error" in previous && previous.error === result.error) return;
    }
    this.enqueue(key);
  }
}
