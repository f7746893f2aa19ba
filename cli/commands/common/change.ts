/** The flags `--wait`, `--timeout`, `--dry-run` and `--reason` of the commands that change what is deployed. @module */
import { type Command, InvalidArgumentError, Option } from "commander";
import { CHANGE_REASON } from "../../../shared/api/history/mod.ts";
import { NOTE, PREVIEW, type Previewed } from "../../../shared/api/preview/mod.ts";
import { OVERRIDE_FREEZE } from "../../../shared/api/state/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import type { ConnectOptions } from "../../common/connect.ts";
import { UsageError } from "../../common/output.ts";
import type { WaitContext } from "../../common/target_action.ts";
import type { Target } from "../../common/targets.ts";
import { parseTimeout, type WaitOptions } from "../../wait/poll.ts";
import type { CommandIo } from "./shared.ts";

export interface ChangeOptions extends ConnectOptions {
  wait?: boolean;
  timeout: string;
  dryRun?: boolean;
  reason?: string;
  /** The reason for overriding a freeze. */
  overrideFreeze?: string;
}

/** Help texts that replace the default ones. A deletion has `reason: false`, because it leaves no history. */
interface ChangeHelp {
  wait?: string;
  dryRun?: string;
  reason?: string | false;
}

/** Adds the flags, and validates them before the command's action runs. */
export function addChangeOptions(command: Command, help: ChangeHelp = {}): Command {
  command
    .option("--wait", help.wait ?? "wait for the rollout; exit with code 1 and the cause if it fails")
    .option("--timeout <seconds>", "time limit of --wait, in seconds or as a duration such as 10m", "300")
    .option("--dry-run", help.dryRun ?? "check the request and print its effect without changing anything");
  if (help.reason !== false) addReasonOption(command, help.reason);
  return command.hook("preAction", () => {
    const { wait, dryRun, timeout } = command.opts<ChangeOptions>();
    parseTimeout(timeout);
    if (dryRun && wait && command.getOptionValueSource("wait") === "cli") {
      throw new UsageError("Cannot use --wait together with --dry-run");
    }
  });
}

export function addReasonOption(command: Command, help = "reason to record in the history"): Command {
  return command.addOption(new Option("--reason <text>", help).argParser((reason) => {
    // A forgotten reason would otherwise take the next flag, such as --dry-run, as its value.
    if (/^--[a-z][-a-z]*(=|$)/.test(reason)) throw new InvalidArgumentError("It takes a reason, not a flag.");
    return reason;
  }));
}

export interface DeletionOptions extends ChangeOptions {
  yes?: boolean;
}

export function addDeletionOptions(command: Command, help: Pick<ChangeHelp, "wait">): Command {
  return addChangeOptions(command, { ...help, reason: false })
    .option("-y, --yes", "do not ask for confirmation; required without a terminal");
}

/** Prints the plan of a deletion, and returns if the user has agreed or nothing is deleted. @throws UsageError, Error */
export async function confirmDeletion(
  plan: string,
  question: string,
  { yes, dryRun }: DeletionOptions,
  io: CommandIo,
): Promise<void> {
  if (dryRun) return io.print(plan);
  io.printError(plan);
  if (yes) return;
  if (!io.confirm) {
    throw new UsageError("Cannot ask for confirmation without a terminal, so nothing was deleted: pass --yes");
  }
  if (!await io.confirm(question)) throw new Error("The deletion was canceled, and nothing was changed");
}

interface ActionRequest {
  method: "POST" | "PUT" | "PATCH" | "DELETE";
  contentType?: string;
  path: string;
  query?: Record<string, string | undefined>;
  body?: object | undefined;
}

interface SendOptions {
  dryRun?: boolean | undefined;
  overrideFreeze?: string | undefined;
  /**
   * The value of `--output`. If it is `name`, the CLI describes the result of a dry run instead of printing the object.
   * To write that description, the CLI asks the server for the predicted changes (`preview`).
   */
  output?: string;
}

/**
 * Sends a request to a subresource that performs an action, such as `pin`. The flags `--dry-run` and
 * `--override-freeze` become query parameters of the request.
 * @param report receives the server's notes and warnings about what the action will do
 */
export function sendAction<T>(
  client: KubeClient,
  { method, path, query, body, ...rest }: ActionRequest,
  { dryRun, overrideFreeze, output }: SendOptions,
  report?: (text: string) => void,
): Promise<Previewed<T>> {
  const parameters = Object.entries({
    ...query,
    ...dryRun && { dryRun: "All", [PREVIEW]: output === "name" ? "true" : undefined },
    [OVERRIDE_FREEZE]: overrideFreeze,
  }).filter((entry): entry is [string, string] => entry[1] !== undefined);
  return client.raw<Previewed<T>>({
    method,
    path: parameters.length > 0 ? `${path}?${new URLSearchParams(parameters)}` : path,
    body,
    ...rest,
    onWarning: (text) => report?.(text.startsWith(NOTE) ? text : `warning: ${text}`),
  });
}

/**
 * Pauses or unpauses an object by patching `spec.suspend`. It honors `--dry-run`, and stores `--reason` as an
 * annotation.
 */
export function sendPause<T>(
  client: KubeClient,
  { resource: { group, version, plural }, namespace, name }: Target,
  suspend: boolean,
  options: SendOptions & Pick<ChangeOptions, "reason">,
  report: (text: string) => void,
): Promise<Previewed<T>> {
  const { reason } = options;
  return sendAction<T>(
    client,
    {
      method: "PATCH",
      path: `/apis/${group}/${version}/namespaces/${encodeURIComponent(namespace)}/${plural}/${
        encodeURIComponent(name)
      }`,
      contentType: "application/merge-patch+json",
      body: { ...reason && { metadata: { annotations: { [CHANGE_REASON]: reason } } }, spec: { suspend } },
    },
    options,
    report,
  );
}

/** Sends a merge patch, with the flags `--dry-run` and `--reason`. */
export function sendPatch<T extends KubeObject>(
  client: KubeClient,
  target: Target,
  { spec, annotations, uid }: { spec?: object; annotations?: Record<string, string>; uid?: string | undefined },
  { dryRun = false, reason }: Pick<ChangeOptions, "dryRun" | "reason">,
): Promise<T> {
  const all = { ...annotations, ...reason && { [CHANGE_REASON]: reason } };
  const metadata = { ...uid && { uid }, ...Object.keys(all).length > 0 && { annotations: all } };
  return client.patch<T>(target.resource, target, { type: "merge", body: { metadata, ...spec && { spec } } }, {
    dryRun,
  });
}

/** Returns the options of a wait. Each new cause of waiting is printed only on a terminal. */
export function toWaitOptions(
  options: Pick<ChangeOptions, "timeout">,
  context: WaitContext,
  io: CommandIo,
): WaitOptions {
  return {
    ...context,
    timeoutMs: parseTimeout(options.timeout),
    onProgress: io.confirm && ((message) => context.report(`waiting: ${message}`)),
  };
}
