/** Finds the inputs through which a Release receives the commits of a GitRepository. @module */
import {
  getSourceRef,
  type GitRepository,
  listSourceInputs,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  type ReleaseSet,
  type SourceInput,
} from "../../shared/api/mod.ts";
import { isCurrent } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { normalizeGitUrl } from "../../shared/base/net/mod.ts";
import type { Informer } from "../../shared/kube/client/mod.ts";

export interface BranchInput extends SourceInput {
  /** The GitRepository that the input follows. That of a ReleaseSet's Release names a snapshot of it. */
  followed: GitRepository;
}

/** Whether two GitRepositories get the same commits, although not at the same time. */
export function followsSameRef(a: GitRepository | undefined, b: GitRepository): boolean {
  if (!a || (a.spec.url !== b.spec.url && readAddress(a) !== readAddress(b))) return false;
  const branch = readBranch(a);
  return equalJson(a.spec.ref ?? {}, b.spec.ref ?? {}) || (branch !== undefined && branch === readBranch(b));
}

export function listBranchInputs(
  repositories: Pick<Informer<GitRepository>, "get">,
  release: Release,
  set: ReleaseSet | undefined,
  repository: GitRepository,
): BranchInput[] {
  return listSourceInputs(release).filter(({ use }) => use.spec.source.git).flatMap((input) => {
    const { namespace, name } = getSourceRef(input.use);
    const named = repositories.get(`${namespace}/${name}`);
    // A snapshot that is not cached yet can belong to any source of the set.
    const names = named
      ? [named.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ?? name]
      : set?.status?.sources?.map((source) => source.name) ?? [];
    const followed = names.map((name) => repositories.get(`${namespace}/${name}`))
      .find((other) => followsSameRef(other, repository));
    return followed ? { ...input, followed } : [];
  });
}

function readAddress({ spec: { url } }: GitRepository): string {
  return normalizeGitUrl(url) ?? url;
}

/** Only a fetch shows which branch is the default. */
function readBranch(repository: GitRepository): string | undefined {
  const { spec: { ref = {} }, status } = repository;
  if (ref.commit || ref.tag || ref.semver) return undefined;
  if (ref.name) return ref.name;
  if (ref.branch) return `refs/heads/${ref.branch}`;
  return isCurrent(status, repository) ? status?.observedRef : undefined;
}
