/**
 * Looks up the manifests that an object had in earlier rollouts. If the cluster refuses to change a field, they show
 * whether the apply only tries to change that field back to an earlier value.
 * @module
 */
import { isFailedResult } from "../../api/history/mod.ts";
import { desiredObject, type Past } from "../../cluster/apply/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { isRolloutSucceeded } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";

/**
 * Returns access to the object's earlier manifests, and whether this apply is a rollback. With that, the apply may keep
 * the live value of a field that the cluster refuses to change back. Returns undefined once the rollout of `renderRef`
 * has succeeded: a field that differs after that was changed outside Convoy, and must be reported as drift.
 * @param mayRollBack whether to treat stored manifests that are not being rolled out yet as a rollback, as in the dry
 * run of a rollback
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
  // Retries of a failed rollout may keep live values only if its history entry has `mayKeepFields`, which older
  // versions of Convoy did not set. A rollout that failed under such a version thus stays failed. Otherwise upgrading
  // Convoy would complete it, which could restart Pods.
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
