import type { Command } from "commander";
import { RELEASES } from "../../../shared/api/mod.ts";
import { mayOwnPods } from "../../../shared/cluster/inspect/mod.ts";
import type { ApiConnection, ConnectOptions } from "../../common/connect.ts";
import { withWarnedConnection } from "../../explain/connection.ts";
import { readReleaseDetails, type ReleaseDetails } from "../../explain/objects.ts";
import { buildTree, formatTree } from "../../explain/tree.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize } from "../../common/output.ts";
import { RELEASES_OR_SETS } from "../../set/selection.ts";
import { formatSetTree, readSetTree } from "../../explain/set_tree.ts";
import { Workloads } from "../../explain/workloads.ts";
import { isAccessError, type TargetOptions } from "../../target/connection.ts";
import { LiveObjects } from "../../target/live_objects.ts";
import { addTargetOptions } from "../../target/options.ts";
import { completeNames, parseName } from "../../common/targets.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface TreeOptions extends ConnectOptions, TargetOptions {
  pods: boolean;
  output: string;
}

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Show a Release's hooks, objects and Pods",
  examples: {
    "Show the objects by wave": "convoy tree web",
    "Show the Releases of a ReleaseSet by step": "convoy tree releaseset/web",
    "Read the Pods with your own credentials": "convoy tree web --target-context prod-eu",
  },
};

export function addTree(program: Command, { print, printError, clock }: CommandIo): void {
  addTargetOptions(addConnectOptions(completeNames(addCommand(program, "tree", HELP), RELEASES_OR_SETS)))
    .description(
      "Show a Release's hooks and objects in the order of a rollout, with their health and drift. " +
        "Each workload also shows its Pods, if you have the get permission on releases/objects or can read the target cluster. " +
        "For a ReleaseSet, show its steps and their Releases.",
    )
    .argument("<release>", "name of the Release, or releaseset/NAME")
    .option("--no-pods", "do not read the Pods")
    .option("-o, --output <format>", "output format: table|json|yaml", "table")
    .action(async (argument: string, options: TreeOptions) => {
      const { resource, name } = parseName(argument, RELEASES_OR_SETS);
      const format = parseFormat(options.output, ["table", "json", "yaml"]);
      await withWarnedConnection(options, clock, async (api) => {
        if (resource !== RELEASES) {
          const tree = await readSetTree(api, name);
          return print(format === "table" ? formatSetTree(tree) : serialize(tree, format));
        }
        const details = await readReleaseDetails(api, name);
        for (const { type, status, message } of details.conditions) {
          if (status === "Stale") printError(`warning: ${type} is stale: ${message}`);
        }
        const workloads = await readWorkloads(api, details, options).catch((error) => {
          if (!isAccessError(error)) throw error;
          return void printError(`warning: Pods are not shown. ${error.message}`);
        });
        for (const problem of workloads?.problems ?? []) printError(`warning: Pods may be missing. ${problem}`);
        const tree = buildTree(details, workloads);
        print(format === "table" ? formatTree(tree) : serialize(tree, format));
      });
    });
}

async function readWorkloads(
  api: ApiConnection,
  { release, inventory, objects, hooks }: ReleaseDetails,
  options: TreeOptions,
): Promise<Workloads | undefined> {
  if (!options.pods || ![...objects, ...hooks].some(mayOwnPods)) return undefined;
  using live = new LiveObjects(api, release, options);
  return new Workloads(await live.readTree(inventory));
}
