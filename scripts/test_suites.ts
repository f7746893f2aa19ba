/** Defines the test suites, and distributes their files over processes. @module */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./repository.ts";
import { type FileTime, readTimes } from "./test_times.ts";

export type Environment = Record<string, string>;

export interface Suite {
  /** Whether a test file, given relative to the root, belongs to the suite. */
  includes(file: string): boolean;
  /** The number of concurrent processes. Exactly the suites that need a service set it. */
  jobs?: number;
  /** Whether each file has a process of its own. @default false */
  isolatesFiles?: boolean;
  /** A file runs once with each of these sets of variables. @default [{}] */
  listEnvironments?(file: string): Environment[];
}

/** Files that run in one process. */
export interface Group {
  files: string[];
  environment: Environment;
}

/**
 * The maximum CPU time and elapsed time, in seconds, of a test file in `deno task test`. The times come from
 * tests/times.json. The whole task must finish in under two minutes on two slow cores.
 */
const QUICK_LIMITS: FileTime = [1, 10];
/** A file without a record counts as quick, so that a new test runs by default. */
const UNRECORDED: FileTime = [0.5, 0.5];
/** Loading Convoy takes seconds, so files share a process. The cost of starting git grows with the size of the process. */
const GROUP_SECONDS = 200;
/** Simulations start no program, so only their memory limits the life of a process. */
const SIMULATED_GROUP_SECONDS = 500;

const TIMES = readTimes();
export const getTime = (file: string): FileTime => TIMES[file] ?? UNRECORDED;
const readSource = (file: string): string => readFileSync(join(ROOT, file), "utf8");
const inFolder = (...names: string[]) => (file: string): boolean =>
  names.some((name) => file.startsWith(`tests/${name}/`));
const needsService = inFolder("external", "guides");
const isQuick = (file: string): boolean => getTime(file).every((seconds, index) => seconds <= QUICK_LIMITS[index]!);

/** Imports and plans run outside the controllers. The tests of shards and of deferred writes stop them themselves. */
function isAffectedByRestarts(file: string): boolean {
  return inFolder("features", "random/sequences")(file) &&
    !/^tests\/features\/(migration\/import_|plan\/(?!diff_)|shards\/|sources\/unaffected_)/.test(file);
}

/** Returns the values of `CONVOY_RESTART` with which `test:long` runs a file. "" means no restarts. */
export function listRestartModes(file: string, selected: string): string[] {
  if (!selected || !isAffectedByRestarts(file)) return [""];
  // Such a file has assertions that hold only without restarts, such as counts of requests.
  return readSource(file).includes("RESTART_MODE") ? ["", selected] : [selected];
}

/** Whether the file's scenarios run only in virtual time and in memory, so that they pass however little CPU time they get. */
export function isSimulated(file: string): boolean {
  const source = readSource(file);
  if (/\b(startSystem|startVirtualSystem|eventually|Deno\.(Command|serve|listen))\b/.test(source)) return false;
  return inFolder("random/whole", "random/week", "random/sequences")(file) ||
    /\b(testFleet|testIncident|testCommitCases|SimulatedSet|Incident)\b/.test(source);
}

/** Whether a file of `test:kube` has a test that runs on a supplied cluster, instead of its own control plane or none. */
export function usesSuppliedCluster(file: string): boolean {
  const source = readSource(file);
  return /\b(realCluster|PodCluster\.start)\(/.test(source) &&
    /\bDeno\.test\((?!\s*(ownControlPlane|simulatedPods)\b)/.test(source);
}

const RESTART_MODE = Deno.env.get("CONVOY_RESTART") ?? "";

export const SUITES: Record<string, Suite> = {
  unit: { includes: (file) => !needsService(file) && isQuick(file) },
  long: {
    includes(file) {
      if (needsService(file)) return false;
      if (RESTART_MODE && isAffectedByRestarts(file)) return true;
      return !isQuick(file) || readSource(file).includes('base/long.ts"');
    },
    listEnvironments: (file) =>
      listRestartModes(file, RESTART_MODE).map((mode) => ({ CONVOY_LONG: "1", CONVOY_RESTART: mode })),
  },
  restarts: {
    includes: isAffectedByRestarts,
    listEnvironments: () => [{ CONVOY_RESTART: "before" }, { CONVOY_RESTART: "down" }],
  },
  services: { includes: inFolder("external/services", "guides"), jobs: 4 },
  clients: { includes: inFolder("external/clients"), jobs: 2 },
  kube: { includes: inFolder("external/kube"), jobs: Deno.env.get("KUBECONFIG") ? 1 : 3, isolatesFiles: true },
  ui: { includes: inFolder("external/ui"), jobs: 1 },
  dist: { includes: inFolder("external/dist"), jobs: 1 },
  corpus: { includes: inFolder("external/corpus"), jobs: 1 },
  e2e: { includes: inFolder("external/e2e"), jobs: 1 },
  switch: { includes: inFolder("external/switch"), jobs: 1, isolatesFiles: true },
};

/** Returns the suite of a file that needs a service. */
export function findServiceSuite(file: string): string | undefined {
  return Object.entries(SUITES).find(([, { jobs, includes }]) => jobs && includes(file))?.[0];
}

/** Returns the groups in which `jobs` processes run the files, the longest first. */
export function groupTestFiles(suite: Suite, files: readonly string[], jobs: number): Group[] {
  const runs = files.flatMap((file) => (suite.listEnvironments?.(file) ?? [{}]).map((env) => ({ file, env })));
  // Hooks apply to all tests of a process.
  const runsAlone = (file: string): boolean =>
    suite.isolatesFiles || /Deno\.test\.(before|after)/.test(readSource(file));
  const compatible = Map.groupBy(runs, ({ file, env }) => JSON.stringify([env, runsAlone(file) && file]));
  return [...compatible.values()]
    .flatMap((runs) =>
      balance(runs.map(({ file }) => file), jobs).map((files) => ({ files, environment: runs[0]!.env }))
    )
    .sort((a, b) => estimateSeconds(...b.files) - estimateSeconds(...a.files));
}

/** Estimates the seconds that files take while two processes share each core. */
export function estimateSeconds(...files: string[]): number {
  return files.map(getTime).reduce((sum, [cpu, elapsed]) => sum + Math.max(2 * cpu, elapsed, 0.1), 0);
}

/** Splits the files into parts of similar duration. Neighbors stay together, because they load the same modules. */
function balance(files: readonly string[], jobs: number): string[][] {
  const total = estimateSeconds(...files);
  const limit = files.every(isSimulated) ? SIMULATED_GROUP_SECONDS : GROUP_SECONDS;
  const count = jobs * Math.ceil(total / limit / jobs);
  let sum = 0;
  const parts = Map.groupBy(files, (file) => {
    const seconds = estimateSeconds(file);
    sum += seconds;
    return Math.floor((sum - seconds / 2) / total * count);
  });
  return [...parts.values()];
}

/** Returns one of `count` disjoint parts of the files. Consecutive values of `index` cycle through all parts. */
export function selectPart(files: readonly string[], index: number, count: number): string[] {
  return files.filter((_, position) => position % count === index % count);
}
