/**
 * Identifies the sources that Releases and sets follow. A set's Release reads Git through a snapshot, which is a copy
 * of the GitRepository fixed at one commit, so snapshots are mapped back to their original.
 * @module
 */
import {
  findArtifactEntry,
  followedArtifact,
  followsSameRef,
  getSourceRef,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  type ReleaseSet,
  type ReleaseSetStatus,
} from "../../api/mod.ts";
import type { ArtifactId, SourceDeps } from "../../hub/source_use/mod.ts";
import { listFileInputs } from "../../api/state/mod.ts";

/** An entry of a set's `status.sources`, with its namespace. */
export type Followed = NonNullable<ReleaseSetStatus["sources"]>[number] & { namespace: string };

/** Returns the sources whose files the Release renders. */
export function listFollowed(sources: SourceDeps, release: Release): Followed[] {
  return listFileInputs(release).map(({ use }) => getFollowed(sources, use));
}

/** @param use a Release, or the view of one of its inputs */
export function getFollowed({ repositories }: Pick<SourceDeps, "repositories">, use: Release): Followed {
  const { namespace, name } = getSourceRef(use);
  const artifact = followedArtifact(use.spec);
  if (artifact) return { kind: artifact.kind, namespace, name, artifact: artifact.name, reference: artifact.reference };
  const original = repositories.get(`${namespace}/${name}`)?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
  return { kind: "GitRepository", namespace, name: original ?? name };
}

/** Adds the set's namespace to the sources that its status lists. */
export function qualify({ metadata }: ReleaseSet, sources: ReleaseSetStatus["sources"] = []): Followed[] {
  return sources.map((source) => ({ ...source, namespace: source.namespace ?? metadata.namespace ?? "" }));
}

/** Returns the repository of the set's items, at the revision that the set has read last. */
export function getItemsSource(set: ReleaseSet): Followed | undefined {
  const { git } = set.spec.items ?? {};
  const revision = set.status?.itemsRevision;
  return git && qualify(set, [{ kind: "GitRepository", name: git.repository, namespace: git.namespace, revision }])[0];
}

export function isSameSource(a: Followed, b: Followed): boolean {
  return (["kind", "namespace", "name", "artifact", "reference"] as const).every((field) => a[field] === b[field]);
}

/** Whether the sources are the same, or are GitRepositories of one branch. */
export function getsSameRevisions(
  { repositories }: Pick<SourceDeps, "repositories">,
  a: Followed,
  b: Followed,
): boolean {
  if (isSameSource(a, b)) return true;
  const [one, other] = [a, b].map(({ kind, namespace, name }) =>
    kind === "GitRepository" ? repositories.get(`${namespace}/${name}`) : undefined
  );
  return other !== undefined && followsSameRef(one, other);
}

/** Returns the sources and the repository of the items, at the revisions that the set has read last. */
export function listReadSources(set: ReleaseSet): Followed[] {
  return [...qualify(set, set.status?.sources), getItemsSource(set) ?? []].flat();
}

/** Returns the newest revision that has been fetched. */
export function readHead(sources: SourceDeps, source: Followed): string | undefined {
  return findHeadArtifact(sources, source)?.revision;
}

export function findHeadArtifact({ repositories, registries }: SourceDeps, source: Followed): ArtifactId | undefined {
  const { kind, namespace, name, artifact = "", reference = "" } = source;
  const key = `${namespace}/${name}`;
  return kind === "GitRepository"
    ? repositories.get(key)?.status?.artifact
    : findArtifactEntry(registries[kind].get(key)?.status, { name: artifact, reference });
}
