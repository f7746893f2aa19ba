/** Holds a rollout back until its lower cluster waves and its dependencies are ready. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { describeNotReady, readReleaseState } from "../../../shared/api/state/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { formatList } from "../common/format.ts";
import { releasesOfTenant } from "../common/indexes.ts";
import { activePin } from "../common/queries.ts";
import { FAST_POLL_MS } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import { isRollbackTarget } from "../desired/rollback.ts";
import type { DesiredState, SettledState } from "../desired/select_render.ts";
import { relatedReleases } from "../peers/foreign_releases.ts";
import { checkLowerWaves, type DescribeUnready, listLowerWaves } from "./cluster_wave.ts";
import { checkCycle, checkDependencies, listHealthDependencies } from "./dependencies.ts";

const HEARTBEAT_POLL_MS = 1_000;

type PredecessorContext = Uses<
  "release" | "status" | "releases" | "foreign" | "peers" | "heartbeats" | "wallTime" | "signal"
>;

/** Returns `Blocked` if the Release waits for itself. The active Render is maintained even then. */
export function checkOrderIsPossible(
  ctx: PredecessorContext,
  selected: DesiredState | SettledState,
): Blocked | undefined {
  return selected.isFallback || isPinnedInPlace(ctx, selected)
    ? undefined
    : checkCycle(relatedReleases(ctx), ctx.release);
}

/**
 * Returns `Blocked` while a Release that comes before this one is not ready. Only a new or resumed rollout waits. A running
 * rollout, a sync, a mutation, a pin and a rollback do not.
 */
export async function checkPredecessors(ctx: PredecessorContext, desired: DesiredState): Promise<Blocked | undefined> {
  const { release, status, peers, wallTime } = ctx;
  const { plan, rendered } = desired;
  const isOrdered = plan.rollout === "Resume" || (plan.rollout === "Start" && !isRollbackTarget(status, rendered));
  if (!isOrdered || (plan.rollout === "Start" && isPinnedInPlace(ctx, desired))) return undefined;
  const releases = relatedReleases(ctx);
  const describeUnready: DescribeUnready = (other, until) =>
    describeNotReady(readReleaseState(other), until) ??
      (!other.spec.observeOnly && peers.isBehind(other, release, rendered, wallTime)
        ? "it has not applied this revision yet"
        : undefined);
  const others = release.spec.clusterWave > 0 ? releasesOfTenant(releases, release) : [];
  return checkDependencies(releases, release, describeUnready) ?? checkLowerWaves(release, others, describeUnready) ??
    confirmHealth(ctx, listLowerWaves(release, others), listHealthDependencies(releases, release)) ??
    await ctx.foreign?.confirmDependencies(release, ctx.signal);
}

/** Whether a pin selects the Render of an installed application. A new installation still needs its dependencies. */
function isPinnedInPlace(
  { release, status, wallTime }: PredecessorContext,
  { cluster }: DesiredState | SettledState,
): boolean {
  return activePin(release, wallTime) !== undefined && cluster.change !== "Replaced" &&
    status.interruptedBy !== "Retirement";
}

/** Returns `Blocked` until the health loop has confirmed that the health of these Releases is current. */
function confirmHealth(
  { release, heartbeats }: PredecessorContext,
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
  const cause = outage ?? "the health loop's next heartbeat will confirm it";
  return new Blocked(
    reason,
    `${subject} waits for the current health of ${names}: ${cause}`,
    outage ? FAST_POLL_MS : HEARTBEAT_POLL_MS,
  );
}
