/** Stores the files of a GitRepository before and after a change as two artifacts. @module */
import type { Commit, Plan } from "../../../../shared/api/mod.ts";
import type { ArtifactStore } from "../../../../shared/render/artifact/mod.ts";
import { isCommit } from "../../../../shared/render/pipeline/mod.ts";
import { type FetchedArtifact, printable, SourceFailure } from "../../common/mod.ts";
import { type FetchContext, type FetchSpec, openRemote, type Secrets, verify } from "../fetch_source.ts";
import { usesPartialClone } from "../read_files.ts";
import { isInvalidName, pickRef, type RefSpec, type ResolvedRef } from "../remote_refs.ts";
import type { FetchedCommit, RemoteRepository } from "../repository.ts";
import { readCommit } from "../read_commit.ts";
import { commitFiles } from "./commit_files.ts";
import { fetchMergeHistory, type History, merge } from "./merge.ts";
import { SideWriter } from "./side_writer.ts";

const LARGE = { files: 1_000, bytes: 4 * 2 ** 20 };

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
  try {
    const listing = await remote.listRefs([spec.ref ?? {}, ...listMeanings(change.ref)]);
    const followed = await remote.resolve(spec.ref ?? {}, listing);
    const isFixed = followed.ref === "" || followed.ref.startsWith("refs/tags/");
    const deployed = ctx.deployed && await ctx.artifacts.has(ctx.deployed.digest) ? ctx.deployed : undefined;
    const omit = usesPartialClone(options) || (deployed && await isLarge(ctx.artifacts, deployed))
      ? "content"
      : undefined;
    const fetchHistory = isFixed ? fetchTips : fetchMergeHistory;
    const history = await fetchHistory(remote, [followed, pickHead(change.ref, listing)], omit);
    const { head } = history;
    const signatureProblem = await findSignatureProblem(remote, head, spec, secrets);

    const sides = new SideWriter(remote, ctx.artifacts, options, history.base);
    const base = await sides.storeBase(deployed);
    const storeMerge = async (): Promise<{ commit: string; merged: FetchedArtifact }> => {
      const commit = await merge(remote, history, await commitFiles(head.commit, change.files ?? [], remote.git));
      if (commit === history.base.commit) return { commit, merged: base };
      return { commit, merged: await sides.storeMerged({ name: isFixed ? head.name : followed.name, commit }, base) };
    };
    const wasPartial = remote.isPartial;
    // `remote` is a partial clone that downloads files on demand. If the server refuses such a download, `remote`
    // fetches the whole repository again. That discards the local merge commit, so repeat the merge.
    const { commit, merged } = await storeMerge()
      .catch((error) => wasPartial && !remote.isPartial ? storeMerge() : Promise.reject(error));
    const result = {
      ref: followed.ref,
      headCommit: head.commit,
      head: (await readCommit(remote.git, head.commit))?.summary,
      base,
    };
    if (commit === history.base.commit) return { ...result, merged, holds: [] };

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

/** Whether the artifact is so large that it is worth an extra request to download only the changed files. */
async function isLarge(artifacts: ArtifactStore, artifact: FetchedArtifact): Promise<boolean> {
  const files = await artifacts.files({ ...artifact, lastUpdateTime: "" }, "");
  return files.length > LARGE.files || files.reduce((sum, { size = 0 }) => sum + size, 0) > LARGE.bytes;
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
