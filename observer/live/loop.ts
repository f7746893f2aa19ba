/** Sets up the informers, watches and work queue of the drift or health loop. @module */
import {
  type Cluster,
  CLUSTERS,
  createGrantLister,
  type Grant,
  GRANTS,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  tenantKey,
  watchAccess,
} from "../../shared/api/mod.ts";
import { type Informer, keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import { type Enqueue, runController } from "../../shared/kube/controller/mod.ts";
import { limitRenderCache } from "../../shared/render/pipeline/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import type { LoopName } from "../../shared/status/heartbeat/mod.ts";
import { createWriterDeps } from "../../shared/status/release/mod.ts";
import { type LiveChange, LiveObjects } from "./live_objects.ts";
import type { ReleaseCache } from "./cache.ts";
import { startHeartbeat } from "./heartbeat.ts";
import { membershipChanged } from "./predicates.ts";
import { type Observer, type ObserverDeps, ObserverReconciler } from "./reconcile.ts";

/** The loops cache their results and need a Render only while its Release is changing, so a small cache suffices. */
const MAX_CACHED_RENDERS = 64;

interface ObserverLoop<Cache, Results> {
  name: LoopName;
  /** Events for one Release within this time are coalesced into one reconcile. */
  debounceMs: number;
  /** Additional informers that must have synced before the first reconcile. */
  waitForInformers?: Informer<KubeObject>[];
  /** Adds an event source, and returns a function that removes it. */
  addSource?(inventories: Informer<ReleaseInventory>, enqueue: (key: string) => void): () => void;
  createObserver(deps: ObserverDeps): Observer<Cache, Results>;
  /** Updates the Release's cache after a live object changed. Returns true to enqueue the Release. */
  onChange(change: LiveChange, cache: Cache | undefined): boolean;
}

/** Reconciles Releases when their spec, inventory, live objects or watches change, until `ctx.signal` is aborted. */
export async function runObserverLoop<Cache extends ReleaseCache, Results>(
  ctx: RoleContext,
  loop: ObserverLoop<Cache, Results>,
): Promise<void> {
  const releases = ctx.informers.for<Release>(RELEASES);
  const inventories = ctx.informers.for<ReleaseInventory>(RELEASE_INVENTORIES);
  const grants = ctx.informers.for<Grant>(GRANTS);
  const clusters = ctx.informers.for<Cluster>(CLUSTERS);
  const access = { clusters, listGrants: createGrantLister(grants) };
  limitRenderCache(ctx.client, MAX_CACHED_RENDERS);
  const writer = createWriterDeps(ctx);
  let queue: Enqueue | undefined;
  const enqueue = (key: string): void => {
    heartbeat.sender.expect(key);
    queue?.addAfter(key, loop.debounceMs);
  };
  const live = new LiveObjects(ctx.targets, ctx.clock, {
    onChange(change) {
      const key = change.release;
      if (loop.onChange(change, reconciler.caches.peek(key)) && releases.get(key)) enqueue(key);
    },
    onWatchStateChange: enqueue,
  });
  const markAssessed = (key: string): void => heartbeat.sender.markAssessed(key);
  const deps = { ...ctx, ...access, releases, inventories, live, writer, enqueue };
  const reconciler: ObserverReconciler<Cache, Results> = new ObserverReconciler(
    deps,
    loop.createObserver(deps),
    markAssessed,
  );
  const stopFollowing = [writer.writeCache.follow(releases), writer.writeCache.follow(inventories)];
  const heartbeat = startHeartbeat(ctx, loop.name, enqueue);
  try {
    await runController<Release>({
      name: loop.name,
      informer: releases,
      waitForInformers: [...loop.waitForInformers ?? [], inventories, clusters, grants],
      reconcile(key, { signal }) {
        heartbeat.sender.expect(key);
        return reconciler.reconcile(key, signal);
      },
      partitionOf: (key) => {
        const release = releases.get(key);
        return release ? tenantKey(release) : "";
      },
      partitionBudget: ctx.options.workersPerCluster,
      workers: ctx.options.workers,
      client: ctx.client,
      clock: ctx.clock,
      logger: ctx.logger,
      metrics: ctx.metrics,
      signal: ctx.signal,
      sources(controllerQueue) {
        queue = controllerQueue;
        stopFollowing.push(watchAccess({ grants, clusters, releases }, enqueue));
        if (loop.addSource) stopFollowing.push(loop.addSource(inventories, enqueue));
        return inventories.addHandler({
          onAdd: (inventory) => enqueue(keyOf(inventory)),
          onUpdate(old, inventory) {
            if (membershipChanged(old, inventory)) enqueue(keyOf(inventory));
          },
        });
      },
    });
  } finally {
    for (const stop of stopFollowing) stop();
    live.close();
    await heartbeat.stop();
  }
}
