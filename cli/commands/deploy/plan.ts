/** Implements `convoy plan`. @module */
import { type Command, Option } from "commander";
import { GIT_REPOSITORIES, PLAN_UNFINISHED, PLANS } from "../../../shared/api/mod.ts";
import {
  formatPlanMarkdown,
  formatPlanText,
  type PlanResult,
  readPlanVerdict,
  type ServedPlanReport,
  VERDICT_SIGNALS,
} from "../../../shared/api/plan/mod.ts";
import { importLazily } from "../../../shared/base/runtime/mod.ts";
import { type ApiConnection, withConnection } from "../../common/connect.ts";
import { collect, formatFlag } from "../../common/flags.ts";
import { formatError } from "../../common/format_error.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { ExitCodeError, serialize, UsageError } from "../../common/output.ts";
import { completeNames, parseName } from "../../common/targets.ts";
import type { LocalFlags } from "../../local_plan/run_local.ts";
import { type ChangeOptions, createPlan } from "../../plan/create_plan.ts";
import { parseTimeout, poll, type PollOptions } from "../../wait/poll.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";
import { startTimeout } from "../../common/timeout.ts";
import { collectionPath, StatusError, TransportError } from "../../../shared/kube/client/mod.ts";

const FORMATS = ["text", "markdown", "json", "yaml"] as const;
const EXIT_CODES: Record<PlanResult, 0 | 1 | 2> = { Unchanged: 0, Changed: 1, Failing: 2, Incomplete: 2 };
const KINDS = [GIT_REPOSITORIES, PLANS];
const CHANGE_FLAGS = ["ref", "folder", "sourceNamespace"] as const;
const LOCAL_FLAGS = [
  "base",
  "entry",
  "with",
  "allowHost",
  "outputDir",
  "plugin",
  "kubeVersion",
  "apiVersions",
] as const;
const SERVER_FLAGS = ["ref", "sourceNamespace", "kubeconfig", "context", "namespace"] as const;
/** GitHub's limit for a comment, without the final line break. */
const MAX_MARKDOWN_LENGTH = 65_535;

interface PlanOptions extends ChangeOptions, LocalFlags {
  local?: boolean;
  output: typeof FORMATS[number];
  summary?: boolean;
  check?: boolean;
  full?: boolean;
  timeout: string;
}

const HELP: CommandHelp = {
  group: "deploy",
  summary: "Show what a Git change would do to every cluster",
  examples: {
    "Plan the current checkout, with its uncommitted changes": "convoy plan",
    "Plan a clone of an Argo CD or Flux repository, without a server or cluster": "convoy plan --local",
    "Plan a pushed branch of the GitRepository apps": "convoy plan apps --ref upgrade-db",
    "Fail a CI job only if the change would fail": "convoy plan --check",
    "Write a comment for a pull request": "convoy plan apps --ref refs/pull/42/head -o markdown",
    "Print an earlier plan without its diffs": "convoy plan plan/apps-x7k2p --summary",
  },
};

/** A running plan role acknowledges a Plan immediately. This allows for a change of the leader. */
const START_TIMEOUT_MS = 30_000;
const NOT_STARTED =
  'no plan role has picked it up. Run "convoy check" to see whether the controller manager is running with the role "plan"';

