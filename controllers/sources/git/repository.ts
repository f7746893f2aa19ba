/** Fetches from a Git remote into a temporary bare repository. @module */
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import type { Secret } from "../../../shared/api/mod.ts";
import { type Environment, formatByteLimit, parseRetryAfter, type PolicyProxy } from "../../../shared/base/net/mod.ts";
import type { Address } from "./address.ts";
import { writeConfig, writeUserConfig } from "./credentials.ts";
import { connectionFailure, getHostLimit, reportProgress, SecretValues, SourceFailure } from "../common/mod.ts";
import { classifyGitError, isGitError, webPageFailure } from "./failure.ts";
import { pinSshAddress, startGitProxy } from "./host_limit.ts";
import { findGitProxy, networkEnvironment } from "./network.ts";
import { type GitOptions, type GitResult, runGit } from "./process.ts";
import { resolvePublicAddress } from "./public_address.ts";
import { pickRef, refPatterns, type RefSpec, type ResolvedRef } from "./remote_refs.ts";

export interface FetchLimits {
  /** Maximum size of the remote's ref list. @default 32 MiB */
  refBytes: number;
  /** Maximum size of the downloaded objects. @default 2 GiB */
  packBytes: number;
  /** Maximum memory of one git command with its helpers. @default 512 MiB */
  memoryBytes: number;
  /** Interval for checking the pack size during a fetch. @default 250 */
  watchMs: number;
}

export const defaultFetchLimits: FetchLimits = {
  refBytes: 32 * 2 ** 20,
  packBytes: 2 * 2 ** 30,
  memoryBytes: 512 * 2 ** 20,
  watchMs: 250,
};

export interface RemoteAccess {
  /** The address to contact, which may be the target of a redirect. */
  address: Address;
  forbidsRedirects: boolean;
  /**
   * The environment of the user who runs Convoy. If set, git gets its credentials from it and from the user's Git
   * configuration instead of a Secret.
   */
  userEnv?: Environment;
}

/**
 * Returns the address and settings with which to contact a repository or a submodule.
 * @throws SourceFailure if it must not be contacted
 */
export type AuthorizeRemote = (address: Address, signal: AbortSignal) => Promise<RemoteAccess>;

export interface RemoteOptions {
  /** Parent directory of the temporary repositories. */
  workDir: string;
  address: Address;
  secret: Secret | undefined;
  signal: AbortSignal;
  limits: FetchLimits;
  /** Whether an address must be on a public HTTPS server, also after redirects. @default never */
  isPublicOnly?(address: Address): boolean;
  /** Replaces `isPublicOnly`. */
  authorize?: AuthorizeRemote | undefined;
  /** Variables that select proxies and trust roots. @default the process's environment */
  env?: Environment;
}

export interface FetchedCommit extends ResolvedRef {
  /** The object that the ref points to: the commit or an annotated tag. */
  target: string;
}

/** The prefix of the local refs that receive the fetched commits. */
const TARGET = "refs/convoy/target";
const FILTERS = { content: "--filter=blob:none", files: "--filter=tree:0" };

/** A Git remote with a temporary directory. The caller must call {@link close} to delete the credentials in it. */
export class RemoteRepository {
  readonly #git: GitOptions;
  readonly #initialized = new Set<string>();
  #bytes = 0;
  #proxy: PolicyProxy | undefined;
  #lastFetch: { commits: FetchedCommit[]; depth: number; isPartial: boolean } | undefined;

