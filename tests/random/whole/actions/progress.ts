/** Commits after which a ReleaseSet must make progress on its own. @module */
import type { App } from "../model/app.ts";
import { isContained } from "../model/expected.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, isWritable } from "./action.ts";
import { CHANGES } from "./changes.ts";
import { STAGES } from "../model/cluster.ts";
import { approve, awaitsApproval, onSet } from "./sets.ts";

const COMMITS = 7;
const COMMIT_INTERVAL_MS = 18_000;
/** Longer than the timeouts of a rollout and its retry, followed by a rollback. */
const ROLLBACK_MS = 120_000;

/** Whether the set runs its newest version everywhere, and nothing but its own steps can delay the next one. */
function isUndisturbed(world: World, app: App): boolean {
  const set = world.getSet(app);
  const newest = world.findNewest(app);
  const isOrdered = app.dependency || app.clusterWave > 0 || app.has("child") || app.has("sibling");
  return newest !== undefined && !isOrdered && !app.has("window") && !app.has("follow") && world.isCalm(120_000) &&
    world.restoredStep < 0 && set.pausedStep === undefined && set.pins.size === 0 && !set.isClosed &&
    !app.currentSettings.isReordered &&
    listTrueConditions(world.readSet(app)).includes("RolloutSucceeded") &&
    world.listReleases(app).every((release) =>
      isWritable(world, release) && world.isGranted(release) && !release.isHeld && release.lastMutatedStep < 0 &&
      !world.crashing.has(release) && !release.live.isDrifted && isContained(newest, release.live.objects) &&
      world.clusters[release.cluster]!.stage === STAGES[release.cluster]
    );
}

function commit(world: World, app: App, edit: string): Promise<void> {
  return CHANGES["commit"]!.run(world, [`${app.name}:${edit}`]);
}

export const PROGRESS: Record<string, Action> = {
  /** Commits faster than the canary soaks. With `onChange: Queue`, the last step must advance before the commits end. */
  stream: onSet({
    weight: 3,
    suits: (app, world) =>
      app.has("queue") && app.has("soak") && app.revisions.length < COMMITS && isUndisturbed(world, app),
    async run(world, app) {
      const isDue = app.has("queue") && isUndisturbed(world, app);
      const last = world.listReleases(app)[1]!;
      const before = last.live.objects["config"];
      for (let count = 0; count < COMMITS; count++) {
        world.beginStep();
        await commit(world, app, "own");
        await world.runUntil(() => false, COMMIT_INTERVAL_MS);
        if (awaitsApproval(world, app)) await approve(world, app);
      }
      if (!isDue || last.live.objects["config"] !== before) return;
      world.report({
        rule: "progress/queue",
        message: `${last.name} has got none of ${COMMITS} commits`,
        release: last,
      });
    },
  }),

  /** `fail APP image|errors` commits a defect. With `onFailure: Rollback`, the canary must return to what it ran. */
  fail: onSet({
    weight: 6,
    suits: (app, world) => app.has("rollback") && isUndisturbed(world, app),
    vary: (random, app) => [app.has("checked") && random.chance(0.7) ? "errors" : "image"],
    async run(world, app, [defect = "image"]) {
      const isDetected = defect === "image" ? !app.currentSettings.imageTag : app.has("checked");
      const isDue = app.has("rollback") && isDetected && isUndisturbed(world, app) && !app.head.value.defect;
      const canary = world.listReleases(app)[0]!;
      const before = canary.live.objects["web"];
      await commit(world, app, defect);
      if (!isDue) return;
      const hasStarted = await world.runUntil(() => canary.live.objects["web"] !== before, ROLLBACK_MS);
      if (hasStarted && await world.runUntil(() => canary.live.objects["web"] === before, ROLLBACK_MS)) return;
      const message = `${canary.name} has not ${hasStarted ? "returned from" : "got"} the failing revision`;
      world.report({ rule: "progress/rollback", message, release: canary });
    },
  }),
};