export function addPlan(program: Command, io: CommandIo): void {
  addConnectOptions(completeNames(addCommand(program, "plan", HELP), KINDS))
    .description(
      "Show what merging a change into a GitRepository's branch would do to every cluster. " +
        "The server renders the affected Releases and sends dry runs to their clusters. It deploys nothing. " +
        "With --local, this command renders the applications of an Argo CD or Flux repository itself, without dry runs. " +
        "The commit, rejections, chart and image versions, deletions, restarts and hooks come first, followed by the diffs. " +
        "The command exits with 0 if nothing changes, 1 if something does, " +
        "and 2 if the change is rejected, the plan is incomplete or the command fails.",
    )
    .argument(
      "[repository]",
      "name of a GitRepository, or plan/NAME to print an existing Plan " +
        "(default: the only GitRepository, or the one that matches a remote of the checkout)",
    )
    .addOption(
      new Option("--ref <ref>", "pushed change: a branch, a tag, a ref such as refs/pull/42/head, or a full commit SHA")
        .conflicts("folder"),
    )
    .option(
      "-f, --folder <dir>",
      "any folder of the checkout to plan, with all its unpushed and uncommitted changes (default: the current folder)",
    )
    .option("--source-namespace <name>", "namespace of a GitRepository that a Grant shares (default: the same as -n)")
    .option("--local", "plan the checkout of an Argo CD or Flux repository without a server, a cluster or dry runs")
    .option(
      "--base <ref>",
      "with --local, the branch or commit to compare with (default: the merge base with the remote's default branch)",
    )
    .option(
      "--entry <path>",
      "with --local, the folder, file or name of an entry point to plan, such as a root Argo CD Application or the folder that Flux syncs (repeatable; default: all)",
      collect,
    )
    .option(
      "--with <file>",
      "with --local, a file of manifests that are not in Git, such as top-level Applications or Kustomizations, Argo CD's cluster Secrets and settings, or other ConfigMaps and Secrets (repeatable)",
      collect,
    )
    .option(
      "--allow-host <host>",
      "with --local, a host to trust. Otherwise, an address that the change adds gets no credentials and must be a public HTTPS server (repeatable)",
      collect,
    )
    .option("--output-dir <dir>", "with --local, a folder for the rendered manifests of the affected applications")
    .option(
      "--plugin <name=tool>",
      "with --local, an Argo CD config management plugin to replace with the built-in Kustomize or Helm, as NAME=Kustomize or NAME=Helm (repeatable)",
      collect,
    )
    .option("--kube-version <version>", "with --local, the value of .Capabilities.KubeVersion in charts")
    .option(
      "--api-versions <versions>",
      "with --local, comma-separated additions to .Capabilities.APIVersions in charts (repeatable)",
      collect,
    )
    .option(
      "--exclude <name>",
      "broken application (one that cannot be fetched or rendered) to exclude from the check, as NAME or NAMESPACE/NAME (repeatable)",
      collect,
    )
    .addOption(new Option("-o, --output <format>", "output format").choices(FORMATS).default("text"))
    .option("--summary", "list the changed objects instead of their diffs, in text and Markdown")
    .addOption(
      new Option(
        "--full",
        "also print what is omitted by default: repeated changes, version labels, and diffs beyond 256 KiB",
      ).conflicts("summary"),
    )
    .option(
      "--check",
      "exit with 0 if the plan finds no failure, 1 if the change would fail, and 2 if it could not be checked now",
    )
    .option("--timeout <seconds>", "time limit, in seconds or as a duration such as 10m", "300")
    .action(async (argument: string | undefined, options: PlanOptions) => {
      // Exit code 1 is a statement about the change, so no failure of the command may have it.
      const report = await (options.local ? planLocally : planOnServer)(argument, options, io).catch((error) => {
        throw new ExitCodeError(2, error);
      });
      io.print(formatReport(report, options));
      const code = options.check ? VERDICT_SIGNALS[readPlanVerdict(report)].exitCode : EXIT_CODES[report.result];
      if (code !== 0) throw new ExitCodeError(code);
    });
}

async function planLocally(
  argument: string | undefined,
  options: PlanOptions,
  io: CommandIo,
): Promise<ServedPlanReport> {
  if (argument !== undefined) {
    throw new UsageError(
      `Cannot use "${argument}" with --local: pass the clone with -f, or select an entry point with --entry`,
    );
  }
  const conflict = SERVER_FLAGS.find((name) => options[name] !== undefined);
  if (conflict) {
    const fix = conflict === "ref"
      ? "check out the change, and name its target branch with --base"
      : "omit one of them";
    throw new UsageError(`Cannot use ${formatFlag(conflict)} with --local, which uses no server: ${fix}`);
  }
  const empty = [...LOCAL_FLAGS, "folder" as const].find((name) => [options[name]].flat().includes(""));
  if (empty) throw new UsageError(`Cannot use an empty ${formatFlag(empty)}: pass a value, or omit the flag`);
  const { runLocal } = await importLazily(() => import("../../local_plan/run_local.ts"));
  return await runLocal(options, parseTimeout(options.timeout), io.clock);
}

