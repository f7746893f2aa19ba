/** Commits to a repository that a root follows. The test takes the place of the tool that deploys it. @module */
import { type Application, APPLICATIONS } from "../../../../cli/switch/argocd/application.ts";
import { readRecord } from "../../../../cli/switch/record.ts";
import { CONFIG_MAPS, type ConfigMap, NAMESPACES, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../../shared/kube/client/mod.ts";
import { create, installKind } from "../../../support/switch/argocd.ts";
import type { App } from "../model/app.ts";
import { SOURCE } from "../model/fixtures.ts";
import {
  buildConvert,
  buildToolObject,
  FIRST_FOLLOWED,
  type Followed,
  nameObject,
  nameRelease,
  nameRoot,
  usesFlux,
} from "../model/followed.ts";
import { listTrueConditions } from "../reporters.ts";
import type { Violation } from "../violation.ts";
import type { World } from "../world.ts";
import { type Action, onApp } from "./action.ts";
import { publishDraft } from "./changes.ts";

const TOOL = "other-tool";
const REFRESH = "argocd.argoproj.io/refresh";
const REFRESH_MS = 500;
const NAMES = ["cart", "pay", "ship"];

export async function installFollowing(world: World, app: App): Promise<void> {
  await world.create(RELEASES, nameRoot(app), {
    cluster: { name: "convoy-hub" },
    hub: { scope: "Fleet" },
    source: { git: { repository: SOURCE, path: "." } },
    render: { convert: buildConvert(app) },
  });
  const client = getClient(world, app);
  if (!usesFlux(app) && !await ignoreNotFound(client.get(NAMESPACES, { name: "argocd" }))) {
    await create(client, NAMESPACES, { name: "argocd" });
    await installKind(client, APPLICATIONS);
  }
  await deploy(world, app);
}

export const FOLLOW: Record<string, Action> = {
  /** `follow APP edit|toggle|break|repair [late]` commits. Without `late`, the other tool deploys the commit at once. */
  follow: onApp({
    weight: 30,
    followers: ["follow", "kill", "plan", "handover"],
    suits: (app) => app.has("followed"),
    vary: (random) => [random.pick(["edit", "edit", "toggle", "break", "repair"]), ...random.pick([[], ["late"]])],
    async run(world, app, [change, late]) {
      if (!app.has("followed")) return;
      // The root may miss a removal that is reverted at once, and Argo CD would not.
      if (change === "toggle" && getSwitched(app).has("ship")) return;
      const followed = applyChange(getFollowed(app), change, `f${world.step}`);
      await publishDraft(
        world,
        { contents: new Map([[app, { ...app.head.value, followed }]]), values: new Map() },
        false,
      );
      if (!late) await deploy(world, app);
      world.count("followed commits");
    },
    finish: (world) =>
      world.apps.filter((app) =>
        app.has("followed") && (getFollowed(app).isBroken || deployed.get(app) !== getFollowed(app))
      )
        .map(({ name }) => ["follow", name, "repair"]),
  }),
  /** `handover APP cart|root [back]` runs `convoy switch` for one application or for the root. */
  handover: onApp({
    weight: 20,
    followers: ["follow", "handover", "kill"],
    suits: canSwitch,
    vary: (random) => [random.pick(["cart", "root"]), ...random.pick([[], [], ["back"]])],
    async run(world, app, [target, back]) {
      if (!canSwitch(app)) return;
      const names = target === "root" ? NAMES : ["cart"];
      const name = target === "root" ? nameRoot(app) : nameRelease(app, "cart");
      let round = Promise.resolve();
      const schedule = (): () => void =>
        world.platform.clock.after(REFRESH_MS, () => {
          round = round.then(() => sync(world, app)).then(() => checkWriters(world, app));
          stop = schedule();
        });
      let stop = schedule();
      const { code, out } = await world.run(["switch", name, "--yes", "--timeout", "20", ...back ? ["--back"] : []]);
      stop();
      await round;
      if (code !== 0) interrupted.add(app);
      else if (back && target === "root") interrupted.delete(app);
      await sync(world, app);
      for (const one of names) {
        const application = await readApplication(world, app, one);
        if (application && readRecord(application)) getSwitched(app).add(one);
        if (code !== 0 || !application || !(target === "cart" || out.includes(`/${nameObject(app, one)} `))) continue;
        const observes = world.readRelease({ name: nameRelease(app, one) })?.spec.observeOnly ?? false;
        if (observes !== Boolean(back) || isActive(application) !== Boolean(back)) {
          world.report({ rule: "follow/switch", message: `convoy switch ${name} succeeded without moving ${one}` });
        }
        world.count(back ? "followed returns" : "followed switches");
      }
    },
    finish: (world) =>
      world.apps.filter((app) => interrupted.has(app) || (getSwitched(app).size > 0 && world.restoredStep >= 0))
        .map(({ name }) => ["handover", name, "root", "back"]),
  }),
};

/** The test imitates only Argo CD's answers to a switch. */
function canSwitch(app: App): boolean {
  return app.has("followed") && !usesFlux(app);
}

/** The applications of the test whose switch may be incomplete. */
const interrupted = new WeakSet<App>();
const switched = new WeakMap<App, Set<string>>();

/** Returns the applications that a switch has ever stopped. */
function getSwitched(app: App): Set<string> {
  return switched.getOrInsert(app, new Set());
}

function getClient(world: World, app: App): KubeClient {
  return world.platform.clusters[app.clusters[0]!]!.client;
}

async function readApplication(world: World, app: App, name: string): Promise<Application | undefined> {
  const key = { namespace: "argocd", name: nameObject(app, name) };
  return usesFlux(app) ? undefined : await ignoreNotFound(getClient(world, app).get<Application>(APPLICATIONS, key));
}

function isActive({ spec }: Application): boolean {
  return Boolean(spec.syncPolicy?.automated);
}

/** A restored hub does not know the switches since its backup. */
async function checkWriters(world: World, app: App): Promise<void> {
  for (const name of world.restoredStep < 0 ? NAMES : []) {
    const application = await readApplication(world, app, name);
    const release = world.readRelease({ name: nameRelease(app, name) });
    if (application && isActive(application) && release && !release.spec.observeOnly) {
      world.report({ rule: "follow/both", message: `Argo CD and ${release.metadata.name} both deploy ${name}` });
    }
  }
}

/** What the other tool has last deployed. */
const deployed = new WeakMap<App, Followed>();

function getFollowed(app: App): Followed {
  return app.head.value.followed ?? FIRST_FOLLOWED;
}

function applyChange({ tags, isBroken = false }: Followed, change: string | undefined, token: string): Followed {
  if (change === "edit") return { tags: { ...tags, cart: token }, isBroken };
  if (change !== "toggle") return { tags, isBroken: change === "break" };
  const { ship, ...others } = tags;
  return { tags: ship ? others : { ...others, ship: token }, isBroken };
}

/** The objects of a removed application stay, as without a finalizer. */
async function deploy(world: World, app: App): Promise<void> {
  const followed = getFollowed(app);
  if (followed.isBroken) return;
  const client = getClient(world, app);
  for (const name of usesFlux(app) ? [] : NAMES) {
    const tag = followed.tags[name];
    const live = await readApplication(world, app, name);
    if (tag === undefined) {
      if (live) await client.delete(APPLICATIONS, live.metadata);
      continue;
    }
    const desired = buildToolObject(app, name, tag) as Application;
    const resources = [{ kind: "ConfigMap", namespace: "default", name: desired.metadata.name }];
    // The parent ignores the fields of a stop.
    const body = { spec: { source: desired.spec.source } };
    if (live) await client.patch(APPLICATIONS, live.metadata, { type: "merge", body });
    else await client.create(APPLICATIONS, { ...desired, status: { resources, sync: { status: "Synced" } } });
  }
  deployed.set(app, followed);
  await sync(world, app);
}

/** Answers refresh requests, and applies the applications that are not stopped. */
async function sync(world: World, app: App): Promise<void> {
  const client = getClient(world, app);
  for (const [name, tag] of Object.entries(deployed.get(app)?.tags ?? {})) {
    const application = await readApplication(world, app, name);
    if (application?.metadata.annotations?.[REFRESH]) {
      const body = { metadata: { annotations: { [REFRESH]: null } } };
      await client.patch(APPLICATIONS, application.metadata, { type: "merge", body });
    }
    if (application && !isActive(application)) continue;
    const metadata = { namespace: "default", name: nameObject(app, name) };
    const object = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { tag } };
    await client.apply(CONFIG_MAPS, object, { fieldManager: TOOL, force: true });
  }
}

