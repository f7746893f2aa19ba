/** Commits that reach a cluster only through an optional ConfigMap, two parents below the Release that reports them. @module */
import { CONFIG_MAPS, type ConfigMap, GIT_REPOSITORIES, NOTIFICATIONS, RELEASES } from "../../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../../shared/kube/client/mod.ts";
import type { App } from "../model/app.ts";
import { SOURCE } from "../model/fixtures.ts";
import { RELAY_PARENT, RELAY_SOURCE, RELAY_SUPPLIERS } from "../model/relay.ts";
import type { World } from "../world.ts";
import { type Action, onApp } from "./action.ts";
import { publishDraft } from "./changes.ts";

const WAITS = "waits for relays";
const STATUSES = "successful statuses of relays";

/** The last commit that changed the value. A later one passes without it, because it does not concern the relay. */
const relayCommits = new WeakMap<App, string>();

export async function installRelay(world: World, { name }: App): Promise<void> {
  const { sources, receiver } = world.platform;
  const fixed = { url: "https://git.invalid/fixed.git", ref: { commit: world.headCommit } };
  await world.create(GIT_REPOSITORIES, RELAY_SOURCE, { ...sources.specs.git, ...fixed });
  const source = { git: { repository: SOURCE, path: `relay/${name}/top` } };
  await world.create(RELEASES, `relay-${name}`, { ...RELAY_PARENT, source });
  await world.create(NOTIFICATIONS, `relay-${name}`, {
    type: "GitHub",
    secretRef: { name: "receiver" },
    releases: { names: [`relay-${name}`] },
    commitStatus: { source: { name: SOURCE }, repository: `shop/${name}`, apiURL: `${receiver.url}/relay` },
  });
}

export const RELAY: Record<string, Action> = {
  /** `relay APP [due]` commits a new value and waits for it. With `due`, the wait and the commit status must succeed. */
  relay: onApp({
    weight: 20,
    suits: (app) => app.has("relay"),
    async run(world, app, [due]) {
      if (!app.has("relay")) return;
      const { name } = app;
      const statuses = world.counts[STATUSES] ?? 0;
      const waits = world.counts[WAITS] ?? 0;
      const relayed = `${RELAY_SUPPLIERS[waits % RELAY_SUPPLIERS.length]}-${world.createToken()}`;
      const uids = due ? await readMovingUids(world, app) : [];
      await publishDraft(
        world,
        { contents: new Map([[app, { ...app.head.value, relayed }]]), values: new Map() },
        false,
      );
      const commit = world.headCommit;
      relayCommits.set(app, commit);
      // The waits alternate, because only the first after a commit can end too early.
      const suffix = waits % 2 === 0 ? "-reader" : "";
      world.count(WAITS);
      const { code, err } = await world.run([
        "wait",
        `relay-${name}${suffix}`,
        "--revision",
        commit,
        "--timeout",
        "55",
      ]);
      if (code === 0 && !err.includes(" still waits: ")) await checkRelayed(world, app, "wait", suffix);
      if (!due) return;
      const isGreen = await world.runUntil(() => (world.counts[STATUSES] ?? 0) > statuses, 90_000);
      if (code !== 0 || !isGreen) {
        world.report({ rule: "root/waits", message: `The wait or the status failed: ${err}` });
      }
      const kept = await readMovingUids(world, app);
      if (uids.some((uid) => !kept.includes(uid))) {
        world.report({ rule: "root/relay", message: `A moving object was deleted for ${relayed}` });
      }
    },
  }),
};

async function readMovingUids(world: World, { name, clusters }: App): Promise<string[]> {
  const { items } = await world.platform.clusters[clusters[0]!]!.client.list(CONFIG_MAPS, { namespace: "default" });
  const names = [`relay-${name}-input`, `relay-${name}-moved`];
  return items.flatMap(({ metadata }) => names.includes(metadata.name) ? metadata.uid! : []);
}

/** Checks a request of the notifier, if it reports that the newest commit has succeeded in a relay. */
export async function checkRelayStatus(world: World, { path, text }: { path: string; text: string }): Promise<void> {
  const app = world.apps.find(({ name }) => path === `/relay/repos/shop/${name}/statuses/${world.headCommit}`);
  if (!app || JSON.parse(text).state !== "success") return;
  world.count(STATUSES);
  if ((relayCommits.get(app) ?? world.headCommit) !== world.headCommit) return;
  for (const suffix of ["", "-reader"]) await checkRelayed(world, app, "commit status", suffix);
}

async function checkRelayed(world: World, app: App, reporter: string, suffix: string): Promise<void> {
  // A set does not wait for a cluster that is held or unreachable.
  if (Math.max(world.listReleases(app)[0]!.lastHeldStep, world.lastFaultStep) >= app.head.step) return;
  const key = { namespace: "default", name: `relay-${app.name}${suffix}` };
  const live = await ignoreNotFound(world.platform.clusters[app.clusters[0]!]!.client.get<ConfigMap>(CONFIG_MAPS, key));
  const { relayed = "none" } = app.head.value;
  const value = live?.data?.["relayed"];
  if (value === relayed) return;
  world.report({ rule: "root/relay", message: `The ${reporter} passed ${relayed}, but the cluster has ${value}` });
}
