/** Collects the reasons why a process cannot do its work. @module */
import { type Clock, type Logger, redactText } from "../base/runtime/mod.ts";

const LOG_INTERVAL_MS = 60_000;
const PENDING = "starting";

/** The state of named checks, such as a watch or a Lease. The process is ready when none is pending or failing. */
export class Readiness {
  readonly #problems = new Map<string, string>();
  readonly #loggedAt = new Map<string, number>();
  #onSettled = () => {};

  constructor(private readonly clock: Clock, private readonly logger: Logger) {}

  /** Adds a check that has no result yet. */
  expect(check: string): void {
    this.#problems.set(check, PENDING);
  }

  /** Records a success, or a failure if `error` is set. A check that keeps failing is logged once a minute. */
  report(check: string, error?: unknown): void {
    const now = this.clock.monotonic();
    const wasReady = !this.#problems.has(check);
    if (error === undefined) this.#problems.delete(check);
    else {
      this.#problems.set(check, redactText(error instanceof Error ? error.message : String(error)));
      // A single interruption, such as the restart of one API server, is not worth an error.
      if (!wasReady && now - (this.#loggedAt.get(check) ?? -Infinity) >= LOG_INTERVAL_MS) {
        this.#loggedAt.set(check, now);
        this.logger.error("Not ready", error, { check });
      }
    }
    if (this.#isSettled()) this.#onSettled();
  }

  /** Describes the pending and failing checks, optionally only those in `only`. */
  problems(only?: { has(check: string): boolean }): string[] {
    return [...this.#problems].filter(([check]) => only?.has(check) ?? true).map(([check, problem]) =>
      `${check}: ${problem}`
    );
  }

  /** Resolves when the process is ready, a check has failed or the time is up. Supports one caller at a time. */
  async whenSettled(timeoutMs: number): Promise<void> {
    if (this.#isSettled()) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onSettled = resolve;
    await promise.finally(this.clock.after(timeoutMs, resolve));
  }

  #isSettled(): boolean {
    return this.#problems.size === 0 || this.#problems.values().some((problem) => problem !== PENDING);
  }
}
