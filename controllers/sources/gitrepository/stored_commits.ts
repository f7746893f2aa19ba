/**
 * Lets the snapshots of a GitRepository use the files that it has already stored. A snapshot is a copy that a ReleaseSet
 * has fixed at one commit.
 * @module
 */
import { LRUCache } from "lru-cache";
import { type GitRepository, ORIGINAL_REPOSITORY_ANNOTATION } from "../../../shared/api/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import { type Clock, limitEntries } from "../../../shared/base/runtime/mod.ts";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { SourceFailure } from "../common/mod.ts";
import { type FetchResult, formatRevision, parseRevision } from "../git/mod.ts";

/** How long the failure of one snapshot's fetch also answers for the others of its commit. */
const FAILURE_MS = 5_000;

type StoredCommit = Pick<FetchResult, "revision" | "digest" | "commit" | "message">;

interface Attempt {
  result: Promise<unknown>;
  expiresAt: number;
}

export function isSnapshot({ metadata, spec }: GitRepository): boolean {
  return metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] !== undefined && spec.ref?.commit !== undefined;
}

/** Losing this state costs one fetch for each commit that gets a new snapshot, unless it is the source's newest. */
export class StoredCommits {
  readonly #commits = new LRUCache<string, StoredCommit>(limitEntries(10_000));
  readonly #attempts = new LRUCache<string, Attempt>(limitEntries(10_000));

  constructor(private readonly artifacts: Pick<ArtifactStore, "has">, private readonly clock: Clock) {}

  /** @param keys identifies the public keys of `spec.verify` */
  record(repository: GitRepository, keys: string, { revision, digest, commit, message }: FetchResult): void {
    this.#commits.set(identify(repository, parseRevision(revision).commit, keys), {
      revision,
      digest,
      commit,
      message,
    });
  }

  /** Returns the snapshot's commit. Only one snapshot calls `fetch` for it, and only if its files are not stored. */
  async provide(snapshot: GitRepository, keys: string, fetch: () => Promise<FetchResult>): Promise<FetchResult> {
    const hash = snapshot.spec.ref!.commit!;
    const id = identify(snapshot, hash, keys);
    const revision = formatRevision({ name: "", commit: hash });
    const own = snapshot.status?.artifact;
    // A signature has to be verified with the current keys, which the status does not name.
    const reported = own?.revision === revision && !snapshot.spec.verify
      ? [{ ...own, message: `Fetched ${revision}` }]
      : [];
    for (;;) {
      const attempt = this.#attempts.get(id);
      const recorded = this.#commits.get(id);
      for (const { digest, commit, message, revision: named } of [...recorded ? [recorded] : [], ...reported]) {
        if (!await this.artifacts.has(digest)) continue;
        return { revision, digest, commit, message: message.replace(named, revision), ref: "", pointers: [] };
      }
      // Another snapshot may have started or finished a fetch in the meantime.
      if (attempt !== this.#attempts.get(id) || recorded !== this.#commits.get(id)) continue;
      if (!attempt || attempt.expiresAt <= this.clock.monotonic()) return await this.#fetch(id, fetch);
      await attempt.result;
    }
  }

  #fetch(id: string, fetch: () => Promise<FetchResult>): Promise<FetchResult> {
    const fetching = fetch();
    const result = fetching.then(() => this.#attempts.delete(id), (error) => {
      // The deletion of the snapshot that fetches says nothing about the commit.
      if (!(error instanceof SourceFailure)) return this.#attempts.delete(id);
      attempt.expiresAt = this.clock.monotonic() + FAILURE_MS;
      throw error;
    });
    result.catch(() => {});
    const attempt: Attempt = { result, expiresAt: Infinity };
    this.#attempts.set(id, attempt);
    return fetching;
  }
}

/** Has everything that decides the files of a commit, and whether they may be used. */
function identify({ metadata, spec }: GitRepository, commit: string, keys: string): string {
  const { url, include = [], exclude = [], recurseSubmodules = false, verify } = spec;
  const name = metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION] ?? metadata.name;
  const signers = verify && verify.mode !== "Tag" ? keys : "";
  return stringifyJson([metadata.namespace ?? "", name, url, include, exclude, recurseSubmodules, signers, commit]);
}
