/**
 * Keeps a Release from rendering a commit with an outdated spec or outdated values.
 *
 * A parent is a Release that applies this Release's manifest, or the ConfigMaps and Secrets that it references. One
 * commit can change both those objects and this Release's files, so the parent must apply them first. To find out
 * whether a commit does, the child compares its manifest in the parent's Render of the commit (`status.sourceRender`)
 * with the earlier ones. It thus waits only for a change that concerns it. It never waits for the parent's whole
 * rollout, because that rollout waits for the child.
 *
 * @module
 */
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { listGeneratedReferences } from "../../../shared/render/inputs/mod.ts";
import { getRelease } from "../../../shared/hub/mod.ts";
import {
  type Child,
  findGeneratorWait,
  findParentWait,
  type ParentDeps,
  type ParentWait,
} from "../../../shared/hub/parent/mod.ts";
import {
  Blocked,
  BRIEF_POLL_MS,
  conditionStatus,
  FAST_POLL_MS,
  SLOW_POLL_MS,
} from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import { type FoundSource, getRevisions } from "../../../shared/release/render/source.ts";
import { listFileInputs, type Revisions } from "../../../shared/api/state/mod.ts";
import { sharesRevisions } from "../../../shared/hub/source_use/mod.ts";
import { type Release, SET_REVISION } from "../../../shared/api/mod.ts";

export type ParentContext = ParentDeps & Uses<"release" | "status" | "referenceOwners"> & Partial<Uses<"peers">>;

/**
 * A brief wait for a parent that is about to read the commit. A child that is fully applied keeps its status during
 * this wait, so that `Applied` does not change with every commit.
 */
export class ParentPending extends Blocked {}

/**
 * Returns `Blocked` unless the Release's spec and referenced values are known to belong to the commit in `found`.
 *
 * Otherwise, `hasManagedValues` is whether another Release applies the referenced values. `mayHaveNewValues` is whether
 * it may have just changed them, in which case the caller must bypass its cache of values.
 */
export async function checkParents(
  ctx: ParentContext,
  found: FoundSource,
): Promise<Blocked | { hasManagedValues: boolean; mayHaveNewValues: boolean }> {
  const { release, releases } = ctx;
  const isNew = !isDeployed(ctx, found);
  const references = await ctx.referenceOwners.listManaged(release);
  // A set that has adopted the Release writes its spec, even while its former parent still owns it.
  const hasParent = getOwner(release) && !release.metadata.annotations?.[SET_REVISION];
  const own = isNew && hasParent ? [{ kind: "Release" as const, object: release }] : [];
  const reads = listFileInputs(release).map(({ use, read }) => ({ use, revision: read(getRevisions(found)) }));
  const unready = isNew ? await checkTemplate(ctx, found, reads) : undefined;
  if (unready) return unready;
  for (const managed of [...own, ...references]) {
    const wait = await findParentWait(ctx, { ...managed, readerUid: release.metadata.uid, reads });
    if (!wait) continue;
    // A trigger enqueues this Release only for the parent that owns it, and only within one shard. Any other parent has
    // to be polled more often.
    const isWatched = wait.parent.metadata.uid === getOwner(release)?.uid && releases.get(keyOf(wait.parent));
    return toBlocked(wait, isWatched ? SLOW_POLL_MS : undefined);
  }
  const generating = await findGeneratorWait(ctx, release, reads);
  if (generating) return toBlocked(generating);
  const hasManagedValues = references.length > 0 || listGeneratedReferences(release).length > 0;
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
  if (!hasFiles(ctx.release, getRevisions(current), found)) {
    return toBlocked({ message: "Waiting for the ConfigMaps and Secrets of a new commit", isBrief: true });
  }
  const parents = await checkParents(ctx, found);
  return parents instanceof Blocked ? parents : undefined;
}

/**
 * Returns `Blocked` until the Release's ReleaseSet has given it the spec that belongs to this commit. With
 * `commits: Follow`, the Release reads each commit directly, but the same commit may also change the set's template or
 * items, and those changes arrive later, through the set.
 */
async function checkTemplate(
  ctx: ParentContext,
  found: FoundSource,
  reads: Child["reads"],
): Promise<Blocked | undefined> {
  const { release, status: { source }, signal } = ctx;
  const sets = ctx.peers?.sets;
  const set = sets?.findSet(release);
  if (!sets || set?.spec.strategy.commits !== "Follow") return undefined;
  const owner = getOwner(set);
  const parent = owner && await getRelease(ctx, owner.release, signal);
  const sharesSource = parent &&
    reads.some(({ use }) => listFileInputs(parent).some((input) => sharesRevisions(use, input.use, ctx)));
  const hasNewFiles = !hasFiles(release, source, found);
  if (!(sharesSource || sets.sharesItemFiles(set, release)) || (!hasNewFiles && sets.isForced(release))) {
    return undefined;
  }
  const wait = sharesSource &&
    await findParentWait(ctx, { kind: "ReleaseSet", object: set, readerUid: release.metadata.uid, reads });
  if (wait) return toBlocked(wait);
  const behind = hasNewFiles && await sets.describeBehind(release, release, true);
  if (!behind) return undefined;
  const message = `Waiting for the template of ${found.artifact.revision}: ${behind}`;
  return toBlocked({ message, isBrief: false }, SLOW_POLL_MS);
}

function toBlocked({ message, isBrief }: Omit<ParentWait, "parent">, requeueAfter?: number): Blocked {
  if (isBrief) return new ParentPending("WaitingForDependency", message, requeueAfter ?? BRIEF_POLL_MS);
  return new Blocked("WaitingForDependency", message, requeueAfter ?? FAST_POLL_MS);
}

/** Whether these files are applied with the current spec. A fallback records the generation too, but `Applied` is not True then. */
function isDeployed({ release, status }: ParentContext, found: FoundSource): boolean {
  return status.source?.digest === found.artifact.digest && hasFiles(release, status.source, found) &&
    status.appliedGeneration === release.metadata.generation && conditionStatus(status, "Applied") === "True";
}

function hasFiles(release: Release, record: Revisions | undefined, found: FoundSource): boolean {
  return listFileInputs(release).every(({ read }) => read(record) === read(getRevisions(found)));
}
