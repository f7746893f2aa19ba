/** Indexes the Release informer by cluster and by source. @module */
import { clusterKey, listAllUses, listGeneratorNames, type Release, tenantKey } from "../../api/mod.ts";
import type { Informer } from "../../kube/client/mod.ts";
import { sourceKey } from "../../hub/source_use/mod.ts";

const BY_CLUSTER = "release-by-cluster";
const BY_TENANT = "release-by-tenant";
const LATER_WAVES = "release-in-later-wave-by-tenant";
const PARENTS = "parent-by-namespace";
const BY_DEPENDENCY = "release-by-dependency";
const BY_GENERATOR = "release-by-generator";
const BY_SOURCE = "release-by-source";

/** Adds the indexes. Must be called before the informer starts. */
export function addIndexes(releases: Informer<Release>): void {
  releases.addIndex(BY_CLUSTER, (release) => [clusterKey(release)]);
  releases.addIndex(BY_TENANT, (release) => [tenantKey(release)]);
  releases.addIndex(LATER_WAVES, (release) => release.spec.clusterWave > 0 ? [tenantKey(release)] : []);
  releases.addIndex(PARENTS, ({ metadata, spec }) => spec.hub ? [metadata.namespace ?? ""] : []);
  releases.addIndex(BY_DEPENDENCY, dependencyKeys);
  releases.addIndex(BY_GENERATOR, (release) => listGeneratorNames(release).map((name) => dependencyKey(release, name)));
  releases.addIndex(BY_SOURCE, (release) => [...new Set(listAllUses(release).map(sourceKey))]);
}

export function releasesOnCluster(releases: Informer<Release>, key: string): Release[] {
  return releases.byIndex(BY_CLUSTER, key);
}

/**
 * Returns the Releases with the same namespace and Cluster, including this one. Cluster waves, and handovers outside
 * the hub, apply only within this group.
 */
export function releasesOfTenant(releases: Pick<Informer<Release>, "byIndex">, release: Release): Release[] {
  return releases.byIndex(BY_TENANT, tenantKey(release));
}

export function parentsInNamespace(releases: Pick<Informer<Release>, "byIndex">, namespace: string): Release[] {
  return releases.byIndex(PARENTS, namespace);
}

/** Returns those of {@link releasesOfTenant} whose `spec.clusterWave` is greater than 0. */
export function releasesInLaterWaves(releases: Informer<Release>, release: Release): Release[] {
  return releases.byIndex(LATER_WAVES, tenantKey(release));
}

/** Returns the Releases that use the source with this {@link sourceKey}, including as their values repository or for an image. */
export function releasesUsingSource(releases: Informer<Release>, key: string): Release[] {
  return releases.byIndex(BY_SOURCE, key);
}

/** Returns the Releases that name this one in `generatedBy`. */
export function releasesReadingFrom(releases: Informer<Release>, generator: Release): Release[] {
  return releases.byIndex(BY_GENERATOR, dependencyKey(generator, generator.metadata.name));
}

/** Returns the key of the Release that an entry of `spec.dependsOn` names. */
export function dependencyKey({ metadata }: Release, name: string): string {
  return `${metadata.namespace}/${name}`;
}

/** Returns the keys of a Release's dependencies, without its own. */
export function dependencyKeys(release: Release): string[] {
  const names = new Set(release.spec.dependsOn?.map(({ name }) => name));
  names.delete(release.metadata.name);
  return [...names].map((name) => dependencyKey(release, name));
}

/** Returns the other Releases that name this one in `spec.dependsOn`. */
export function releasesDependingOn(releases: Informer<Release>, release: Release): Release[] {
  return releases.byIndex(BY_DEPENDENCY, dependencyKey(release, release.metadata.name));
}
