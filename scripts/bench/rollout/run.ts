/** Runs the rollout benchmarks and compares the results with their goals. @module */
import { median } from "../apiserver/run.ts";
import { createRow, type Row } from "../rows.ts";
import { benchCommits, benchHelm } from "./commits.ts";
import { benchFleetPlan, benchSmallPlan } from "./plans.ts";
import { benchRealFleet } from "./real_fleet.ts";
import { type Measurements, rollOut } from "./scenario.ts";
import { benchSharing } from "./sharing.ts";
import { realTarget, simulatedTargets } from "./targets.ts";

/**
 * The benchmark parts: commits to many kustomizations and to one chart with many releases, plans for one kustomization
 * and for a chart on many clusters, first rollouts to a real control plane, to many simulated clusters and to a fleet
 * with unreachable clusters, commits next to another team's slow work, and a first rollout to several control planes.
 */
export const PARTS = [
  "commits",
  "helm",
  "plan",
  "fleet-plan",
  "real",
  "simulated",
  "dead",
  "sharing",
  "real-fleet",
] as const;
export type Part = typeof PARTS[number];
/** `real-fleet` runs only on request, because it is the heaviest part. */
export const DEFAULT_PARTS: readonly Part[] = PARTS.filter((part) => part !== "real-fleet");

export interface RolloutOptions {
  parts: readonly Part[];
  /** Releases in each part. @default the size in `SIZES` */
  releases?: number;
  /** Number of simulated clusters. */
  clusters: number;
  /** Number of control planes in the part "real-fleet". */
  controlPlanes: number;
  /** Whether the parts "commits", "helm" and "plan" deploy to a real control plane or to a simulated cluster. */
  target: "real" | "simulated";
  /** Number of commits or plans that change one application, and of comparisons with and without unreachable clusters. */
  rounds: number;
  /** Duration of the steady state measurement in seconds. */
  steady: number;
  /** File for a CPU profile of Convoy in the last rollout of `real` or `simulated`, or in each of `commits` and `helm`. */
  profile?: string;
  progress(line: string): void;
}

const SIZES: Record<Part, number> = {
  commits: 500,
  helm: 500,
  plan: 500,
  "fleet-plan": 1_000,
  real: 1_000,
  simulated: 10_000,
  dead: 2_000,
  sharing: 12,
  "real-fleet": 3_000,
};
/** The number of Releases that the time and memory goals refer to. */
const GOAL_RELEASES = 1_000;

export async function benchRollout(options: RolloutOptions): Promise<Row[]> {
  const rows: Row[] = [];
  for (const part of PARTS) {
    if (!options.parts.includes(part)) continue;
    const releases = options.releases ?? SIZES[part];
    if (part === "commits") rows.push(...await benchCommits({ ...options, releases }));
    else if (part === "helm") rows.push(...await benchHelm({ ...options, releases }));
    else if (part === "real-fleet") rows.push(...await benchRealFleet({ ...options, releases }));
    else if (part === "plan") rows.push(...await benchSmallPlan({ ...options, releases }));
    else if (part === "fleet-plan") rows.push(...await benchFleetPlan({ ...options, releases }));
    else if (part === "dead") rows.push(...await benchUnreachable(options, releases));
    else if (part === "sharing") rows.push(...await benchSharing({ ...options, releases }));
    else rows.push(...await benchTargets(options, part, releases));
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
