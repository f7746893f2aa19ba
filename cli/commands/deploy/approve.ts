/** Implements `convoy approve`. @module */
import type { Command } from "commander";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import {
  type CommitRange,
  countWaitingContents,
  describeRevision,
  describeStep,
  findApproval,
  findSkip,
  formatShortHeadline,
  formatStepFlags,
  getRevision,
  isNewerRevision,
  listSteps,
  mayInclude,
  selectApproval,
  type StepRevision,
  suggestSetCommands,
} from "../../../shared/api/state/mod.ts";
import {
  describeUnshownRevision,
  omitListedCommits,
  reportApproval,
  selectApproved,
  type SetDiffOptions,
} from "../../../shared/api/preview/mod.ts";
import { formatSet } from "../../../shared/relations/mod.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { formatError } from "../../common/format_error.ts";
import { formatRows, UsageError } from "../../common/output.ts";
import { fetchCommitRange, toCommitRows } from "../../explain/commits.ts";
import { setPath } from "../../set/client.ts";
import { runSetRequest, type SetOptions, type SetRequestContext, type SetRequestResult } from "../common/set_run.ts";
import { followCarrier } from "../../set/carried_commit.ts";
import { addStepOption, findOnlyRevision, unknownRevision } from "../../set/selection.ts";
import { waitForUnmatchedDeletion } from "../../set/unmatched.ts";
import { waitForSet } from "../../set/wait.ts";
import { addTargetArguments, parseSelection, type SelectOptions } from "../../common/targets.ts";
import { addChangeOptions, sendAction } from "../common/change.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";
import { awaitSetPreviews, createDiffReader } from "../common/preview/await_previews.ts";
import { formatPlanText } from "../../../shared/api/plan/mod.ts";

interface ApproveOptions extends SetOptions, SelectOptions {
  revision?: string;
  skip?: boolean;
  waive?: string;
  deletion?: boolean;
}

/** The summary of the changes needs a request for each Release. For more, it is shown only by `--dry-run`. */
const MAX_SUMMARIZED_RELEASES = 50;
/** A pipeline approves as soon as the earlier step has passed, which is when the previews start to render. */
const PREVIEW_WAIT_MS = 5_000;

const HELP: CommandHelp = {
  group: "deploy",
  summary: "Approve a ReleaseSet's next step",
  examples: {
    "Approve the step that is waiting": "convoy approve web",
    "Approve the commit that you have reviewed": "convoy approve web --step prod --revision 4f2a9c1 --wait",
    "Approve all steps up to the third": 'convoy approve releaseset/web --step 3 --reason "canary is fine"',
    "Continue without a check": 'convoy approve web --waive errors --reason "Prometheus is down"',
  },
};

export function addApprove(program: Command, io: CommandIo): void {
  const command = addTargetArguments(addConnectOptions(addCommand(program, "approve", HELP)), [RELEASE_SETS]);
  addChangeOptions(command, {
    wait: "wait until the revision has passed the step, or the Releases are deleted; exit with code 1 if that fails",
    dryRun: "show what would be approved, with its commits, versions, consequences and diffs, without approving it",
  });
  addStepOption(command, "to approve, together with the steps before it", "the step that is waiting")
    .description("Approve one revision for a step of a ReleaseSet, skip a step, waive a check, or approve deletions.")
    .option(
      "--revision <revision>",
      "commit, version or revision ID to approve (default: the waiting revision; if several are waiting, the command asks on a terminal)",
    )
    .option("--skip", "let the revision continue to later steps although it has not passed this step; needs --reason")
    .option("--waive <check>", "name of a check that the revision does not have to pass; needs --reason")
    .option(
      "--deletion",
      "approve deleting the Releases whose cluster or item the ReleaseSet no longer selects, including their objects and data (DeletionBlocked)",
    )
    .option("-o, --output <format>", "output format: name|json|yaml", "name")
    .action(async (args: string[], options: ApproveOptions) => {
      checkOptions(options);
      const selection = parseSelection(args, options, [RELEASE_SETS]);
      const request = options.deletion ? approveDeletion : approveStep;
      await runSetRequest(selection, options, io, (set, context) => request(set, options, context, io));
    });
}

