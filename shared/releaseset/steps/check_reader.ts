/** What the planner needs from the checks of a step. @module */
import type { CheckStatus, StepCheck } from "../../api/mod.ts";

export interface CheckRequest {
  /** Number of the step, starting at 1. */
  step: number;
  check: StepCheck;
  revision: string;
  /** The clusters that wait for the revision if the check runs before the step, or else those that soak it. */
  clusters: readonly string[];
  /** Set for a check during the soak period. `since` is in ms since the epoch, and changes when the soak restarts. */
  soak?: { since: number; durationMs: number; isOver: boolean };
  /** The result in the status, if it is for this revision. */
  stored: CheckStatus | undefined;
}

/** Returns the latest result without waiting for a query. */
export type CheckReader = (request: CheckRequest) => CheckStatus;
