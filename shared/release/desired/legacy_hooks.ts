/** Keeps compatibility with version 0.1.0, which applied Argo CD Sync hooks as regular objects. @module */
import type { Unstructured } from "../../kube/client/mod.ts";
import { isSyncHook } from "../../render/pipeline/mod.ts";
import { managedEntries } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { createManifestFinder } from "../../hub/mod.ts";

/**
 * Returns the Sync hooks that the inventory lists for this Render. They remain regular objects until the next Render, so
 * that upgrading Convoy neither runs nor deletes them, even in the middle of a rollout.
 */
export function findLegacySyncHooks(
  { release, inventory }: Uses<"release" | "inventory">,
  renderRef: string,
  objects: readonly Unstructured[],
): Unstructured[] {
  const hooks = objects.filter(isSyncHook);
  if (hooks.length === 0) return [];
  const find = createManifestFinder(hooks, release, { hooks: true });
  return managedEntries(inventory()).filter((entry) => entry.renderRef === renderRef).flatMap((entry) =>
    find(entry) ?? []
  );
}
