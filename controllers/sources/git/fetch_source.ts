/** Resolves the ref of a GitRepository and stores the commit as an artifact if it changed. @module */
import type { Commit, GitRepositorySpec, Secret } from "../../../shared/api/mod.ts";
import { type ArtifactLimits, type ArtifactStore, defaultLimits } from "../../../shared/render/artifact/mod.ts";
import { type Address, parseAddress } from "./address.ts";
import { asFailure, type FailureReason, type FetchedArtifact, printable, SourceFailure } from "../common/mod.ts";
import type { CloneCache, StoredCommit } from "./clone_cache.ts";
import { type History, readHistory } from "./history.ts";
import { readCommit } from "./read_commit.ts";
import {
  readCommitChanges,
  readCommitFiles,
  type ReadOptions,
  type SubmoduleCheck,
  usesPartialClone,
} from "./read_files.ts";
import { formatRevision, parseRevision, refPatterns, type RefSpec, type ResolvedRef } from "./remote_refs.ts";
import {
  defaultFetchLimits,
  type FetchedCommit,
  type FetchLimits,
  type RemoteOptions,
  RemoteRepository,
} from "./repository.ts";
import { writePublicKeys } from "./signature/public_keys.ts";
import { verifySignatures } from "./signature/verify.ts";
import { compileGlobs, GlobError, type PathFilter } from "../../../shared/base/globs/mod.ts";

export type FetchSpec = Omit<GitRepositorySpec, "interval" | "timeout" | "suspend">;

export interface FetchContext extends Pick<RemoteOptions, "authorize"> {
  artifacts: ArtifactStore;
  /** Directory for temporary repositories. */
  workDir: string;
  allowFile: boolean;
  /** Whether the repository (`root`) or a submodule must be on a public HTTPS server. @default never */
  isPublicOnly?(address: Address, root: Address): boolean;
  checkSubmodule?: SubmoduleCheck | undefined;
  limits?: Partial<FetchLimits & ArtifactLimits>;
  /** Retains the clone for the next fetch of the same source. Sources never share a clone. */
  clone?: { cache: CloneCache; key: string } | undefined;
  /** Whether a new commit is likely, as after a webhook. A branch is then fetched without listing the refs first. */
  expectsChange?: boolean;
  memory?: PollMemory;
  /**
   * An artifact that was fetched with the same spec. When a plan fetches a change, such as a pull request, it takes the
   * unchanged files from this artifact instead of downloading them.
   */
  deployed?: FetchedArtifact | undefined;
}

/** What the polls of one source and spec learn for the next ones. */
export interface PollMemory {
  /** The revision whose content cannot be stored, which is not downloaded again. */
  rejected?: { revision: string; failure: SourceFailure };
  /** The default branch of a remote with many refs, and the number of polls that may still rely on it. */
  defaultBranch?: { name: string; polls: number } | undefined;
}

export interface Secrets {
  /** The credentials from `spec.secretRef`. */
  login?: Secret | undefined;
  /** The public keys from `spec.verify.secretRef`. */
  keys?: Secret | undefined;
}

export interface PreviousFetch {
  revision: string;
  digest: string;
  commit?: Commit | undefined;
  /** The `Ready` message that was reported for this revision. */
  message: string;
  /** Whether the revision was fetched under the current spec. */
  sameSpec: boolean;
  /** Whether the revision was verified with the current public keys. */
  sameKeys: boolean;
  /** Returns the hashes of this commit and of its recorded ancestors, newest first. @default only its own */
  listKnown?(): Promise<readonly string[]>;
}

/** A force push or moved tag, which is reported as a warning event. */
interface HistoryRewrite {
  reason: "TagMoved" | "ForcePushed";
  message: string;
}

/** The result of a fetch. An unchanged source keeps its previous digest. */
export interface FetchResult {
  revision: string;
  digest: string;
  commit?: Commit | undefined;
  /** The full ref that was fetched, or "" if the spec specifies a commit. */
  ref: string;
  /** The `Ready` message, which states the revision, its signers and any Git LFS pointers. */
  message: string;
  /** Paths of the Git LFS pointers. Empty if the previous artifact was reused. */
  pointers: string[];
  rewrite?: HistoryRewrite;
  /** How a new revision follows from the previous one. */
  history?: History;
}

const MAX_LISTED_POINTERS = 3;
const MANY_REFS = 500;
const POLLS_PER_FULL_LIST = 240;
/** The failures that a damaged or grown clone can cause, or that a fetch from scratch describes more precisely. */
const RETRIED_WITHOUT_CLONE: readonly FailureReason[] = ["FetchFailed", "NotFound", "RefNotFound", "TooLarge"];

