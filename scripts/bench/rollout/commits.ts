/** Compares a first install and commits that change one or all applications with a bare client. @module */
import { median } from "../apiserver/run.ts";
import { createRow, type Row } from "../rows.ts";
import { type AppKind, KUSTOMIZATIONS, ONE_CHART } from "./app_kinds.ts";
import { OBJECTS } from "./apps.ts";
import { applyDirectly } from "./bare_client.ts";
import { sum } from "./hub.ts";
import { type Change, spreadApps, withTarget } from "./kustomizations.ts";
import { withConvoy, type WorkloadResult } from "./workloads.ts";

export interface CommitOptions {
  releases: number;
  target: "real" | "simulated";
  /** Number of commits that change one application. The one with the median time is reported. */
  rounds: number;
  /** Each workload writes a CPU profile to this file, with the workload's name before the extension. */
  profile?: string;
  progress(line: string): void;
}

/** Flux's source and kustomize controllers need slightly more than this peak memory for 500 kustomizations. */
const GOALS = { ratio: 2, oneChangeSeconds: 0.4, peakMiB: 300 };

interface Comparison {
  part: string;
  kind: AppKind;
  /** The names of the rows of each workload. Without `one`, no commit changes a single application. */
  names: { install: string; one?: string; all: string; peak: string };
  maxPeakMiB?: number;
}

const NAMES = {
  install: "first install",
  one: "commit that changes one",
  all: "commit that changes all",
  peak: "peak memory of Convoy",
};

export function benchCommits(options: CommitOptions): Promise<Row[]> {
  return compare({ part: "commits", kind: KUSTOMIZATIONS, names: NAMES, maxPeakMiB: GOALS.peakMiB }, options);
}

export async function benchSets(options: CommitOptions): Promise<Row[]> {
  const rows = await compare({ part: "sets", kind: { ...KUSTOMIZATIONS, inSets: true }, names: NAMES }, options);
  return rows.map((row) => ({ ...row, work: `sets: ${row.work}` }));
}

export function benchHelm(options: CommitOptions): Promise<Row[]> {
  const names = { install: "chart install", all: "chart upgrade", peak: "chart: peak memory of Convoy" };
  return compare({ part: "helm", kind: ONE_CHART, names }, options);
}

async function compare({ part, kind, names, maxPeakMiB }: Comparison, options: CommitOptions): Promise<Row[]> {
  const { releases, rounds, progress } = options;
  const apps = Array.from({ length: releases }, (_, i) => i);
  const install: Change = { apps, version: "first" };
  const all: Change = { apps, version: "last" };
  progress(`${part}: running the bare client`);
  // Each side has its own cluster, so that neither inherits objects or queued work from the other.
  const bare = await withTarget(options.target, async (target) => {
    const installed = await applyDirectly(target, install);
    await target.waitForControllers(releases);
    return { install: installed, all: await applyDirectly(target, all) };
  });
  progress(`${part}: starting Convoy`);
  return await withTarget(options.target, (target) =>
    withConvoy(target, kind, options, async (run) => {
      const measure = async (name: string, change: Change) => {
        const workload = part === "commits" ? name : `${part}-${name}`;
        const result = await run(change, options.profile?.replace(/(\.[^./]*)?$/, `.${workload}$1`));
        progress(`${part}: ${name} reached the target after ${result.seconds.toFixed(2)} s`);
        return result;
      };
      const measureOne = async (): Promise<WorkloadResult> => {
        const singles: WorkloadResult[] = [];
        for (const [round, app] of spreadApps(releases, rounds).entries()) {
          singles.push(await measure("one", { apps: [app], version: `round-${round}` }));
        }
        const middle = median(singles.map(({ seconds }) => seconds));
        return singles.toSorted((a, b) => a.seconds - b.seconds).find(({ seconds }) => seconds >= middle)!;
      };
      const installed = await measure("install", install);
      const oneRows = names.one ? buildRows(names.one, await measureOne(), 1, releases) : [];
      const changed = await measure("all", all);
      return [
        ...buildRows(names.install, installed, releases, releases, bare.install),
        ...oneRows,
        ...buildRows(names.all, changed, releases, releases, bare.all),
        createRow(names.peak, changed.peak, "MiB", maxPeakMiB),
      ];
    }));
}

function buildRows(
  name: string,
  result: WorkloadResult,
  changed: number,
  releases: number,
  bare?: { seconds: number; cpu: number },
): Row[] {
  const row = (work: string, figure: number, unit: string, max?: number): Row =>
    createRow(`${name}: ${work}`, figure, unit, max);
  const writes = new Map([...result.apiRequests].filter(([key]) => !/^(get|list) /.test(key)));
  // Requests that occur once per run would only clutter the table.
  const frequent = [...result.apiRequests].filter(([, count]) => count >= releases / 20).sort();
  return [
    row("time until the target has the change", result.seconds, "s", bare ? undefined : GOALS.oneChangeSeconds),
    ...(bare
      ? [
        row("time of the bare client", bare.seconds, "s"),
        row("ratio to the bare client", result.seconds / bare.seconds, "", GOALS.ratio),
      ]
      : []),
    row("time until the status reports it", result.statusSeconds, "s"),
    row("CPU time of Convoy", result.cpu.convoy, "s"),
    row("CPU time of Convoy until it is idle", result.cpu.convoyUntilIdle, "s"),
    row("CPU time of the target", result.cpu.target, "s"),
    ...(bare ? [row("CPU time of the target with the bare client", bare.cpu, "s")] : []),
    ...[...result.targetRequests].sort().map(([verb, count]) =>
      row(`target ${verb} requests per changed object`, count / (changed * OBJECTS), "")
    ),
    row("API writes per Release", sum(writes) / releases, ""),
    ...frequent.map(([key, count]) => row(`API requests per Release, ${key}`, count / releases, "")),
  ];
}
