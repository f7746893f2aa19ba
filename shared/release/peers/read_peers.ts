/** Reads the other Releases on a cluster without informers, for a preview. @module */
import { type Release, RELEASE_INVENTORIES, type ReleaseInventory, RELEASES, tenantKey } from "../../api/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { WriteThroughCache } from "../../status/release/mod.ts";
import { forEachLimit } from "../../base/runtime/mod.ts";
import { toObjectKey } from "../common/object_key.ts";
import { PeerReleases } from "./peers.ts";

/** Returns a snapshot that has the peers and their inventories, but not their sources. */
export async function readPeers(client: KubeClient, release: Release): Promise<PeerReleases> {
  const { items } = await client.list<Release>(RELEASES, { namespace: release.metadata.namespace ?? "" });
  const releases = items.filter((other) => tenantKey(other) === tenantKey(release));
  const inventories = new Map<string, ReleaseInventory | undefined>();
  await forEachLimit(releases, async (other) => {
    const key = toObjectKey(other.metadata);
    inventories.set(keyOf(other), await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, key)));
  });
  const none = { get: () => undefined };
  return new PeerReleases({
    releases: { byIndex: () => releases, get: (key) => items.find((other) => keyOf(other) === key) },
    inventories,
    writeCache: new WriteThroughCache(),
    sources: { repositories: none, registries: { HelmRegistry: none, OCIRegistry: none } },
  });
}
