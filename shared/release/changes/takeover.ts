/** Finds what a Release changes when it takes over objects that another tool or Release has deployed. @module */
import { mapLimit } from "../../base/runtime/mod.ts";
import {
  checkOwnership,
  desiredObject,
  findSkipMarker,
  impersonation,
  predictTakeover,
} from "../../cluster/apply/mod.ts";
import { diffPaths } from "../../cluster/drift/mod.ts";
import { DiscoveryError, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { hasTtl } from "./finished_jobs.ts";
import { findLive } from "./live.ts";

/**
 * Returns the objects that an apply would create or change. Changes to owner-tracking labels and annotations are
 * ignored. An object that cannot be compared counts as changed.
 * @param manifests all objects that the Release has rendered
 * @throws TargetError, TransportError if the cluster cannot be reached
 */
export async function listTakeoverChanges(
  ctx: Uses<"release" | "target" | "signal">,
  items: readonly ApplyItem[],
  manifests: readonly Unstructured[],
): Promise<ApplyItem[]> {
  const { release, target, signal } = ctx;
  const isChanged = async (item: ApplyItem): Promise<boolean> => {
    if (findSkipMarker(item.object)) return false;
    const found = await findLive(ctx, item, item.version);
    if (!found) return !hasTtl(item);
    const { live, resource } = found;
    if (checkOwnership(live, release) === "other" || live.metadata.deletionTimestamp) return true;
    const options = { ...impersonation(release), signal, live, manifests };
    const desired = desiredObject(item.object, release, resource);
    const prediction = await predictTakeover(target, resource, desired, release, options);
    return !prediction || diffPaths(prediction.live, prediction.result).length > 0;
  };
  const results = await mapLimit(
    items,
    (item) => isChanged(item).catch((error) => isRejection(error) || Promise.reject(error)),
  );
  return items.filter((_, index) => results[index]);
}

/**
 * Whether the error is an answer from the cluster, such as Forbidden or a failed discovery, and not a connection
 * failure.
 */
export function isRejection(error: unknown): error is StatusError | DiscoveryError {
  return error instanceof StatusError || error instanceof DiscoveryError;
}
