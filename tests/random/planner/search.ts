/** Enumerates sequences of actions breadth first, so that the first one that breaks a rule is a shortest one. @module */
import { createHash } from "node:crypto";
import { type Action, ACTIONS } from "./actions.ts";
import { CONFIGURATIONS } from "./configurations.ts";
import { createHub, describeHub } from "./driver.ts";
import { copyWorld, createWorld, Violation, type World } from "./model.ts";
import { checkDelayedApplies, checkProgress } from "./progress.ts";
import { checkReport } from "./rules.ts";
import { settle } from "./settle.ts";

export interface Search {
  configuration: string;
  /** For each length of a sequence, starting at 1, how many of its actions may be disturbances. */
  limits: readonly number[];
}

export interface Finding {
  kind: string;
  message: string;
  sequence: string[];
}

export interface SearchResult {
  states: number;
  transitions: number;
  findings: Finding[];
}

interface Node {
  world: World;
  sequence: string[];
  disturbances: number;
}

const MAX_SETUP_ACTIONS = 10;

function findAction(name: string): Action {
  const action = ACTIONS.find((action) => action.name === name);
  if (action) return action;
  throw new Error(`Unknown action "${name}": use one of ${ACTIONS.map(({ name }) => name).join(", ")}`);
}

/** Returns a set that has rolled out two versions, so that a rollback has a target. */
async function start(name: string): Promise<World> {
  const world = createWorld(CONFIGURATIONS[name]!, createHub());
  const finish = async (): Promise<void> => {
    for (let i = 0; world.hub.report.reason !== "Succeeded"; i++) {
      if (i === MAX_SETUP_ACTIONS) throw new Violation("7/setup", `a good version stops: ${world.hub.report.message}`);
      await perform(world, findAction(findAction("approve").isEnabled(world) ? "approve" : "wait"));
    }
    await perform(world, findAction("wait"));
  };
  await settle(world);
  await finish();
  await perform(world, findAction("commit good"));
  await finish();
  return world;
}

/** Returns false if Convoy refuses the action. */
async function perform(world: World, action: Action): Promise<boolean> {
  const refusal = await action.run(world);
  if (refusal) world.trace?.(`  refused: ${refusal}`);
  return !refusal;
}

async function checkState(world: World): Promise<void> {
  await checkDelayedApplies(world);
  checkReport(world);
  await checkProgress(world);
}

const TIME = /\d{4}-\d\d-\d\dT[\d:.]+Z/g;

/**
 * Identifies a state regardless of its times. Only `wait` ends a period, and it ends all that have started. The order of
 * a cluster's rollout and the end of a revision still matters, so `describeHub` includes it.
 */
function identify(world: World): string {
  const { inputs, commits, previousImages, revertedImages, hasHadFault, changes } = world;
  const clusters = world.clusters.map((cluster) =>
    Object.values({ ...cluster, appliedAt: 0, podsChangedAt: 0, scaledAt: 0 })
  );
  const ledger = changes.map((change) => Object.values({ ...change, inputs: 0 }));
  const text = JSON.stringify([
    inputs,
    commits,
    previousImages,
    revertedImages,
    hasHadFault,
    clusters,
    ledger,
    describeHub(world),
  ]);
  return createHash("sha1").update(text.replace(TIME, "")).digest("base64");
}

/** A sequence ends when a cluster gets the wrong content. One that only adds actions to a finding is not listed. */
export async function search({ configuration, limits }: Search): Promise<SearchResult> {
  const findings: Finding[] = [];
  const record = (error: unknown, sequence: string[]): void => {
    const { kind, message } = error instanceof Violation ? error : { kind: "error", message: (error as Error).stack! };
    const isKnown = findings.some((known) =>
      known.kind === kind && known.sequence.every((name) => sequence.includes(name))
    );
    if (!isKnown) findings.push({ kind, message, sequence });
  };
  const initial = await start(configuration).catch((error) => record(error, []));
  /** The fewest disturbances with which each state was reached. */
  const seen = new Map<string, number>(initial ? [[identify(initial), 0]] : []);
  let frontier: Node[] = initial ? [{ world: initial, sequence: [], disturbances: 0 }] : [];
  let transitions = 0;
  for (const [i, limit] of limits.entries()) {
    const nodes = frontier.sort((a, b) => a.disturbances - b.disturbances).reverse();
    frontier = [];
    for (let node = nodes.pop(); node; node = nodes.pop()) {
      for (const action of ACTIONS) {
        const disturbances = node.disturbances + (action.isRoutine ? 0 : 1);
        if (disturbances > limit || !action.isEnabled(node.world)) continue;
        const world = copyWorld(node.world);
        const sequence = [...node.sequence, action.name];
        transitions++;
        try {
          if (!await perform(world, action)) continue;
          const key = identify(world);
          const fewest = seen.get(key);
          if (fewest !== undefined && fewest <= disturbances) continue;
          seen.set(key, disturbances);
          if (disturbances <= (limits[i + 1] ?? -1)) frontier.push({ world, sequence, disturbances });
          if (fewest === undefined) await checkState(world);
        } catch (error) {
          record(error, sequence);
        }
      }
    }
  }
  return { states: seen.size, transitions, findings };
}

/** Runs one sequence. @throws Violation */
export async function replay(configuration: string, sequence: readonly string[], trace: World["trace"]): Promise<void> {
  const world = { ...await start(configuration), trace };
  for (const action of sequence.map(findAction)) {
    trace?.(action.name);
    if (action.isEnabled(world)) await perform(world, action);
    else trace?.("  does not apply in this state");
  }
  await checkState(world);
}
