import { Backoff, type BackoffOptions, type Clock } from "../../base/runtime/mod.ts";
import { orAbort } from "../../kube/client/mod.ts";

/** The number of consecutive failures that opens the breaker. */
const FAILURE_THRESHOLD = 3;

interface BreakerOptions {
  clock: Clock;
  /** The delay between probes while the breaker is open. @default 1 s to 60 s */
  backoff?: BackoffOptions;
  /** Checks connectivity, and rejects if the cluster is unreachable. */
  probe: () => Promise<void>;
  onChange?: (closed: boolean) => void;
}

/** Opens after consecutive failures. While open, it sends one probe at a time with backoff until one succeeds. */
export class CircuitBreaker {
  readonly #options: BreakerOptions;
  readonly #backoff: Backoff;
  #failures = 0;
  #open = false;
  #lastError: Error | undefined;
  #nextProbe = 0;
  #cancel = () => {};
  #stopped = false;
  #closed = Promise.withResolvers<void>();

  constructor(options: BreakerOptions) {
    this.#options = options;
    this.#backoff = new Backoff({ minMs: 1_000, maxMs: 60_000, ...options.backoff });
    this.#closed.resolve();
  }

  get open(): boolean {
    return this.#open;
  }
  /** The most recent failure. It is cleared when the breaker closes. */
  get lastError(): Error | undefined {
    return this.#lastError;
  }
  /** The time until the next probe, or 0 if the breaker is closed or a probe is running. */
  get retryInMs(): number {
    return this.#open ? Math.max(0, this.#nextProbe - this.#options.clock.monotonic()) : 0;
  }

  /** Records a response from the cluster, which closes the breaker. */
  recordSuccess(): void {
    this.#failures = 0;
    if (!this.#open || this.#stopped) return;
    this.#open = false;
    this.#lastError = undefined;
    this.#cancel();
    this.#backoff.reset();
    this.#closed.resolve();
    this.#options.onChange?.(true);
  }

  /** Records a connection failure, and opens the breaker at the threshold. */
  recordFailure(error: Error): void {
    if (this.#stopped) return;
    this.#lastError = error;
    // Requests that were already in flight when the breaker opened are not counted.
    if (this.#open || ++this.#failures < FAILURE_THRESHOLD) return;
    this.#open = true;
    this.#closed = Promise.withResolvers();
    this.#schedule();
    this.#options.onChange?.(false);
  }

  /** Resolves once the breaker is closed. Rejects if the signal is aborted first. */
  whenClosed(signal: AbortSignal): Promise<void> {
    return this.#open ? orAbort(this.#closed.promise, signal) : Promise.resolve();
  }

  /** Cancels the pending probe and disables further `onChange` calls. */
  stop(): void {
    this.#stopped = true;
    this.#cancel();
    this.#closed.resolve();
  }

  #schedule(): void {
    const delay = this.#backoff.next();
    this.#nextProbe = this.#options.clock.monotonic() + delay;
    this.#cancel = this.#options.clock.after(delay, async () => {
      try {
        await this.#options.probe();
        this.recordSuccess();
      } catch (error) {
        if (error instanceof Error) this.#lastError = error;
        if (this.#open && !this.#stopped) this.#schedule();
      }
    });
  }
}
