/** Stores the files of a GitRepository before and after a change as two artifacts. @module */
import type { Commit, Plan } from "../../../../shared/api/mod.ts";
import { isCommit } from "../../../../shared/render/pipeline/mod.ts";
import { type FetchedArtifact, printable, SourceFailure } from "../../common/mod.ts";
import { toApiHost } from "../../registry/mod.ts";
import { type FetchContext, type FetchSpec, openRemote, type Secrets, verify } from "../fetch_source.ts";
import { readCommitFiles, type SubmoduleCheck, usesPartialClone } from "../read_files.ts";
import { formatRevision, isInvalidName, pickRef, type RefSpec, type ResolvedRef } from "../remote_refs.ts";
import type { FetchedCommit, RemoteRepository } from "../repository.ts";
import { readCommit } from "../read_commit.ts";
import { commitFiles } from "./commit_files.ts";
import { fetchMergeHistory, type History, merge } from "./merge.ts";
import { connectionFailure, getHostLimit, UnplannedFetch } from "../../../common/remote/mod.ts";

export type Change = Pick<Plan["spec"], "ref" | "files">;

export interface FetchedChange {
  /** The full ref that the GitRepository follows, or "" if it specifies a commit. */
  ref: string;
  headCommit: string;
  head?: Commit | undefined;
  base: FetchedArtifact;
  merged: FetchedArtifact;
  /** Why the GitRepository would not deliver the merged files. Each text continues a sentence that starts with its name. */
  holds: string[];
}

/**
 * Merges a change into the followed branch. Nothing can be merged into a tag or a commit, so the change replaces it.
 * @throws SourceFailure, or the abort reason
 */
export async function fetchChange(
  spec: FetchSpec,
  secrets: Secrets,
  change: Change,
  ctx: FetchContext,
  signal: AbortSignal,
): Promise<FetchedChange> {
  const { remote, options } = await openRemote(spec, secrets, ctx, signal);
  const store = async (name: string, commit: string, checkSubmodule: SubmoduleCheck): Promise<FetchedArtifact> => ({
    revision: formatRevision({ name, commit }),
    digest: await ctx.artifacts.putEntries(readCommitFiles(remote, commit, { ...options, checkSubmodule })),
  });
  try {
    const listing = await remote.listRefs([spec.ref ?? {}, ...listMeanings(change.ref)]);
    const followed = await remote.resolve(spec.ref ?? {}, listing);
    const isFixed = followed.ref === "" || followed.ref.startsWith("refs/tags/");
    const omit = usesPartialClone(options) ? "content" : undefined;
    const fetchHistory = isFixed ? fetchTips : fetchMergeHistory;
    const history = await fetchHistory(remote, [followed, pickHead(change.ref, listing)], omit);
    const { head } = history;
    const signatureProblem = await findSignatureProblem(remote, head, spec, secrets);

    // Reading a partial clone may recreate the repository, so the base is read before any commit is added.
    const submodules = new Set<string>();
    const base = await store(followed.name, history.base.commit, (address) => {
      submodules.add(address.url);
      return ctx.checkSubmodule?.(address);
    });
    const changed = await commitFiles(head.commit, change.files ?? [], remote.git);
    const commit = await merge(remote, history, changed, usesPartialClone(options));
    const result = {
      ref: followed.ref,
      headCommit: head.commit,
      head: (await readCommit(remote.git, head.commit))?.summary,
      base,
    };
    if (commit === history.base.commit) return { ...result, merged: base, holds: [] };
    const merged = await store(isFixed ? head.name : followed.name, commit, ({ url }) => {
      if (!submodules.has(url)) throw newAddressFailure(url);
    });

    const holds: string[] = [];
    if (isFixed) holds.push(`stays at ${followed.name || followed.commit} until its spec.ref selects the change`);
    if (signatureProblem) holds.push(`requires a trusted signature (spec.verify). ${signatureProblem}`);
    else if (spec.verify && commit !== head.commit) {
      holds.push("requires a trusted signature (spec.verify) on the resulting commit, which does not exist yet");
    }
    return { ...result, merged, holds };
  } finally {
    await remote.close();
  }
}

/** A denial by the host limit is certain without a connection, so it takes precedence. */
export function newAddressFailure(url: string): SourceFailure {
  try {
    getHostLimit()?.checkUrl(url.replace(/(?<=^oci:\/\/)[^/]+/, toApiHost));
  } catch (error) {
    return connectionFailure(error, printable(url));
  }
  const message = `A plan does not contact ${printable(url)}, because the address is not in use yet`;
  return new UnplannedFetch("HostNotAllowed", message);
}

/** Fetches both commits without history. The base counts as an ancestor, so the merge is a fast-forward. */
async function fetchTips(remote: RemoteRepository, refs: ResolvedRef[], omit: "content" | undefined): Promise<History> {
  const [base, head] = await remote.fetchHistory(refs, 1, omit) as [FetchedCommit, FetchedCommit];
  return { base, head, ancestors: [base.commit] };
}

function listMeanings(ref: string): RefSpec[] {
  if (isInvalidName(ref)) throw refFailure(ref, "it is not a branch, a tag, a full ref or a full commit SHA");
  if (isCommit(ref.toLowerCase())) return [{ commit: ref.toLowerCase() }];
  return ref.startsWith("refs/") ? [{ name: ref }] : [{ tag: ref }, { branch: ref }, { name: `refs/${ref}` }];
}

function pickHead(ref: string, listing: string): ResolvedRef {
  const found = listMeanings(ref).flatMap((meaning) => {
    try {
      return pickRef(meaning, listing);
    } catch (error) {
      if (error instanceof SourceFailure && error.reason === "RefNotFound") return [];
      throw error;
    }
  });
  const [first] = found;
  if (!first) throw refFailure(ref, "the remote has no such branch, tag or ref; push it, or use a full commit SHA");
  if (found.every(({ commit }) => commit === first.commit)) return first;
  throw refFailure(ref, `it is ambiguous; use ${found.map((match) => match.ref).join(" or ")}`);
}

function refFailure(ref: string, cause: string): SourceFailure {
  return new SourceFailure("InvalidReference", `Cannot plan the ref "${printable(ref)}": ${cause}`);
}

/** An unsigned change is still planned, because it may be signed when it is merged or tagged. */
async function findSignatureProblem(
  remote: RemoteRepository,
  head: FetchedCommit,
  spec: FetchSpec,
  secrets: Secrets,
): Promise<string | undefined> {
  if (spec.verify?.mode.startsWith("Tag") && !head.ref.startsWith("refs/tags/")) return "The change is not a tag";
  try {
    await verify(remote, head, spec, secrets);
    return undefined;
  } catch (error) {
    const reasons = ["SignatureMissing", "SignatureInvalid", "SignerUnknown"];
    if (error instanceof SourceFailure && reasons.includes(error.reason)) return error.message;
    throw error;
  }
}