/** @throws UsageError */
function checkOptions({ step, revision, skip, waive, deletion, reason, selector }: ApproveOptions): void {
  if (step !== undefined && /^[-+\d.]*$/.test(step) && !/^[1-9]\d?$/.test(step)) {
    throw new UsageError(`Cannot approve "${step}": --step takes a step number from 1 to 99, or the name of a step`);
  }
  if (revision === "" || waive === "") {
    throw new UsageError("Cannot approve: the value of --revision or --waive is empty");
  }
  if (skip && waive) throw new UsageError("Cannot use --skip together with --waive: pass only one of them");
  if (deletion && (revision || skip || waive)) {
    throw new UsageError("Cannot use --deletion together with --revision, --skip or --waive");
  }
  if (deletion && selector !== undefined) {
    throw new UsageError("Cannot use --deletion with --selector: it deletes data, so name each ReleaseSet");
  }
  if ((skip || waive) && !reason?.trim()) {
    throw new UsageError(`Cannot ${skip ? "skip a step" : "waive a check"} without a reason: pass --reason`);
  }
}

function post(
  { metadata }: ReleaseSet,
  body: object,
  { client, report }: SetRequestContext,
  dryRun: boolean | undefined,
): Promise<ReleaseSet> {
  return sendAction(client, { method: "POST", path: `${setPath(metadata)}/approve`, body }, { dryRun }, report);
}

async function approveDeletion(
  before: ReleaseSet,
  { reason, dryRun }: ApproveOptions,
  context: SetRequestContext,
): Promise<SetRequestResult> {
  const set = await post(before, { deletion: "confirm", reason: reason || undefined }, context, dryRun);
  const { releases, count } = set.status!.unmatched!;
  const names = formatNames(releases, Infinity, count);
  return {
    set,
    wait: async (wait) => ({
      set: await waitForUnmatchedDeletion(context.client, set, wait),
      summary: `deleted Releases: ${names}`,
    }),
    describe(title, waited) {
      const outcome = `deletions of ${title} approved by ${set.spec.approvals?.deletion?.by}`;
      return dryRun ? `${outcome} (dry run)` : waited ? `${outcome}\n${waited}` : outcome;
    },
  };
}

/** Returns the sentences that say what a set does instead of waiting for an approval, and how to wait for that. */
function explainEarly(set: ReleaseSet, options: ApproveOptions, context: SetRequestContext): string {
  const wait = suggestSetCommands(set, context.api.clock.now()).find((one) => one.command.startsWith("convoy wait"));
  const flag = formatNamespaceFlag(set, options, context);
  return `. ${formatShortHeadline(set)}${wait ? `. To ${wait.purpose}, run "${wait.command}${flag}"` : ""}`;
}

function formatNamespaceFlag({ metadata }: ReleaseSet, options: ApproveOptions, { api }: SetRequestContext): string {
  return options.namespace || metadata.namespace !== api.namespace ? ` -n ${metadata.namespace}` : "";
}

async function approveStep(
  before: ReleaseSet,
  options: ApproveOptions,
  context: SetRequestContext,
  io: CommandIo,
): Promise<SetRequestResult> {
  const { skip, waive, dryRun = false } = options;
  const isApproval = !skip && !waive;
  const named = options.revision && await findOnlyRevision(context.client, before, options.revision);
  const isUnknown = options.revision && !named;
  const target = selectApproval(before, { step: options.step, revision: named, skip, waive }, context.api.clock.now());
  const commit = isApproval && !getRevision(before, options.revision) ? options.revision : undefined;
  const carried = commit && (isUnknown || typeof target === "string") &&
    await followCarrier(before, commit, options, context);
  if (carried) return carried;
  if (isUnknown) throw unknownRevision(before, options.revision!);
  if (typeof target === "string") {
    const isEarly = isApproval && !options.step &&
      listSteps(before).every(({ state }) => state !== "WaitingForApproval");
    throw new Error(`The ${formatSet(before)} ${target}${isEarly ? explainEarly(before, options, context) : ""}`);
  }
  const running = listSteps(before)[target.step - 1]?.revision;
  const waiting = isApproval && !named && !dryRun ? countWaitingContents(before, target.step) : 0;
  const confirm = waiting > 1 ? io.confirm : undefined;
  if (waiting > 1 && !confirm) {
    const command = `convoy approve ${before.metadata.name}${formatStepFlags(before, target.step, target.revision)}`;
    throw new Error(
      `Cannot approve the ${formatSet(before)} without --revision: ${waiting} revisions wait for ` +
        `${describeStep(before, target.step)}. To approve the newest, ${describeRevision(before, target.revision)}, ` +
        `run "${command}${formatNamespaceFlag(before, options, context)}"`,
    );
  }
  const range = await fetchCommitRange(context.client, before, running, target.revision, context.report);
  // The previews end when the step starts.
  const changes = isApproval
    ? await describeChanges(before, target, dryRun || confirm !== undefined, range, context)
    : [];
  const warnings = new Set<string>();
  const show = (set: ReleaseSet): void => {
    const text = [listDetails(set, target, isApproval, toCommitRows(range)), ...changes].join("\n");
    for (const line of text.split("\n")) context.report(line);
    for (const warning of warnings) context.report(warning);
    if (waiting > 1) {
      context.report(
        `warning: ${waiting} revisions have arrived for this step. This approves the one above; --revision selects another`,
      );
    }
  };
  // The request names the revision, so that it cannot approve a newer one that arrives in the meantime.
  const body = { ...target, skip, waive, reason: options.reason || undefined };
  const collect = { ...context, report: (text: string) => void warnings.add(text) };
  if (confirm) {
    await post(before, body, collect, true);
    show(before);
    if (!await confirm(`Approve revision ${target.revision}?`)) {
      throw new Error("The approval was canceled, and nothing was changed");
    }
  }
  const set = await post(before, body, collect, dryRun);
  const { step, revision } = target;
  if (!confirm) show(set);
  if (named && named !== revision) {
    context.report(`Revision ${revision} has replaced ${named}, and gives this step the same content`);
  }
  const { by } = (isApproval ? findApproval(set.spec, step, revision) : findSkip(set.spec, step, revision, waive)) ??
    {};
  const subject = `${waive ? `check ${waive} of ` : ""}step ${step} of revision ${revision}`;
  const outcome = `${subject} ${skip ? "skipped" : waive ? "waived" : "approved"} by ${by}${
    dryRun ? " (dry run)" : ""
  }`;
  const timeoutNote = `The ${skip ? "skip" : waive ? "waiver" : "approval"} is stored and still applies`;
  return {
    set,
    wait: (wait) => waitForSet(context.client, set, { ...wait, step, revision, commit, timeoutNote }),
    describe: (title, waited) => `${title}: ${outcome}${waited ? `\n${title} ${waited}` : ""}`,
  };
}

