/** Carries out a plan: it updates and deletes the set's Releases, and tells the waiting ones what comes next. @module */
import {
  DELETION_POSTPONED,
  getSelectedRender,
  type Release,
  RELEASES,
  type ReleaseSet,
  REMOVED,
  RESTORED,
  type RestoreState,
  SET_NEXT,
  SET_UPDATED_AT,
  SPEC_FROM_BACKUP,
} from "../../shared/api/mod.ts";
import { isFromBackup, listActivePins, type StepRevision } from "../../shared/api/state/mod.ts";
import { hasReason, StatusError } from "../../shared/kube/client/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { inParallel } from "../../shared/base/runtime/mod.ts";
import type { SetDeps } from "./deps.ts";
import type { Fleet } from "./fleet.ts";
import { annotateRelease, deleteIfUnchanged, recordUpdate, writeRelease } from "./members.ts";
import type { ObservedMember, RecentWrite, RejectedWrite } from "../../shared/releaseset/members/members.ts";
import { findPastRender } from "../../shared/releaseset/members/past_render.ts";
import { releaseName } from "../../shared/releaseset/names.ts";
import { needsRestore, type Plan } from "../../shared/releaseset/steps/mod.ts";
import type { ItemRemovalPlan } from "./removal/removed_items.ts";
import { isFullyClaimed } from "../../shared/releaseset/removal/successors.ts";
import { listAnnouncements } from "./upcoming.ts";

interface Update extends StepRevision {
  member: ObservedMember;
}

/** Writes the Releases of one set, and remembers the writes that the informer cache may not show yet. */
export class ReleaseWriter {
  readonly written: Map<string, RecentWrite> = new Map();
  readonly rejected: Map<string, RejectedWrite> = new Map();
  /**
   * The generation that each Release will have after this writer's update, by name. The next informer event for the
   * Release removes its entry.
   */
  readonly #generations = new Map<string, number>();

  constructor(private readonly deps: SetDeps) {}

  /**
   * Whether an informer event reports an update by this writer. The event can arrive before the response to the update.
   * Each update is recognized only once.
   */
  takeOwnWrite({ metadata: { name, generation } }: Release): boolean {
    const isOwn = generation !== undefined && this.#generations.get(name) === generation;
    this.#generations.delete(name);
    return isOwn;
  }

  /** Returns whether it has started an update. */
  async execute(
    set: ReleaseSet,
    fleet: Fleet,
    plan: Plan,
    removals: ItemRemovalPlan,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { client, clock } = this.deps;
    const updates = listUpdates(set, fleet, plan);
    await inParallel(removals.mark, async (r) => void await recordUpdate(client, r, clock.now(), signal, REMOVED));
    // A new Release must exist before an updated one drops the objects that move to it.
    await inParallel(
      updates.filter(({ member }) => !member.live),
      (update) => this.#write(set, fleet, plan, update, signal),
    );
    await inParallel(
      updates.filter(({ member }) => member.live),
      (update) => this.#write(set, fleet, plan, update, signal),
    );
    await inParallel(
      removals.postpone,
      async (r) => void await annotateRelease(client, r, { [DELETION_POSTPONED]: r.metadata.uid! }, signal),
    );
    await this.#delete(set, removals.delete, signal);
    const updated = new Set(updates.map(({ member }) => member.live));
    await inParallel(
      listAnnouncements(fleet, plan).filter(([release]) => !updated.has(release)),
      async ([release, next]) => {
        // A rejection costs only the preview, which its readers report as missing.
        await annotateRelease(client, release, { [SET_NEXT]: next }, signal).catch((error) => {
          if (!isRejection(error)) throw error;
        });
      },
    );
    return updates.length + removals.mark.length > 0;
  }

  async #write(
    set: ReleaseSet,
    fleet: Fleet,
    plan: Plan,
    { member, ...update }: Update,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, clock } = this.deps;
    const { key, cluster, item, live, isFrozen } = member;
    const content = member.content!;
    const { digest } = content;
    // Pinning a Release to the revision that it already runs does not restart its soak time.
    const now = update.step === 0 && Date.parse(live?.metadata.annotations?.[SET_UPDATED_AT] ?? "") || clock.now();
    const cause = describeCause(plan, update);
    const pin = listActivePins(set, clock.now()).find(({ step }) => step === update.step);
    const freezeOverride = isFrozen && pin?.overrideFreeze
      ? {
        id: `${pin.revision}/${pin.at}`,
        reason: `Pin of step ${pin.step} by ${pin.by}: ${pin.reason}`.slice(0, 1024),
      }
      : undefined;
    // A user who has pinned the step since the restore has chosen the revision.
    const backupMarks = pin && !isFromBackup(set, pin.at) ? {} : markIfFromBackup(set, plan, update.revision, live);
    const name = live?.metadata.name ?? releaseName(set.metadata.name, cluster, item);
    const generation = (live?.metadata.generation ?? 0) + 1;
    this.#generations.set(name, generation);
    try {
      const isRollback = live !== undefined && update.step > 0 &&
        plan.assignments.get(cluster)?.returning?.includes(item) === true;
      const renders = listPastRenders(set, fleet, member);
      // A promotion renders its content, even if that has run before. Writing an edited Release again changes nothing.
      const isReturn = isRollback || (update.step > 0 && plan.progress.steps[update.step - 1]!.trigger === "Pin");
      if (!isReturn && !(member.isGiven && live && getSelectedRender(live))) renders.delete(digest);
      const write = { set, name, item, content, live, now, update, isRollback, cause, freezeOverride, backupMarks };
      const { metadata } = await writeRelease(client, { ...write, renders }, signal);
      if (metadata.generation !== generation) this.#generations.delete(name);
      this.written.set(key, { digest, update, resourceVersion: metadata.resourceVersion ?? "", at: clock.monotonic() });
    } catch (error) {
      this.#generations.delete(name);
      // The cached Release is stale. The next reconcile retries with the current one.
      if (hasReason(error, "Conflict")) return;
      if (!isRejection(error)) throw error;
      this.rejected.set(key, { digest, message: error.message, at: clock.monotonic() });
    }
  }

  async #delete(set: ReleaseSet, groups: ItemRemovalPlan["delete"], signal: AbortSignal): Promise<void> {
    const { client, clock, events } = this.deps;
    const deleted: Release[] = [];
    const soaks = set.spec.strategy.steps?.some(({ soak }) => soak);
    await inParallel(groups, async ({ releases: candidates, remaining, claimants }) => {
      const releases: Release[] = [];
      for (const release of candidates) {
        if (!claimants || await isFullyClaimed(client, release, claimants, signal)) releases.push(release);
      }
      if (releases.length === 0) return;
      // A deleted Release cannot record when the cluster's soak period starts.
      if (!soaks || !remaining || await recordUpdate(client, remaining, clock.now(), signal)) deleted.push(...releases);
    });
    await inParallel(deleted, (release) => deleteIfUnchanged(client, RELEASES, release, signal));
    if (deleted.length === 0) return;
    const names = formatNames(deleted.map((r) => r.metadata.name));
    events.event(set, "Normal", "Deleted", `Deleted ${formatCount(deleted.length, "Release")}: ${names}`);
  }
}

