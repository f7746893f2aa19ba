/** Implements `convoy switch`, which moves Releases from Argo CD or Flux to Convoy and back. @module */
import { type Command, Option } from "commander";
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { silentLogger, stopOnSignals } from "../../shared/base/runtime/mod.ts";
import { addChangeOptions, type DeletionOptions } from "../commands/common/change.ts";
import { addConnectOptions, type CommandIo } from "../commands/common/shared.ts";
import { type ApiConnection, withConnection } from "../common/connect.ts";
import { addCommand, type CommandHelp } from "../common/help.ts";
import { serialize, UsageError } from "../common/output.ts";
import {
  addTargetArguments,
  listSelected,
  parseSelection,
  type Selection,
  type SelectOptions,
} from "../common/targets.ts";
import { parseTimeout } from "../wait/poll.ts";
import type { RunOptions } from "./attempt.ts";
import { catchUp } from "./catch_up.ts";
import { formatPlan, formatRootPlan, toReport } from "./format_plan.ts";
import { type Action, createSwitchPlan, type Plan, Planner } from "./plan.ts";
import { awaitFirstComparisons, listReadOnlyBlockers } from "./read_only.ts";
import { createRootPlan, type RootPlan } from "./root_plan.ts";
import { runRootPlan } from "./run_root_plan.ts";
import { runPlan } from "./run_plan.ts";
import { type SiteOptions, Sites } from "./sites.ts";

interface Options extends DeletionOptions, SelectOptions, SiteOptions {
  output: typeof FORMATS[number];
  back?: boolean;
  finish?: boolean;
  ignoreRestrictions?: boolean;
}

const FORMATS = ["text", "json", "yaml"] as const;
const MAX_CLEANUP_MS = 120_000;

const HELP: CommandHelp = {
  group: "start",
  summary: "Take over Releases from Argo CD or Flux",
  examples: {
    "Show the plan, then switch": "convoy switch web --dry-run\nconvoy switch web",
    "Switch several Releases from an Argo CD on another cluster": "convoy switch -l team=shop --tool-context admin",
    "Switch all applications of a repository that Convoy follows, and then stop their parents":
      "convoy switch prod\nconvoy switch prod --finish",
    "Return to the other tool": "convoy switch web --back",
    "Remove the other tool's stopped object": "convoy switch web --finish",
  },
};

export function addSwitch(program: Command, io: CommandIo): void {
  addChangeOptions(addTargetArguments(addConnectOptions(addCommand(program, "switch", HELP))), {
    wait: "wait for each step, which this command always does; --timeout applies to each step",
    dryRun: "print the plan without changing anything; exit with code 1 if it is blocked",
  })
    .description(
      "Move observed Releases from Argo CD or Flux to Convoy. The command prints a plan, and refuses if a Release " +
        "differs from its cluster or a step would delete something. It verifies each step, and can be run again " +
        "after an interruption.",
    )
    .option("--back", "stop Convoy, and resume the other tool")
    .addOption(
      new Option(
        "--finish",
        "delete the other tool's stopped object, without a cascade or a delete hook; for the root Release of bootstrap --from, stop the tool's parent objects instead",
      )
        .conflicts("back"),
    )
    .addOption(
      new Option(
        "--ignore-restrictions",
        "from now on, let the root Release of bootstrap --from switch applications even if Convoy does not enforce the limits of their project or ServiceAccount",
      ).conflicts("back"),
    )
    .option(
      "--tool-context <name>",
      "context of your own kubeconfig for the cluster that runs Argo CD or Flux (default: each Release's Cluster)",
    )
    .option("--tool-kubeconfig <file>", "your own kubeconfig for the cluster that runs Argo CD or Flux")
    .option("-y, --yes", "do not ask for confirmation; required without a terminal")
    .addOption(new Option("-o, --output <format>", "output format").choices(FORMATS).default("text"))
    .action((args: string[], options: Options) => runSwitch(args, options, io));
}

