/** Decides whether the live objects and the Pods of a step's clusters are evidence for its revision. @module */
import { POD_SETTLE_MS } from "../../api/state/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import { formatClusters, getSoakMs, type StepContext } from "./context.ts";
import { deployNothing, isEvidence, SKIP_HINT, wait } from "./evidence.ts";
import type { ClusterState, ReleaseEvidence, StepClusters, Verdict, Workload } from "./types.ts";

/** Returns the wait for clusters that do not run exactly the revision. */
export function describeDifference(states: readonly ClusterState[]): Verdict | undefined {
  const drifted = states.filter(({ difference }) => difference);
  if (drifted.length === 0) return undefined;
  return wait(
    `Waiting until ${formatClusters(drifted)} is in sync (${drifted[0]!.difference!.message}): ` +
      `correct the drift, exclude the fields with drift.ignore, ${SKIP_HINT}`,
  );
}

/** Whether later clusters or a soak period rely on the step. Otherwise it only has to show that the Pods it changed work. */
function isReliedOn({ step }: StepContext, { later }: StepClusters): boolean {
  return getSoakMs(step) > 0 || !deployNothing(later);
}

function listChanged({ record, records }: StepContext, states: readonly ClusterState[]): ClusterState[] {
  return states.filter(({ cluster }) => !records.isProven(cluster, record.status.revision!));
}

/** Returns what is missing until the clusters are known to run exactly the revision. */
export function checkInSync(
  context: StepContext,
  healthy: readonly ClusterState[],
  clusters: StepClusters,
): Verdict | undefined {
  if (!isReliedOn(context, clusters)) {
    return describeDifference(listChanged(context, healthy).filter(({ difference }) => difference?.isInPods));
  }
  const unobserved = healthy.filter(({ driftOutage }) => driftOutage !== undefined);
  if (unobserved.length > 0) {
    const message = `Waiting for the drift check of ${formatClusters(unobserved)}: ${unobserved[0]!.driftOutage}`;
    return { reason: "WaitingForObserver", message };
  }
  const unsteady = healthy.filter(({ steadySince }) => steadySince === undefined);
  if (unsteady.length === 0) return undefined;
  return describeDifference(unsteady) ??
    { reason: "Progressing", message: `Waiting until InSync is True on ${formatClusters(unsteady)}` };
}

/** Returns the wait until the Pods are known to have stayed up. It does not interrupt a soak period. */
export function checkPods(
  context: StepContext,
  healthy: readonly ClusterState[],
  clusters: StepClusters,
): Verdict | undefined {
  const { input, step, record: { status } } = context;
  const states = isReliedOn(context, clusters) ? healthy : listChanged(context, healthy);
  if (states.some(({ podsUnknown }) => podsUnknown !== undefined)) {
    return { reason: "Soaking", message: describeSettling(states), requeueAt: input.now + 1000 };
  }
  const settling = states.filter(({ settlesAt }) => step.soak === undefined && settlesAt !== undefined);
  if (settling.length === 0) return undefined;
  const endsAt = Math.max(...settling.map(({ settlesAt }) => settlesAt!));
  status.soakEndsAt = rfc3339(endsAt);
  return { reason: "Soaking", message: describeSettling(settling), requeueAt: Math.max(endsAt, input.now + 1000) };
}

/**
 * Lists the updated clusters that use up `maxUnavailable` because their Pods have yet to stay up. That holds for the first
 * batch of a change. An installation has nothing to make unavailable.
 */
export function listSettling(context: StepContext, active: readonly ClusterState[], budget: number): ClusterState[] {
  const { step, record: { status } } = context;
  if (status.passed || !status.passedRevision || (step.soak !== undefined && getSoakMs(step) < POD_SETTLE_MS)) {
    return [];
  }
  const updated = listChanged(context, active.filter(({ current, health }) => current && health === "Succeeded"));
  const settling = updated.filter(({ settlesAt, podsUnknown }) => settlesAt !== undefined || podsUnknown !== undefined);
  return updated.length - settling.length < budget ? settling : [];
}

export function describeSettling(states: readonly ClusterState[]): string {
  const unknown = states.filter(({ podsUnknown }) => podsUnknown !== undefined);
  if (unknown.length > 0) return `Waiting for the Pods on ${formatClusters(unknown)}: ${unknown[0]!.podsUnknown}`;
  return `Waiting until the new Pods on ${formatClusters(states)} have stayed up for ${POD_SETTLE_MS / 1000}s`;
}

/** Keeps a changed workload of which no Pod has run from the later clusters where it has Pods. */
export function checkIdleWorkloads(
  { input, records }: StepContext,
  healthy: readonly ClusterState[],
  { later }: StepClusters,
): Verdict | undefined {
  if (later.length === 0) return undefined;
  const own = healthy.flatMap(({ cluster, members }) =>
    members.filter(isEvidence).flatMap(({ item, workloads = [] }) => workloads.map((w) => ({ ...w, cluster, item })))
  );
  const idle = own.filter(({ cluster, untestedTemplate }) =>
    untestedTemplate && !records.wasAccepted(cluster, untestedTemplate)
  );
  if (idle.length === 0) return undefined;
  const identify = ({ kind, name }: Workload, item: string | undefined): string => `${item} ${kind} ${name}`;
  const known = new Set(own.map((workload) => identify(workload, workload.item)));
  const tested = new Set(own.filter((w) => !w.untestedTemplate).map((w) => identify(w, w.item)));
  const predict = input.predictWorkloads ?? (({ workloads = [] }: ReleaseEvidence) => workloads);
  let pending: Verdict | undefined;
  for (const [id, [workload]] of Map.groupBy(idle, (workload) => identify(workload, workload.item))) {
    const { kind, name, item, cluster } = workload!;
    const cause = `${kind} ${name} has changed, but has run no Pod on ${cluster}`;
    for (const state of tested.has(id) ? [] : later) {
      const member = state.members.find((other) => other.item === item && !other.current && other.deploys);
      const theirs = member ? predict(member)?.filter((other) => other.kind === kind) : [];
      if (!theirs) pending ??= { reason: "Soaking", message: `${cause}; checking whether later clusters run it` };
      const named = theirs?.filter((other) => other.name === name);
      // An overlay can give the workload another name on each cluster.
      const matches = named?.length ? named : theirs?.filter((other) => !known.has(identify(other, item)));
      if (!matches?.some(({ hasPods }) => hasPods)) continue;
      return wait(
        `${cause}, which proves nothing for ${state.cluster}, where it does run Pods: let it run a Pod, ${SKIP_HINT}`,
      );
    }
  }
  return pending;
}
