/** A test action that makes a node stop reporting during a rollout. @module */
import { setNodeLost } from "../../../harness/platform/nodes.ts";
import type { ReleaseModel } from "../model/release.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, onRelease } from "./action.ts";
import { isFree } from "./capabilities.ts";
import { CHANGES } from "./changes.ts";
import { isUndisturbed } from "./progress.ts";

/** The only node of a simulated cluster. */
const NODE = "node-1";
/** How long the node stays lost. It is enough for a rollout and its retry to time out, and for a rollback to follow. */
const LOSS_MS = 120_000;
const ROLLOUT_MS = 60_000;

/**
 * Whether the test may take a node down during this Release's rollout. The Release must get each commit before the
 * application's other Releases. The lost node must also be unable to affect any other rollout.
 */
function canLoseNode(release: ReleaseModel, world: World): boolean {
  const { app, live } = release;
  const isAlone = !app.dependency && app.clusterWave === 0 && !world.hasRoot && !world.gitHost;
  return world.platform.lagMs === 0 && isAlone && world.isCalm(120_000) && world.restoredStep < 0 &&
    release === world.listReleases(app)[0] && Boolean(live.replicas) && app.layoutEdits.length === 0 &&
    world.releases.every((other) => other.app.has("set") ? isUndisturbed(world, other.app) : isFree(world, other));
}

export const NODES: Record<string, Action> = {
  /**
   * `losenode RELEASE SECONDS` commits a new version of the application. SECONDS after the new version reaches the
   * cluster, the node stops reporting. It comes back after `LOSS_MS`.
   */
  losenode: onRelease({
    weight: 6,
    suits: canLoseNode,
    vary: (random) => [random.pick(["0", "10"])],
    async run(world, release, [seconds = "0"]) {
      if (!canLoseNode(release, world)) return;
      const { app, cluster, name } = release;
      const { client } = world.platform.clusters[cluster]!;
      const report = (rule: string, text: string): void =>
        world.report({ rule: `node/${rule}`, message: `${name} ${text}`, release });
      const hasSucceeded = (): boolean => listTrueConditions(world.readRelease(release)).includes("RolloutSucceeded");
      const before = release.live.objects["web"];
      await CHANGES["commit"]!.run(world, [`${app.name}:own`]);
      if (!await world.runUntil(() => release.live.objects["web"] !== before, ROLLOUT_MS)) return;
      const started = release.live.objects["web"];
      await world.runUntil(() => false, Number(seconds) * 1000);
      const hasRun = !release.live.unhealthy.includes("web");

      const affected = world.releases.filter((other) => other.cluster === cluster);
      for (const other of affected) world.crashing.add(other);
      world.hasCrashed = true;
      await setNodeLost(client, NODE, true);
      if (await world.runUntil(() => release.live.objects["web"] !== started, LOSS_MS)) {
        report("rollback", "was rolled back because of a lost node");
      }
      if (!hasRun && hasSucceeded()) report("pass", "has succeeded although no Pod has run its version");
      await setNodeLost(client, NODE, false);
      const hasRecovered = await world.runUntil(
        () => hasSucceeded() && release.live.unhealthy.length === 0,
        ROLLOUT_MS,
      );
      for (const other of affected) {
        world.crashing.delete(other);
        other.crashEndedAt = world.now;
      }
      if (!hasRecovered || release.live.objects["web"] !== started) report("return", "has not finished its rollout");
      world.count("nodes lost");
    },
  }),
};
