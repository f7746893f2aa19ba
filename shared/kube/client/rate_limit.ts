/** A token bucket rate limiter. @module */
import { type Clock, sleep } from "../../base/runtime/mod.ts";

/** Admits callers in order of arrival at a limited rate. */
export class RateLimiter {
  readonly #qps: number;
  readonly #burst: number;
  readonly #clock: Clock;
  #tokens: number;
  #refilledAt: number;

  /** Creates a limiter that allows `qps` calls per second on average and bursts of up to `burst` calls. */
  constructor(qps: number, burst: number, clock: Clock) {
    if (!(qps > 0)) throw new RangeError(`Cannot limit the rate: qps is ${qps} and must be above 0`);
    this.#qps = qps;
    this.#burst = Math.max(1, burst);
    this.#clock = clock;
    this.#tokens = this.#burst;
    this.#refilledAt = clock.monotonic();
  }

  /** Takes a token if one is available, and reports whether it did. */
  tryAcquire(): boolean {
    this.#refill();
    if (this.#tokens < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  /** Waits for a token. If the signal is aborted, returns the reserved token and rejects with the abort reason. */
  async acquire(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    this.#refill();
    this.#tokens -= 1;
    if (this.#tokens >= 0) return;
    try {
      await sleep(this.#clock, Math.ceil((-this.#tokens / this.#qps) * 1000), signal);
    } catch (error) {
      this.#tokens = Math.min(this.#burst, this.#tokens + 1);
      throw error;
    }
  }

  #refill(): void {
    const now = this.#clock.monotonic();
    this.#tokens = Math.min(this.#burst, this.#tokens + (now - this.#refilledAt) / 1000 * this.#qps);
    this.#refilledAt = now;
  }
}
