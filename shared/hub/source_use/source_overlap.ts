/** Compares the sources of Releases by address, regardless of the names of their source objects. @module */
import {
  findArtifactEntry,
  followedArtifact,
  followsSameRef,
  getEnvironment,
  getNamedRef,
  getSourceRef,
  type GitRepository,
  isSameRemote,
  ORIGINAL_REPOSITORY_ANNOTATION,
  parseCommit,
  type Release,
  RELEASE_SET,
  requestedArtifact,
  sourceObjectKey,
} from "../../api/mod.ts";
import { normalizeGitUrl } from "../../base/net/mod.ts";
import { sha256 } from "../keys.ts";
import { getSourceObject, type SourceDeps, sourceKey } from "./source_object.ts";

/**
 * How the sources of two Releases overlap.
 *
 * - `object`: they use the same source object, and see each revision at the same time.
 * - `ref`: two source objects follow the same branch or artifact. One may lag, as during a ReleaseSet rollout.
 * - `remote`: they follow different refs of one repository.
 */
export type SourceOverlap = "object" | "ref" | "remote";

/** Returns undefined if no revision can move an object between the Releases, as with charts or two pull requests. */
export function sourceOverlap(a: Release, b: Release, sources: SourceDeps): SourceOverlap | undefined {
  if (a.spec.source.chart || b.spec.source.chart || getEnvironment(a) !== getEnvironment(b)) return undefined;
  const [own, other] = [a, b].map(({ spec }) => followedArtifact(spec));
  if (own?.name !== other?.name || own?.reference !== other?.reference) return undefined;
  if (usesSameObject(a, b, sources)) {
    return a.spec.source.oci?.resolved || b.spec.source.oci?.resolved ? "ref" : "object";
  }
  const [one, two] = [a, b].map((release) => getSourceObject(sources, release));
  if (!one || !two || !isSameRemote(one.spec.url, two.spec.url)) return undefined;
  return followsSameRef(getOriginal(a, sources) ?? one, getOriginal(b, sources) ?? two) ? "ref" : "remote";
}

/**
 * Whether two Releases use the same source object. A snapshot, which is a ReleaseSet's copy of a GitRepository fixed at
 * one commit, counts only if both Releases belong to one set. Different sets move to their next snapshots
 * independently.
 */
export function usesSameObject(a: Release, b: Release, sources: SourceDeps): boolean {
  if (sourceKey(a) !== sourceKey(b)) return false;
  return a.metadata.labels?.[RELEASE_SET] === b.metadata.labels?.[RELEASE_SET] ||
    !getRepository(a, sources)?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
}

/** Whether the sources of two Releases get the same revisions. */
export function sharesRevisions(a: Release, b: Release, sources: SourceDeps): boolean {
  return (sourceOverlap(a, b, sources) ?? "remote") !== "remote";
}

/** Identifies the address and the branch of a GitRepository, for users who may not read them. */
export function digestFollowedRef(repository: GitRepository): string {
  const { spec: { url }, status } = repository;
  return sha256(`${normalizeGitUrl(url) ?? url} ${getNamedRef(repository) ?? status?.observedRef}`);
}

/** Returns the GitRepository of which the Release's source is a ReleaseSet's snapshot. */
function getOriginal(release: Release, sources: SourceDeps): GitRepository | undefined {
  const name = getRepository(release, sources)?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
  return name ? sources.repositories.get(`${getSourceRef(release).namespace}/${name}`) : undefined;
}

function getRepository(release: Release, { repositories }: SourceDeps): GitRepository | undefined {
  return release.spec.source.git && repositories.get(sourceObjectKey(release));
}

export function getSourceArtifact(release: Release, sources: SourceDeps): ArtifactId | undefined {
  const requested = requestedArtifact(release.spec);
  if (!requested) return getRepository(release, sources)?.status?.artifact;
  return findArtifactEntry(sources.registries[requested.kind].get(sourceObjectKey(release))?.status, requested);
}

/** Whether the artifact of a Release may lack files of its repository. */
export function isPartial(release: Release, sources: SourceDeps): boolean {
  const found = getRepository(release, sources);
  return release.spec.source.git !== undefined && (!found || Boolean(found.spec.include || found.spec.exclude));
}

export interface ArtifactId {
  digest?: string | undefined;
  revision?: string | undefined;
}

/** Whether two artifacts have the same digest or come from the same commit of a branch or tag. */
export function isSameRevision(lastRendered: ArtifactId | undefined, { digest, revision }: ArtifactId): boolean {
  const [commit, last] = [revision, lastRendered?.revision].map((one) => one?.includes("@") && parseCommit(one));
  return lastRendered?.digest === digest || (Boolean(commit) && commit === last);
}
