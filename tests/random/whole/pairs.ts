/** Distributes features over a few runs so that each two of them meet, which random seeds rarely achieve. @module */
import type { Random } from "../history/random.ts";
import type { Trait } from "./model/app.ts";
import { formatScript, type Script } from "./script.ts";

interface Feature {
  /** Matches the script lines that use the feature. @default the action or trait that has the same name as the feature */
  pattern?: RegExp;
  /** What it needs of the set `a`. */
  traits?: Trait[];
  /** The scripts that use it, of which a run takes one. An action without arguments gets random ones. */
  scripts?: string[];
  /** Whether it checks more while nothing else has disturbed the set. */
  isFirst?: boolean;
}

export const FEATURES: Readonly<Record<string, Feature>> = {
  approval: { traits: ["approval"] },
  soak: { traits: ["soak"] },
  staged: { traits: ["staged"] },
  queue: { traits: ["queue"] },
  "automatic rollback": { pattern: /^app .* rollback\b/, traits: ["rollback"] },
  "commit to one folder": {
    pattern: /^commit .*:c\d/,
    traits: ["folders"],
    scripts: ["commit a:own:c1", "commit a:own:c2", "commit a:own; promote a 40; commit a:own:c1"],
  },
  "crashing version": {
    pattern: /^(commit|fail) .*\bcrash/,
    traits: ["settling"],
    scripts: ["commit a:crash; sleep 12"],
  },
  "failing check": {
    pattern: /^(commit|fail) .*\berrors/,
    traits: ["checked"],
    scripts: ["commit a:errors; sleep 12"],
  },
  repair: { scripts: ["commit a:image; sleep 3; repair", "commit a:image; sleep 25; repair"] },
  scaling: { pattern: /^(auto)?scale /, traits: ["scaled"], scripts: ["autoscale a"], isFirst: true },
  option: { scripts: ["option"] },
  override: { scripts: ["override"] },
  layout: { scripts: ["layout"] },
  skip: { scripts: ["skip"] },
  "rollback of a set": { pattern: /^(rollbackset|undo) /, scripts: ["rollbackset", "undo a 1", "undo a 2"] },
  pinstep: { scripts: ["pinstep"] },
  freeze: { scripts: ["freeze"] },
  narrow: { scripts: ["narrow a"] },
  relabel: { scripts: ["relabel"] },
  pause: { pattern: /^pause(cluster|set)? /, scripts: ["pause", "pausecluster", "pauseset"] },
  edit: { scripts: ["edit"] },
  drop: { scripts: ["drop"] },
  block: { scripts: ["block a-c2; commit a:own; promote a 40"] },
  kill: { scripts: ["kill"] },
};

const FEATURES_PER_RUN = 13;
const ATTEMPTS = 200;

export function listPairs(names: readonly string[] = Object.keys(FEATURES)): string[] {
  return names.toSorted().flatMap((name, index, all) => all.slice(index + 1).map((other) => `${name} + ${other}`));
}

export function shuffle<T>(random: Random, items: readonly T[]): T[] {
  const remaining = [...items];
  return items.map(() => remaining.splice(random.below(remaining.length), 1)[0]!);
}

/** Returns the features of each run: the best of several greedy attempts. */
export function planRuns(random: Random, count: number): string[][] {
  if (count === 0) return [];
  let best = { runs: [] as string[][], missed: Infinity };
  for (let attempt = 0; attempt < ATTEMPTS && best.missed > 0; attempt++) {
    const open = new Set(listPairs());
    const runs = Array.from({ length: count }, () => takeFeatures(random, open));
    if (open.size < best.missed) best = { runs, missed: open.size };
  }
  return best.runs;
}

/** Chooses the features of one run, and removes their pairs from `open`. */
function takeFeatures(random: Random, open: Set<string>): string[] {
  const chosen = random.pick([...open])?.split(" + ") ?? [];
  const countNew = (name: string): number =>
    chosen.filter((other) => open.has(name < other ? `${name} + ${other}` : `${other} + ${name}`)).length;
  while (chosen.length < FEATURES_PER_RUN) {
    const candidates = shuffle(random, Object.keys(FEATURES).filter((name) => !chosen.includes(name)));
    const gains = candidates.map(countNew);
    chosen.push(candidates[gains.indexOf(Math.max(...gains))]!);
  }
  for (const pair of listPairs(chosen)) open.delete(pair);
  return chosen;
}

/** Returns the pairs of features that none of the scripts has used together. */
export function listMissedPairs(scripts: readonly Script[]): string[] {
  const covered = new Set(scripts.flatMap((script) => {
    const used = Object.entries(FEATURES).filter(([name, { pattern = new RegExp(`^(app .* )?${name}\\b`) }]) =>
      script.some((words) => pattern.test(formatScript([words])))
    );
    return listPairs(used.map(([name]) => name));
  }));
  return listPairs().filter((pair) => !covered.has(pair));
}
