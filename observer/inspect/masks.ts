/** Selects how a Release's live objects are masked, from what its Renders record. @module */
import { LRUCache } from "lru-cache";
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { createMask, listRoots, type Mask } from "../../shared/cluster/inspect/mod.ts";
import { listSecretValues } from "../../shared/masking/mod.ts";
import type { KubeClient, Unstructured } from "../../shared/kube/client/mod.ts";
import {
  getRender,
  hasSecretInputs,
  listPublicImages,
  RenderStoreError,
  type StoredRender,
} from "../../shared/render/pipeline/mod.ts";

/** The number of retained Renders that are searched for Secret values, in addition to those in use. */
const MAX_RECENT_RENDERS = 10;
const MAX_CACHED_RELEASES = 8;
/** The maximum size of the manifests that the cached masks retain, as JSON. One larger Release is cached alone. */
const MAX_CACHED_BYTES = 32 * 2 ** 20;

export interface ReleaseMasks {
  /** The mask for the inventory entries and for messages about them. */
  current: Mask;
  /** Returns a Render, if it is recent or in use. */
  getRender(renderRef: string): StoredRender | undefined;
  /**
   * Returns a strict mask if an object may stem from a Render that is not known, as an old ReplicaSet may.
   * @param renderRef the Render of the inventory entry or hook
   * @param createdAt the creation times of the object and of its owners below that entry
   */
  select(renderRef: string, createdAt: readonly (string | undefined)[]): Mask;
  /** The values of the Secrets in the Renders. */
  secretValues: ReadonlySet<string>;
}

/** @param compared a further Render that the response shows */
export type MaskLoader = (
  release: Release,
  inventory: ReleaseInventory | undefined,
  compared?: string,
) => Promise<ReleaseMasks>;

/** Whether `masks` also hide what the masks of a later version of the Release hide. */
export function coversSecrets(masks: ReleaseMasks, later: ReleaseMasks): boolean {
  return masks.current.isStrict || !later.current.isStrict && later.secretValues.isSubsetOf(masks.secretValues);
}

/** The web UI polls, and preparing a mask visits every rendered object, so the latest masks are cached. */
export function createMaskLoader(client: KubeClient): MaskLoader {
  const cache = new LRUCache<string, ReleaseMasks>({ maxSize: MAX_CACHED_BYTES });
  return async (release, inventory, compared) => {
    const { metadata: { uid, generation, namespace = "" }, status = {} } = release;
    const roots = [...listRoots(inventory).values()];
    const entries = roots.filter(({ isHook }) => !isHook).map(({ renderRef }) => renderRef);
    const recent = (status.renders ?? []).slice(-MAX_RECENT_RENDERS).map(({ renderRef }) => renderRef);
    const refs = [...new Set([...entries, ...recent, ...[status.renderRef ?? [], compared ?? []].flat()])];
    const horizon = findHorizon(release, refs);
    const key = JSON.stringify([uid, generation, refs, horizon, status.versions]);
    const cached = cache.get(key);
    if (cached) return cached;
    const renders = new Map<string, StoredRender>();
    // Most objects are the same in all Renders, so only one copy of each is retained.
    const distinct = new Map<string, Unstructured>();
    function share(object: Unstructured): Unstructured {
      const text = stringifyJson(object);
      if (!distinct.has(text)) distinct.set(text, object);
      return distinct.get(text)!;
    }
    for (const ref of refs.filter(Boolean)) {
      const render = await getRender(client, namespace, ref).catch((error) =>
        error instanceof RenderStoreError ? undefined : Promise.reject(error)
      );
      if (render?.release === release.metadata.name) {
        renders.set(ref, { ...render, objects: render.objects.map(share) });
      }
    }
    const isComplete = renders.size === refs.length;
    const masks = createMasks(release, renders, isComplete, horizon);
    const size = distinct.keys().reduce((sum, text) => sum + text.length, MAX_CACHED_BYTES / MAX_CACHED_RELEASES);
    if (isComplete) cache.set(key, masks, { size: Math.min(size, MAX_CACHED_BYTES) });
    return masks;
  };
}

function createMasks(
  release: Release,
  byName: ReadonlyMap<string, StoredRender>,
  isComplete: boolean,
  horizon: number,
): ReleaseMasks {
  const renders = [...byName.values()];
  const isStrict = !isComplete || hasSecretInputs(release, renders) || renders.some((r) => r.secretInputs !== false);
  const objects = [...new Set(renders.flatMap((render) => render.objects))];
  const secrets = [...new Set(renders.flatMap((render) => render.lookedUpSecrets ?? []))];
  const images = [...byName].map(([renderRef, render]) => listPublicImages(release, renderRef, render.objects));
  const publicData = [release.metadata.name, release.spec, release.status?.versions, images];
  const current = createMask({ isStrict, objects, secrets, publicData });
  let outdated = isStrict ? current : undefined;
  return {
    current,
    secretValues: new Set(listSecretValues(objects)),
    getRender: (renderRef) => byName.get(renderRef),
    select(renderRef, createdAt) {
      if (byName.has(renderRef) && createdAt.every((time) => Date.parse(time ?? "") > horizon)) return current;
      // The known Renders have no Secret inputs, so the values in them are public.
      return outdated ??= createMask({ isStrict: true, objects, secrets, publicData: [...publicData, objects] });
    },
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
