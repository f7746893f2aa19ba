/**
 * Keeps the gates in force between the update of a Release and its rollout, which a dependency, a pause or a manual sync
 * can delay. The Release controller reads the result from the cluster's record.
 * @module
 */
import { describeStep } from "../../api/state/mod.ts";
import type { StepContext, StepResult } from "./context.ts";
import type { ClusterState, Reason, ReleaseEvidence } from "./types.ts";

const GATES: Partial<Record<Reason, string>> = {
  WaitingForApproval: "waits for an approval",
  WaitingForChecks: "waits for its checks",
};

/** Whether the cluster has new content from the step's revision, and none of its Releases has started to roll that out. */
export function isDelayed({ record, records }: StepContext, { cluster, current, members }: ClusterState): boolean {
  if (!current || !members.some(({ rollout }) => rollout === "Delayed")) return false;
  const passed = records.compareWithPassed(cluster)?.members;
  const isUnchanged = ({ digest }: ReleaseEvidence): boolean =>
    passed?.some((other) => other.digest === digest) === true;
  return !records.isProven(cluster, record.status.revision!) &&
    members.every((member) => member.rollout === "Delayed" || isUnchanged(member));
}

export function recordHolds(result: StepResult): void {
  const { context: { input, record, records }, clusters } = result;
  for (const state of [...clusters.own, ...clusters.reserved]) {
    const own = records.get(state.cluster);
    own.hold = undefined;
    // A revision that was undone can have added Releases.
    const newest = records.compare(state.cluster, input.progress.revisions[0]!.revision)?.members ?? [];
    const unfinished = [...state.members, ...newest].filter(({ rollout, lastUpdate }) => rollout && lastUpdate?.step);
    if (unfinished.length === 0) continue;
    const gate = findClosedGate(result, state);
    const allowed = new Set(
      [...gate ? [] : state.members, ...records.compareWithPassed(state.cluster)?.members ?? []]
        .filter(({ isGiven }) => isGiven).map(({ item }) => item),
    );
    const held = unfinished.filter(({ item }) => !allowed.has(item)).map(({ lastUpdate }) => lastUpdate!.revision);
    if (held.length === 0) continue;
    const message = `${describeStep(input, record.status.step)} ${gate ?? "has another revision now"}`;
    own.hold = { revisions: [...new Set(held)].sort(), message };
  }
}

/** Returns what keeps the cluster from starting the revision of its step. */
function findClosedGate({ context, running, isPinned }: StepResult, state: ClusterState): string | undefined {
  const { input, record } = context;
  if (isPinned || record.status.trigger === "Rollback") return undefined;
  if (!running || !record.mayDeploy()) return "waits until the revision has passed the earlier steps";
  if (!isDelayed(context, state)) return undefined;
  if (input.spec.suspend) return "is paused by spec.suspend";
  if (input.opensAt !== input.now) return "waits for a window";
  const hasFailedElsewhere = running.suspects?.every(({ cluster }) => cluster !== state.cluster);
  return hasFailedElsewhere ? "has failed on another cluster" : GATES[running.reason];
}
