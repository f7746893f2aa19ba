/**
 * A work queue that deduplicates keys and never hands one key to two workers. Keys are grouped into partitions, usually
 * one per target cluster. Partitions are served round-robin with a concurrency budget each, so an unreachable cluster
 * cannot occupy all workers.
 * @module
 */
import { Backoff, type BackoffOptions, type Clock, type Metrics } from "../../base/runtime/mod.ts";

export interface WorkQueueOptions {
  /** Value of the `queue` label in metrics. */
  name: string;
  clock: Clock;
  metrics?: Metrics;
  /** Returns the partition of a key. Called each time the key is enqueued. @default a single partition */
  partitionOf?: (key: string) => string;
  /** Maximum number of keys of one partition that are processed concurrently. @default no limit */
  partitionBudget?: number;
  /** Lets a partition exceed its budget while it finishes keys quickly and other partitions have workers to spare. */
  growth?: {
    /** Returns the highest budget for the partition of a key. */
    maxBudget(key: string): number;
    /** A budget shrinks unless more than this many workers are idle. */
    reservedWorkers: number;
  };
  /** Per-key backoff after failures. @default 500 ms to 5 min */
  backoff?: BackoffOptions;
  /** Maximum number of queued and delayed keys. Further keys are dropped until the next resync. @default 200_000 */
  maxKeys?: number;
}

interface Partition {
  /** Keys with normal priority, in arrival order. */
  waiting: Set<string>;
  /** Keys with high priority, in arrival order. */
  priority: Set<string>;
  /** Number of priority keys taken consecutively. */
  priorityStreak: number;
  running: number;
  /** Current limit on `running`. */
  budget: number;
  /** Whether the partition is in the round-robin list of partitions that have queued keys and spare budget. */
  inRotation: boolean;
}

/** A normal key is served after this many consecutive priority keys, which prevents starvation. */
const MAX_PRIORITY_STREAK = 3;
/** A key that takes this long shrinks its partition's budget, because more workers would only queue up. */
const SLOW_KEY_MS = 5_000;

export class WorkQueue {
  readonly #options: WorkQueueOptions;
  readonly #partitions = new Map<string, Partition>();
  #rotation: string[] = [];
  #rotationHead = 0;
  /** The partition and enqueue time of each queued key. */
  readonly #waiting = new Map<string, { partition: string; since: number }>();
  /** Keys being processed. `again` is set if the key was added meanwhile and must be requeued. */
  readonly #running = new Map<string, { partition: string; again: boolean; priority: boolean; since: number }>();
  /** The earliest pending `addAfter` timer of each key. */
  readonly #delayed = new Map<string, { at: number; cancel: () => void }>();
  /** For each key, the function that cancels the requeue requested by its last reconcile. */
  readonly #next = new Map<string, () => void>();
  readonly #failures = new Map<string, Backoff>();
  readonly #idleWorkers: { resolve: (key: string | undefined) => void }[] = [];
  #closed = false;
  readonly #depth;
  readonly #adds;
  readonly #retries;
  readonly #dropped;
  readonly #latency;

