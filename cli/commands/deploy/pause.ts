/** Implements `convoy pause` and `unpause`, which set `spec.suspend`. @module */
import type { Command } from "commander";
import * as api from "../../../shared/api/mod.ts";
import { describeFreeze, readFreeze } from "../../../shared/api/state/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { isDeletionPaused } from "../../../shared/api/mod.ts";
import { withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat } from "../../common/output.ts";
import { runTargetAction } from "../../common/target_action.ts";
import { addTargetArguments, listSelected, parseSelection, type SelectOptions } from "../../common/targets.ts";
import {
  addChangeOptions,
  addReasonOption,
  type ChangeOptions,
  sendPatch,
  sendPause,
  toWaitOptions,
} from "../common/change.ts";
import { addFreezeOptions, checkFreezeFlags, type FreezeOptions, parseFreeze } from "../common/freeze.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";
import { checkWaitable, isDeletedRelease, type Pausable, printUnpausePreview, waitForUnpause } from "./unpause.ts";

interface Options extends ChangeOptions, SelectOptions, FreezeOptions {
  output: string;
}

const FORMATS = ["name", "json", "yaml"] as const;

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
  Release: "nothing is applied, pruned or uninstalled, and its workloads keep running",
  ReleaseSet: "it no longer changes its Releases, which keep reconciling",
  Cluster: "Convoy sends it no requests, including drift and health checks",
  Notification: "nothing is sent, and state changes during the pause are not sent later either",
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
    "Preview the pending changes, then apply them":
      "convoy diff web --from applied --revision next\nconvoy unpause web",
    "Unpause the Clusters of a region": "convoy unpause clusters -l region=eu",
    "End a freeze early": "convoy unpause clusters -l env=prod --freeze",
  },
};

export function addPause(program: Command, io: CommandIo): void {
  const pause = addCommand(program, "pause", PAUSE_HELP)
    .description("Set spec.suspend, so that Convoy stops reconciling an object. Workloads keep running.");
  const unpause = addCommand(program, "unpause", UNPAUSE_HELP)
    .description(
      "Set spec.suspend to false, so that Convoy reconciles an object again. " +
        "A Release that was deleted or removed from Git during its pause is then uninstalled. Such a Release must be unpaused by name, not with a selector.",
    );
  addReasonOption(pause);
  addChangeOptions(unpause, {
    wait: "wait for the rollouts, or for the fetch of a source; exit with code 1 and the cause if one fails",
  });
  addFreezeOptions(pause, unpause);
  for (const [command, run] of [[pause, runPause], [unpause, runUnpause]] as const) {
    addTargetArguments(addConnectOptions(command), KINDS)
      .option("-o, --output <format>", `output format: ${FORMATS.join("|")}`, "name")
      .action((args: string[], options: Options) => run(args, options, io));
  }
}

async function runPause(args: string[], options: Options, io: CommandIo): Promise<void> {
  const format = parseFormat(options.output, FORMATS);
  const selection = parseSelection(args, options, KINDS);
  checkFreezeFlags(selection, options);
  const freeze = options.freeze ? parseFreeze(options, io.clock.now()) : undefined;
  await withConnection(options, io.clock, (connection) =>
    runTargetAction<Pausable>(connection, selection, {
      format,
      io,
      request: (target) =>
        freeze
          ? sendPatch<Pausable>(connection.client, target, { spec: { freeze } }, {})
          : sendPause<Pausable>(connection.client, target, true, options, io.printError),
      describe: (object, title) =>
        freeze
          ? describeFreeze(object.metadata.name, object.spec.freeze!)
          : `${title} paused: ${EFFECTS[object.kind] ?? SOURCE_EFFECT}`,
    }));
}

async function runUnpause(args: string[], options: Options, io: CommandIo): Promise<void> {
  const format = parseFormat(options.output, FORMATS);
  const selection = parseSelection(args, options, KINDS);
  checkFreezeFlags(selection, options);
  const { freeze: endsFreeze, dryRun, wait } = options;
  const wasFrozen = new Set<string>();
  /**
   * The keys of the selected Releases that were deleted while paused. Unpausing would uninstall them. The command
   * therefore unpauses them only by name, never through a selector.
   */
  let deleted = new Set<string>();
  const findFreeze = (object: Pausable | undefined): ReturnType<typeof readFreeze> =>
    readFreeze(object as api.Cluster | undefined, io.clock.now());
  await withConnection(options, io.clock, (connection) =>
    runTargetAction<Pausable>(connection, selection, {
      format,
      io,
      async confirm(targets) {
        if (wait) await checkWaitable(connection.client, targets);
        if (selection.named.length > 0 || selection.resource !== api.RELEASES) return;
        deleted = new Set((await listSelected<api.Release>(connection, selection)).filter(isDeletionPaused).map(keyOf));
      },
      async request(target) {
        const { client } = connection;
        if (deleted.has(keyOf({ metadata: target }))) {
          throw new Error(
            "Cannot unpause it with a selector, because its deletion is pending and unpausing would uninstall it. " +
              `To do so, run "convoy unpause ${target.name} -n ${target.namespace}"`,
          );
        }
        // Only the output depends on this read, so its failure must not prevent the request.
        const before = endsFreeze && await client.get<Pausable>(target.resource, target).catch(() => undefined);
        if (before && findFreeze(before)) wasFrozen.add(keyOf(before));
        const object = endsFreeze
          ? await sendPatch<Pausable>(client, target, { spec: { freeze: null } }, options)
          : await sendPause<Pausable>(client, target, false, options, io.printError);
        const freeze = findFreeze(object);
        if (freeze) io.printError(`warning: ${describeFreeze(target.name, freeze)}; --freeze ends that`);
        if (dryRun && format === "name") await printUnpausePreview(connection, object, io);
        return object;
      },
      wait: !wait
        ? undefined
        : (requested, context) => waitForUnpause(connection.client, requested, toWaitOptions(options, context, io)),
      describe(object, title) {
        if (isDeletedRelease(object)) {
          if (dryRun) return `${title} would be unpaused and uninstalled, because its deletion is pending (dry run)`;
          return `${title} unpaused${
            wait ? ", uninstalled and deleted" : ": its deletion is pending, so this uninstalls it"
          }`;
        }
        const isSource = !Object.hasOwn(EFFECTS, object.kind);
        const suffix = dryRun ? " (dry run)" : !wait ? "" : isSource ? " and fetched" : " and rolled out";
        if (!endsFreeze) return `${title} ${dryRun ? "would be " : ""}unpaused${suffix}`;
        const ended = `the freeze of ${title} ${dryRun ? "would end" : "has ended"}`;
        const outcome = wasFrozen.has(keyOf(object)) ? ended : `${title} is not frozen`;
        if (object.spec.suspend) return `${outcome}, but it is still paused${suffix}`;
        return `${outcome}${wait ? ", and its Releases are rolled out" : suffix}`;
      },
    }));
}
