/**
 * Evaluates a Prometheus check with range queries, so that no sample has to be stored. All times in queries are on the
 * clock of Prometheus. If Convoy's clock is behind, its own times would select data from before the rollout.
 * @module
 */
import { GAP_INTERVALS, listSelectors, type ValueRule } from "../../../shared/api/checks/mod.ts";
import {
  COLLECTING,
  describeFailure,
  FailureCounter,
  formatValue,
  type Outcome,
  type Probe,
  type ProbeSettings,
} from "./probe.ts";
import { type PrometheusGet, queryRange, queryTime, type Range } from "./prometheus_api.ts";

/** The number of samples per series in one request. It bounds the size of a response. */
const MAX_STEPS = 240;
/** The number of samples that the next poll reads again, because their data may have arrived late. */
const OVERLAP_STEPS = 4;
/** Scrapes and remote writes take time, so a sample of a soak is read only after one interval, or at most this. */
const MAX_SETTLE_MS = 30_000;

/** What one poll found in the range that decides the state. */
interface Coverage {
  /** The number of samples of each series. */
  counts: Map<string, number>;
  hasLastFailed: boolean;
}

export class PrometheusProbe implements Probe {
  readonly #failures = new Map<string, FailureCounter>();
  /** The time of the last sample that was searched for failures. */
  #scannedUntil = -Infinity;
  /** `settings.start`, or else the time of the first poll, on the clock of Prometheus. */
  #start: number | undefined;
  #worstValue: number | undefined;

  constructor(
    private readonly settings: ProbeSettings,
    private readonly rule: ValueRule,
    private readonly query: string,
    private readonly get: PrometheusGet,
  ) {}

