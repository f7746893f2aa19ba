/** Reads and formats what the next revision of a ReleaseSet changes, for `convoy diff`. @module */
import { RELEASE_SETS, type ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  collectSetDiff,
  type Commit,
  type DiffGroup,
  formatSetting,
  type ReleaseNames,
  type RevisionDiff,
  type SetDiff,
  type SetDiffOptions,
} from "../../../../shared/api/preview/mod.ts";
import { describeStep, findRevisions, findStep, LOST_RELEASE } from "../../../../shared/api/state/mod.ts";
import { formatNames } from "../../../../shared/base/format/mod.ts";
import { type ConnectOptions, withConnection } from "../../../common/connect.ts";
import { ExitCodeError, formatRows, serialize, wrapText } from "../../../common/output.ts";
import { resolveSetCommit } from "../../../wait/commit.ts";
import type { CommandIo } from "../shared.ts";
import type { DiffFormat } from "./compare.ts";
import { awaitSetPreviews, createDiffReader } from "./await_previews.ts";
import { formatImageChange } from "../../../../shared/api/plan/mod.ts";

interface Options extends ConnectOptions {
  step?: string;
  revision?: string;
  output: DiffFormat;
}

/** Implements `convoy diff releaseset/NAME`. @throws ExitCodeError 1 for changes, and 2 if the diff is not complete */
export async function diffSet(name: string, options: Options, { print, printError, clock }: CommandIo): Promise<void> {
  const { set, diff } = await withConnection(options, clock, async (api) => {
    const key = { namespace: api.namespace, name };
    if (options.revision) {
      options = {
        ...options,
        revision: await resolveSetCommit(api.client, await api.client.get(RELEASE_SETS, key), options.revision),
      };
    }
    const { set, releases } = await awaitSetPreviews(api, key, (set) => resolveOptions(set, options));
    const diff = await collectSetDiff(set, releases, createDiffReader(api, key), resolveOptions(set, options));
    // A Release with `status.overwrites` waits for approval to change objects that an earlier Convoy installation
    // deployed. The ReleaseSet counts that Release's step as up to date, so `diff` omits these changes. Report the diff
    // as incomplete.
    const waiting = releases.filter(({ status }) => status?.overwrites).map(({ metadata }) => metadata.name);
    if (waiting.length === 0) return { set, diff };
    const problem = `${formatNames(waiting)} would change the objects of ${LOST_RELEASE}. ` +
      `To see how, run "convoy sync --rebuilt --dry-run -n ${api.namespace}"`;
    return { set, diff: { ...diff, result: "Unknown" as const, problems: [...diff.problems, problem] } };
  }).catch((error) => {
    throw new ExitCodeError(2, error);
  });
  const text = options.output === "text" ? formatSetDiff(set, diff) : serialize(diff, options.output);
  if (text !== "") print(text.trimEnd());
  for (const warning of diff.warnings) printError(`warning: ${warning}`);
  for (const problem of diff.problems) printError(`error: ${problem}`);
  if (diff.result === "Unknown") throw new ExitCodeError(2, `The diff of ReleaseSet "${name}" is incomplete`);
  if (diff.result === "Changed") throw new ExitCodeError(1);
}

/** @throws Error if the set has no such step or revision */
function resolveOptions(set: ReleaseSet, options: Options): SetDiffOptions {
  const title = `ReleaseSet "${set.metadata.name}"`;
  const step = options.step === undefined ? undefined : findStep(set, options.step);
  if (typeof step === "string") throw new Error(`${title} ${step}`);
  const revisions = options.revision === undefined ? undefined : findRevisions(set, options.revision);
  if (revisions?.length === 0) {
    throw new Error(
      `${title} has no revision "${options.revision}": use an ID, a commit of at least 7 digits or a version`,
    );
  }
  return { steps: step === undefined ? undefined : [step], revisions: revisions?.map(({ revision }) => revision) };
}

/** Returns the text for standard output, without the problems and warnings. */
function formatSetDiff(set: ReleaseSet, { revisions }: SetDiff): string {
  return revisions.map((diff) => formatRevision(set, diff)).join("\n\n");
}

function formatRevision(set: ReleaseSet, diff: RevisionDiff): string {
  const { revision, steps, commits, groups, installed, removed } = diff;
  const header = [
    `Revision ${revision}, for ${steps.map((step) => describeStep(set, step)).join(", ")}`,
    ...formatSection("Commits", commits.length > 0 ? formatRows(commits.map(toCells)).split("\n") : []),
    ...formatSection("Releases to install", listNames(installed)),
    ...formatSection("Releases to delete", listNames(removed)),
  ];
  return [header.join("\n"), ...groups.map(formatGroup)].join("\n\n");
}

function toCells({ source, revision, subject = "", author }: Commit): string[] {
  return [source, revision.replace(/(sha\d+:[0-9a-f]{12})[0-9a-f]+$/, "$1"), subject, author ? `(${author})` : ""];
}

function formatGroup({ releases, objects, images, settings, text }: DiffGroup): string {
  const byItem = Map.groupBy(releases, ({ item }) => item);
  const titles = [...byItem].map(([item, members]) => {
    const clusters = `${members.length === 1 ? "Cluster" : `${members.length} clusters:`} `;
    return wrapText(
      `${item ? `Item ${item}, ` : ""}${clusters}${members.map(({ cluster }) => cluster).join(", ")}`,
      "=== ",
      "    ",
    );
  });
  return [
    ...titles,
    ...formatSection(
      "Images",
      images.map((image) => `${image.object} ${image.container}: ${formatImageChange(image)}`),
    ),
    ...formatSection("Release settings", settings.map(formatSetting)),
    ...objects.length === 0 ? ["No object changes"] : [],
    ...text ? [text.trimEnd()] : [],
  ].join("\n");
}

function listNames({ count, names }: ReleaseNames): string[] {
  return count > names.length ? [...names, `and ${count - names.length} more`] : names;
}

function formatSection(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => `  ${line}`.trimEnd())];
}
