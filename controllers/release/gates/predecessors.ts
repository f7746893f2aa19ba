/** Holds a rollout back until its lower cluster waves and its dependencies are ready. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { formatList } from "../common/format.ts";
import { releasesOfTenant } from "../common/indexes.ts";
import type { Uses } from "../context.ts";
import { relatedReleases } from "../peers/foreign_releases.ts";
import type { Rendered } from "../render/renderer.ts";
import { checkLowerWaves, listLowerWaves } from "./cluster_wave.ts";
import { checkDependencies, listHealthDependencies } from "./dependencies.ts";
import { FAST_POLL_MS } from "../desired/readiness.ts";

const HEARTBEAT_POLL_MS = 1_000;

type PredecessorContext = Uses<"release" | "releases" | "foreign" | "peers" | "heartbeats" | "now">;

/** Returns `Blocked` while a Release that comes before this one is not ready for the rollout of `rendered`. */
export function checkPredecessors(ctx: PredecessorContext, rendered: Rendered): Blocked | undefined {
  const { release, peers, now } = ctx, releases = relatedReleases(ctx);
  const isBehind = (other: Release) => peers.isBehind(other, release, rendered, now);
  const others = release.spec.clusterWave > 0 ? releasesOfTenant(releases, release) : [];
  return checkDependencies(releases, release, isBehind) ?? checkLowerWaves(release, others, isBehind) ??
    confirmHealth(ctx, listLowerWaves(release, others), listHealthDependencies(releases, release));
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
