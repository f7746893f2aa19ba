/**
 * Repeats the reference scripts, injecting one fault per run at a write to Convoy's API server or the target cluster.
 * Every run must converge to the same state.
 * @module
 */
import { createHash } from "node:crypto";
import { type Outcome, recordReference, type Reference } from "./runner.ts";
import { detectBug, INJECTED_BUGS } from "./injected_bugs.ts";
import { type ScriptName, SCRIPTS } from "./rollout.ts";
import { FAULT_KINDS, type FaultKind } from "./fault_injector.ts";
import type { Task } from "./worker.ts";

export interface CrashOptions {
  /** The number of runs, spread evenly over writes and fault kinds. @default all */
  runs?: number;
  /** The index of the sample. Consecutive indexes eventually cover all runs. @default 0 */
  part?: number;
  /** Whether to also check that the suite detects the injected bugs. @default true */
  injectBugs?: boolean;
  /** The number of concurrent runs. @default 2 */
  workers?: number;
  print(line: string): void;
}

const GOLDEN_RATIO = 0.6180339887;
const PROGRESS_INTERVAL_MS = 60_000;
/** A race can make a run skip its selected write. Such a run is retried. */
const MAX_ATTEMPTS = 6;

/** Runs the crash suite. Each run and each injected bug counts as one test. */
export async function runCrashSuite(options: CrashOptions): Promise<{ passed: number; failed: number }> {
  const started = performance.now();
  const references: Reference[] = [];
  let passed = 0;
  let failed = 0;
  let slowest = 0;
  for (const script of Object.keys(SCRIPTS) as ScriptName[]) {
    try {
      references.push(await recordReference(script));
    } catch (error) {
      failed++;
      options.print(`crash FAILED: ${script}: ${error instanceof Error ? error.stack : error}`);
    }
  }
  const faults = references.flatMap(({ script, writes }) =>
    writes.flatMap((write) => selectFaultKinds(script, write, writes).map((kind): Task => ({ script, write, kind })))
  );
  const chosen = sample(faults, options.runs ?? faults.length, options.part ?? 0);
  let reportedAt = performance.now();
  await runInWorkers(chosen, references, options.workers ?? 2, (fault, { violations, slowestMs }) => {
    slowest = Math.max(slowest, slowestMs);
    if (performance.now() - reportedAt > PROGRESS_INTERVAL_MS) {
      reportedAt = performance.now();
      options.print(`${passed + failed} of ${chosen.length} crash runs, ${failed} failed`);
    }
    if (violations.length === 0) return void passed++;
    failed++;
    options.print(`crash FAILED: ${fault.script}: ${fault.kind} "${fault.write}"`);
    for (const v of violations.slice(0, 5)) options.print(`  ${v.slice(0, 1000)}`);
  });
  if (failed > 0) options.print(`To replay a run: deno run -A tests/random/crash/replay.ts SCRIPT KIND "WRITE"`);
  const seconds = (performance.now() - started) / 1000;
  const writes = references.reduce((sum, r) => sum + r.writes.length, 0);
  options.print(
    `${chosen.length} of ${faults.length} crash runs (${writes} writes × ${FAULT_KINDS.join(", ")}; and away), ` +
      `${failed} failed; the slowest step took ${Math.round(slowest / 1000)} s of virtual time; ${
        seconds.toFixed(0)
      } s`,
  );
  for (const bug of options.injectBugs === false ? [] : INJECTED_BUGS) {
    const found = await detectBug(bug, references);
    if (found) passed++;
    else failed++;
    options.print(`injected bug: ${bug.name}: ${found ? `found (${found.slice(0, 160)})` : "NOT FOUND"}`);
  }
  return { passed, failed };
}

/** Returns the faults to inject at a write. `away` applies only to the manager's writes during a rollout. */
function selectFaultKinds(script: ScriptName, write: string, writes: readonly string[]): readonly FaultKind[] {
  // The script later pins the first Render, so its rollout must have been recorded.
  if (writes.indexOf(write) < writes.findIndex((w) => w.includes("on the target"))) return FAULT_KINDS;
  const isRollingOut = script === "rollout" && !/^(start|delete), | events\//.test(write) &&
    write.includes(" manager: ");
  return isRollingOut ? [...FAULT_KINDS, "away"] : FAULT_KINDS;
}

/**
 * Returns `count` tasks. Each task has a position that depends only on its name, so a write that a race adds or
 * removes does not change the rest of the sample. Successive values of `part` spread evenly over the positions.
 */
function sample(all: readonly Task[], count: number, part: number): Task[] {
  const start = part * GOLDEN_RATIO % 1;
  const ordered = all.map((task) => {
    const position = createHash("sha256").update(JSON.stringify(task)).digest().readUInt32BE() / 2 ** 32;
    return { task, distance: (position - start + 1) % 1 };
  }).sort((a, b) => a.distance - b.distance);
  return ordered.slice(0, count).map(({ task }) => task);
}

async function runInWorkers(
  tasks: readonly Task[],
  references: readonly Reference[],
  workers: number,
  done: (task: Task, outcome: Outcome) => void,
): Promise<void> {
  const waiting = [...tasks];
  await Promise.all(Array.from({ length: workers }, async () => {
    const worker = new Worker(new URL("./worker.ts", import.meta.url), { type: "module" });
    const runTask = (task: Task) =>
      new Promise<Outcome>((resolve, reject) => {
        worker.onmessage = ({ data }) => resolve(data);
        worker.onerror = (event) => reject(new Error(`A crash test worker failed: ${event.message}`));
        worker.postMessage(task);
      });
    try {
      worker.postMessage(references);
      for (let task = waiting.shift(); task; task = waiting.shift()) {
        let outcome = await runTask(task);
        for (let i = 1; i < MAX_ATTEMPTS && !outcome.hit && outcome.violations.length === 0; i++) {
          outcome = await runTask(task);
        }
        const missed = outcome.hit ? [] : ["the selected write never occurred"];
        done(task, { ...outcome, violations: [...outcome.violations, ...missed] });
      }
    } finally {
      worker.terminate();
    }
  }));
}
