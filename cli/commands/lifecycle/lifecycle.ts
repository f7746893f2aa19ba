/**
 * Implements `convoy restart`, `suspend`, `resume`, `rollback` and `retire` through the lifecycle subresource.
 * @module
 */
import type { Command } from "commander";
import { findRender } from "../../../apiserver/mod.ts";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { readReleaseState } from "../../../shared/api/state/mod.ts";
import { ignoreForbidden, type KubeClient, type ObjectKey } from "../../../shared/kube/client/mod.ts";
import { isFailedResult } from "../../../shared/api/history/mod.ts";
import { checkHealth, describeSettling, type Progress } from "../../../shared/relations/mod.ts";
import { selectRestarted } from "../../../shared/release/common/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { formatError } from "../../common/format_error.ts";
import { parseFormat, UsageError } from "../../common/output.ts";
import { previewReleaseReturn } from "../common/preview/rollback.ts";
import { resolvePinTarget } from "./pin_target.ts";
import { rollBackSets } from "./set_pin.ts";
import { addStepOption, RELEASES_OR_SETS, selectsSets, type StepOptions } from "../../set/selection.ts";
import { runTargetAction } from "../../common/target_action.ts";
import { addTargetArguments, parseSelection, type SelectOptions, type Target } from "../../common/targets.ts";
import { poll, ReleaseDeletedError, rereadRelease } from "../../wait/poll.ts";
import { createWaveReporter } from "../../wait/waves.ts";
import { addChangeOptions, type ChangeOptions, sendAction, toWaitOptions } from "../common/change.ts";
import { addOverrideOption } from "../common/freeze.ts";
import { readInventory } from "../common/preview/compare.ts";
import { printRequestPreview } from "../common/preview/preview_request.ts";
import { formatUninstallPlan, planUninstall } from "../common/preview/uninstall_plan.ts";
import { addConnectOptions, type CommandIo, releasePath } from "../common/shared.ts";

const ACTIONS = {
  Restart: "Restart a Release's workloads, one at a time",
  Suspend: "Scale a Release's workloads to zero and suspend its CronJobs. To stop only reconciling, use `convoy pause`",
  Resume: "Undo `convoy suspend` or `convoy retire`. To undo `convoy pause`, use `convoy unpause`",
  Rollback: "Roll a Release back to an earlier Render that has succeeded, and pin it until `convoy unpin`. " +
    "For a ReleaseSet, roll back one step or all of them. To end the rollback, push a commit that fixes the problem, and pass it to `convoy unpin --revision`. If the pin ends otherwise, revisions that still have the rolled-back change are held back",
  Retire: "Delete a Release's objects from its cluster, but keep the Release and its history",
} as const;

type Action = keyof typeof ACTIONS;

const HELP: Record<Action, CommandHelp> = {
  Restart: {
    group: "lifecycle",
    summary: "Restart workloads",
    examples: {
      "Restart a Release and wait for it": "convoy restart web --wait",
      "Restart one of its workloads": "convoy restart web --workload deployment/api",
      "Restart several Releases": 'convoy restart -l app=web --reason "new certificates"',
    },
  },
  Suspend: {
    group: "lifecycle",
    summary: "Scale workloads to zero",
    examples: {
      "Stop an application": "convoy suspend web",
      "Stop the staging applications without confirmation": "convoy suspend -l env=staging --yes",
    },
  },
  Resume: {
    group: "lifecycle",
    summary: "Undo suspend or retire",
    examples: {
      "Start an application again": "convoy resume web --wait",
    },
  },
  Rollback: {
    group: "lifecycle",
    summary: "Return to an earlier successful revision",
    examples: {
      "Review the changes and the hooks": "convoy rollback web --dry-run",
      "Roll back and wait for it": "convoy rollback web --wait",
      "Return to a commit that you name": "convoy rollback web --revision 4f2a9c1",
      "Roll back one step of a ReleaseSet": 'convoy rollback releaseset/web --step prod --reason "checkout errors"',
    },
  },
  Retire: {
    group: "lifecycle",
    summary: "Uninstall, but keep the Release's history",
    examples: {
      "Delete a Release's objects from its cluster": "convoy retire web --wait",
    },
  },
};

/** What the actions that ask for confirmation will do. */
const CONSEQUENCES: Partial<Record<Action, string[]>> = {
  Suspend: [
    "Their workloads will be scaled to zero and their CronJobs suspended.",
    'The applications will be down until "convoy resume".',
    'To stop only reconciling and leave them running, use "convoy pause" instead.',
  ],
  Retire: [
    "Their objects will be deleted from the cluster, with any data in them.",
    "Protected objects, such as bound volume claims, remain. Delete hooks will run.",
    '"convoy resume" creates the objects again, but cannot restore deleted data.',
  ],
};
const MAX_LISTED = 20;

/** Continues `release "web" would` in the output of a dry run. */
const DRY_RUN_OUTCOMES: Record<Exclude<Action, "Rollback">, string> = {
  Restart: "be restarted",
  Suspend: "be suspended",
  Resume: "be resumed",
  Retire: "be retired",
};

