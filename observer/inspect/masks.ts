/** Selects how a Release's live objects are masked, from what its Renders record. @module */
import { LRUCache } from "lru-cache";
import type { Release, ReleaseInventory } from "../../shared/api/mod.ts";
import { limitEntries } from "../../shared/base/runtime/mod.ts";
import { createMask, listRoots, type Mask } from "../../shared/cluster/inspect/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { getRender, hasSecretInputs, RenderStoreError, type StoredRender } from "../../shared/render/pipeline/mod.ts";

/** The number of retained Renders that are searched for Secret values, in addition to those in use. */
const MAX_RECENT_RENDERS = 10;
const MAX_CACHED_RELEASES = 8;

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
}

/** @param compared a further Render that the response shows */
export type MaskLoader = (
  release: Release,
  inventory: ReleaseInventory | undefined,
  compared?: string,
) => Promise<ReleaseMasks>;

/** The web UI polls, and preparing a mask visits every rendered object, so the latest masks are cached. */
export function createMaskLoader(client: KubeClient): MaskLoader {
  const cache = new LRUCache<string, ReleaseMasks>(limitEntries(MAX_CACHED_RELEASES));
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
    for (const ref of refs.filter(Boolean)) {
      const render = await getRender(client, namespace, ref).catch((error) =>
        error instanceof RenderStoreError ? undefined : Promise.reject(error)
      );
      if (render?.release === release.metadata.name) renders.set(ref, render);
    }
    const isComplete = renders.size === refs.length;
    const masks = createMasks(release, renders, isComplete, horizon);
    if (isComplete) cache.set(key, masks);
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
  const objects = renders.flatMap((render) => render.objects);
  const secrets = [...new Set(renders.flatMap((render) => render.lookedUpSecrets ?? []))];
  const publicData = [release.metadata.name, release.spec, release.status?.versions];
  const current = createMask({ isStrict, objects, secrets, publicData });
  let outdated = isStrict ? current : undefined;
  return {
    current,
    getRender: (renderRef) => byName.get(renderRef),
    select(renderRef, createdAt) {
      if (byName.has(renderRef) && createdAt.every((time) => Date.parse(time ?? "") > horizon)) return current;
      // The known Renders have no Secret inputs, so the values in them are public.
      return outdated ??= createMask({ isStrict: true, objects, secrets, publicData: [...publicData, objects] });
    },
  };
}

/** Returns the time in milliseconds since which only these Renders were rolled out, or 0 if there was no other. */
function findHorizon({ status }: Release, refs: readonly string[]): number {
  const history = status?.history ?? [];
  const first = history.findLastIndex(({ renderRef }) => !refs.includes(renderRef)) + 1;
  if (first === 0 && (history.length === 0 || history[0]!.action === "Install")) return 0;
  return history[first] ? Date.parse(history[first].startedAt) : Number.MAX_SAFE_INTEGER;
}
