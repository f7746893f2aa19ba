/** Loads and caches the masks for a Release's live objects. @module */
import { LRUCache } from "lru-cache";
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import type { KubeClient, Unstructured } from "../../shared/kube/client/mod.ts";
import { createMask, type StoredRender, tryGetRender } from "../../shared/render/pipeline/mod.ts";
import { type Mask, UNKNOWN_RENDER } from "../../shared/masking/mod.ts";
import { listLiveRenders } from "../../shared/release/preview/compare_live.ts";

const MAX_CACHED_RELEASES = 8;
/** The maximum size of the manifests that the cached masks retain, as JSON. One larger Release is cached alone. */
const MAX_CACHED_BYTES = 32 * 2 ** 20;

export interface ReleaseMasks {
  /** The mask for the inventory entries and for messages about them. */
  current: Mask;
  /** The Renders that are recent or in use, by name. */
  renders: ReadonlyMap<string, StoredRender>;
  /**
   * Returns a strict mask if an object may stem from a Render that is not known, as an old ReplicaSet may.
   * @param renderRef the Render of the inventory entry or hook
   * @param createdAt the creation times of the object and of its owners below that entry
   */
  select(renderRef: string, createdAt: readonly (string | undefined)[]): Mask;
}

/** @param compared a further Render that the response shows */
export type MaskLoader = (
  release: Release,
  inventory: ReleaseInventory | undefined,
  compared?: string,
) => Promise<ReleaseMasks>;

/** The web UI polls, and preparing a mask visits every rendered object, so the latest masks are cached. */
export function createMaskLoader(client: KubeClient): MaskLoader {
  const cache = new LRUCache<string, ReleaseMasks>({ maxSize: MAX_CACHED_BYTES });
  return async (release, inventory, compared) => {
    const { metadata: { uid, generation }, status = {} } = release;
    const refs = [...new Set(listLiveRenders(release, inventory).concat(compared ?? []))];
    const horizon = findHorizon(release, refs);
    const key = JSON.stringify([uid, generation, refs, horizon, status.versions]);
    const cached = cache.get(key);
    if (cached) return cached;
    const renders = new Map<string, StoredRender>();
    // Most objects are the same in all Renders, so only one copy of each is retained.
    const distinct = new Map<string, Unstructured>();
    function share(object: Unstructured): Unstructured {
      const text = stringifyJson(object);
      return distinct.getOrInsert(text, object);
    }
    for (const ref of refs.filter(Boolean)) {
      const render = await tryGetRender(client, release.metadata, ref);
      if (render?.release === release.metadata.name) {
        renders.set(ref, { ...render, renderRef: ref, objects: render.objects.map(share) });
      }
    }
    const isComplete = renders.size === refs.length;
    const createStrict = (): Mask => createMask(release, [...renders.values(), UNKNOWN_RENDER]);
    const current = isComplete ? createMask(release, [...renders.values()]) : createStrict();
    let outdated = current.isStrict ? current : undefined;
    const select: ReleaseMasks["select"] = (renderRef, createdAt) => {
      if (renders.has(renderRef) && createdAt.every((time) => Date.parse(time ?? "") > horizon)) return current;
      return outdated ??= createStrict();
    };
    const masks = { current, renders, select };
    const size = distinct.keys().reduce((sum, text) => sum + text.length, MAX_CACHED_BYTES / MAX_CACHED_RELEASES);
    // The cached functions must not retain the JSON texts.
    distinct.clear();
    if (isComplete) cache.set(key, masks, { size: Math.min(size, MAX_CACHED_BYTES) });
    return masks;
  };
}

/**
 * Returns the time in milliseconds since which the cluster has had only these Renders, or 0 if there was no other. Until a
 * rollout has succeeded, a CronJob or StatefulSet may still create objects from its earlier template.
 */
function findHorizon({ status }: Release, refs: readonly string[]): number {
  const history = status?.history ?? [];
  const first = history.findLastIndex(({ renderRef }) => !refs.includes(renderRef)) + 1;
  if (first === 0 && (history.length === 0 || history[0]!.action === "Install")) return 0;
  const finishedAt = history.slice(first).find(({ result }) => result === "Succeeded")?.finishedAt;
  return finishedAt ? Date.parse(finishedAt) : Number.MAX_SAFE_INTEGER;
}