  constructor(options: WorkQueueOptions) {
    this.#options = options;
    const { metrics } = options;
    const labels = ["queue"];
    this.#depth = metrics?.gauge("convoy_queue_depth", "Number of keys waiting in the work queue", labels);
    this.#adds = metrics?.counter("convoy_queue_adds_total", "Number of keys enqueued, excluding duplicates", labels);
    this.#retries = metrics?.counter("convoy_queue_retries_total", "Number of keys requeued after a failure", labels);
    this.#dropped = metrics?.counter(
      "convoy_queue_dropped_total",
      "Number of keys dropped because the work queue was full",
      labels,
    );
    this.#latency = metrics?.histogram("convoy_queue_wait_seconds", "Seconds that keys wait in the work queue", labels);
  }

  get depth(): number {
    return this.#waiting.size;
  }
  get running(): number {
    return this.#running.size;
  }

  /**
   * Enqueues a key. A queued key keeps its position, and a key being processed is requeued when it is done.
   * @param priority serves the key before normal keys, so that work in progress finishes before new work starts
   */
  add(key: string, priority = false): void {
    if (this.#closed) return;
    const waiting = this.#waiting.get(key);
    if (waiting) {
      const partition = this.#partitions.get(waiting.partition)!;
      if (priority && partition.waiting.delete(key)) partition.priority.add(key);
      return;
    }
    const running = this.#running.get(key);
    if (running) {
      running.again = true;
      running.priority ||= priority;
      return;
    }
    if (this.#dropIfFull()) return;
    this.#enqueue(key, priority);
  }

  /** Enqueues a key after `ms`. If the key is scheduled more than once, the earliest time applies. */
  addAfter(key: string, ms: number): void {
    if (ms <= 0) return this.add(key);
    if (this.#closed) return;
    const at = this.#options.clock.monotonic() + ms;
    const old = this.#delayed.get(key);
    if (old && old.at <= at) return;
    if (!old && this.#dropIfFull()) return;
    old?.cancel();
    const cancel = this.#options.clock.after(ms, () => {
      this.#delayed.delete(key);
      this.add(key);
    });
    this.#delayed.set(key, { at, cancel });
  }

  /** Schedules the key's next reconcile, replacing the previous schedule. Passing undefined cancels it. */
  setNext(key: string, ms: number | undefined, priority = false): void {
    this.#next.get(key)?.();
    this.#next.delete(key);
    if (ms === undefined || this.#closed) return;
    if (ms <= 0) return this.add(key, priority);
    this.#next.set(
      key,
      this.#options.clock.after(ms, () => {
        this.#next.delete(key);
        this.add(key, priority);
      }),
    );
  }

  /** Records a failure and requeues the key with backoff, up to `maxMs`. Returns the delay in ms. */
  retry(key: string, maxMs: number = Infinity): number {
    let backoff = this.#failures.get(key);
    if (!backoff) this.#failures.set(key, backoff = new Backoff({ maxMs: 300_000, ...this.#options.backoff }));
    const delay = Math.min(backoff.next(), maxMs);
    this.#retries?.inc({ queue: this.#options.name });
    this.setNext(key, delay);
    return delay;
  }

  failures(key: string): number {
    return this.#failures.get(key)?.failures ?? 0;
  }
  forget(key: string): void {
    this.#failures.delete(key);
  }

  /** Waits for a key and locks it until {@link done} is called. Returns undefined once the queue is closed. */
  take(): Promise<string | undefined> {
    const key = this.tryTake();
    if (key !== undefined || this.#closed) return Promise.resolve(key);
    return new Promise((resolve) => this.#idleWorkers.push({ resolve }));
  }

  /** Unlocks a key, and requeues it if it was added while being processed. */
  done(key: string): void {
    const running = this.#running.get(key);
    if (!running) return;
    this.#running.delete(key);
    const partition = this.#partitions.get(running.partition)!;
    partition.running--;
    this.#adjustBudget(partition, key, running.since);
    if (running.again && !this.#closed) this.#enqueue(key, running.priority);
    this.#schedulePartition(running.partition, partition);
    this.#dispatch();
  }

  /** Drops all queued keys, cancels all timers and resolves pending `take` calls with undefined. */
  close(): void {
    this.#closed = true;
    for (const { cancel } of this.#delayed.values()) cancel();
    for (const cancel of this.#next.values()) cancel();
    this.#delayed.clear();
    this.#next.clear();
    this.#waiting.clear();
    this.#failures.clear();
    for (const { resolve } of this.#idleWorkers.splice(0)) resolve(undefined);
  }

  /** Replaces a finished key with two, or with none. A hanging cluster finishes no keys, so its budget cannot grow. */
  #adjustBudget(partition: Partition, key: string, startedAt: number): void {
    const { growth, clock, partitionBudget = Infinity } = this.#options;
    if (!growth) return;
    const grows = this.#idleWorkers.length > growth.reservedWorkers && clock.monotonic() - startedAt < SLOW_KEY_MS;
    partition.budget = Math.max(partitionBudget, Math.min(partition.running + (grows ? 2 : 0), growth.maxBudget(key)));
  }

  #dropIfFull(): boolean {
    if (this.#waiting.size + this.#delayed.size < (this.#options.maxKeys ?? 200_000)) return false;
    this.#dropped?.inc({ queue: this.#options.name });
    return true;
  }

  #enqueue(key: string, priority: boolean): void {
    const name = this.#options.partitionOf?.(key) ?? "";
    let partition = this.#partitions.get(name);
    if (!partition) {
      const budget = this.#options.partitionBudget ?? Infinity;
      partition = { waiting: new Set(), priority: new Set(), priorityStreak: 0, running: 0, budget, inRotation: false };
      this.#partitions.set(name, partition);
    }
    partition[priority ? "priority" : "waiting"].add(key);
    this.#waiting.set(key, { partition: name, since: this.#options.clock.monotonic() });
    this.#adds?.inc({ queue: this.#options.name });
    this.#depth?.set(this.#waiting.size, { queue: this.#options.name });
    this.#schedulePartition(name, partition);
    this.#dispatch();
  }

  /** Adds the partition to the rotation if it has queued keys and spare budget, or deletes it if it is idle. */
  #schedulePartition(name: string, partition: Partition): void {
    if (partition.waiting.size + partition.priority.size === 0) {
      if (partition.running === 0 && !partition.inRotation) this.#partitions.delete(name);
    } else if (!partition.inRotation && partition.running < partition.budget) {
      partition.inRotation = true;
      this.#rotation.push(name);
    }
  }

  /** Non-blocking variant of {@link take}. Returns undefined if no key is available. */
  tryTake(): string | undefined {
    if (this.#closed) return undefined;
    while (this.#rotationHead < this.#rotation.length) {
      const name = this.#rotation[this.#rotationHead++]!;
      if (this.#rotationHead > 1024 && this.#rotationHead * 2 > this.#rotation.length) {
        this.#rotation = this.#rotation.slice(this.#rotationHead);
        this.#rotationHead = 0;
      }
      const partition = this.#partitions.get(name)!;
      partition.inRotation = false;
      const key = takeFirst(partition);
      if (key === undefined) {
        this.#schedulePartition(name, partition);
        continue;
      }
      partition.running++;
      const { since } = this.#waiting.get(key)!;
      this.#waiting.delete(key);
      this.#running.set(key, {
        partition: name,
        again: false,
        priority: false,
        since: this.#options.clock.monotonic(),
      });
      this.#schedulePartition(name, partition);
      this.#depth?.set(this.#waiting.size, { queue: this.#options.name });
      this.#latency?.observe((this.#options.clock.monotonic() - since) / 1000, { queue: this.#options.name });
      return key;
    }
    return undefined;
  }

  #dispatch(): void {
    while (this.#idleWorkers.length > 0) {
      const key = this.tryTake();
      if (key === undefined) return;
      this.#idleWorkers.shift()!.resolve(key);
    }
  }
}

/** Removes and returns the partition's next key, preferring priority keys. */
function takeFirst(partition: Partition): string | undefined {
  const { waiting, priority } = partition;
  const usePriority = priority.size > 0 && (waiting.size === 0 || partition.priorityStreak < MAX_PRIORITY_STREAK);
  partition.priorityStreak = usePriority ? partition.priorityStreak + 1 : 0;
  const keys = usePriority ? priority : waiting;
  for (const key of keys) {
    keys.delete(key);
    return key;
  }
  return undefined;
}
