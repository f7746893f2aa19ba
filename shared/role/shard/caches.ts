/**
 * The informers of a shard. They show a bucket's Clusters, inventories and Releases all at once, and only after each was
 * listed. They hide them only when none is being reconciled. A reconcile therefore never sees a part of a Cluster's objects.
 * @module
 */
import * as api from "../../api/mod.ts";
import { sleep } from "../../base/runtime/mod.ts";
import {
  type Informer,
  InformerCache,
  type InformerFactory,
  type InformerFactoryOptions,
  keyOf,
  type KubeObject,
  orAbort,
  type Resource,
} from "../../kube/client/mod.ts";
import { RECONCILE_GRACE_MS } from "../../kube/controller/mod.ts";
import type { Targets } from "../../cluster/target/mod.ts";
import type { ClusterReach, Shard } from "../role.ts";
import { BucketSources } from "./sources.ts";

/** Reconciles are canceled after the grace period. One that outlasts the limit restarts the shard. */
const DRAIN_LIMIT_MS = 15_000;
/** The time for the requests of a canceled reconcile to take effect, before another shard may act. */
const LATE_REQUEST_MS = 5_000;

/** The objects that the API server sends for one resource, and those that the roles see. */
interface View {
  source: Informer<KubeObject>;
  cache: InformerCache<KubeObject>;
  informer: Informer<KubeObject>;
}

/** A bucket that the roles see. */
interface ShownBucket {
  /** Aborts when the bucket begins to move to another shard. */
  move: AbortController;
  reconciles: Set<Promise<void>>;
}

export class ShardCaches implements Shard, InformerFactory {
  index = 0;
  buckets: ReadonlySet<number> = new Set();
  /** The buckets that the Lease gives to this shard. */
  #assigned: ReadonlySet<number> = new Set();
  #onAssigned = () => {};
  readonly #shown = new Map<number, ShownBucket>();
  readonly #handlers = new Set<() => void>();
  readonly #sources: BucketSources;
  readonly #views: ReadonlyMap<Resource, View>;
  #allTargets: Targets | undefined;

  /**
   * @param shared provides the informers that span all shards: those for unsharded resources, and one for all Clusters
   * @param connectAll creates the connections to all Clusters, including those of other shards
   */
  constructor(
    private readonly group: string,
    private readonly shared: InformerFactory,
    private readonly options: InformerFactoryOptions,
    private readonly connectAll: () => Targets,
  ) {
    this.#sources = new BucketSources(group, options);
    this.#views = new Map(api.BUCKETED.map((resource) => [resource, this.#createView(resource)]));
    this.#publish(this.buckets);
  }

  for<T extends KubeObject>(resource: Resource): Informer<T> {
    return this.#views.get(resource)?.informer as Informer<T> | undefined ?? this.shared.for<T>(resource);
  }

