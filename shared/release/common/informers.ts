/** The caches of the hub objects that rendering and the decisions about a Release read. @module */
import type { Informer, KubeObject } from "../../kube/client/mod.ts";
import {
  type Cluster,
  CLUSTERS,
  createGrantLister,
  GIT_REPOSITORIES,
  type GitRepository,
  type Grant,
  type GrantLister,
  GRANTS,
  HELM_REGISTRIES,
  type HelmRegistry,
  OCI_REGISTRIES,
  type OCIRegistry,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  type RequestedArtifact,
} from "../../api/mod.ts";
import type { RoleContext } from "../../role/mod.ts";

export interface ReleaseInformers {
  releases: Informer<Release>;
  inventories: Informer<ReleaseInventory>;
  clusters: Informer<Cluster>;
  grants: Informer<Grant>;
  listGrants: GrantLister;
  repositories: Informer<GitRepository>;
  registries: Readonly<Record<RequestedArtifact["kind"], Informer<HelmRegistry | OCIRegistry>>>;
}

export function getReleaseInformers({ informers }: Pick<RoleContext, "informers">): ReleaseInformers {
  return {
    releases: informers.for(RELEASES),
    inventories: informers.for(RELEASE_INVENTORIES),
    clusters: informers.for(CLUSTERS),
    grants: informers.for(GRANTS),
    listGrants: createGrantLister(informers.for(GRANTS)),
    repositories: informers.for(GIT_REPOSITORIES),
    registries: { HelmRegistry: informers.for(HELM_REGISTRIES), OCIRegistry: informers.for(OCI_REGISTRIES) },
  };
}

/** Lists the informers that must have synced before the first read. */
export function listInformers(all: ReleaseInformers): Informer<KubeObject>[] {
  return [all.releases, all.inventories, all.clusters, all.grants, all.repositories, ...Object.values(all.registries)];
}