  async poll(isOver: boolean, signal: AbortSignal): Promise<Outcome> {
    const { clock, start, intervalMs } = this.settings;
    const requestedAt = clock.now();
    const { now, readableUntil } = await queryTime(this.get, signal);
    if (start === undefined) {
      this.#start = Math.min(this.#start ?? now, now);
      const outcome = await this.#pollOnce(readableUntil, signal);
      // A value from before the step was due must not open it.
      return outcome.state === "Passed" && readableUntil < this.#start ? COLLECTING : outcome;
    }
    const receivedAt = clock.monotonic();
    // The latency of the request can only move the start to a later time.
    this.#start ??= start + now - requestedAt;
    const settled = Math.min(readableUntil, now - Math.min(intervalMs, MAX_SETTLE_MS));
    const outcome = await this.#pollSoak(this.#start, settled, isOver, signal);
    const nextPollMs = Math.max(0, intervalMs - settled % intervalMs - (clock.monotonic() - receivedAt));
    return { ...outcome, worstValue: this.#worstValue, nextPollMs };
  }

  async #pollOnce(at: number, signal: AbortSignal): Promise<Outcome> {
    const { check } = this.settings;
    const time = Math.floor(at / 1000) * 1000;
    const series = await this.#read({ from: time, to: time, stepMs: 1000 }, signal);
    const values = [...series.values()].map((samples) => samples.get(time) ?? NaN);
    this.#worstValue = undefined;
    values.forEach((value) => this.#recordValue(value));
    const worstValue = this.#worstValue;
    if (worstValue !== undefined && !this.rule.passes(worstValue)) {
      return { state: "Failed", message: describeFailure(check, "The value"), worstValue };
    }
    const isComplete = values.length > 0 && !values.some(Number.isNaN);
    return { ...isComplete || check.onNoData === "Pass" ? { state: "Passed" } : this.#describeNoData(), worstValue };
  }

  async #pollSoak(start: number, settled: number, isOver: boolean, signal: AbortSignal): Promise<Outcome> {
    const { check, periodMs, intervalMs: stepMs } = this.settings;
    // Query frontends move a range to multiples of its step. Such times are also the same after a restart.
    const roundUp = (time: number): number => Math.ceil(time / stepMs) * stepMs;
    const last = settled - settled % stepMs;
    if (last < start) return COLLECTING;
    const canPass = isOver && last - periodMs >= start;
    const decisiveFrom = canPass ? roundUp(last - periodMs) : last;
    const coverage: Coverage = { counts: new Map(), hasLastFailed: false };
    const first = Math.max(roundUp(start), Math.min(decisiveFrom, this.#scannedUntil - OVERLAP_STEPS * stepMs));
    for (let from = first; from <= last; from += MAX_STEPS * stepMs) {
      const to = Math.min(last, from + (MAX_STEPS - 1) * stepMs);
      for (const [series, samples] of await this.#read({ from, to, stepMs }, signal)) {
        if (await this.#scan(series, samples, { from: decisiveFrom, to: last, stepMs }, coverage)) {
          return { state: "Failed", message: describeFailure(check, `The value ${formatValue(this.#worstValue!)}`) };
        }
      }
      this.#scannedUntil = Math.max(this.#scannedUntil, to);
    }
    for (const [series, counter] of this.#failures) {
      if (!counter.hasFailedSince(last - periodMs - OVERLAP_STEPS * stepMs)) this.#failures.delete(series);
    }

    const counts = [...coverage.counts.values()];
    const isComplete = counts.length > 0 && counts.every((count) => count === (last - decisiveFrom) / stepMs + 1);
    if (isComplete || check.onNoData === "Pass") {
      return canPass && !coverage.hasLastFailed ? { state: "Passed" } : COLLECTING;
    }
    if (!canPass || counts.every((count) => count === 0)) return this.#describeNoData();
    return {
      state: "NoData",
      message: "Samples are missing or NaN for part of the soak period: " +
        "the check passes after a full period in which every series has a value",
    };
  }

  /** Adds the samples of a series to the coverage, and returns whether too many have failed. */
  async #scan(series: string, samples: Map<number, number>, decisive: Range, coverage: Coverage): Promise<boolean> {
    await this.settings.clock.awaitTimeSlice?.();
    let hasFailed = false;
    for (const [time, value] of samples) {
      if (time >= decisive.from) {
        coverage.counts.set(series, (coverage.counts.get(series) ?? 0) + (isNaN(value) ? 0 : 1));
      }
      this.#recordValue(value);
      if (isNaN(value) || this.rule.passes(value)) continue;
      coverage.hasLastFailed ||= time === decisive.to;
      if (!this.#failures.has(series)) this.#failures.set(series, new FailureCounter(this.settings));
      hasFailed ||= this.#failures.get(series)!.add(time);
    }
    return hasFailed;
  }

  #recordValue(value: number): void {
    if (isNaN(value) || value === this.#worstValue) return;
    if (this.#worstValue === undefined || this.rule.isWorse(value, this.#worstValue)) this.#worstValue = value;
  }

  /**
   * Returns the samples of each series, with NaN where Prometheus had no recent data. Its own result hides such a gap:
   * a selector repeats its last value for five minutes, and `or vector(0)` has a value even in an empty database.
   */
  async #read(range: Range, signal: AbortSignal): Promise<Map<string, Map<number, number>>> {
    const series = await queryRange(this.get, this.query, range, signal);
    if (series.size === 0) return series;
    const data = await this.#findData(range, signal);
    for (const samples of series.values()) {
      for (const time of samples.keys()) if (!data?.has(time)) samples.set(time, NaN);
    }
    return series;
  }

  /** Returns the times at which one of the query's selectors has a recently scraped sample. */
  async #findData(range: Range, signal: AbortSignal): Promise<Map<number, number> | undefined> {
    const count = async (expressions: string[]): Promise<Map<number, number> | undefined> => {
      if (expressions.length === 0) return undefined;
      const query = expressions.map((expression) => `count(${expression})`).join(" or ");
      return (await queryRange(this.get, query, range, signal)).values().next().value;
    };
    const recent = (selector: string): string => `last_over_time(${selector}[${this.#gapSeconds}s])`;
    const selectors = listSelectors(this.query);
    const data = await count(selectors.map(recent));
    if (data) return data;
    // A query can be about series that normally do not exist, such as ALERTS. Then any scrape is evidence.
    const needsNoSeries = selectors.length === 0 || /\b(vector|absent\w*)\s*\(/.test(this.query);
    return needsNoSeries && !await count(selectors) ? await count([recent("up")]) : undefined;
  }

  get #gapSeconds(): number {
    return GAP_INTERVALS * this.settings.intervalMs / 1000;
  }

  #describeNoData(): Outcome {
    return {
      state: "NoData",
      message: `The query returns no value or NaN, or its metrics were not scraped within ${this.#gapSeconds}s: ` +
        "check the query and the traffic, or raise interval",
    };
  }
}
