/** Implements `convoy switch`, which moves Releases from Argo CD or Flux to Convoy and back. @module */
import { type Command, Option } from "commander";
import { type Release, RELEASES } from "../../shared/api/mod.ts";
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
import { formatPlan, toReport } from "./format_plan.ts";
import { createSwitchPlan, type Plan } from "./plan.ts";
import { runPlan } from "./run_plan.ts";
import { type SiteOptions, Sites } from "./sites.ts";

interface Options extends DeletionOptions, SelectOptions, SiteOptions {
  output: typeof FORMATS[number];
  back?: boolean;
  finish?: boolean;
}

const FORMATS = ["text", "json", "yaml"] as const;

const HELP: CommandHelp = {
  group: "start",
  summary: "Take over Releases from Argo CD or Flux",
  examples: {
    "Show the plan, then switch": "convoy switch web --dry-run\nconvoy switch web",
    "Switch several Releases from an Argo CD on another cluster": "convoy switch -l team=shop --tool-context admin",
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
      new Option("--finish", "delete the other tool's stopped object, without a cascade or a delete hook")
        .conflicts("back"),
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
  const format = options.output;
  const selection = parseSelection(args, options);
  const timeoutMs = parseTimeout(options.timeout);
  const action = options.back ? "Back" : options.finish ? "Finish" : "Switch";
  await withConnection(options, io.clock, async (api) => {
    using sites = new Sites(api, options);
    const plan = await createSwitchPlan(api, sites, await readReleases(api, selection), action, options.reason);
    if (!options.dryRun) io.printError(formatPlan(plan));
    else if (format === "text") io.print(formatPlan(plan));
    try {
      if (plan.blockers.length + plan.gitChanges.length > 0) {
        throw new Error("Cannot continue until the points above are resolved. Nothing was changed");
      }
      if (options.dryRun) return;
      await confirm(plan, options, io);
      await runPlan(plan, timeoutMs, format === "text" ? io : { ...io, print: io.printError });
    } finally {
      if (format !== "text") io.print(serialize(toReport(plan), format));
    }
  });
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
