/** Detects when the server's main thread exceeds the CPU budget without sending any response. @module */
import { measureCpuBudget, readCpuTime } from "./cpu_budget.ts";
import type { FuzzTarget } from "./server.ts";

/** Samples the CPU time of the server's main thread periodically and after every response. */
export class BusyThreadMonitor {
  readonly #timer = setInterval(() => this.#sample(), 500);
  /** Whether the system reports the CPU time of threads. Elapsed time is used otherwise. */
  readonly #hasCpuTime = readCpuTime("/proc/thread-self") !== undefined;
  #cpuAtLastResponse = 0;
  #reported = false;

  /** @param onBusy Called at most once between two responses, as soon as the budget is exceeded. */
  constructor(
    readonly server: FuzzTarget,
    readonly onBusy: (cpuMs: number) => void,
    readonly budgetMs = measureCpuBudget(),
  ) {
    this.recordResponse();
  }

  /** Stops sampling. */
  stop(): void {
    clearInterval(this.#timer);
  }

  /** Restarts the measurement because the server has sent a response. */
  recordResponse(): void {
    this.#cpuAtLastResponse = this.#sample();
    this.#reported = false;
  }

  #sample(): number {
    const now = this.#hasCpuTime ? this.server.mainThreadCpuTimeMs() : performance.now();
    // The process has exited, which the fuzzer reports as a crash.
    if (now === undefined) return this.#cpuAtLastResponse;
    const cpuMs = now - this.#cpuAtLastResponse;
    if (this.#cpuAtLastResponse > 0 && cpuMs > this.budgetMs && !this.#reported) {
      this.#reported = true;
      this.onBusy(Math.round(cpuMs));
    }
    return now;
  }
}
