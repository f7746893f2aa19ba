import type { Command } from "commander";
import {
  activeRender,
  getSourceRef,
  isRenderName,
  matchesRevision,
  type Release,
  RELEASE_SET,
  RELEASES,
} from "../../shared/api/mod.ts";
import { type ConnectOptions, withConnection } from "../connect.ts";
import { addCommand, type CommandHelp } from "../help.ts";
import { parseFormat, UsageError } from "../output.ts";
import { formatTitle, runTargetAction } from "../target_action.ts";
import { addTargetArguments, isSingleName, parseSelection, type SelectOptions } from "../targets.ts";
import { parseTimeout } from "../wait/poll.ts";
import { isMovingName } from "../wait/revision.ts";
import { waitForRollout } from "../wait/rollout.ts";
import { readSourceState, type SourceState } from "../wait/source_state.ts";
import { addOverrideOption, type OverrideOptions, withOverride } from "./freeze.ts";
import { addConnectOptions, type CommandIo, releasePath } from "./shared.ts";

interface SyncOptions extends ConnectOptions, SelectOptions, OverrideOptions {
  output: string;
  fetch: boolean;
  wait?: boolean;
  confirmPrune?: boolean;
  revision?: string;
  reason?: string;
  timeout: string;
}

const HELP: CommandHelp = {
  group: "deploy",
  summary: "Fetch and apply now",
  examples: {
    "Deploy the newest revision and wait for it": "convoy sync web --wait",
    "Deploy one commit under syncPolicy Manual": "convoy sync web --revision 4f2a9c1 --wait",
    "Reapply the current revision of several Releases": "convoy sync -l env=prod --no-fetch",
  },
};

export function addSync(program: Command, io: CommandIo): void {
  addOverrideOption(addTargetArguments(addConnectOptions(addCommand(program, "sync", HELP))))
    .description("Fetch a Release's source and apply it immediately.")
    .option(
      "--wait",
      "wait for the rollout and print the deployed revision; exit with code 1 if fetch or rollout fails",
    )
    .option("--no-fetch", "reapply the current revision without fetching the source")
    .option(
      "--revision <revision>",
      "with syncPolicy Manual or --override-freeze, the only Render name, commit, digest or version to deploy; only a Render name, as convoy diff prints it, also covers values and the spec",
    )
    .option(
      "--confirm-prune",
      "confirm a prune that exceeds spec.maxPrune, deleting the objects and their data (PruneBlocked)",
    )
    .option("--reason <text>", "reason to record in the history")
    .option("--timeout <seconds>", "time limit of --wait, in seconds or as a duration such as 10m", "300")
    .option("-o, --output <format>", "output format: name|json|yaml", "name")
    .action(async (args: string[], options: SyncOptions) => {
      const format = parseFormat(options.output, ["name", "json", "yaml"]);
      const selection = parseSelection(args, options);
      const timeoutMs = parseTimeout(options.timeout);
      if (options.confirmPrune && options.selector !== undefined) {
        throw new UsageError("Cannot use --confirm-prune with --selector: it deletes data, so name each Release");
      }
      const { revision } = options;
      if (revision !== undefined && (revision === "" || options.confirmPrune)) {
        throw new UsageError("Invalid --revision: it must not be empty, and cannot be used with --confirm-prune");
      }
      const sources = new Map<string, SourceState | undefined>();
      await withConnection(options, (api) =>
        runTargetAction<Release>(api, selection, {
          format,
          io,
          async request(target) {
            if (revision !== undefined && isMovingName(revision, await api.client.get<Release>(RELEASES, target))) {
              throw new UsageError(
                `Invalid --revision "${revision}": use the name of a Render, a commit or digest of at least 7 digits, or a version`,
              );
            }
            const body = options.confirmPrune
              ? buildPruneConfirmation(await api.client.get<Release>(RELEASES, target))
              : { revision };
            const requested = await api.client.raw<Release>({
              method: "POST",
              path: withOverride(`${releasePath(target.namespace, target.name)}/sync`, options),
              body: { ...body, reason: options.reason || undefined, ...options.fetch ? {} : { fetch: false } },
            });
            const prefix = isSingleName(selection) ? "" : `${formatTitle(target, selection)}: `;
            for (const warning of warningsFor(requested, revision)) io.printError(`warning: ${prefix}${warning}`);
            // With --wait, the wait reports a paused source.
            if (options.wait || !options.fetch) return requested;
            const key = JSON.stringify(getSourceRef(requested));
            // The request has succeeded, so an unreadable source must not change the exit code.
            if (!sources.has(key)) {
              sources.set(
                key,
                await readSourceState(api.client, requested).catch(() => undefined),
              );
            }
            const paused = sources.get(key)?.pauseWarning;
            if (paused) io.printError(`warning: ${prefix}${paused}`);
            return requested;
          },
          wait: !options.wait ? undefined : (requested, context) =>
            waitForRollout(api.client, requested, {
              ...context,
              revision,
              isSynced: true,
              newest: options.fetch,
              allowScaledDown: true,
              timeoutMs,
              timeoutMessage: `Release "${requested.metadata.name}" was not synced`,
              onProgress: io.confirm && ((message) => context.report(`waiting: ${message}`)),
            }),
          describe: ({ status }, title) =>
            options.wait ? `${title} synced\nrevision: ${status!.source!.revision}` : `${title} will be synced`,
        }));
    });
}

/** Confirms the deletions of the current Render only. */
function buildPruneConfirmation({ status }: Release): object {
  const renderRef = activeRender(status)?.renderRef;
  return { prune: "confirm", ...(renderRef ? { renderRef } : {}) };
}

/** Explains why a successful sync may not mean that the newest revision is running. */
function* warningsFor({ metadata, spec, status }: Release, revision: string | undefined): Iterable<string> {
  if (spec.observeOnly) yield "nothing is applied while spec.observeOnly is true";
  if (revision && !isRenderName(revision)) {
    const { helm, substitute } = spec.render;
    if (helm?.valuesRepository || helm?.valuesFrom?.length || substitute?.variablesFrom?.length) {
      yield `${revision} identifies only one input of the Render, and the others are used as they are now; ` +
        `to deploy exactly what you reviewed, use the command that "convoy diff ${metadata.name}" prints`;
    }
    if (status?.next && !helm?.valuesRepository && !matchesRevision(status.next.revision, revision)) {
      yield `the pending revision is ${status.next.revision}; nothing new is deployed unless the fetch finds ${revision}`;
    }
  }
  const set = metadata.labels?.[RELEASE_SET];
  if (set) yield `ReleaseSet "${set}" decides when this Release gets a new revision; a sync does not skip its steps`;
  if (spec.suspend) yield `nothing is applied until "convoy unpause ${metadata.name}"`;
  if (spec.desiredState === "Suspended") {
    yield `the workloads stay scaled to zero until "convoy resume ${metadata.name}"`;
  }
}
