/**
 * Reads the two versions that a local plan compares: the base commit and the working tree. It fetches and writes
 * nothing.
 * @module
 */
import { partitionPoint } from "../../shared/base/runtime/mod.ts";
import { removeCredentials } from "../../shared/convert/credentials.ts";
import {
  type ArtifactRef,
  type ArtifactStore,
  compareBytes,
  MemoryArtifactStore,
  Tree,
  type TreeEntry,
} from "../../shared/render/artifact/mod.ts";
import type { Checkout } from "../plan/checkout.ts";
import { listRemotes } from "../plan/remotes.ts";
import { CloneFiles, listCommit } from "./clone/clone_files.ts";
import { type Comparison, findBase } from "./clone/find_base.ts";
import { openClone } from "./clone/open_clone.ts";
import { type GitEntry, readWorkingChanges, SUBMODULE } from "./clone/working_changes.ts";

export interface Snapshots extends AsyncDisposable, Omit<Comparison, "remote"> {
  /** The top folder of the working tree. */
  root: string;
  /**
   * An in-memory store with the files of `base` and `merged`, to which downloads can be added. A file of the clone has
   * its Git blob ID as its digest, and the size 0. Reading a file can throw an ArtifactError, whose message says which
   * git command to run.
   */
  artifacts: ArtifactStore;
  base: ArtifactRef;
  /** The base commit with all files. It is set only if `base` omits the files of unaffected applications. */
  completeBase?: ArtifactRef;
  /** The files that `git add --all` would store. */
  merged: ArtifactRef;
  /**
   * The paths that are added, modified or removed. If a symlink leads to such a file, the file's path through the
   * symlink is listed too.
   */
  changed: string[];
  /**
   * The URLs of the Git remotes, without credentials. The main remote comes first. It is the remote that `--base`
   * names, or else `origin`.
   */
  urls: string[];
}

export interface SnapshotOptions {
  /** Any folder of the clone. */
  folder: string;
  /** The value of `--base`. */
  base?: string | undefined;
  signal: AbortSignal;
}

/** Matches the files that are searched for Argo CD and Flux objects. */
const MANIFEST = /\.(ya?ml|json)$/i;

/**
 * Makes the files of a clone's base commit and working tree available to the planner, as `base` and `merged`.
 * @throws Error if the clone lacks a commit or a file. The message says which `git fetch` to run or which flag to pass
 */
export async function openSnapshots({ folder, base: named, signal }: SnapshotOptions): Promise<Snapshots> {
  const clone = await openClone(folder, signal);
  const { git, promisor } = clone;
  const [{ remote, ...comparison }, remotes] = await Promise.all([findBase(git, named), listRemotes(git)]);
  const { baseCommit, headCommit, branches } = comparison;
  const repair = promisor
    ? `Run "git fetch --refetch --no-filter ${promisor} ${[...new Set([baseCommit, headCommit])].join(" ")}"`
    : 'Run "git fsck"';
  const missing = promisor ? await listMissingObjects(git, [baseCommit, headCommit]) : new Set<string>();
  const rejectPartialClone = (lacks: string): never => {
    throw new Error(`Cannot plan the partial clone: it lacks ${lacks}. ${repair}`);
  };
  await using stack = new AsyncDisposableStack();
  const files = stack.use(new CloneFiles(git, repair));
  const before = await listCommit(git, baseCommit)
    .catch((error) => missing.size > 0 ? rejectPartialClone("the folders of the base") : Promise.reject(error));
  const changes = await readWorkingChanges(clone, files.objects, baseCommit);
  const written = [...changes.values().filter((entry) => !!entry)];
  // Refuse a partial clone that lacks the content of a manifest or of a changed file:
  // - Without a manifest, the plan could overlook applications.
  // - Without a changed file's old version, the base commit would fail to render. The change would then look like a
  //   fix.
  const lacked = missing.size > 0 &&
    [...before, ...written].find(({ id, path, read }) =>
      missing.has(id) && !read && (changes.has(path) || MANIFEST.test(path))
    );
  if (lacked) rejectPartialClone(`the content of "${lacked.path}"`);

  const artifacts = new MemoryArtifactStore((id) => files.read(id), 'run "git submodule update --init --recursive"');
  // Build the entries of unchanged files once, and use them for both the base commit and the working tree. Submodules
  // are built twice, because each version needs its own list of the submodules that are not checked out.
  const { common = [], own = [] } = Object.groupBy(
    before,
    ({ mode, path }) => mode === SUBMODULE || changes.has(path) ? "own" : "common",
  );
  const shared = await files.buildEntries(common);
  const store = async (listed: GitEntry[], commit: string): Promise<ArtifactRef> => {
    const entries = await files.buildEntries(listed);
    return {
      digest: artifacts.putTree(mergeEntries(shared, entries), [baseCommit, [...changes.keys()], entries]),
      revision: `${branches.length > 0 ? `${branches.at(-1)}@` : ""}sha1:${commit}`,
      lastUpdateTime: "1970-01-01T00:00:00Z",
    };
  };
  const base = await store(own, baseCommit);
  const merged = await store([...own.filter(({ path }) => !changes.has(path)), ...written], headCommit);
  const changed = (await artifacts.changedPaths(base, merged))!.sort();
  const urls = remotes.sort((a, b) => Number(b.name === remote) - Number(a.name === remote))
    .map(({ url }) => removeCredentials(url));
  const owned = stack.move();
  return {
    ...comparison,
    root: git.root,
    artifacts,
    base,
    merged,
    changed,
    urls: [...new Set(urls)],
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Merges two lists of entries, which must both be sorted by path. */
function mergeEntries(many: readonly TreeEntry[], few: readonly TreeEntry[]): Tree {
  const entries: TreeEntry[] = [];
  let next = 0;
  for (const entry of few) {
    const end = partitionPoint(many, ({ path }) => compareBytes(path, entry.path) < 0);
    while (next < end) entries.push(many[next++]!);
    entries.push(entry);
  }
  return new Tree(entries.concat(many.slice(next)));
}

async function listMissingObjects(git: Checkout, commits: string[]): Promise<Set<string>> {
  const args = ["rev-list", "--objects", "--quiet", "--no-walk", "--missing=print", ...commits, "--"];
  return new Set((await git.list(args)).map((row) => row.slice(1)));
}
