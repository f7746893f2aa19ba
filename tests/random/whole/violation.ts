/** A failure that the oracle found. @module */
import type { ReleaseModel } from "./model/release.ts";

export interface Violation {
  /** Names the check and its rule, such as `hold/paused`. Shrinking preserves it. */
  rule: string;
  message: string;
  release?: ReleaseModel | undefined;
}

/** Ends a run at its first violation. */
export class ViolationError extends Error {
  constructor(readonly violation: Violation) {
    super(`${violation.rule}: ${violation.message}`);
  }
}
