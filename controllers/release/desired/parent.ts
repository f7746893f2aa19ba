/** Keeps a Release from rendering a commit before other Releases have applied that commit's spec and values for it. @module */
import { listSourceUses } from "../../../shared/api/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findParentWait, type ParentDeps } from "../../common/parent/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { FAST_POLL_MS, SLOW_POLL_MS } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import type { FoundSource } from "../render/source.ts";

const BRIEF_POLL_MS = 500;

export type ParentContext = ParentDeps & Uses<"release" | "status" | "referenceOwners">;

/** The wait for a parent that is about to read the commit, which a settled child need not report. */
export class ParentPending extends Blocked {}

/**
 * Returns `Blocked` unless the Release's spec and referenced values are known to be the ones that belong to these files.
 * Otherwise returns whether those values may have just been applied, so that a cache cannot be trusted.
 */
export async function checkParents(
  ctx: ParentContext,
  found: FoundSource,
): Promise<Blocked | { mayHaveNewValues: boolean }> {
  const { release, releases } = ctx;
  const isNew = !isDeployed(ctx, found);
  const references = await ctx.referenceOwners.listManaged(release);
  const own = isNew && getOwner(release) ? [{ kind: "Release" as const, object: release }] : [];
  const revisions = [found.artifact.revision, found.values?.revision];
  const reads = listSourceUses(release).map((use, index) => ({ use, revision: revisions[index] }));
  for (const managed of [...own, ...references]) {
    const wait = await findParentWait(ctx, { ...managed, readerUid: release.metadata.uid, reads });
    if (!wait) continue;
    // Only a change of the Release's own parent, in the same shard, enqueues it.
    const isWatched = wait.parent.metadata.uid === getOwner(release)?.uid && releases.get(keyOf(wait.parent));
    const requeueAfter = isWatched ? SLOW_POLL_MS : wait.isBrief ? BRIEF_POLL_MS : FAST_POLL_MS;
    return new (wait.isBrief ? ParentPending : Blocked)("WaitingForDependency", wait.message, requeueAfter);
  }
  return { mayHaveNewValues: isNew && references.length > 0 };
}

/** Whether these files are applied with the current spec already. */
function isDeployed({ release, status }: ParentContext, { artifact, values }: FoundSource): boolean {
  return status.source?.digest === artifact.digest && status.source.revision === artifact.revision &&
    status.source.valuesRevision === values?.revision && status.appliedGeneration === release.metadata.generation;
}
