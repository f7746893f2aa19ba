/** Converts a fetched commit to artifact entries, applying the path filter and expanding submodules. @module */
import type { GitRepositorySpec, Secret } from "../../../shared/api/mod.ts";
import {
  encodeSkippedSubmodules,
  isLfsPointer,
  type NewEntry,
  readOversizedBytes,
  SKIPPED_SUBMODULES,
  type SkippedSubmodules,
} from "../../../shared/render/artifact/mod.ts";
import type { Address } from "./address.ts";
import { replaceUrlField } from "./failure.ts";
import { SourceFailure } from "../common/mod.ts";
import type { PathFilter } from "../../../shared/base/globs/mod.ts";
import { type RemoteOptions, RemoteRepository } from "./repository.ts";
import { GITMODULES, listSubmodules, type Submodule, SubmoduleFailure } from "./submodules.ts";
import { diffTrees, listTree, readEntries, SUBMODULE, type TreeEntry, type TreeLimits } from "./tree_reader.ts";

/** Runs before a submodule's server is contacted. @throws SourceFailure to prevent that */
export type SubmoduleCheck = (address: Address) => void | Promise<void>;

export interface ReadOptions extends Pick<RemoteOptions, "isPublicOnly" | "authorize"> {
  checkSubmodule?: SubmoduleCheck | undefined;
  spec: Pick<GitRepositorySpec, "recurseSubmodules">;
  include: PathFilter;
  limits: TreeLimits & RemoteOptions["limits"];
  /** The repository's credentials. They are used for a submodule only if it has the same protocol and host. */
  secret: Secret | undefined;
  workDir: string;
  signal: AbortSignal;
  /** Called with the path of each Git LFS pointer. */
  onPointer?(path: string): void;
}

/** Limits on the nesting depth and the total number of submodules. */
const MAX_DEPTH = 10;
const MAX_SUBMODULES = 200;

/** Returns whether to use a partial clone, which downloads only the content of included files. */
export function usesPartialClone({ include }: Pick<ReadOptions, "include">): boolean {
  return !include.matchesAll;
}

/** Yields the included files and symlinks of a commit. @throws SourceFailure */
export async function* readCommitFiles(
  remote: RemoteRepository,
  commit: string,
  options: ReadOptions,
): AsyncGenerator<NewEntry> {
  yield* readCommit(remote, commit, "", options, { count: 0, depth: 0 });
}

/**
 * Returns the included paths that `to` removes or replaces, and the entries that it writes. Returns undefined if a
 * submodule may have changed, in which case all files must be read. @throws SourceFailure
 */
export async function readCommitChanges(
  remote: RemoteRepository,
  from: string,
  to: string,
  options: ReadOptions,
): Promise<{ removed: string[]; written: AsyncGenerator<NewEntry> } | undefined> {
  const { removed, written } = await diffTrees(from, to, remote.git);
  const affectsSubmodule = ({ mode, path }: TreeEntry): boolean => mode === SUBMODULE || path === GITMODULES;
  if (options.spec.recurseSubmodules && [...removed, ...written].some(affectsSubmodule)) return undefined;
  if (listSkipped([...removed, ...written], options).size > 0) return undefined;
  const isIncluded = ({ mode, path }: TreeEntry): boolean => isFile({ mode, path }, options);
  const needed = written.filter(isIncluded);
  if (remote.isPartial && needed.length > 0) await remote.fetchFiles(needed.map(({ oid }) => oid));
  return {
    removed: removed.filter(isIncluded).map(({ path }) => path),
    written: readContent(remote, needed, "", options),
  };
}

function isFile({ mode, path }: Pick<TreeEntry, "mode" | "path">, { include }: ReadOptions): boolean {
  return mode !== SUBMODULE && path !== SKIPPED_SUBMODULES && include(path);
}

