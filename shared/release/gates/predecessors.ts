/** Holds a rollout back until its lower cluster waves and its dependencies are ready. @module */
import {
  activeRender,
  appliedRender,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
} from "../../api/mod.ts";
import {
  activePin,
  describeNotReady,
  describeUnhealthy,
  isObservedApplication,
  isSyncedByReport,
  readReleaseState,
} from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ignoreNotFound, keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { getRelease } from "../../hub/mod.ts";
import { Blocked, dependencyKeys, FAST_POLL_MS, releasesOfTenant, toObjectKey } from "../common/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import { hasUnappliedSettings, isRollbackTarget, type PendingRollout, type SettledState } from "../desired/mod.ts";
import { relatedReleases } from "../peers/foreign_releases.ts";
import { checkLowerWaves, type DescribeUnready, listLowerWaves } from "./cluster_wave.ts";
import { checkCycle, checkDependencies, listHealthDependencies } from "./dependencies.ts";
import type { GateContext } from "../context.ts";
import { withCarriedRevisions } from "../../hub/unaffected/mod.ts";
import { checkToolHasApplied } from "./converted_order.ts";
import { wasStopped } from "./resume.ts";

const HEARTBEAT_POLL_MS = 1_000;

/**
 * Returns `Blocked` if dependencies and cluster waves form a cycle through this Release. The fallback is exempt, so
 * that the active Render is still maintained, and so is a pin of an installed application.
 */
export function checkOrderIsPossible(
  ctx: GateContext,
  selected: PendingRollout | SettledState,
): Blocked | undefined {
  return selected.isFallback || isPinnedInPlace(ctx, selected)
    ? undefined
    : checkCycle(relatedReleases(ctx), ctx.release);
}

/**
 * Returns `Blocked` while a Release that comes before this one is not ready. Only what may start or resume a rollout
 * waits. A running rollout, a sync, a mutation, a pin and a rollback do not.
 */
export async function checkPredecessors(ctx: GateContext, desired: PendingRollout): Promise<Blocked | undefined> {
  const { release, status, peers, wallTime } = ctx;
  const { plan, rendered } = desired;
  const mayStart = plan.rollout === "Start" || (!plan.rollout && desired.isProvisional);
  const isOrdered = plan.rollout === "Resume" || (mayStart && !isRollbackTarget(status, rendered));
  if (!isOrdered || (mayStart && isPinnedInPlace(ctx, desired))) return undefined;
  const releases = relatedReleases(ctx);
  const behind = new Map<string, string | undefined>();
  const carried = new Map<Release, Release>();
  const describeLag = (other: Release): string | undefined => {
    if (other.spec.observeOnly || !peers.isBehind(carried.get(other) ?? other, release, rendered, wallTime)) {
      return undefined;
    }
    const { name, namespace } = peers.findUnfetched(other, release, rendered)?.metadata ?? {};
    return name
      ? `its GitRepository has not fetched this commit yet; convoy sync gitrepo/${name} -n ${namespace} fetches it now`
      : "it has not applied this revision yet";
  };
  // A resume scales the workloads that are already deployed back up from zero. It only requires the Release's
  // dependencies and the Releases of lower cluster waves to be running. It does not wait for their pending changes.
  const isResume = rendered.renderRef === appliedRender(status)?.renderRef && desired.cluster.change === undefined &&
    wasStopped(ctx);
  const describeUnready: DescribeUnready = (other, until) =>
    isLeftToTool(other, until) || (isResume && isRunning(other, wallTime))
      ? undefined
      : describeNotReady(readReleaseState(other), until) ?? behind.get(keyOf(other)) ?? describeLag(other);
  const others = release.spec.clusterWave > 0 ? releasesOfTenant(releases, release) : [];
  const lower: Release[] = [];
  for (const other of listLowerWaves(release, others)) {
    if (!await awaitsPrune(ctx, other)) lower.push(other);
  }
  const compared = new Set([...lower, ...dependencyKeys(release).flatMap((key) => releases.get(key) ?? [])]);
  for (const other of compared) {
    if (other.spec.observeOnly || activePin(other, wallTime)) continue;
    if (peers.isBehind(other, release, rendered, wallTime)) {
      carried.set(other, await withCarriedRevisions({ ...ctx, ...peers.hub }, other));
      if (carried.get(other) === other) peers.waits.onAwaited(keyOf(other));
    }
    behind.set(keyOf(other), await peers.sets?.describeBehind(other, release));
  }
  return checkDependencies(releases, release, describeUnready) ?? checkLowerWaves(release, lower, describeUnready) ??
    checkToolHasApplied(ctx) ?? await checkFutureWaves(ctx, others) ??
    confirmHealth(ctx, lower, listHealthDependencies(releases, release)) ??
    await ctx.foreign?.confirmDependencies(release, ctx.signal);
}

