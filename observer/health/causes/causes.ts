/**
 * Adds causes to the health results of workloads and hooks. A cause is the underlying failure that Pods and Events
 * show, such as an image that cannot be pulled.
 * @module
 */
import type { Release, ReleaseInventory } from "../../../shared/api/mod.ts";
import { Semaphore } from "../../../shared/base/runtime/mod.ts";
import { type Target, unconfined } from "../../../shared/cluster/target/mod.ts";
import { isKubeMessage, keyOf, RateLimiter, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import {
  type AssessedHook,
  entryId,
  hookId,
  hookObject,
  type ManagedEntry,
  recordedHooks,
} from "../../../shared/status/inventory/mod.ts";
import type { ObserverDeps } from "../../live/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import { runningHooks } from "../hooks.ts";
import type { RedactFor } from "../redact_results.ts";
import { runsPods } from "./finder.ts";
import { CausePoller, type PollerDeps } from "./poller.ts";
import { formatEntry } from "../../../shared/api/state/mod.ts";

/** The limits on periodic searches for causes, per second, in total and per cluster. */
const TOTAL_RATE = 25;
const CLUSTER_RATE = 5;
const BURST = 50;
/** Concurrent searches per cluster. The cluster's other request slots stay free for assessments. */
const CLUSTER_CONCURRENCY = 3;
/**
 * How long a reconcile waits for the cause of a result that will fail the rollout. The rollout's failure is reported
 * only once, so a cause that is found later would be missing from that report.
 */
const FAILURE_WAIT_MS = 500;

interface Result {
  state: string | undefined;
  message?: string | undefined;
  cause?: string | undefined;
  isStarting?: boolean | undefined;
  /** The object that was assessed. */
  object?: Unstructured | undefined;
}

interface Results {
  target?: Target;
  entries: (Result & { entry: ManagedEntry; assessedRenderRef: string | undefined })[];
  hooks: (Result & AssessedHook)[];
}

/** An unhealthy object or hook. */
interface Subject {
  id: string;
  renderRef: string;
  result: Result;
  /** The stored result, if it is for the same Render or hook run. */
  recorded: Partial<Result> | undefined;
  failsRollout: boolean;
}

/** Runs a poller for each unhealthy workload and unfinished hook. */
export class Causes {
  readonly #deps: ObserverDeps;
  readonly #limiter: RateLimiter;
  readonly #clusters = new WeakMap<Target, Pick<PollerDeps, "limiters" | "slots">>();
  /** The pollers by Release key and entry ID. */
  readonly #pollers = new Map<string, Map<string, CausePoller>>();

  constructor(deps: ObserverDeps) {
    this.#deps = deps;
    this.#limiter = new RateLimiter(TOTAL_RATE, BURST, deps.clock);
  }

  /**
   * Adds the known causes to `results`, and starts and stops pollers. A poller enqueues the Release when its cause
   * changes.
   */
  async explain(
    release: Release,
    inventory: ReleaseInventory | undefined,
    results: Results,
    redact: RedactFor,
  ): Promise<void> {
    const key = keyOf(release);
    const before = this.#pollers.get(key);
    const pollers = new Map<string, CausePoller>();
    const subjects = [...selectEntries(release, results), ...selectHooks(inventory, results, before)];
    const searches: Promise<void>[] = [];
    for (const { id, result: { object, state }, recorded, failsRollout } of subjects) {
      let poller = pollers.get(id) ?? before?.get(id);
      if (object && runsPods(object) && results.target) {
        if (!poller?.follows(object)) {
          poller?.stop();
          poller = new CausePoller(this.#pollerDeps(key, results.target), object, poller ? undefined : recorded);
        }
        poller.update(object, (state === "Degraded" || state === "Failed") && state !== recorded?.state);
        if (failsRollout && state !== recorded?.state && poller.urgentSearch) searches.push(poller.urgentSearch);
      }
      if (poller) pollers.set(id, poller);
    }
    for (const [id, poller] of before ?? []) if (!pollers.has(id)) poller.stop();
    if (pollers.size > 0) this.#pollers.set(key, pollers);
    else this.#pollers.delete(key);

    if (searches.length > 0) {
      const timeout = Promise.withResolvers<void>();
      const cancel = this.#deps.clock.after(FAILURE_WAIT_MS, timeout.resolve);
      await Promise.race([Promise.all(searches), timeout.promise]).finally(cancel);
    }
    for (const { id, renderRef, result, recorded } of subjects) {
      const poller = pollers.get(id);
      const { cause, isStarting } = poller ?? recorded ?? {};
      const isSearching = poller?.urgentSearch !== undefined;
      // `addCause` checks whether the message already contains the cause. A cause from the inventory is already
      // redacted, so both texts are redacted before that comparison.
      result.message &&= await redact(renderRef, result.message);
      if (cause) addCause(result, await redact(renderRef, cause));
      if (cause && isStarting) result.isStarting = true;
      if (!result.object && !isSearching) {
        poller?.stop();
        pollers.delete(id);
      }
    }
  }

  /**
   * Passes a watch event to the workload's poller, so that it searches as soon as a Job fails. The Job's Pods may no
   * longer exist at the next reconcile.
   */
  observe(key: string, id: string, object: Unstructured): void {
    const poller = this.#pollers.get(key)?.get(id);
    if (poller && runsPods(object) && poller.follows(object)) poller.update(object, false);
  }

  /** Records one Warning event for the causes in `results` that were not in the inventory before. */
  emitEvent(release: Release, inventory: ReleaseInventory | undefined, { entries, hooks }: Results): void {
    const recorded = new Map(recordedHooks(inventory).map((hook) => [hookId(hook), hook.cause]));
    const texts = [
      ...entries.filter(({ entry, cause }) => cause && cause !== entry.cause)
        .map(({ entry, cause }) => `${formatEntry(entry)}: ${cause}`),
      ...hooks.filter((hook) => hook.cause && hook.cause !== recorded.get(hookId(hook)))
        .map(({ name, phase, cause }) => `hook ${name} (${phase}): ${cause}`),
    ];
    if (texts.length > 0) this.#deps.events.event(release, "Warning", "Unhealthy", formatList(texts));
  }

  /** Stops the pollers of a Release. */
  forget(key: string): void {
    for (const poller of this.#pollers.get(key)?.values() ?? []) poller.stop();
    this.#pollers.delete(key);
  }

  close(): void {
    for (const key of this.#pollers.keys()) this.forget(key);
  }

  #pollerDeps(key: string, target: Target): PollerDeps {
    const { clock, logger, enqueue } = this.#deps;
    const cluster = this.#clusters.getOrInsertComputed(unconfined(target), () => ({
      limiters: [new RateLimiter(CLUSTER_RATE, BURST, clock), this.#limiter],
      slots: new Semaphore(CLUSTER_CONCURRENCY),
    }));
    return {
      ...cluster,
      client: target.client,
      isConfined: target.grant !== undefined,
      clock,
      getTargetTime: () => unconfined(target).serverTime?.() ?? clock.now(),
      logger,
      onChange: () => enqueue(key),
    };
  }
}

function* selectEntries(release: Release, { entries }: Results): Generator<Subject> {
  const hasSucceeded = findCondition(release.status?.conditions, "RolloutSucceeded")?.status === "True";
  for (const result of entries) {
    const { entry, state, assessedRenderRef } = result;
    if (state === "Healthy" || state === "Suspended" || state === "Missing" && entry.kind !== "Job") continue;
    const isRecorded = entry.assessedRenderRef === assessedRenderRef || state === "Degraded" && entry.state === state;
    const failsRollout = state === "Degraded" && !hasSucceeded;
    const renderRef = assessedRenderRef ?? entry.renderRef;
    yield { id: entryId(entry), renderRef, result, recorded: isRecorded ? entry : undefined, failsRollout };
  }
}

/**
 * Yields the hooks that have not succeeded. A hook's failure can be recorded before the search for its cause has
 * finished. Such a hook is no longer assessed, so its stored result is appended to `hooks` to receive the cause.
 */
function* selectHooks(
  inventory: ReleaseInventory | undefined,
  { hooks }: Results,
  pollers: ReadonlyMap<string, CausePoller> | undefined,
): Generator<Subject> {
  // Pollers are kept per object, and one object can be the hook of several phases. While it runs for one phase, its
  // poller must not explain the failure of another.
  const running = new Set(runningHooks(inventory).map((hook) => entryId(hookObject(hook))));
  for (const record of recordedHooks(inventory)) {
    const id = entryId(hookObject(record));
    const recorded = record.assessedRun === record.run ? record : undefined;
    let result = hooks.find((hook) => hookId(hook) === hookId(record));
    if (!result && recorded?.state === "Failed" && !recorded.cause && pollers?.has(id) && !running.has(id)) {
      hooks.push(result = { ...recorded } as AssessedHook);
    }
    if (result && result.state !== "Succeeded") {
      yield { id, renderRef: record.renderRef, result, recorded, failsRollout: result.state === "Failed" };
    }
  }
}

function addCause(result: Result, cause: string): void {
  const { message, object } = result;
  result.cause = cause;
  // A Pod's own message describes the same failure, but changes with every retry.
  if (!message || object?.kind === "Pod" && !object.metadata.deletionTimestamp) result.message = cause;
  // The health rules for Deployments and ReplicaSets already quote a rejected Pod creation (FailedCreate).
  else if (!message.includes(cause) && !isKubeMessage(message, "FailedCreate")) result.message = `${message}; ${cause}`;
}
