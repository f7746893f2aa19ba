/** Evaluates an HTTP check. @module */
import { GAP_INTERVALS, type HttpRule } from "../../../shared/api/checks/mod.ts";
import type { HttpResponse } from "../../../shared/base/net/mod.ts";
import {
  CheckError,
  COLLECTING,
  describeFailure,
  FailureCounter,
  type Outcome,
  type Probe,
  type ProbeSettings,
} from "./probe.ts";
import { describeStatusCode } from "./secret_endpoints.ts";

/** Status codes that are about Convoy's request, and say nothing about the application. */
const REQUEST_ERRORS: readonly number[] = [401, 403, 407, 429];

/** An endpoint cannot be asked about the past, so only the responses that this process received are evidence. */
export class HttpProbe implements Probe {
  readonly #failures: FailureCounter;
  /** The monotonic times of the first and the last sample since the last gap. */
  #observed: { first: number; last: number } | undefined;

  constructor(
    private readonly settings: ProbeSettings,
    private readonly rule: HttpRule,
    private readonly get: (signal: AbortSignal) => Promise<HttpResponse>,
  ) {
    this.#failures = new FailureCounter(settings);
  }

  async poll(isOver: boolean, signal: AbortSignal): Promise<Outcome> {
    const { check, clock, start, periodMs, intervalMs } = this.settings;
    if (start !== undefined && !this.#observed && clock.now() < start) {
      return { ...COLLECTING, nextPollMs: Math.min(intervalMs, start - clock.now()) };
    }
    const sentAt = clock.monotonic();
    const { status, text } = await this.get(signal);
    const isSample = status < 300 || (this.rule.readsStatus && status >= 400 && !REQUEST_ERRORS.includes(status));
    if (!isSample) throw new CheckError(describeStatusCode("The endpoint", status));
    const passes = this.rule.passes(status, text);
    if (!passes && (start === undefined || this.#failures.add(sentAt))) {
      return { state: "Failed", message: describeFailure(check, `The response with status ${status}`) };
    }
    if (start === undefined) return { state: "Passed" };

    const first = this.#observed && sentAt - this.#observed.last <= GAP_INTERVALS * intervalMs
      ? this.#observed.first
      : sentAt;
    this.#observed = { first, last: clock.monotonic() };
    const missingMs = periodMs - (sentAt - first);
    if (!isOver) return COLLECTING;
    if (missingMs <= 0) return passes ? { state: "Passed" } : COLLECTING;
    if (missingMs <= intervalMs) return { ...COLLECTING, nextPollMs: missingMs };
    return {
      state: "NoData",
      message: "Responses are missing for part of the soak period: the check passes after a full period without a gap",
    };
  }
}
