/** Implements `convoy pause` and `unpause`, which set `spec.suspend`. @module */
import type { Command } from "commander";
import { CHANGE_REASON } from "../../shared/api/history/mod.ts";
import * as api from "../../shared/api/mod.ts";
import { describeFreeze, readFreeze } from "../../shared/api/state/mod.ts";
import { type ConnectOptions, withConnection } from "../common/connect.ts";
import { addCommand, type CommandHelp } from "../common/help.ts";
import { parseFormat, UsageError } from "../common/output.ts";
import { runTargetAction } from "../common/target_action.ts";
import { addTargetArguments, parseSelection, type SelectOptions } from "../common/targets.ts";
import { addWaitOptions, parseWait, type WaitOptions } from "../wait/request.ts";
import { addFreezeOptions, changeFreeze, type FreezeOptions, isFreezeRequested } from "./freeze.ts";
import { addConnectOptions, type CommandIo } from "./shared.ts";

interface Options extends ConnectOptions, SelectOptions, WaitOptions, FreezeOptions {
  output: string;
  reason?: string;
}

const KINDS = [
  api.RELEASES,
  api.RELEASE_SETS,
  api.CLUSTERS,
  api.GIT_REPOSITORIES,
  api.HELM_REGISTRIES,
  api.OCI_REGISTRIES,
  api.NOTIFICATIONS,
];

const EFFECTS: Record<string, string> = {
  Release: "nothing is applied or pruned, and its workloads keep running",
  ReleaseSet: "it no longer changes its Releases, which keep reconciling",
  Cluster: "Convoy sends it no requests, including drift and health checks",
  Notification: "nothing is sent, and the transitions during the pause are never sent",
};
const SOURCE_EFFECT = "it is not fetched, and its Releases stay at the current revision";

const PAUSE_HELP: CommandHelp = {
  group: "deploy",
  summary: "Stop reconciling, and leave workloads running",
  examples: {
    "Stop applying changes to a Release": "convoy pause web",
    "Stop a rollout across clusters, and stop fetching its source": "convoy pause releaseset/web gitrepo/apps",
    "Pause the Clusters of a region": "convoy pause clusters -l region=eu",
    "Freeze production for three days": 'convoy pause clusters -l env=prod --freeze --for 72h --reason "sale"',
  },
};

const UNPAUSE_HELP: CommandHelp = {
  group: "deploy",
  summary: "Continue reconciling after a pause",
  examples: {
    "Preview the pending changes, then apply them": "convoy diff web --from applied --to next\nconvoy unpause web",
    "Unpause the Clusters of a region": "convoy unpause clusters -l region=eu",
    "End a freeze early": "convoy unpause clusters -l env=prod --freeze",
  },
};

function describeEffect({ kind, spec }: api.Release): string {
  const effect = EFFECTS[kind] ?? SOURCE_EFFECT;
  if (kind !== "Release" || spec.deletionPolicy === "Orphan") return effect;
  return `${effect}. Deleting the Release still deletes its objects, unless you set spec.deletionPolicy to Orphan`;
}

export function addPause(program: Command, io: CommandIo): void {
  const pause = addCommand(program, "pause", PAUSE_HELP)
    .description("Set spec.suspend, so that Convoy stops reconciling an object. Workloads keep running.");
  const unpause = addCommand(program, "unpause", UNPAUSE_HELP)
    .description("Set spec.suspend to false, so that Convoy reconciles an object again.");
  addWaitOptions(unpause);
  addFreezeOptions(pause, unpause);
  for (const [command, suspend] of [[pause, true], [unpause, false]] as const) {
    addTargetArguments(addConnectOptions(command), KINDS)
      .option("--reason <text>", "reason to record with the user")
      .option("-o, --output <format>", "output format: name|json|yaml", "name")
      .action(async (args: string[], options: Options) => {
        const format = parseFormat(options.output, ["name", "json", "yaml"]);
        const selection = parseSelection(args, options, KINDS);
        if (isFreezeRequested(options)) return await changeFreeze(suspend, selection, options, { format, io });
        const createWait = suspend ? undefined : parseWait(options, "suspend", io.confirm !== undefined);
        await withConnection(options, (connection) =>
          runTargetAction(connection, selection, {
            format,
            io,
            confirm(targets) {
              const other = options.wait && targets.find(({ resource }) => resource.kind !== "Release");
              if (other) throw new UsageError(`Cannot use --wait with a ${other.resource.kind}: it waits for Releases`);
              return Promise.resolve();
            },
            wait: createWait?.(connection.client),
            async request(target) {
              const reason = options.reason && { metadata: { annotations: { [CHANGE_REASON]: options.reason } } };
              const patch = { type: "merge" as const, body: { ...reason, spec: { suspend } } };
              const object = await connection.client.patch<api.Release>(target.resource, target, patch);
              const state = object.spec.desiredState ?? "Running";
              if (!suspend && state !== "Running") {
                io.printError(`warning: the Release stays ${state.toLowerCase()} until "convoy resume ${target.name}"`);
              }
              const freeze = target.resource.kind === "Cluster" &&
                readFreeze(object as unknown as api.Cluster, Date.now());
              if (!suspend && freeze) {
                io.printError(`warning: ${describeFreeze(target.name, freeze)}; --freeze ends that`);
              }
              return object;
            },
            describe: (object, title) =>
              suspend
                ? `${title} paused: ${describeEffect(object)}`
                : `${title} unpaused${options.wait ? " and rolled out" : ""}`,
          }));
      });
  }
}
