/** The cost budget of CEL evaluations. One unit is about one evaluated node, one list item or eight characters. @module */
import type { RE2JS } from "re2js";
import { type CpuTime, cpuTimeBetween, readCpuTime } from "../runtime/mod.ts";

/** Limits the CPU time of operations that are slower than their cost suggests. A budget normally takes a tenth of it. */
const TIME_LIMIT_MS = 2000;
/** Cheap evaluations never read the CPU time, which takes several system calls. */
const CLOCK_INTERVAL = 20_000;

/** An evaluation was stopped. The message states the limit, and never contains evaluated data. */
export class CostLimitError extends Error {
  override readonly name = "CostLimitError";
}

export class CostBudget {
  /** The regular expressions whose compilation this budget has paid for. */
  readonly patterns: Map<string, RE2JS> = new Map();
  #spent = 0;
  #nextCheck: number;
  #startedAt: CpuTime | undefined;

  constructor(readonly limit: number) {
    this.#nextCheck = Math.min(limit, CLOCK_INTERVAL);
  }

  get spent(): number {
    return Math.min(this.#spent, this.limit);
  }

  /** Pays for an operation before it runs. @throws CostLimitError, also on every later call */
  charge(cost: number): void {
    if ((this.#spent += cost) <= this.#nextCheck) return;
    if (this.#spent > this.limit) {
      throw new CostLimitError(`it exceeds the cost limit of ${this.limit.toLocaleString("en-US")}`);
    }
    const now = readCpuTime();
    if (cpuTimeBetween(this.#startedAt ??= now, now) > TIME_LIMIT_MS) {
      this.#spent = Infinity;
      throw new CostLimitError(`it exceeds the time limit of ${TIME_LIMIT_MS / 1000}s`);
    }
    this.#nextCheck = Math.min(this.limit, this.#spent + CLOCK_INTERVAL);
  }
}
