import type { Command } from "commander";
import { join, relative } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { quoteForShell } from "../../../shared/base/format/mod.ts";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { startLoopbackUi } from "../../../apiserver/ui/mod.ts";
import { kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { createLogger, stopOnSignals, systemClock } from "../../../shared/base/runtime/mod.ts";
import {
  applyDemoObjects,
  bindDemoObjects,
  clusterNames,
  createDemoRepository,
  FAILING_PATH,
  readDemoObjects,
} from "../../demo/objects.ts";
import { BRANCH, createDemoBranch, planDemoBranch } from "../../demo/branch.ts";
import { createProblems, DRIFTED, FAILING, revertDrift } from "../../demo/problems.ts";
import { preparePromotion, type PromotionOptions } from "../../demo/promotion.ts";
import { DEMO_DATA_DIR } from "../../common/data_directory.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { showUntilReady } from "../../demo/live_table.ts";
import { UsageError } from "../../common/output.ts";
import { type RunningProcess, startProcess } from "../../run/process.ts";
import { completeRunOptions } from "../../run/run_options.ts";
import { formatConvoyCommand } from "../../common/self.ts";
import type { Print } from "../common/shared.ts";

const NAMESPACE = "default";
/** The longest time that the table of Releases waits for the sync of a resumed demo. */
const TABLE_DELAY_MS = 10_000;

interface DemoFlags {
  once?: boolean;
  dataDir: string;
  listen: string;
  timeout: string;
  logLevel: string;
}

const HELP: CommandHelp = {
  group: "start",
  summary: "Try Convoy on three simulated clusters",
  examples: {
    "Deploy the examples and keep running": "convoy demo",
    "Exit when the examples are rolled out": "convoy demo --once",
  },
};

export function addDemo(program: Command, print: Print): void {
  addCommand(program, "demo", HELP)
    .description("Run Convoy with three simulated clusters in one process and deploy the examples to them.")
    .option("--once", "exit when all Releases are ready, or with code 1 if --timeout expires first")
    .option(
      "--data-dir <folder>",
      "directory for the demo's state, which the next run reuses",
      DEMO_DATA_DIR,
    )
    .option("--listen <host:port>", "listen address of the API server; port 0 selects a free port", "127.0.0.1:0")
    .option("--timeout <seconds>", "time in seconds to wait for all Releases to become ready", "600")
    .option("--log-level <level>", "log level: error, info or debug", "error")
    .action(async (flags: DemoFlags) => {
      const seconds = Number(flags.timeout);
      if (!(seconds > 0)) {
        throw new UsageError(`Cannot use "${flags.timeout}": --timeout takes a number of seconds above 0`);
      }
      await runDemo(flags, seconds * 1000, print);
    });
}

async function runDemo(flags: DemoFlags, timeoutMs: number, print: Print): Promise<void> {
  await Deno.mkdir(flags.dataDir, { recursive: true, mode: 0o700 });
  const dir = await Deno.realPath(flags.dataDir);
  const options = completeRunOptions({
    role: ["all"],
    listen: flags.listen,
    issue: [],
    dataDir: dir,
    metricsListen: "127.0.0.1:0",
    simclusters: "0",
    resync: "600",
    allowFileRepositories: true,
    logFormat: "text",
    logLevel: flags.logLevel,
  });
  const logger = createLogger({ format: "text", level: options.logLevel });
  const stop = stopOnSignals({ logger });
  const started = performance.now();
  const manifests = readDemoObjects(NAMESPACE);
  const names = clusterNames(manifests);
  const simulated = await startSimClusters({
    names,
    listen: "127.0.0.1:0",
    dataDir: join(dir, "clusters"),
    clock: systemClock,
    logger,
  });
  try {
    print(`Deploying the examples to ${names.length} simulated clusters: ${names.join(", ")}\n`);
    const running = await startProcess(options, { logger, signal: stop.signal });
    try {
      const repository = join(dir, "repository");
      await createDemoRepository(repository);
      const kubeconfigs = new Map(
        await Promise.all([...simulated.clusters].map(async ([name, c]) => {
          const text = await c.kubeconfig();
          await Deno.writeTextFile(join(dir, `${name}.kubeconfig`), text, { mode: 0o600 });
          return [name, text] as const;
        })),
      );
      const objects = bindDemoObjects(manifests, { repositoryUrl: pathToFileURL(repository).href, kubeconfigs });
      await applyDemoObjects(running.admin!, objects);
      const waitForRevert = await revertDrift(running.admin!);
      await waitForRevert(TABLE_DELAY_MS);
      const releases = new Set(objects.filter((x) => x.kind === "Release").map((x) => x.metadata.name));
      await showUntilReady(running.admin!, NAMESPACE, releases, {
        terminal: canRedraw(releases.size),
        write: (text) => Deno.stdout.writeSync(new TextEncoder().encode(text)),
        signal: AbortSignal.any([stop.signal, AbortSignal.timeout(timeoutMs)]),
      });
      const seconds = ((performance.now() - started) / 1000).toFixed(1);
      print(`\nAll ${releases.size} Releases are Applied, InSync, Healthy and rolled out after ${seconds} s.`);
      if (flags.once) return;
      await createDemoBranch(repository);
      // A sync that is still pending would undo the new drift.
      await waitForRevert(timeoutMs);
      await createProblems(running.admin!, kubeconfigs);
      await printHintsAndWait(running, print, {
        repository: relativeIfInside(repository),
        timeoutMs,
        signal: stop.signal,
      });
    } finally {
      await running.stop();
    }
  } catch (error) {
    // An interrupt before the Releases are ready is not a failure.
    if (!stop.signal.aborted) throw error;
  } finally {
    await simulated.close();
    stop.dispose();
  }
}

async function printHintsAndWait(
  running: RunningProcess,
  print: Print,
  options: Omit<PromotionOptions, "uiUrl">,
): Promise<void> {
  const transport = await kubeconfigFileTransport(running.ready.kubeconfig!);
  const ui = startLoopbackUi({ transport });
  const convoy = formatConvoyCommand();
  print(`
The demo has added two problems. Find their causes from another terminal:
  export KUBECONFIG=${quoteForShell(running.ready.kubeconfig!)}
  export CONVOY_KUBECONFIG=$KUBECONFIG
  ${convoy} get releases
  ${convoy} status

Drift: the Deployment of ${DRIFTED} was scaled by hand. Show it, then undo it:
  ${convoy} diff ${DRIFTED}
  ${convoy} sync ${DRIFTED} --wait

Failing rollout: ${FAILING} has a wrong image tag. Show it, then fix it:
  ${convoy} status ${FAILING}
  ${convoy} tree ${FAILING}
  Commit another tag in ${join(options.repository, FAILING_PATH)}

Plan: the branch ${BRANCH} is ready for review. Show what merging it would do:
  ${convoy} plan apps --ref ${BRANCH}

Web UI:
  ${ui.url}
Press Ctrl-C to stop. The next run resumes from this state.

Promoting the application checkout through staging, which takes about half a minute…`);
  const promotion = preparePromotion(running.admin!, { ...options, uiUrl: ui.url })
    // The rest of the demo is still usable.
    .catch((error) => `Cannot prepare the promotion: ${error.message}`)
    .then(async (text) => {
      if (options.signal.aborted) return;
      // Create the Plan only after `preparePromotion`, which adds a commit that would make an existing Plan outdated.
      const plan = await planDemoBranch(running.admin!, NAMESPACE, ui.url)
        .catch((error) => `Cannot prepare the plan: ${error.message}`);
      if (!options.signal.aborted) print(`${plan}\n${text}`);
    });
  await running.done.finally(() => ui.close().finally(() => transport.close()));
  if (options.signal.aborted) await promotion;
}

/** A table can be redrawn only if none of its lines wrap or scroll out of view. A size of 0 is unknown. */
function canRedraw(releases: number): boolean {
  if (!Deno.stdout.isTerminal()) return false;
  const { columns = 0, rows = 0 } = process.stdout;
  return (columns || 80) >= 80 && (rows || 24) > releases + 1;
}

function relativeIfInside(path: string): string {
  const short = relative(Deno.cwd(), path);
  return short.startsWith("..") ? path : short;
}
