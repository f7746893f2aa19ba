/** Implements `convoy history`. @module */
import type { Command } from "commander";
import {
  describeHistoryRow,
  type HistoryRow,
  listHistoryRows,
  withChangingCommit,
} from "../../../shared/api/history/mod.ts";
import { type Release, RELEASES, type ReleaseSet, shortenRevisions } from "../../../shared/api/mod.ts";
import {
  describeDeployer,
  describeHistoryGap,
  describeImages,
  isObservedApplication,
  TOOL_NAMES,
} from "../../../shared/api/state/mod.ts";
import { type ConnectOptions, withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { formatRows, parseFormat, serialize } from "../../common/output.ts";
import { listObservedChanges, type ObservedChange } from "./observed_history.ts";
import { formatSetHistory } from "./set_history.ts";
import { addStepOption, RELEASES_OR_SETS, selectsSets, type StepOptions } from "../../set/selection.ts";
import {
  addTargetArguments,
  isSingleName,
  listSelected,
  parseSelection,
  type SelectOptions,
} from "../../common/targets.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

const HELP: CommandHelp = {
  group: "inspect",
  summary: "List recent rollouts",
  examples: {
    "List a Release's rollouts": "convoy history web",
    "Compare several Releases": "convoy history -l app=web",
    "List what each step of a ReleaseSet has deployed": "convoy history releaseset/web",
  },
};

const HEADER = ["STARTED", "FINISHED", "RESULT", "REVISION", "TRIGGER", "BY", "AUTHOR", "SUBJECT", "MESSAGE"];
const MAX_SUBJECT_LENGTH = 50;

export function addHistory(program: Command, io: CommandIo): void {
  addStepOption(
    addTargetArguments(addConnectOptions(addCommand(program, "history", HELP)), RELEASES_OR_SETS),
    "to list",
  )
    .description("Show who deployed what to a Release or to the steps of a ReleaseSet, when and why.")
    .option("-o, --output <format>", "output format: table|json|yaml", "table")
    .action(async (args: string[], options: ConnectOptions & SelectOptions & StepOptions & { output: string }) => {
      const format = parseFormat(options.output, ["table", "json", "yaml"]);
      const selection = parseSelection(args, options, RELEASES_OR_SETS);
      const isSet = selectsSets(selection, options);
      const warnAboutGap = (object: Release | ReleaseSet): void => {
        const gap = describeHistoryGap(object);
        if (gap) io.printError(`warning: ${isSet ? "releaseset" : "release"} "${object.metadata.name}": ${gap}`);
      };
      await withConnection(options, io.clock, async (api) => {
        if (isSet) return io.print(await formatSetHistory(api, selection, options, format, warnAboutGap));
        const releases = selection.named.length === 0 ? await listSelected<Release>(api, selection) : await Promise.all(
          selection.named.map(({ name }) => api.client.get<Release>(RELEASES, { namespace: api.namespace, name })),
        );
        releases.forEach(warnAboutGap);
        const isSingle = isSingleName(selection);
        const note = isSingle && describeMissingRollouts(releases[0]!);
        if (note) io.printError(`note: ${note}`);
        const changes = isSingle && isObservedApplication(releases[0]!)
          ? await listObservedChanges(api.client, releases[0]!)
          : [];
        if (format !== "table") {
          const entries = releases.flatMap(({ metadata: { namespace = "", name }, status }) =>
            (status?.history ?? []).map((entry) => ({ ...(isSingle ? {} : { namespace, release: name }), ...entry }))
          );
          return io.print(serialize([...entries, ...changes], format));
        }
        const lines = releases.flatMap(({ metadata: { namespace = "", name }, status }) =>
          listHistoryRows(status).map((row, i, rows) => [namespace, name, ...formatCells(row, rows.slice(0, i))])
        );
        const firstColumn = isSingle ? 2 : selection.allNamespaces ? 0 : 1;
        const rollouts = formatRows(
          [["NAMESPACE", "RELEASE", ...HEADER], ...lines].map((cells) => cells.slice(firstColumn)),
        );
        io.print(
          changes.length === 0
            ? rollouts
            : [...lines.length > 0 ? [rollouts] : [], formatChanges(changes)].join("\n\n"),
        );
      });
    });
}

function describeMissingRollouts(release: Release): string | undefined {
  const { convert } = release.spec.render;
  if (convert) {
    return `these rollouts only convert the repository to Releases, and deploy none of the applications that ${
      TOOL_NAMES[convert.tool]
    } still manages`;
  }
  return isObservedApplication(release)
    ? `${
      describeDeployer(release)
    }. The history lists the commits that changed the objects, but not when they were deployed`
    : undefined;
}

function formatChanges(changes: readonly ObservedChange[]): string {
  const rows = changes.map(({ result, revision, commit: { author = "", subject = "" } = {} }) => [
    result,
    shortenRevisions(revision),
    author,
    shortenSubject(subject),
  ]);
  return formatRows([["RESULT", "REVISION", "AUTHOR", "SUBJECT"], ...rows]);
}

function shortenSubject(subject: string): string {
  return subject.length > MAX_SUBJECT_LENGTH ? `${subject.slice(0, MAX_SUBJECT_LENGTH - 1)}…` : subject;
}

function formatCells(row: HistoryRow, earlier: readonly HistoryRow[]): string[] {
  // A chart version is the same for all values, so a new image or else the Render tells its rollouts apart.
  const before = earlier.findLast(({ versions }) => versions)?.versions ?? row.versions;
  const content = row.versions &&
    (row.versions.find((image) => !before!.includes(image)) ?? row.renderRef.slice(0, 19));
  const { revision, valuesRevision, images, commit: { author, subject = "" } = {} } = withChangingCommit(row);
  return [
    row.startedAt,
    row.finishedAt,
    row.result,
    shortenRevisions(
      [revision, valuesRevision && `values ${valuesRevision}`, describeImages(images) || content]
        .filter(Boolean).join(", "),
    ),
    row.trigger,
    row.by,
    author,
    shortenSubject(subject),
    describeHistoryRow({ ...row, rollbackOf: row.rollbackOf && shortenRevisions(row.rollbackOf) }),
  ].map((cell) => cell ?? "");
}
