/**
 * A work queue that deduplicates keys and never hands one key to two workers. Namespaces take turns: the next key comes
 * from the one with the fewest running keys. A namespace's keys are grouped into partitions, usually one per target
 * cluster. Its partitions are served round-robin with a concurrency budget each, so an unreachable cluster cannot occupy
 * all workers.
 * @module
 */
import { Backoff, type BackoffOptions, type Clock, type Metrics } from "../../base/runtime/mod.ts";

export interface WorkQueueOptions {
  /** Value of the `queue` label in metrics. */
  name: string;
  clock: Clock;
  metrics?: Metrics;
  /** Returns the partition of a key within its namespace. Called each time the key is enqueued. @default a single partition */
  partitionOf?: (key: string) => string;
  /** Whether a key has priority, regardless of what enqueued it. It is called each time the key is added. */
  hasPriority?: (key: string) => boolean;
  /** Maximum number of keys of one partition that are processed concurrently. @default no limit */
  partitionBudget?: number;
  /** Lets a partition exceed its budget while it finishes keys quickly and other partitions have workers to spare. */
  growth?: {
    /** Returns the highest budget for the partition of a key. */
    maxBudget(key: string): number;
    /** A budget shrinks unless more than this many workers are idle. */
    reservedWorkers: number;
  };
  /**
   * Once the queue has seen several namespaces, the last free worker is reserved for one that has no running key. That
   * namespace would otherwise wait for a hanging key before each of its reconciles, unless the pool can grow right then.
   */
  reservesWorker?: boolean;
  /** Per-key backoff after failures. @default 500 ms to 5 min */
  backoff?: BackoffOptions;
  /** Maximum number of queued and delayed keys. Further keys are dropped until the next resync. @default 200_000 */
  maxKeys?: number;
}

interface Tenant {
  namespace: string;
  partitions: Map<string, Partition>;
  /** The partitions that have queued keys and spare budget, in the order of their turns. */
  rotation: Set<Partition>;
  running: number;
}

interface Partition {
  name: string;
  tenant: Tenant;
  /** Keys with normal priority, in arrival order. */
  waiting: Set<string>;
  /** Keys with high priority, in arrival order. */
  priority: Set<string>;
  /** Keys with the lowest priority, in arrival order. */
  last: Set<string>;
  /** Number of priority keys taken consecutively. */
  priorityStreak: number;
  running: number;
  /** Current limit on `running`. */
  budget: number;
  /** When one of its keys was last taken or finished. While its budget shrinks, keys finish but none is taken. */
  movedAt: number;
}

/** A normal key is served after this many consecutive priority keys, which prevents starvation. */
const MAX_PRIORITY_STREAK = 3;
/** A key that takes this long shrinks its partition's budget, because more workers would only queue up. */
export const SLOW_KEY_MS = 5_000;

export class WorkQueue {
  readonly #options: WorkQueueOptions;
  readonly #tenants = new Map<string, Tenant>();
  /** The tenants whose rotation is not empty, in the order of their turns. */
  readonly #turns = new Set<Tenant>();
  #firstNamespace: string | undefined;
  #isShared = false;
  /** When the latest key was taken. */
  #takenAt = -Infinity;
  /** The partition and enqueue time of each queued key. */
  readonly #waiting = new Map<string, { partition: Partition; since: number; isStalled?: true }>();
  /** Keys being processed. `again` is set if the key was added meanwhile and must be requeued. */
  readonly #running = new Map<string, { partition: Partition; again: boolean; priority: boolean; since: number }>();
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
    priority ||= this.#options.hasPriority?.(key) ?? false;
    const waiting = this.#waiting.get(key);
    if (waiting) {
      const { partition } = waiting;
      if (partition.last.delete(key)) partition.waiting.add(key);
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
    this.#enqueue(key, priority ? "priority" : "waiting");
    this.#dispatch();
  }

