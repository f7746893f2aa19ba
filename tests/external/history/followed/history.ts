/** The commits of a clone, served from loopback with only their addresses changed. @module */
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { startGitHttp } from "../../../support/sources/git_http.ts";
import { TestRepository } from "../../../support/sources/repository.ts";
import { type Adaptation, adaptCommits } from "../generated/adapt.ts";
import { type Commit, readCommits, runGit, writeCommits } from "../generated/commits.ts";

export interface HistoryOptions extends Pick<Adaptation, "overlay" | "replacements"> {
  /** A local clone. It is only read. */
  folder: string;
  /** The last commit. */
  ref: string;
  commits: number;
  /** Only commits that change these count. The others arrive with the next one that does. */
  paths: readonly string[];
}

export interface Step {
  title: string;
  /** The hash of the served commit. */
  sha: string;
  /** The files that have changed since the previous step. */
  paths: string[];
  /** The commits that arrive with it, ending with its own. */
  commits: (Commit & { sha: string })[];
}

const REMOTE_ADDRESS = /\brepoURL"?:? +["']?((?:https|oci):\/\/[^\s"']+)/g;
const TYPE =
  /^apiVersion: *["']?([\w./-]+)["']?\nkind: *["']?(\w+)|^kind: *["']?(\w+)["']?\napiVersion: *["']?([\w./-]+)/gm;

/** Returns the commit to start at, and then each commit that counts, with those that arrive with it. */
export function readGroups({ folder, ref, commits: count, paths }: HistoryOptions): Commit[][] {
  const counted = listHashes(folder, `--max-count=${count}`, ref, "--", ...paths);
  if (counted.length === 0) throw new Error(`No commit up to ${ref} changes ${paths}. Check --path`);
  const hashes = listHashes(folder, counted[0]!, "--");
  const range = hashes.slice(0, hashes.indexOf(counted.at(-1)!) + 2).reverse();
  const commits = readCommits(folder, counted[0]!, range.length - 1);
  const ends = [...range.keys()].filter((index) => index === 0 || counted.includes(range[index]!));
  return ends.map((end, position) => commits.slice((ends[position - 1] ?? -1) + 1, end + 1));
}

/** Returns first-parent commits, newest first. */
export function listHashes(folder: string, ...args: string[]): string[] {
  return runGit(folder, ["rev-list", "--first-parent", ...args]).toString().split("\n").filter(Boolean);
}

export class ServedHistory {
  private constructor(
    private readonly repository: TestRepository,
    readonly url: string,
    private readonly commits: readonly Commit[],
    /** The first one is the commit to start at. */
    readonly steps: readonly Step[],
  ) {}

  /**
   * @param groups the commits of each step
   * @param address how the repository's files refer to it. Every other `repoURL` gets an address that answers 404
   */
  static async start(
    stack: AsyncDisposableStack,
    groups: readonly Commit[][],
    options: HistoryOptions,
    address: string,
  ): Promise<ServedHistory> {
    const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
    const server = stack.adopt(await startGitHttp(dir), (server) => server.close());
    const repository = await TestRepository.create(dir);
    const url = `${server.url}/${repository.name}`;
    const commits = adaptCommits(groups.flat(), { ...options, root: "." });
    replaceAddresses(commits, address, url, `${server.url}/unavailable`);
    const served = writeCommits(repository.folder, commits);
    let end = 0;
    const steps = groups.map(({ length }): Step => {
      end += length;
      const own = commits.slice(end - length, end);
      return {
        title: own.at(-1)!.title,
        sha: served[end - 1]!,
        paths: own.flatMap(({ changes }) => [...changes.keys()]),
        commits: own.map((commit, index) => ({ ...commit, sha: served[end - length + index]! })),
      };
    });
    return new ServedHistory(repository, url, commits, steps);
  }

  /** Returns the kinds that the manifests and templates of any commit name. */
  listTypes(): { apiVersion: string; kind: string }[] {
    const texts = this.commits.flatMap(({ changes }) => [...changes.values()]).map((file) =>
      file?.data.toString() ?? ""
    );
    const types = texts.flatMap((text) => [...text.matchAll(TYPE)])
      .map((match) => ({ apiVersion: (match[1] ?? match[4])!, kind: (match[2] ?? match[3])! }));
    return [...new Map(types.map((type) => [JSON.stringify(type), type])).values()];
  }

  async moveBranch(branch: string, { sha }: Step): Promise<void> {
    await this.repository.git("update-ref", join("refs/heads", branch), sha);
  }
}

/** Templates and their data can repeat an address, so it is replaced in all files. */
function replaceAddresses(commits: readonly Commit[], address: string, url: string, unavailable: string): void {
  const files = commits.flatMap(({ changes }) => [...changes.values()]).filter((file) => file !== undefined);
  // Latin-1 keeps the bytes of any file.
  const texts = files.map(({ data }) => data.toString("latin1"));
  const remotes = new Set(texts.flatMap((text) => [...text.matchAll(REMOTE_ADDRESS)].map((match) => match[1]!)));
  for (const [index, file] of files.entries()) {
    let text = texts[index]!.replaceAll(address, url);
    for (const remote of remotes) text = text.replaceAll(remote, remote.replace(/^\w+:\//, unavailable));
    file.data = Buffer.from(text, "latin1");
  }
}
