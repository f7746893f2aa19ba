/** Finds the GitRepositories that receive a merge, and fetches it for each with its own filters and credentials. @module */
import { type Dependency, getNamedRef, type GitRepository, isSameRemote } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { ArtifactRef } from "../../../shared/render/artifact/mod.ts";
import type { ChangedRepository } from "./contract.ts";
import { type FetchedArtifact, SourceFailure } from "../common/mod.ts";
import { type FetchedChange, parseRevision } from "../git/mod.ts";
import { getSourceId } from "./catalog.ts";
import { getCloneUrl } from "./dependencies.ts";
import { isReady, type PlanFetcher } from "./fetcher.ts";

const OTHER_URL =
  "has another URL than the GitRepository being planned, so it receives the merge only if that URL points to the same repository or a mirror";

export class MergedRepositories {
  /** @param planned the GitRepository that the Plan names, for which `change` was fetched */
  constructor(
    private readonly fetcher: PlanFetcher,
    private readonly planned: GitRepository,
    private readonly change: FetchedChange,
  ) {}

  /**
   * Returns undefined if the repository does not receive the merge.
   * @param existing for an edited repository, the existing one with the same URL and Secrets
   * @throws as {@link PlanFetcher} does
   */
  async fetch(repository: GitRepository, existing?: GitRepository): Promise<ChangedRepository | undefined> {
    if (!await this.#receivesMerge(repository, existing)) return undefined;
    const { base, merged, headCommit, holds } = await this.fetcher.fetchChange(repository, existing);
    const isSameBase = parseRevision(base.revision).commit === parseRevision(this.change.base.revision).commit;
    if (!isSameBase || headCommit !== this.change.headCommit) {
      throw new SourceFailure("FetchFailed", "A commit was pushed while the change was being fetched; plan it again");
    }
    return {
      base: toArtifactRef(base),
      merged: toArtifactRef(merged),
      holds: [
        ...holds,
        ...repository.spec.suspend ? ["is suspended (spec.suspend)"] : [],
        ...isSameRemote(repository.spec.url, this.planned.spec.url) ? [] : [OTHER_URL],
      ]
        .map((hold) => `${getSourceId(repository)} ${hold}`),
    };
  }

  /** Whether a remote was resolved from the branch that receives the merge. */
  isMergedBranch(entry: Dependency): boolean {
    const url = getCloneUrl(entry);
    return url !== undefined && isSameRemote(url, this.planned.spec.url) &&
      `refs/heads/${parseRevision(entry.revision ?? "").name}` === this.change.ref;
  }

  /** Only the commit reveals a mirror, or another host name of the same server. */
  #hasSameRevision({ status }: GitRepository): boolean {
    const revision = status?.artifact?.revision;
    return revision !== undefined &&
      [this.change.base.revision, this.planned.status?.artifact?.revision].includes(revision);
  }

  async #receivesMerge(repository: GitRepository, existing: GitRepository | undefined): Promise<boolean> {
    const { planned, change } = this;
    const { spec: { url, ref = {} }, status } = repository;
    if (!isSameRemote(url, this.planned.spec.url) && !this.#hasSameRevision(repository)) return false;
    const named = getNamedRef(repository);
    const hasSameRef = named === getNamedRef(planned);
    if (hasSameRef && keyOf(repository) === keyOf(planned)) return true;
    if (ref.commit || named?.startsWith("refs/tags/")) return false;
    if (hasSameRef || ref.semver) return hasSameRef;
    const observed = isReady(repository) ? status?.observedRef : undefined;
    return change.ref === (named ?? observed ?? (await this.fetcher.fetchRef(repository, existing ?? repository)).ref);
  }
}

export function toArtifactRef({ digest, revision }: FetchedArtifact): ArtifactRef {
  return { digest, revision, lastUpdateTime: "" };
}