  async whenSynced(signal?: AbortSignal): Promise<void> {
    await Promise.all([this.#sources.informers.whenSynced(signal), this.shared.whenSynced(signal)]);
  }

  get done(): Promise<void> {
    return this.#sources.informers.done;
  }

  get listedReleases(): Informer<api.Release> {
    return this.#sources.informers.for(api.RELEASES);
  }

  async reachAllClusters(signal: AbortSignal): Promise<ClusterReach> {
    const clusters = this.shared.for<api.Cluster>(api.CLUSTERS);
    const targets = this.#allTargets ??= this.connectAll();
    if (!clusters.synced) await clusters.whenSynced(signal);
    return { clusters, targets };
  }

  onChange(handler: () => void): () => void {
    this.#handlers.add(handler);
    return () => void this.#handlers.delete(handler);
  }

  get assigned(): ReadonlySet<number> {
    return this.#assigned;
  }

  /** The buckets that no other shard may take yet. */
  get inUse(): ReadonlySet<number> {
    return new Set([...this.#assigned, ...this.#shown.keys()]);
  }

  /** Sets the buckets to work on. The caller must hold them in the Lease for as long as they are {@link inUse}. */
  assign(buckets: ReadonlySet<number>): void {
    if (buckets.symmetricDifference(this.#assigned).size === 0) return;
    this.#assigned = buckets;
    this.#onAssigned();
  }

  /** Makes the informers follow the assigned buckets. @throws when the signal aborts, or a reconcile does not end */
  async follow(index: number, signal: AbortSignal): Promise<never> {
    this.index = index;
    for (let followed = this.#assigned;;) {
      if (followed === this.#assigned) await orAbort(new Promise<void>((wake) => this.#onAssigned = wake), signal);
      followed = this.#assigned;
      await this.#drain([...this.#shown.keys()].filter((bucket) => !followed.has(bucket)), signal);
      // The list starts after the claim was stored, so it has everything that the previous owner wrote.
      await this.#sources.select(followed, new Set(this.#shown.keys()), signal);
      if (followed === this.#assigned) this.#show(followed);
    }
  }

  /** Hides all buckets, after the roles have stopped. */
  clear(): void {
    this.#assigned = new Set();
    this.#hide([...this.#shown.keys()]);
  }

  async #drain(buckets: readonly number[], signal: AbortSignal): Promise<void> {
    const moving = buckets.map((bucket) => this.#shown.get(bucket)!);
    for (const { move } of moving) move.abort(new DOMException("The Cluster moves to another shard", "AbortError"));
    const drained = Promise.all(moving.flatMap(({ reconciles }) => [...reconciles]));
    const late = new AbortController();
    const giveUp = () =>
      late.abort(new Error("A reconcile did not stop in time for its Cluster to move to another shard"));
    const { clock } = this.options;
    const startedAt = clock.monotonic();
    await orAbort(orAbort(drained, late.signal), signal).finally(clock.after(DRAIN_LIMIT_MS, giveUp));
    if (clock.monotonic() - startedAt >= RECONCILE_GRACE_MS) await sleep(clock, LATE_REQUEST_MS, signal);
    this.#hide(buckets);
  }

  #show(buckets: ReadonlySet<number>): void {
    if (buckets.size === this.#shown.size) return;
    for (const bucket of buckets.difference(this.#shown)) {
      this.#shown.set(bucket, { move: new AbortController(), reconciles: new Set() });
    }
    for (const { source, cache } of this.#views.values()) {
      for (const object of source.list()) if (!cache.get(keyOf(object)) && this.#isShown(object)) cache.set(object);
    }
    this.#publish(buckets);
  }

  #hide(buckets: readonly number[]): void {
    if (buckets.length === 0) return;
    for (const bucket of buckets) this.#shown.delete(bucket);
    this.buckets = new Set(this.#shown.keys());
    for (const { informer, cache } of [...this.#views.values()].reverse()) {
      for (const object of [...informer.list()]) if (!this.#isShown(object)) cache.remove(object, true);
    }
    this.#publish(this.buckets);
  }

  #publish(buckets: ReadonlySet<number>): void {
    const { group, index, options: { metrics, logger } } = this;
    if (buckets.size > 0) logger.info("The shard's buckets changed", { group, shard: index, buckets: buckets.size });
    metrics?.gauge("convoy_shard_buckets", "Number of the 256 buckets of Clusters that this process works on", [
      "group",
    ]).set(buckets.size, { group });
    this.buckets = buckets;
    for (const handler of [...this.#handlers]) handler();
  }

  /** An inventory that names no Cluster is shown by every shard. */
  #isShown(object: KubeObject): boolean {
    const bucket = api.getBucket(object);
    return bucket === undefined || this.#shown.has(bucket);
  }

  #createView(resource: Resource): View {
    const source = this.#sources.informers.for(resource);
    const cache = new InformerCache(resource, this.options.logger);
    const update = (object: KubeObject) => this.#isShown(object) ? cache.set(object) : cache.remove(object);
    source.addHandler({ onAdd: update, onUpdate: (_old, object) => update(object), onDelete: (o) => cache.remove(o) });
    const informer = cache.toInformer(source);
    informer.retain = (key) => {
      const object = cache.get(key);
      const bucket = object && this.#shown.get(api.getBucket(object) ?? -1);
      if (!bucket) return { signal: new AbortController().signal, release() {} };
      if (bucket.move.signal.aborted) return undefined;
      const { promise, resolve } = Promise.withResolvers<void>();
      bucket.reconciles.add(promise);
      promise.then(() => bucket.reconciles.delete(promise));
      return { signal: bucket.move.signal, release: resolve };
    };
    return { source, cache, informer };
  }
}