  private constructor(private readonly folder: string, private readonly options: RemoteOptions) {
    const { address, limits, signal } = options;
    const protocols = address.protocol.startsWith("http") ? "https:http" : "ext";
    this.#git = {
      cwd: folder,
      config: join(folder, "gitconfig"),
      protocols,
      signal,
      host: address.host,
      memoryBytes: limits.memoryBytes,
    };
  }

  /** Creates the temporary directory and git configuration. @throws SourceFailure if the Secret is invalid. */
  static async open(options: RemoteOptions): Promise<RemoteRepository> {
    const access = await options.authorize?.(options.address, options.signal) ?? await limitToPublic(options);
    options = { ...options, address: access.address };
    await mkdir(options.workDir, { recursive: true, mode: 0o700 });
    const folder = await mkdtemp(join(options.workDir, `${Deno.pid}-`));
    try {
      const remote = new RemoteRepository(folder, options);
      const git = remote.#git;
      if (access.userEnv) {
        await writeUserConfig(git, access.address, access.userEnv, access.forbidsRedirects);
        return remote;
      }
      const hosts = getHostLimit();
      const secret = new SecretValues(options.secret);
      const address = hosts && options.address.protocol === "ssh"
        ? await pinSshAddress(hosts, options.address, secret.get("known_hosts") ?? "", git)
        : options.address;
      await writeConfig(git, address, options.secret, access.forbidsRedirects);
      if (address.protocol.startsWith("http")) {
        git.env = await networkEnvironment(git, new URL(address.url), secret, options.env ?? process.env);
        if (hosts) ({ proxy: remote.#proxy, env: git.env } = await startGitProxy(hosts, address, git.env));
      }
      return remote;
    } catch (error) {
      await rm(folder, { recursive: true, force: true });
      throw error;
    }
  }

  /** Deletes the temporary directory, including the credential files. */
  async close(): Promise<void> {
    this.#proxy?.close();
    await rm(this.folder, { recursive: true, force: true, maxRetries: 3 });
  }

  /** Options for running further git commands in the fetched repository. */
  get git(): GitOptions {
    return this.#optionsFor("repo");
  }

  get address(): Address {
    return this.options.address;
  }

  /** The size of the repository's objects after the last fetch. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the last fetch omitted file contents. If so, call {@link fetchFiles} before reading a file. */
  get isPartial(): boolean {
    return this.#lastFetch?.isPartial ?? false;
  }

  /** Whether the fetched history includes a commit. */
  async hasCommit(commit: string): Promise<boolean> {
    return (await this.#resolveObjectIds([`${commit}^{commit}`]))[0] === commit;
  }

  /** Moves the repository of an earlier fetch here, so that the server omits the objects in it. */
  async adopt(folder: string): Promise<void> {
    await rename(folder, this.git.cwd);
    this.#initialized.add("repo");
  }

  #optionsFor(name: string): GitOptions {
    return { ...this.#git, cwd: join(this.folder, name), isRepository: true };
  }

  /** Returns the output of `git ls-remote` for the refs. Commit hashes need no request. @throws SourceFailure */
  async listRefs(refs: readonly RefSpec[]): Promise<string> {
    const patterns = refs.flatMap((ref) => refPatterns(ref) ?? []);
    return patterns.length === 0 ? "" : await this.#list(patterns);
  }

  async #list(patterns: readonly string[]): Promise<string> {
    // Git applies the patterns itself. Only these flags keep the server from sending the refs of all pull requests.
    const kinds = new Set(patterns.map((pattern) => /^refs\/(heads|tags)\//.exec(pattern)?.[1]));
    const filters = kinds.has(undefined) ? [] : [...kinds].map((kind) => `--${kind}`);
    const args = ["ls-remote", "--symref", ...filters, "--", "origin", ...patterns];
    const result = await runGit(args, this.#git, this.options.limits.refBytes);
    this.#throwIfFailed(result);
    // Git reads a web page without tabs as an empty list of refs.
    if (result.stdout.length === 0 && isHtml(result.headers)) throw webPageFailure("RefNotFound", this.address.host);
    return result.stdout.toString("utf8");
  }

  /** Resolves a ref to its current commit. @param listing a result of {@link listRefs} @throws SourceFailure */
  async resolve(ref: RefSpec, listing?: string): Promise<ResolvedRef> {
    const candidates = pickRef(ref, listing ?? await this.listRefs([ref]));
    const commits = new Set(candidates.map((c) => c.commit));
    if (commits.size === 1) return candidates[0]!;
    return await this.#selectNewest(candidates);
  }

  /** Resolves the default branch, for which the server sends all refs. Every hundredth number serves to estimate their count. */
  async resolveDefault(): Promise<ResolvedRef & { estimatedRefs: number }> {
    const listing = await this.#list(["HEAD", "*00", "*00/*"]);
    return { ...await this.resolve({}, listing), estimatedRefs: 100 * (listing.match(/00(\/.*)?$/gm)?.length ?? 0) };
  }

  /** Selects the tag with the newest commit. On equal commit times, the last candidate wins. */
  async #selectNewest(candidates: ResolvedRef[]): Promise<ResolvedRef> {
    // Use a separate repository, because git would not later fetch the files of commits that it already has.
    const git = await this.#init("candidates", candidates[0]!.commit);
    const specs = candidates.map((c, i) => `${c.ref}:refs/convoy/candidate${i}`);
    this.#throwIfFailed(await this.#fetch(git, ["--depth=1", "--filter=tree:0"], specs));
    const times = await Promise.all(candidates.map(async (_, i) => {
      const args = ["log", "-1", "--format=%ct", `refs/convoy/candidate${i}`, "--"];
      return Number((await runGit(args, git)).stdout.toString("utf8"));
    }));
    return candidates[times.reduce((best, time, i) => time >= times[best]! ? i : best, 0)]!;
  }

  /**
   * Fetches one commit without history. The result differs from `resolved` if the ref has moved in the meantime.
   * @param omit "content" skips blobs, which {@link fetchFiles} can download later. "files" also skips trees.
   * @throws SourceFailure
   */
  async fetch(resolved: ResolvedRef, omit?: "content" | "files"): Promise<FetchedCommit> {
    return (await this.fetchHistory([resolved], 1, omit))[0]!;
  }

  /** Like {@link fetch}, for a branch that was not resolved. It requires an adopted repository. */
  async fetchBranch(name: string, omit?: "content"): Promise<FetchedCommit> {
    const fetched = await this.fetch({ name, ref: `refs/heads/${name}`, commit: "" }, omit);
    // If the branch is missing, git also accepts other refs, such as a tag that is named "refs/heads/NAME".
    const [, , source] = (await readFile(join(this.git.cwd, "FETCH_HEAD"), "utf8")).split("\t");
    if (source?.startsWith(`branch '${name}' of `)) return fetched;
    throw new SourceFailure("RefNotFound", `Cannot fetch: the remote does not have the branch "${name}"`);
  }

  /** Like {@link fetch}, for the last `depth` commits of several refs. Another call can increase the depth. */
  async fetchHistory(refs: ResolvedRef[], depth: number, omit?: "content" | "files"): Promise<FetchedCommit[]> {
    await this.#init("repo", refs[0]!.commit);
    const filter = omit ? [FILTERS[omit]] : [];
    const specs = refs.map(({ ref, commit }, i) => `${ref || commit}:${TARGET}${i}`);
    let result = await this.#fetch(this.git, [`--depth=${depth}`, ...filter], specs);
    if (result.code !== 0 && refs.some(({ ref }) => ref === "") && isGitError(result.stderr, "FetchByIdDenied")) {
      // The server does not allow fetching a commit by hash, so fetch all branches and tags to find it.
      const all = ["refs/heads/*:refs/convoy/heads/*", "refs/tags/*:refs/convoy/tags/*"];
      result = await this.#fetch(this.git, [], [...all, ...specs.filter((_, i) => refs[i]!.ref !== "")]);
      for (const [i, { ref, commit }] of refs.entries()) {
        if (result.code === 0 && ref === "") await runGit(["update-ref", `${TARGET}${i}`, commit], this.git);
      }
    }
    this.#throwIfFailed(result);
    if (omit) await this.#disableLazyFetch();
    const commits: FetchedCommit[] = [];
    for (const [i, resolved] of refs.entries()) commits.push(await this.#readFetched(resolved, `${TARGET}${i}`));
    this.#lastFetch = { commits, depth, isPartial: omit !== undefined };
    return commits;
  }

  async #readFetched(resolved: ResolvedRef, localRef: string): Promise<FetchedCommit> {
    const [commit, target] = await this.#resolveObjectIds([`${localRef}^{commit}`, localRef]);
    if (!commit || !target || (resolved.ref === "" && commit !== resolved.commit)) {
      const subject = resolved.ref
        ? `"${resolved.name}" does not point to a commit`
        : `the commit ${resolved.commit} was not found`;
      throw new SourceFailure("RefNotFound", `Cannot fetch: ${subject}; correct spec.ref`);
    }
    return { ...resolved, commit, target };
  }

  /** Downloads the blobs with these object IDs, unless they are already present. */
  async fetchFiles(blobs: readonly string[]): Promise<void> {
    const result = await this.#fetchMissing(this.git, blobs);
    if (!result) return;
    if (!isGitError(result.stderr, "FetchByIdDenied")) this.#throwIfFailed(result);
    else {
      // The server supports filters but not fetching blobs by ID, so fetch the complete commit instead.
      const { commits, depth } = this.#lastFetch!;
      await rm(this.git.cwd, { recursive: true, force: true });
      this.#initialized.delete("repo");
      await this.fetchHistory(commits.map(({ commit }) => ({ name: "", ref: "", commit })), depth);
    }
    await this.#disableLazyFetch();
  }

  /** Like {@link fetchFiles}, into a repository of {@link deepen}. @throws SourceFailure */
  async fetchEarlierFiles(git: GitOptions, blobs: readonly string[]): Promise<void> {
    const result = await this.#fetchMissing(git, blobs);
    if (!result) return;
    this.#throwIfFailed(result);
    await this.#disableLazyFetch(git);
  }

  /** Returns undefined if no blob is missing. */
  async #fetchMissing(git: GitOptions, blobs: readonly string[]): Promise<GitResult | undefined> {
    const names = blobs.map((id) => `${id}\n`).join("");
    const present = await runGit(["cat-file", "--batch-check", "--buffer"], git, blobs.length * 128, names);
    const missing = present.stdout.toString("latin1").split("\n").filter((line) => line.endsWith(" missing"))
      .map((line) => `${line.split(" ")[0]}\n`);
    if (missing.length === 0) return undefined;
    // Git uses the same command to fetch the missing objects of a partial clone.
    return await this.#fetch(git, ["--filter=blob:none", "--stdin"], [], missing.join(""));
  }

  /** Removes the partial clone settings. Otherwise git would request each missing object separately. */
  async #disableLazyFetch(git: GitOptions = this.git): Promise<void> {
    await runGit(["config", "--local", "--remove-section", "remote.origin"], git);
  }

  /** Uses one command, because starting a process blocks this one for longer than git runs. */
  async #resolveObjectIds(names: readonly string[]): Promise<(string | undefined)[]> {
    const input = names.map((name) => `${name}\n`).join("");
    const { stdout } = await runGit(["cat-file", "--batch-check=%(objectname)"], this.git, undefined, input);
    return stdout.toString("latin1").split("\n").map((line) => /^[0-9a-f]+$/.test(line) ? line : undefined);
  }

  /** Downloads more of the history for each depth. `omit` is that of {@link fetch}. It stops if a fetch fails. */
  async *deepen(
    resolved: ResolvedRef,
    depths: readonly number[],
    omit: "content" | "files",
  ): AsyncGenerator<GitOptions> {
    const git = await this.#borrow(`history-without-${omit}`, resolved);
    for (const depth of depths) {
      const flags = [`--deepen=${depth}`, FILTERS[omit]];
      if ((await this.#fetch(git, flags, [`${resolved.ref}:refs/convoy/history`])).code !== 0) return;
      await this.#disableLazyFetch(git);
      yield git;
      if (!isShallow(git)) return;
    }
  }

  /** Incomplete commits must stay out of the fetched repository, which may be used again. This one borrows from it. */
  async #borrow(name: string, { commit }: ResolvedRef): Promise<GitOptions> {
    const git = await this.#init(name, commit);
    await writeFile(join(git.cwd, "objects/info/alternates"), "../../repo/objects\n");
    if (isShallow(this.git)) await writeFile(join(git.cwd, "shallow"), `${commit}\n`);
    return git;
  }

  async #init(name: string, commit: string): Promise<GitOptions> {
    if (this.#initialized.has(name)) return this.#optionsFor(name);
    const format = commit.length === 64 ? "sha256" : "sha1";
    const result = await runGit(
      ["init", "--quiet", "--bare", "--template=", `--object-format=${format}`, name],
      this.#git,
    );
    if (result.code !== 0) {
      throw new SourceFailure(
        "FetchFailed",
        "Cannot fetch: git failed to create a repository in the data directory; check its free space and permissions",
      );
    }
    this.#initialized.add(name);
    return this.#optionsFor(name);
  }

  /** Runs `git fetch` and aborts it if the downloaded objects exceed the size limit. */
  async #fetch(repository: GitOptions, flags: string[], specs: string[], input?: string): Promise<GitResult> {
    const tooLarge = new AbortController();
    const git = { ...repository, signal: AbortSignal.any([repository.signal, tooLarge.signal]) };
    const measure = (): Promise<number> => directorySize(join(git.cwd, "objects"));
    const { packBytes } = this.options.limits;
    let measured: number | undefined;
    let checking: Promise<void> | undefined;
    const watch = setInterval(() => {
      checking ??= measure().then((bytes) => {
        if (bytes > packBytes) tooLarge.abort();
        reportProgress(bytes - (measured ?? bytes));
        measured = bytes;
        checking = undefined;
      });
    }, this.options.limits.watchMs);
    try {
      const fixed = [
        "--quiet",
        "--no-tags",
        "--no-auto-maintenance",
        "--no-recurse-submodules",
        "--force",
      ];
      // Partial fetches require a named remote, so the URL is configured as "origin". Like git's own lazy fetch, a
      // fetch by object ID disables negotiation, which would look up the objects' history.
      const configArgs = input === undefined ? [] : ["-c", "fetch.negotiationAlgorithm=noop"];
      const run = (flags: string[]) =>
        runGit([...configArgs, "fetch", ...fixed, ...flags, "--", "origin", ...specs], git, undefined, input);
      let result = await run(flags);
      // A static file server can send only the complete history.
      if (isGitError(result.stderr, "ShallowUnsupported")) {
        result = await run(flags.filter((flag) => !/^--(depth|deepen)=/.test(flag)));
      }
      const bytes = await measure();
      if (bytes > packBytes) throw this.#tooLarge();
      if (git.cwd === this.git.cwd) this.#bytes = bytes;
      return result;
    } catch (error) {
      if (tooLarge.signal.aborted && !this.options.signal.aborted) throw this.#tooLarge();
      throw error;
    } finally {
      clearInterval(watch);
    }
  }

  #tooLarge(): SourceFailure {
    const { address, limits } = this.options;
    const detail = `the repository on ${address.host} has more than ${formatByteLimit(limits.packBytes)}`;
    return new SourceFailure("TooLarge", `Cannot fetch: ${detail}; move the manifests to a smaller repository`);
  }

  #throwIfFailed({ code, stderr, headers }: GitResult): void {
    const failure = this.#proxy?.takeFailure();
    if (code === 0) return;
    if (failure) throw connectionFailure(failure.error, failure.host);
    const { host, url } = this.address;
    if (isHtml(headers) && isGitError(stderr, "NotARepository")) throw webPageFailure("NotFound", host);
    const retryAfterMs = parseRetryAfter((name) => headers.get(name), Date.now());
    throw classifyGitError(stderr, host, retryAfterMs, findGitProxy(url, this.#git.env));
  }
}

async function limitToPublic({ address, isPublicOnly, signal }: RemoteOptions): Promise<RemoteAccess> {
  if (!isPublicOnly?.(address)) return { address, forbidsRedirects: false };
  return { address: await resolvePublicAddress(address, signal), forbidsRedirects: true };
}

/** Whether the repository lacks the oldest part of the history. */
export function isShallow({ cwd }: GitOptions): boolean {
  return existsSync(join(cwd, "shallow"));
}

function isHtml(headers: GitResult["headers"]): boolean {
  return /^text\/html/i.test(headers.get("content-type") ?? "");
}

async function directorySize(folder: string): Promise<number> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  const files = entries.filter((entry) => !entry.isDirectory());
  const sizes = await Promise.all(files.map(({ name }) => stat(join(folder, name)).then(({ size }) => size, () => 0)));
  for (const entry of entries) if (entry.isDirectory()) sizes.push(await directorySize(join(folder, entry.name)));
  return sizes.reduce((sum, size) => sum + size, 0);
}
