/**
 * Checks that exactly one tool deploys each application during a migration, or else Convoy reports that none does.
 * @module
 */
import { SWITCH_RECORD } from "../../../../shared/api/mod.ts";
import { FOLLOWED_NAMES, nameRelease } from "../model/followed.ts";
import type { Migration } from "../model/migration.ts";
import type { ToolObject } from "../other_tools/other_tool.ts";
import type { Violation } from "../violation.ts";
import { CATCH_UP_MS, type World } from "../world.ts";

/**
 * How long Convoy may take to notice a change of an Argo CD or Flux object, or of the root Release. This limit does not
 * apply while an injected fault is active.
 */
const NOTICE_MS = 3_000;

/**
 * Checks that Convoy and the other tool never both deploy an application. Skipped after `convoy restore`, because the
 * restored Convoy does not know of any `convoy switch` that ran after the backup.
 */
export async function checkWriters(world: World, { app, tool }: Migration): Promise<void> {
  for (const name of world.restoredStep < 0 ? FOLLOWED_NAMES : []) {
    const live = await tool.read(name);
    const release = world.readRelease({ name: nameRelease(app, name) });
    if (live?.writes && release && !release.spec.observeOnly) {
      world.report({ rule: "follow/both", message: `${tool.title} and ${release.metadata.name} both deploy ${name}` });
    }
  }
}

/**
 * Runs `checkWriters`. Also checks that `convoy status` says so if neither tool deploys an application. Only `convoy
 * switch` can cause that, so this checks only the applications for which the command has stopped Argo CD or Flux.
 */
export async function checkDeployers(world: World, migration: Migration): Promise<void> {
  await checkWriters(world, migration);
  for (const name of world.isCalm(CATCH_UP_MS) ? migration.switched : []) {
    if (!await findViolation(world, migration, name)) continue;
    await world.runUntil(() => false, NOTICE_MS + 3 * world.platform.lagMs);
    const violation = await findViolation(world, migration, name);
    if (violation) world.report(violation);
  }
}

async function findViolation(world: World, migration: Migration, name: string): Promise<Violation | undefined> {
  const { app, tool, interrupted } = migration;
  const release = nameRelease(app, name);
  const live = await tool.read(name);
  const { spec } = world.readRelease({ name: release }) ?? {};
  if (!live || !spec) return undefined;
  const { out, err } = await world.run(["status", release]);
  const fail = (rule: string, text: string): Violation => ({
    rule: `follow/${rule}`,
    message: `${text}, and its status says:\n${out}${err}`,
  });
  const saysNeither = out.includes(`Neither ${tool.title} nor Convoy`);
  if (live.deploys || !spec.observeOnly) return saysNeither ? fail("falseGap", `A tool deploys ${release}`) : undefined;
  if (!interrupted.has(name) && world.restoredStep < 0) {
    return fail("lostSwitch", `No tool deploys ${release} although no command has failed`);
  }
  if (!saysNeither) return fail("gap", `No tool deploys ${release}`);
  world.count("reported gaps");
  if (mayBeSwitching(world, live)) return undefined;
  if (!out.includes(`convoy switch ${release}"`) || !out.includes(`convoy switch ${release} --back`)) {
    return fail("gap/commands", `No command is switching ${release}`);
  }
  world.count("gaps with commands");
  return undefined;
}

/**
 * Whether `convoy switch` may still appear to be running. The command records its deadline, `until`, in an annotation,
 * which stays if the command is killed. After a clock jump, this returns true even past the deadline, because timers
 * then fire late.
 */
function mayBeSwitching(world: World, { object }: ToolObject): boolean {
  const { until } = JSON.parse(object.metadata.annotations?.[SWITCH_RECORD] ?? "{}");
  return until !== undefined && (world.hasClockJumped || world.platform.clock.now() <= Date.parse(until));
}
