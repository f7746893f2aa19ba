/** The recent commits of a GitRepository, including those between the heads that it has fetched. @module */
import { hash } from "node:crypto";
import {
  type Commit,
  GIT_REPOSITORIES,
  type GitRepository,
  matchesRevision,
  MIN_HASH_LENGTH,
  parseCommit,
} from "../../api/mod.ts";
import { ignoreForbidden, ignoreNotFound, type KubeClient, type Unstructured } from "../../kube/client/mod.ts";
import { putRender, tryGetRender } from "../../render/pipeline/mod.ts";
import { summarizePaths } from "./changed_paths.ts";

export const MAX_COMMITS = 1_000;
/** Limits the paths of one commit, in characters. */
const MAX_PATHS_LENGTH = 4_096;
/** Only this many commits keep the digests of artifacts, which are pruned within minutes anyway. */
const COMMITS_WITH_ARTIFACTS = 50;
/** The start of a hash, or of a tag that looks like one. */
const HASH_START = new RegExp(`^v?([0-9a-f]{${MIN_HASH_LENGTH}})`, "i");

export interface BranchCommit {
  revision: string;
  commit?: Commit | undefined;
  /** What differs from the commit before it. A path includes everything below it, and "." is the root. */
  paths: readonly string[];
  /** Digests of the files that it changes, before and after. A revert has them in the opposite order. */
  digests?: readonly [before: string, after: string] | undefined;
  /** Prefixes of the commits that its message says it reverts. */
  reverts?: readonly string[] | undefined;
  /** For a merge, the number of the parent that is on the branch. */
  mainline?: number | undefined;
  /** For a merge, prefixes of the other parents. */
  merged?: readonly string[] | undefined;
  /** When it became known. It is empty if that was not recorded. */
  fetchedAt: string;
  /** Whether it was fetched as the newest commit. Only those are deployed. */
  isHead?: boolean | undefined;
  /** Whether a force push or a reset has removed it from the branch. If it returns, it gets another entry. */
  isDropped?: boolean | undefined;
  /** For the first commit after a force push or a reset, the number of entries between it and the one that it follows. */
  skips?: number | undefined;
  /** Whether it is unknown if this head contains the previous one, as for another tag or another branch. */
  isUnlinked?: boolean | undefined;
  /** For a recent head, the digest of its artifact. */
  artifact?: string | undefined;
  /** For a recent head, the digest of the artifact that leads back to the commits that were fetched with it. */
  earlierFiles?: string | undefined;
}

/** Commits are addressed by their age, which is 0 for the newest. */
export class Branch {
  readonly #ages = new Map<string | undefined, number>();
  /** The ages by the first digits of the hash, and of the name. */
  #agesByStart: Map<string, number[]> | undefined;