async function runSwitch(args: string[], options: Options, io: CommandIo): Promise<void> {
  const selection = parseSelection(args, options);
  const timeoutMs = parseTimeout(options.timeout);
  const action = options.back ? "Back" : options.finish ? "Finish" : "Switch";
  await withConnection(options, io.clock, async (api) => {
    using sites = new Sites(api, options);
    const plans: (Plan | RootPlan)[] = [];
    // Check for read-only Clusters first, because every later step would fail with a less useful message.
    const blockers = action === "Back"
      ? []
      : await listReadOnlyBlockers(api.client, await readReleases(api, selection), options);
    if (blockers.length > 0) throw new Error(`Cannot switch: ${blockers.join(" ")}`);
    if (action !== "Back") await awaitFirstComparisons(api, await readReleases(api, selection), timeoutMs);
    if (!options.dryRun && action !== "Back") {
      await catchUp(api, await readReleases(api, selection), { timeoutMs, report: io.printError });
    }
    try {
      while (true) {
        const plan = await createPlan(new Planner(api, sites, options), await readReleases(api, selection), action);
        plans.push(plan);
        await perform(plan, options, { api, timeoutMs, io });
        if (options.dryRun || !("root" in plan) || !plan.isPartial || plans.length > 1) return;
      }
    } finally {
      const groups = plans.flatMap((plan) => plan.groups);
      const last = plans.at(-1);
      if (last && options.output !== "text") io.print(serialize(toReport({ ...last, groups }), options.output));
    }
  });
}

function createPlan(planner: Planner, releases: Release[], action: Action): Promise<Plan | RootPlan> {
  const root = releases.find(({ spec }) => spec.render.convert);
  if (!root) return createSwitchPlan(planner, releases, action);
  if (releases.length === 1) return createRootPlan(planner, root, action);
  throw new UsageError(
    `Cannot switch the root Release "${root.metadata.name}" together with other Releases: select only it`,
  );
}

async function perform(
  plan: Plan | RootPlan,
  options: Options,
  { api, timeoutMs, io }: Pick<RunOptions, "api" | "timeoutMs" | "io">,
): Promise<void> {
  const isText = options.output === "text";
  const isRoot = "root" in plan;
  const text = isRoot ? formatRootPlan(plan) : formatPlan(plan);
  if (!options.dryRun) io.printError(text);
  else if (isText) io.print(text);
  if (plan.blockers.length > 0 || (!isRoot && plan.gitChanges.length > 0)) {
    throw new Error("Cannot continue until the points above are resolved. Nothing was changed");
  }
  if (!options.dryRun) {
    await confirm(plan, options, io);
    const output = isText ? io : { ...io, print: io.printError };
    using interruption = catchInterruption(io);
    const run = { api, timeoutMs, io: output, interruption: interruption.signal, flags: formatFlags(options) };
    await (isRoot ? runRootPlan(plan, run) : runPlan(plan, run));
  }
  if (!isRoot) return;
  if (plan.gitChanges.length > 0) throw new Error("Some applications need the changes that are listed above");
  if (plan.failed.length > 0) throw new Error(`The takeover has failed for ${formatNames(plan.failed)}`);
  if (plan.action === "Back" && plan.skipped.length > 0) {
    throw new Error(`These applications cannot return: ${formatNames(plan.skipped.map(({ object }) => object))}`);
  }
}

/** The first Ctrl-C fails the running steps, so that they are undone. The second one ends the process. */
function catchInterruption({ clock, printError }: CommandIo): { signal: AbortSignal } & Disposable {
  const { signal, dispose } = stopOnSignals({ logger: silentLogger, clock, timeoutMs: MAX_CLEANUP_MS });
  signal.addEventListener("abort", () => printError("Cleaning up. Press Ctrl-C again to exit at once."));
  return { signal, [Symbol.dispose]: dispose };
}

function formatFlags({ namespace, context, toolContext, toolKubeconfig }: Options): string {
  const flags = {
    "-n": namespace,
    "--context": context,
    "--tool-context": toolContext,
    "--tool-kubeconfig": toolKubeconfig,
  };
  return Object.entries(flags).map(([flag, value]) => value ? ` ${flag} ${value}` : "").join("");
}

function readReleases(api: ApiConnection, selection: Selection): Promise<Release[]> {
  const { client, namespace } = api;
  if (selection.named.length === 0) return listSelected<Release>(api, selection);
  return Promise.all(selection.named.map(({ name }) => client.get<Release>(RELEASES, { namespace, name })));
}

async function confirm({ groups }: Plan, { yes }: Options, io: CommandIo): Promise<void> {
  if (yes || groups.every(({ steps }) => steps.length === 0)) return;
  if (!io.confirm) {
    throw new UsageError("Cannot ask for confirmation without a terminal, so nothing was changed: pass --yes");
  }
  if (!await io.confirm("Perform these steps?")) throw new Error("The switch was canceled, and nothing was changed");
}
