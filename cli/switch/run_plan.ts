/** Performs the steps of a switch, and stops at the first one that fails. @module */
import { formatError } from "../common/format_error.ts";
import { type Commands, describeAftermath } from "./aftermath.ts";
import { Attempt, type RunOptions } from "./attempt.ts";
import { formatReleases } from "./format_plan.ts";
import type { Action, Group, Plan } from "./plan.ts";

export const INTERRUPTION_WARNING =
  "\nIf the command is killed, run it again. Until then, some objects may be updated by neither tool.";

/**
 * Runs the steps of a plan, one group after another.
 * @throws Error if a step fails, or if the user has to commit a change
 */
export async function runPlan({ action, groups }: Plan, options: RunOptions): Promise<void> {
  const { io } = options;
  const isRemoval = action === "Finish";
  if (!isRemoval && groups.some(({ steps }) => steps.length > 0)) io.printError(INTERRUPTION_WARNING);
  for (const [index, group] of groups.entries()) {
    if (group.steps.length === 0) continue;
    const attempt = new Attempt([group], options, true);
    try {
      if (!isRemoval) await attempt.begin();
      for (const step of group.steps) {
        await attempt.run(group, step);
        io.printError(`done: ${step.description}`);
      }
    } catch (error) {
      await attempt.undo();
      const untouched = groups.slice(index + 1).filter(({ steps }) => steps.length > 0);
      const lines = [
        formatError(error),
        ...untouched.length > 0 ? [`Not started: ${untouched.flatMap(({ releases }) => releases).join(", ")}.`] : [],
        ...isRemoval
          ? []
          : await describeAftermath([attempt], action, getCommands(action, [group, ...untouched]), options),
        ...describeCommits(groups.slice(0, index), options),
      ];
      throw new Error(lines.join("\n"), { cause: error });
    } finally {
      await attempt.end();
    }
    if (group.commits.length === 0) io.print(describeResult(action, group));
  }
  const commits = describeCommits(groups, options);
  if (commits.length > 0) throw new Error(commits.join("\n"));
}

function describeResult(action: Action, group: Group): string {
  const releases = formatReleases(group);
  if (action === "Finish") return `${group.toolObjects.join(", ")} removed`;
  return action === "Back" ? `${releases} returned to ${group.tool}` : `${releases} switched from ${group.tool}`;
}

function getCommands(action: Action, groups: Group[]): Commands {
  const [forth, back] = action === "Back" ? [" --back", ""] : ["", " --back"];
  return { continue: formatSelection(groups) + forth, undo: (releases) => releases.join(" ") + back };
}

function formatSelection(groups: Group[]): string {
  return groups.flatMap(({ releases }) => releases.map((key) => key.split("/")[1])).join(" ");
}

function describeCommits(groups: Group[], { flags }: RunOptions): string[] {
  const waiting = groups.filter(({ commits }) => commits.length > 0);
  if (waiting.length === 0) return [];
  const command = `convoy switch ${formatSelection(waiting)}`;
  return [
    "The other tool has stopped, and neither tool updates the objects until you commit this and run the command again:",
    ...waiting.flatMap(({ commits }) => commits).map((change) => `  - ${change}`),
    `Then continue with "${command}${flags}". To undo the switch instead, run "${command} --back${flags}".`,
  ];
}
