/** Adapts the number of concurrent requests to the load of a target cluster. @module */
import { type Clock, Semaphore } from "../../base/runtime/mod.ts";

export const INITIAL_LIMIT = 10;
/** Latency can have other causes than Convoy's requests, so only a 429 lowers the limit below this. */
const MIN_LIMIT_FOR_LATENCY = 4;
/** A response is slow if it takes twice the baseline of its type, plus this. */
const LATENCY_SLACK_MS = 50;
/** Time without growth after a 429. kube-apiserver doubles Retry-After if it rejects three requests per second. */
const HOLD_MS = 2_000;
/** Time after a decrease during which the limit grows by one per round trip, instead of doubling. */
const CAUTION_MS = 30_000;

interface AdaptiveLimitOptions {
  clock: Clock;
  /** Returns the current upper bound of the limit. */
  max(): number;
  onChange(limit: number): void;
}

/** The permission to send one request. Report its outcome, if there is one, before releasing it. */
export interface Slot {
  /** Reports a response. `type` names requests of similar cost, and is unset if the latency indicates nothing. */
  recordResponse(type: string | undefined): void;
  /** Reports a 429 response. */
  recordThrottled(): void;
  release(): void;
}

/** A concurrency limit that grows while requests wait for it, and halves on a 429 or on sustained high latency. */
export class AdaptiveLimit {
  readonly #options: AdaptiveLimitOptions;
  readonly #semaphore = new Semaphore(INITIAL_LIMIT);
  /** The lowest latency of each request type. An admission webhook therefore does not make its kind count as slow. */
  readonly #baselines = new Map<string, number>();
  #limit = INITIAL_LIMIT;
  #slowStreak = 0;
  #decreases = 0;
  #holdUntil = -Infinity;
  #cautiousUntil = -Infinity;

  constructor(options: AdaptiveLimitOptions) {
    this.#options = options;
    this.#set(INITIAL_LIMIT);
  }

  /** Waits for a slot, for which namespaces take turns. Rejects with the signal's reason if aborted. */
  async acquire(signal?: AbortSignal): Promise<Slot> {
    const release = await this.#semaphore.acquire(signal);
    const { clock } = this.#options;
    const sentAt = clock.monotonic();
    const decreases = this.#decreases;
    // A request that was sent before the last decrease does not show the effect of the current limit.
    const isCurrent = () => decreases === this.#decreases;
    return {
      release,
      recordResponse: (type) => {
        if (isCurrent()) this.#onResponse(type, clock.monotonic() - sentAt);
      },
      recordThrottled: () => {
        this.#holdUntil = clock.monotonic() + HOLD_MS;
        if (isCurrent()) this.#halve(1);
      },
    };
  }

  rejectWaiting(reason: unknown): void {
    this.#semaphore.rejectWaiting(reason);
  }

  #onResponse(type: string | undefined, latencyMs: number): void {
    if (type !== undefined) {
      const baseline = Math.min(this.#baselines.get(type) ?? Infinity, latencyMs);
      this.#baselines.set(type, baseline);
      this.#slowStreak = latencyMs > 2 * baseline + LATENCY_SLACK_MS ? this.#slowStreak + 1 : 0;
    }
    if (this.#slowStreak === 0) return this.#grow();
    // A pause of this process delays all requests in flight, but not those of the next round trip.
    if (this.#slowStreak < 2 * this.#limit) return;
    if (this.#limit > MIN_LIMIT_FOR_LATENCY) return this.#halve(MIN_LIMIT_FOR_LATENCY);
    // Fewer requests did not help, so this latency is normal now, for example on a new route or in a busy process.
    this.#baselines.clear();
    this.#slowStreak = 0;
  }

  #grow(): void {
    const now = this.#options.clock.monotonic();
    const isNeeded = this.#semaphore.waiting > 0 && now >= this.#holdUntil;
    this.#set(this.#limit + (!isNeeded ? 0 : now < this.#cautiousUntil ? 1 / Math.floor(this.#limit) : 1));
  }

  #halve(min: number): void {
    this.#decreases++;
    this.#slowStreak = 0;
    this.#cautiousUntil = this.#options.clock.monotonic() + CAUTION_MS;
    this.#set(Math.max(min, Math.floor(this.#limit / 2)));
  }

  #set(limit: number): void {
    const before = this.#semaphore.limit;
    this.#limit = Math.min(limit, this.#options.max());
    this.#semaphore.limit = Math.floor(this.#limit);
    if (this.#semaphore.limit !== before) this.#options.onChange(this.#semaphore.limit);
  }
}
