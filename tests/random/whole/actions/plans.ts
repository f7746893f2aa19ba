/** `convoy plan` for a branch, followed by its merge. @module */
import { OCI_REGISTRIES } from "../../../../shared/api/mod.ts";
import type { ServedPlanReport } from "../../../../shared/api/plan/mod.ts";
import { checkReport, isPlanningDisturbed } from "../checks/plan_reports.ts";
import { checkHeldDeletions, recordPredictions } from "../checks/predictions.ts";
import { checkText } from "../checks/secrets.ts";
import type { App } from "../model/app.ts";
import { SOURCE } from "../model/fixtures.ts";
import type { World } from "../world.ts";
import { type Action, onApp } from "./action.ts";
import { announce, CHANGES, changeSettings, draftCommit, publishDraft } from "./changes.ts";

/** The time for which the action waits for the rollouts. Later steps can still confirm a prediction. */
const ROLLOUT_MS = 20_000;
/** The time for which the Releases that a plan does not list are watched at least. */
const QUIET_MS = 3_000;
/** A Render stores the report. */
const WRITABLE = ["plans", "renders", "events"];

/** Returns the exit code and the report, unless the command has failed. */
export async function runPlan(
  world: World,
  branch: string,
): Promise<{ code: number; report: ServedPlanReport } | undefined> {
  const { platform, writes } = world;
  const start = writes.length;
  const running = world.cli(["plan", SOURCE, "--ref", branch, "-o", "json", "--timeout", "40"]);
  await platform.settle();
  // No time has passed in a simulation, so nothing but the plan can have caused these writes.
  // The plan's requests may be the first to meet an outage, which the controllers then report.
  const writable = world.isCalm(0) ? WRITABLE : [...WRITABLE, "clusters", "releases", "releasesets"];
  const written = platform.lagMs > 0 ? [] : writes.slice(start).filter((kind) => !writable.includes(kind));
  if (written.length > 0) world.report({ rule: "plan/write", message: `convoy plan has written to ${written}` });
  let isDone = false;
  running.then(() => isDone = true);
  await world.runUntil(() => isDone, Infinity);
  const { code, out, err } = await running;
  world.hooks.trace?.(`convoy plan: exit ${code}: ${out.replace(/\n */g, " ")} ${err}`);
  checkText(world, "plan", out + err);
  world.count("plans");
  if (out) return { code, report: JSON.parse(out) };
  if (code !== 2 || !isPlanningDisturbed(world)) {
    world.report({ rule: "plan/failed", message: `convoy plan exited with ${code} and no report: ${err}` });
  }
  return undefined;
}

function mayLift(app: App, world: World): boolean {
  if (!app.has("child") || isPlanningDisturbed(world)) return false;
  if (world.apps.some(({ currentSettings }) => currentSettings.isRemoved)) return false;
  return app.has("set") ? world.getSet(app).pausedStep === undefined : app.currentSettings.isManual;
}

export const PLANS: Record<string, Action> = {
  /** `plan APP:EDIT...` takes the words of `commit`. With the word `unmerged`, the change must never be deployed. */
  plan: {
    weight: 20,
    followers: ["plan", "unpause", "approve", "sync", "confirm", "unfreeze", "kill"],
    choose(world, random, focus) {
      const { app } = random.pick(focus);
      if (!app.isInGit && !app.has("values")) return undefined;
      const special = [
        ...app.has("values") ? ["values", "values"] : [],
        ...app.has("annex") ? ["move", "move"] : [],
        ...app.has("child") ? ["tag", "option", app.currentSettings.isRemoved ? "add" : "remove"] : [],
      ];
      const edits = special.length > 0 && random.chance(0.5) ? [`${app.name}:${random.pick(special)}`] : [];
      if (edits.length === 0 || random.chance(0.3)) edits.push(...CHANGES["commit"]!.choose(world, random, focus)!);
      return random.chance(0.1) ? [...edits, "unmerged"] : edits;
    },
    async run(world, words) {
      // A plan has the registry's current selection, so a tag that is polled later would change the Render.
      if (world.apps.some(({ tags }) => tags.length > 1)) {
        await announce(world, OCI_REGISTRIES);
        await world.runUntil(() => false, world.platform.lagMs);
      }
      const draft = draftCommit(world, words);
      // A plan covers only Git.
      for (const app of world.apps) if (!app.isInGit) draft.contents.delete(app);
      const branch = `plan-${world.step}`;
      const head = await world.platform.sources.commitToBranch(branch, world.buildRepository(draft));
      const startedAt = world.now;
      const result = await runPlan(world, branch);
      if (result) checkReport(world, { ...result, draft, head });
      if (words.includes("unmerged")) return;
      world.beginStep();
      const merge = (): Promise<void> => publishDraft(world, draft, words.includes("polled"));
      if (!result) return await merge();
      await recordPredictions(world, result.report, startedAt, merge);
      await world.runUntil(() => false, QUIET_MS);
      await world.runUntil(() => world.predictions.every(({ planned }) => !planned || planned.holds), ROLLOUT_MS);
      checkHeldDeletions(world);
    },
  },

  /** Makes a commit wait for a child's manual sync or for a pause of its set, and then plans the removal of that hold. */
  lift: onApp({
    weight: 60,
    suits: mayLift,
    async run(world, app) {
      if (!mayLift(app, world)) return;
      if (app.has("set")) {
        await changeSettings(world, app, { isPaused: true });
        await world.runUntil(() => false, QUIET_MS);
        world.beginStep();
      }
      await CHANGES["commit"]!.run(world, [`${app.name}:own`]);
      await world.runUntil(() => false, QUIET_MS);
      world.beginStep();
      await PLANS["plan"]!.run(world, [`${app.name}:lift`]);
    },
  }),
};