/** Returns the submodules that would be in the artifact if `spec.recurseSubmodules` were true. */
function listSkipped(entries: readonly TreeEntry[], { include }: ReadOptions): SkippedSubmodules {
  const links = entries.filter(({ mode, path }) => mode === SUBMODULE && include.mayMatchUnder(path));
  return new Map(links.map(({ path, oid }) => [path, oid]));
}

async function* readContent(
  remote: RemoteRepository,
  entries: readonly TreeEntry[],
  prefix: string,
  options: ReadOptions,
): AsyncGenerator<NewEntry> {
  for await (const entry of readEntries(entries, options.limits, remote.git)) {
    const path = prefix + entry.path;
    if ("data" in entry && isLfsPointer(entry.data) && !readOversizedBytes(entry.data)) options.onPointer?.(path);
    yield { ...entry, path };
  }
}

async function* readCommit(
  remote: RemoteRepository,
  commit: string,
  prefix: string,
  options: ReadOptions,
  seen: { count: number; depth: number },
): AsyncGenerator<NewEntry> {
  const recurse = options.spec.recurseSubmodules === true;
  let entries = await listTree(commit, remote.git);
  const isIncluded = ({ mode, path }: { mode: string; path: string }) => isFile({ mode, path: prefix + path }, options);
  if (remote.isPartial) {
    const needed = entries.filter((e) => isIncluded(e) || (recurse && e.path === GITMODULES && e.mode !== SUBMODULE));
    await remote.fetchFiles(needed.map((e) => e.oid));
    // List the tree again, because file sizes are available only after the blobs are fetched.
    entries = await listTree(commit, remote.git);
  }
  yield* readContent(remote, entries.filter(isIncluded), prefix, options);
  if (!recurse) {
    const skipped = listSkipped(entries, options);
    if (skipped.size > 0) yield encodeSkippedSubmodules(skipped);
    return;
  }
  const included = entries.filter((e) => e.mode !== SUBMODULE || options.include.mayMatchUnder(prefix + e.path));
  for (const submodule of await listSubmodules(commit, included, remote.address, remote.git)) {
    const path = prefix + submodule.path;
    if (++seen.count > MAX_SUBMODULES || seen.depth >= MAX_DEPTH) {
      const detail = `the repository exceeds the limit of ${MAX_SUBMODULES} submodules or ${MAX_DEPTH} nesting levels`;
      throw new SubmoduleFailure("TooLarge", path, `Cannot fetch: ${detail}; use spec.exclude`);
    }
    seen.depth++;
    yield* readSubmodule(submodule, remote.address, path, options, seen);
    seen.depth--;
  }
}

async function* readSubmodule(
  { address, commit }: Submodule,
  parent: Address,
  path: string,
  options: ReadOptions,
  seen: { count: number; depth: number },
): AsyncGenerator<NewEntry> {
  const trusted = address.protocol === parent.protocol && address.host === parent.host;
  let child: RemoteRepository | undefined;
  let isAllowed = false;
  try {
    await options.checkSubmodule?.(address);
    isAllowed = true;
    child = await RemoteRepository.open({ ...options, address, secret: trusted ? options.secret : undefined });
    await child.fetch({ name: "", ref: "", commit }, usesPartialClone(options) ? "content" : undefined);
    yield* readCommit(child, commit, `${path}/`, trusted ? options : { ...options, secret: undefined }, seen);
  } catch (error) {
    if (!(error instanceof SourceFailure) || error instanceof SubmoduleFailure) throw error;
    const hint = trusted || !/^(AuthFailed|SecretMissing|NotFound)$/.test(error.reason)
      ? ""
      : " (credentials from spec.secretRef are sent only to submodules with the protocol, host and port of spec.url)";
    const cause = replaceUrlField(error, `its URL in ${GITMODULES}`);
    const fix = isAllowed ? `. To skip ${address.url}, add "${path}" to spec.exclude of the GitRepository` : "";
    throw new SubmoduleFailure(error.reason, path, `${cause}${hint}${fix}`, { cause: error });
  } finally {
    await child?.close();
  }
}
