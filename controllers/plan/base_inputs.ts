/** Identifies what the Plans of a repository's pull requests depend on, apart from their head commits. @module */
import {
  followsSameRef,
  getPullRequestRef,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  listSourceUses,
  ORIGINAL_REPOSITORY_ANNOTATION,
  parseCommit,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  sourceObjectKey,
} from "../../shared/api/mod.ts";
import { listFileInputs } from "../../shared/api/state/mod.ts";
import { normalizeGitUrl } from "../../shared/base/net/mod.ts";
import { setLabel, sha256 } from "../../shared/hub/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { ArtifactError } from "../../shared/render/artifact/mod.ts";
import { digestSourceInputs, digestValuesInputs } from "../../shared/render/pipeline/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";

interface Readers {
  releases: Release[];
  sets: ReleaseSet[];
}

/** Environments are omitted, so that a push to one pull request does not renew the Plans of all others. */
export function listReaders({ informers }: RoleContext, repository: GitRepository): Readers {
  const url = normalizeGitUrl(repository.spec.url);
  const repositories = [...informers.for<GitRepository>(GIT_REPOSITORIES).list()];
  const keys = new Set(repositories.filter(({ spec }) => normalizeGitUrl(spec.url) === url).map(keyOf));
  const isReader = (release: Release): boolean =>
    listSourceUses(release).some((use) => use.spec.source.git && keys.has(sourceObjectKey(use)));
  const releases = [...informers.for<Release>(RELEASES).list()].filter((release) =>
    !getPullRequestRef(release) && isReader(release)
  );
  const owners = new Set(releases.map(({ metadata }) => `${metadata.namespace}/${metadata.labels?.[RELEASE_SET]}`));
  const sets = [...informers.for<ReleaseSet>(RELEASE_SETS).list()].filter(({ metadata, spec: { template, items } }) => {
    if (owners.has(`${metadata.namespace}/${setLabel(metadata.name)}`)) return true;
    if (items?.git && keys.has(`${items.git.namespace ?? metadata.namespace}/${items.git.repository}`)) return true;
    return isReader({ metadata, spec: template.spec } as Release);
  });
  return { releases, sets };
}

export function digestReaders({ releases, sets }: Readers): string {
  const versions = [...releases, ...sets].map(({ metadata }) => `${metadata.uid} ${metadata.generation}`);
  return sha256(versions.sort().join()).slice(0, 16);
}

/** Digests the readers and their files in the newest commit, deployed or not. Returns undefined if any are unknown. */
export async function digestBaseInputs(
  { artifacts, informers }: RoleContext,
  repository: GitRepository,
  readers: Readers,
): Promise<string | undefined> {
  const repositories = informers.for<GitRepository>(GIT_REPOSITORIES);
  const digests = [digestReaders(readers)];
  for (const { kind, use } of readers.releases.flatMap(listFileInputs)) {
    const { metadata, spec: { source: { git }, render } } = use;
    if (!git) continue;
    const { namespace, name } = getSourceRef(use);
    const original = repositories.get(`${namespace}/${name}`)?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
    const followed = repositories.get(`${namespace}/${original ?? name}`);
    if (followed && !followsSameRef(followed, repository)) continue;
    const artifact = followed?.status?.artifact;
    if (!artifact || parseCommit(artifact.revision) !== parseCommit(repository.status?.artifact?.revision)) {
      return undefined;
    }
    try {
      const digest = kind === "Values"
        ? await digestValuesInputs(artifacts, artifact, render.helm, metadata.namespace)
        : await digestSourceInputs(artifacts, artifact, git.path, render, metadata.namespace);
      digests.push(`${metadata.uid} ${digest}`);
    } catch (error) {
      if (error instanceof ArtifactError) return undefined;
      throw error;
    }
  }
  return sha256(digests.sort().join()).slice(0, 16);
}
