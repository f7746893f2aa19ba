/** Commits after which a ReleaseSet must make progress on its own. @module */
import type { App } from "../model/app.ts";
import { formatObjects, type Version } from "../model/expected.ts";
import type { ReleaseModel } from "../model/release.ts";
import { listMembers, listSteps } from "../model/steps.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, isWritable } from "./action.ts";
import { CHANGES } from "./changes.ts";
import { FAULTS } from "./faults.ts";
import { STAGES } from "../model/cluster.ts";
import { approve, awaitsApproval, onSet, runOnSet, SETS } from "./sets.ts";

const COMMITS = 7;
const COMMIT_INTERVAL_MS = 18_000;
/** Longer than the timeouts of a rollout and its retry, followed by a rollback. */
const ROLLBACK_MS = 120_000;
const SCALE_INTERVAL_MS = 12_000;

/** Whether the set runs its newest version everywhere, and nothing but its own steps can delay the next one. */
export function isUndisturbed(world: World, app: App): boolean {
  const set = world.getSet(app);
  const newest = world.findNewest(app);
  const isOrdered = app.dependency || app.clusterWave > 0 || app.has("child") || app.has("sibling");
  return newest !== undefined && !isOrdered && !app.has("window") && !app.has("follow") && world.isCalm(120_000) &&
    world.restoredStep < 0 && set.pausedStep === undefined && set.pins.size === 0 && !set.isClosed &&
    !app.currentSettings.isReordered && !app.head.value.defect &&
    listTrueConditions(world.readSet(app)).includes("RolloutSucceeded") &&
    world.listReleases(app).every((release) =>
      isWritable(world, release) && world.isGranted(release) && !release.isHeld && release.lastMutatedStep < 0 &&
      !world.mayBeDegraded(release) && !release.live.isDrifted && release.contains(newest) &&
      world.clusters[release.cluster]!.stage === STAGES[release.cluster]
    );
}

function canCrash(world: World, app: App): boolean {
  return world.platform.lagMs === 0 && !app.currentSettings.imageTag && app.layoutEdits.length === 0 &&
    isUndisturbed(world, app);
}

function commit(world: World, app: App, edit: string): Promise<void> {
  return CHANGES["commit"]!.run(world, [`${app.name}:${edit}`]);
}

/** Returns the other versions that the cluster has had since the last one that certainly passed, including that one. */
function listRollbackTargets(world: World, release: ReleaseModel): Version[] {
  const current = release.describeContent(world.findNewest(release.app)!);
  const times = [...release.passed].filter(([content]) => content !== current).map(([, at]) => at);
  const snapshots = times.length > 0 && release.passed.has(current) ? release.since(Math.max(...times)) : [];
  return world.listVersions(release.app).filter((version) =>
    release.describeContent(version) !== current && snapshots.some(({ objects }) => release.contains(version, objects))
  );
}

