/** Implements an informer, which adds a cache, indexes, event handlers and a periodic resync to a reflector. @module */
import { orAbort } from "../abort.ts";
import type { Informer } from "../contract.ts";
import { InformerCache } from "./informer_cache.ts";
import { deepFreeze } from "./store.ts";
import { type ReflectorOptions, type ReflectorPosition, runReflector } from "./reflector.ts";
import { isOlder, keyOf, type KubeObject } from "../types.ts";
import { startResync } from "./resync.ts";
import { shareValues } from "./share_values.ts";

export interface InformerOptions<T extends KubeObject> extends ReflectorOptions {
  /** Stops the informer. */
  signal: AbortSignal;
  /** Interval at which each object is redelivered as an update. 0 disables the resync. @default 0 */
  resyncMs?: number;
  /** Transforms an object before it is cached, for example with `dropManagedFields`. */
  transform?: (object: T) => T;
  /** Freezes cached objects, so that tests detect handlers that modify them. @default false */
  freeze?: boolean;
  /** Called when the watch fails. The cache may be stale until `onLive` is called. */
  onLost?: (error: Error) => void;
  /** Called whenever a watch is established. */
  onLive?: () => void;
}

/** An informer that its creator must start. */
export interface StartableInformer<T extends KubeObject> extends Informer<T> {
  /** Starts the reflector; calls after the first do nothing. */
  start(): void;
  /** Replaces the watch with a new list and watch. Resolves when the cache contains that list. */
  relist(): Promise<void>;
  /**
   * Restarts the watch without a list, after the selection of its client has changed. The informer must be synced.
   * @param keep whether a cached object is still selected
   * @param added a synced informer that selects all the other objects
   */
  reselect(keep: (object: T) => boolean, added?: StartableInformer<T>): void;
  /** Returns the resource version up to which the cache contains every change. */
  getVersion(): string;
  /** Resolves when the informer has stopped after its signal was aborted. */
  readonly done: Promise<void>;
}

/** Creates an informer. It sends no requests until `start` is called. */
export function createInformer<T extends KubeObject>(options: InformerOptions<T>): StartableInformer<T> {
  const cache = new InformerCache<T>(options.resource, options.logger);
  const ended = Promise.withResolvers<void>();
  const firstSync = Promise.withResolvers<void>();
  const state = {
    synced: false,
    isLost: false,
    listedVersion: "0",
    async whenSynced(signal?: AbortSignal) {
      if (!state.synced) await orAbort(orAbort(firstSync.promise, options.signal), signal);
    },
  };
  const transform = (object: T): T => shareValues(options.transform?.(object) ?? object, cache.get(keyOf(object)));
  const freeze = (object: T): T => options.freeze ? deepFreeze(object) : object;

  const upsert = (incoming: T, fromList = false) => {
    const old = cache.get(keyOf(incoming));
    if (old && old.metadata.uid === incoming.metadata.uid) {
      const { resourceVersion } = incoming.metadata;
      // A resumed watch or a relist can repeat a version that was already delivered.
      if (resourceVersion !== undefined && resourceVersion === old.metadata.resourceVersion) return;
      // An older version from a list is accepted, because the reflector has already validated the list.
      if (!fromList && isOlder(resourceVersion ?? "", old.metadata.resourceVersion ?? "")) return;
    }
    cache.set(freeze(fromList ? incoming : transform(incoming)));
  };

  let nextList = Promise.withResolvers<void>();
  const sink = {
    replace(objects: T[], version: string) {
      state.listedVersion = version;
      const present = new Set(objects.map(keyOf));
      // A DELETED event carries the final state. After a relist, only the cached state is known.
      for (const key of [...cache.keys()]) if (!present.has(key)) cache.remove(cache.get(key)!);
      for (const object of objects) upsert(object, true);
      state.synced = true;
      firstSync.resolve();
      nextList.resolve();
      nextList = Promise.withResolvers();
    },
    prepare(object: T) {
      const old = cache.get(keyOf(object));
      const { uid, resourceVersion } = object.metadata;
      if (old && old.metadata.uid === uid && old.metadata.resourceVersion === resourceVersion) return old;
      return transform(object);
    },
    set: (object: T) => upsert(object),
    delete(object: T) {
      if (cache.get(keyOf(object))) cache.remove(freeze(transform(object)));
    },
    onLost(error: Error) {
      state.isLost = true;
      options.onLost?.(error);
    },
    onLive() {
      state.isLost = false;
      options.onLive?.();
    },
  };

  /** Stops the running reflector. It is undefined until the informer is started. */
  let reflector: AbortController | undefined;
  let position: ReflectorPosition = { version: "", replayUntil: "" };
  const reflect = async (version = "", replayUntil = "") => {
    const abort = new AbortController();
    const stop = () => abort.abort(options.signal.reason);
    reflector?.abort();
    reflector = abort;
    position = { version, replayUntil };
    if (options.signal.aborted) stop();
    options.signal.addEventListener("abort", stop);
    await runReflector<T>(options, sink, position, abort.signal);
    options.signal.removeEventListener("abort", stop);
    if (reflector === abort) ended.resolve();
  };
  const start = () => {
    if (reflector) return;
    void reflect();
    // Start the resync after the first sync. An earlier period would cover an empty cache.
    firstSync.promise.then(() => {
      if (options.signal.aborted) return;
      ended.promise.then(startResync({
        clock: options.clock,
        periodMs: options.resyncMs ?? 0,
        keys: () => cache.keys(),
        emit(key) {
          const object = cache.get(key);
          if (object && !options.signal.aborted) cache.set(object);
        },
      }));
    });
  };

  return Object.assign(cache.toInformer(state), {
    done: ended.promise,
    start,
    relist() {
      if (reflector) void reflect();
      else start();
      return orAbort(nextList.promise, options.signal);
    },
    reselect(keep: (object: T) => boolean, added?: StartableInformer<T>) {
      for (const object of [...cache.keys()].map((key) => cache.get(key)!)) if (!keep(object)) cache.remove(object);
      for (const object of added?.list() ?? []) {
        const old = cache.get(keyOf(object))?.metadata.resourceVersion;
        if (old === undefined || isOlder(old, object.metadata.resourceVersion ?? "")) cache.set(object);
      }
      // The two caches are at different versions. The watch resumes from the older one, so that neither misses a change.
      const { version, replayUntil } = position;
      const other = added?.getVersion() ?? version;
      const [older, newer] = isOlder(other, version) ? [other, version] : [version, other];
      void reflect(older, isOlder(newer, replayUntil) ? replayUntil : newer);
    },
    getVersion: () => position.version,
  });
}
