/** Decides which Releases a set writes and deletes. This step writes nothing. @module */
import { waitForForeignSuccessors } from "./removal/foreign_successors.ts";
import { readChanges } from "../../shared/api/history/mod.ts";
import { type Cluster, clusterKey, isRetryPending, type Release } from "../../shared/api/mod.ts";
import { listWindows, nextValidOpening, selectsCluster } from "../../shared/api/releaseset/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import type { SetDeps } from "./deps.ts";
import { planEndedRemoval, planEnvironments } from "./environments/plan.ts";
import { describeUnconfirmed, hasEnvironmentEnded } from "../../shared/releaseset/removal/environments.ts";
import { Fleet } from "./fleet.ts";
import { checkClusterGrant, hasUnsuppliedReader, listMembers } from "./indexes.ts";
import type { Pass } from "./load.ts";
import type { ObservedCluster } from "./observe/cluster_state.ts";
import type { ObservedMember } from "../../shared/releaseset/members/members.ts";
import { awaitsHeartbeat, getObservedSince } from "./observe/observed_health.ts";
import {
  type CheckReader,
  listUnknownClusters,
  type Plan,
  type PlanInput,
  planRollout,
} from "../../shared/releaseset/steps/mod.ts";
import { describeDisplaced, listDisplaced } from "./removal/displaced.ts";
import { describeParentLimit } from "../../shared/releaseset/removal/parent_limit.ts";
import { planRemoval, type Removal } from "../../shared/releaseset/removal/removal.ts";
import type { ItemRemovalPlan } from "./removal/removed_items.ts";
import { checkUninstalls } from "../../shared/releaseset/removal/uninstalls.ts";
import type { CurrentInputs } from "./revisions/current_inputs.ts";
import type { SetOrder } from "../../shared/releaseset/order/mod.ts";
import { listUpdates } from "./writes.ts";

/** What a reconcile reports and then executes. */
export interface Decision {
  fleet: Fleet;
  plan: Plan;
  /** The clusters, compared with the revisions of their steps. */
  assigned: readonly ObservedCluster[];
  removals: ItemRemovalPlan;
  unknownClusters: readonly string[];
  /** The value of `status.addedSince`, in ms since the epoch. */
  addedSince: number | undefined;
}

/**
 * Returns undefined if the plan relies on health that the health loop has yet to confirm.
 * @param inputs undefined while they cannot be read
 */
export async function decide(
  deps: SetDeps,
  pass: Pass,
  inputs: CurrentInputs | undefined,
  order: SetOrder,
): Promise<Decision | undefined> {
  const { set, cache, now } = pass;
  const { heartbeats } = deps;
  const fleet = observeFleet(deps, pass, inputs);
  fleet.removal = await guardRemoval(deps, pass, fleet, inputs);
  let plan = planSet(deps, pass, fleet, inputs);
  while (await cache.differences.loadRequested()) plan = planSet(deps, pass, fleet, inputs);
  cache.differences.deleteUnused();
  cache.workloads.deleteUnused();
  cache.rollbacks.deleteUnused();
  const addedSince = cache.delayTimer.retainAddedSince(set, now, {
    removes: fleet.unmatched.length > 0,
    adds: listUpdates(set, fleet, plan).some(({ member }) => !member.live),
  });
  if (heartbeats && awaitsHeartbeat(heartbeats, set, plan, (id) => fleet.observe(id))) return undefined;

  const assigned = fleet.assign(plan);
  const removals = await waitForForeignSuccessors(
    deps,
    order,
    fleet.findRemovedItems(assigned).plan(fleet.removal, plan),
  );
  const displaced = listDisplaced(set, fleet.members, assigned, deps.repositories);
  const isWindowOpen = fleet.ended.length > 0 && nextValidOpening(listWindows(set.spec), now) === now;
  const ended = planEndedRemoval(set, fleet.ended, {
    findCluster: findCluster.bind(undefined, deps),
    now,
    isWindowOpen,
  });
  removals.delete.push(...displaced, ended);
  removals.pending = describeDisplaced(displaced) ?? removals.pending ?? ended.pending;
  return { fleet, plan, assigned, removals, unknownClusters: listUnknownClusters(pass), addedSince };
}

/** Compares the cached Releases with the revisions. It sends no request. */
export function observeFleet(
  deps: SetDeps,
  { set, cache, selected, revisions: { progress, loaded }, now }: Pass,
  inputs: CurrentInputs | undefined,
): Fleet {
  const { releases, repositories, heartbeats, clock } = deps;
  const { namespace = "" } = set.metadata;
  const { steps = [] } = set.spec.strategy;
  const ids = progress.revisions.map(({ revision }) => revision);
  const input = {
    set,
    clusters: selected.map((object) => ({
      object,
      steps: steps.map((step) => selectsCluster(step.clusters, object)),
    })),
    revisions: ids,
    releases: listMembers(releases, set),
    release: (name: string) => releases.get(`${namespace}/${name}`),
    inventory: (release: Release) => deps.inventories.get(keyOf(release)),
    hasUnsuppliedReader: (cluster: string) => hasUnsuppliedReader(releases, set, cluster),
    checkGrant: checkClusterGrant.bind(undefined, deps),
    written: cache.writer.written,
    rejected: cache.writer.rejected,
    heartbeats,
    now,
    monotonicNow: clock.monotonic(),
  };
  // The current inputs yield the same Releases as the newest revision, and also know the latest commit.
  const revisions = inputs ? new Map(loaded).set(ids[0]!, inputs.candidate) : loaded;
  const isEnded = inputs &&
    ((release: Release) => hasEnvironmentEnded(set, inputs, release, findCluster.bind(undefined, deps)));
  return new Fleet(input, revisions, repositories, isEnded, progress);
}

