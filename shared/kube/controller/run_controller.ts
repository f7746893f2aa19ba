/** Runs a controller: informer events fill a work queue, and a worker pool reconciles its keys. @module */
import { type BackoffOptions, type Clock, type Logger, type Metrics, runAsTenant } from "../../base/runtime/mod.ts";
import { type Informer, keyOf, type KubeClient, type KubeObject, StatusError } from "../client/mod.ts";
import { type Action, NotReadyError, TransientError } from "./contract.ts";
import { LeadershipLostError } from "./leader_election.ts";
import { runWorkerPool } from "./worker_pool.ts";
import { shouldEnqueueOnUpdate } from "./should_enqueue.ts";
import { StallReporter } from "./stall_reporter.ts";
import { getKeyNamespace, WorkQueue } from "./work_queue.ts";

const DEFAULT_PARTITION_BUDGET = 2;
/** The default time that a reconcile gets to finish before it is canceled. */
export const RECONCILE_GRACE_MS = 3_000;
/** Limit on the backoff after a TransientError, so that work resumes soon after an outage. */
const MAX_TRANSIENT_RETRY_MS = 4_000;
/** An outage fails every key, so each queue logs one TransientError in this interval. */
const TRANSIENT_LOG_INTERVAL_MS = 60_000;
const transientLoggedAt = new WeakMap<WorkQueue, number>();

interface ReconcileContext {
  /** Aborts when the reconcile times out or the controller stops. */
  signal: AbortSignal;
  /** Logger that adds the controller name and the key to each line. */
  logger: Logger;
  clock: Clock;
  /** Number of consecutive failures of this key before this attempt. */
  failures: number;
}

/** Lets additional event sources add keys to a controller's queue. */
export interface Enqueue {
  /** Enqueues a key, optionally with priority. See {@link WorkQueue.add}. */
  add(key: string, priority?: boolean): void;
  /** Enqueues a key with the lowest priority. See {@link WorkQueue.addLast}. */
  addLast?(key: string): void;
  /** Enqueues a key after a delay. If the key is scheduled more than once, the earliest time applies. */
  addAfter(key: string, ms: number): void;
  /** Sets the function that reports a key that waits behind slow reconciles. It never overlaps a reconcile of that key. */
  onStalled?(report: (key: string) => Promise<void>): void;
}

export interface ControllerOptions<T extends KubeObject> {
  /** Name of the controller in logs and metrics. */
  name: string;
  /** Informer of the reconciled kind. Its updates are filtered by {@link shouldEnqueueOnUpdate}. */
  informer: Informer<T>;
  /** Reconciles the object with the key `namespace/name`. The object may have been deleted. */
  reconcile(key: string, ctx: ReconcileContext): Promise<Action>;
  clock: Clock;
  logger: Logger;
  metrics?: Metrics;
  /** Aborting this signal stops the controller. */
  signal: AbortSignal;
  /** Strict limit on concurrent reconciles, as set by `--workers`. */
  workers?: number | undefined;
  /** Pool size when `workers` is unset. The pool then adds overflow workers for slow reconciles. @default 8 */
  defaultWorkers?: number;
  /** The client of Convoy's API. While it is saturated, the pool adds no workers. */
  client?: Pick<KubeClient, "isSaturated">;
  /** Assigns a key to a queue partition. See {@link ./work_queue.ts WorkQueueOptions}. */
  partitionOf?: (key: string) => string;
  /** Selects the keys that are reconciled ahead of other queued keys. See {@link ./work_queue.ts WorkQueueOptions}. */
  hasPriority?: (key: string) => boolean;
  /** Strict limit per partition, as set by `--workers-per-cluster`. @default 2, which can grow to half the pool */
  partitionBudget?: number | undefined;
  /** Returns a further limit on the growth of the default budget, for the partition of a key. */
  maxPartitionBudget?: (key: string) => number;
  backoff?: BackoffOptions;
  /** An annotation whose changes also trigger a reconcile. Only the Release controller sets this. */
  syncAnnotation?: string;
  /** Returns true to skip enqueueing this update. The caller must then enqueue the object later. */
  deferUpdate?: (old: T, object: T) => boolean;
  /** Registers additional event sources and returns a function that removes them. */
  sources?: (enqueue: Enqueue) => () => void;
  /** Other informers that must have synced before the first reconcile. */
  waitForInformers?: readonly { whenSynced(signal?: AbortSignal): Promise<void> }[];
  /** Cancels a running reconcile when its object is deleted or starts terminating. The key is then reconciled again. */
  cancelOnDelete?: boolean;
  /** Time limit of one reconcile. @default 300_000 */
  timeoutMs?: number;
  /** Time that a reconcile gets to finish after a timeout or at shutdown. @default 3_000 */
  graceMs?: number;
}

