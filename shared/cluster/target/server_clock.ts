/** Follows the clock of a target's API server, against which the timestamps in its objects must be compared. @module */
import type { Clock } from "../../base/runtime/mod.ts";

/** The `Date` header has whole seconds and arrives late. Ignoring small differences keeps the estimate from going back. */
const TOLERANCE_MS = 5_000;

export class ServerClock {
  /** The server's time minus the local monotonic time. */
  #offset: number | undefined;

  constructor(private readonly clock: Clock) {}

  /** Records the `Date` header of a response. */
  observe(date: string | undefined): void {
    const offset = Date.parse(date ?? "") - this.clock.monotonic();
    if (Math.abs(offset - (this.#offset ?? Infinity)) > TOLERANCE_MS) this.#offset = offset;
  }

  /** Returns the server's time in milliseconds since the epoch, or undefined if it has not sent one. */
  now(): number | undefined {
    return this.#offset === undefined ? undefined : Math.round(this.clock.monotonic() + this.#offset);
  }
}
