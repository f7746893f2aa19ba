/** Failures of the surroundings, changes by other clients, and the passing of time. @module */
import { CONFIG_MAPS } from "../../../../shared/api/mod.ts";
import type { Random } from "../../history/random.ts";
import { DEPLOYMENTS, DRIFTED } from "../model/cluster_reader.ts";
import { TARGET_NAMESPACE } from "../model/fixtures.ts";
import { PREVIEW } from "../model/pull_requests.ts";
import { PROCESSES, type ProcessName } from "../../../harness/full_installation.ts";
import { LINK_FAULTS, type LinkFault } from "../../../harness/platform/link.ts";
import type { ReleaseModel } from "../model/release.ts";
import type { World } from "../world.ts";
import { type Action, onRelease } from "./action.ts";

export function chooseSeconds(random: Random): string {
  return String(random.pick([1, 5, 20, 45, 150]));
}

/** Replaces a field of the Deployment as another client. */
async function editDeployment(
  world: World,
  release: ReleaseModel,
  path: string,
  value: string | number,
): Promise<void> {
  const key = { namespace: TARGET_NAMESPACE, name: `${release.app.name}-web` };
  const { client } = world.platform.clusters[release.cluster]!;
  await client.patch(DEPLOYMENTS, key, { type: "json", body: [{ op: "replace", path, value }] }, {
    fieldManager: "other",
  });
}

export const FAULTS: Record<string, Action> = {
  /** `sleep SECONDS`. The generator adds it after the other actions. */
  sleep: {
    weight: 0,
    choose: () => undefined,
    run: async (world, [seconds]) => void await world.runUntil(() => false, Number(seconds) * 1000),
  },

  /** Waits until the expectations of the earlier commands are met or overdue. The generator adds it too. */
  await: {
    weight: 0,
    choose: () => undefined,
    run: async (world) => void await world.runUntil(() => world.expectations.length === 0, 60_000),
  },

  /** `kill manager|observer SECONDS` */
  kill: {
    weight: 5,
    group: "kill",
    followers: ["sync", "commit", "pause"],
    choose: (_, random) => [random.pick(PROCESSES), chooseSeconds(random)],
    async run(world, [name, seconds]) {
      const { convoy } = world;
      const process = name as ProcessName;
      world.startFault(process, Number(seconds), () => convoy.killProcess(process), () => convoy.startProcess(process));
    },
  },

  /** `network hub|CLUSTER FAULT SECONDS` */
  network: {
    weight: 7,
    group: "network",
    followers: ["delete", "delete", "retire", "commit", "sync", "sync"],
    choose(world, random) {
      const clusters = [...world.releases.map(({ cluster }) => cluster), ...world.gitHost ? [PREVIEW] : []];
      const side = random.pick(["hub", ...clusters, ...clusters]);
      return [
        side,
        random.pick(side === "hub" ? ["down", "slow", "502"] : [...LINK_FAULTS, "404", "flaky", "flaky"]),
        chooseSeconds(random),
      ];
    },
    async run(world, [side, fault, seconds]) {
      const link = world.convoy.links[side!];
      if (!link) return;
      world.startFault(
        side!,
        Number(seconds),
        () => link.setFault(fault as LinkFault),
        () => link.setFault(undefined),
        side === "hub" || fault === "slow",
      );
    },
  },

  /** `offline SECONDS` makes all sources unreachable. */
  offline: {
    weight: 2,
    group: "network",
    choose: (world, random) => world.platform.sources.setDown && [chooseSeconds(random)],
    async run(world, [seconds]) {
      const { sources } = world.platform;
      world.startFault("sources", Number(seconds), () => sources.setDown?.(true), () => sources.setDown?.(false));
    },
  },

  /** `clock SECONDS` sets the wall clock of Convoy's machine back, or forward if negative. That excuses no delay. */
  clock: {
    weight: 2,
    group: "clock",
    choose: (_, random) => [random.pick(["90", "3600", "-90", "-3600"])],
    async run(world, [seconds]) {
      world.hasClockJumped ||= Number(seconds) < 0;
      world.platform.clock.shiftWallClock(-1000 * Number(seconds));
      world.metrics.recordClockShift(-1000 * Number(seconds));
    },
  },

  /** Another client overwrites a field of the ConfigMap. */
  drift: onRelease({
    weight: 3,
    group: "drift",
    async run(world, release) {
      if (!release.live.objects["config"]) return;
      const key = { namespace: TARGET_NAMESPACE, name: `${release.app.name}-config` };
      const { client } = world.platform.clusters[release.cluster]!;
      release.lastRequestStep = world.step;
      await client.patch(CONFIG_MAPS, key, { type: "merge", body: { data: { own: DRIFTED } } }, {
        fieldManager: "other",
      });
    },
  }),

  /** A user sets a working image on the Deployment, as with `kubectl set image`. */
  repair: onRelease({
    weight: 3,
    group: "drift",
    suits: ({ live }, world) =>
      world.platform.lagMs === 0 && "web" in live.objects &&
      (live.unhealthy.includes("web") || !world.releases.some((other) => other.live.unhealthy.includes("web"))),
    async run(world, release) {
      if (!release.live.objects["web"]) return;
      release.lastRequestStep = world.step;
      await editDeployment(world, release, "/spec/template/spec/containers/0/image", `web:${DRIFTED}`);
    },
  }),

  /** `scale RELEASE REPLICAS` acts as an autoscaler, which leaves a Deployment without replicas alone. */
  scale: onRelease({
    weight: 8,
    followers: ["scale", "commit"],
    suits: ({ app }) => app.has("scaled"),
    vary: (random) => [random.pick(["1", "2", "3"])],
    async run(world, release, [replicas = "2"]) {
      const { app, live } = release;
      if (!app.has("scaled") || !live.objects["web"] || !live.replicas) return;
      await editDeployment(world, release, "/spec/replicas", Number(replicas));
    },
  }),

  /** `crash RELEASE SECONDS` makes the pods crash. Convoy must notice it, so it does not count as a fault. */
  crash: onRelease({
    weight: 3,
    group: "drift",
    suits: ({ cluster }, world) => world.platform.clusters[cluster]!.crash !== undefined,
    vary: (random) => [random.pick(["20", "45"])],
    async run(world, release, [seconds = "20"]) {
      const { crashing, platform } = world;
      const update = (): void =>
        platform.clusters[release.cluster]!.crash?.(
          [...crashing].filter(({ cluster }) => cluster === release.cluster).map(({ app }) => `${app.name}-web`),
        );
      crashing.add(release);
      world.hasCrashed = true;
      release.lastRequestStep = world.step;
      update();
      platform.clock.after(Number(seconds) * 1000, () => {
        crashing.delete(release);
        release.crashEndedAt = world.now;
        update();
      });
    },
  }),
};
