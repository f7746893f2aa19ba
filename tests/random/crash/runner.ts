/** Records a fault-free reference run and compares runs with one injected fault against it. @module */
import { type ScriptName, SCRIPTS, type Step } from "./rollout.ts";
import { compareChangeCounts, countChanges } from "./invariants.ts";
import { diffStates, readState, type State, stripHistory } from "./state.ts";
import type { Fault } from "./fault_injector.ts";
import { Simulation, type SimulationOptions } from "../../harness/simulation.ts";

/** The recording of a fault-free run. */
export interface Reference {
  script: ScriptName;
  /** The state after each step, by step name. */
  states: ReadonlyMap<string, State>;
  /** The names of all writes by Convoy's processes, in order. */
  writes: readonly string[];
  /** The number of times that each target object was created and deleted in each step. */
  changeCounts: ReadonlyMap<string, number>;
  /** Warning events, formatted as `PHASE: REASON`. */
  warnings: ReadonlySet<string>;
}

/** The result of a run with an injected fault. */
export interface Outcome {
  /** Whether the selected write occurred and triggered the fault. */
  hit: boolean;
  violations: readonly string[];
  /** The longest virtual time that a step took to converge. */
  slowestMs: number;
}

const REFERENCE_RUNS = 3;
/** A fault-free step is considered complete after this long without a write. */
const IDLE_MS = 1_200_000;
/** The maximum virtual time for a step to reach the reference state. */
const STEP_TIMEOUT_MS = 1_800_000;
/** A fault may delay a deletion long enough to cause this warning. */
const ALLOWED_WARNING = / DeletionWaits$/;
/** Extra writes are allowed because a restarted process may reapply each object of one Render. */
const MAX_EXTRA_WRITES = 10;

/**
 * Runs a script without faults, first until each step is complete and then several times with the timing of a fault
 * run. Races occasionally add a write, so only writes that occur in every repetition are recorded.
 * @throws Error if the runs reach different states.
 */
export async function recordReference(script: ScriptName): Promise<Reference> {
  const steps = SCRIPTS[script];
  const states = new Map<string, State>();
  {
    await using simulation = await Simulation.start();
    for (const step of [undefined, ...steps]) {
      if (step) await startStep(simulation, step);
      await simulation.runUntilIdle(IDLE_MS);
      if (step) states.set(step.name, await readState(simulation));
    }
  }
  const runWithoutFault = async (): Promise<Reference> => {
    await using simulation = await Simulation.start();
    const { violations } = await runScript(simulation, states, script);
    if (violations.length > 0) {
      throw new Error(`Two fault-free runs reached different states:\n${violations.join("\n")}`);
    }
    const { injector: tap, target, invariants: watchman } = simulation;
    return { script, states, writes: tap.writes, changeCounts: countChanges(target), warnings: watchman.warnings };
  };
  const first = await runWithoutFault();
  let { writes } = first;
  for (let i = 1; i < REFERENCE_RUNS; i++) {
    const repeated = new Set((await runWithoutFault()).writes);
    writes = writes.filter((w) => repeated.has(w));
  }
  return { ...first, writes };
}

export async function runWithFault(
  reference: Reference,
  fault: Fault | undefined,
  options: Omit<SimulationOptions, "fault"> = {},
): Promise<Outcome> {
  await using simulation = await Simulation.start({ ...options, ...(fault ? { fault } : {}) });
  const { violations, slowestMs } = await runScript(simulation, reference.states, reference.script);
  if (violations.length === 0 && fault?.kind !== "away") violations.push(...compareSideEffects(reference, simulation));
  return { hit: simulation.injector.hit, violations, slowestMs };
}

/** Reports creations, deletions, warnings and write counts that differ from the reference run. */
function compareSideEffects(
  reference: Reference,
  { target, injector: tap, invariants: watchman }: Simulation,
): string[] {
  const steps = SCRIPTS[reference.script].map((s) => s.name);
  const later = steps.slice(steps.indexOf(tap.phase) + 1);
  const wasRun = (line: string) => !later.includes(line.split(/[:,]/)[0]!);
  const countTargetWrites = (writes: readonly string[]) =>
    writes.filter((w) => wasRun(w) && w.includes("on the target")).length;
  const extraWrites = countTargetWrites(tap.writes) - countTargetWrites(reference.writes);
  const expectedCounts = new Map([...reference.changeCounts].filter(([line]) => wasRun(line)));
  return [
    ...compareChangeCounts(expectedCounts, countChanges(target)),
    ...[...watchman.warnings].filter((w) => !reference.warnings.has(w) && !ALLOWED_WARNING.test(w)).map((w) =>
      `unexpected warning event: ${w}`
    ),
    ...(extraWrites > MAX_EXTRA_WRITES ? [`${extraWrites} more writes to the target than without a fault`] : []),
  ];
}

/**
 * Runs the steps and waits for each to reach its reference state. Stops at the first mismatch, or when the step after
 * the fault has converged. An `away` fault makes a process miss steps, so only the last two are compared: the fully
 * deployed application and its deletion.
 */
async function runScript(
  simulation: Simulation,
  states: Reference["states"],
  script: ScriptName,
): Promise<{ violations: string[]; slowestMs: number }> {
  const violations: string[] = [];
  let slowestMs = 0;
  await simulation.runUntilIdle(5_000);
  const steps = SCRIPTS[script];
  for (const [i, step] of steps.entries()) {
    const wasHit = simulation.injector.hit;
    const wasAway = wasHit && simulation.injector.fault?.kind === "away";
    await startStep(simulation, step);
    if (wasAway && i < steps.length - 2) {
      await simulation.runUntilIdle(10_000);
      continue;
    }
    const started = simulation.clock.now();
    const mismatches = await waitForState(
      simulation,
      states.get(step.name)!,
      wasAway ? stripHistory : (state) => state,
    );
    slowestMs = Math.max(slowestMs, simulation.clock.now() - started);
    violations.push(...mismatches.map((w) => `after "${step.name}": ${w}`));
    if (mismatches.length > 0 || (wasHit && !wasAway)) break;
  }
  simulation.invariants.checkLogs(simulation.logs);
  return { violations: [...violations, ...simulation.invariants.violations], slowestMs };
}

async function startStep(simulation: Simulation, step: Step): Promise<void> {
  simulation.injector.phase = step.name;
  await step.run(simulation);
  simulation.restartProcess();
}

/** Waits for the expected state. Returns the remaining differences on timeout. */
async function waitForState(
  simulation: Simulation,
  expected: State,
  select: (state: State) => State,
): Promise<string[]> {
  const end = simulation.clock.now() + STEP_TIMEOUT_MS;
  for (let idleMs = 5_000;; idleMs = Math.min(idleMs * 2, 600_000)) {
    await simulation.runUntilIdle(idleMs);
    if (simulation.hasStoppedProcess) return [];
    const mismatches = diffStates(select(expected), select(await readState(simulation)));
    // Wait for stale caches to catch up, so that the next step does not depend on their timing.
    if ((mismatches.length === 0 && !simulation.injector.hasPausedWatches) || simulation.clock.now() >= end) {
      return mismatches;
    }
  }
}
