/**
 * Watches the Leases that the drift loop, the health loop and the Release controller renew as heartbeats. A renewal
 * counts only if this process has seen the Lease change. So the clocks of other processes do not matter, and a restart
 * does not make an old Lease look new.
 *
 * Clusters are divided into fixed buckets, and the observer can run as several replicas (shards) that each handle some
 * of the buckets. The state is therefore kept per bucket.
 * @module
 */
import { BUCKETS, clusterBucket, clusterKey, type Release } from "../../api/mod.ts";
import { type Clock, type Logger, type Metrics, sleep } from "../../base/runtime/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import type { Lease } from "../../kube/controller/mod.ts";
import {
  heartbeatLeaseName,
  type HeartbeatName,
  HEARTBEATS,
  isOverdue,
  listCoveredBuckets,
  LOOPS,
  parseOverdue,
  SHARD_LABEL,
  STALE_MS,
} from "./lease.ts";

/** The fast interval applies briefly after startup, so that loops that start together do not wait for each other. */
const POLL_MS = 1_000;
const FAST_POLL_MS = 100;
const FAST_POLLS = 30;
/** After a failover, the previous holder's results count for this long after its last heartbeat. */
const FAILOVER_MS = 50_000;
/**
 * If the unsharded observer sends no heartbeat for this long, the monitor also reads the Leases of sharded observers. A
 * sharded observer is a replica that handles only some of the Clusters.
 */
const FALLBACK_MS = STALE_MS / 3;
/** A confirmation that was not collected within this time must be requested again. */
const CONFIRMATION_TTL_MS = 60_000;

interface HeartbeatMonitorOptions {
  /** Reads a Lease of the system namespace without a cache. Returns undefined if it does not exist. */
  readLease(name: string): Promise<Lease | undefined>;
  /** Lists the Leases of the system namespace that have this label value, without a cache. */
  listLeases(label: string, value: string): Promise<Lease[]>;
  clock: Clock;
  logger: Logger;
  metrics: Metrics;
}

interface Heartbeat {
  /** The monotonic time after which it was sent. */
  sentAfter: number;
  /** Identifies one uninterrupted run of the loop on one set of buckets. */
  term: string;
  overdue: ReadonlySet<string>;
}

interface BucketState {
  last?: Heartbeat | undefined;
  /** The last heartbeats of earlier terms. A rolling update can move a bucket several times within seconds. */
  previous: readonly Heartbeat[];
  /** The monotonic time at which the last outage ended. */
  recoveredAt?: number;
}

/** Which Leases a heartbeat comes from: those of an unsharded observer, or those of shards. */
type Source = "unsharded" | "shards";

interface LoopState {
  /** The last successful read of each source, with the renewal times by Lease name. */
  reads: Map<Source, { at: number; renewTimes: Map<string, string> }>;
  lastUnsharded?: Heartbeat;
  buckets: BucketState[];
}

export type HeartbeatView = Pick<HeartbeatMonitor, "isUp" | "describeStale">;

export class HeartbeatMonitor {
  /** The loops that are running in this process for all Releases. */
  readonly localLoops = new Set<HeartbeatName>();
  readonly #loops: Record<HeartbeatName, LoopState>;
  readonly #handlers = new Set<() => void>();
  /** When each gate requested its confirmation. */
  readonly #requestedAt = new Map<string, number>();
  readonly #startedAt: number;