/** Reports the changes as a plan does. An approval does not depend on that, so a failure is a warning. */
async function describeChanges(
  set: ReleaseSet,
  { step, revision }: StepRevision,
  isRequested: boolean,
  range: CommitRange | undefined,
  { api }: SetRequestContext,
): Promise<string[]> {
  const unshown = describeUnshownRevision(set, { step, revision });
  if (unshown) return [`warning: ${unshown}`];
  const { total = 0 } = set.status?.releases ?? set.status?.clusters ?? {};
  if (!isRequested && total > MAX_SUMMARIZED_RELEASES) return [];
  try {
    const target = { step, revision };
    const select = (current: ReleaseSet): SetDiffOptions => selectApproved(current, target);
    const current = await awaitSetPreviews(api, set.metadata, select, isRequested ? undefined : PREVIEW_WAIT_MS);
    const report = await reportApproval(current.set, current.releases, createDiffReader(api, set.metadata), target);
    return ["", formatPlanText(range ? omitListedCommits(report, range) : report, { withDiffs: isRequested }), ""];
  } catch (error) {
    return [`warning: the changes are not shown: ${formatError(error)}`];
  }
}

/**
 * Formats the table that describes an approval or a skip. It shows the step, its clusters, the new revision and the
 * replaced revision. It also lists the earlier commits or revisions that the new revision includes.
 */
function listDetails(
  set: ReleaseSet,
  { step, revision }: StepRevision,
  isApproval: boolean,
  commits: string[][],
): string {
  const { revision: current, clusterNames = [], ownClusters = 0 } = listSteps(set)[step - 1] ?? {};
  const included = (set.status?.revisions ?? []).filter((other) =>
    current !== undefined && isNewerRevision(set, revision, other.revision) &&
    isNewerRevision(set, other.revision, current) && mayInclude(getRevision(set, revision)!, other)
  );
  const earlier = (set.spec.approvals?.steps ?? []).filter((entry) =>
    isApproval && entry.revision === revision && entry.step < step &&
    entry.step > (getRevision(set, revision)?.passedSteps ?? 0)
  );
  return formatRows([
    ["Step:", [...earlier.map((entry) => entry.step), step].map((number) => describeStep(set, number)).join(", ")],
    ["Revision:", describeRevision(set, revision)],
    ...commits.length > 0 ? commits : included.map((other) => ["Includes:", describeRevision(set, other.revision)]),
    ...current && current !== revision
      ? [[
        "Replaces:",
        describeRevision(set, current, step),
      ]]
      : [],
    ...clusterNames.length > 0 ? [["Clusters:", formatNames(clusterNames, Infinity, ownClusters)]] : [],
  ]);
}
