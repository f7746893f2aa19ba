/** Changes to Clusters: labels, pauses and freezes. @module */
import { CLUSTERS } from "../../../../shared/api/mod.ts";
import { STAGES } from "../model/cluster.ts";
import { needsRemoval } from "../model/expiry.ts";
import type { World } from "../world.ts";
import { type Action, onRelease } from "./action.ts";

function touch(world: World): void {
  for (const release of world.releases) release.lastRequestStep = world.step;
}

async function patchCluster(world: World, name: string, body: object): Promise<void> {
  await world.convoy.client.patch(CLUSTERS, { namespace: "default", name }, { type: "merge", body });
}

export const CLUSTER_ACTIONS: Record<string, Action> = {
  /** `relabel CLUSTER STAGE` */
  relabel: {
    weight: 5,
    group: "relabel",
    followers: ["commit", "relabel"],
    choose: (world, random, focus) =>
      world.apps.some((app) => app.has("set"))
        ? [random.pick(focus).cluster, random.pick(Object.values(STAGES))]
        : undefined,
    async run(world, [name, stage]) {
      if (!world.clusters[name!]) return;
      touch(world);
      await patchCluster(world, name!, { metadata: { labels: { stage } } });
    },
    finish: (world) =>
      Object.values(world.clusters).filter(({ name, stage }) => stage !== STAGES[name]).map((
        { name },
      ) => ["relabel", name, STAGES[name]!]),
  },

  /** Pauses or unpauses a Cluster. Like an outage, a pause delays everything on it. */
  pausecluster: {
    weight: 3,
    group: "pause",
    followers: ["commit"],
    choose: (_, random, focus) => [random.pick(focus).cluster],
    async run(world, [name]) {
      const cluster = world.clusters[name!];
      if (!cluster) return;
      touch(world);
      await world.run([cluster.pausedStep === undefined ? "pause" : "unpause", `cluster/${name}`]);
    },
    finish: (world) =>
      Object.values(world.clusters).filter(({ pausedStep }) => pausedStep !== undefined).map((
        { name },
      ) => ["pausecluster", name]),
  },

  /** `removecluster RELEASE` tries to remove the Cluster that the Release uses, which must stay. */
  removecluster: onRelease({
    weight: 1,
    group: "delete",
    async run(world, release) {
      // A Release without a Grant does not use the Cluster.
      if (release.app.has("tenant")) return;
      const { code } = await world.run(["cluster", "remove", release.cluster, "--hub-only", "--yes"]);
      const list = await world.run(["cluster", "list", "-o", "name"]);
      if (code !== 0 && (list.code !== 0 || list.out.includes(`/${release.cluster}`))) return;
      world.report({
        rule: "command/cluster",
        message: `convoy cluster remove has removed ${release.cluster}`,
        release,
      });
    },
  }),

  /** `freeze CLUSTER SECONDS` */
  freeze: {
    weight: 6,
    group: "freeze",
    followers: ["commit", "commit", "sync", "rollback", "mutate", "pinstep", "delete"],
    choose: (_, random, focus) => [random.pick(focus).cluster, random.pick(["25", "60", "7200"])],
    async run(world, [name, seconds = "7200"]) {
      if (!world.clusters[name!]) return;
      touch(world);
      const { code, err } = await world.run([
        "pause",
        `cluster/${name}`,
        "--freeze",
        "--for",
        `${seconds}s`,
        "--reason",
        "sale",
      ]);
      const remaining = (world.clusters[name!]!.freeze?.expiresAt ?? NaN) - world.platform.clock.now();
      if (code === 0 && Math.abs(remaining - Number(seconds) * 1000) < 2_000 + world.platform.lagMs) return;
      world.report({
        rule: "command/freeze",
        message: `${name} is frozen for ${remaining} ms instead of ${seconds} s: ${err}`,
      });
    },
  },

  unfreeze: {
    weight: 2,
    choose(world, random) {
      const cluster = random.pick(Object.values(world.clusters).filter(({ freeze }) => freeze));
      return cluster && [cluster.name];
    },
    async run(world, [name]) {
      if (world.clusters[name!]) await world.run(["unpause", `cluster/${name}`, "--freeze"]);
    },
    finish: (world) =>
      Object.values(world.clusters).filter(({ freeze }) => needsRemoval(world, freeze)).map((
        { name },
      ) => ["unfreeze", name]),
  },
};
