/** Polls for the cause of one unhealthy workload, outside of any reconcile. @module */
import type { InventoryEntry } from "../../../shared/api/mod.ts";
import { type Clock, type Logger, redactText, type Semaphore, sleep } from "../../../shared/base/runtime/mod.ts";
import { type KubeClient, type RateLimiter, StatusError } from "../../../shared/kube/client/mod.ts";
import { hasFinished } from "../hooks.ts";
import { CauseFinder, isFailingJob } from "./finder.ts";
import type { LiveObject } from "../../live/mod.ts";
import { hasHealthPrefix, HEALTH_PREFIXES } from "../../../shared/api/state/mod.ts";

/**
 * The polling interval grows while the cause stays the same. The first periodic search waits for the minimum interval,
 * so a workload that recovers sooner costs no request.
 */
const MIN_INTERVAL_MS = 2_000;
const MAX_INTERVAL_MS = 10_000;
const INTERVAL_STEP_MS = 500;
const MAX_CAUSE_LENGTH = 400;

export interface PollerDeps {
  client: KubeClient;
  /** Whether the client acts under a Grant. */
  isConfined: boolean;
  clock: Clock;
  /** Returns the time on the target's clock, in milliseconds since the epoch. */
  getTargetTime(): number;
  logger: Logger;
  /** Each periodic search takes a token from every one of these limiters. */
  limiters: readonly RateLimiter[];
  /** Limits the concurrent searches on the cluster. */
  slots: Semaphore;
  onChange(): void;
}

export class CausePoller {
  /** The immediate search that the workload's failure started. It is undefined once that search has finished. */
  urgentSearch: Promise<void> | undefined;
  cause: string | undefined;
  /** Whether the Pod may just be starting: it runs, and only its Events show `cause`, such as a failed probe. */
  isStarting: boolean;
  readonly #deps: PollerDeps;
  readonly #abort = new AbortController();
  readonly #finder: CauseFinder;
  #workload: LiveObject;
  #lastSearch: Promise<void> = Promise.resolve();
  #intervalMs = MIN_INTERVAL_MS;
  #hasFailed = false;

  /**
   * @param recorded Why the workload is unhealthy, as last stored in the ReleaseInventory. It is reported until a poll
   * replaces it.
   */
  constructor(deps: PollerDeps, workload: LiveObject, recorded: Pick<InventoryEntry, "cause" | "isStarting"> = {}) {
    this.cause = recorded.cause;
    this.isStarting = recorded.isStarting ?? false;
    this.#deps = deps;
    this.#workload = workload;
    this.#finder = new CauseFinder(deps.client, workload.metadata.namespace ?? "", this.#abort.signal);
    // The polling loop rejects only when the poller is stopped, which is not an error.
    this.#poll().catch(() => {});
  }

  /**
   * Reports whether this is the workload that the poller was started for, with the same spec. A Job's generation is
   * ignored, because deleting the Job increments it too, and the Job's cause must outlast that deletion.
   */
  follows({ metadata }: LiveObject): boolean {
    const { uid, generation } = this.#workload.metadata;
    return metadata.uid === uid && (metadata.generation === generation || this.#workload.kind === "Job");
  }

  /** Stores the workload's latest state, and searches immediately if it has just failed. */
  update(workload: LiveObject, isFailed: boolean): void {
    this.#workload = workload;
    if (this.#hasFailed || !(isFailed || isFailingJob(workload))) return;
    this.#hasFailed = true;
    this.urgentSearch = this.#queueSearch().finally(() => this.urgentSearch = undefined);
  }

  stop(): void {
    this.#abort.abort();
  }

  async #poll(): Promise<never> {
    const { clock, limiters } = this.#deps;
    const { signal } = this.#abort;
    for (;;) {
      await sleep(clock, this.#finder.hasMorePages ? MIN_INTERVAL_MS : this.#intervalMs, signal);
      for (const limiter of limiters) await limiter.acquire(signal);
      await this.#queueSearch();
    }
  }

  #queueSearch(): Promise<void> {
    return this.#lastSearch = this.#lastSearch.then(() => this.#search());
  }

  async #search(): Promise<void> {
    const { getTargetTime, logger, slots } = this.#deps;
    const { signal } = this.#abort;
    this.#intervalMs = Math.min(MAX_INTERVAL_MS, this.#intervalMs + INTERVAL_STEP_MS);
    try {
      const release = await slots.acquire(signal);
      const workload = this.#workload;
      const previous = hasHealthPrefix(this.cause, "UnknownCause") ? undefined : this.cause;
      const found = this.#finder.find(workload, previous, getTargetTime());
      const { cause, isStarting = false } = await found.finally(release);
      this.#setCause(cause);
      if (this.isStarting !== isStarting) this.#deps.onChange();
      this.isStarting = isStarting;
      if (hasFinished(workload) && !this.#finder.hasMorePages) this.stop();
    } catch (error) {
      if (error instanceof StatusError && error.code === 403) {
        const identity = this.#deps.isConfined ? "the Grant's ServiceAccount" : "the Cluster's credentials";
        this.#setCause(this.cause ?? `${HEALTH_PREFIXES.UnknownCause}allow ${identity} to list pods and replicasets`);
      } else if (!signal.aborted) {
        const { kind, metadata: { namespace, name } } = this.#workload;
        logger.debug("Cannot read the Pods of an unhealthy workload", { kind, namespace, name, error });
      }
    }
  }

  #setCause(found: string | undefined): void {
    const cause = found && redactText(found).replace(/\s+/g, " ").slice(0, MAX_CAUSE_LENGTH);
    // Keep the old cause if the new one is only a prefix of it. Some trailing details are visible only during part of a
    // retry cycle, and the status would otherwise change with every retry.
    if (cause === this.cause || cause && this.cause?.startsWith(cause)) return;
    this.cause = cause;
    this.#intervalMs = MIN_INTERVAL_MS;
    this.#deps.onChange();
  }
}
