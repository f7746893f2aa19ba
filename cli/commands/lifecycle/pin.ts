/** Implements `convoy pin` and `unpin`. @module */
import type { Command } from "commander";
import type { Release } from "../../../shared/api/mod.ts";
import { withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, UsageError } from "../../common/output.ts";
import { previewReleaseReturn } from "../common/preview/rollback.ts";
import { resolvePinTarget } from "./pin_target.ts";
import { pinSets } from "./set_pin.ts";
import { unpinRelease } from "./unpin/release.ts";
import { unpinSets } from "./unpin/set.ts";
import { addStepOption, RELEASES_OR_SETS, selectsSets, type StepOptions } from "../../set/selection.ts";
import { runTargetAction } from "../../common/target_action.ts";
import { addTargetArguments, parseSelection, type Selection, type SelectOptions } from "../../common/targets.ts";
import { addConnectOptions, type CommandIo, releasePath } from "../common/shared.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { waitForSetUpdate } from "../../set/member_update.ts";
import { waitForRequest } from "../../wait/request.ts";
import { addChangeOptions, type ChangeOptions, sendAction, toWaitOptions } from "../common/change.ts";
import { addOverrideOption } from "../common/freeze.ts";
import { printRequestPreview } from "../common/preview/preview_request.ts";
import { addMutate } from "./mutate/mutate.ts";
import { parseExpiry } from "../common/requests.ts";

interface Options extends ChangeOptions, SelectOptions, StepOptions {
  output: string;
}
interface PinOptions extends Options {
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
      "Hold another retained commit": "convoy pin web --revision 4f2a9c1",
      "Deploy a hotfix to one step of a ReleaseSet": "convoy pin releaseset/web --step prod --revision 4f2a9c1",
    },
  },
  unpin: {
    group: "lifecycle",
    summary: "Let a Release or a step follow its source again",
    examples: {
      "Remove the pin of a Release": "convoy unpin web",
      "Remove the pins of several Releases": "convoy unpin -l env=prod",
      "End a rollback with the commit that fixes it": "convoy unpin releaseset/web --revision 4f2a9c1",
      "End the hotfix of a step": "convoy unpin releaseset/web --step prod",
    },
  },
} satisfies Record<string, CommandHelp>;

export function addPin(program: Command, io: CommandIo): void {
  const command = (name: keyof typeof HELP, description: string): Command =>
    addOverrideOption(
      addChangeOptions(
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
    "Pin a Release to a Render (a stored snapshot of its rendered manifests), so that it ignores new revisions of its source. " +
      "A pinned step of a ReleaseSet gets its revision immediately, without waiting for earlier steps, approval, checks or windows.",
  )
    .option(
      "--revision <revision>",
      "commit, version, image tag or Render name from convoy history; for a Release also applied (last fully applied Render), previous (the Render before applied) or latest (most recent rollout) (default: the applied revision)",
    )
    .option("--for <duration>", "duration after which the pin expires, such as 30m or 2h (default: no expiry)")
    .action(async (args: string[], options: PinOptions) => {
      if (options.revision === "") throw new UsageError("Cannot pin: the value of --revision is empty");
      const selection = parseSelection(args, options, RELEASES_OR_SETS);
      if (selectsSets(selection, options)) return await pinSets(selection, options, io);
      const expiresAt = parseExpiry("pin", options.for, io.clock.now());
      await updateReleases(selection, options, io, async (client, path) => {
        const target = await resolvePinTarget(client, path, options.revision ?? "applied");
        const body = { ...target, ...(options.reason ? { reason: options.reason } : {}), ...expiresAt };
        return await sendAction<Release>(client, { method: "PUT", path: `${path}/pin`, body }, options, io.printError);
      }, "pinned");
    });
  command(
    "unpin",
    "Remove the pin of a Release, or of a ReleaseSet's steps, so that new revisions are deployed again. " +
      "After a rollback, pass the revision that fixes the problem with --revision.",
  )
    .option(
      "--revision <revision>",
      "commit, version or ID of the revision that fixes the problem after a rollback. It and later revisions still need their approvals and checks; older revisions are discarded",
    )
    .action(async (args: string[], options: PinOptions) => {
      if (options.revision === "") throw new UsageError("Cannot unpin: the value of --revision is empty");
      const selection = parseSelection(args, options, RELEASES_OR_SETS);
      if (selectsSets(selection, options)) return await unpinSets(selection, options, io);
      await updateReleases(
        selection,
        options,
        io,
        (client, path) => unpinRelease(client, path, options, io),
        "unpinned",
      );
    });
  addMutate(program, io);
}

async function updateReleases(
  selection: Selection,
  options: Options,
  io: CommandIo,
  send: (client: KubeClient, path: string) => Promise<Release>,
  outcome: string,
): Promise<void> {
  const format = parseFormat(options.output, FORMATS);
  await withConnection(options, io.clock, (api) =>
    runTargetAction(api, selection, {
      format,
      io,
      async request({ namespace, name }) {
        const release = await send(api.client, releasePath(namespace, name));
        await previewReleaseReturn(api, release, io);
        if (options.dryRun && format === "name") await printRequestPreview(api, release, io);
        return release;
      },
      wait: !options.wait ? undefined : async (requested, context) => {
        const waiting = toWaitOptions(options, context, io);
        if (!requested.spec.pin) await waitForSetUpdate(api.client, requested, waiting);
        return await waitForRequest(api.client, requested, "pin", waiting);
      },
      describe: ({ spec: { pin }, status }, title) => {
        if (!options.dryRun) return `${title} is ${outcome}${options.wait ? " and rolled out" : ""}`;
        const revision = pin?.revision ?? status?.renders?.find((row) => row.renderRef === pin?.renderRef)?.revision;
        return `${title} would be ${outcome}${revision ? ` to ${revision}` : ""} (dry run)`;
      },
    }));
}