async function planOnServer(
  argument: string | undefined,
  options: PlanOptions,
  { printError, clock }: CommandIo,
): Promise<ServedPlanReport> {
  const local = LOCAL_FLAGS.find((name) => options[name] !== undefined);
  if (local) throw new UsageError(`Cannot use ${formatFlag(local)} without --local`);
  if (argument !== undefined && /^[./]/.test(argument)) {
    throw new UsageError(`Cannot use "${argument}" as the name of a GitRepository: pass a folder with -f`);
  }
  const target = argument === undefined ? undefined : parseName(argument, KINDS);
  const existing = target?.resource === PLANS ? target.name : undefined;
  checkFlags(options, existing);
  const limit = { timeoutMs: parseTimeout(options.timeout), startedAt: clock.monotonic() };
  using timeout = startTimeout(clock, limit.timeoutMs);
  const { signal } = timeout;
  let hasKubeconfig = false;
  return await withConnection(options, clock, async (api) => {
    hasKubeconfig = true;
    if (existing) return await awaitReport(api, existing, limit);
    const { metadata } = await createPlan(api, target?.name, { ...options, signal, printError }).catch((error) => {
      throw signal.aborted ? new Error(`Cannot create the Plan within ${limit.timeoutMs / 1000} s`) : error;
    });
    printError(`Waiting for plan/${metadata.name}`);
    return await awaitReport(api, metadata.name, limit);
  }).catch((error) => {
    // There is no automatic fallback to --local. Otherwise a CI job that has lost its kubeconfig would pass without dry
    // runs.
    const lacksServer = !hasKubeconfig || error instanceof TransportError ||
      (error instanceof StatusError && error.status.details?.causes?.[0]?.reason === "NotServed");
    if (lacksServer && !existing) {
      throw new Error(`${formatError(error)}. To plan without a server or dry runs, pass --local`);
    }
    throw error;
  });
}

function checkFlags(options: PlanOptions, existing: string | undefined): void {
  for (const name of [...CHANGE_FLAGS, "exclude" as const].filter((name) => options[name] !== undefined)) {
    const flag = formatFlag(name);
    if (existing) throw new UsageError(`Cannot use ${flag} with plan/${existing}: name a GitRepository to plan again`);
    if (options[name] === "") throw new UsageError(`Cannot use an empty ${flag}: pass a value, or omit the flag`);
  }
  // The server would plan the remote's default branch, and find no changes.
  if (options.ref === "HEAD") throw new UsageError("Cannot use --ref HEAD: omit --ref to plan the current checkout");
}

function formatReport(report: ServedPlanReport, { output, summary, full: isFull }: PlanOptions): string {
  const withDiffs = !summary;
  if (output === "text") return formatPlanText(report, { withDiffs, isFull });
  if (output === "markdown") return formatPlanMarkdown(report, { withDiffs, isFull, maxLength: MAX_MARKDOWN_LENGTH });
  return serialize(report, output);
}

/** Waits for a Plan to finish. @throws Error if the Plan does not finish in time */
function awaitReport(
  { client, namespace, clock }: ApiConnection,
  name: string,
  options: Pick<PollOptions, "timeoutMs" | "startedAt">,
): Promise<ServedPlanReport> {
  const path = `${collectionPath(PLANS, namespace)}/${encodeURIComponent(name)}/diff`;
  const startDeadline = clock.monotonic() + START_TIMEOUT_MS;
  return poll<ServedPlanReport>(async (signal) => {
    try {
      return { done: await client.raw<ServedPlanReport>({ method: "GET", path, signal }) };
    } catch (error) {
      const cause = error instanceof StatusError ? error.status.details?.causes?.[0] : undefined;
      if (cause?.reason !== PLAN_UNFINISHED) throw error;
      if (cause.message) return { pending: cause.message };
    }
    return clock.monotonic() < startDeadline
      ? { pending: NOT_STARTED }
      : { failed: `Plan "${name}" did not start: ${NOT_STARTED}` };
  }, {
    ...options,
    clock,
    timeoutMessage: `Plan "${name}" did not finish`,
    timeoutNote: `To keep waiting, run "convoy plan plan/${name} -n ${namespace}"`,
  });
}
