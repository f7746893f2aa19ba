/** Runs the rollout benchmarks and compares the results with their goals. @module */
import { median } from "../apiserver/run.ts";
import { createRow, type Row } from "../rows.ts";
import { benchCommits, benchHelm, benchSets } from "./commits.ts";
import { benchDistant } from "./compare/distant.ts";
import { benchFetch } from "./compare/large_repository.ts";
import { benchCharts, benchFlux } from "./compare/rollouts.ts";
import { benchSmallCommits, type SmallCommitOptions } from "./compare/small_commits.ts";
import { benchIdle } from "./idle.ts";
import { benchFleetPlan, benchSmallPlan } from "./plans.ts";
import { benchRealFleet } from "./real_fleet.ts";
import { type Measurements, rollOut } from "./scenario.ts";
import { benchSharing } from "./sharing.ts";
import { benchSwitch } from "./switch.ts";
import { realTarget, simulatedTargets } from "./targets.ts";

interface PartDefinition {
  releases: number;
  run(options: RolloutOptions & { releases: number }): Promise<Row[]>;
  /** A heavy part runs only on request. */
  isHeavy?: boolean;
}

/** docs/development/benchmarks.md describes the parts. */
export const PARTS: Record<string, PartDefinition> = {
  commits: { releases: 500, run: benchCommits },
  helm: { releases: 500, run: benchHelm },
  sets: { releases: 500, run: benchSets, isHeavy: true },
  idle: { releases: 500, run: benchIdle, isHeavy: true },
  plan: { releases: 500, run: benchSmallPlan },
  "fleet-plan": { releases: 1_000, run: benchFleetPlan },
  real: { releases: 1_000, run: (options) => benchTargets(options, "real", options.releases) },
  simulated: { releases: 10_000, run: (options) => benchTargets(options, "simulated", options.releases) },
  dead: { releases: 2_000, run: (options) => benchUnreachable(options, options.releases) },
  sharing: { releases: 12, run: benchSharing },
  switch: { releases: 400, run: benchSwitch, isHeavy: true },
  "real-fleet": { releases: 3_000, run: benchRealFleet, isHeavy: true },
  flux: { releases: 500, run: benchFlux, isHeavy: true },
  charts: { releases: 20, run: benchCharts, isHeavy: true },
  distant: { releases: 1, run: benchDistant, isHeavy: true },
  fetch: { releases: 30_000, run: benchFetch, isHeavy: true },
  "small-commits": { releases: 500, run: benchSmallCommits, isHeavy: true },
};

export interface RolloutOptions extends Pick<SmallCommitOptions, "baseline" | "idle" | "scale"> {
  parts: readonly string[];
  /** Releases in each part. @default the size in `PARTS` */
  releases?: number;
  /** Number of simulated clusters. */
  clusters: number;
  /** Number of control planes in the part "real-fleet". */
  controlPlanes: number;
  /** Whether the parts with one target deploy to a real control plane or to a simulated cluster. */
  target: "real" | "simulated";
  /** Number of commits or plans that change one application, and of comparisons. */
  rounds: number;
  /** Duration of the steady state measurement in seconds. */
  steady: number;
  /** File for a CPU profile of Convoy in the last rollout of `real` or `simulated`, or in each of `commits` and `helm`. */
  profile?: string;
  progress(line: string): void;
}

/** The number of Releases that the time and memory goals refer to. */
const GOAL_RELEASES = 1_000;

export async function benchRollout(options: RolloutOptions): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [part, { releases, run }] of Object.entries(PARTS)) {
    if (options.parts.includes(part)) rows.push(...await run({ ...options, releases: options.releases ?? releases }));
  }
  return rows;
}

async function benchTargets(options: RolloutOptions, part: "real" | "simulated", releases: number): Promise<Row[]> {
  options.progress(`${part}: starting the targets`);
  const targets = part === "real" ? await realTarget() : await simulatedTargets(options.clusters);
  const clusters = targets.kubeconfigs.size;
  const perCluster = Math.max(1, Math.round(releases / clusters));
  try {
    const figures = await rollOut({ ...options, name: part, targets, perCluster });
    const description = part === "real" ? "a real control plane" : `${clusters} simulated clusters`;
    const total = perCluster * clusters;
    return buildRows(`${total} Releases on ${description}`, figures, total, part === "real");
  } finally {
    await targets.stop();
  }
}

function buildRows(name: string, result: Measurements, releases: number, hasSizeGoals: boolean): Row[] {
  const row = (work: string, figure: number, unit: string, max?: number): Row =>
    createRow(`${name}: ${work}`, figure, unit, max);
  const sized = hasSizeGoals && releases >= GOAL_RELEASES;
  return [
    row("time until all are Applied", result.seconds, "s", sized ? 240 * releases / GOAL_RELEASES : undefined),
    row("peak memory of Convoy", result.peak, "MiB", sized ? 300 : undefined),
    row("target requests per object", result.requestsPerObject, "", 2),
    row("status writes per Release", result.writesPerRelease, "", 4),
    ...(result.steady
      ? [
        row("requests to the targets in the steady state", result.steady.requests, "", 0),
        row("status writes in the steady state", result.steady.writes, "", 0),
      ]
      : []),
    row("CPU time of Convoy", result.cpu.convoy, "s"),
    row("CPU time of the targets", result.cpu.targets, "s"),
    row("CPU time of the benchmark", result.cpu.bench, "s"),
  ];
}

/**
 * Measures how much unreachable clusters slow down the other clusters' Releases. The runs with and without them use
 * separate, concurrent Convoy processes, so that other load on the machine affects both equally.
 */
async function benchUnreachable(options: RolloutOptions, releases: number): Promise<Row[]> {
  const perCluster = Math.max(1, Math.round(releases / options.clusters));
  const rounds: Record<Kind, Measurements>[] = [];
  let dead: string[] = [];
  const run = async (kind: Kind, round: number): Promise<Measurements> => {
    const targets = await simulatedTargets(options.clusters);
    try {
      dead = [...targets.kubeconfigs.keys()].filter((_, i) => i % 10 === 9);
      const name = `round ${round} ${kind} unreachable clusters`;
      const scenario = { name, targets, perCluster, steady: 0, progress: options.progress };
      return await rollOut({ ...scenario, ...(kind === "with" ? { dead } : { without: dead }) });
    } finally {
      await targets.stop();
    }
  };
  for (let round = 1; round <= options.rounds; round++) {
    // Alternate the order, because the run that starts first briefly has the machine to itself.
    const kinds: Kind[] = round % 2 ? ["without", "with"] : ["with", "without"];
    const figures = await Promise.all(kinds.map(async (kind) => [kind, await run(kind, round)] as const));
    rounds.push(Object.fromEntries(figures) as Record<Kind, Measurements>);
  }
  const change = (select: (result: Measurements) => number) =>
    100 * (median(rounds.map((r) => select(r.with) / select(r.without))) - 1);
  const reachable = perCluster * (options.clusters - dead.length);
  const name = `${dead.length} of ${options.clusters} clusters unreachable, ${reachable} Releases on the others`;
  const seconds = change((result) => result.seconds);
  return [
    { work: `${name}: change in time until all are Applied`, figure: seconds, unit: "%", goal: "< 5", ok: seconds < 5 },
    { work: `${name}: change in CPU time of Convoy`, figure: change((result) => result.cpu.convoy), unit: "%" },
  ];
}

type Kind = "without" | "with";