function readTag(release: Release | undefined): unknown {
  return release?.spec.render.helm?.values?.["tag"];
}

/** Convoy writes only what is switched, takes each spec from a commit that could be built, and removes nothing for a broken one. */
export async function checkFollowing(world: World): Promise<void> {
  for (const app of world.apps.filter((app) => app.has("followed"))) {
    const fail = (rule: string, message: string): void => world.report({ rule: `follow/${rule}`, message });
    const good = app.revisions.map(({ value }) => value.followed ?? FIRST_FOLLOWED).filter(({ isBroken }) => !isBroken);
    const releases = NAMES.map((name) => world.readRelease({ name: nameRelease(app, name) }));
    await checkWriters(world, app);
    for (const [index, name] of NAMES.entries()) {
      const isObserved = !getSwitched(app).has(name);
      const key = { namespace: "default", name: nameObject(app, name) };
      const { client } = world.platform.clusters[app.clusters[0]!]!;
      const live = await ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, key));
      if (isObserved && live?.metadata.managedFields?.some(({ manager }) => manager !== TOOL)) {
        fail("write", `Convoy wrote ${key.name}`);
      }
      const release = releases[index];
      if (release && !good.some(({ tags }) => tags[name] === readTag(release))) {
        fail("spec", `${release.metadata.name} has ${readTag(release)}, which no commit that can be built has`);
      }
      if (isObserved && release?.status?.history?.length) fail("write", `${release.metadata.name} has a rollout`);
    }
    const isRendered = world.readRelease({ name: nameRoot(app) })?.status?.source !== undefined &&
      releases.some(Boolean);
    if (isRendered && world.restoredStep < 0 && (!releases[0] || !releases[1])) {
      fail("removal", `${nameRoot(app)} lacks a Release that every commit has`);
    }
  }
}

/** In the end, the root has exactly the Releases of the newest commit, and each matches its cluster. */
export function listUnconvergedFollowers(world: World): Violation[] {
  return world.apps.filter((app) => app.has("followed")).flatMap((app) => {
    const { tags } = getFollowed(app);
    const expected = Object.entries(tags).map(([name, tag]) => `${nameRelease(app, name)}=${tag} InSync`).sort();
    const found = [...world.stored].filter(([key]) => key.endsWith(`.${nameRoot(app)}`)).map(([, object]) => {
      const release = object as Release;
      const state = listTrueConditions(release).includes("InSync") ? "InSync" : "not InSync";
      return `${release.metadata.name}=${readTag(release)} ${state}`;
    }).sort();
    if (found.join() === expected.join()) return [];
    return { rule: "convergence/follow", message: `${nameRoot(app)} has {${found}} instead of {${expected}}` };
  });
}
