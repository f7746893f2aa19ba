/** An approval covers the content that was reviewed, until the step leaves that content or moves past it. @module */
import {
  hasSameContent,
  identifyApproval,
  isDiscardedFromStep,
  listApprovals,
  type StepApproval,
} from "../../api/state/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import type { StepContext } from "./context.ts";
import { assignClusters, listGuarded } from "./step_clusters.ts";

/** Returns the approval of this revision, or of an earlier one that lets the same Releases through. */
export function findStepApproval({ input, record }: StepContext, revision: string): StepApproval | undefined {
  const { step, spentApprovals } = record.status;
  const open = listApprovals(input.spec).filter((one) =>
    one.step === step && !spentApprovals?.includes(identifyApproval(one))
  );
  return open.find((one) => one.revision === revision) ??
    open.find((one) =>
      record.isNewer(revision, one.revision) && hasSameContent({ status: input.progress }, step, one.revision, revision)
    );
}

/** Records the approvals and skips that must not count if their revision comes again, as it does after a revert of a revert. */
export function spendApprovals({ input: { progress }, approvals, record }: StepContext): void {
  const { step, revision: current, spentApprovals = [] } = record.status;
  const covers = ({ revision }: StepApproval, id: string | undefined): boolean =>
    hasSameContent({ status: progress }, step, revision, id);
  const isBehind = ({ revision }: StepApproval): boolean =>
    record.find(revision) !== undefined && record.isNewer(current, revision) ||
    isDiscardedFromStep(record.status, record.find(revision));
  const wasUsed = (approval: StepApproval): boolean =>
    progress.history.some((entry) =>
      entry.step === step && entry.approvedAt === approval.at && covers(approval, entry.revision)
    );
  const select = (all: readonly StepApproval[], isOver: (entry: StepApproval) => boolean): StepApproval[] =>
    all.filter((one) => one.step === step && (spentApprovals.includes(identifyApproval(one)) || isOver(one)));
  const spent = [
    ...select(listApprovals({ approvals }), (one) => !covers(one, current) && (isBehind(one) || wasUsed(one))),
    ...select(approvals?.skips ?? [], isBehind),
  ];
  record.status.spentApprovals = spent.length > 0 ? [...new Set(spent.map(identifyApproval))] : undefined;
}

/** Records what an approval of the step would let through, so that it is still known when a revision is no longer retained. */
export function recordStepDigests(context: StepContext): void {
  const { input, step, record: { status } } = context;
  if (step.approval !== "Required") return;
  for (const [age, entry] of input.progress.revisions.entries()) {
    if (age > 0 && (entry.stepDigests?.[status.step] || entry.revision !== status.nextRevision)) continue;
    const { own, later } = assignClusters(context, entry.revision);
    const releases = [...own, ...listGuarded(context, later)].flatMap(({ cluster, members }) =>
      members.map(({ item, digest = entry.revision }) => `${cluster} ${item} ${digest}`)
    );
    // If the step's gates apply to no Release, hash the revision ID instead. Otherwise all revisions would have the
    // same digest, so one approval would be valid for all, and a cluster that joins later could get an unreviewed
    // revision.
    const content = releases.sort().join() || entry.revision;
    entry.stepDigests = { ...entry.stepDigests, [status.step]: sha256(content).slice(0, 12) };
  }
}

/** Whether an approval matters to the step. After a rollback, it does even if the step requires none. */
export function asksForApproval({ input, step, index }: StepContext): boolean {
  return step.approval === "Required" ||
    (input.progress.records ?? []).some((one) => one.step === index + 1 && one.rolledBack);
}
