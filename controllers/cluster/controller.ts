/** Sets up the Cluster controller's informers and event handlers. @module */
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  createGrantLister,
  type Grant,
  GRANTS,
  NAMESPACES,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  SYNC_REQUESTED_AT,
  watchGrants,
} from "../../shared/api/mod.ts";
import { type Informer, keyOf, StatusError } from "../../shared/kube/client/mod.ts";
import { type Enqueue, runController } from "../../shared/kube/controller/mod.ts";
import type { Role, RoleContext } from "../../shared/role/mod.ts";
import { WriteThroughCache } from "../../shared/status/release/mod.ts";
import { findUntrackedOnCluster } from "./find_untracked.ts";
import { isUnapproved } from "./status.ts";
import { UntrackedScanner } from "./untracked_scanner.ts";
import { BY_CLUSTER, ClusterReconciler } from "./reconcile.ts";
import { exportConditions, runRoleController } from "../common/mod.ts";

// Probes mostly wait for the network. With few workers, unresponsive clusters would delay all others.
const DEFAULT_WORKERS = 64;
const SEARCH_WORKERS = 8;

export const clusterRole: Role = {
  name: "cluster",
  group: "controller-manager",
  shardable: true,
  async run(ctx) {
    const clusters = ctx.informers.for<Cluster>(CLUSTERS);
    const releases = ctx.informers.for<Release>(RELEASES);
    releases.addIndex(BY_CLUSTER, (release) => [clusterKey(release)]);
    const grants = ctx.informers.for<Grant>(GRANTS);
    const writeCache = new WriteThroughCache();
    const watches = new ConnectivityWatches(ctx);
    const inventories = ctx.informers.for<ReleaseInventory>(RELEASE_INVENTORIES);
    let queue: Enqueue | undefined;
    const scanner = new UntrackedScanner({
      clock: ctx.clock,
      clusters,
      search: async ({ metadata: { namespace = "", name } }, signal) =>
        findUntrackedOnCluster({ ...ctx, releases, inventories }, await ctx.targets.get(namespace, name), signal),
      onResult: (key) => queue?.add(key),
    });
    const reconciler = new ClusterReconciler({
      ...ctx,
      writeCache,
      clusters,
      releases,
      listGrants: createGrantLister(grants),
      getUntracked: (cluster) => scanner.getResult(cluster),
      onActiveChange: (cluster, active) => active ? void watches.start(cluster) : watches.stop(keyOf(cluster)),
    });
    const unfollow = writeCache.follow(clusters);
    // If one of the two loops fails, the other must stop before the role is restarted.
    const abort = new AbortController();
    const signal = AbortSignal.any([ctx.signal, abort.signal]);
    try {
      const searches = runController({
        ...ctx,
        signal,
        name: "untracked",
        informer: clusters,
        waitForInformers: [releases, inventories],
        reconcile: (key, { signal }) => scanner.reconcile(key, signal),
        workers: ctx.options.workers ?? SEARCH_WORKERS,
        syncAnnotation: SYNC_REQUESTED_AT,
      });
      const probes = runRoleController({ ...ctx, signal }, {
        name: "cluster",
        informer: clusters,
        waitForInformers: [releases, grants],
        reconcile: (key, { signal }) => reconciler.reconcile(key, signal),
        defaultWorkers: DEFAULT_WORKERS,
        syncAnnotation: SYNC_REQUESTED_AT,
        addHandlers(enqueue) {
          queue = enqueue;
          const enqueueCluster = (release: Release) => enqueue.add(clusterKey(release));
          return [
            exportConditions(ctx.metrics, clusters),
            exportUntracked(ctx, clusters),
            releases.addHandler({ onAdd: enqueueCluster, onDelete: enqueueCluster }),
            clusters.addHandler({
              onUpdate(old, cluster) {
                if (isUnapproved(old) !== isUnapproved(cluster)) enqueue.add(keyOf(cluster));
              },
              onDelete: (cluster) => watches.stop(keyOf(cluster)),
            }),
            watchGrants(grants, ({ metadata: { namespace } }) => {
              for (const cluster of clusters.list()) {
                if (cluster.metadata.namespace === namespace) enqueue.add(keyOf(cluster));
              }
            }),
            ctx.targets.onChange((key) => {
              reconciler.probeNext(key);
              enqueue.add(key);
            }),
          ];
        },
      });
      await Promise.all([searches, probes]);
    } finally {
      abort.abort();
      unfollow();
      watches.close();
    }
  },
};

/** Exports `status.untracked.count` of each Cluster until the returned function is called. */
function exportUntracked({ metrics }: RoleContext, clusters: Informer<Cluster>): () => void {
  const gauge = metrics.gauge(
    "convoy_untracked_objects",
    "Number of objects that have Convoy's owner label but are in no inventory",
    ["cluster"],
  );
  const remove = (cluster: Cluster) => gauge.remove({ cluster: keyOf(cluster) });
  const update = (cluster: Cluster) =>
    cluster.status?.untracked
      ? gauge.set(cluster.status.untracked.count, { cluster: keyOf(cluster) })
      : remove(cluster);
  const stop = clusters.addHandler({ onAdd: update, onUpdate: (_, cluster) => update(cluster), onDelete: remove });
  return () => {
    stop();
    for (const cluster of clusters.list()) remove(cluster);
  };
}

/**
 * Keeps one watch open per cluster, so that a process without an observer also detects an outage promptly. Failed
 * reconnects open the circuit breaker, which triggers a reconcile.
 */
class ConnectivityWatches {
  readonly #ctx: RoleContext;
  readonly #removers = new Map<string, () => void>();

  constructor(ctx: RoleContext) {
    this.#ctx = ctx;
  }

  async start(cluster: Cluster): Promise<void> {
    const key = keyOf(cluster);
    if (this.#removers.has(key)) return;
    this.#removers.set(key, () => {});
    try {
      const target = await this.#ctx.targets.get(cluster.metadata.namespace ?? "", cluster.metadata.name);
      if (!this.#removers.has(key)) return;
      const remove = target.watch(NAMESPACES, {
        onChange() {},
        onDelete() {},
        // Without permission to watch namespaces, the periodic probe has to detect outages.
        onLost: (error) => error instanceof StatusError && error.code === 403 && this.stop(key),
      });
      this.#removers.set(key, remove);
    } catch (error) {
      this.#removers.delete(key);
      this.#ctx.logger.debug("Failed to start the cluster connectivity watch", { cluster: key, error: String(error) });
    }
  }

  stop(key: string): void {
    this.#removers.get(key)?.();
    this.#removers.delete(key);
  }

  close(): void {
    for (const key of [...this.#removers.keys()]) this.stop(key);
  }
}
