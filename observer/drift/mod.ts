/** The `drift` role, which compares live objects with the applied Render. @module */
import { type Cluster, clusterKey, CLUSTERS, type Release, RELEASES } from "../../shared/api/mod.ts";
import { isReadOnly } from "../../shared/api/state/mod.ts";
import { changedBeyondStatus, diffPaths } from "../../shared/cluster/drift/mod.ts";
import { keyOf, parseApiVersion, type Unstructured } from "../../shared/kube/client/mod.ts";
import type { Role, RoleContext } from "../../shared/role/mod.ts";
import { type LiveChange, runObserverLoop } from "../live/mod.ts";
import type { DriftCache } from "./cache.ts";
import { DriftObserver } from "./reconcile.ts";
import { runToolObjectLoop } from "./tool_object.ts";

export const driftRole: Role = { name: "drift", group: "observer", shardable: true, run };

async function run(ctx: RoleContext): Promise<void> {
  // If one loop crashes, the other must end before the role is restarted.
  const abort = new AbortController();
  const shared = { ...ctx, signal: AbortSignal.any([ctx.signal, abort.signal]) };
  const loops = [
    runObserverLoop(shared, {
      name: "drift",
      debounceMs: 200,
      createObserver: (deps) => new DriftObserver(deps),
      onChange: invalidateCheck,
      addSource: (_, enqueue) => watchInputs(ctx, enqueue),
    }),
    runToolObjectLoop(shared),
  ];
  await Promise.allSettled(loops.map((loop) => loop.finally(() => abort.abort())));
  await Promise.all(loops);
}

/**
 * Enqueues a Release in two cases:
 * - Its `status.toolObject.unpruned` changes. That field lists the objects that Argo CD has yet to prune.
 * - Its Cluster gains or loses write access.
 */
function watchInputs({ informers }: RoleContext, enqueue: (key: string) => void): () => void {
  const releases = informers.for<Release>(RELEASES);
  const removers = [
    releases.addHandler({
      onUpdate(old, release) {
        const [before, after] = [old, release].map(({ status }) => status?.toolObject?.unpruned?.join());
        if (before !== after) enqueue(keyOf(release));
      },
    }),
    informers.for<Cluster>(CLUSTERS).addHandler({
      onUpdate(old, cluster) {
        if (isReadOnly(old) === isReadOnly(cluster)) return;
        for (const release of releases.list()) if (clusterKey(release) === keyOf(cluster)) enqueue(keyOf(release));
      },
    }),
  ];
  return () => removers.forEach((remove) => remove());
}

/** Updates the cached check after a watch event. Returns true if the object must be checked again. */
function invalidateCheck({ entry, object, old, initial }: LiveChange, cache: DriftCache | undefined): boolean {
  const waiting = cache?.waiting.get(entry);
  if (waiting) waiting.isOutdated ||= !object || !old || isRelevantChange(old, object, cache);
  if (initial) return false;
  const check = cache?.checks.get(entry);
  if (object && check?.version === object.metadata.resourceVersion) return false;
  if (object && old && !isRelevantChange(old, object, cache)) {
    // The change cannot affect drift, so the cached result also applies to the new resourceVersion.
    if (check && check.version === old.metadata.resourceVersion) check.version = object.metadata.resourceVersion;
    return false;
  }
  cache?.dirty.add(entry);
  return true;
}

/** Reports whether the object started terminating, or changed outside its status and the paths in `spec.drift.ignore`. */
function isRelevantChange(old: Unstructured, object: Unstructured, cache: DriftCache | undefined): boolean {
  if (old.metadata.deletionTimestamp !== object.metadata.deletionTimestamp) return true;
  if (!changedBeyondStatus(old, object)) return false;
  const { name, namespace = "" } = object.metadata;
  const { group } = parseApiVersion(object.apiVersion);
  const ignore = cache?.ignore.for({ group, kind: object.kind, namespace, name }) ?? [];
  return ignore.length === 0 || diffPaths(old, object, { ignore }).length > 0;
}
