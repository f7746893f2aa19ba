/** What the types of checks have in common. @module */
import type { CheckTiming } from "../../../shared/api/checks/mod.ts";
import type { CheckStatus, StepCheck } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";

export const REQUEST_TIMEOUT_MS = 15_000;

/** A sample could not be taken. The message is shown in the status, so it contains nothing from a Secret. */
export class CheckError extends Error {
  override readonly name = "CheckError";
}

export interface ProbeSettings extends CheckTiming {
  check: StepCheck;
  clock: Clock;
  /** The end of the delay in ms since the epoch. Unset for a check before the step. */
  start: number | undefined;
}

export interface Outcome {
  state: Exclude<CheckStatus["state"], "Waived">;
  /** It must not vary between equal results, because each change is written to the status. */
  message?: string;
  worstValue?: number | undefined;
  /** The time until the next poll, if it is not the interval. */
  nextPollMs?: number;
}

/** Evaluates a check against one endpoint with one query. */
export interface Probe {
  /**
   * @param isOver whether the soak period has ended and the check has yet to pass
   * @throws CheckError, PassError
   */
  poll(isOver: boolean, signal: AbortSignal): Promise<Outcome>;
}

export const COLLECTING: Outcome = { state: "Pending", message: "Collecting samples" };

/** Counts the failing samples of one series. */
export class FailureCounter {
  #times: number[] = [];

  constructor(private readonly settings: ProbeSettings) {}

  /** Records a sample once, and returns whether any one period now has more than `maxFailures`. */
  add(time: number): boolean {
    const { periodMs, check: { maxFailures = 0 } } = this.settings;
    if (this.#times.includes(time)) return false;
    this.#times = [...this.#times.filter((other) => other >= time - 2 * periodMs), time].sort((a, b) => a - b);
    return this.#times.some((first, i) => (this.#times[i + maxFailures] ?? Infinity) - first <= periodMs);
  }

  hasFailedSince(time: number): boolean {
    return this.#times.some((other) => other >= time);
  }
}

/** @param subject what failed, such as `The value 0.5` */
export function describeFailure({ pass, maxFailures }: StepCheck, subject: string): string {
  const count = maxFailures ? `, and more than ${maxFailures} of the samples failed` : "";
  return `${subject} does not satisfy "${pass.slice(0, 200)}"${count}`;
}

export function formatValue(value: number): string {
  return String(Number(value.toPrecision(6)));
}
