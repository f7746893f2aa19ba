/** In-memory state of a Release's hooks. @module */

export interface StartProblem {
  /**
   * - `Rejected`: a user has to fix something, so the hook fails immediately.
   * - `MissingDependency`, `Transient`: the hook fails if the problem outlasts its timeout.
   * - `Queued`: it waits for another hook, which has its own timeout.
   */
  cause: "Rejected" | "MissingDependency" | "Transient" | "Queued";
  message: string;
}

/** The backoff after a {@link StartProblem}. */
export interface StartDelay extends StartProblem {
  /** Time of the next try, in ms. */
  retryAt: number;
  attempts: number;
  /** The start of the rollout or uninstall attempt that this backoff belongs to, in ms. A later attempt ignores it. */
  attemptedAt: number;
}

/** The cached hook state of one Release. Losing it only repeats requests and events, or extends a wait. */
export class HookCache {
  /** Backoff of the hooks that could not be started, by hook ID. */
  readonly delays = new Map<string, StartDelay>();
  /** The IDs of hook runs whose objects have been cleaned up. */
  readonly cleaned = new Set<string>();
  /** The time, in ms, at which the uninstall of this generation started to wait for a successor. */
  successorWait: { generation: number | undefined; since: number } | undefined;
  readonly #reported = new Set<string>();

  /** Returns true only the first time that it is called with this ID. Used to deduplicate events. */
  isFirstReport(id: string): boolean {
    if (this.#reported.has(id)) return false;
    this.#reported.add(id);
    return true;
  }
}
