/** When the faults and holds end, everything converges. @module */
import { findCondition } from "../../../../shared/kube/controller/mod.ts";
import { ACTIONS } from "../actions/mod.ts";
import { listUnconvergedShapes } from "../actions/shapes.ts";
import { formatObjects } from "../model/expected.ts";
import { isMutated, type ReleaseModel } from "../model/release.ts";
import { listTrueConditions } from "../reporters.ts";
import type { Violation } from "../violation.ts";
import type { World } from "../world.ts";
import { listUnconvergedEnvironments } from "./environments.ts";
import { listUnconvergedFollowers } from "./following.ts";

/** Longer than any backoff, and shorter than a resync, which would hide a missing trigger. */
const LIMIT_MS = 420_000;
/** The time that the soak periods and windows of one set can add. */
const STEPS_MS = 150_000;
const ROUND_MS = 10_000;
const NOT_PRUNED = "a removed object is not pruned";

/** Returns why the Release has not converged, if it has not. */
function findProblem(world: World, release: ReleaseModel): string | undefined {
  const { app, live, requests } = release;
  const stored = world.readRelease(release);
  const { isRemoved } = app.currentSettings;
  if (app.isRenamed) return undefined;
  if (requests.deleted !== undefined || isRemoved && !app.has("set") || release.isUnmatched) {
    return stored && "the Release still exists";
  }
  // The dependency's set has left the second cluster, so the Release there waits until a user edits spec.dependsOn.
  const lacksDependency = app.has("set") && app.dependency?.currentSettings.isNarrowed === true;
  // With `onChange: Queue`, the other clusters of that step wait with it.
  if (lacksDependency && (release.cluster === "c2" || app.has("queue") && app.has("parallel"))) return undefined;
  // That Release also uses up `maxUnavailable: 1`, so the cluster after it waits too. The set must name that cause.
  const { message = "" } = findCondition(world.readSet(app)?.status?.conditions, "RolloutSucceeded") ?? {};
  if (
    lacksDependency && app.has("serial") && release.cluster === "c3" && message.includes(`${app.dependency!.name}-`)
  ) return undefined;
  // Nobody approves the deletion of a renamed item's old Release, so a failure of that keeps holding the higher waves.
  const applied = findCondition(stored?.status?.conditions, "Applied");
  const awaited = world.releases.find(({ name }) => applied?.message.includes(`waits for ${name} `));
  if (applied?.reason === "WaitingForClusterWave" && awaited?.app.isRenamed) return undefined;
  const newest = world.findNewest(app);
  if (!newest) return "its newest revision does not render";
  if (!release.contains(newest)) return `the cluster does not have ${formatObjects(release.render(newest))}`;
  if (
    live.isDrifted || live.isEdited || isMutated(live) || live.unhealthy.length > 0 ||
    live.objects["web"] && live.replicas !== 1
  ) {
    return `its objects are ${JSON.stringify(live)}`;
  }
  if (app.has("reloads") && live.objects["web"]) {
    // Ignore the snapshots from before the Release was last uninstalled, because the Pods of that time no longer run.
    const installed = release.snapshots.findLastIndex(({ objects }) => !objects["web"] && !objects["config"]) + 1;
    const first = release.snapshots.slice(installed).find(({ objects }) => objects["web"] && objects["config"]);
    const isSame = first?.objects["config"] === live.objects["config"];
    if (!first || isSame !== (first.configDigest === live.configDigest)) {
      return "its Pods do not follow its configuration";
    }
  }
  if (stored?.spec.timeout !== "20s") return "the Release is missing, or has a timeout that a user has set";
  const current = listTrueConditions(stored);
  const missing = ["Applied", "InSync", "Healthy", "RolloutSucceeded"].filter((type) => !current.includes(type));
  if (missing.length > 0) return `${missing} is not True`;
  const set = world.readSet(app);
  if (set && !lacksDependency && !listTrueConditions(set).includes("RolloutSucceeded")) {
    return "its ReleaseSet has not succeeded";
  }
  const isLeftOver = (name: string): boolean =>
    !(name in release.render(newest)) && (name !== "extra" || !app.has("keep"));
  return !release.hasOrphans && Object.keys(live.objects).some(isLeftOver) ? NOT_PRUNED : undefined;
}

function listViolations(world: World): Violation[] {
  return world.releases.flatMap((release) => {
    const problem = findProblem(world, release);
    if (!problem) return [];
    const conditions = [world.readRelease(release), world.readSet(release.app)].flatMap((object) =>
      (object?.status?.conditions ?? []).map((c) =>
        `\n  ${object!.kind} ${c.type}=${c.status} ${c.reason}: ${c.message}`
      )
    );
    const message = `${release.name} has not converged: ${problem}; ` +
      `the cluster has ${formatObjects(release.live.objects)}${conditions.join("")}`;
    return { rule: problem === NOT_PRUNED ? "convergence/prune" : "convergence", message, release };
  });
}

/** Lets each action end what it started, as a user would, until all Releases run their newest version. */
export async function converge(world: World, runStep: (words: readonly string[]) => Promise<void>): Promise<void> {
  for (const end of world.faults.values()) end();
  const listOthers = (): Violation[] =>
    [listUnconvergedEnvironments, listUnconvergedFollowers, listUnconvergedShapes].flatMap((list) => list(world));
  const isConverged = (): boolean =>
    world.releases.every((release) => !findProblem(world, release)) && listOthers().length === 0;
  const end = world.now + LIMIT_MS + world.apps.filter((app) => app.has("set")).length * STEPS_MS;
  do {
    for (const action of Object.values(ACTIONS)) {
      for (const words of action.finish?.(world) ?? []) await runStep(words);
    }
    await world.runUntil(isConverged, ROUND_MS);
  } while (world.now < end && !isConverged());
  for (const violation of [...listViolations(world), ...listOthers()]) world.report(violation);
}