interface Options extends ChangeOptions, SelectOptions, StepOptions {
  for?: string;
  revision?: string;
  output: string;
  workload?: string;
  yes?: boolean;
}

export function addLifecycle(program: Command, io: CommandIo): void {
  for (const action of Object.keys(ACTIONS) as Action[]) {
    const command = addTargetArguments(
      addConnectOptions(addCommand(program, action.toLowerCase(), HELP[action])),
      listKinds(action),
    )
      .description(`${ACTIONS[action]}.`)
      .option("-o, --output <format>", "output format: name|json|yaml", "name")
      .action((args: string[], options: Options) => runAction(action, args, options, io));
    addChangeOptions(command, { wait: "wait for the action to finish; exit with code 1 and the cause if it fails" });
    addOverrideOption(command);
    if (CONSEQUENCES[action]) command.option("-y, --yes", "do not ask for confirmation on a terminal");
    if (action === "Restart") {
      command.option(
        "--workload <name>",
        "the only workload to restart, as NAME, KIND/NAME or KIND/NAMESPACE/NAME",
        parseWorkload,
      );
    }
    if (action !== "Rollback") continue;
    addStepOption(command, "to roll back")
      .option(
        "--revision <revision>",
        "commit, version, image tag or Render name of an earlier successful rollout in convoy history (default: the last successful rollout before the current one)",
      )
      .option("--for <duration>", "duration after which a ReleaseSet's pin expires, such as 2h (default: no expiry)");
  }
}

/** @throws UsageError if the flag is repeated, because only the last workload would be restarted */
function parseWorkload(name: string, previous: string | undefined): string {
  if (previous !== undefined) {
    throw new UsageError("Cannot repeat --workload: run the command with --wait for each workload");
  }
  return name;
}

function describeOutcome(action: Action, release: Release): string {
  const { pin, lifecycle } = release.spec;
  if (action === "Rollback") return `return to ${findRender(release, pin!.renderRef!).revision}`;
  return lifecycle?.workload ? `restart ${lifecycle.workload}` : DRY_RUN_OUTCOMES[action];
}

function listKinds(action: Action): typeof RELEASES_OR_SETS {
  return action === "Rollback" ? RELEASES_OR_SETS : [RELEASES];
}

async function runAction(action: Action, args: string[], options: Options, io: CommandIo): Promise<void> {
  const format = parseFormat(options.output, ["name", "json", "yaml"]);
  const selection = parseSelection(args, options, listKinds(action));
  if (options.revision === "") throw new UsageError("Cannot roll back: the value of --revision is empty");
  if (selectsSets(selection, options)) return await rollBackSets(selection, options, io);
  if (options.for !== undefined) {
    throw new UsageError('Cannot use --for to roll back a Release: use "convoy pin --revision previous --for"');
  }
  await withConnection(options, io.clock, (api) =>
    runTargetAction<Release>(api, selection, {
      format,
      io,
      confirm: async (targets) =>
        options.yes || options.dryRun ? undefined : await confirmAction(api.client, action, targets, io),
      async request({ namespace, name }) {
        const path = releasePath(namespace, name);
        const { workload, revision } = options;
        if (action === "Restart" && (workload !== undefined || options.dryRun)) {
          await ignoreForbidden(requireWorkload(api.client, { namespace, name }, workload));
        }
        const reason = options.reason || undefined;
        const target = revision && await resolvePinTarget(api.client, path, revision);
        const request = target
          ? { method: "PUT", path: `${path}/pin`, body: { ...target, rollback: true, reason } } as const
          : { method: "POST", path: `${path}/lifecycle`, body: { action, workload, reason } } as const;
        const requested = await sendAction<Release>(api.client, request, options, io.printError);
        // Users of other tools type suspend to pause, and a script gets no confirmation prompt.
        if (action === "Suspend" && !options.dryRun && (options.yes || !io.confirm)) {
          io.printError(
            `warning: this stops the workloads of "${name}" until "convoy resume ${name}". ` +
              `To stop only reconciling and leave them running, use "convoy pause ${name}"`,
          );
        }
        if (action === "Rollback") await previewReleaseReturn(api, requested, io);
        if (options.dryRun && format === "name") {
          if (action === "Retire") io.print(formatUninstallPlan(await planUninstall(api, requested)));
          else if (action !== "Restart" || requested.preview?.rollouts.some(({ from, to }) => from !== to)) {
            await printRequestPreview(api, requested, io);
          }
        }
        return requested;
      },
      wait: !options.wait ? undefined : (requested, context) => {
        const reportWaves = createWaveReporter(context.report);
        let current = requested;
        return poll(async (signal) => {
          const previous = current;
          current = await rereadRelease(api.client, requested, signal);
          reportWaves(current);
          return evaluateAction(requested, current, previous);
        }, {
          ...toWaitOptions(options, context, io),
          timeoutMessage: `${action} of release "${requested.metadata.name}" did not finish`,
        }).catch((error) => {
          const stored = !(error instanceof ReleaseDeletedError) && describeStoredRequest(requested, current);
          throw stored ? new Error(`${formatError(error)}. ${stored}`, { cause: error }) : error;
        });
      },
      describe: (release, title) =>
        options.dryRun
          ? `${title} would ${describeOutcome(action, release)} (dry run)`
          : `${title}: ${options.wait ? getLifecycleCondition(release)!.message : `${action} was requested`}`,
    }));
}

