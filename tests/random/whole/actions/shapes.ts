/**
 * Test actions that rename, move, split, replace or remove a ReleaseSet in Git. Only a confirmed removal may delete the
 * objects that the ReleaseSet has deployed.
 * @module
 */
import { CONFIG_MAPS, RELEASES } from "../../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../../shared/kube/client/mod.ts";
import type { App } from "../model/app.ts";
import { SOURCE } from "../model/fixtures.ts";
import { listShapedReleases, nameShaped, type Shape, SHAPE_CLUSTERS, SHAPE_PARENTS, SHAPES } from "../model/shapes.ts";
import { listTrueConditions, readAppliedReason } from "../reporters.ts";
import type { Violation } from "../violation.ts";
import type { World } from "../world.ts";
import { type Action, onApp } from "./action.ts";
import { publishDraft } from "./changes.ts";

interface Observation {
  /** The UID of the application's ConfigMap on each cluster. */
  uids: (string | undefined)[];
  isConfirmed: boolean;
}

const observations = new WeakMap<App, Observation>();
const getObservation = (app: App): Observation => observations.getOrInsert(app, { uids: [], isConfirmed: false });
const listShaped = (world: World): App[] => world.apps.filter((app) => app.has("shaped"));
const listParents = (app: App): string[] => SHAPE_PARENTS.map((parent) => `${nameShaped(app)}-${parent}`);
const listBlocked = (world: World, app: App): string[] =>
  listParents(app).filter((name) => readAppliedReason(world.readRelease({ name })) === "PruneBlocked");

export async function installShapeParents(world: World, app: App): Promise<void> {
  for (const parent of SHAPE_PARENTS) {
    await world.create(RELEASES, `${nameShaped(app)}-${parent}`, {
      cluster: { name: "convoy-hub" },
      hub: { scope: "Fleet", maxDelete: "100%" },
      source: { git: { repository: SOURCE, path: `${nameShaped(app)}/${parent}` } },
    });
  }
}

export const SHAPE_ACTIONS: Record<string, Action> = {
  /** `reshape APP SHAPE` commits one of the `SHAPES`, for example one that renames or splits the ReleaseSet. */
  reshape: onApp({
    weight: 20,
    followers: ["confirmshape", "confirmshape", "reshape", "kill"],
    suits: (app) => app.has("shaped"),
    vary: (random) => [random.pick(Object.keys(SHAPES))],
    async run(world, app, [shape]) {
      if (!app.has("shaped")) return;
      const contents = new Map([[app, { ...app.head.value, shape: shape as Shape }]]);
      await publishDraft(world, { contents, values: new Map() }, false);
    },
  }),

  /** `confirmshape APP` runs `convoy sync --confirm-prune` for each of APP's parent Releases whose prune is blocked. */
  confirmshape: onApp({
    weight: 20,
    followers: ["kill", "reshape", "network"],
    suits: (app, world) => listBlocked(world, app).length > 0,
    async run(world, app) {
      for (const name of listBlocked(world, app)) {
        await world.run(["sync", name, "--confirm-prune"], () => {
          getObservation(app).isConfirmed = true;
          world.count("confirmed removals of sets");
        });
      }
    },
    finish: (world) =>
      world.apps.filter((app) => listBlocked(world, app).length > 0).map(({ name }) => ["confirmshape", name]),
  }),
};

export async function checkShapes(world: World): Promise<void> {
  for (const app of listShaped(world)) {
    const observation = getObservation(app);
    const had = (shape: Shape): boolean => app.revisions.some(({ value }) => value.shape === shape);
    // In the shape `releases`, the parent Release applies Releases without a ReleaseSet. Removing those needs no
    // confirmation, because their number is within the parent's limit on deletions.
    const mayUninstall = had("none") && (observation.isConfirmed || had("releases"));
    const key = { namespace: "default", name: nameShaped(app) };
    for (const [index, cluster] of SHAPE_CLUSTERS.entries()) {
      const live = await ignoreNotFound(world.platform.clusters[cluster]!.client.get(CONFIG_MAPS, key));
      const before = observation.uids[index];
      observation.uids[index] = live?.metadata.uid;
      if (!before || before === live?.metadata.uid) continue;
      if (mayUninstall) world.count("uninstalls of a removed set");
      else world.report({ rule: "root/shape", message: `The ConfigMap ${key.name} was deleted on ${cluster}` });
    }
  }
}

/**
 * Checks the final state. Only the Releases that the newest commit declares may remain, besides the parent Releases
 * that apply them. All must have succeeded, with nothing left to prune.
 */
export function listUnconvergedShapes(world: World): Violation[] {
  return listShaped(world).flatMap((app) => {
    const expected = [...listParents(app), ...listShapedReleases(app, app.head.value.shape ?? "set")].sort();
    const found = [...world.stored.keys()].filter((key) => key.startsWith(`releases/${nameShaped(app)}-`)).map(
      (key) => {
        const release = world.readRelease({ name: key.split("/")[1]! })!;
        const isDone = listTrueConditions(release).includes("RolloutSucceeded") && !release.status!.unpruned;
        return release.metadata.name + (isDone ? "" : ` (${JSON.stringify(release.status?.conditions)})`);
      },
    ).sort();
    if (found.join() === expected.join()) return [];
    return { rule: "convergence/shape", message: `The Releases are {${found}} instead of {${expected}}` };
  });
}
