import { type Command, Option } from "commander";
import { CLUSTERS, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import { type CommitReport, describeSkippedHooks, STATE_WORDS, type StateWord } from "../../../shared/api/state/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import type { ConnectOptions } from "../../common/connect.ts";
import { fetchCommitReport, formatCommitReport } from "../../explain/commits.ts";
import { resolveLocalCommit } from "../../explain/local_commit.ts";
import { withWarnedConnection } from "../../explain/connection.ts";
import { findProblems } from "../../explain/fleet_problems.ts";
import { buildFleetReport, formatFleetReport } from "../../explain/fleet_report.ts";
import { readFollowedApplications } from "../../explain/followed_applications.ts";
import { rejectKnownName } from "../../common/known_name.ts";
import { describeWaiting } from "../../explain/neighbors.ts";
import { readReleaseDetails } from "../../explain/objects.ts";
import { buildReleaseReport, formatReleaseReport } from "../../explain/release_report.ts";
import { describeClustersElsewhere } from "../../create/existing.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, serialize, UsageError } from "../../common/output.ts";
import { buildPipeline, formatPipeline } from "../../explain/set_pipeline.ts";
import { addTargetArguments, isOnlySet, parseSelection, type SelectOptions } from "../../common/targets.ts";
import { readSources } from "../../wait/sources.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface StatusOptions extends ConnectOptions, SelectOptions {
  output: string;
  state?: string;
  revision?: string;
}

const KINDS = [RELEASES, RELEASE_SETS, CLUSTERS];

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Show what is wrong, why, and what to run next",
  examples: {
    "List the problems in all namespaces": "convoy status -A",
    "List the Releases that are stopped, pinned or behind their source":
      "convoy status -A --state stopped,pinned,behind",
    "Show where your commit is, and what it waits for": "convoy status --revision HEAD",
    "Explain one Release": "convoy status web",
    "Show the steps of a ReleaseSet and the problems of its Releases": "convoy status releaseset/web",
    "List the problems of a Cluster and of this namespace's Releases on it": "convoy status cluster/prod",
  },
};

