/**
 * Test actions for an Argo CD or Flux repository that Convoy follows. They commit to it, and move its applications
 * between that tool and Convoy with `convoy switch`.
 * @module
 */
import { RELEASES, SWITCH_RECORD } from "../../../../shared/api/mod.ts";
import { Http1Agent } from "../../../../shared/kube/client/http/http1.ts";
import { patch } from "../../../harness/platform/patch.ts";
import type { CommandResult } from "../../../harness/run_convoy.ts";
import { checkWriters } from "../checks/deployers.ts";
import { checkLocalPlan } from "../checks/local_plans.ts";
import type { App } from "../model/app.ts";
import { SOURCE } from "../model/fixtures.ts";
import { buildConvert, type Followed, FOLLOWED_NAMES, nameObject, nameRelease, nameRoot } from "../model/followed.ts";
import { getMigration, listMigrations, type Migration } from "../model/migration.ts";
import type { World } from "../world.ts";
import { type Action, onApp } from "./action.ts";
import { publishDraft } from "./changes.ts";

const REFRESH_MS = 500;

export async function installFollowing(world: World, app: App): Promise<void> {
  await world.create(RELEASES, nameRoot(app), {
    cluster: { name: "convoy-hub" },
    hub: { scope: "Fleet" },
    source: { git: { repository: SOURCE, path: "." } },
    render: { convert: buildConvert(app) },
  });
  const migration = getMigration(world, app);
  await migration.tool.install();
  await migration.deploy();
}

export const FOLLOW: Record<string, Action> = {
  /**
   * `follow APP edit|toggle|break|repair [late|planned]` commits to the followed repository. `edit` changes the tag of
   * `cart`, `toggle` adds or removes `ship`, and `break` and `repair` make the repository invalid or valid.
   *
   * Argo CD or Flux deploys the commit at once, unless `late` is given. With `planned`, `convoy plan --local` runs
   * first.
   */
  follow: onApp({
    weight: 30,
    followers: ["follow", "kill", "plan", "handover"],
    suits: (app) => app.has("followed"),
    vary: (
      random,
    ) => [
      random.pick(["edit", "edit", "toggle", "break", "repair"]),
      ...random.pick([[], [], ["planned"], ["late"], ["late"], ["late"]]),
    ],
    async run(world, app, [change, option]) {
      if (!app.has("followed")) return;
      const migration = getMigration(world, app);
      // The root may miss a removal that is reverted at once, and Argo CD would not.
      if (change === "toggle" && migration.switched.has("ship")) return;
      const next = applyChange(migration.newest, change, `f${world.step}`);
      if (option === "planned") await checkLocalPlan(world, app, migration.newest, next);
      await commit(world, app, next);
      if (option !== "late") await migration.deploy();
      world.count("followed commits");
    },
    finish: (world) =>
      listMigrations(world).filter(({ newest, deployed }) => newest.isBroken || deployed !== newest)
        .map(({ app }) => ["follow", app.name, "repair"]),
  }),

  /** `withdraw APP SECONDS` removes `cart` from Git, and restores it before Argo CD or Flux has pruned it. */
  withdraw: onApp({
    weight: 20,
    followers: ["follow", "handover"],
    suits: (app, world) => app.has("followed") && getMigration(world, app).switched.has("cart"),
    vary: (random) => [random.pick(["0", "3", "18"])],
    async run(world, app, [seconds = "3"]) {
      if (!app.has("followed")) return;
      const migration = getMigration(world, app);
      const before = migration.newest;
      const { cart: _, ...tags } = before.tags;
      migration.withdrawn.add("cart");
      await commit(world, app, { ...before, tags });
      await world.runUntil(() => false, Number(seconds) * 1000);
      // Start a new step. The test triggers each fetch by writing the step number to an annotation. Within one step,
      // the annotation would not change, so Convoy would not fetch the second commit at once.
      world.beginStep();
      await commit(world, app, before);
      await migration.deploy();
      world.count("followed withdrawals");
    },
  }),

  /**
   * `handover APP cart|root [back] [WRITES|silent]` runs `convoy switch`, for the application `cart` or for the whole
   * repository (`root`). With WRITES, the command is killed after that number of writes. With `silent`, Argo CD or Flux
   * does not reconcile while the command runs.
   */
  handover: onApp({
    weight: 20,
    followers: ["follow", "handover", "handover", "withdraw", "kill"],
    suits: (app) => app.has("followed"),
    vary: (random) => [
      random.pick(["cart", "root"]),
      ...random.pick([[], [], ["back"]]),
      ...random.pick([[], [], [], ["silent"], [String(random.between(1, 4))], [String(random.between(1, 16))]]),
    ],
    async run(world, app, [target, ...words]) {
      if (!app.has("followed")) return;
      const migration = getMigration(world, app);
      const isBack = words.includes("back");
      const name = target === "root" ? nameRoot(app) : nameRelease(app, "cart");
      const args = ["switch", name, "--yes", "--timeout", "20", ...isBack ? ["--back"] : []];
      const { code, out } = await runBesideTool(world, migration, args, words.find((word) => word !== "back"));
      for (const one of target === "root" ? FOLLOWED_NAMES : ["cart"]) {
        const live = await migration.tool.read(one);
        const release = world.readRelease({ name: nameRelease(app, one) });
        const hasRecord = live?.object.metadata.annotations?.[SWITCH_RECORD] !== undefined;
        if (hasRecord) migration.switched.add(one);
        if (code !== 0) migration.interrupted.add(one);
        else if (!hasRecord) migration.interrupted.delete(one);
        // Check the result only if the command succeeded and covered this application. `release` is undefined if Convoy
        // last fetched a commit without the application.
        if (code !== 0 || !live || !release || !(target === "cart" || out.includes(`/${nameObject(app, one)} `))) {
          continue;
        }
        migration.interrupted.delete(one);
        const observes = release.spec.observeOnly ?? false;
        if (observes !== isBack || live.deploys !== isBack) {
          world.report({ rule: "follow/switch", message: `convoy switch ${name} succeeded without moving ${one}` });
        }
        world.count(isBack ? "followed returns" : "followed switches");
      }
    },
    finish: (world) =>
      listMigrations(world)
        .filter(({ interrupted, switched }) => interrupted.size > 0 || (switched.size > 0 && world.restoredStep >= 0))
        .map(({ app }) => ["handover", app.name, "root", "back"]),
  }),
};

