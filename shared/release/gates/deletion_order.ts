/** Releases that are deleted together are uninstalled in the reverse order of their rollout. @module */
import { isOrphaned } from "../../api/mod.ts";
import { Blocked, POLL_MS, releasesOfTenant } from "../common/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import type { Uses } from "../context.ts";
import { relatedReleases } from "../peers/foreign_releases.ts";
import { findTerminatingHigherWaves } from "./cluster_wave.ts";
import { findTerminatingDependents } from "./dependencies.ts";

type OrderContext = Uses<"release" | "releases" | "foreign">;

export function checkHigherWaves({ release, releases }: OrderContext): Blocked | undefined {
  const higher = findTerminatingHigherWaves(release, releasesOfTenant(releases, release)).filter((other) =>
    !isOrphaned(other)
  );
  if (higher.length === 0) return;
  const names = formatList(higher.map((o) => `${o.metadata.name} (wave ${o.spec.clusterWave})`));
  const message =
    `Cluster wave ${release.spec.clusterWave} waits for higher waves that are also being deleted: ${names}`;
  return new Blocked("Deleting", message, POLL_MS);
}

export function checkDependents(ctx: OrderContext): Blocked | undefined {
  const dependents = findTerminatingDependents(relatedReleases(ctx), ctx.release).filter((other) => !isOrphaned(other));
  if (dependents.length === 0) return;
  const names = formatList(dependents.map((other) => other.metadata.name).sort());
  return new Blocked("Deleting", `Waiting for dependents that are also being deleted: ${names}`, POLL_MS);
}
