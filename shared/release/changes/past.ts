/**
 * Looks up an object's manifests from earlier rollouts. They are needed when the cluster refuses to change a field:
 * they show whether the apply is restoring an earlier value of that field.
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
 * Returns a `Past`, which loads the object's earlier manifests and says whether this apply is a rollback. If the
 * cluster refuses to change a field back, the apply uses the `Past` to decide whether to keep the live value.
 *
 * Returns undefined once the rollout of `renderRef` has succeeded. A field that differs after that was changed outside
 * Convoy, and must be reported as drift.
 *
 * @param mayRollBack set for a dry run, which cannot know yet whether its rollout will be a rollback. The dry run
 * counts as one if `renderRef` is already stored, and belongs to neither the current nor the next rollout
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
