/** Remembers why a store that can still be read rejects writes. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";

/** Without further writes, it is unknown whether the cause remains. */
const MAX_AGE_MS = 60_000;

export class WriteFailure {
  #last: { message: string; at: number } | undefined;

  constructor(private readonly clock: Clock) {}

  /** Records the cause and the fix of a failed write, or with undefined a successful write. */
  record(message: string | undefined): void {
    this.#last = message === undefined ? undefined : { message, at: this.clock.monotonic() };
  }

  /** The message of the last write, if it failed recently. */
  get message(): string | undefined {
    return this.#last && this.clock.monotonic() - this.#last.at < MAX_AGE_MS ? this.#last.message : undefined;
  }
}
