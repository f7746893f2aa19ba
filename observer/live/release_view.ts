/** Gives a Release the part of the shared watches that it may see. @module */
import {
  checkGrantedObject,
  getClusterRef,
  goesToHub,
  type Grant,
  isHubOnly,
  type Release,
} from "../../shared/api/mod.ts";
import {
  confineTarget,
  getHubName,
  getOwner,
  type GrantDeps,
  requireGrant,
  withHub,
} from "../../shared/cluster/target/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import type { ClusterView, LiveObjects } from "./live_objects.ts";

/**
 * Watches the objects of a Release on its target cluster. With `spec.hub`, the objects of Convoy's own API group are
 * watched on Convoy's API server (the hub) instead.
 * @throws TargetError if the cluster is not granted, does not exist, is suspended or is unreachable
 */
export const attachRelease: typeof attachToCluster = async (deps, release, entries, eager) => {
  const key = keyOf(release);
  const isInHub = ({ group }: { group?: string | undefined }) => goesToHub(release, group);
  if (!release.spec.hub) {
    deps.live.hub.detach(key);
    return await attachToCluster(deps, release, entries, eager);
  }
  const onCluster = entries.filter((entry) => !isInHub(entry));
  const { namespace = "" } = release.metadata;
  const cluster = isHubOnly(release) ? undefined : await attachToCluster(deps, release, onCluster, eager);
  const hub = await deps.live.hub.attach(key, namespace, getHubName(release), entries.filter(isInHub), eager);
  const select = (entry: Parameters<typeof isInHub>[0]) => cluster && !isInHub(entry) ? cluster : hub;
  return {
    target: withHub((cluster ?? hub).target, hub.target, release),
    lookup: (entry) => select(entry).lookup(entry),
    findResource: (entry) => select(entry).findResource(entry),
  };
};

/**
 * Watches entries on the Release's cluster. The shared watches use the Cluster's credentials, which may see more than a
 * Grant allows. Under a Grant, the view therefore reports an object that the Release does not own as absent, and the
 * loops read that object from the cluster with the Grant's permissions.
 * @throws TargetError if the cluster is not granted, does not exist, is suspended or is unreachable
 */
async function attachToCluster(
  deps: GrantDeps & { live: LiveObjects },
  release: Release,
  entries: Parameters<LiveObjects["attach"]>[3],
  eager: boolean,
): Promise<ClusterView> {
  const { live } = deps;
  const key = keyOf(release);
  const { namespace, name } = getClusterRef(release);
  let grant: Grant | undefined;
  try {
    grant = requireGrant(deps, release);
  } catch (error) {
    live.detach(key);
    throw error;
  }
  const view = await live.attach(key, namespace, name, entries, eager);
  if (!grant) return view;
  return {
    ...view,
    target: confineTarget(deps, view.target, release, grant),
    lookup(entry) {
      const message = checkGrantedObject(grant, entry);
      if (message) return { kind: "unwatchable", message };
      const observed = view.lookup(entry);
      return observed.kind === "object" && getOwner(observed.object)?.uid !== release.metadata.uid
        ? { kind: "absent" }
        : observed;
    },
  };
}
