/** Compares the render speed of the embedded engines with the helm and kustomize binaries. @module */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { DiskFiles } from "../../cli/local/disk_files.ts";
import { tuneAllocator } from "../../shared/base/allocator/mod.ts";
import { sleep, systemClock } from "../../shared/base/runtime/mod.ts";
import { createEngines, type Engines, prepareRender, renderJob } from "../../shared/render/pipeline/mod.ts";
import { IDLE_MS } from "../../shared/render/pipeline/engine/pool.ts";
import { CHARTS_DIR } from "../../tests/inputs/mod.ts";
import { pinnedProgram } from "../../tests/external/kube/binaries.ts";
import { withTempDir } from "../build/run.ts";
import { installLauncher } from "./launcher.ts";

const DEFAULT_CHART = join(CHARTS_DIR, "web");
const OBJECTS = 300;
/** Number of unmeasured renders, which give V8 time to optimize the engines. */
const WARM_UP = 20;

/** One result row. `ratio` is Convoy's rate divided by that of the reference binary, so higher is better. */
export interface RenderFigure {
  work: string;
  theirs?: number;
  ours: number;
  unit: string;
  ratio?: number;
  goal: string;
  ok: boolean;
}

interface Workload {
  name: string;
  folder: string;
  /** Returns the reference binary and its arguments. `i` varies the input between runs. */
  referenceCommand(i: number): Promise<[string, string[]]>;
}

/**
 * Times `convoy render`, including its startup. Each run is a new process, started by the npm package's launcher. The
 * first run is not counted, because it fills V8's code cache.
 */
export function benchStart(rounds: number, chart: string = DEFAULT_CHART): Promise<RenderFigure[]> {
  return withTempDir(async (dir) => {
    const launcher = await installLauncher(dir);
    await writeSources(dir);
    const figures: RenderFigure[] = [];
    for (
      const [name, folder, maxMs] of [
        ["a chart of one object", join(dir, "chart"), 260],
        ["a kustomization of one object", join(dir, "kustomization"), 360],
        [`the chart ${basename(chart)}`, chart, 360],
      ] as const
    ) {
      const samples: number[] = [];
      for (let i = 0; i <= rounds; i++) samples.push(await measureProgram(launcher, ["render", folder]));
      const ms = median(samples.slice(1));
      figures.push({ work: `${name}: new process`, ours: ms, unit: "ms", goal: `< ${maxMs}`, ok: ms < maxMs });
    }
    return figures;
  });
}

/** Renders each workload `rounds` times, alternating between the embedded engine and the reference binary. */
export async function benchRender(rounds: number, chart: string = DEFAULT_CHART): Promise<RenderFigure[]> {
  tuneAllocator();
  const dir = await mkdtemp(join(tmpdir(), "convoy-bench-render-"));
  const engines = createEngines({ workers: 1 });
  try {
    const helm = await pinnedProgram("helm");
    const kustomize = await pinnedProgram("kustomize");
    await writeSources(dir);
    const values = join(dir, "values.yaml");
    const workloads: Workload[] = [
      {
        name: `the chart ${basename(chart)}`,
        folder: chart,
        async referenceCommand(i) {
          await writeFile(values, buildValues(i));
          return [helm, ["template", "web", chart, "-f", values]];
        },
      },
      {
        name: `a kustomization of ${OBJECTS} objects`,
        folder: dir,
        referenceCommand: () => Promise.resolve([kustomize, ["build", dir]]),
      },
    ];
    const figures: RenderFigure[] = [];
    for (const workload of workloads) {
      for (let i = 0; i < WARM_UP; i++) await renderEmbedded(engines, workload.folder, i);
      const embeddedMs: number[] = [];
      const referenceMs: number[] = [];
      for (let i = 0; i < rounds; i++) {
        embeddedMs.push(await measureMs(() => renderEmbedded(engines, workload.folder, WARM_UP + i)));
        const [program, args] = await workload.referenceCommand(i);
        referenceMs.push(await measureProgram(program, args));
      }
      const [embeddedRate, referenceRate] = [1000 / median(embeddedMs), 1000 / median(referenceMs)];
      figures.push({
        work: `${workload.name}: warm`,
        theirs: referenceRate,
        ours: embeddedRate,
        unit: "renders/s",
        ratio: embeddedRate / referenceRate,
        goal: ">= 0.5",
        ok: embeddedRate / referenceRate >= 0.5,
      });
    }
    const mib = Deno.memoryUsage().rss / 2 ** 20;
    figures.push({
      work: "process memory with both engines warm",
      ours: mib,
      unit: "MiB",
      goal: "< 300",
      ok: mib < 300,
    });
    // The allocator is trimmed within a second after the worker has ended.
    await sleep(systemClock, IDLE_MS + 3_000);
    const freed = mib - Deno.memoryUsage().rss / 2 ** 20;
    const restartMs = await measureMs(() => renderEmbedded(engines, join(dir, "kustomization"), 1));
    figures.push(
      { work: "memory that an idle engine returns", ours: freed, unit: "MiB", goal: "> 30", ok: freed > 30 },
      { work: "restart of an idle engine", ours: restartMs, unit: "ms", goal: "< 200", ok: restartMs < 200 },
    );
    return figures;
  } finally {
    engines.close();
    await rm(dir, { recursive: true });
  }
}

