/** Keeps what a user has rolled back from a step, until a fix is named or deployed. @module */
import { identifyApproval } from "../../api/state/mod.ts";
import type { ClusterRecord } from "./cluster_records.ts";
import type { StepContext } from "./context.ts";
import { isClusterOutdated } from "./gates.ts";
import { assignClusters } from "./step_clusters.ts";
import type { ClusterState, RollbackComparison } from "./types.ts";

const MAX_ROLLED_BACK = 5;

/** Remembers what the step's pin rolls back. That is read from the history, which earlier versions of Convoy wrote too. */
export function recordRollback({ input, record, records }: StepContext, own: readonly ClusterState[]): void {
  if (record.status.trigger !== "Pin" || record.entry?.trigger !== "Rollback") return;
  const undone = input.progress.history.filter(({ step }) => step === record.status.step).at(-2)?.revision;
  if (!record.isNewer(undone, record.status.revision)) return;
  for (const { cluster } of own) {
    const stored = records.get(cluster);
    if (records.isSame(cluster, stored.passed[0]?.revision ?? record.status.revision, undone!)) continue;
    addRolledBack(stored, [undone!]);
  }
}

export function addRolledBack(stored: ClusterRecord, revisions: readonly string[]): void {
  if (revisions.length === 0) return;
  stored.rolledBack = [...new Set([...revisions, ...stored.rolledBack ?? []])].slice(0, MAX_ROLLED_BACK);
}

/** Earlier versions compared lines of Git. A revision that they withheld keeps waiting, so that an upgrade deploys nothing. */
export function keepWithheld({ input, record: { status }, records }: StepContext): void {
  if (status.withheld?.reason !== "RolledBack" || status.repeatsRollback) return;
  const own = input.progress.records?.filter(({ step, rolledBack }) => step === status.step && rolledBack) ?? [];
  for (const stored of own.flatMap(({ clusters }) => Object.keys(clusters)).map((name) => records.get(name))) {
    stored.rolledBack = [...new Set([status.withheld.revision, ...stored.rolledBack!])];
  }
}

/** At the end of a rollback's pin, discards the waiting revisions before the newest, which is probably the fix. */
export function endRollbackPin(context: StepContext): void {
  const { input, record, records } = context;
  const { own } = assignClusters(context, record.status.revision!);
  recordRollback(context, own);
  if (record.entry?.trigger === "Rollback" || own.some(({ cluster }) => records.get(cluster).rolledBack)) {
    record.status.discardedBefore = input.progress.revisions[0]!.sequence;
  }
}

/** Ends the step's rollback with the fix that a user has named. Each request counts once. */
export function acceptFix(context: StepContext): void {
  const { input, record, records } = context;
  const { status } = record;
  const fix = input.spec.fixes?.find(({ step }) => step === status.step);
  const isNew = fix && identifyApproval(fix) !== status.acceptedFix;
  status.acceptedFix = fix && identifyApproval(fix);
  if (!isNew) return;
  status.discardedBefore = record.find(fix.revision)?.sequence;
  if (status.failedRevision === fix.revision) status.retrying = true;
  for (const { cluster } of assignClusters(context, status.revision ?? input.progress.revisions[0]!.revision).own) {
    records.get(cluster).rolledBack = undefined;
  }
}

/**
 * Forgets the rollbacks that the step has moved past, because merging their changes again is then a request for them.
 * While one remains, records for readers whether the revisions that the step may get next repeat it.
 */
export function updateRollbacks(context: StepContext, own: readonly ClusterState[]): void {
  const { input: { progress: { revisions } }, record, records } = context;
  const { status } = record;
  for (const stored of own.map(({ cluster }) => records.get(cluster))) {
    const rest = stored.rolledBack?.filter((id) => record.isNewer(id, status.revision));
    stored.rolledBack = rest?.length ? rest : undefined;
  }
  if ((record.revision?.sequence ?? 0) >= (status.discardedBefore ?? 0)) delete status.discardedBefore;
  if (!own.some(({ cluster }) => records.get(cluster).rolledBack)) return void delete status.repeatsRollback;
  const ready = revisions.find((one) => one.renderRef && record.mayRun(one) && !record.isDiscarded(one));
  const ids = new Set([revisions[0]!.revision, ready?.revision ?? [], status.withheld?.revision ?? []].flat());
  status.repeatsRollback = Object.fromEntries([...ids].flatMap((id) => {
    const result = compareWithRollback(context, id);
    return result === "Loading" ? [] : [[id, result]];
  }));
}

/** Whether a revision has what was rolled back on any of the step's clusters. It may have, if none can be compared. */
export function compareWithRollback(context: StepContext, id: string): boolean | "Loading" {
  const { input, record, records } = context;
  if (!input.progress.records?.some(({ rolledBack }) => rolledBack) && record.status.trigger === "Promotion") {
    return false;
  }
  const results = new Set<RollbackComparison>();
  for (const state of assignClusters(context, id).own) {
    const { rolledBack } = records.get(state.cluster);
    if (!rolledBack) continue;
    // Skip a cluster if it already runs the revision `id` and has finished its rollback. An unfinished rollback still
    // needs the comparison, because deploying `id` would cancel it.
    const base = records.compare(state.cluster, findBase(context, state.cluster));
    if (!isClusterOutdated(state) && !(base && isClusterOutdated(base))) continue;
    for (const undone of rolledBack) results.add(compareCluster(context, state, undone, id));
    // The first cluster often settles it, which saves the Renders of all others.
    if (results.has(true) || (results.has("Loading") && !results.has(false))) break;
  }
  if (results.has(true)) return true;
  // A restart loses the Renders, and must not change the step's state.
  if (results.has("Loading")) return record.status.repeatsRollback?.[id] ?? "Loading";
  return results.has("Unknown") && !results.has(false);
}

function compareCluster(context: StepContext, state: ClusterState, bad: string, candidate: string): RollbackComparison {
  const { input, record, records } = context;
  const { cluster } = state;
  if (records.isSame(cluster, bad, candidate) || record.isNewer(bad, candidate)) return true;
  const good = findBase(context, cluster);
  if (state.unreachableSince !== undefined || ![good, bad, candidate].every((id) => records.compare(cluster, id))) {
    return "Unknown";
  }
  return input.compareWithRollback?.(cluster, { good: good!, bad, candidate }) ?? "Unknown";
}

/** Returns the revision whose content the cluster has. */
export function findBase({ record, records }: StepContext, cluster: string): string | undefined {
  const { passed, unproven } = records.get(cluster);
  return unproven ? record.status.revision : passed[0]?.revision;
}