  /** @param commits newest first */
  constructor(readonly repository: GitRepository, readonly commits: readonly BranchCommit[]) {
    // A branch that was reset has had a commit twice.
    commits.forEach(({ revision }, age) => this.#ages.getOrInsert(parseCommit(revision) ?? revision, age));
  }

  /** @param revision a full revision, a hash or its prefix */
  findAge(revision: string | undefined): number | undefined {
    if (!revision) return undefined;
    const id = parseCommit(revision) ?? revision;
    if (/^([0-9a-f]{40}|[0-9a-f]{64})$/.test(id)) return this.#ages.get(id);
    const start = findHashStart(id);
    const ages = start ? (this.#agesByStart ??= this.#indexStarts()).get(start) ?? [] : this.commits.keys();
    return ages.find((age) => matchesRevision(this.commits[age]!.revision, revision));
  }

  #indexStarts(): Map<string, number[]> {
    const index = new Map<string, number[]>();
    for (const [age, { revision }] of this.commits.entries()) {
      for (const start of [parseCommit(revision) ?? "", revision].map(findHashStart)) {
        if (start) index.getOrInsert(start, []).push(age);
      }
    }
    return index;
  }

  /** Returns this age and those of the earlier commits, without those that had been dropped by then. */
  listAncestors(age: number): number[] {
    const ages: number[] = [];
    for (; age < this.commits.length; age += 1 + (this.commits[age]!.skips ?? 0)) ages.push(age);
    return ages;
  }

  /** Returns the ages of the commits that were fetched together with this one, starting with their head. */
  listFetch(age: number): number[] {
    while (age > 0 && !this.commits[age]!.isHead) age--;
    const ages = [age];
    while (++age < this.commits.length && !this.commits[age]!.isHead) ages.push(age);
    return ages;
  }

  /** Returns the ages of the commits after `since`, up to `until`. They include the oldest if `since` is unknown. */
  listSince(since: string | undefined, until = 0): number[] {
    return this.commits.keys().take(this.findAge(since) ?? Infinity).drop(until).toArray();
  }

  /** Returns the commit's paths that overlap these. The commit before the oldest is unknown, so that one changes all. */
  listChanged(age: number, paths: readonly string[]): string[] {
    const own = age >= this.commits.length - 1 ? ["."] : this.commits[age]!.paths;
    return own.filter((changed) => paths.some((path) => containsPath(path, changed) || containsPath(changed, path)));
  }

  /** Returns the age of the commit that has reverted this one, unless another one up to `until` has undone that. */
  findRevert(age: number, until: number): number | undefined {
    let last = age;
    let isReverted = false;
    for (const later of this.listAncestors(until).filter((one) => one < age).reverse()) {
      if (!undoes(this.commits[later]!, this.commits[last]!)) continue;
      last = later;
      isReverted = !isReverted;
    }
    return isReverted ? last : undefined;
  }

  touches(age: number, paths: readonly string[]): boolean {
    return this.listChanged(age, paths).length > 0;
  }
}

function findHashStart(text: string): string | undefined {
  return HASH_START.exec(text)?.[1]?.toLowerCase();
}

function undoes({ digests, reverts = [] }: BranchCommit, earlier: BranchCommit): boolean {
  return (digests !== undefined && digests[1] === earlier.digests?.[0]) ||
    reverts.some((id) => matchesRevision(earlier.revision, id));
}

/** A file of a commit, with IDs of its content. */
export interface FileChange {
  path: string;
  before: string;
  after: string;
}

export function summarizeFiles(files: readonly FileChange[]): Pick<BranchCommit, "paths" | "digests"> {
  const digest = (side: "before" | "after"): string =>
    hash("sha256", files.map((file) => `${file.path}\0${file[side]}`).sort().join("\0")).slice(0, 12);
  const digests = [digest("before"), digest("after")] as const;
  // Otherwise, each commit that changes no content would revert the last such commit.
  return { paths: files.map(({ path }) => path), ...digests[0] !== digests[1] && { digests } };
}

export function containsPath(outer: string, inner: string): boolean {
  return outer === "." || outer === inner || (inner[outer.length] === "/" && inner.startsWith(outer));
}

const branches = new WeakMap<GitRepository, Branch>();

/** Without the stored commits, or the permission to read Renders, the branch has only the heads in the status. */
export async function loadBranch(client: KubeClient, repository: GitRepository): Promise<Branch> {
  const known = branches.get(repository);
  if (known) return known;
  const stored = await ignoreForbidden(loadCommits(client, repository));
  const branch = new Branch(repository, addHeads(repository, stored ?? []));
  if (stored) branches.set(repository, branch);
  return branch;
}

async function loadCommits(client: KubeClient, { metadata, status }: GitRepository): Promise<readonly BranchCommit[]> {
  if (!status?.commitsRef) return [];
  const render = await tryGetRender(client, metadata, status.commitsRef);
  if (render) return render.objects as unknown as BranchCommit[];
  // A later fetch has replaced the list.
  const live = await ignoreNotFound(client.get<GitRepository>(GIT_REPOSITORIES, metadata));
  const later = live && live.status?.commitsRef !== status.commitsRef ? await loadCommits(client, live) : [];
  const start = later.findIndex(({ revision }) => revision === status.artifact?.revision);
  return start < 0 ? [] : later.slice(start);
}

/** Adds the heads that were fetched after the stored commits. */
function addHeads({ status }: GitRepository, stored: readonly BranchCommit[]): readonly BranchCommit[] {
  const { artifact, changes = [] } = status ?? {};
  const heads = (artifact ? [artifact, ...changes] : []).map(({ revision, digest }, age): BranchCommit => ({
    revision,
    ...age === 0 && artifact!.commit && { commit: artifact!.commit },
    paths: changes[age]?.paths ?? ["."],
    fetchedAt: changes[age]?.replacedAt ?? (age === 0 ? artifact!.lastUpdateTime : ""),
    isHead: true,
    ...digest && { artifact: digest },
  }));
  const end = heads.findIndex(({ revision }) => revision === stored[0]?.revision);
  return [...end < 0 ? heads : heads.slice(0, end), ...stored];
}

/**
 * Stores the branch with further commits, newest first, and returns the value for `status.commitsRef`.
 * @param dropped the ages of the commits that have left the branch
 */
export async function storeBranch(
  client: KubeClient,
  branch: Branch,
  added: readonly BranchCommit[],
  dropped: ReadonlySet<number> = new Set(),
): Promise<string> {
  const earlier = branch.commits.map((one, age) => dropped.has(age) ? { ...one, isDropped: true } : one);
  const limited = added.map((one) => ({ ...one, paths: summarizePaths(one.paths, MAX_PATHS_LENGTH) }));
  const commits = [...limited, ...earlier].slice(0, MAX_COMMITS + 1).map((one, age) => {
    const { artifact: _artifact, earlierFiles: _earlierFiles, ...lasting } = one;
    return age < COMMITS_WITH_ARTIFACTS ? one : lasting;
  });
  const owner = { kind: GIT_REPOSITORIES.kind, metadata: branch.repository.metadata };
  return (await putRender(client, owner, commits[0]!.revision, commits as unknown as Unstructured[])).renderRef;
}