const buildValues = (i: number) => `replicaCount: ${1 + i}\n`;

async function renderEmbedded(engines: Engines, folder: string, i: number): Promise<void> {
  const values = [{ name: "values", text: buildValues(i) }];
  const job = await prepareRender(new DiskFiles(), folder.slice(1), {}, { releaseName: "web", values });
  // An unused file makes each job different, because identical jobs share one run.
  if (job.type === "Kustomize") job.job.files = [...job.job.files, { path: `unused-${i}`, data: new Uint8Array() }];
  const { objects } = await renderJob(job, { engines });
  if (objects.length === 0) throw new Error(`Rendering ${folder} produced no objects`);
}

async function writeSources(dir: string): Promise<void> {
  await mkdir(join(dir, "chart/templates"), { recursive: true });
  await mkdir(join(dir, "kustomization"));
  await writeFile(join(dir, "chart/Chart.yaml"), "apiVersion: v2\nname: small\nversion: 1.0.0\n");
  await writeFile(join(dir, "chart/templates/a.yaml"), "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n");
  // The patch makes Kustomize load its OpenAPI schema, so the measured startup includes that work.
  await writeFile(
    join(dir, "kustomization/kustomization.yaml"),
    "configMapGenerator: [{name: a, literals: [a=b]}]\n" +
      'patches: [{patch: "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: c}}"}]\n',
  );
  const names = Array.from({ length: OBJECTS }, (_, i) => `${i}.yaml`);
  await writeFile(
    join(dir, "kustomization.yaml"),
    `namePrefix: x-\nlabels: [{pairs: {team: a}}]\nresources: [${
      names.join(", ")
    }]\nimages: [{name: app, newTag: "2"}]\n`,
  );
  for (const [i, name] of names.entries()) {
    const pod =
      `{containers: [{name: c, image: "app:1", env: [{name: A, value: "${i}"}], ports: [{containerPort: 80}]}]}`;
    const template = `{metadata: {labels: {app: a${i}}}, spec: ${pod}}`;
    await writeFile(
      join(dir, name),
      `apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a${i}, labels: {app: a${i}}}\n` +
        `spec: {replicas: 2, selector: {matchLabels: {app: a${i}}}, template: ${template}}\n`,
    );
  }
}

function measureProgram(program: string, args: string[]): Promise<number> {
  return measureMs(async () => {
    const { success } = await new Deno.Command(program, { args, stdout: "piped", stderr: "null" }).output();
    if (!success) throw new Error(`${program} ${args.join(" ")} failed`);
  });
}

async function measureMs(run: () => Promise<void>): Promise<number> {
  const start = performance.now();
  await run();
  return performance.now() - start;
}

function median(samples: readonly number[]): number {
  return [...samples].sort((embeddedMs, referenceMs) => embeddedMs - referenceMs)[Math.floor(samples.length / 2)]!;
}
