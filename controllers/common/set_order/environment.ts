/** Finds the Releases that several ReleaseSets contribute to the environment of one pull request. @module */
import { type Cluster, getEnvironment, type Release, type ReleaseSet } from "../../../shared/api/mod.ts";
import { releaseName } from "../names.ts";
import { nameItems, ResolvedReleaseSet, selectPullRequests, toPullRequestItems } from "../release_set/mod.ts";
import type { SourceDeps } from "../source_use/mod.ts";

/**
 * Lists the Releases that the set wants for the pull request of `release`. They are built from the last listing, because
 * the set records a revision only after it has fetched the commit. A spec that depends on a ConfigMap is unknown.
 */
export function listEnvironmentReleases(
  { repositories }: SourceDeps,
  set: ReleaseSet,
  cluster: Cluster,
  release: Release,
): { set: ReleaseSet; name: string; spec: Release["spec"] | undefined }[] {
  const environment = getEnvironment(release);
  const { namespace = set.metadata.namespace, repository } = set.spec.items!.pullRequests!;
  const source = repositories.get(`${namespace}/${repository}`);
  const listing = source?.status?.pullRequests;
  if (environment === undefined || !listing) return [];
  const own = toPullRequestItems(selectPullRequests(set, source, listing))
    .filter(({ annotations }) => getEnvironment({ metadata: { name: "", annotations } }) === environment);
  const resolved = new ResolvedReleaseSet(set, new Map(), nameItems(set.spec.items!, own));
  return resolved.resolveCluster(cluster).releases.map(({ item, content }) => ({
    set,
    name: releaseName(set.metadata.name, cluster.metadata.name, item),
    spec: "spec" in content ? content.spec as Release["spec"] : undefined,
  }));
}
