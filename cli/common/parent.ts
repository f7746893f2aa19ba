/** Finds the Release that applies one of Convoy's own objects. @module */
import { GROUP, RELEASE_INVENTORIES, type ReleaseInventory, RELEASES } from "../../shared/api/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { hasReason, ignoreNotFound, keyOf, type KubeClient, type KubeObject } from "../../shared/kube/client/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";

/**
 * Returns the key of the other Release that would create the object again after its deletion. A Release that the user
 * may not read is assumed to do so.
 */
export async function findParent(client: KubeClient, object: KubeObject): Promise<string | undefined> {
  const { uid, release = "" } = getOwner(object) ?? {};
  const [namespace = "", name] = release.split("/");
  if (!uid || !name || uid === object.metadata.uid) return undefined;
  try {
    const parent = await ignoreNotFound(client.get(RELEASES, { namespace, name }));
    if (!parent || parent.metadata.deletionTimestamp) return undefined;
    const inventory = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, { namespace, name }));
    const isRendered = managedEntries(inventory).some((entry) =>
      !entry.stale && entry.group === GROUP && entry.kind === object.kind &&
      keyOf({ metadata: entry }) === keyOf(object)
    );
    return isRendered ? release : undefined;
  } catch (error) {
    if (hasReason(error, "Forbidden")) return release;
    throw error;
  }
}
