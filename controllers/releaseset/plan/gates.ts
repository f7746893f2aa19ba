/** The gates that a step passes before it starts a revision, and again before it updates any cluster. @module */
import { findApproval } from "../../../shared/api/state/mod.ts";
import { describeCheck, readOpenChecks } from "./checks.ts";
import { formatClusters, participates, type StepContext } from "./context.ts";
import type { ClusterState, StepClusters, Verdict } from "./types.ts";

/** Returns the first gate that keeps the step from starting a revision. */
export function checkStart(
  context: StepContext,
  revision: string,
  { own, shared, later }: StepClusters,
): Verdict | undefined {
  const { steps = [] } = context.input.spec.strategy;
  const approving = steps.flatMap(({ approval, upTo }, i) =>
    i > context.index && approval === "Required" && upTo === "100%" ? i : []
  );
  // The step also guards the later clusters that have no approval of their own.
  const guarded = [...own, ...later.filter((state) => !approving.some((i) => state.steps[i]))];
  if (!guarded.some(isOutdated)) return undefined;
  const outdated = own.filter((state) => !state.current && participates(context, state));
  const checked = (own.length > 0 ? own : shared).filter((state) => participates(context, state));
  return checkPermission(context, revision, outdated.length > 0 ? outdated : checked) ?? checkTime(context, outdated);
}

/** Returns the first gate that keeps the step from updating these clusters to its revision. */
export function checkUpdate(context: StepContext, outdated: readonly ClusterState[]): Verdict | undefined {
  if (outdated.length === 0) return undefined;
  return checkPermission(context, context.record.status.revision!, outdated) ?? checkTime(context, outdated);
}

/** A held Release counts, because it gets the revision when its hold ends. */
function isOutdated({ current, members }: ClusterState): boolean {
  return !current || members.some((member) => !member.current);
}

function checkPermission(
  context: StepContext,
  revision: string,
  outdated: readonly ClusterState[],
): Verdict | undefined {
  const { input, step, record } = context;
  if (input.spec.suspend) return { reason: "Suspended", message: "The rollout is suspended by spec.suspend" };
  if (step.approval === "Required" && record.status.approvedRevision !== revision) {
    const approval = findApproval(input.spec, record.status.step, revision);
    if (!approval) {
      const message = "Waiting for approval: run convoy approve, or POST …/approve";
      return { reason: "WaitingForApproval", message, isStuck: true };
    }
    if (record.status.revision === revision) record.approve(approval);
  }
  const open = readOpenChecks(context, "Before", revision, outdated);
  if (open.length === 0) return undefined;
  return { reason: "WaitingForChecks", message: `Waiting for checks: ${open.map(describeCheck).join(", ")}` };
}

function checkTime({ input: { opensAt, now } }: StepContext, outdated: readonly ClusterState[]): Verdict | undefined {
  if (outdated.length === 0) return undefined;
  if (opensAt === now) return checkFreeze(outdated);
  const when = opensAt === undefined ? "none will open again" : `the next opens at ${new Date(opensAt).toISOString()}`;
  const message = `No window in spec.strategy.windows is open and ${when}`;
  return { reason: "WaitingForWindow", message, requeueAt: opensAt };
}

/** The step waits for its frozen clusters once it has updated the others. */
export function checkFreeze(outdated: readonly ClusterState[]): Verdict | undefined {
  if (outdated.length === 0 || !outdated.every(({ isFrozen }) => isFrozen)) return undefined;
  return { reason: "Frozen", message: `Waiting for the end of the freeze of ${formatClusters(outdated)}` };
}
