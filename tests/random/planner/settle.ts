/** Lets the set and its Releases react to an action, and checks each apply. @module */
import { isHeldBySet, reconcile } from "./driver.ts";
import { recordChange, recordEvidence, recordFault, recordRun } from "./ledger.ts";
import { applyContent, hasFailedPods, type ModelCluster, Violation, type World } from "./model.ts";
import { checkApply } from "./rules.ts";

const MAX_ROUNDS = 12;

/** Alternates between the set and the Releases until no Release changes. A round takes one second. */
export async function settle(world: World): Promise<void> {
  for (const cluster of world.clusters) {
    if (hasFailedPods(cluster) && cluster.runs.at(-1)!.fault !== "Pods") recordFault(world, cluster, "Pods");
  }
  for (let round = 0; round < MAX_ROUNDS; round++) {
    if (world.changes.length > 0) recordEvidence(world);
    const written = await reconcile(world, (cluster) => recordFault(world, cluster, "Check"));
    if (world.isSetPaused && written.size > 0) throw new Violation("5/set-paused", "a paused set writes a Release");
    recordChange(world);
    recordEvidence(world);
    for (const [cluster, content] of written) cluster.desired = content;
    world.now += 1000;
    const changed = world.clusters.filter((cluster) => reconcileRelease(world, cluster));
    if (written.size + changed.length === 0) return;
  }
  throw new Violation("7/endless-updates", `the Releases still change after ${MAX_ROUNDS} reconciles`);
}

/** Takes the place of the Release controller. Returns whether the Release's status has changed. */
function reconcileRelease(world: World, cluster: ModelCluster): boolean {
  const before = cluster.wait;
  cluster.wait = findWait(world, cluster);
  if (cluster.wait || cluster.desired === cluster.applied) return cluster.wait !== before;
  world.trace?.(`  ${cluster.name} applies ${cluster.desired}`);
  checkApply(world, cluster);
  recordRun(world, cluster);
  applyContent(world, cluster);
  return true;
}

function findWait(world: World, cluster: ModelCluster): ModelCluster["wait"] {
  if (cluster.isPaused) return "Suspended";
  if (cluster.desired === cluster.applied) return undefined;
  if (cluster.isFrozen && !world.hub.releases[cluster.name]!.overridesFreeze) return "Frozen";
  if (cluster.isHeld) return "WaitingForDependency";
  return isHeldBySet(world, cluster) ? "WaitingForPromotion" : undefined;
}
