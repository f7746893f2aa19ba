/** Performs the stages of a root's plan. A failure holds back only the tasks and stages that depend on it. @module */
import { formatNames } from "../../shared/base/format/mod.ts";
import { Semaphore } from "../../shared/base/runtime/mod.ts";
import { formatError } from "../common/format_error.ts";
import { type Commands, describeAftermath } from "./aftermath.ts";
import { Attempt, type RunOptions } from "./attempt.ts";
import { Batch } from "./batch.ts";
import type { RootPlan, Stage, Task } from "./root_plan.ts";
import { INTERRUPTION_WARNING } from "./run_plan.ts";

/**
 * The maximum number of tasks that run steps at the same time. A task switches one application: it runs some steps,
 * edits the root Release, and runs more steps. The limit applies separately before and after the edit. Each running
 * task polls up to four times a second.
 */
const CONCURRENCY = 25;
/**
 * The maximum number of applications that `--back` works on at once. The command first stops Convoy from deploying an
 * application, and then resumes Argo CD or Flux. In between, no tool deploys the application.
 */
const MAX_RETURNING = 100;

/**
 * Runs the stages of the plan that switches the applications of one root Release, in order.
 * @throws Error if a task fails
 */
export async function runRootPlan(plan: RootPlan, options: RunOptions): Promise<void> {
  const { stages, action, groups, isPartial } = plan;
  if (stages.length > 0) options.io.printError(INTERRUPTION_WARNING);
  // For `--finish` and its undo, run all groups in one `Attempt`, so that a failure undoes all of them. They belong
  // together because a single edit of the root Release affects every Argo CD or Flux object.
  const whole = action === "Finish" || isPartial ? new Attempt(groups, options) : undefined;
  try {
    await whole?.begin();
    for (const stage of stages) {
      const failed = await runStage(stage, whole, action === "Back" ? MAX_RETURNING : Infinity, options);
      if (failed.size === 0) continue;
      await whole?.undo();
      const lines = await describeAftermath([...new Set(failed.values())], action, getCommands(plan), options);
      const names = formatNames([...failed.keys()].map(({ title }) => title), 10);
      throw new Error([`The command has failed for ${names}.`, ...lines].join("\n"));
    }
  } catch (error) {
    await whole?.end();
    throw error;
  }
  // A partial plan only undoes `--finish`. The command then runs a second plan, which returns the stopped applications
  // to Argo CD or Flux. Keep the expiry times in their switch records, or Convoy would report an interrupted switch
  // between the two plans.
  if (isPartial) whole?.stopRenewing();
  else await whole?.end();
}

/** Runs the tasks of a stage concurrently, and returns those that have not succeeded. */
async function runStage(
  { tasks, result }: Stage,
  whole: Attempt | undefined,
  limit: number,
  options: RunOptions,
): Promise<Map<Task, Attempt>> {
  const { io, interruption } = options;
  const underWay = new Semaphore(limit);
  const [before, after] = [new Semaphore(CONCURRENCY), new Semaphore(CONCURRENCY)];
  const batch = new Batch(io.clock);
  const outcomes = new Map<Task, Promise<boolean>>();
  const failed = new Map<Task, Attempt>();
  const perform = async ({ group }: Task, attempt: Attempt): Promise<void> => {
    const steps = [...group.steps];
    const prepare = async (): Promise<void> => {
      if (!whole) await attempt.begin();
      while (steps[0] && !steps[0].request) await attempt.run(group, steps.shift()!);
    };
    if (!steps.some(({ request }) => request)) return await before.run(prepare);
    await batch.gather(() => before.run(prepare));
    await attempt.request(steps[0]!);
    await after.run(async () => {
      for (const step of steps) await attempt.run(group, step);
    });
  };
  const run = async (task: Task): Promise<boolean> => {
    const attempt = whole ?? new Attempt([task.group], options);
    try {
      for (const other of task.after) {
        if (!await outcomes.get(other)) throw new Error(`not started, because ${other.title} is not ${result}`);
      }
      await underWay.run(() => perform(task, attempt));
      io.print(`${task.title} ${result}`);
    } catch (error) {
      if (error !== interruption.reason) io.printError(`failed: ${task.title}: ${formatError(error)}`);
      failed.set(task, attempt);
      if (!whole) await attempt.undo();
    }
    if (!whole) await attempt.end();
    return !failed.has(task);
  };
  for (const task of tasks) outcomes.set(task, run(task));
  await Promise.all(outcomes.values());
  return failed;
}

function getCommands({ root: key, action, isPartial }: RootPlan): Commands {
  const root = key.split("/")[1]!;
  if (action === "Finish") return { continue: `${root} --finish`, undo: () => `${root} --back` };
  if (isPartial) return { continue: `${root} --back`, undo: () => `${root} --finish` };
  // If there are at most 10 Releases to undo, the suggested command names them. A command with the root Release's name
  // would also revert the applications that have switched successfully.
  const select = (releases: string[]): string =>
    releases.length > 0 && releases.length <= 10 ? releases.join(" ") : root;
  return action === "Back"
    ? { continue: `${root} --back`, undo: select }
    : { continue: root, undo: (releases) => `${select(releases)} --back` };
}
