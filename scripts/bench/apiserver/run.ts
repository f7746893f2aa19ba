/** Runs each workload against both servers in turn and prints the medians and their ratio. @module */
import { measureConvoySsa, measureGoSsa, sameOutcome, smallRelease } from "../ssa.ts";
import { release } from "./objects.ts";
import type { Obj } from "../../../shared/kube/ssa/mod.ts";
import { type Server, startConvoy, startKube } from "./servers.ts";
import { type BenchScale, createWorkloads, prepare, type Workload } from "./workloads.ts";

export interface BenchOptions {
  quick: boolean;
  /** Runs only the workloads whose name contains this text. */
  only: string;
  json: boolean;
  /** Number of measurements per workload and server. @default 3, or 1 with `quick` */
  rounds?: number;
  /** Convoy's `--storage` URL, or `sqlite` for a new database file. @default a new etcd */
  storage?: string;
  print(line: string): void;
  progress(line: string): void;
}

/** The result of one workload, which passes if it has no goal. A ratio above 1 means that Convoy did better. */
export interface Row {
  name: string;
  unit: string;
  kube: number;
  convoy: number;
  ratio: number;
  goal: number | null;
  pass: boolean;
}

const FULL: BenchScale = {
  rounds: 3,
  seconds: 5,
  releases: 10_000,
  lists: 5,
  watchers: 1_000,
  watchWrites: 30,
  entries: 5_000,
};
const QUICK: BenchScale = {
  rounds: 1,
  seconds: 2,
  releases: 1_000,
  lists: 3,
  watchers: 200,
  watchWrites: 10,
  entries: 1_000,
};

export async function runBench(options: BenchOptions): Promise<Row[]> {
  const size = { ...(options.quick ? QUICK : FULL), ...(options.rounds ? { rounds: options.rounds } : {}) };
  const servers: Server[] = [];
  try {
    const workloads = createWorkloads(size).filter((workload) => workload.name.includes(options.only));
    if (workloads.length > 0) {
      options.progress("starting both servers …");
      servers.push(await startKube());
      servers.push(await startConvoy(options.storage));
    }
    for (const server of servers) {
      const started = performance.now();
      await prepare(server, workloads, size, 16);
      options.progress(`${server.name}: objects created in ${((performance.now() - started) / 1000).toFixed(1)} s`);
    }
    const rows: Row[] = [];
    let round = 0;
    for (const workload of workloads) {
      const samples: Record<Server["name"], number[]> = { kube: [], convoy: [] };
      for (let i = 0; i < size.rounds; i++) {
        round++;
        for (const server of servers) samples[server.name].push(await workload.measure(server, round));
      }
      rows.push(compareMedians(workload, median(samples.kube), median(samples.convoy)));
      options.progress(formatRow(rows.at(-1)!));
    }
    for (const row of await ssaRows(options)) {
      rows.push(row);
      options.progress(formatRow(row));
    }
    if (options.json) options.print(JSON.stringify(rows, undefined, 2));
    else for (const line of ["", TABLE_HEADER, ...rows.map(formatRow)]) options.print(line);
    return rows;
  } finally {
    for (const server of servers) await server.stop();
  }
}

/** Compares Convoy's server-side apply library with that of Kubernetes. @throws Error if their results differ. */
async function ssaRows(options: BenchOptions): Promise<Row[]> {
  const rows: Row[] = [];
  const liveObjects = { "a small Release": smallRelease(), "a Release of 2 KB": release("default", "r") as Obj };
  for (const [description, live] of Object.entries(liveObjects)) {
    const workload = {
      name: `SSA of one status apply to ${description}, CPU`,
      unit: "us",
      goal: null,
      lowerIsBetter: true,
    };
    if (!workload.name.includes(options.only)) continue;
    const rounds = options.quick ? 1_000 : 4_000;
    const [ours, theirs] = [measureConvoySsa(live, rounds), await measureGoSsa(live, rounds)];
    if (!sameOutcome(ours, theirs)) {
      throw new Error(`Cannot compare the ${workload.name}: the libraries produced different objects`);
    }
    rows.push(compareMedians(workload, theirs.microseconds, ours.microseconds));
  }
  return rows;
}

export function median(samples: readonly number[]): number {
  const sorted = samples.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

export function compareMedians(
  workload: Pick<Workload, "name" | "unit" | "goal" | "lowerIsBetter">,
  kube: number,
  convoy: number,
): Row {
  const { name, unit, goal } = workload;
  const ratio = workload.lowerIsBetter ? kube / convoy : convoy / kube;
  return { name, unit, kube, convoy, ratio, goal, pass: ratio >= (goal ?? 0) };
}

const TABLE_HEADER =
  `${"workload".padEnd(58)} ${"kube-apiserver".padStart(14)} ${"convoy".padStart(10)} ${"unit".padEnd(10)} ` +
  `${"ratio".padStart(6)} ${"goal".padStart(5)}`;

function formatRow(row: Row): string {
  const figure = (n: number) => n.toFixed(n < 100 ? 1 : 0);
  return `${row.name.padEnd(58)} ${figure(row.kube).padStart(14)} ${figure(row.convoy).padStart(10)} ` +
    `${row.unit.padEnd(10)} ${row.ratio.toFixed(2).padStart(6)} ${String(row.goal ?? "-").padStart(5)} ${
      row.goal === null ? "" : row.pass ? "pass" : "MISS"
    }`;
}
