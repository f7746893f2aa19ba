/** Performs the stages of a root's plan. A failure holds back only the tasks and stages that depend on it. @module */
import { formatNames } from "../../shared/base/format/mod.ts";
import { Semaphore } from "../../shared/base/runtime/mod.ts";
import type { CommandIo } from "../commands/common/shared.ts";
import { formatError } from "../common/format_error.ts";
import type { RootPlan, Stage, Task } from "./root_plan.ts";
import { INTERRUPTION_WARNING, runStep } from "./run_plan.ts";

/** Each running task polls the hub or the cluster up to four times a second. */
const CONCURRENCY = 25;

/**
 * @param timeoutMs the time limit of each step
 * @throws Error if a task fails
 */
export async function runRootPlan({ stages, action }: RootPlan, timeoutMs: number, io: CommandIo): Promise<void> {
  if (stages.length > 0) io.printError(INTERRUPTION_WARNING);
  for (const stage of stages) {
    const failed = await runStage(stage, timeoutMs, io);
    if (failed.length === 0) continue;
    throw new Error(
      `Not ${stage.result}: ${formatNames(failed, 10)}. Nothing was deleted, but some objects may be updated by ` +
        `neither tool. Run the command again to continue, or ${
          action === "Back" ? "without" : "with"
        } --back to undo it`,
    );
  }
}

/** Returns the titles of the tasks that have not succeeded. */
async function runStage({ tasks, result }: Stage, timeoutMs: number, io: CommandIo): Promise<string[]> {
  const slots = new Semaphore(CONCURRENCY);
  const outcomes = new Map<Task, Promise<boolean>>();
  const failed: string[] = [];
  const run = async ({ title, group, after }: Task): Promise<boolean> => {
    try {
      for (const other of after) {
        if (!await outcomes.get(other)) throw new Error(`not started, because ${other.title} is not ${result}`);
      }
      await slots.run(async () => {
        for (const step of group.steps) await runStep(step, timeoutMs, io, false);
      });
      io.print(`${title} ${result}`);
      return true;
    } catch (error) {
      io.printError(`failed: ${title}: ${formatError(error)}`);
      failed.push(title);
      return false;
    }
  };
  for (const task of tasks) outcomes.set(task, run(task));
  await Promise.all(outcomes.values());
  return failed;
}