/** Runs a controller until its signal aborts and all running reconciles have finished. */
export async function runController<T extends KubeObject>(options: ControllerOptions<T>): Promise<void> {
  const logger = options.logger.with({ loop: options.name });
  const workers = options.workers ?? options.defaultWorkers ?? 8;
  const overflow = options.workers === undefined;
  const queue = createQueue(options, workers, overflow);
  const stalls = new StallReporter(queue, options, logger);
  const cancellations = new Map<string, AbortController>();
  const cancel = (key: string): void => {
    const running = cancellations.get(key);
    running?.abort(new Error(`${key} was deleted`));
    if (running) queue.add(key);
  };
  const removeSources = options.sources?.({
    add: (key, priority) => queue.add(key, priority),
    addLast: (key) => queue.addLast(key),
    addAfter: (key, ms) => queue.addAfter(key, ms),
    onStalled: (report) => stalls.onStalled = report,
  });
  const removeHandler = options.informer.addHandler({
    onAdd: (object) => queue.add(keyOf(object)),
    onUpdate(old, object) {
      const { uid, deletionTimestamp } = object.metadata;
      if (uid !== old.metadata.uid || (deletionTimestamp && !old.metadata.deletionTimestamp)) cancel(keyOf(object));
      if (!shouldEnqueueOnUpdate(old, object, options.syncAnnotation)) return;
      if (!options.deferUpdate?.(old, object)) queue.add(keyOf(object));
    },
    onDelete(object, hasMoved) {
      if (!hasMoved) {
        cancel(keyOf(object));
        return queue.add(keyOf(object));
      }
      // The object could return before the queue reaches it, and the reconciler would then use its outdated state.
      void reconcileOne(options, queue, keyOf(object), logger);
    },
  });
  try {
    await Promise.all(
      [options.informer, ...(options.waitForInformers ?? [])].map((informer) => informer.whenSynced(options.signal)),
    );
    whenAborted(options.signal).then(() => queue.close());
    logger.info("Loop started", { workers });
    stalls.start();
    const work = createKeyHandler(options, { queue, stalls, cancellations }, logger);
    const isSaturated = () => options.client?.isSaturated?.() ?? false;
    await runWorkerPool({ size: workers, overflow, isSaturated, clock: options.clock, take: () => queue.take(), work });
    logger.info("Loop stopped");
  } catch (error) {
    if (!options.signal.aborted) throw error;
  } finally {
    removeHandler();
    removeSources?.();
    queue.close();
    await stalls.stop();
  }
}

function createQueue<T extends KubeObject>(
  options: ControllerOptions<T>,
  workers: number,
  overflow: boolean,
): WorkQueue {
  const { partitionOf, partitionBudget, maxPartitionBudget } = options;
  const budget = partitionBudget ?? (partitionOf ? DEFAULT_PARTITION_BUDGET : Infinity);
  const common = { ...options, reservesWorker: workers > 1 };
  // A fixed pool keeps one worker out of each partition's reach, so that one slow cluster cannot block the others.
  if (!overflow && partitionOf) {
    return new WorkQueue({ ...common, partitionBudget: Math.min(budget, Math.max(1, workers - 1)) });
  }
  const growth = {
    maxBudget: (key: string) => Math.min(Math.floor(workers / 2), maxPartitionBudget?.(key) ?? Infinity),
    reservedWorkers: workers / 4,
  };
  return new WorkQueue({ ...common, partitionBudget: budget, ...(partitionOf && !partitionBudget && { growth }) });
}

export async function whenAborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve, { once: true }));
}

interface LoopState {
  queue: WorkQueue;
  stalls: StallReporter;
  /** The running reconciles that a deletion cancels. */
  cancellations: Map<string, AbortController>;
}

function createKeyHandler<T extends KubeObject>(
  options: ControllerOptions<T>,
  { queue, stalls, cancellations }: LoopState,
  logger: Logger,
) {
  const seconds = options.metrics?.histogram("convoy_reconcile_seconds", "Duration of reconciles in seconds", ["loop"]);
  const results = options.metrics?.counter("convoy_reconcile_total", "Number of reconciles, by loop and result", [
    "loop",
    "result",
  ]);
  return async (key: string): Promise<void> => {
    if (stalls.current?.key === key) await stalls.current.done;
    const started = options.clock.monotonic();
    const retained = options.informer.retain?.(key);
    if (options.informer.retain && !retained) return queue.done(key);
    if (options.cancelOnDelete) cancellations.set(key, new AbortController());
    const signals = { move: retained?.signal, deletion: cancellations.get(key)?.signal };
    const { result, ended } = await reconcileOne(options, queue, key, logger.with({ key }), signals);
    cancellations.delete(key);
    if (retained) ended.then(retained.release);
    seconds?.observe((options.clock.monotonic() - started) / 1000, { loop: options.name });
    results?.inc({ loop: options.name, result });
    if (result === "abandoned") {
      // Free the worker, but keep the key locked until the abandoned reconcile returns.
      ended.then(() => queue.done(key));
    } else queue.done(key);
  };
}

type Result = "success" | "requeue" | "conflict" | "error" | "timeout" | "abandoned" | "stopped";

