/** Compares the sources of Releases by address, regardless of the names of their source objects. @module */
import {
  findArtifactEntry,
  followedArtifact,
  getEnvironment,
  getSourceRef,
  type GitRepository,
  ORIGINAL_REPOSITORY_ANNOTATION,
  parseCommit,
  type Release,
  requestedArtifact,
  sourceObjectKey,
} from "../../api/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { normalizeGitUrl } from "../../base/net/mod.ts";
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
  const requested = followedArtifact(a.spec);
  const other = followedArtifact(b.spec);
  if (requested?.kind !== other?.kind || requested?.name !== other?.name || requested?.reference !== other?.reference) {
    return undefined;
  }
  if (sourceKey(a) === sourceKey(b)) {
    return a.spec.source.oci?.resolved || b.spec.source.oci?.resolved ? "ref" : "object";
  }
  const [one, two] = [a, b].map((release) =>
    requested ? getRegistryAddress(release, sources) : getRepositoryAddress(release, sources)
  );
  if (!one || !two || one.remote !== two.remote) return undefined;
  return one.ref === two.ref ? "ref" : "remote";
}

function getRegistryAddress(release: Release, sources: SourceDeps) {
  const found = getSourceObject(sources, release);
  return found && { remote: normalizeRemote(found.spec.url), ref: "" };
}

function getRepositoryAddress(release: Release, sources: SourceDeps) {
  const named = getRepository(release, sources);
  if (!named) return undefined;
  const { namespace } = getSourceRef(release);
  const original = named.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
  const followed = original && sources.repositories.get(`${namespace}/${original}`) || named;
  return { remote: normalizeRemote(named.spec.url), ref: canonicalJson(followed.spec.ref ?? null) };
}

function getRepository(release: Release, { repositories }: SourceDeps): GitRepository | undefined {
  return release.spec.source.git && repositories.get(sourceObjectKey(release));
}

export function getSourceArtifact(
  release: Release,
  sources: SourceDeps,
): { digest?: string | undefined; revision?: string | undefined } | undefined {
  const requested = requestedArtifact(release.spec);
  if (!requested) return getRepository(release, sources)?.status?.artifact;
  return findArtifactEntry(sources.registries[requested.kind].get(sourceObjectKey(release))?.status, requested);
}

/** Whether the artifact of a Release may lack files of its repository. */
export function isPartial(release: Release, sources: SourceDeps): boolean {
  const found = getRepository(release, sources);
  return release.spec.source.git !== undefined && (!found || Boolean(found.spec.include || found.spec.exclude));
}

/** Reduces a URL to host and path, ignoring scheme, user, port and `.git`. A registry's URL may have no path. */
function normalizeRemote(url: string): string {
  return normalizeGitUrl(url) ?? URL.parse(url)?.hostname.toLowerCase() ?? url;
}

interface ArtifactId {
  digest?: string | undefined;
  revision?: string | undefined;
}

/** Whether two artifacts have the same digest or come from the same commit of a branch or tag. */
export function isSameRevision(lastRendered: ArtifactId | undefined, { digest, revision }: ArtifactId): boolean {
  const [commit, last] = [revision, lastRendered?.revision].map((one) => one?.includes("@") && parseCommit(one));
  return lastRendered?.digest === digest || (Boolean(commit) && commit === last);
}
