/** Tells the Release controller which applications each commit of a branch changes. @module */
import type { Release, ReleaseSet } from "../../api/mod.ts";
import { listSuppliers } from "../../api/state/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { loadBranch } from "../../hub/unaffected/mod.ts";
import { keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { type Application, Changes } from "../../relations/mod.ts";
import { getFollowed } from "../../releaseset/order/mod.ts";
import type { PeerReleases } from "./peers.ts";

/** Reads the commits of the branch that the Release follows. Only the parents of these applications are consulted. */
export async function readBranchChanges(
  peers: PeerReleases,
  client: KubeClient,
  release: Release,
  others: readonly Application[] = [],
): Promise<Changes | undefined> {
  const repository = release.spec.source.git &&
    peers.sources.repositories.get(keyOf({ metadata: getFollowed(peers.sources, release) }));
  if (!repository) return undefined;
  const findSet = (member: Release): ReleaseSet | undefined => peers.sets?.findSet(member);
  const keys = new Set(
    [findSet(release) ?? release, ...others].flatMap((one) => [getOwner(one)?.release, ...listSuppliers(one)]),
  );
  const parents = (await mapLimit([...keys], (key) => peers.readRelease(key))).flatMap((one) =>
    one?.spec.hub ? one : []
  );
  return new Changes({ ...peers.hub, findSet, listParents: () => parents }, await loadBranch(client, repository));
}
