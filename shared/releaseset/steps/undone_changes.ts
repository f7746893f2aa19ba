/** Keeps changes that were rolled back or reverted from a step, whichever revision contains them. @module */
import type { SetRevisionStatus, StepStatus } from "../../api/mod.ts";
import { formatStepFlags, type StepApproval } from "../../api/state/mod.ts";
import type { StepContext } from "./context.ts";
import { isClusterOutdated } from "./gates.ts";
import { type ClusterState, IMAGE_MARK, REMOVED_MARK } from "./types.ts";

const MAX_ROLLED_BACK = 5;

/** Why a step does not start a revision by itself. */
export interface Objection {
  /** Undefined while the revisions are being compared. */
  reason: NonNullable<StepStatus["withheld"]>["reason"] | undefined;
  /** Whether the newest revision lacks the changes, so that the step only has to wait for it. */
  isFixComing: boolean;
}

/** Remembers what the step's pin rolls back. That is read from the history, which earlier versions of Convoy wrote too. */
export function recordRollback({ input, record, records }: StepContext, own: readonly ClusterState[]): void {
  if (record.status.trigger !== "Pin" || record.entry?.trigger !== "Rollback") return;
  const undone = input.progress.history.filter(({ step }) => step === record.status.step).at(-2)?.revision;
  if (!record.isNewer(undone, record.status.revision)) return;
  for (const { cluster } of own) {
    const stored = records.get(cluster);
    if (records.isSame(cluster, stored.passed[0]?.revision ?? record.status.revision, undone!)) continue;
    stored.rolledBack = [...new Set([undone!, ...stored.rolledBack ?? []])].slice(0, MAX_ROLLED_BACK);
  }
}

/** Once a step has moved past a revision that was rolled back, merging its changes again is a request for them. */
export function forgetRollbacks({ record, records }: StepContext, own: readonly ClusterState[]): void {
  for (const stored of own.map(({ cluster }) => records.get(cluster))) {
    const rest = stored.rolledBack?.filter((id) => record.isNewer(id, record.status.revision));
    stored.rolledBack = rest?.length ? rest : undefined;
  }
}

/** @param request a user's request for the revision. It overrules a rollback, and what looked like a revert by then. */
export function findObjection(
  { input, record, records }: StepContext,
  revision: string,
  own: readonly ClusterState[],
  request: Pick<StepApproval, "at"> | undefined,
): Objection | undefined {
  const isRequested = request !== undefined;
  const newest = input.progress.revisions[0]!.revision;
  const known = listKnownRevisions(input.progress.revisions, request?.at).filter((id) => record.isNewer(id, revision));
  let isLoading = false;
  const findBase = (cluster: string): string | undefined => {
    const { passed, unproven } = records.get(cluster);
    return unproven ? record.status.revision : passed[0]?.revision;
  };
  const listChanges = (cluster: string, id: string): ReadonlySet<string> | undefined => {
    const base = findBase(cluster);
    const found = records.compare(cluster, base) && records.compare(cluster, id) &&
      input.listDifferences?.(cluster, base!, id);
    isLoading ||= found === "Loading";
    return typeof found === "string" ? undefined : found;
  };
  const clusters = own.filter(isClusterOutdated).map(({ cluster }) => cluster);

  /** Whether it has all changes that a user has rolled back on some cluster. Revisions that cannot be compared may have them. */
  const repeatsRollback = (id: string): boolean =>
    clusters.flatMap((cluster) =>
      records.get(cluster).rolledBack?.map((undone) => {
        if (records.isSame(cluster, undone, id) || record.isNewer(undone, id)) return true;
        const [bad, changes] = [undone, id].map((one) => listChanges(cluster, one));
        return !bad || !changes || (bad.size > 0 && selectSuspects(bad).isSubsetOf(changes));
      })
    ).includes(true);

  /** Whether the changes had only seemed to be reverted when the user asked for them. Equal content is no guess. */
  const isOverruled = (cluster: string, changes: ReadonlySet<string>): boolean =>
    known.length > 0 && !known.some((id) => records.isSame(cluster, findBase(cluster), id)) &&
    (listChanges(cluster, known[0]!)?.isDisjointFrom(changes) ?? false);

  const queued = revision === newest ? [] : clusters.map((cluster) => {
    const { rolledBack = [], failure } = records.get(cluster);
    const undone = [...rolledBack, ...failure?.rolledBack ? [failure.revision] : []].map((id) =>
      listChanges(cluster, id)
    );
    const [changes, latest] = [revision, newest].map((id) => listChanges(cluster, id));
    const dropped = latest && changes?.difference(latest);
    return {
      isReverted: dropped !== undefined && dropped.size > 0 &&
        ((dropped.size === changes!.size && !isOverruled(cluster, changes!)) ||
          (!isRequested && dropped.values().some((entry) => entry.includes(REMOVED_MARK)))),
      predatesFix: dropped !== undefined && undone.some((bad) => bad && !bad.isDisjointFrom(dropped)),
    };
  });
  const isRolledBack = !isRequested && (repeatsRollback(revision) || queued.some(({ predatesFix }) => predatesFix));
  const isFixComing = isRolledBack && !repeatsRollback(newest);
  if (isLoading) return { reason: undefined, isFixComing: true };
  if (queued.length > 0 && queued.every(({ isReverted }) => isReverted)) {
    return { reason: "Reverted", isFixComing: true };
  }
  return isRolledBack ? { reason: "RolledBack", isFixComing } : undefined;
}

/** Returns the IDs of the retained revisions that existed at the time of a request, newest first. */
export function listKnownRevisions(revisions: readonly SetRevisionStatus[], at: string | undefined): string[] {
  return revisions.filter(({ renderRef, createdAt }) => renderRef && Date.parse(createdAt) <= Date.parse(at ?? ""))
    .map(({ revision }) => revision);
}

/** If an image was rolled back together with other changes, an edit of those is no fix. */
function selectSuspects(changes: ReadonlySet<string>): ReadonlySet<string> {
  const images = new Set(changes.values().filter((entry) => entry.includes(IMAGE_MARK)));
  return images.size > 0 ? images : changes;
}

export function describeWithheld({ input, record: { status: { step, withheld } } }: StepContext): string | undefined {
  if (!withheld) return undefined;
  const { revision, reason } = withheld;
  if (reason === "Reverted") {
    return `Revision ${revision} is not deployed, because the newest revision reverts changes of it`;
  }
  return `Revision ${revision} still has changes that were rolled back, so the step waits for a fix. ` +
    `To deploy it anyway, run convoy approve ${input.name}${formatStepFlags(input, step, revision)}`;
}