/** Resolves `spec.ref` and fetches the commit if it changed. @throws SourceFailure, or the abort reason. */
export async function fetchSource(
  spec: FetchSpec,
  secrets: Secrets,
  previous: PreviousFetch | undefined,
  ctx: FetchContext,
  signal: AbortSignal,
): Promise<FetchResult> {
  const { clone, artifacts, memory = {} } = ctx;
  const current = previous?.sameSpec && await artifacts.has(previous.digest) ? previous : undefined;
  // The files of any other artifact may have been pruned, or selected by another spec.
  if (clone && clone.cache.peek(clone.key)?.digest !== current?.digest) clone.cache.delete(clone.key);
  const { remote, options } = await openRemote(spec, secrets, ctx, signal);
  const omit = usesPartialClone(options) ? "content" : undefined;
  let base: StoredCommit | undefined;
  let attempted: string | undefined;
  try {
    const { branch, commit: pinned } = spec.ref ?? {};
    let fetched: FetchedCommit;
    if (ctx.expectsChange && branch !== undefined) base = await clone?.cache.take(clone.key, remote);
    if (base) fetched = await remote.fetchBranch(branch!, omit);
    else {
      const resolved = await resolveRef(remote, spec.ref ?? {}, current?.revision, memory);
      attempted = formatRevision(resolved);
      if (memory.rejected?.revision === attempted) throw memory.rejected.failure;
      if (current?.revision === attempted) {
        // If the public keys changed, verify the commit again. Its files are already stored.
        if (!current.sameKeys) await verify(remote, await fetchCommitOnly(remote, resolved), spec, secrets);
        return { ...current, ref: resolved.ref, pointers: [] };
      }
      base = await clone?.cache.take(clone.key, remote);
      fetched = await remote.fetch(resolved, omit);
    }
    const revision = formatRevision(fetched);
    if (base && current?.revision === revision && current.sameKeys) {
      await clone?.cache.keep(clone.key, remote, { ...base, commit: fetched.commit, fetches: base.fetches + 1 });
      return { ...current, ref: fetched.ref, pointers: [] };
    }
    const signer = await verify(remote, fetched, spec, secrets);
    const storing = storeCommit(remote, fetched.commit, base, artifacts, options);
    // Reading a partial clone changes the repository, so no other command may run at the same time.
    if (omit) await storing;
    const steps = [storing, describeCommit(remote, fetched, previous, artifacts, options)] as const;
    // Every command must have exited before a failure deletes the repository.
    await Promise.allSettled(steps);
    const [stored, description] = await Promise.all(steps);
    if (pinned === undefined) await clone?.cache.keep(clone.key, remote, stored);
    const { digest, pointers } = stored;
    const message = `Fetched ${revision}${signer ? `, signed by ${signer}` : ""}${formatLfsPointers(pointers)}`;
    return { revision, digest, ref: fetched.ref, message, pointers, ...description };
  } catch (error) {
    const isFinal = error instanceof SourceFailure && !RETRIED_WITHOUT_CLONE.includes(error.reason);
    const failure = asFailure(error);
    if (
      attempted && (!base || isFinal) && failure instanceof SourceFailure &&
      ["TooLarge", "Unsupported"].includes(failure.reason)
    ) {
      memory.rejected = { revision: attempted, failure };
    }
    // An outage or an unsigned commit leaves the clone intact, and a large one is expensive to replace.
    if (base && isFinal && !signal.aborted) {
      await clone!.cache.keep(clone!.key, remote, { ...base, fetches: base.fetches + 1 });
    }
    if (!base || isFinal || signal.aborted) throw error;
  } finally {
    await remote.close();
  }
  // The clone was deleted with the remote, so this attempt starts from scratch.
  return await fetchSource(spec, secrets, previous, ctx, signal);
}

/** A server filters its list only for branches and tags. While the default branch is unchanged, it is therefore polled by name. */
async function resolveRef(
  remote: RemoteRepository,
  ref: RefSpec,
  current: string | undefined,
  memory: PollMemory,
): Promise<ResolvedRef> {
  if (refPatterns(ref)?.[0] !== "HEAD") return await remote.resolve(ref);
  const known = memory.defaultBranch;
  if (known && known.polls-- > 0) {
    const named = { branch: known.name };
    const listing = await remote.listRefs([named]);
    const resolved = await remote.resolve(named, listing).catch(() => undefined);
    if (resolved && formatRevision(resolved) === current) return resolved;
  }
  const { estimatedRefs, ...resolved } = await remote.resolveDefault();
  memory.defaultBranch = estimatedRefs >= MANY_REFS && resolved.ref !== "HEAD"
    ? { name: resolved.name, polls: POLLS_PER_FULL_LIST }
    : undefined;
  return resolved;
}

/** Stores the files of a commit as an artifact. With a `base`, it reads only those that differ. */
async function storeCommit(
  remote: RemoteRepository,
  commit: string,
  base: StoredCommit | undefined,
  artifacts: ArtifactStore,
  readOptions: ReadOptions,
): Promise<StoredCommit> {
  const pointers: string[] = [];
  const options = { ...readOptions, onPointer: (path: string) => void pointers.push(path) };
  const fetches = (base?.fetches ?? 0) + 1;
  const changes = base && await readCommitChanges(remote, base.commit, commit, options);
  if (!changes) {
    return { commit, digest: await artifacts.putEntries(readCommitFiles(remote, commit, options)), pointers, fetches };
  }
  const digest = await artifacts.putEntries(changes.written, { digest: base.digest, removed: changes.removed });
  const remaining = new Set(base.pointers).difference(new Set(changes.removed));
  return { commit, digest, pointers: [...remaining, ...pointers].sort(), fetches };
}

