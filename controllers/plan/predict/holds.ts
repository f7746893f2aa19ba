/** Lists why a Release would not act on a merge immediately. @module */
import { clusterKey, isHubOnly, type Release } from "../../../shared/api/mod.ts";
import { activePin, describeFreeze, type Mode, readFreeze } from "../../../shared/api/state/mod.ts";
import type { PlanContext } from "./context.ts";

/** @param needsSync whether the Render is one that `syncPolicy: Manual` holds back */
export function listHolds(
  { clusters, clock }: PlanContext,
  release: Release,
  mode: Mode,
  needsSync: boolean,
): string[] {
  const { spec } = release;
  const cluster = isHubOnly(release) ? undefined : clusters.get(clusterKey(release));
  const freeze = readFreeze(cluster, clock.now());
  const pin = mode === "Manage" && activePin(release, clock.now());
  return [
    mode !== "Delete" && spec.suspend && "the Release is paused (spec.suspend)",
    cluster?.spec.suspend && `Cluster ${spec.cluster.name} is suspended (spec.suspend)`,
    freeze && describeFreeze(spec.cluster.name, freeze),
    pin && `the Release is pinned to ${pin.revision ?? pin.renderRef}`,
    needsSync && spec.syncPolicy === "Manual" && "the Release waits for a sync, because spec.syncPolicy is Manual",
  ].filter((hold) => typeof hold === "string");
}