/**
 * Throws if the Release's inventory has no matching workload to restart, so that a mistyped name fails even without
 * `--wait`. For users who may not read the inventory, only the controller checks the name.
 */
async function requireWorkload(client: KubeClient, key: ObjectKey, workload: string | undefined): Promise<void> {
  const entries = managedEntries(await readInventory(client, await client.get<Release>(RELEASES, key)));
  const selected = selectRestarted(entries.filter(({ stale }) => !stale), workload);
  if ("failed" in selected) throw new Error(`Cannot restart release "${key.name}": ${selected.failed}`);
}

/** Describes a disruptive action on a terminal and asks for confirmation. @throws Error if the user declines */
async function confirmAction(client: KubeClient, action: Action, targets: Target[], io: CommandIo): Promise<void> {
  const consequences = CONSEQUENCES[action];
  if (!consequences || !io.confirm) return;
  const lines = await Promise.all(
    targets.slice(0, MAX_LISTED).map(async (target) => {
      // A user may be allowed to run the action without being allowed to read the Release.
      const release = await ignoreForbidden(client.get<Release>(RELEASES, target));
      return `  ${target.namespace}/${target.name}${release ? ` on cluster ${release.spec.cluster.name}` : ""}`;
    }),
  );
  if (targets.length > MAX_LISTED) lines.push(`  and ${targets.length - MAX_LISTED} more`);
  io.printError(["Selected Releases:", ...lines, ...consequences].join("\n"));
  if (!await io.confirm(`${action} ${targets.length === 1 ? "this Release" : `${targets.length} Releases`}?`)) {
    throw new Error(`${action} was canceled, and nothing was changed`);
  }
}

/** Explains what an action that has failed or timed out leaves in the spec, where it can take effect later. */
function describeStoredRequest({ spec }: Release, current: Release): string | undefined {
  const { name } = current.metadata;
  const { action } = spec.lifecycle!;
  const pinned = spec.pin?.renderRef;
  if (action === "Rollback" && current.spec.pin?.renderRef === pinned) {
    const revision = current.status?.renders?.find((row) => row.renderRef === pinned)?.revision ?? pinned;
    const when = current.spec.desiredState === "Retired" ? `, so "convoy resume ${name}" installs that revision` : "";
    return `The pin to ${revision} is stored${when}. To remove the pin, run "convoy unpin ${name}"`;
  }
  if ((action === "Suspend" || action === "Retire") && current.spec.desiredState === spec.desiredState) {
    return `spec.desiredState: ${spec.desiredState} is stored and still applies. To undo it, run "convoy resume ${name}"`;
  }
  return undefined;
}

const getLifecycleCondition = (release: Release) =>
  release.status?.conditions?.find((c) => c.type === "LifecycleSucceeded");

/** Evaluates the action recorded in `requested` against the Release's current state. */
function evaluateAction(requested: Release, current: Release, previous: Release): Progress<Release> {
  const { name } = requested.metadata;
  const { id, action } = requested.spec.lifecycle!;
  const title = `${action} of release "${name}"`;
  if (current.spec.lifecycle?.id !== id) return { failed: `${title} was replaced by another action` };
  // LifecycleSucceeded would report on the new spec, not on the requested state.
  if (action === "Rollback" && current.spec.pin?.renderRef !== requested.spec.pin?.renderRef) {
    return { failed: `${title} was canceled: spec.pin has changed` };
  }
  if (current.spec.desiredState !== requested.spec.desiredState) {
    return { failed: `${title} was canceled: spec.desiredState has changed` };
  }
  const condition = current.status?.lifecycle?.id === id ? getLifecycleCondition(current) : undefined;
  if (condition?.status === "True") {
    if (action === "Suspend" || action === "Retire") return { done: current };
    const { result, message, isSettling } = current.status?.history?.at(-1) ?? {};
    if (previous !== requested && previous.status?.history?.at(-1)?.isSettling && isFailedResult(result)) {
      return { failed: `${title} failed: ${message}` };
    }
    // Pods that had crashed are healthy only after they have stayed up, so this waits until the timeout.
    const pending = checkHealth(current)?.pending ?? current.status?.lifecycle?.settling ??
      (isSettling && describeSettling(current));
    return pending ? { pending } : { done: current };
  }
  if (condition?.status === "False") return { failed: `release "${name}": ${condition.message}` };
  const pending = condition?.message ?? "the controller has not started the action";
  const { reason, message } = readReleaseState(current).conditions.Applied.current ?? {};
  const isHeld = reason === "Suspended" || (reason === "Retired" && action !== "Retire");
  return isHeld ? { pending, failsIfLasting: `${title} cannot run: ${reason}: ${message}` } : { pending };
}