export function addStatus(program: Command, { print, printError, clock }: CommandIo): void {
  addTargetArguments(addConnectOptions(addCommand(program, "status", HELP)), KINDS)
    .description(
      "Without a name, list the Releases, ReleaseSets, Clusters, sources and Notifications that need attention, " +
        "grouped by cause. " +
        "With a name, show a Release's conditions, its failing objects and hooks, and the next command to run. " +
        "For a ReleaseSet, show each step's version, checks and pin, and what it waits for. " +
        "The exit code is 0 even if there are problems; use convoy wait in pipelines.",
    )
    .option(
      "--state <states>",
      `comma-separated states to filter the report by: ${STATE_WORDS.join("|").toLowerCase()}`,
    )
    .addOption(
      new Option(
        "--revision <commit>",
        "commit hash or, in a Git checkout, a name such as HEAD; shows how far each application that the commit changes has deployed it",
      ).conflicts(["state", "selector"]),
    )
    .option("-o, --output <format>", "output format: table|wide|json|yaml; wide omits nothing", "table")
    .action(async (args: string[], options: StatusOptions) => {
      const format = parseFormat(options.output, ["table", "wide", "json", "yaml"]);
      const wide = format === "wide";
      const { resource, named, selector, allNamespaces } = parseSelection(args, options, KINDS, { allowAll: true });
      if (resource === CLUSTERS && named.length === 0) {
        throw new UsageError("Cannot select Clusters by label: pass cluster/NAME");
      }
      const states = options.state?.split(",").map(parseState);
      if (states && named.some((target) => target.resource === RELEASES)) {
        throw new UsageError("Cannot use --state with the name of a Release: remove one of them");
      }
      const isData = format === "json" || format === "yaml";
      if (isData && named.length > 1) throw new UsageError(`Cannot print several reports as ${format}: pass one name`);
      const commit = options.revision === undefined ? undefined : await resolveLocalCommit(options.revision);
      await withWarnedConnection(options, clock, async (api) => {
        const flag = (namespace: string): string =>
          options.namespace || namespace !== api.namespace ? ` -n ${namespace}` : "";
        const warn = (): void =>
          printError("warning: objects are not shown, because you lack permission to get releaseinventories");
        const releases = named.filter(({ resource }) => resource === RELEASES).map(({ name }) => name);
        // A bare name usually means a Release. If no Release has that name, check whether it is the name that an
        // application had in Argo CD or Flux.
        const found = !commit && named.length === 1 && releases[0]?.includes("/") === false
          ? await ignoreNotFound(readReleaseDetails(api, releases[0], warn))
          : undefined;
        for (const name of found ? [] : releases) await rejectKnownName(api, name);
        if (commit) {
          const report = selectApplications(
            await fetchCommitReport(api, commit),
            named.map(({ name }) => name),
            options.namespace,
          );
          return print(isData ? serialize(report, format) : formatCommitReport(report, flag));
        }
        for (const [index, selected] of (named.length > 0 ? named : [undefined]).entries()) {
          if (index > 0) print("");
          const isBare = selected?.resource === RELEASES && args.includes(selected.name) &&
            args.length === named.length;
          const target = !found && isBare && await isOnlySet(api, selected.name)
            ? { ...selected, resource: RELEASE_SETS }
            : selected;
          if (target?.resource === RELEASES) {
            const details = found ?? await readReleaseDetails(api, target.name, warn);
            const { release } = details;
            const applications = release.spec.render.convert && await readFollowedApplications(api, release);
            const report = buildReleaseReport(details, await readSources(api.client, release), flag, applications);
            report.notes.push(...await describeWaiting(api.client, release));
            print(isData ? serialize(report, format) : formatReleaseReport(report, wide));
          } else {
            const namespace = allNamespaces ? undefined : api.namespace;
            const cluster = target?.resource === CLUSTERS ? target.name : undefined;
            const releaseSet = cluster ? undefined : target?.name;
            const report = buildFleetReport(
              await findProblems(api, { namespace, selector, releaseSet, cluster, states }),
              flag,
            );
            const set = releaseSet &&
              await api.client.get<ReleaseSet>(RELEASE_SETS, { namespace: api.namespace, name: releaseSet });
            const pipeline = set ? buildPipeline(set, flag, clock.now()) : undefined;
            const notes = set
              ? [...await describeWaiting(api.client, set), ...describeSkippedHooks(report.skippedHooks)]
              : [];
            if (isData) {
              print(serialize({ ...report, ...notes.length > 0 && { notes }, ...pipeline && { pipeline } }, format));
              continue;
            }
            if (set) print(`${formatPipeline(set, pipeline!, report.applications[0]?.state)}\n`);
            for (const note of notes) print(`Note: ${note}\n`);
            // The pipeline has shown the state of the set itself.
            const problems = report.problems.filter(({ kind, reason }) =>
              kind !== "ReleaseSet" || reason !== pipeline?.state
            );
            print(
              formatFleetReport({ ...report, problems, ...set && { applications: [] } }, {
                wide,
                namespace,
                selector,
                cluster,
                states,
              }),
            );
            const elsewhere = !target && namespace && !selector && !Object.values(report.releases).some(Boolean) &&
              await describeClustersElsewhere(api);
            if (elsewhere) printError(`note: ${elsewhere}, or -A for all namespaces`);
          }
        }
      });
    });
}

function selectApplications(
  report: CommitReport,
  names: readonly string[],
  namespace: string | undefined,
): CommitReport {
  const applications = report.applications.filter((one) =>
    one.namespace === (namespace ?? one.namespace) && (names.length === 0 || names.includes(one.name))
  );
  return { ...report, applications, isPartial: report.isPartial || applications.length < report.applications.length };
}

/** @throws UsageError */
function parseState(text: string): StateWord {
  const word = STATE_WORDS.find((word) => word.toLowerCase() === text.trim().toLowerCase());
  if (word) return word;
  throw new UsageError(`Cannot use "${text}": --state takes ${STATE_WORDS.join(", ").toLowerCase()}`);
}
