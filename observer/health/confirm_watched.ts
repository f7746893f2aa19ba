/**
 * Recognizes objects in the watch cache that already reflect the apply of their Render, so that the health loop does
 * not have to list them from the cluster.
 * @module
 */
import type { Release } from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import {
  applyOverrides,
  desiredObject,
  isApplyNoOp,
  isUntouched,
  MutationError,
} from "../../shared/cluster/apply/mod.ts";
import type { KubeClient, Resource } from "../../shared/kube/client/mod.ts";
import { getRender, RenderStoreError } from "../../shared/render/pipeline/mod.ts";
import { entryId, type ManagedEntry } from "../../shared/status/inventory/mod.ts";
import { type ClusterView, findManifest } from "../live/mod.ts";
import { type HealthCache, selectNewest } from "./cache.ts";

interface ConfirmContext {
  client: KubeClient;
  release: Release;
  view: ClusterView;
  cache: HealthCache;
  now: number;
}

/**
 * Confirms each entry whose object in the watch cache would not be changed by applying the entry's Render, so that this
 * object can be assessed for the Render. Returns the other entries, which need a consistent read.
 */
export async function confirmWatched(
  ctx: ConfirmContext,
  resource: Resource,
  entries: readonly ManagedEntry[],
): Promise<ManagedEntry[]> {
  const remaining: ManagedEntry[] = [];
  for (const entry of entries) {
    const isConfirmed = await reflectsRender(ctx, resource, entry).catch((error) => {
      if (error instanceof RenderStoreError || error instanceof MutationError) return false;
      throw error;
    });
    if (isConfirmed) ctx.cache.entry(entryId(entry)).confirmedRenderRef = entry.renderRef;
    else remaining.push(entry);
  }
  return remaining;
}

async function reflectsRender(
  { client, release, view, cache, now }: ConfirmContext,
  resource: Resource,
  entry: ManagedEntry,
): Promise<boolean> {
  // Require that the object was assessed for the previous rollout. Otherwise, after rollouts of A, B and A again, a
  // lagging watch could still show the object of the first A, which also matches the last manifest.
  const last = release.status?.history?.at(-1);
  const before = release.status?.history?.at(-2)?.renderRef;
  if (!before || before !== entry.assessedRenderRef) return false;
  if (last?.renderRef !== entry.renderRef || last.clusterReplaced) return false;
  const observed = view.lookup(entry);
  if (observed.kind !== "object" || observed.isPolled) return false;
  const live = selectNewest(cache.entry(entryId(entry)), observed.object)!;
  const load = async (renderRef: string) =>
    findManifest(await getRender(client, release.metadata.namespace ?? "", renderRef), entry, release, resource);
  const manifest = await load(entry.renderRef);
  if (!manifest || live.metadata.deletionTimestamp) return false;
  const desired = desiredObject(applyOverrides(manifest, release, now), release, resource);
  return isApplyNoOp(live, desired, release, view.target) ||
    isUntouched(live, desired, release, view.target) && equalJson(manifest, await load(before));
}
