/** Performs the steps of a switch, and stops at the first one that fails. @module */
import { hasReason } from "../../shared/kube/client/mod.ts";
import type { Progress } from "../../shared/relations/mod.ts";
import type { CommandIo } from "../commands/common/shared.ts";
import { formatError } from "../common/format_error.ts";
import { poll } from "../wait/poll.ts";
import { formatReleases } from "./format_plan.ts";
import type { Action, Group, Plan } from "./plan.ts";

export const INTERRUPTION_WARNING =
  "\nIf you interrupt the command, run it again. Until then, some objects may be updated by neither tool.";

/**
 * @param timeoutMs the time limit of each step
 * @throws Error if a step fails, or if the user has to commit a change
 */
export async function runPlan({ action, groups }: Plan, timeoutMs: number, io: CommandIo): Promise<void> {
  if (groups.some(({ steps }) => steps.some(({ leavesGap }) => leavesGap))) {
    io.printError(INTERRUPTION_WARNING);
  }
  for (const [index, group] of groups.entries()) {
    for (const step of group.steps) {
      try {
        await runStep(step, timeoutMs, io);
      } catch (error) {
        const untouched = groups.slice(index + 1).flatMap(({ releases, steps }) => steps.length > 0 ? releases : []);
        const lines = [
          formatError(error),
          ...step.leavesGap ? [describeGap(action, group)] : [],
          ...untouched.length > 0 ? [`Not started: ${untouched.join(", ")}.`] : [],
          ...describeCommits(groups.slice(0, index)),
        ];
        throw new Error(lines.join("\n"), { cause: error });
      }
      io.printError(`done: ${step.description}`);
    }
    if (group.steps.length > 0 && group.commits.length === 0) io.print(describeResult(action, group));
  }
  const commits = describeCommits(groups);
  if (commits.length > 0) throw new Error(commits.join("\n"));
}

export async function runStep(
  step: Group["steps"][number],
  timeoutMs: number,
  io: CommandIo,
  showsProgress = true,
): Promise<void> {
  const warnings = new Set<string>();
  const warn = (text: string): void => {
    if (!warnings.has(text)) io.printError(`warning: ${text}`);
    warnings.add(text);
  };
  const check = (signal: AbortSignal): Promise<Progress<true>> =>
    step.advance(signal, warn).catch((error) => {
      if (!hasReason(error, "Conflict")) throw error;
      return { pending: error.message };
    });
  await poll(check, {
    clock: io.clock,
    timeoutMs,
    timeoutMessage: `The step "${step.description}" did not finish`,
    onProgress: io.confirm && showsProgress ? (message) => io.printError(`waiting: ${message}`) : undefined,
  });
  step.isDone = true;
}

function describeResult(action: Action, group: Group): string {
  const releases = formatReleases(group);
  if (action === "Finish") return `${group.toolObjects.join(", ")} removed`;
  return action === "Back" ? `${releases} returned to ${group.tool}` : `${releases} switched from ${group.tool}`;
}

function describeGap(action: Action, group: Group): string {
  const reverse = action === "Back" ? "without --back to return to Convoy" : `with --back to return to ${group.tool}`;
  return `The objects of ${formatReleases(group)} stay on the cluster, but it may be that neither tool updates them. ` +
    `Run the command again to continue, or ${reverse}.`;
}

function describeCommits(groups: Group[]): string[] {
  const commits = groups.flatMap((group) => group.commits);
  if (commits.length === 0) return [];
  return [
    "The other tool has stopped, and neither tool updates the objects until you commit this and run the command again:",
    ...commits.map((change) => `  - ${change}`),
  ];
}
