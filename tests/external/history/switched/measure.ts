/** Measures what image updates cost a tool. @module */
import { readRss, readUsage, wait } from "../../../../scripts/bench/convoy_process.ts";
import { Watches } from "../../../../scripts/bench/rollout/watches.ts";
import { getItems, getString } from "../../../../shared/base/json_fields/mod.ts";
import type { KubeClient, KubeObject } from "../../../../shared/kube/client/mod.ts";
import { DEPLOYMENTS } from "../../../harness/system.ts";
import type { Step } from "../followed/history.ts";

/** A tool is idle when it has used less than `cpu` seconds in `ms` milliseconds. */
const IDLE = { ms: 2_000, cpu: 0.1, attempts: 60 };

export interface Tool {
  pids: readonly number[];
  /** Moves the branch, and tells the tool. */
  push(step: Step): Promise<void>;
  /** Waits until the tool has finished its operations, without causing work. */
  settle(step: Step): Promise<void>;
}

export interface Cost {
  /** From the push until a Deployment has the image. */
  seconds: number;
  /** In seconds, from the push until the tool is idle. */
  cpu: number;
  /** Resident MiB, when the tool is idle again. */
  memory: number;
}

/** Returns the cost of each step. */
export async function measureUpdates(client: KubeClient, tool: Tool, steps: readonly Step[]): Promise<Cost[]> {
  await using stack = new AsyncDisposableStack();
  const deployments = stack.adopt(new Watches(client, [DEPLOYMENTS], ""), (watches) => watches.stop());
  await deployments.start();
  const costs: Cost[] = [];
  let before = await readWhenIdle(tool);
  for (const step of steps) {
    const words = step.commits.flatMap(({ changes }) => [...changes.values()])
      .flatMap((file) => file?.data.toString().split(/[\s"':]+/) ?? []);
    const known = new Set((await client.list(DEPLOYMENTS)).items.flatMap(listImages));
    const isNew = (image: string): boolean => !known.has(image) && words.includes(image.split(":").at(-1)!);
    const startedAt = performance.now();
    const [updatedAt] = await Promise.all([
      deployments.waitFor(`Deployments have the image of ${step.title}`, 1, (one) => listImages(one).some(isNew)),
      tool.push(step),
    ]);
    await tool.settle(step);
    const after = await readWhenIdle(tool);
    costs.push({ seconds: (updatedAt - startedAt) / 1000, cpu: after.cpu - before.cpu, memory: after.memory });
    before = after;
  }
  return costs;
}

export function getMedians(costs: readonly Cost[]): Cost {
  const median = (key: keyof Cost): number => costs.map((cost) => cost[key]).sort((a, b) => a - b)[costs.length >> 1]!;
  return { seconds: median("seconds"), cpu: median("cpu"), memory: median("memory") };
}

export function formatCost({ seconds, cpu, memory }: Cost): string {
  return `${seconds.toFixed(2)} s, ${cpu.toFixed(2)} s of CPU, ${memory.toFixed(0)} MiB`;
}

/** Includes the programs that the processes have started, such as `git` and `helm`. */
export async function readProcesses(pids: readonly number[]): Promise<Omit<Cost, "seconds">> {
  const total = { cpu: 0, memory: 0 };
  const queue = [...pids];
  for (const pid of queue) {
    try {
      total.cpu += (await readUsage(pid)).cpu;
      total.memory += await readRss(pid);
      for await (const { name } of Deno.readDir(`/proc/${pid}/task`)) {
        const children = await Deno.readTextFile(`/proc/${pid}/task/${name}/children`).catch(() => "");
        queue.push(...children.split(" ").filter(Boolean).map(Number));
      }
    } catch (error) {
      // A child may exit at any time.
      if (pids.includes(pid)) throw error;
    }
  }
  return total;
}

async function readWhenIdle({ pids }: Tool): Promise<Omit<Cost, "seconds">> {
  let before = await readProcesses(pids);
  for (let attempt = 0; attempt < IDLE.attempts; attempt++) {
    await wait(IDLE.ms);
    const after = await readProcesses(pids);
    if (after.cpu - before.cpu < IDLE.cpu) return after;
    before = after;
  }
  throw new Error(`Cannot measure: the tool is still busy after ${IDLE.attempts * IDLE.ms / 1000} s`);
}

function listImages(deployment: KubeObject): string[] {
  return getItems(deployment, "spec", "template", "spec", "containers").map((one) => getString(one, "image"));
}