/** Runs one reconcile with a deadline and schedules the key's next reconcile. Never throws. */
async function reconcileOne<T extends KubeObject>(
  options: ControllerOptions<T>,
  queue: WorkQueue,
  key: string,
  logger: Logger,
  { move, deletion }: { move?: AbortSignal | undefined; deletion?: AbortSignal | undefined } = {},
): Promise<{ result: Result; ended: Promise<unknown> }> {
  const deadline = startDeadline(options, move);
  deletion?.addEventListener("abort", () => deadline.abort(deletion.reason));
  const context = { signal: deadline.signal, logger, clock: options.clock, failures: queue.failures(key) };
  const work = runAsTenant(getKeyNamespace(key), async () => await options.reconcile(key, context));
  const ended = work.then(() => {}, () => {});
  try {
    const action = await Promise.race([work, deadline.abandoned]);
    queue.forget(key);
    queue.setNext(key, "after" in action ? action.after : undefined, action.priority);
    return { result: "after" in action ? "requeue" : "success", ended };
  } catch (error) {
    if (move?.aborted || (deletion?.aborted && !(error instanceof AbandonedError))) return { result: "stopped", ended };
    return { result: handleFailure(options, queue, key, logger, error, deadline.timedOut()), ended };
  } finally {
    deadline.clear();
  }
}

/** Classifies a reconcile error, logs it and requeues the key unless the controller is stopping. */
function handleFailure(
  options: { signal: AbortSignal; clock: Clock },
  queue: WorkQueue,
  key: string,
  logger: Logger,
  error: unknown,
  timedOut: boolean,
): Result {
  if (error instanceof AbandonedError) {
    logger.error("Abandoned a reconcile that ignored cancellation", error);
    if (!options.signal.aborted) queue.retry(key);
    return "abandoned";
  }
  if (options.signal.aborted) return "stopped";
  if (error instanceof NotReadyError) {
    queue.setNext(key, error.retryMs);
    return "requeue";
  }
  const isTransient = error instanceof TransientError;
  const isConflict = isStaleWrite(error);
  const now = options.clock.monotonic();
  // A conflict often follows an outage, when the backoff has already grown and the cache is still behind.
  const retryMs = Math.round(queue.retry(key, isTransient || isConflict ? MAX_TRANSIENT_RETRY_MS : Infinity));
  if (isConflict) return "conflict";
  if (isTransient) {
    if (now - (transientLoggedAt.get(queue) ?? -Infinity) < TRANSIENT_LOG_INTERVAL_MS) return "error";
    transientLoggedAt.set(queue, now);
  }
  logger.error("Reconcile failed", error, { retryMs, failures: queue.failures(key) });
  return timedOut ? "timeout" : "error";
}

/** A canceled reconcile did not return within the grace period. */
class AbandonedError extends Error {
  override readonly name = "AbandonedError";
}

/**
 * Cancels a reconcile on timeout or shutdown. If the reconcile has not returned one grace period later, the promise
 * `abandoned` in the result rejects, so that the worker can continue without it.
 *
 * @param move aborts when the object moves to another shard, which is handled like a shutdown
 */
function startDeadline(
  options: { clock: Clock; signal: AbortSignal; timeoutMs?: number; graceMs?: number },
  move?: AbortSignal,
) {
  const timeoutMs = options.timeoutMs ?? 300_000;
  const graceMs = options.graceMs ?? RECONCILE_GRACE_MS;
  const abort = new AbortController();
  const abandoned = Promise.withResolvers<never>();
  abandoned.promise.catch(() => {});
  let timedOut = false;
  let cancelGrace = () => {};
  const cancelReconcile = (reason: unknown) => {
    abort.abort(reason);
    cancelGrace();
    cancelGrace = options.clock.after(
      graceMs,
      () =>
        abandoned.reject(new AbandonedError("The reconcile did not return after it was canceled", { cause: reason })),
    );
  };
  const cancelTimeout = options.clock.after(timeoutMs, () => {
    timedOut = true;
    cancelReconcile(new Error(`Reconcile took longer than ${timeoutMs / 1000} s`));
  });
  // At shutdown, a running reconcile gets one grace period to finish before it is canceled.
  const onStop = () => {
    cancelTimeout();
    // Another process may already be running this loop.
    if (options.signal.reason instanceof LeadershipLostError) return cancelReconcile(options.signal.reason);
    cancelGrace();
    cancelGrace = options.clock.after(graceMs, () => cancelReconcile(options.signal.reason));
  };
  if (options.signal.aborted) onStop();
  else options.signal.addEventListener("abort", onStop, { once: true });
  move?.addEventListener("abort", onStop, { once: true });
  return {
    signal: abort.signal,
    abort: (reason: unknown) => abort.abort(reason),
    timedOut: () => timedOut,
    abandoned: abandoned.promise,
    clear() {
      cancelTimeout();
      cancelGrace();
      for (const signal of [options.signal, move]) signal?.removeEventListener("abort", onStop);
    },
  };
}

/** Reports whether the error is a resourceVersion conflict. A retry does not resolve a field manager conflict. */
function isStaleWrite(error: unknown): boolean {
  return error instanceof StatusError && error.reason === "Conflict" &&
    !error.status.details?.causes?.some((cause) => cause.reason === "FieldManagerConflict");
}
