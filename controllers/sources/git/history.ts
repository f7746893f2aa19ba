/** Finds the commits that a fetch adds to a branch, and those that a force push has removed from it. @module */
import { type BranchCommit, MAX_COMMITS, summarizeFiles } from "../../../shared/hub/unaffected/mod.ts";
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { SourceFailure } from "../common/mod.ts";
import { tryStoreEarlierFiles } from "./earlier_files.ts";
import type { GitOptions } from "./process.ts";
import {
  type ChangedFile,
  type CommitHeader,
  type LineCommit,
  listParents,
  readChangedFiles,
  readCommits,
} from "./read_commit.ts";
import type { ReadOptions } from "./read_files.ts";
import { formatRevision, type ResolvedRef } from "./remote_refs.ts";
import { isShallow, type RemoteRepository } from "./repository.ts";
import { GITMODULES } from "./submodules.ts";
import { SUBMODULE } from "./tree_reader.ts";

/** The steps in which the history is downloaded with its trees, and then without them. */
const DEPTHS = [16, 128, MAX_COMMITS];
const DEPTHS_WITHOUT_TREES = [5_200];
const MERGED_LENGTH = 12;

/** It has no `paths` if it could not be compared with its parent. */
export type NewCommit =
  & Pick<BranchCommit, "revision" | "commit" | "digests" | "reverts" | "mainline" | "merged">
  & Partial<Pick<BranchCommit, "paths">>;

export interface History {
  /** Newest first. It has only the head if the commits before that could not be listed. */
  commits: NewCommit[];
  /** How many of the known commits, starting with the previous head, the head lacks. Undefined if that is unknown. */
  dropped: number | undefined;
  /** The digest of the artifact that leads from the head's files to those of the other commits. */
  earlierFiles?: string | undefined;
}

export interface HistoryRequest {
  remote: RemoteRepository;
  head: ResolvedRef;
  header: CommitHeader | undefined;
  /** The previous head. */
  old: { name: string; commit: string };
  /** Returns the hashes of the previous head and of its recorded ancestors, newest first. */
  listKnown(): Promise<readonly string[]>;
  artifacts: ArtifactStore;
  options: ReadOptions;
}

/** Never fails because of the remote. A single commit in a retained clone needs no request. */
export async function readHistory(request: HistoryRequest): Promise<History> {
  const { remote, head, header, old } = request;
  const isChild = header?.parents.includes(old.commit) ?? false;
  const alone: History = {
    commits: [toNewCommit(head, header, old.commit)],
    dropped: isChild || old.commit === head.commit ? 0 : undefined,
  };
  const local = isChild && await readLine(request, remote.git, [{ id: head.commit, parent: old.commit }]);
  if (local) return { ...local, dropped: 0 };
  const isBranch = head.ref !== "" && !head.ref.startsWith("refs/tags/");
  if (!isBranch || old.name !== head.name || old.commit === head.commit) return alone;
  try {
    for await (const git of remote.deepen(head, isChild ? [1] : DEPTHS, "content")) {
      const { dropped, base } = await findBase(request, git) ?? {};
      if (dropped === undefined) continue;
      const line = base === undefined ? [] : await listLine(git, head.commit, base);
      return { ...await readLine(request, git, line) ?? alone, dropped };
    }
    for await (const git of remote.deepen(head, isChild ? [] : DEPTHS_WITHOUT_TREES, "files")) {
      alone.dropped = (await findBase(request, git))?.dropped;
    }
  } catch (error) {
    remote.git.signal.throwIfAborted();
    if (!(error instanceof SourceFailure)) throw error;
  }
  return alone;
}

/** Finds the newest known commit that the head contains, if any. Returns undefined if that takes more of the history. */
async function findBase(
  { head, old, listKnown }: HistoryRequest,
  git: GitOptions,
): Promise<{ dropped: number; base?: string | undefined } | undefined> {
  const ancestors = await listParents(git, head.commit);
  if (!ancestors) return undefined;
  if (ancestors.has(old.commit)) return { dropped: 0, base: old.commit };
  const known = await listKnown();
  const base = known.find((id) => ancestors.has(id));
  if (base === undefined) return isShallow(git) ? undefined : { dropped: known.length };
  // A merged branch can be a short way to an old commit, while a newer one is beyond the downloaded history.
  const later = isShallow(git) ? await listParents(git, `${base}..${head.commit}`) : new Map<string, string[]>();
  const isComplete = later?.entries().every(([id, parents]) => parents.length > 0 || known.includes(id));
  return isComplete ? { dropped: known.indexOf(base), base } : undefined;
}

/** Follows the first parents. A merge by `git pull` has the branch as its second parent. */
async function listLine(git: GitOptions, head: string, base: string): Promise<LineCommit[]> {
  const parents = await listParents(git, "--ancestry-path", `${base}..${head}`);
  const line: LineCommit[] = [];
  for (let id = head; id !== base;) {
    const parent = parents?.get(id)?.find((one) => one === base || parents.has(one));
    if (!parent) return [];
    line.push({ id, parent });
    id = parent;
  }
  return line;
}

async function readLine(
  { remote, head, header, artifacts, options }: HistoryRequest,
  git: GitOptions,
  line: readonly LineCommit[],
): Promise<Omit<History, "dropped"> | undefined> {
  if (line.length === 0) return undefined;
  const ids = line.map(({ id }) => id);
  const headers = header && line.length === 1 ? [header] : await readCommits(git, ids);
  const changes = (await readChangedFiles(git, line))?.map((all) => all.filter((file) => isStored(file, options)));
  if (!headers || !changes) return undefined;
  const commits = line.map(({ id, parent }, age) => ({
    ...toNewCommit({ ...head, commit: id }, headers[age], parent),
    ...summarizeFiles(changes[age]!),
  }));
  const batch = ids.map((id, age) => ({ id, files: changes[age]! }));
  return { commits, earlierFiles: await tryStoreEarlierFiles(remote, git, batch, artifacts, options) };
}

/** Whether the change can affect the artifact. */
function isStored({ path, modes }: ChangedFile, { include, spec }: ReadOptions): boolean {
  const isFile = modes.some((mode) => mode !== SUBMODULE && Number(mode) > 0);
  if (isFile && include(path)) return true;
  if (!spec.recurseSubmodules) return false;
  return path === GITMODULES || (modes.includes(SUBMODULE) && include.mayMatchUnder(path));
}

function toNewCommit(ref: ResolvedRef, header: CommitHeader | undefined, parent: string): NewCommit {
  const { summary, parents = [], reverts = [] } = header ?? {};
  // Without its parent among them, the branch is taken to be the first one, as it is for a merged pull request.
  const index = Math.max(parents.indexOf(parent), 0);
  const merged = parents.toSpliced(index, 1).map((id) => id.slice(0, MERGED_LENGTH));
  return {
    revision: formatRevision(ref),
    ...summary && { commit: summary },
    ...reverts.length > 0 && { reverts },
    ...merged.length > 0 && { mainline: index + 1, merged },
  };
}