/** Returns the Render that ran for each content that the set retains. A set that follows commits or pull requests returns to none. */
function listPastRenders({ spec }: ReleaseSet, fleet: Fleet, member: ObservedMember): Map<string, string> {
  const { live } = member;
  const renders = new Map<string, string>();
  if (!live || spec.strategy.commits === "Follow" || spec.items?.pullRequests) return renders;
  for (const [digest, revisions] of fleet.listContents(member)) {
    const renderRef = findPastRender(live, digest, revisions);
    if (renderRef) renders.set(digest, renderRef);
  }
  return renders;
}

export function isRejection(error: unknown): error is StatusError {
  return error instanceof StatusError && error.code < 500 && error.code !== 429;
}

/**
 * Returns the annotations for a revision that comes from a backup. The Release controller then checks that it undoes no
 * later change. A Release that the backup lacks may have existed since, so it is checked too if the revision is outdated.
 */
function markIfFromBackup(
  set: ReleaseSet,
  { progress }: Plan,
  revision: string,
  live: Release | undefined,
): Record<string, string> {
  const index = progress.revisions.findIndex((other) => other.revision === revision);
  if (!isFromBackup(set, progress.revisions[index]?.createdAt)) return {};
  const unchecked = JSON.stringify({ revision: 0 } satisfies RestoreState);
  // An apply removes the annotation that an earlier one has set, unless it repeats it.
  const needsCheck = live ? live.metadata.annotations?.[RESTORED] === unchecked : index > 0;
  return { [SPEC_FROM_BACKUP]: "true", ...needsCheck && { [RESTORED]: unchecked } };
}

function describeCause(
  { progress }: Plan,
  { revision, step }: StepRevision,
): { by: string | undefined; reason: string } {
  if (step === 0) return { by: undefined, reason: `Fixed at revision ${revision}` };
  // A rollback can give a cluster another revision than its step has.
  const isForced = ["Pin", "Rollback"].includes(progress.steps[step - 1]!.trigger ?? "");
  const entry = progress.history.findLast((entry) => entry.step === step && (isForced || entry.revision === revision));
  const isPromotion = (entry?.trigger ?? "Promotion") === "Promotion";
  const change = isPromotion ? progress.revisions.find((other) => other.revision === revision)?.change : undefined;
  const detail = entry?.reason ?? (isPromotion ? change?.reason : entry?.message);
  const title = `${entry?.trigger ?? "Promotion"} of step ${entry?.name ?? step}, revision ${revision}`;
  return { by: entry?.by ?? change?.by, reason: detail ? `${title}: ${detail}` : title };
}

/** Returns the Releases that the plan creates or updates. */
export function listUpdates(
  { spec }: ReleaseSet,
  fleet: Fleet,
  { toUpdate, toRestore, assignments, progress }: Plan,
): Update[] {
  const updates = toUpdate.flatMap((cluster) => {
    const { revision, step } = assignments.get(cluster)!;
    const outdated = fleet.find(revision, cluster)!.members.filter(({ current, excluded }) => !current && !excluded);
    return outdated.map((member) => ({ member, revision, step }));
  });
  const newest = progress.revisions[0]!.revision;
  for (const [cluster, update] of toRestore) {
    // The set itself deletes the Releases that the newest revision does not have.
    const desired = new Set(fleet.find(newest, cluster)!.members.map(({ key }) => key));
    const members = fleet.find(update.revision, cluster)!.members.filter((m) => needsRestore(m) && desired.has(m.key));
    updates.push(...members.map((member) => ({ member, ...update })));
  }
  const updated = new Set(updates.map(({ member }) => member.key));
  const pinnedInPlace = fleet.members.filter(({ needsPin, key, cluster }) => {
    if (!needsPin || spec.suspend || updated.has(key)) return false;
    const assignment = assignments.get(cluster);
    if (!assignment) return true;
    // A step that is deploying another revision would undo the write.
    const { revision, step, isStepRunning } = assignment;
    return revision === newest ||
      !(isStepRunning || ["Pin", "Rollback"].includes(progress.steps[step - 1]!.trigger ?? ""));
  });
  return [...updates, ...pinnedInPlace.map((member) => ({ member, revision: newest, step: 0 }))];
}
