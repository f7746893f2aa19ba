/**
 * Batches applications so that one write to their root Release switches them all. The root Release converts an Argo CD
 * or Flux repository to Releases, and each write to it makes Convoy convert and apply all of them again.
 * @module
 */
import type { Clock } from "../../shared/base/runtime/mod.ts";

/** If no application joins a batch for this long, the batch goes ahead without those that are still preparing. */
const QUIET_MS = 10_000;
/** The maximum time that an application waits for its batch. During that wait, no tool deploys the application. */
const MAX_WAIT_MS = 60_000;

export class Batch {
  #preparing = 0;
  #waiting: (PromiseWithResolvers<void> & { deadline: number }) | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(private readonly clock: Clock) {}

  /**
   * Runs `prepare`, and then waits until the `prepare` functions of all concurrent calls have ended too. The wait ends
   * earlier if no other `prepare` succeeds for `QUIET_MS`, and lasts at most `MAX_WAIT_MS`.
   */
  async gather(prepare: () => Promise<void>): Promise<void> {
    this.#preparing++;
    let ready: Promise<void>;
    try {
      await prepare();
      ready = this.#join();
    } finally {
      if (--this.#preparing === 0) this.#open();
    }
    await ready;
  }

  #join(): Promise<void> {
    const now = this.clock.monotonic();
    this.#waiting ??= { ...Promise.withResolvers<void>(), deadline: now + MAX_WAIT_MS };
    this.#cancelTimer?.();
    const delayMs = Math.max(0, Math.min(QUIET_MS, this.#waiting.deadline - now));
    this.#cancelTimer = this.clock.after(delayMs, () => this.#open());
    return this.#waiting.promise;
  }

  #open(): void {
    this.#cancelTimer?.();
    this.#waiting?.resolve();
    this.#waiting = undefined;
  }
}
