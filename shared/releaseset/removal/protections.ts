/**
 * Finds protections, such as `deletionPolicy: Orphan`, that a Release missed. If one edit adds a protection and removes
 * a cluster, the set never updates that cluster's Release, and deleting it would uninstall the application.
 * @module
 */
import { type Cluster, isOrphaned, type Release, type ReleaseSet, SET_ITEM } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import type { ResolvedReleaseSet } from "../resolve/mod.ts";

const PROTECTIONS = { observeOnly: true, deletionPolicy: "Orphan", prune: false, syncPolicy: "Manual" } as const;

type Settings = Partial<Record<keyof typeof PROTECTIONS, unknown>>;
type Overrides = NonNullable<ReleaseSet["spec"]["overrides"]>;

/**
 * Returns a protection that the Release lacks, such as `observeOnly: true`. One that cannot be evaluated counts as set.
 * @param cluster undefined if the Cluster has been deleted
 */
export function findMissedProtection(
  resolved: ResolvedReleaseSet,
  release: Release,
  cluster: Cluster | undefined,
): string | undefined {
  const candidates = listSettings(resolved, release, cluster);
  const missed = (Object.keys(PROTECTIONS) as (keyof Settings)[]).find((field) =>
    release.spec[field] !== PROTECTIONS[field] &&
    candidates.some((spec) => spec[field] === PROTECTIONS[field] || String(spec[field]).includes("${{"))
  );
  if (missed) return `${missed}: ${PROTECTIONS[missed]}`;
  const missesOrphan = getNamespacePolicy(release.spec) === "Delete" && keepsNamespace(resolved.set, candidates);
  return missesOrphan ? "createNamespace.deletionPolicy: Orphan" : undefined;
}

/**
 * Whether the ReleaseSet's settings, such as `deletionPolicy: Orphan`, would keep some objects when the Release is
 * deleted. A setting counts even if the set has not written it to the Release's spec yet.
 * @param built the spec that the set's newest revision gives the Release, including the overrides from ConfigMaps
 */
export function wouldKeepObjects(
  set: ReleaseSet,
  release: Release,
  cluster: Cluster | undefined,
  built: Settings | undefined,
): boolean {
  const candidates = [mergeSettings(set, listMatching(set, release, cluster)), ...built ? [built] : []];
  const metadata = { ...set.spec.template.metadata, name: release.metadata.name };
  return candidates.some((spec) => isOrphaned({ metadata, spec } as Release)) ||
    (getNamespacePolicy(release.spec) === "Delete" && keepsNamespace(set, candidates));
}

/** Orphan is the default, so it also applies once nothing in the set can specify Delete. */
function keepsNamespace(set: ReleaseSet, candidates: readonly Settings[]): boolean {
  const { template, overrides = [] } = set.spec;
  const mayDelete = getNamespacePolicy(template.spec) === "Delete" ||
    overrides.some(({ spec, configMap }) => getNamespacePolicy(spec) !== undefined || configMap?.as === "Spec");
  return !mayDelete || candidates.some((spec) => getNamespacePolicy(spec) === "Orphan");
}

function getNamespacePolicy(spec: object | undefined): string | undefined {
  return (spec as Partial<Release["spec"]> | undefined)?.createNamespace?.deletionPolicy;
}

function listMatching(
  { spec: { overrides = [] } }: ReleaseSet,
  release: Release,
  cluster: Cluster | undefined,
): Overrides {
  return overrides.filter(({ clusters, items }) =>
    (!items || items.includes(release.metadata.labels?.[SET_ITEM] ?? "")) &&
    (selectsCluster(clusters, cluster ?? { metadata: { name: release.spec.cluster.name } }) ||
      !cluster && clusters?.selector)
  );
}

function mergeSettings(set: ReleaseSet, overrides: Overrides): Settings {
  return Object.assign({}, set.spec.template.spec, ...overrides.map(({ spec }) => spec));
}

/** Returns the specs that the Release might have if it were still selected. */
function listSettings(resolved: ResolvedReleaseSet, release: Release, cluster: Cluster | undefined): Settings[] {
  const item = release.metadata.labels?.[SET_ITEM];
  const built = (cluster ? resolved.resolveCluster(cluster).releases : [])
    .flatMap(({ item, content }) => "digest" in content ? { item, spec: content.spec } : []);
  const own = built.find((other) => other.item === item);
  if (own) return [own.spec];
  const matching = listMatching(resolved.set, release, cluster);
  const merged = mergeSettings(resolved.set, matching);
  // The other items of the cluster show what a ConfigMap sets.
  return [merged, ...matching.some(({ configMap }) => configMap) ? built.map(({ spec }) => spec) : []];
}
