/** Holds a Release back at a user's request. @module */
import type { Uses } from "../context.ts";
import { Blocked } from "../common/mod.ts";
import {
  activeRender,
  clusterKey,
  describePausedUninstall,
  goesToHub,
  isDeletionPaused,
  isHubOnly,
  type Release,
} from "../../api/mod.ts";
import { getDisposableNamespace } from "../../cluster/apply/mod.ts";
import { managedEntries, recordedHooks } from "../../status/inventory/mod.ts";
import type { PendingRollout } from "../desired/mod.ts";
import { activePin, nameAppliedRender } from "../../api/state/mod.ts";

export function checkPause({ release, status }: Uses<"release" | "status">): Blocked | undefined {
  if (!release.spec.suspend) return undefined;
  if (isDeletionPaused(release)) return holdUninstall(release);
  const applied = nameAppliedRender({ ...release, status });
  const last = applied ? `; last applied revision: ${applied}` : "";
  return new Blocked("Suspended", `The Release is paused: spec.suspend is true${last}`);
}

/** Holds the deletion of a paused Release, unless it has nothing to uninstall. */
export function checkPausedUninstall(ctx: Uses<"release" | "status" | "inventory">): Blocked | undefined {
  const { release, status } = ctx;
  if (!release.spec.suspend) return undefined;
  const inventory = ctx.inventory();
  const hasObjects = managedEntries(inventory).some(({ group }) => !goesToHub(release, group)) ||
    recordedHooks(inventory).length > 0;
  // The uninstall may also delete objects that the Release's inventory does not list. If the inventory is missing, the
  // uninstall searches the cluster for the Release's owner label. It may also delete the target namespace.
  const mayHaveMore = activeRender(status) && !isHubOnly(release) && (!inventory || getDisposableNamespace(release));
  return hasObjects || mayHaveMore ? holdUninstall(release) : undefined;
}

function holdUninstall(release: Release): Blocked {
  return new Blocked("Suspended", `The uninstall waits, because ${describePausedUninstall(release)}`);
}

export function checkClusterPause({ release, clusters }: Uses<"release" | "clusters">): Blocked | undefined {
  if (isHubOnly(release) || !clusters.get(clusterKey(release))?.spec.suspend) return undefined;
  return new Blocked("Suspended", `Cluster ${release.spec.cluster.name} is suspended (spec.suspend)`);
}

/** Holds the source's Render. `Applied` never reports this, because the controller selects the pinned Render instead. */
export function checkPin(
  { release, wallTime }: Uses<"release" | "wallTime">,
  { rendered, isFallback }: PendingRollout,
): Blocked | undefined {
  const pin = activePin(release, wallTime);
  if (!pin || isFallback || rendered.digest === undefined) return undefined;
  return new Blocked("Suspended", `The Release is pinned to ${pin.revision ?? pin.renderRef}`);
}
