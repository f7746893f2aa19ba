/**
 * A soak test of `convoy switch`: it moves applications from Argo CD or Flux to Convoy and back many times. It must run
 * in its own network namespace.
 * @module
 */
import { Random } from "../../../random/history/random.ts";
import { Fleet } from "./fleet.ts";
import { Mover, type Victim } from "./mover.ts";
import type { Tool } from "./tool.ts";

/**
 * In every fifth round trip (a switch to Convoy and back), the test kills the `convoy switch` command or Convoy itself.
 */
const KILL_EVERY = 5;

export interface SoakOptions {
  count: number;
  applications: number;
  seed: number;
  isVerbose?: boolean;
}

/**
 * Returns whether, after every switch in either direction, exactly one of Convoy and `tool` deployed the application.
 */
export async function soak(tool: Tool, { count, seed, isVerbose, ...options }: SoakOptions): Promise<boolean> {
  const startedAt = performance.now();
  const log = (line: string): void => console.log(`${((performance.now() - startedAt) / 1000).toFixed(0)}s ${line}`);
  const counts = new Map<string, number>();
  const countEvent = (event: string): void => void counts.set(event, (counts.get(event) ?? 0) + 1);
  const applications = Array.from(
    { length: Math.min(options.applications, count) },
    (_, index) => ({ name: `app${index}`, isEven: index % 2 === 0 }),
  );
  await using stack = new AsyncDisposableStack();
  const fleet = await Fleet.start(tool, applications, stack);
  log(`${tool.title} deploys ${applications.length} applications, and Convoy observes them`);

  async function runPair(mover: Mover, number: number): Promise<void> {
    const random = new Random(seed * 100_003 + number);
    let victim: Victim | undefined = number % KILL_EVERY === 0
      ? random.pick(["the command", "the command", "Convoy"])
      : undefined;
    // Repeat the round trip if the command ended before the kill could happen.
    do {
      const isInSwitch = random.chance(0.5);
      if (await mover.move("Convoy", random, isInSwitch ? victim : undefined)) victim = undefined;
      if (await mover.move(tool.title, random, isInSwitch ? undefined : victim)) victim = undefined;
    } while (victim);
    countEvent("switches and returns");
  }

  let started = 0;
  await Promise.all(applications.map(async (application) => {
    const report = (line: string): void => log(`${application.name}: ${line}`);
    const traced: string[] = [];
    const trace = isVerbose ? report : (text: string): void => void traced.push(text);
    const mover = new Mover(fleet, application, { count: countEvent, log: report, trace });
    try {
      await mover.deploy(tool.title);
      while (started < count) {
        const number = started++;
        traced.length = 0;
        await runPair(mover, number);
        report(`passed number ${number}`);
      }
    } catch (error) {
      countEvent("FAILURES");
      report(`FAILED: ${(error as Error).message}\n${traced.join("\n")}\n${await mover.describe().catch(String)}`);
    }
  }));
  log(`${tool.title}, seed ${seed}: ${[...counts].map(([event, times]) => `${times} ${event}`).join(", ")}`);
  return !counts.has("FAILURES");
}
