/** The limits of a shared installation, and the load of another team. @module */
import { GIT_REPOSITORIES } from "../../../../shared/api/mod.ts";
import { OUTSIDER } from "../../../harness/full_installation.ts";
import { HANGING_URL } from "../../../harness/platform/memory_sources.ts";
import type { Action } from "./action.ts";
import { chooseSeconds } from "./faults.ts";

/** More than the workers of the GitRepository loop. */
const HANGING_SOURCES = 70;

export const SHARING: Record<string, Action> = {
  /** `quota SECONDS` keeps sets and parents from creating Releases. The administrator's own requests end it. */
  quota: {
    weight: 4,
    group: "relabel",
    followers: ["narrow", "relabel", "commit", "open", "approve"],
    choose: (world, random) =>
      world.gitHost || world.apps.some((app) => app.has("set") || app.has("child"))
        ? [chooseSeconds(random)]
        : undefined,
    async run(world, [seconds]) {
      const setQuota = (max: number | undefined) => (): void => {
        world.convoy.namespaceLimits.getQuota = (_, name) => name === "maxReleases" ? max : undefined;
      };
      world.startFault("quota", Number(seconds), setQuota(0), setQuota(undefined));
    },
  },

  /** `deny SECONDS` removes all entries from `sourceHosts`. */
  deny: {
    weight: 4,
    followers: ["commit", "sync", "plan", "wait"],
    choose: (world, random) => world.has("limited") ? [chooseSeconds(random)] : undefined,
    async run(world, [seconds]) {
      const { convoy } = world;
      if (!world.has("limited")) return;
      world.startFault("hosts", Number(seconds), () => convoy.limitHosts([]), () => convoy.limitHosts());
    },
  },

  /** Another team adds repositories whose fetches hang. It is no fault, so it excuses no delay. */
  neighbor: {
    weight: 1,
    followers: ["commit", "sync"],
    // Only the sources in memory can hang.
    choose: (world) => world.has("crowded") || world.platform.lagMs > 0 ? undefined : [],
    async run(world) {
      if (world.has("crowded")) return;
      // Admission would reject the repositories.
      world.faults.get("hosts")?.();
      for (let i = 0; i < HANGING_SOURCES; i++) {
        await world.create(GIT_REPOSITORIES, `hanging-${i}`, { url: `${HANGING_URL}/${i}.git` }, OUTSIDER);
      }
    },
  },
};
