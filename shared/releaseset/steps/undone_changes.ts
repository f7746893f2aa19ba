/** Keeps changes that were rolled back or reverted from a step, whichever revision contains them. @module */
import type { SetRevisionStatus, StepStatus } from "../../api/mod.ts";
import { formatNamespaceFlag, formatStepFlags, type StepApproval } from "../../api/state/mod.ts";
import type { StepContext } from "./context.ts";
import { isClusterOutdated } from "./gates.ts";
import { compareWithRollback, findBase } from "./rollback_end.ts";
import { type ClusterState, REMOVED_MARK } from "./types.ts";

/** Why a step does not start a revision by itself. */
export interface Objection {
  /** Undefined while the revisions are being compared. */
  reason: NonNullable<StepStatus["withheld"]>["reason"] | undefined;
  /** Whether the newest revision lacks the changes, so that the step only has to wait for it. */
  isFixComing: boolean;
}

/** @param request a user's request for the revision. It overrules a rollback, and what looked like a revert by then. */
export function findObjection(
  context: StepContext,
  revision: string,
  own: readonly ClusterState[],
  request: Pick<StepApproval, "at"> | undefined,
): Objection | undefined {
  const { input, record, records } = context;
  const isRequested = request !== undefined;
  const newest = input.progress.revisions[0]!.revision;
  const known = listKnownRevisions(input.progress.revisions, request?.at).filter((id) => record.isNewer(id, revision));
  let isLoading = false;
  const listChanges = (cluster: string, id: string): ReadonlySet<string> | undefined => {
    const base = findBase(context, cluster);
    const found = records.compare(cluster, base) && records.compare(cluster, id) &&
      input.listDifferences?.(cluster, base!, id);
    isLoading ||= found === "Loading";
    return typeof found === "string" ? undefined : found;
  };
  const clusters = own.filter(isClusterOutdated).map(({ cluster }) => cluster);

  /** Whether the changes had only seemed to be reverted when the user asked for them. Equal content is no guess. */
  const isOverruled = (cluster: string, changes: ReadonlySet<string>): boolean =>
    known.length > 0 && !known.some((id) => records.isSame(cluster, findBase(context, cluster), id)) &&
    (listChanges(cluster, known[0]!)?.isDisjointFrom(changes) ?? false);

  const queued = revision === newest ? [] : clusters.map((cluster) => {
    const { failure } = records.get(cluster);
    const failed = failure?.rolledBack ? listChanges(cluster, failure.revision) : undefined;
    const [changes, latest] = [revision, newest].map((id) => listChanges(cluster, id));
    const dropped = latest && changes?.difference(latest);
    return {
      isReverted: dropped !== undefined && dropped.size > 0 &&
        ((dropped.size === changes!.size && !isOverruled(cluster, changes!)) ||
          (!isRequested && dropped.values().some((entry) => entry.includes(REMOVED_MARK)))),
      predatesFix: dropped !== undefined && failed !== undefined && !failed.isDisjointFrom(dropped),
    };
  });
  const repeats = !isRequested && compareWithRollback(context, revision);
  if (isLoading || repeats === "Loading") return { reason: undefined, isFixComing: true };
  if (queued.length > 0 && queued.every(({ isReverted }) => isReverted)) {
    return { reason: "Reverted", isFixComing: true };
  }
  if (!repeats && (isRequested || !queued.some(({ predatesFix }) => predatesFix))) return undefined;
  return { reason: "RolledBack", isFixComing: compareWithRollback(context, newest) === false };
}

/** Returns the IDs of the retained revisions that existed at the time of a request, newest first. */
export function listKnownRevisions(revisions: readonly SetRevisionStatus[], at: string | undefined): string[] {
  return revisions.filter(({ renderRef, createdAt }) => renderRef && Date.parse(createdAt) <= Date.parse(at ?? ""))
    .map(({ revision }) => revision);
}

export function describeWithheld({ input, record: { status: { step, withheld } } }: StepContext): string | undefined {
  if (!withheld) return undefined;
  const { revision, reason } = withheld;
  if (reason === "Reverted") {
    return `Revision ${revision} is not deployed, because the newest revision reverts changes that it made`;
  }
  return `Revision ${revision} still has changes that were rolled back, so the step waits for a fix. ` +
    `If it needs none, run convoy unpin releaseset/${input.metadata.name}${formatStepFlags(input, step, revision)}${
      formatNamespaceFlag(input)
    }`;
}
