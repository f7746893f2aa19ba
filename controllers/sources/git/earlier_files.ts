/** Stores what is needed to get the files of each commit of a fetch from those of its head. @module */
import { type EarlierFile, MAX_BATCH, storeEarlierFiles } from "../../../shared/hub/unaffected/mod.ts";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import type { GitOptions } from "./process.ts";
import type { ChangedFile } from "./read_commit.ts";
import type { ReadOptions } from "./read_files.ts";
import type { RemoteRepository } from "./repository.ts";
import { GITMODULES } from "./submodules.ts";
import { readEntries, SUBMODULE } from "./tree_reader.ts";

const MAX_FILES = 1_000;
/** The longest delay of the head's rollout. */
const TIMEOUT_MS = 5_000;

/**
 * Returns the digest, or undefined for one commit, beyond a limit, after a change of a submodule, and after any failure.
 * @param batch the commits of the fetch, newest first
 */
export async function tryStoreEarlierFiles(
  remote: RemoteRepository,
  repository: GitOptions,
  batch: readonly { id: string; files: readonly ChangedFile[] }[],
  artifacts: ArtifactStore,
  { limits, spec }: ReadOptions,
): Promise<string | undefined> {
  if (batch.length < 2 || batch.length > MAX_BATCH) return undefined;
  const changes = batch.slice(0, -1).flatMap(({ id, files }) => files.map((file) => ({ commit: id, ...file })));
  const changesSubmodule = changes.some(({ path, modes }) => path === GITMODULES || modes.includes(SUBMODULE));
  const changesSkipped = changes.some(({ modes: [before, after] }) => (before === SUBMODULE) !== (after === SUBMODULE));
  if (changes.length > MAX_FILES || (spec.recurseSubmodules ? changesSubmodule : changesSkipped)) return undefined;
  const git = { ...repository, signal: AbortSignal.any([repository.signal, AbortSignal.timeout(TIMEOUT_MS)]) };
  const existed = ({ modes: [mode] }: ChangedFile): boolean => Number(mode) > 0 && mode !== SUBMODULE;
  const replaced = changes.filter(existed);
  async function* listFiles(): AsyncIterable<EarlierFile> {
    for (const { commit, path } of changes.filter((file) => !existed(file))) yield { commit, entry: { path } };
    const entries = replaced.map(({ path, before, modes: [mode] }) => ({ path, oid: before, mode, size: 0 }));
    let index = 0;
    for await (const entry of readEntries(entries, limits, git)) yield { commit: replaced[index++]!.commit, entry };
  }
  try {
    // A retained clone has the files of the previous head, so only those that changed more than once are missing.
    await remote.fetchEarlierFiles(git, replaced.map(({ before }) => before));
    return await storeEarlierFiles(artifacts, listFiles());
  } catch {
    repository.signal.throwIfAborted();
    return undefined;
  }
}