/** @param interruption `silent`, or the number of writes after which the command is killed */
async function runBesideTool(
  world: World,
  migration: Migration,
  args: string[],
  interruption: string | undefined,
): Promise<CommandResult> {
  const reconcile = (): Promise<void> => migration.tool.reconcile(migration.newest);
  let round = Promise.resolve();
  const schedule = (): () => void =>
    world.platform.clock.after(REFRESH_MS, () => {
      if (interruption !== "silent") round = round.then(reconcile);
      round = round.then(() => checkWriters(world, migration));
      // Prevent an unhandled rejection. `await round` below throws the error.
      round.catch(() => {});
      stop = schedule();
    });
  let stop = schedule();
  using _ = Number(interruption) ? killAfter(Number(interruption)) : undefined;
  const result = await world.run(args).finally(() => stop());
  await round;
  await reconcile();
  return result;
}

/**
 * Simulates killing a command at its write number `writes`. That write reaches the server, but its response is lost,
 * and all later requests fail.
 */
function killAfter(writes: number): Disposable {
  return patch(Http1Agent.prototype, "request", (send) =>
    async function (this: Http1Agent, request, ...rest) {
      if (writes === 0) throw new Error("killed");
      const isLast = request.method !== "GET" && !request.path.includes("dryRun") && --writes === 0;
      const response = await send.call(this, request, ...rest);
      if (isLast) throw new Error("killed");
      return response;
    });
}

function commit(world: World, app: App, followed: Followed): Promise<void> {
  const contents = new Map([[app, { ...app.head.value, followed }]]);
  return publishDraft(world, { contents, values: new Map() }, false);
}

function applyChange({ tags, isBroken = false }: Followed, change: string | undefined, token: string): Followed {
  if (change === "edit") return { tags: { ...tags, cart: token }, isBroken };
  if (change !== "toggle") return { tags, isBroken: change === "break" };
  const { ship, ...others } = tags;
  return { tags: ship ? others : { ...others, ship: token }, isBroken };
}
