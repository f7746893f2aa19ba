/** Finds the Releases that several ReleaseSets contribute to the environment of one pull request. @module */
import { type Cluster, getPullRequestRef, type Release, type ReleaseSet } from "../../api/mod.ts";
import { releaseName } from "../../hub/mod.ts";
import { type HubDeps, resolveSet } from "../resolve/mod.ts";

/**
 * Lists the Releases that the set wants for the pull request of `release`. They are built from the last listing, because
 * the set records a revision only after it has fetched the commit. A spec that depends on a ConfigMap is unknown.
 */
export async function listEnvironmentReleases(
  deps: HubDeps,
  set: ReleaseSet,
  cluster: Cluster,
  release: Release,
): Promise<{ set: ReleaseSet; name: string; spec: Release["spec"] | undefined }[]> {
  const ref = getPullRequestRef(release);
  const { namespace = set.metadata.namespace, repository } = set.spec.items!.pullRequests!;
  const listing = deps.repositories.get(`${namespace}/${repository}`)?.status?.pullRequests;
  if (!ref || listing?.target !== ref.target) return [];
  const pullRequests = { ...listing, items: listing.items.filter(({ number }) => number === ref.number) };
  const view = { ...deps, pullRequests, listClusters: () => [cluster], getConfigMap: () => undefined };
  const result = await resolveSet(view, set);
  if ("error" in result) return [];
  return result.resolved.resolveCluster(cluster).releases.map(({ item, content }) => ({
    set,
    name: releaseName(set.metadata.name, cluster.metadata.name, item),
    spec: "spec" in content ? content.spec as Release["spec"] : undefined,
  }));
}
