/** Implements `convoy pin` and `unpin`. @module */
import type { Command } from "commander";
import { findRender } from "../../apiserver/mod.ts";
import type { Release } from "../../shared/api/mod.ts";
import { type ConnectOptions, withConnection } from "../common/connect.ts";
import { addCommand, type CommandHelp } from "../common/help.ts";
import { parseFormat, UsageError } from "../common/output.ts";
import { pinSets, unpinSets } from "./set/pin.ts";
import { addStepOption, RELEASES_OR_SETS, selectsSets, type StepOptions } from "../set/selection.ts";
import { runTargetAction } from "../common/target_action.ts";
import { addTargetArguments, parseSelection, type Selection, type SelectOptions } from "../common/targets.ts";
import { addConnectOptions, type CommandIo, releasePath } from "./shared.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { addWaitOptions, parseWait, type WaitOptions } from "../wait/request.ts";
import { addOverrideOption, type OverrideOptions, withOverride } from "./freeze.ts";
import { addHistory } from "./history.ts";
import { addMutate } from "./mutate/mutate.ts";
import { parseExpiry, warnIfInactive } from "./requests.ts";

interface Options extends ConnectOptions, SelectOptions, WaitOptions, OverrideOptions, StepOptions {
  output: string;
  reason?: string;
}
interface PinOptions extends Options {
  render: string;
  revision?: string;
  for?: string;
}

const FORMATS = ["name", "json", "yaml"] as const;

const HELP = {
  pin: {
    group: "lifecycle",
    summary: "Hold a Release or a step at one revision",
    examples: {
      "Hold the applied revision for two hours": 'convoy pin web --for 2h --reason "sales event"',
      "Return to an earlier commit": "convoy pin web --revision 4f2a9c1",
      "Deploy a hotfix to one step of a ReleaseSet": "convoy pin releaseset/web --step prod --revision 4f2a9c1",
    },
  },
  unpin: {
    group: "lifecycle",
    summary: "Let a Release or a step follow its source again",
    examples: {
      "Remove the pin of a Release": "convoy unpin web",
      "Remove the pins of several Releases": "convoy unpin -l env=prod",
      "End the rollback or hotfix of a step": "convoy unpin releaseset/web --step prod",
    },
  },
} satisfies Record<string, CommandHelp>;

export function addPin(program: Command, io: CommandIo): void {
  const command = (name: keyof typeof HELP, description: string): Command =>
    addOverrideOption(
      addWaitOptions(
        addStepOption(
          addTargetArguments(addConnectOptions(addCommand(program, name, HELP[name])), RELEASES_OR_SETS),
          `to ${name}`,
        ),
      ),
    )
      .description(description)
      .option("-o, --output <format>", `output format: ${FORMATS.join("|")}`, "name");
  command(
    "pin",
    "Pin a Release to a retained Render, so that it ignores new revisions of its source. " +
      "A pinned step of a ReleaseSet gets its revision immediately, without earlier steps, approval, checks or windows.",
  )
    .option("--render <ref>", "Render to pin to: applied, latest, previous or a digest prefix", "applied")
    .option("--revision <revision>", "revision or commit prefix from convoy history to pin to, instead of --render")
    .option("--reason <text>", "reason to record with the pin")
    .option("--for <duration>", "duration after which the pin expires, such as 30m or 2h (default: no expiry)")
    .action(async (args: string[], options: PinOptions) => {
      if (options.render !== "applied" && options.revision !== undefined) {
        throw new UsageError("Cannot use --render together with --revision: pass only one of them");
      }
      if (options.revision === "" || options.render === "") {
        throw new UsageError("Cannot pin: the value of --revision or --render is empty");
      }
      const selection = parseSelection(args, options, RELEASES_OR_SETS);
      if (selectsSets(selection, options)) {
        if (options.render !== "applied") {
          throw new UsageError("Cannot use --render with a ReleaseSet: pass --revision");
        }
        return await pinSets(selection, options, io);
      }
      const expiresAt = parseExpiry("pin", options.for);
      await updateReleases(selection, options, io, async (client, path) => {
        const release = await client.raw<Release>({ method: "GET", path });
        const { renderRef, revision, valuesRevision } = findRender(release, options.revision ?? options.render);
        // A pin to a revision selects its newest Render, but other values or settings can give it several.
        const isNewest = release.status?.renders?.findLast((row) => row.revision === revision)?.renderRef === renderRef;
        const target = options.revision && !valuesRevision && isNewest ? { revision } : { renderRef };
        const body = { ...target, ...(options.reason ? { reason: options.reason } : {}), ...expiresAt };
        return await client.raw<Release>({ method: "PUT", path: withOverride(`${path}/pin`, options), body });
      }, "is pinned");
    });
  command("unpin", "Remove the pin of a Release, or of a ReleaseSet's steps, so that new revisions are deployed again.")
    .option("--reason <text>", "reason to record in the history")
    .action(async (args: string[], options: Options) => {
      const selection = parseSelection(args, options, RELEASES_OR_SETS);
      if (selectsSets(selection, options)) return await unpinSets(selection, options, io);
      await updateReleases(
        selection,
        options,
        io,
        (client, path) =>
          client.raw<Release>({ method: "DELETE", path: withOverride(`${path}/pin${query(options)}`, options) }),
        "is unpinned",
      );
    });
  addMutate(program, io);
  addHistory(program, io);
}

function query({ reason }: Options): string {
  return reason ? `?${new URLSearchParams({ reason })}` : "";
}

async function updateReleases(
  selection: Selection,
  options: Options,
  io: CommandIo,
  send: (client: KubeClient, path: string) => Promise<Release>,
  outcome: string,
): Promise<void> {
  const format = parseFormat(options.output, FORMATS);
  const createWait = parseWait(options, "pin", io.confirm !== undefined);
  await withConnection(options, (api) =>
    runTargetAction(api, selection, {
      format,
      io,
      async request({ namespace, name }) {
        const release = await send(api.client, releasePath(namespace, name));
        warnIfInactive(release, io);
        return release;
      },
      wait: createWait(api.client),
      describe: (_, title) => `${title} ${outcome}${options.wait ? " and rolled out" : ""}`,
    }));
}