/** Whether the health of an application that the other tool deploys is not needed, or says nothing about that application. */
function isLeftToTool(other: Release, until: string): boolean {
  const { Applied, InSync } = readReleaseState(other).conditions;
  return isObservedApplication(other) &&
    (until === "Applied" || (Applied.current?.status === "False" && !other.status!.next) ||
      isSyncedByReport(InSync.current));
}

/** Whether a Release is deployed and healthy, is not scaled to zero, and is in no rollout. */
function isRunning(other: Release, now: number): boolean {
  const { spec, status } = other;
  if (!status || spec.observeOnly || spec.desiredState === "Suspended" || spec.desiredState === "Retired") return false;
  const applied = appliedRender(status);
  return applied !== undefined && applied === activeRender(status) && !hasUnappliedSettings(other, now) &&
    !status.history?.some(({ result }) => result === "Progressing") && !describeUnhealthy(readReleaseState(other));
}

/** Returns `Blocked` while a ReleaseSet has yet to create a Release of a lower cluster wave. */
async function checkFutureWaves(
  { release, peers }: GateContext,
  existing: readonly Release[],
): Promise<Blocked | undefined> {
  const future = await peers.sets?.listFutureLowerWaves(release, existing) ?? [];
  if (future.length === 0) return undefined;
  const names = formatList([...new Set(future.map(({ set }) => set.metadata.name))].sort());
  const message =
    `Cluster wave ${release.spec.clusterWave} waits for ReleaseSet ${names} to create its Releases of a ` +
    "lower wave on this cluster";
  return new Blocked("WaitingForClusterWave", message, FAST_POLL_MS);
}

/**
 * Whether a Release of a lower wave was removed from its parent's Render and only waits to be pruned. Waiting for it
 * would deadlock, because the parent prunes only after its other children are healthy.
 */
async function awaitsPrune(ctx: GateContext, child: Release): Promise<boolean> {
  const { inventories, client, shard, signal } = ctx;
  if (findCondition(child.status?.conditions, "Applied")?.reason !== "WaitingForDependency") return false;
  const owner = getOwner(child);
  const parent = owner && await getRelease(ctx, owner.release, signal);
  if (!parent?.spec.prune) return false;
  // A shard caches only its own inventories.
  const inventory = inventories.get(keyOf(parent)) ?? (shard &&
    await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, toObjectKey(parent.metadata), { signal })));
  return ctx.peers.awaitsPrune(child, inventory);
}

/**
 * Whether the Render was chosen explicitly for an application that is already installed: by `spec.pin`, or by a pin or
 * rollback of a ReleaseSet's step. Such a rollout does not wait for other Releases. A new installation, as on a
 * replaced cluster or after a retirement, still needs its dependencies.
 */
function isPinnedInPlace(
  { release, status, peers, wallTime }: GateContext,
  { cluster }: PendingRollout | SettledState,
): boolean {
  const isForced = status.renderRef !== undefined && peers.sets?.isForced(release) === true;
  return (isForced || activePin(release, wallTime) !== undefined) && cluster.change !== "Replaced" &&
    status.interruptedBy !== "Retirement";
}

/** Returns `Blocked` until the health loop has confirmed that the health of these Releases is current. */
function confirmHealth(
  { release, heartbeats }: GateContext,
  lower: readonly Release[],
  dependencies: readonly Release[],
): Blocked | undefined {
  const assessed = [...new Set([...lower, ...dependencies])].filter(({ spec, status }) =>
    status?.waves?.length || spec.observeOnly
  );
  if (!heartbeats || heartbeats.confirmHealth(`Release ${keyOf(release)}`, assessed)) return undefined;
  const outage = assessed.map((other) => heartbeats.describeStale("health", other)).find(Boolean);
  const names = formatList(assessed.map(({ metadata }) => metadata.name).sort());
  const [reason, subject] = dependencies.length > 0
    ? ["WaitingForDependency", "spec.dependsOn"] as const
    : ["WaitingForClusterWave", `Cluster wave ${release.spec.clusterWave}`] as const;
  const cause = outage ?? "the observer's next heartbeat will confirm that the reported health is up to date";
  return new Blocked(
    reason,
    `${subject} waits for the current health of ${names}: ${cause}`,
    outage ? FAST_POLL_MS : HEARTBEAT_POLL_MS,
  );
}