export const PROGRESS: Record<string, Action> = {
  /** `promote APP [SECONDS]` gives the approval when it is due, and waits until the set has succeeded. */
  promote: onSet({
    weight: 4,
    vary: () => ["70"],
    async run(world, app, [seconds = "150"]) {
      const end = world.now + Number(seconds) * 1000;
      const hasSucceeded = (): boolean => listTrueConditions(world.readSet(app)).includes("RolloutSucceeded");
      await world.runUntil(() => false, 1_000);
      await world.runUntil(() => hasSucceeded() || awaitsApproval(world, app), end - world.now);
      if (!awaitsApproval(world, app)) return;
      await approve(world, app);
      await world.runUntil(hasSucceeded, end - world.now);
    },
  }),

  /** Commits, and then scales the canary more often than it soaks. Its step must pass nevertheless. */
  autoscale: onSet({
    weight: 8,
    suits: (app, world) => app.has("scaled") && isUndisturbed(world, app),
    async run(world, app) {
      const isDue = isUndisturbed(world, app);
      const [canary, ...others] = world.listReleases(app);
      await commit(world, app, "own");
      const hasPassed = (): boolean =>
        awaitsApproval(world, app) || others.some((release) => release.contains(world.findNewest(app)!));
      for (let replicas = 2; replicas <= 7; replicas++) {
        if (await world.runUntil(hasPassed, SCALE_INTERVAL_MS)) return;
        await FAULTS["scale"]!.run(world, [canary!.name, String(replicas)]);
      }
      if (isDue) {
        world.report({ rule: "progress/scaling", message: `${canary!.name} does not pass while it is scaled` });
      }
    },
  }),

  /** `undo APP STEP` rolls a step back. Its only cluster must get other content, and skip none that has passed on it. */
  undo: onSet({
    weight: 6,
    suits: (app, world) => isUndisturbed(world, app) && world.listReleases(app).some(({ passed }) => passed.size > 1),
    vary: (random, app) => [String(random.pick(listSteps(app)).number)],
    async run(world, app, [number = "1"]) {
      const step = listSteps(app)[Number(number) - 1];
      const isDue = step && isUndisturbed(world, app) && world.getSet(app).isUniform && !world.hasCrashed;
      const release = isDue ? listMembers(world, app, step, 0)[0] : undefined;
      const targets = release ? listRollbackTargets(world, release) : [];
      await SETS["rollbackset"]!.run(world, [app.name, number]);
      if (!release || targets.length === 0) return;
      world.count("rollbacks verified");
      if (await world.runUntil(() => targets.some((version) => release.contains(version)), ROLLBACK_MS)) return;
      const message = `${release.name} has ${
        formatObjects(release.live.objects)
      }, not the previous content that passed`;
      world.report({ rule: "command/rollback/content", message, release });
    },
  }),

  /** Approves a version that has passed the canary and then crashes there every minute. It must go no further. */
  relapse: onSet({
    weight: 2,
    suits: (app, world) => app.has("approval") && canCrash(world, app),
    async run(world, app) {
      const step = listSteps(app).slice(1).find(({ needsApproval }) => needsApproval);
      if (!step || !canCrash(world, app) || app.has("continue")) return;
      const canary = world.listReleases(app)[0]!;
      const gated = listMembers(world, app, step, 0);
      await commit(world, app, "relapse");
      await world.runUntil(() => awaitsApproval(world, app), ROLLBACK_MS);
      await world.runUntil(() => canary.live.unhealthy.includes("web"), ROLLBACK_MS);
      await world.runUntil(() => false, SCALE_INTERVAL_MS);
      if (await world.runUntil(() => awaitsApproval(world, app), ROLLBACK_MS)) await approve(world, app);
      const version = world.findNewest(app)!;
      if (await world.runUntil(() => gated.some((release) => release.contains(version)), SCALE_INTERVAL_MS)) {
        world.report({ rule: "progress/relapse", message: `${canary.name} has passed between two crashes` });
      }
      world.hasCrashed = true;
      world.beginStep();
      await commit(world, app, "own");
    },
  }),

  /** `hotfix APP own|crash` pins the canary to a new commit. The wait must succeed only if its Pods stay up. */
  hotfix: onSet({
    weight: 2,
    followers: ["unpinstep"],
    suits: (app, world) => listSteps(app)[0]!.awaitsPods && canCrash(world, app),
    vary: (random) => [random.pick(["own", "crash"])],
    async run(world, app, [edit = "own"]) {
      if (!listSteps(app)[0]!.awaitsPods || !canCrash(world, app)) return;
      const readRevision = (): string => world.readSet(app)!.status!.revision!;
      const before = readRevision();
      await commit(world, app, edit);
      if (!await world.runUntil(() => readRevision() !== before, ROLLBACK_MS)) return;
      const { code } = await runOnSet(world, app, "pin", "--step", "1", "--revision", readRevision(), "--wait");
      if ((code === 0) === (edit === "own")) return;
      world.report({ rule: "command/pin/wait", message: `the wait for the hotfix "${edit}" exits with ${code}` });
    },
  }),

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

  /** `fail APP image|crash|errors` commits a defect. With `onFailure: Rollback`, the canary must return to what it ran. */
  fail: onSet({
    weight: 6,
    suits: (app, world) => app.has("rollback") && isUndisturbed(world, app),
    vary: (random, app) => [app.has("checked") && random.chance(0.7) ? "errors" : random.pick(["image", "crash"])],
    async run(world, app, [defect = "image"]) {
      const { hasSoak, awaitsPods } = listSteps(app)[0]!;
      const isDetected = defect === "errors"
        ? app.has("checked")
        : !app.currentSettings.imageTag && (defect === "image" || hasSoak || awaitsPods);
      const isDue = app.has("rollback") && isDetected && isUndisturbed(world, app);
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
