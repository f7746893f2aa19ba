import type { ArtifactStore } from "../../../../shared/render/artifact/mod.ts";
import type { FetchedArtifact } from "../../common/mod.ts";
import { readCommitChanges, readCommitFiles, type ReadOptions, type SubmoduleCheck } from "../read_files.ts";
import { formatRevision, parseRevision, type ResolvedRef } from "../remote_refs.ts";
import type { RemoteRepository } from "../repository.ts";
import { newAddressFailure } from "./new_address.ts";

type NamedCommit = Pick<ResolvedRef, "name" | "commit">;

/**
 * Stores the files of a plan's two commits as artifacts: the *base commit*, which the change would be merged into, and
 * the *merged commit*, which is the result. Where possible, it reads only the files that differ from an artifact that
 * is already stored.
 */
export class SideWriter {
  /** The URLs of the base commit's submodules. Unset unless the base commit has been read in full. */
  #submodules: Set<string> | undefined;

  constructor(
    private readonly remote: RemoteRepository,
    private readonly artifacts: ArtifactStore,
    private readonly options: ReadOptions,
    private readonly base: NamedCommit,
  ) {}

  /**
   * Stores the files of the base commit, and returns the artifact.
   * @param deployed a stored artifact that was read with the same options. Its unchanged files are reused
   * @throws SourceFailure
   */
  async storeBase(deployed: FetchedArtifact | undefined): Promise<FetchedArtifact> {
    const { commit } = this.base;
    const revision = formatRevision(this.base);
    if (!deployed) return { revision, digest: await this.#storeWholeBase() };
    const earlier = parseRevision(deployed.revision).commit;
    if (earlier === commit) return { revision, digest: deployed.digest };
    const digest = await this.remote.hasCommit(earlier) ? await this.#storeChanges(deployed, commit) : undefined;
    return { revision, digest: digest ?? await this.#storeWholeBase() };
  }

  /**
   * Stores the files of the merged commit, and returns the artifact.
   * @throws SourceFailure, for example if the change adds a submodule URL that the base commit does not have
   */
  async storeMerged(merged: NamedCommit, base: FetchedArtifact): Promise<FetchedArtifact> {
    const revision = formatRevision(merged);
    const digest = await this.#storeChanges(base, merged.commit);
    if (digest) return { revision, digest };
    if (this.options.spec.recurseSubmodules && !this.#submodules) await this.#storeWholeBase();
    const checkSubmodule: SubmoduleCheck = ({ url }) => {
      if (!this.#submodules?.has(url)) throw newAddressFailure(url);
    };
    return { revision, digest: await this.#storeWhole(merged.commit, checkSubmodule) };
  }

  /**
   * Stores a commit by applying its changes to an earlier artifact, and returns the new digest. Returns undefined if a
   * submodule may have changed, in which case the commit must be read in full.
   */
  async #storeChanges({ revision, digest }: FetchedArtifact, commit: string): Promise<string | undefined> {
    const changes = await readCommitChanges(this.remote, parseRevision(revision).commit, commit, this.options);
    return changes && await this.artifacts.putEntries(changes.written, { digest, removed: changes.removed });
  }

  #storeWholeBase(): Promise<string> {
    const urls = this.#submodules = new Set();
    return this.#storeWhole(this.base.commit, (address) => {
      urls.add(address.url);
      return this.options.checkSubmodule?.(address);
    });
  }

  #storeWhole(commit: string, checkSubmodule: SubmoduleCheck): Promise<string> {
    return this.artifacts.putEntries(readCommitFiles(this.remote, commit, { ...this.options, checkSubmodule }));
  }
}
