/**
 * `deno task bench:local-plan`: measures the CPU time and memory of `convoy plan --local`. Each run is a new process,
 * started by the npm package's launcher.
 * @module
 */
import { join } from "node:path";
import { formatRows } from "../../cli/common/output.ts";
import {
  argoApplication,
  deployment,
  type Files,
  FLUX_INPUT,
  fluxHelmRelease,
  fluxKustomization,
  LocalClone,
} from "../../tests/harness/fixtures/local_plans.ts";
import { withTempDir } from "../build/run.ts";
import { createCommand, integerAtLeast } from "../command.ts";
import { installLauncher } from "./launcher.ts";

const MAX_GROWTH = 3;
const MAX_PEER_SHARE = 0.1;
const MAX_MIB = 300;

interface Usage {
  /** The user and system CPU time, including child processes. */
  seconds: number;
  /** The peak resident memory of the main process. */
  mib: number;
}

/** Returns the files of one application with the image tag `tag`. */
type Layout = (name: string, tag: string) => Files;

const LAYOUTS: Record<string, Layout> = {
  "Flux, a Kustomization each": (name, tag) => ({
    "clusters/dev/apps.yaml": fluxKustomization("apps", "kustomizations"),
    [`kustomizations/${name}.yaml`]: fluxKustomization(name, `apps/${name}`, { targetNamespace: "default" }),
    [`apps/${name}/release.yaml`]: fluxHelmRelease(name, { tag }),
    [`apps/${name}/worker.yaml`]: deployment(`${name}-worker`, "worker:1"),
  }),
  "Flux, one Kustomization": (name, tag) => ({
    "clusters/dev/apps.yaml": fluxKustomization("apps", "apps"),
    [`apps/${name}.yaml`]: fluxHelmRelease(name, { tag }),
  }),
  "Argo CD": (name, tag) => ({
    "root.yaml": argoApplication("root", "root"),
    [`root/${name}.yaml`]: argoApplication(name, `apps/${name}`),
    [`apps/${name}/Chart.yaml`]: FLUX_INPUT["charts/web/Chart.yaml"]!,
    [`apps/${name}/templates/deployment.yaml`]: FLUX_INPUT["charts/web/templates/deployment.yaml"]!,
    [`apps/${name}/values.yaml`]: `tag: "${tag}"\n`,
  }),
};

const { applications, rounds, clone, base, peer, check } = createCommand(
  "bench:local-plan",
  "Measure the CPU time and memory of convoy plan --local, on generated repositories or on a clone.",
)
  .option("--applications <N>", "number of applications in the smaller generated repository", integerAtLeast(1), 100)
  .option("--rounds <N>", "number of runs, of which the median counts", integerAtLeast(1), 3)
  .option("--clone <DIR>", "clone whose working tree is planned instead")
  .option("--base <REF>", "commit that the clone is compared with", "HEAD^")
  .option("--peer <COMMAND>", "shell command of another tool, which runs once in the clone")
  .option("--check", "exit with 1 if a goal is missed")
  .parse(Deno.args, { from: "user" })
  .opts<{ applications: number; rounds: number; clone?: string; base: string; peer?: string; check?: boolean }>();

const rows = [["workload", "CPU s", "MiB", "ratio", "goal", ""]];
await withTempDir(async (dir) => {
  const launcher = await installLauncher(dir);
  const plan = async (folder: string, base: string): Promise<Usage> => {
    const usages: Usage[] = [];
    for (let round = 0; round < rounds; round++) {
      // As in a CI job, neither a chart nor compiled code is cached.
      const run = (cache: string) =>
        measure([launcher, "plan", "--local", "--base", base], folder, {
          XDG_CACHE_HOME: cache,
          DENO_DIR: join(cache, "deno"),
        });
      usages.push(await withTempDir(run));
    }
    return usages.sort((a, b) => a.seconds - b.seconds)[Math.floor(rounds / 2)]!;
  };
  if (clone) {
    const theirs = peer ? await measure(["sh", "-c", `exec ${peer}`], clone) : undefined;
    if (theirs) rows.push(["peer", theirs.seconds.toFixed(2), String(theirs.mib), "", "", ""]);
    return addRow(clone, await plan(clone, base), theirs, MAX_PEER_SHARE);
  }
  for (const [title, layout] of Object.entries(LAYOUTS)) {
    let smaller: Usage | undefined;
    for (const count of [applications, 10 * applications]) {
      const charts = Object.fromEntries(Object.entries(FLUX_INPUT).filter(([path]) => path.startsWith("charts/")));
      const files = Array.from({ length: count }, (_, i) => layout(`app-${i}`, "1"));
      await using generated = await LocalClone.open(Object.assign(charts, ...files));
      await generated.write(layout("app-0", "2"));
      const usage = await plan(generated.folder, "HEAD");
      addRow(`${title}, ${count}`, usage, smaller, MAX_GROWTH);
      smaller = usage;
    }
  }
});
console.log(formatRows(rows));
if (check && rows.some((row) => row.includes("MISS"))) Deno.exit(1);

function addRow(title: string, { seconds, mib }: Usage, reference: Usage | undefined, maxRatio: number): void {
  const ratio = reference && seconds / reference.seconds;
  const goal = `${ratio ? `ratio <= ${maxRatio}, ` : ""}< ${MAX_MIB} MiB`;
  const isMet = mib < MAX_MIB && (ratio ?? 0) <= maxRatio;
  rows.push([title, seconds.toFixed(2), String(mib), ratio?.toFixed(3) ?? "", goal, isMet ? "pass" : "MISS"]);
}

/**
 * Runs a command, and returns its CPU time and peak memory.
 * @throws Error if the exit code exceeds 1. The code 1 only means that the plan found differences.
 */
async function measure([program, ...args]: string[], cwd: string, env: Record<string, string> = {}): Promise<Usage> {
  const before = readChildSeconds();
  const child = new Deno.Command(program!, { args, cwd, env, stdout: "piped", stderr: "piped" }).spawn();
  let kib = 0;
  const timer = setInterval(async () => {
    const status = await Deno.readTextFile(`/proc/${child.pid}/status`).catch(() => "");
    kib = Math.max(kib, Number(/^VmHWM:\s*(\d+)/m.exec(status)?.[1] ?? 0));
  }, 20);
  const { code, stdout, stderr } = await child.output().finally(() => clearInterval(timer));
  if (code <= 1) return { seconds: readChildSeconds() - before, mib: Math.round(kib / 1024) };
  const [out, err] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  throw new Error(`Cannot measure ${program}: it exited with ${code}\n${out}${err}`);
}

/** Returns the CPU time of the child processes that have ended. Linux counts it in hundredths of a second. */
function readChildSeconds(): number {
  const fields = Deno.readTextFileSync("/proc/self/stat").split(") ").at(-1)!.split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}
