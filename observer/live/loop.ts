/** Sets up the informers, watches, work queue and heartbeat of the drift or health loop. @module */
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
  SYSTEM_NAMESPACE,
  tenantKey,
  watchAccess,
} from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { type Informer, keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import { type Enqueue, findCondition, runController } from "../../shared/kube/controller/mod.ts";
import { limitRenderCache } from "../../shared/render/pipeline/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { HeartbeatSender, LOOP_CONDITIONS, type LoopName } from "../../shared/status/heartbeat/mod.ts";
import { createWriterDeps } from "../../shared/status/release/mod.ts";
import { type LiveChange, LiveObjects } from "./live_objects.ts";
import { findAwaitedEntries } from "./applied.ts";
import { Schedule } from "./schedule.ts";
import type { ReleaseCache } from "./cache.ts";
import { type Observer, type ObserverDeps, ObserverReconciler } from "./reconcile.ts";
import { entryId, hookId, monitoredEntries, recordedHooks } from "../../shared/status/inventory/mod.ts";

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
  const schedule = new Schedule({
    clock: ctx.clock,
    debounceMs: loop.debounceMs,
    untilWritable: (key) => reconciler.untilWritable(key),
    findAwaited(key) {
      const release = releases.get(key);
      return release ? findAwaitedEntries(release, inventories.get(key)) : new Set();
    },
    enqueue: (key, priority) => queue?.add(key, priority),
  });
  const addChange = (key: string, entries?: readonly string[]): void => {
    heartbeat.sender.expect(key);
    schedule.add(key, new Set(entries));
  };
  const enqueue = (key: string): void => addChange(key);
  const live = new LiveObjects(ctx.targets, ctx.clock, {
    onChange(change) {
      const key = change.release;
      if (!loop.onChange(change, reconciler.caches.peek(key)) || !releases.get(key)) return;
      // An apply rarely deletes an object, so a deletion does not wait for one.
      addChange(key, change.object && [change.entry]);
    },
    onWatchStateChange: enqueue,
  });
  const markAssessed = (key: string): void => heartbeat.sender.markAssessed(key);
  const deps = { ...ctx, ...access, releases, inventories, live, writer, enqueue };
  const observer = loop.createObserver(deps);
  const reconciler: ObserverReconciler<Cache, Results> = new ObserverReconciler(
    deps,
    observer,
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
        return schedule.run(key, (changedAt) => reconciler.reconcile(key, changedAt, signal));
      },
      // After a change of `spec.source`, postpone this loop's reconcile until the Release controller has seen the new
      // spec. Until then, a reconcile would only repeat the old result. Such changes are common, because a ReleaseSet
      // changes `spec.source` whenever it updates a Release.
      deferUpdate: (old, { metadata, spec, status }) =>
        status?.observedGeneration === old.metadata.generation && !metadata.deletionTimestamp &&
        !equalJson(old.spec.source, spec.source) &&
        schedule.defer(
          keyOf(old),
          () => releases.get(keyOf(old))?.status?.observedGeneration !== old.metadata.generation,
        ),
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
            if (!membershipChanged(old, inventory)) return;
            if (observer.withdraw) return enqueue(keyOf(inventory));
            addChange(keyOf(inventory), monitoredEntries(inventory).filter(({ stale }) => !stale).map(entryId));
          },
        });
      },
    });
  } finally {
    for (const stop of stopFollowing) stop();
    live.close();
    schedule.close();
    await heartbeat.stop();
  }
}

/**
 * Starts the heartbeat with which the drift or health loop shows that its stored results are current.
 * Sends heartbeats until `stop` is called. Results that were stored before this loop started are of unknown age, so the
 * heartbeat lists their Releases as overdue until the loop has reassessed them.
 */
function startHeartbeat(
  ctx: RoleContext,
  loop: LoopName,
  enqueue: (key: string) => void,
): { sender: HeartbeatSender; stop(): Promise<void> } {
  const releases = ctx.informers.for<Release>(RELEASES);
  const informers = [releases, ctx.informers.for(RELEASE_INVENTORIES)];
  const invalidate = (release: Release): void => {
    if (findCondition(release.status?.conditions, LOOP_CONDITIONS[loop])) sender.invalidate(keyOf(release));
  };
  const sender = new HeartbeatSender({
    ...ctx,
    loop,
    namespace: ctx.options.systemNamespace ?? SYSTEM_NAMESPACE,
    identity: ctx.options.identity,
    isConnected: () => informers.every(({ synced, isLost }) => synced && !isLost),
    reassessAll() {
      for (const release of releases.list()) {
        invalidate(release);
        enqueue(keyOf(release));
      }
    },
  });
  const removeHandler = releases.addHandler({ onAdd: invalidate });
  const abort = new AbortController();
  const running = ctx.heartbeats && sender.run(AbortSignal.any([ctx.signal, abort.signal]));
  if (!ctx.shard) ctx.heartbeats?.localLoops.add(loop);
  return {
    sender,
    async stop() {
      ctx.heartbeats?.localLoops.delete(loop);
      removeHandler();
      abort.abort();
      await running;
    },
  };
}

/**
 * Reports whether an entry was added or removed or changed its `renderRef`, version, wave or `stale`, or whether a hook was
 * added, removed or started. Fields that the drift and health loops write are ignored.
 */
export function membershipChanged(old: ReleaseInventory, inventory: ReleaseInventory): boolean {
  if (old === inventory) return false;
  const before = new Map((old.inventory ?? []).map((entry) => [entryId(entry), entry]));
  const after = inventory.inventory ?? [];
  if (before.size !== after.length || monitoredEntries(old).length !== monitoredEntries(inventory).length) return true;
  for (const entry of after) {
    const previous = before.get(entryId(entry));
    if (
      !previous || previous.renderRef !== entry.renderRef || previous.version !== entry.version ||
      previous.wave !== entry.wave || previous.stale !== entry.stale ||
      previous.observedRenderRef !== entry.observedRenderRef
    ) return true;
  }
  const hooks = new Map(recordedHooks(old).map((hook) => [hookId(hook), hook]));
  const currentHooks = recordedHooks(inventory);
  return hooks.size !== currentHooks.length || currentHooks.some((hook) => {
    const previous = hooks.get(hookId(hook));
    return !previous || previous.renderRef !== hook.renderRef || previous.run !== hook.run ||
      previous.startedAt !== hook.startedAt;
  });
}
