/** Checks that a state which cannot end by itself has a cause, and a command that ends it. @module */
import { runCommand } from "./commands.ts";
import { listSuggestions } from "./driver.ts";
import { copyWorld, isAtRest, passTime, Violation, type World } from "./model.ts";
import { settle } from "./settle.ts";

/** Describes what a user sees of the rollout. */
export function describeProgress({ hub: { report }, clusters, isSetPaused }: World): string {
  return JSON.stringify([
    report.reason,
    report.steps,
    report.pinned,
    isSetPaused,
    clusters.map(({ desired, runs }) => [desired, runs.length]),
  ]);
}

/** Lets the Releases apply what they have been holding back. The world is not changed. */
export async function checkDelayedApplies(world: World): Promise<void> {
  if (world.clusters.every(({ wait }) => wait !== "WaitingForDependency")) return;
  const next = copyWorld(world);
  world.trace?.("trying: the dependency becomes ready");
  for (const cluster of next.clusters) cluster.isHeld = false;
  await settle(next);
}

/** @throws Violation if the set is stuck. The world is not changed. */
export async function checkProgress(world: World): Promise<void> {
  if (world.hub.report.reason === "Succeeded" || !isAtRest(world)) return;
  const violation = await findDeadEnd(world);
  if (violation && !await endsByItself(world)) throw violation;
}

async function endsByItself(world: World): Promise<boolean> {
  const later = copyWorld(world);
  world.trace?.("trying: wait");
  passTime(later);
  await settle(later);
  return describeProgress(later) !== describeProgress(world);
}

async function findDeadEnd(world: World): Promise<Violation | undefined> {
  const { reason, named } = world.hub.report;
  const suggestions = listSuggestions(world);
  if (suggestions.length === 0) {
    // These waits end without a command for the set.
    const isExplained = world.clusters.some(({ name, wait }) =>
      wait && wait !== "WaitingForPromotion" && named.includes(name)
    );
    return isExplained
      ? undefined
      : new Violation(`7/no-command/${reason}`, "nothing runs, and no command is suggested");
  }
  const { text, command } = suggestions[0]!;
  const next = copyWorld(world);
  world.trace?.(`trying: ${text}`);
  next.now += 1000;
  const refusal = await runCommand(next, command);
  if (refusal) return new Violation(`7/refused/${reason}`, `the suggested "${text}" fails: ${refusal}`);
  const hasUpdated = next.hub.releases !== world.hub.releases;
  if (hasUpdated || describeProgress(next) !== describeProgress(world) || await endsByItself(next)) return undefined;
  return new Violation(`7/no-effect/${reason}`, `the suggested "${text}" changes nothing`);
}