async function describeCommit(
  remote: RemoteRepository,
  fetched: FetchedCommit,
  previous: PreviousFetch | undefined,
  artifacts: ArtifactStore,
  options: ReadOptions,
): Promise<Pick<FetchResult, "commit" | "history" | "rewrite">> {
  const header = await readCommit(remote.git, fetched.commit);
  if (!previous) return { commit: header?.summary };
  const old = parseRevision(previous.revision);
  const listKnown = async (): Promise<readonly string[]> => await previous.listKnown?.() ?? [old.commit];
  const history = await readHistory({ remote, head: fetched, header, old, listKnown, artifacts, options });
  const rewrite = describeRewrite(fetched, old, history);
  return { commit: header?.summary, history, ...rewrite && { rewrite } };
}

/** Returns the remote, which the caller must close, and the options for reading its files. @throws SourceFailure */
export async function openRemote(
  spec: FetchSpec,
  secrets: Secrets,
  ctx: FetchContext,
  signal: AbortSignal,
): Promise<{ remote: RemoteRepository; options: ReadOptions }> {
  const include = pathFilter(spec.include, spec.exclude);
  const limits = { ...defaultFetchLimits, ...defaultLimits, ...ctx.limits };
  const address = parseAddress(spec.url, ctx);
  const isPublicOnly = (other: Address) => ctx.isPublicOnly?.(other, address) ?? false;
  const options = {
    workDir: ctx.workDir,
    secret: secrets.login,
    signal,
    limits,
    isPublicOnly,
    authorize: ctx.authorize,
  };
  const remote = await RemoteRepository.open({ ...options, address });
  return { remote, options: { ...options, spec, include, checkSubmodule: ctx.checkSubmodule } };
}

/** Fetches the resolved commit without its files. @throws SourceFailure if the ref has moved since it was resolved. */
async function fetchCommitOnly(remote: RemoteRepository, resolved: ResolvedRef): Promise<FetchedCommit> {
  const fetched = await remote.fetch(resolved, "files");
  if (fetched.commit === resolved.commit) return fetched;
  throw new SourceFailure(
    "FetchFailed",
    `Cannot fetch: ${resolved.name} moved while it was being verified; the fetch will be retried`,
  );
}

/** Verifies signatures and returns the signers, or undefined if `spec.verify` is unset. @throws SourceFailure */
export async function verify(
  remote: RemoteRepository,
  fetched: FetchedCommit,
  { verify }: Pick<GitRepositorySpec, "verify">,
  { keys }: Secrets,
): Promise<string | undefined> {
  if (!verify || !keys) return undefined;
  return await verifySignatures(verify, fetched, await writePublicKeys(keys, remote.git), remote.git);
}

/** Returns a message suffix that lists Git LFS pointers, or "" if there are none. */
export function formatLfsPointers(paths: readonly string[]): string {
  if (paths.length === 0) return "";
  const [subject, verb] = paths.length === 1
    ? ["1 file", "is a Git LFS pointer"]
    : [`${paths.length} files`, "are Git LFS pointers"];
  const named = paths.slice(0, MAX_LISTED_POINTERS).map((path) => `"${printable(path)}"`).join(", ");
  return `; ${subject} ${verb} whose content is not fetched: ${named}${
    paths.length > MAX_LISTED_POINTERS ? ", …" : ""
  }`;
}

function describeRewrite(
  fetched: ResolvedRef,
  old: { name: string; commit: string },
  { dropped }: History,
): HistoryRewrite | undefined {
  if (old.name !== fetched.name || old.commit === fetched.commit || fetched.ref === "") return undefined;
  const from = old.commit.slice(0, 12);
  const to = fetched.commit.slice(0, 12);
  if (fetched.ref.startsWith("refs/tags/")) {
    const message = `The tag ${fetched.name} was moved from ${from} to ${to}, which is treated as a new revision`;
    return { reason: "TagMoved", message };
  }
  if (!dropped) return undefined;
  const subject = fetched.ref.startsWith("refs/heads/") ? "branch" : "ref";
  const message =
    `The ${subject} ${fetched.name} was force-pushed to ${to}; the previous commit ${from} is no longer in its history`;
  return { reason: "ForcePushed", message };
}

/** @throws SourceFailure (InvalidPattern) */
export function pathFilter(include?: readonly string[], exclude?: readonly string[]): PathFilter {
  try {
    return compileGlobs("spec", include, exclude);
  } catch (error) {
    throw error instanceof GlobError ? new SourceFailure("InvalidPattern", error.message) : error;
  }
}
