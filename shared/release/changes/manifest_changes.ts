/**
 * Finds how an object's manifest has changed since an earlier Render, which is a stored set of rendered manifests. A
 * rule in `spec.drift.ignore` with `applyChanges` needs this: its fields are written only if their value in the
 * manifest has changed.
 * @module
 */
import type { Release, ReleaseStatus } from "../../api/mod.ts";
import { desiredObject, type FindChange } from "../../cluster/apply/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";

/**
 * Returns the name of the last Render that the Release applied completely. If the Release has had `observeOnly` since
 * then, returns the Render that was current when Argo CD or Flux stopped deploying (see {@link selectTakeoverBase}).
 */
export function findBaseRender({ observedSince, takeoverBase, renderRef, history }: ReleaseStatus): string | undefined {
  if (observedSince) return takeoverBase?.renderRef;
  const last = history?.at(-1);
  return last?.renderRef === renderRef ? renderRef : last?.baseRenderRef ?? last?.renderRef;
}

/**
 * Returns the value for `status.takeoverBase`, which names the Render that was current when Argo CD or Flux stopped
 * deploying the application. The first apply compares its manifests with that Render. The field stays until that tool
 * resumes or a Render is applied completely. Only a Release with an `applyChanges` rule in `drift.ignore` gets one.
 * Call it before `status.next` changes.
 */
export function selectTakeoverBase({ spec }: Release, status: ReleaseStatus): ReleaseStatus["takeoverBase"] {
  const { observedSince, takeoverBase, toolObject, next } = status;
  if (!observedSince) return findBaseRender(status) === takeoverBase?.renderRef ? takeoverBase : undefined;
  const isStopped = toolObject?.state === "Stopped" || (!spec.observeOnly && toolObject?.state !== "Active");
  if (!isStopped || !spec.drift.ignore?.some(({ applyChanges }) => applyChanges)) return undefined;
  return takeoverBase ?? (next && { renderRef: next.renderRef, size: next.size });
}

/**
 * Returns a function that finds an object's earlier manifest and its new one. The apply writes an ignored field with
 * `applyChanges` only if the two manifests have different values for it.
 *
 * The earlier manifest normally comes from the Render of {@link findBaseRender}. However, an unfinished rollout may
 * have written the ignored fields since. Such a rollout records its Render on the live object, and the earlier manifest
 * then comes from that Render.
 */
export function createChangeFinder(
  { release, status, client }: Uses<"release" | "status" | "client">,
  { renderRef, objects }: { renderRef: string; objects: readonly Unstructured[] },
): (item: ApplyItem) => FindChange | undefined {
  const base = findBaseRender(status);
  if (!base) return () => undefined;
  const { history = [] } = status;
  const start = history.findLastIndex((entry) => entry.renderRef === base);
  const incomplete = history.slice(start + 1).map((entry) => entry.renderRef);
  const finders = new Map<string, Promise<ReturnType<typeof createManifestFinder>>>();
  const load = async (name: string): Promise<ReturnType<typeof createManifestFinder>> =>
    createManifestFinder(name === renderRef ? objects : await loadStoredObjects(name, release, client) ?? [], release);
  const findManifest = async (name: string, item: ApplyItem): Promise<Unstructured | undefined> => {
    const manifest = (await finders.getOrInsertComputed(name, load))(item);
    return manifest && item.resource && desiredObject(manifest, release, item.resource);
  };
  return (item) => async (record = "") => {
    const [since, recorded] = record.split(" to ");
    // Take the earlier manifest from the first Render that has the object. Try the Renders of unfinished rollouts last:
    // if `base` lacks the object, one of them may have created it.
    for (const name of [since === base ? recorded : undefined, base, ...incomplete]) {
      if (name === renderRef) return undefined;
      const before = name && await findManifest(name, item);
      const after = before && await findManifest(renderRef, item);
      if (before && after) return { before, after, record: `${base} to ${renderRef}` };
    }
  };
}