async function guardRemoval(
  deps: SetDeps,
  { set, cache, selected, revisions, signal }: Pass,
  { members, unmatched }: Fleet,
  inputs: CurrentInputs | undefined,
): Promise<Removal> {
  const { clock } = deps;
  const isOutdated = inputs?.isOutdated ?? true;
  const matched = members.map(({ key }) => key);
  const membership = { clusters: selected, unmatched, total: matched.length + unmatched.length };
  const parentLimit = await describeParentLimit({ ...deps, signal }, set, membership);
  const before = set.status?.unmatched;
  const restored = set.status?.restoreRevision !== undefined;
  const now = clock.now();
  const { delayTimer } = cache;
  delayTimer.advanceTo(clock.monotonic(), isOutdated);
  const measure = (checkpointMs: number | undefined): number => delayTimer.measure(checkpointMs);
  const uninstalls = inputs && await checkUninstalls(deps, {
    resolved: inputs.resolved,
    revisions: revisions.progress.revisions.flatMap(({ revision }) => revisions.loaded.get(revision) ?? []),
    selected,
    members,
    unmatched,
    addedSince: delayTimer.getAddedSince(set, now),
  }, signal);
  if (uninstalls) uninstalls.doubt = describeUnconfirmed(inputs, unmatched) ?? uninstalls.doubt;
  const guards = { before, restored, isOutdated, parentLimit, uninstalls };
  const names = selected.map(({ metadata }) => metadata.name);
  return planRemoval({ ...guards, spec: set.spec, unmatched, matched, selected: names, measure, now });
}

/** Plans the steps. It sends no request. */
export function planSet(deps: SetDeps, pass: Pass, fleet: Fleet, inputs: CurrentInputs | undefined): Plan {
  const isNewestUncertain = inputs === undefined;
  const { set, cache, revisions: { progress, finishedBeforeUpgrade }, sync, now } = pass;
  // Releases that follow their source wait for the newest template, so a queued step could not finish an older one.
  const restarts = set.spec.strategy.commits === "Follow" &&
    (getOwner(set) ?? set.spec.items?.git?.files) !== undefined;
  const { spec, status } = set;
  const input: PlanInput = {
    metadata: set.metadata,
    spec: restarts ? { ...spec, strategy: { ...spec.strategy, onChange: "Restart" } } : spec,
    status,
    changes: readChanges(set),

    progress,
    observe: (revision) => fleet.observe(revision),
    unknownClusters: listUnknownClusters(pass),
    formerClusters: fleet.unmatched.map(({ spec }) => spec.cluster.name),
    predictWorkloads: (member) =>
      cache.workloads.predict(set, member as ObservedMember, (one) => findCluster(deps, one)),
    listDifferences: (cluster, base, revision) =>
      cache.differences.list(fleet.find(base, cluster)!, fleet.find(revision, cluster)!),
    compareWithRollback: (cluster, { good, bad, candidate }) =>
      cache.rollbacks.compare(set, {
        good: fleet.find(good, cluster)!,
        bad: fleet.find(bad, cluster)!,
        candidate: fleet.find(candidate, cluster)!,
      }),
    readCheck: createCheckReader(deps, pass, fleet),
    soakTimer: cache.soakTimer.advanceTo(deps.clock.monotonic()),
    now,
    opensAt: nextValidOpening(listWindows(spec), now),
    observedSince: getObservedSince(set, now),
    isRetryRequested: !isNewestUncertain && sync !== undefined && sync.error === undefined && isRetryPending(set),
    isNewestUncertain,
    finishedBeforeUpgrade,
  };
  return spec.items?.pullRequests ? planEnvironments(input, fleet, inputs?.pullRequests) : planRollout(input);
}

function createCheckReader(deps: SetDeps, { set, selected, revisions }: Pass, fleet: Fleet): CheckReader {
  const clusters = new Map(selected.map((cluster) => [cluster.metadata.name, cluster]));
  const find = (name: string) => {
    const cluster = clusters.get(name);
    const members = fleet.find(revisions.progress.revisions[0]!.revision, name)?.members;
    const spec = members?.find(({ content }) => content)?.content?.spec;
    // A check before the step also runs for a cluster that has no Release yet.
    const desired = spec && { metadata: { name: set.metadata.name, namespace: set.metadata.namespace }, spec };
    return cluster && { cluster, release: members?.find(({ live }) => live)?.live ?? desired as Release | undefined };
  };
  return deps.checks.reader(set, find);
}

function findCluster({ clusters }: SetDeps, release: Release): Cluster | undefined {
  return clusters.get(clusterKey(release));
}