  /** Enqueues a key that is served only while its partition has no other queued keys, unless {@link add} follows. */
  addLast(key: string): void {
    if (this.#running.has(key)) return this.add(key);
    if (this.#closed || this.#waiting.has(key) || this.#dropIfFull()) return;
    this.#enqueue(key, "last");
    this.#dispatch();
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
    const backoff = this.#failures.getOrInsertComputed(
      key,
      () => new Backoff({ maxMs: 300_000, ...this.#options.backoff }),
    );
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
    const { partition, partition: { tenant } } = running;
    partition.running--;
    partition.movedAt = this.#options.clock.monotonic();
    tenant.running--;
    this.#adjustBudget(partition, key, running.since);
    if (running.again && !this.#closed) this.#enqueue(key, running.priority ? "priority" : "waiting");
    this.#turns.delete(tenant);
    this.#schedulePartition(partition);
    this.#dispatch();
  }

  /**
   * Yields the queued keys that wait behind slow keys, each once for as long as it stays queued. A long queue that moves
   * has none. The keys stay queued.
   */
  *listStalled(): Generator<string> {
    for (const [key, waiting] of this.#waiting) {
      const { partition, since, isStalled } = waiting;
      const movedAt = partition.running >= partition.budget ? partition.movedAt : this.#takenAt;
      if (partition.last.has(key)) continue;
      if (isStalled || this.#options.clock.monotonic() - Math.max(since, movedAt) < SLOW_KEY_MS) continue;
      waiting.isStalled = true;
      yield key;
    }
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

  #enqueue(key: string, lane: "priority" | "waiting" | "last"): void {
    const partition = this.#getPartition(key);
    partition[lane].add(key);
    this.#waiting.set(key, { partition, since: this.#options.clock.monotonic() });
    this.#adds?.inc({ queue: this.#options.name });
    this.#depth?.set(this.#waiting.size, { queue: this.#options.name });
    this.#schedulePartition(partition);
  }

  #getPartition(key: string): Partition {
    const namespace = getKeyNamespace(key);
    if (namespace) this.#isShared ||= (this.#firstNamespace ??= namespace) !== namespace;
    const tenant = this.#tenants.getOrInsertComputed(
      namespace,
      () => ({ namespace, partitions: new Map(), rotation: new Set(), running: 0 }),
    );
    const name = this.#options.partitionOf?.(key) ?? "";
    return tenant.partitions.getOrInsertComputed(name, () => ({
      name,
      tenant,
      waiting: new Set(),
      priority: new Set(),
      last: new Set(),
      priorityStreak: 0,
      running: 0,
      budget: this.#options.partitionBudget ?? Infinity,
      movedAt: -Infinity,
    }));
  }

  /** Gives the partition and its tenant a turn if it has queued keys and spare budget, or deletes them if they are idle. */
  #schedulePartition(partition: Partition): void {
    const { tenant } = partition;
    if (partition.waiting.size + partition.priority.size + partition.last.size === 0) {
      if (partition.running === 0) tenant.partitions.delete(partition.name);
      if (tenant.partitions.size === 0) this.#tenants.delete(tenant.namespace);
    } else if (partition.running < partition.budget) tenant.rotation.add(partition);
    if (tenant.rotation.size > 0) this.#turns.add(tenant);
  }

  /** Returns the first of the tenants with the fewest running keys. Few have any, so the search ends early. */
  #selectTenant(freeWorkers: number): Tenant | undefined {
    let selected: Tenant | undefined;
    for (const tenant of this.#turns) {
      if (tenant.running === 0) return tenant;
      if (!selected || tenant.running < selected.running) selected = tenant;
    }
    return this.#options.reservesWorker && this.#isShared && freeWorkers === 1 ? undefined : selected;
  }

  /** Non-blocking variant of {@link take}. Returns undefined if no key is available. */
  tryTake(): string | undefined {
    return this.#takeKey(this.#idleWorkers.length + 1);
  }

  #takeKey(freeWorkers: number): string | undefined {
    const tenant = this.#closed ? undefined : this.#selectTenant(freeWorkers);
    if (!tenant) return undefined;
    const partition = tenant.rotation.values().next().value!;
    const key = takeFirst(partition)!;
    const now = this.#takenAt = partition.movedAt = this.#options.clock.monotonic();
    const { since } = this.#waiting.get(key)!;
    partition.running++;
    tenant.running++;
    this.#waiting.delete(key);
    this.#running.set(key, { partition, again: false, priority: false, since: now });
    tenant.rotation.delete(partition);
    this.#turns.delete(tenant);
    this.#schedulePartition(partition);
    this.#depth?.set(this.#waiting.size, { queue: this.#options.name });
    this.#latency?.observe((now - since) / 1000, { queue: this.#options.name });
    return key;
  }

  #dispatch(): void {
    while (this.#idleWorkers.length > 0) {
      const key = this.#takeKey(this.#idleWorkers.length);
      if (key === undefined) return;
      this.#idleWorkers.shift()!.resolve(key);
    }
  }
}

/** Removes and returns the partition's next key, preferring priority keys. */
function takeFirst(partition: Partition): string | undefined {
  const { waiting, priority, last } = partition;
  const usePriority = priority.size > 0 && (waiting.size === 0 || partition.priorityStreak < MAX_PRIORITY_STREAK);
  partition.priorityStreak = usePriority ? partition.priorityStreak + 1 : 0;
  const keys = usePriority ? priority : waiting.size > 0 ? waiting : last;
  for (const key of keys) {
    keys.delete(key);
    return key;
  }
  return undefined;
}

/** Returns the namespace of a key, which is empty for a cluster-scoped object. */
export function getKeyNamespace(key: string): string {
  return key.slice(0, Math.max(0, key.indexOf("/")));
}