  constructor(private readonly options: HeartbeatMonitorOptions) {
    this.#startedAt = options.clock.monotonic();
    // Assume that the Release controller has just sent a heartbeat, so that a new monitor does not report an outage at
    // once. That is safe, because no rollout or promotion is allowed on the basis of this heartbeat.
    const release = createLoopState({ sentAfter: this.#startedAt, term: "", overdue: new Set() });
    this.#loops = { drift: createLoopState(), health: createLoopState(), release };
  }

  /** Whether this process is too new to distinguish an outage from a loop that is also starting. */
  get isStarting(): boolean {
    return this.options.clock.monotonic() - this.#startedAt < STALE_MS;
  }

  /** Whether a recent heartbeat covers the Release. Without one, whether heartbeats cover every possible Release. */
  isUp(loop: HeartbeatName, release?: Release): boolean {
    const now = this.options.clock.monotonic();
    return this.#select(loop, release).every((bucket) => this.#isCovered(bucket, now));
  }

  /** Whether the loop is known to have no Lease, as in a new installation. */
  hasNeverRun(loop: HeartbeatName): boolean {
    const { reads } = this.#loops[loop];
    return reads.size > 0 && reads.values().every(({ renewTimes }) => renewTimes.size === 0);
  }

  /** Returns the end of the Release's last outage that this process saw, in ms on the wall clock as it is set now, or 0. */
  recoveredAt(loop: HeartbeatName, release: Release): number {
    const { clock } = this.options;
    const { recoveredAt } = this.#getState(loop, release);
    return recoveredAt === undefined ? 0 : Math.round(clock.now() - (clock.monotonic() - recoveredAt));
  }

  /** Returns why a loop's results for a Release are stale, or undefined if they are current. Without one, for any. */
  describeStale(loop: HeartbeatName, release?: Release): string | undefined {
    const buckets = this.#select(loop, release);
    const key = release && keyOf(release);
    if (!this.isUp(loop, release)) {
      const isPartial = this.#loops[loop].buckets.some((bucket) => this.#isCovered(bucket));
      if (loop === "release") {
        const subject = `${isPartial ? "a shard of " : ""}the controller manager`;
        return `${subject} has no recent heartbeat; check that it is running`;
      }
      return isPartial
        ? `a shard of the ${loop} loop has no recent heartbeat; check that the observer's replicas are running`
        : `the ${loop} loop has no recent heartbeat; check that the ${loop} role is running`;
    }
    const isCurrent = ({ last, previous }: BucketState) =>
      !isOverdue(last!.overdue, key) ||
      previous.some((heartbeat) => this.#age(heartbeat) < FAILOVER_MS && !isOverdue(heartbeat.overdue, key));
    if (buckets.every(isCurrent)) return undefined;
    return `the ${loop} loop has not yet reassessed ${key ? "the Release" : "some Releases"}`;
  }

  /** Returns a view that keeps giving the current answers. */
  snapshot(): HeartbeatView {
    const at = this.options.clock.monotonic();
    const copy = new HeartbeatMonitor({ ...this.options, clock: { ...this.options.clock, monotonic: () => at } });
    for (const loop of HEARTBEATS) {
      copy.#loops[loop].buckets = this.#loops[loop].buckets.map((bucket) => ({ ...bucket }));
    }
    return copy;
  }

  /**
   * Whether the health loop has been alive, and up to date on these Releases, since the gate first called this. A gate that
   * no new result has triggered polls this before it opens, because the loop may have died too recently to count as down.
   */
  confirmHealth(gate: string, releases: readonly Release[]): boolean {
    if (releases.length === 0) return true;
    const since = this.#requestedAt.get(gate) ?? this.options.clock.monotonic();
    const isConfirmed = releases.every((release) => {
      const bucket = this.#getState("health", release);
      const { last } = bucket;
      return this.#isCovered(bucket) && (this.localLoops.has("health") || last!.sentAfter >= since) &&
        !isOverdue(last!.overdue, keyOf(release));
    });
    if (isConfirmed) this.#requestedAt.delete(gate);
    else this.#requestedAt.set(gate, since);
    return isConfirmed;
  }

  /** Calls the handler when a result of `describeStale` may have changed. Returns a function that removes it. */
  onChange(handler: () => void): () => void {
    this.#handlers.add(handler);
    return () => void this.#handlers.delete(handler);
  }

  /** Polls the Leases until the signal aborts. Never throws. */
  async run(signal: AbortSignal, loops: readonly HeartbeatName[] = LOOPS): Promise<void> {
    await Promise.all(loops.map((loop) => this.#follow(loop, signal)));
  }

  async #follow(loop: HeartbeatName, signal: AbortSignal): Promise<void> {
    const { clock, logger, metrics } = this.options;
    const state = this.#loops[loop];
    const gauge = metrics.gauge(
      "convoy_observer_up",
      "Whether this process has seen a heartbeat of the drift or health loop for all Clusters in the last 30 seconds (1 or 0)",
      ["loop"],
    );
    let notified = "";
    let isLogged = false;
    for (let polls = 0; !signal.aborted; polls++) {
      try {
        await this.#poll(loop);
        isLogged = false;
      } catch (error) {
        if (!isLogged && !signal.aborted && !this.isStarting && !this.isUp(loop)) {
          isLogged = true;
          logger.error("Cannot read the heartbeat Lease, so the loop's results count as stale", error, { loop });
        }
      }
      if (loop !== "release") gauge.set(Number(this.isUp(loop)), { loop });
      for (const bucket of state.buckets.filter(({ previous }) => previous.length > 0)) {
        bucket.previous = bucket.previous.filter((heartbeat) => this.#age(heartbeat) < FAILOVER_MS);
      }
      const summary = this.#summarize(state);
      if (summary !== notified) this.#handlers.forEach((handler) => handler());
      notified = summary;
      for (const [gate, at] of this.#requestedAt) {
        if (clock.monotonic() - at > CONFIRMATION_TTL_MS) this.#requestedAt.delete(gate);
      }
      await sleep(clock, polls < FAST_POLLS && this.describeStale(loop) ? FAST_POLL_MS : POLL_MS, signal).catch(
        () => {},
      );
    }
  }

  /** Returns a text that changes whenever a result of `describeStale` may have changed. */
  #summarize({ buckets }: LoopState): string {
    const overdue = new Set(buckets.map(({ last }) => last?.overdue));
    const now = this.options.clock.monotonic();
    const coverage = buckets.map((bucket) => this.#isCovered(bucket, now) ? bucket.previous.length : "down");
    return [...coverage, ...[...overdue].flatMap((hashes) => [...hashes ?? []])].join();
  }

  async #poll(loop: HeartbeatName): Promise<void> {
    const state = this.#loops[loop];
    const { readLease, listLeases } = this.options;
    const readUnsharded = async () =>
      [await readLease(heartbeatLeaseName(loop))].filter((lease) => lease !== undefined);
    await this.#readRenewals(state, "unsharded", readUnsharded);
    if (this.#age(state.lastUnsharded) <= FALLBACK_MS) return;
    await this.#readRenewals(state, "shards", () => listLeases(SHARD_LABEL, loop));
  }

  /** Records a heartbeat for each Lease that was renewed since the source was last read. */
  async #readRenewals(state: LoopState, source: Source, read: () => Promise<Lease[]>): Promise<void> {
    const at = this.options.clock.monotonic();
    const before = state.reads.get(source);
    const leases = await read();
    const renewTimes = new Map<string, string>();
    state.reads.set(source, { at, renewTimes });
    for (const lease of leases) {
      const { metadata: { name }, spec } = lease;
      const renewTime = spec?.renewTime;
      if (!renewTime) continue;
      renewTimes.set(name, renewTime);
      if (!before || renewTime === before.renewTimes.get(name) || at - before.at >= STALE_MS) continue;
      const buckets = listCoveredBuckets(lease);
      const term = `${spec?.holderIdentity} ${spec?.acquireTime} ${buckets}`;
      const heartbeat = { sentAfter: before.at, term, overdue: parseOverdue(lease) };
      if (source === "unsharded") state.lastUnsharded = heartbeat;
      for (const bucket of buckets) this.#record(state.buckets[bucket]!, heartbeat);
    }
  }

  #record(bucket: BucketState, heartbeat: Heartbeat): void {
    if (this.#age(heartbeat) > this.#age(bucket.last)) return;
    if (!this.#isCovered(bucket)) {
      bucket.previous = [];
      if (!this.isStarting) bucket.recoveredAt = this.options.clock.monotonic();
    } else if (heartbeat.term !== bucket.last!.term) bucket.previous = [...bucket.previous, bucket.last!];
    bucket.last = heartbeat;
  }

  #getState(loop: HeartbeatName, release: Release): BucketState {
    return this.#loops[loop].buckets[clusterBucket(clusterKey(release))]!;
  }

  #select(loop: HeartbeatName, release: Release | undefined): BucketState[] {
    return release ? [this.#getState(loop, release)] : this.#loops[loop].buckets;
  }

  #isCovered({ last }: BucketState, now?: number): boolean {
    return this.#age(last, now) < STALE_MS;
  }

  #age(heartbeat: Heartbeat | undefined, now: number = this.options.clock.monotonic()): number {
    return heartbeat ? now - heartbeat.sentAfter : Infinity;
  }
}

function createLoopState(last?: Heartbeat): LoopState {
  return { reads: new Map(), buckets: Array.from({ length: BUCKETS }, () => ({ last, previous: [] })) };
}
