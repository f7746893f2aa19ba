/** Delays status writes that only report progress, because the next write often replaces them. @module */
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import { selectControllerDelay, WriteThrottle } from "../../../shared/status/release/mod.ts";

/** Tracks the delayed writes of all Releases. Losing it only causes earlier writes. */
export class StatusThrottle {
  readonly #throttle = new WriteThrottle();

  /** Returns how long writing `next` may be delayed, in ms. 0 means that it must be written now. */
  writeDelay(key: string, written: Release, next: ReleaseStatus, now: number): number {
    return this.#throttle.delay(key, selectControllerDelay(written.status ?? {}, next), now);
  }

  /** Returns the time of the Release's delayed write in ms, if it has one. */
  dueAt(key: string): number | undefined {
    return this.#throttle.dueAt(key);
  }

  forget(key: string): void {
    this.#throttle.forget(key);
  }
}
