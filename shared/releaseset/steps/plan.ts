/**
 * Plans the next updates of a set from its recorded progress and the state of its clusters. A step passes only on
 * evidence for one revision, so a crash, a stale cache or a hold can delay a step but never skip one.
 * @module
 */
import { nextValidOpening } from "../../api/releaseset/mod.ts";
import { isDiscardedFromStep, selectUnspent } from "../../api/state/mod.ts";
import { selectUpdates } from "./budget.ts";
import { ClusterRecords } from "./cluster_records.ts";
import type { StepResult } from "./context.ts";
import { listReturning } from "./forced.ts";
import { recordHolds } from "./holds.ts";
import { recordMembers } from "./passes.ts";
import { StepRecord } from "./record.ts";
import { listRestores } from "./restores.ts";
import { recordStall } from "./stalls.ts";
import { planStep } from "./step.ts";
import { noteStarvation, setStepSummary, summarizeSteps } from "./summary.ts";
import { type Assignment, type Plan, type PlanInput, type Progress, REASONS, type StepSpec } from "./types.ts";

/** The implicit final step, which updates all remaining clusters. */
export const FINAL_STEP: StepSpec = { upTo: "100%", approval: "None" };

export function planRollout(stored: PlanInput): Plan {
  const steps = [...stored.spec.strategy.steps ?? [], FINAL_STEP];
  const progress = copyProgress(stored.progress, steps);
  const { approvals } = stored.spec;
  const input = {
    ...stored,
    progress,
    spec: { ...stored.spec, ...selectUnspent({ spec: stored.spec, status: progress }) },
  };
  const records = new ClusterRecords(input);
  const taken = new Set<string>();
  let record: StepRecord | undefined;
  const results = steps.map((step, index) => {
    record = new StepRecord(progress, index, input.now, record);
    const opensAt = step.windows ? nextValidOpening(step.windows, input.now) : input.opensAt;
    const result = planStep({
      input: { ...input, opensAt },
      approvals,
      step,
      index,
      isFinal: step === FINAL_STEP,
      record,
      records,
      taken,
    });
    for (const { cluster } of [...result.clusters.own, ...result.clusters.reserved]) taken.add(cluster);
    return result;
  });
  noteStarvation(results);
  const updates = selectUpdates(input, results);
  const updating = new Set(updates.chosen);
  for (const result of results) {
    recordMembers(result, updating);
    recordHolds(result);
    setStepSummary(result, updates);
    recordStall(result);
  }
  const { reason, message } = summarizeSteps(results, updates);
  const times = results.flatMap(({ running, waiting }) => [running?.requeueAt, waiting?.verdict.requeueAt])
    .filter((time) => time !== undefined);
  return {
    toUpdate: updates.chosen,
    toRestore: new Map(results.flatMap(listRestores)),
    assignments: new Map(
      results.flatMap((result) =>
        listAssignments(result).map((
          [cluster, own],
        ) => [cluster, { ...own, returning: listReturning(result.context, cluster, own.revision) }])
      ),
    ),
    progress: { ...copyDefined({ ...progress, records: undefined }), records: records.toStatus() },
    status: REASONS[reason],
    reason,
    message,
    ...(times.length > 0 && { requeueAt: Math.min(...times) }),
  };
}

/** Fields are cleared by setting them to undefined, which the stored form omits. */
export function copyDefined<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyDefined) as T;
  const copy = {} as T;
  for (const key in value) if (value[key] !== undefined) copy[key] = copyDefined(value[key]);
  return copy;
}

/** Returns a copy that has one status for each step. */
function copyProgress({ records, ...stored }: Progress, steps: readonly StepSpec[]): Progress {
  const progress: Progress = { ...copyDefined(stored), records };
  progress.steps = steps.map(({ name }, i) => ({
    ...progress.steps[i] ?? { clusters: 0, updated: 0, state: "Pending" },
    step: i + 1,
    name,
  }));
  return progress;
}

function listAssignments(
  { context: { input, record, records }, clusters, targets }: StepResult,
): [string, Assignment][] {
  const { revisions } = input.progress;
  const { step, state, nextRevision, withheld, revision = revisions[0]!.revision } = record.status;
  // Of the newer revisions, the one that has passed the most steps reaches this step first.
  const coming = revisions.filter((other) => record.isNewer(other.revision, record.status.revision))
    .filter((other) => !isDiscardedFromStep(record.status, other))
    .filter((other) => !withheld || record.isNewer(other.revision, withheld.revision))
    .filter((_, i) => i === 0 || input.spec.strategy.onChange === "Queue")
    .sort((a, b) => b.passedSteps - a.passedSteps)[0];
  const isStepRunning = state === "Progressing" || state === "Soaking";
  const assignment = { step, revision, next: nextRevision ?? coming?.revision, isStepRunning };
  // A cluster that gets its first Releases from a newer revision is part of that revision's preview.
  const waiting = clusters.reserved.filter(({ cluster }) =>
    records.compare(cluster, assignment.next)?.members.some(({ isMissing }) => isMissing)
  );
  return [...clusters.own, ...waiting].map((
    { cluster },
  ) => [cluster, { ...assignment, revision: targets?.get(cluster) ?? revision }]);
}
