/** Commits to a repository that a root follows. The test takes the place of the tool that deploys it. @module */
import { CONFIG_MAPS, type ConfigMap, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../../shared/kube/client/mod.ts";
import type { App } from "../model/app.ts";
import { SOURCE } from "../model/fixtures.ts";
import { buildConvert, FIRST_FOLLOWED, type Followed, nameObject, nameRelease, nameRoot } from "../model/followed.ts";
import { listTrueConditions } from "../reporters.ts";
import type { Violation } from "../violation.ts";
import type { World } from "../world.ts";
import { type Action, onApp } from "./action.ts";
import { publishDraft } from "./changes.ts";

const TOOL = "other-tool";
const NAMES = ["cart", "pay", "ship"];

export async function installFollowing(world: World, app: App): Promise<void> {
  await world.create(RELEASES, nameRoot(app), {
    cluster: { name: "convoy-hub" },
    hub: { scope: "Fleet" },
    source: { git: { repository: SOURCE, path: "." } },
    render: { convert: buildConvert(app) },
  });
  await deploy(world, app);
}

export const FOLLOW: Record<string, Action> = {
  /** `follow APP edit|toggle|break|repair [late]` commits. Without `late`, the other tool deploys the commit at once. */
  follow: onApp({
    weight: 30,
    followers: ["follow", "kill", "plan"],
    suits: (app) => app.has("followed"),
    vary: (random) => [random.pick(["edit", "edit", "toggle", "break", "repair"]), ...random.pick([[], ["late"]])],
    async run(world, app, [change, late]) {
      if (!app.has("followed")) return;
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
};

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
  for (const [name, tag] of Object.entries(followed.tags)) {
    const metadata = { namespace: "default", name: nameObject(app, name) };
    const object = { apiVersion: "v1", kind: "ConfigMap", metadata, data: { tag } };
    await world.platform.clusters[app.clusters[0]!]!.client.apply(CONFIG_MAPS, object, { fieldManager: TOOL });
  }
  deployed.set(app, followed);
}

function readTag(release: Release | undefined): unknown {
  return release?.spec.render.helm?.values?.["tag"];
}

/** Convoy writes nothing, takes each spec from a commit that could be built, and removes nothing for a broken one. */
export async function checkFollowing(world: World): Promise<void> {
  for (const app of world.apps.filter((app) => app.has("followed"))) {
    const fail = (rule: string, message: string): void => world.report({ rule: `follow/${rule}`, message });
    const good = app.revisions.map(({ value }) => value.followed ?? FIRST_FOLLOWED).filter(({ isBroken }) => !isBroken);
    const releases = NAMES.map((name) => world.readRelease({ name: nameRelease(app, name) }));
    for (const [index, name] of NAMES.entries()) {
      const key = { namespace: "default", name: nameObject(app, name) };
      const { client } = world.platform.clusters[app.clusters[0]!]!;
      const live = await ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, key));
      if (live?.metadata.managedFields?.some(({ manager }) => manager !== TOOL)) {
        fail("write", `Convoy wrote ${key.name}`);
      }
      const release = releases[index];
      if (release && !good.some(({ tags }) => tags[name] === readTag(release))) {
        fail("spec", `${release.metadata.name} has ${readTag(release)}, which no commit that can be built has`);
      }
      if (release?.status?.history?.length) fail("write", `${release.metadata.name} has a rollout`);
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
