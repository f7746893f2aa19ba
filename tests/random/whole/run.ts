/** Runs one seed or script. @module */
import { Random } from "../history/random.ts";
import { ACTIONS } from "./actions/mod.ts";
import { converge } from "./checks/convergence.ts";
import { checkIsolation } from "./checks/isolation.ts";
import { endPredictions } from "./checks/predictions.ts";
import { generateApps, generateFeatureApp, generateFeatureSteps, generateSteps, type Limits } from "./generate.ts";
import { install, prepareCluster } from "./install.ts";
import { App, type Trait, TRAITS } from "./model/app.ts";
import { PREVIEW } from "./model/pull_requests.ts";
import { SHAPE_CLUSTERS } from "./model/shapes.ts";
import { Oracle } from "./oracle.ts";
import { FullInstallation, type Tamper } from "../../harness/full_installation.ts";
import type { Platform } from "../../harness/platform/platform.ts";
import { startSimulatedPlatform } from "../../harness/platform/simulated.ts";
import type { Script } from "./script.ts";
import { ViolationError } from "./violation.ts";
import { World } from "./world.ts";

export interface RunOptions extends Limits {
  /** @default a simulated platform */
  startPlatform?(): Promise<Platform>;
  tamper?: Tamper | undefined;
  /** Receives a line for each step, each command, each change on a cluster and each status. */
  trace?: ((line: string) => void) | undefined;
  /** Violations of these rules are ignored, to look past a failure that is already understood. */
  ignore?: RegExp | undefined;
}

export interface RunResult {
  /** The lines that ran, up to the failure. */
  script: Script;
  failure?: { rule: string; message: string };
  /** The reporters whose claims were checked. */
  reporters: string[];
  /** How often the checks that can be skipped have applied. */
  counts: Record<string, number>;
}

/** @param declarations replaces the seed's applications */
export function runSeed(seed: number, options: RunOptions = {}, declarations?: Script): Promise<RunResult> {
  const random = new Random(seed);
  return run(
    declarations ?? generateApps(random),
    (world) => generateSteps(world, random, options),
    options,
  );
}

/** Runs a seed that uses all of these features. */
export function runFeatures(seed: number, features: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const random = new Random(seed);
  return run(generateFeatureApp(random, features), (world) => generateFeatureSteps(world, random, features), options);
}

export function runScript(script: Script, options: RunOptions = {}): Promise<RunResult> {
  return run(script.filter(([word]) => word === "app"), () => script.filter(([word]) => word !== "app"), options);
}

function createApps(declarations: Script): App[] {
  const apps: App[] = [];
  for (const [, name, ...traits] of declarations) {
    const unknown = traits.find((trait) => !(trait in TRAITS));
    if (unknown) throw new Error(`Unknown trait "${unknown}": use ${Object.keys(TRAITS).join(", ")}`);
    apps.push(new App(name!, traits as Trait[], [...apps]));
  }
  return apps;
}

async function run(
  declarations: Script,
  listSteps: (world: World) => Iterable<readonly string[]>,
  options: RunOptions,
): Promise<RunResult> {
  const apps = createApps(declarations);
  const script = [...declarations];
  const clusters = [...new Set(apps.flatMap((app) => [...app.clusters, ...app.has("shaped") ? SHAPE_CLUSTERS : []]))]
    .sort();
  if (apps.some((app) => app.has("previews"))) clusters.push(PREVIEW);
  await using platform = await (options.startPlatform?.() ??
    startSimulatedPlatform(clusters, apps.some((app) => !app.isInGit || app.has("tagged")), {
      repeatsRenders: apps.some((app) => app.has("password")),
    }));
  await using convoy = await FullInstallation.start(platform, options.tamper);
  convoy.maxUndeferredReleases = 0;
  using stack = new DisposableStack();
  const { signal } = stack.adopt(new AbortController(), (abort) => abort.abort());
  const startedAt = platform.clock.monotonic();
  const trace = options.trace &&
    ((line: string) => options.trace!(`${((world.now - startedAt) / 1000).toFixed(2)} ${line}`));
  const cli = await platform.connectCli(convoy.server, (hub) => options.tamper?.(hub, "user", "hub") ?? hub);
  const world: World = new World(apps, platform, convoy, cli, {
    onIdle: () => oracle.checkIdle(),
    onViolation(violation) {
      if (!options.ignore?.test(violation.rule)) throw new ViolationError(violation);
    },
    trace,
  });
  const oracle = new Oracle(world);
  async function runStep([name, ...args]: readonly string[]): Promise<void> {
    const action = ACTIONS[name!];
    if (!action) throw new Error(`Unknown action "${name}": use ${Object.keys(ACTIONS).join(", ")}`);
    endPredictions(world, [name!, ...args]);
    world.beginStep();
    trace?.(`STEP ${world.step}: ${name} ${args.join(" ")}`);
    await action.run(world, args);
    checkIsolation(world);
    await oracle.checkStep();
  }
  try {
    for (const { client } of Object.values(platform.clusters)) await prepareCluster(world, client);
    await oracle.start(signal);
    await install(world);
    await world.runUntil(() => false, 1_000);
    for (const words of listSteps(world)) {
      script.push(words);
      await runStep(words);
    }
    trace?.("CONVERGENCE");
    await converge(world, runStep);
    checkIsolation(world);
    await oracle.checkStep(true);
    return { script, reporters: [...world.reporters], counts: world.counts };
  } catch (error) {
    const { rule, message } = error instanceof ViolationError
      ? error.violation
      : { rule: "error", message: (error as Error).stack! };
    return { script, failure: { rule, message }, reporters: [...world.reporters], counts: world.counts };
  }
}
