/** Finds the inputs through which a Release receives the commits of a GitRepository. @module */
import {
  followsSameRef,
  getSourceRef,
  type GitRepository,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  RELEASE_SET,
  type ReleaseLookup,
  type ReleaseSet,
} from "../api/mod.ts";
import { setLabel } from "../hub/mod.ts";
import { getItemsSource } from "../releaseset/order/mod.ts";
import {
  hasRefusedManifests,
  type Input,
  isObservedApplication,
  listInputs,
  listSuppliers,
  readDeployer,
  reasonHas,
} from "../api/state/mod.ts";
import { type Informer, keyOf, type KubeObject } from "../kube/client/mod.ts";

export interface BranchLookup {
  repositories: Pick<Informer<GitRepository>, "get">;
  releases: ReleaseLookup;
  /** Returns the ReleaseSet that a Release belongs to. */
  findSet(release: Release): ReleaseSet | undefined;
}

export interface BranchInput extends Input {
  /** The GitRepository that the input follows. That of a ReleaseSet's Release names a snapshot of it. */
  followed: GitRepository;
}

/**
 * Returns groups of inputs that receive a commit together. It must arrive in each group, but only one member may show
 * it: a set updates only the inputs whose files have changed.
 * @param sha omits the snapshots of other commits that have no set to move them
 */
export function groupBranchInputs(
  { repositories, releases, findSet }: BranchLookup,
  release: Release,
  repository: GitRepository,
  sha?: string,
): BranchInput[][] {
  const inputs = listInputs(release, releases).filter(({ use }) => use.spec.source.git).flatMap((input) => {
    const { namespace, name } = getSourceRef(input.use);
    const named = repositories.get(`${namespace}/${name}`);
    const original = named?.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
    if (sha && original && !findSet(input.use) && named.spec.ref?.commit !== sha) return [];
    // A snapshot that is not cached yet can belong to any source of the set.
    const names = named ? [original ?? name] : findSet(input.use)?.status?.sources?.map((source) => source.name) ?? [];
    const followed = names.map((name) => repositories.get(`${namespace}/${name}`))
      .find((other) => followsSameRef(other, repository));
    return followed ? { ...input, followed } : [];
  });
  return [...Map.groupBy(inputs, ({ followed, use }) => `${keyOf(followed)} ${findSet(use)?.metadata.name}`).values()];
}

/** Returns the Releases that read the branch, and that apply the values of this Release or of its set. */
export function listBranchSuppliers(hub: BranchLookup, release: Release, repository: GitRepository): Release[] {
  return listSuppliers(release, hub.findSet(release)).flatMap((key) => hub.releases.get(key) ?? [])
    .filter((supplier) =>
      keyOf(supplier) !== keyOf(release) && deploysCommits(supplier) &&
      groupBranchInputs(hub, supplier, repository).length > 0
    );
}

export function hasItemsInBranch(
  { repositories }: BranchLookup,
  set: ReleaseSet | undefined,
  repository: GitRepository,
): boolean {
  const items = set && getItemsSource(set);
  return items !== undefined && followsSameRef(repositories.get(keyOf({ metadata: items })), repository);
}

export function deploysCommits({ metadata, spec }: Release): boolean {
  return spec.desiredState !== "Retired" && !metadata.deletionTimestamp && !spec.observeOnly;
}

/**
 * Whether this Release has `observeOnly`, but Convoy still reports the outcome of commits for it. There are two cases:
 * - The Release mirrors an application that Argo CD or Flux deploys.
 * - `convoy switch` has stopped that tool, and Convoy has not taken over yet.
 */
export function awaitsOtherDeployer(release: Release): boolean {
  return isObservedApplication(release) || readDeployer(release).type === "Neither";
}

/** Whether a commit has a result in the Release. In one that another tool deploys, that is the result of its render. */
export function judgesCommits(release: Release): boolean {
  return deploysCommits(release) || (awaitsOtherDeployer(release) && !release.metadata.deletionTimestamp);
}

/** Whether a Release whose `Applied` has this reason goes on to render new commits. */
export function readsNewCommits({ status }: Release, reason: string | undefined): boolean {
  if (reason === "NotGranted") return hasRefusedManifests(status);
  return reason !== "SourceFailed" && !reasonHas(reason, "targetUnavailable") && !reasonHas(reason, "holdsRender");
}

export function getSetKey({ metadata }: ReleaseSet): string {
  return `${metadata.namespace}/${setLabel(metadata.name)}`;
}

/** Returns the {@link getSetKey} of a Release's set. That of a Release without one matches no set. */
export function getMemberSetKey({ metadata }: KubeObject): string {
  return `${metadata.namespace}/${metadata.labels?.[RELEASE_SET] ?? ""}`;
}
