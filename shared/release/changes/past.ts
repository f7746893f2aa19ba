/** Looks up an object's manifests in earlier Renders, for use when the object is applied. @module */
import { isFailedResult } from "../../api/history/mod.ts";
import { desiredObject, type Past } from "../../cluster/apply/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { isRolloutSucceeded } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";

/**
 * Returns access to the object's earlier manifests, and whether this apply is a rollback. Returns undefined once the
 * Render's rollout has succeeded: a field that the cluster rejects after that was changed by someone else, and remains
 * drift.
 * @param mayRollBack whether to treat a stored Render that is not rolled out yet as a rollback, as in a rollback's dry
 * run
 */
export function findPast(
  { release, status, client }: Uses<"release" | "status" | "client">,
  renderRef: string,
  item: ApplyItem,
  mayRollBack = false,
): Past | undefined {
  const { history = [], renders = [], next } = status;
  const current = history.at(-1)?.renderRef === renderRef ? history.at(-1) : undefined;
  if (current && isRolloutSucceeded(status)) return undefined;
  // Earlier versions of Convoy did not set `mayKeepFields`. A rollout that failed under one of them stays failed,
  // because completing it after an upgrade could restart Pods.
  if (current && isFailedResult(current.result) && !current.mayKeepFields) return undefined;
  const isStored = (name: string | undefined): boolean => renders.some((row) => row.renderRef === name);
  const loadManifest = async (name: string): Promise<Unstructured | undefined> => {
    const objects = await loadStoredObjects(name, release, client) ?? [];
    const namesakes = objects.filter(({ kind, metadata }) => kind === item.kind && metadata.name === item.name);
    const manifest = createManifestFinder(namesakes, release)(item);
    return manifest && item.resource && desiredObject(manifest, release, item.resource);
  };
  return {
    isRollback: current
      ? current.action === "Rollback"
      : mayRollBack && isStored(renderRef) && next?.renderRef !== renderRef,
    async listVersions() {
      const versions = [];
      for (const { renderRef, result } of history.filter((entry) => isStored(entry.renderRef))) {
        const manifest = await loadManifest(renderRef!);
        if (manifest) versions.push({ manifest, hasSucceeded: result === "Succeeded" });
      }
      return versions;
    },
  };
}
