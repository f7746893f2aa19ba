/** Keeps a Release from rendering a commit before other Releases have applied that commit's spec and values for it. @module */
import { listSourceUses } from "../../../shared/api/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { getRelease } from "../../common/mod.ts";
import { type Child, findParentWait, type ParentDeps } from "../../common/parent/mod.ts";
import { sourceOverlap } from "../../common/source_use/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { FAST_POLL_MS, SLOW_POLL_MS } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import type { FoundSource } from "../render/source.ts";

const BRIEF_POLL_MS = 500;

export type ParentContext = ParentDeps & Uses<"release" | "status" | "referenceOwners"> & Partial<Uses<"peers">>;

/** The wait for a parent that is about to read the commit, which a settled child need not report. */
export class ParentPending extends Blocked {}

/**
 * Returns `Blocked` unless the Release's spec and referenced values are known to be the ones that belong to these files.
 * Otherwise returns whether another Release applies those values, and whether it may have just done so, in which case a
 * cache cannot be trusted.
 */
export async function checkParents(
  ctx: ParentContext,
  found: FoundSource,
): Promise<Blocked | { hasManagedValues: boolean; mayHaveNewValues: boolean }> {
  const { release, releases } = ctx;
  const isNew = !isDeployed(ctx, found);
  const references = await ctx.referenceOwners.listManaged(release);
  const own = isNew && getOwner(release) ? [{ kind: "Release" as const, object: release }] : [];
  const revisions = [found.artifact.revision, found.values?.revision];
  const reads = listSourceUses(release).map((use, index) => ({ use, revision: revisions[index] }));
  const unready = isNew ? await checkTemplate(ctx, found, reads) : undefined;
  if (unready) return unready;
  for (const managed of [...own, ...references]) {
    const wait = await findParentWait(ctx, { ...managed, readerUid: release.metadata.uid, reads });
    if (!wait) continue;
    // Only a change of the Release's own parent, in the same shard, enqueues it.
    const isWatched = wait.parent.metadata.uid === getOwner(release)?.uid && releases.get(keyOf(wait.parent));
    const requeueAfter = isWatched ? SLOW_POLL_MS : wait.isBrief ? BRIEF_POLL_MS : FAST_POLL_MS;
    return new (wait.isBrief ? ParentPending : Blocked)("WaitingForDependency", wait.message, requeueAfter);
  }
  const hasManagedValues = references.length > 0;
  return { hasManagedValues, mayHaveNewValues: isNew && hasManagedValues };
}

/**
 * Repeats {@link checkParents} after the values were read, because a later commit can have replaced them in the meantime.
 * @param current what the source has now
 */
export async function confirmValues(
  ctx: ParentContext,
  found: FoundSource,
  current: FoundSource | Blocked,
): Promise<Blocked | undefined> {
  if (current instanceof Blocked) return current;
  if (current.artifact.revision !== found.artifact.revision || current.values?.revision !== found.values?.revision) {
    const message = "Waiting for the ConfigMaps and Secrets of a new commit";
    return new ParentPending("WaitingForDependency", message, BRIEF_POLL_MS);
  }
  const parents = await checkParents(ctx, found);
  return parents instanceof Blocked ? parents : undefined;
}

/** With `commits: Follow`, a set's Release reads each commit directly, but gets that commit's template and item from the set. */
async function checkTemplate(
  ctx: ParentContext,
  { artifact, values }: FoundSource,
  reads: Child["reads"],
): Promise<Blocked | undefined> {
  const { release, status: { source }, signal } = ctx;
  const sets = ctx.peers?.sets;
  const set = sets?.findSet(release);
  if (!sets || set?.spec.strategy.commits !== "Follow") return undefined;
  const owner = getOwner(set);
  const parent = owner && await getRelease(ctx, owner.release, signal);
  const sharesSource = parent &&
    reads.some(({ use }) =>
      listSourceUses(parent).some((other) => ["object", "ref"].includes(sourceOverlap(use, other, ctx) ?? ""))
    );
  const hasNewFiles = source?.revision !== artifact.revision || source.valuesRevision !== values?.revision;
  if (!(sharesSource || sets.sharesItemFiles(set, release)) || (!hasNewFiles && sets.isForced(release))) {
    return undefined;
  }
  const wait = sharesSource &&
    await findParentWait(ctx, { kind: "ReleaseSet", object: set, readerUid: release.metadata.uid, reads });
  if (wait) {
    const { message } = wait;
    return wait.isBrief
      ? new ParentPending("WaitingForDependency", message, BRIEF_POLL_MS)
      : new Blocked("WaitingForDependency", message, FAST_POLL_MS);
  }
  const behind = hasNewFiles && await sets.describeBehind(release, release, true);
  if (!behind) return undefined;
  return new Blocked(
    "WaitingForDependency",
    `Waiting for the template of ${artifact.revision}: ${behind}`,
    SLOW_POLL_MS,
  );
}

/** Whether these files are applied with the current spec already. */
function isDeployed({ release, status }: ParentContext, { artifact, values }: FoundSource): boolean {
  return status.source?.digest === artifact.digest && status.source.revision === artifact.revision &&
    status.source.valuesRevision === values?.revision && status.appliedGeneration === release.metadata.generation;
}
