/** Checks how Convoy follows an Argo CD or Flux repository, whose applications it converts to Releases. @module */
import { CONFIG_MAPS, type ConfigMap, type Release } from "../../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../../shared/kube/client/mod.ts";
import { FIRST_FOLLOWED, FOLLOWED_NAMES, nameObject, nameRelease, nameRoot } from "../model/followed.ts";
import { listMigrations } from "../model/migration.ts";
import { TOOL_MANAGER } from "../other_tools/other_tool.ts";
import { listTrueConditions } from "../reporters.ts";
import type { Violation } from "../violation.ts";
import type { World } from "../world.ts";
import { checkDeployers } from "./deployers.ts";

function readTag(release: Release | undefined): unknown {
  return release?.spec.render.helm?.values?.["tag"];
}

/**
 * Checks that Convoy:
 * - writes only to applications that `convoy switch` has moved to it
 * - takes each Release's spec from a commit that is not broken
 * - removes no Release because of a broken commit
 */
export async function checkFollowing(world: World): Promise<void> {
  for (const migration of listMigrations(world)) {
    const { app, switched, withdrawn } = migration;
    await checkDeployers(world, migration);
    const fail = (rule: string, message: string): void => world.report({ rule: `follow/${rule}`, message });
    const good = app.revisions.map(({ value }) => value.followed ?? FIRST_FOLLOWED).filter(({ isBroken }) => !isBroken);
    const releases = FOLLOWED_NAMES.map((name) => world.readRelease({ name: nameRelease(app, name) }));
    for (const [index, name] of FOLLOWED_NAMES.entries()) {
      const isObserved = !switched.has(name);
      const key = { namespace: "default", name: nameObject(app, name) };
      const { client } = world.platform.clusters[app.clusters[0]!]!;
      const live = await ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, key));
      if (isObserved && live?.metadata.managedFields?.some(({ manager }) => manager !== TOOL_MANAGER)) {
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
    if (isRendered && world.restoredStep < 0 && ((!releases[0] && !withdrawn.has("cart")) || !releases[1])) {
      fail("removal", `${nameRoot(app)} lacks a Release that every commit has`);
    }
  }
}

/** Checks the final state: exactly the applications of the newest commit have a Release, and each Release is InSync. */
export function listUnconvergedFollowers(world: World): Violation[] {
  return listMigrations(world).flatMap(({ app, newest: { tags } }) => {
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
