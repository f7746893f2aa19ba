/** Polls one probe until it is stopped, and holds its latest outcome. @module */
import { PassError } from "../../../shared/api/checks/mod.ts";
import { type Logger, startExpiryTimer } from "../../../shared/base/runtime/mod.ts";
import { CheckError, COLLECTING, type Outcome, type Probe, type ProbeSettings } from "./probe.ts";

/** A check before a step is polled at least this often. */
const BEFORE_POLL_MS = 10_000;
/** The age at which the pass of a check before a step expires, counted from its request. */
const MAX_AGE_MS = 30_000;
/** A pass lasts longer by the time that its request was queued, up to this, so that a large step can start. */
const MAX_QUEUE_ALLOWANCE_MS = 60_000;

export interface PollerOptions {
  settings: ProbeSettings;
  logger: Logger;
  /** Runs a poll within the limits on concurrency. */
  limit<T>(poll: () => Promise<T>, signal: AbortSignal): Promise<T>;
  /** Called when the state or the message of the outcome has changed. */
  onChange(): void;
}

export class Poller {
  readonly #stopped = new AbortController();
  #outcome: Outcome = COLLECTING;
  #isExpired = (): boolean => false;
  #isOver = false;
  /** Set while no poll is queued or running. */
  #cancelTimer: (() => void) | undefined;

  constructor(private readonly probe: Probe, private readonly options: PollerOptions) {
    this.#schedule(0);
  }

  get outcome(): Outcome {
    return this.#isExpired() ? COLLECTING : this.#outcome;
  }

  /** Sets whether the probe has to decide about the whole soak period. It then does so with a new request. */
  setOver(isOver: boolean): void {
    if (isOver === this.#isOver) return;
    this.#isOver = isOver;
    if (this.#outcome.state === "Passed") this.#outcome = COLLECTING;
    if (isOver && this.#cancelTimer) this.#schedule(0);
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#stopped.abort();
  }

  #schedule(delayMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.options.settings.clock.after(delayMs, () => {
      this.#cancelTimer = undefined;
      void this.#poll();
    });
  }

  async #poll(): Promise<void> {
    const { settings: { clock, start, intervalMs }, limit, onChange } = this.options;
    const { signal } = this.#stopped;
    const queuedAt = clock.monotonic();
    const isOver = this.#isOver;
    const hasPassed = start !== undefined && this.#outcome.state === "Passed";
    let isExpired = (): boolean => false;
    const outcome = await limit(() => {
      const getAge = startExpiryTimer(clock);
      const maxAgeMs = MAX_AGE_MS + Math.min(clock.monotonic() - queuedAt, MAX_QUEUE_ALLOWANCE_MS);
      isExpired = () => getAge() > maxAgeMs;
      return this.probe.poll(isOver && !hasPassed, signal);
    }, signal).catch((error) => this.#describeError(error));
    if (signal.aborted) return;

    const before = this.outcome;
    const isOutdated = isOver !== this.#isOver;
    // After a full period has passed, only a failure changes the result.
    if (outcome.state === "Failed" || !(isOutdated || hasPassed)) {
      this.#outcome = outcome;
      this.#isExpired = start === undefined && outcome.state === "Passed" ? isExpired : () => false;
    }
    if (start === undefined) this.#schedule(Math.min(intervalMs, BEFORE_POLL_MS));
    else if (outcome.state === "Failed") this.stop();
    else this.#schedule(isOutdated ? 0 : outcome.nextPollMs ?? intervalMs);
    if (before.state !== this.outcome.state || before.message !== this.outcome.message) onChange();
  }

  #describeError(error: unknown): Outcome {
    if (error instanceof CheckError) return { state: "Error", message: error.message };
    if (error instanceof PassError) return { state: "Error", message: `Cannot evaluate pass: ${error.message}` };
    if (!this.#stopped.signal.aborted) this.options.logger.error("Cannot run the check", error);
    return { state: "Error", message: "Cannot run the check: see the log of the controller manager" };
  }
}
