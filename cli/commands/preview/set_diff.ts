/** Reads and formats what the next revision of a ReleaseSet changes, for `convoy diff` and `convoy approve`. @module */
import { setLabel } from "../../../shared/hub/mod.ts";
import { type Release, RELEASE_SET, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import {
  collectSetDiff,
  type Commit,
  type DiffGroup,
  type DiffRequest,
  type ReleaseNames,
  type RevisionDiff,
  type SetDiff,
  type SetDiffOptions,
  type SetPreview,
} from "../../../shared/api/preview/mod.ts";
import { describeStep, findRevisions, findStep } from "../../../shared/api/state/mod.ts";
import { formatObjectPath } from "../../../shared/cluster/diff/mod.ts";
import { type ApiConnection, type ConnectOptions, withConnection } from "../../common/connect.ts";
import { listAll } from "../../common/list_all.ts";
import { ExitCodeError, formatRows, serialize, wrapText } from "../../common/output.ts";
import { setPath } from "../../set/client.ts";
import { type CommandIo, releasePath } from "../shared.ts";
import type { DiffFormat } from "./compare.ts";

interface Options extends ConnectOptions {
  step?: string;
  revision?: string;
  output: DiffFormat;
}

const MAX_SUMMARIZED = 10;

/** Implements `convoy diff releaseset/NAME`. @throws ExitCodeError 1 for changes, and 2 if the diff is not complete */
export async function diffSet(name: string, options: Options, { print, printError, clock }: CommandIo): Promise<void> {
  const { set, diff } = await withConnection(options, clock, async (api) => {
    const set = await api.client.get<ReleaseSet>(RELEASE_SETS, { namespace: api.namespace, name });
    return { set, diff: await readSetDiff(api, set, resolveOptions(set, options)) };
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

export async function readSetDiff(api: ApiConnection, set: ReleaseSet, options?: SetDiffOptions): Promise<SetDiff> {
  const { namespace = "", name } = set.metadata;
  const query = { namespace, labelSelector: `${RELEASE_SET}=${setLabel(name)}` };
  const releases = await Array.fromAsync(listAll<Release>(api.client, RELEASES, query));
  const path = ({ resource, name, query }: DiffRequest): string => {
    const object = resource === "releases" ? releasePath(namespace, name) : setPath(set.metadata);
    return `${object}/diff?${new URLSearchParams(query)}`;
  };
  return await collectSetDiff(set, releases, {
    json: (request) => api.client.raw({ method: "GET", path: path(request) }),
    text: (request) => api.text(path(request)),
  }, options);
}

/**
 * Returns the text for standard output, without the problems and warnings.
 * @param withDiffs if false, the changed objects are only named
 */
export function formatSetDiff(set: ReleaseSet, { revisions }: SetDiff, { withDiffs = true } = {}): string {
  return revisions.map((diff) => formatRevision(set, diff, withDiffs)).join("\n\n");
}

/** Returns a line such as `/spec/prune: true -> false`. */
export function formatSetting(
  { path, from = "(unset)", to = "(unset)" }: NonNullable<SetPreview["settings"]>[number],
): string {
  return `${path}: ${from} -> ${to}`;
}

function formatRevision(set: ReleaseSet, diff: RevisionDiff, withDiffs: boolean): string {
  const { revision, steps, commits, groups, installed, removed } = diff;
  const header = [
    `Revision ${revision}, for ${steps.map((step) => describeStep(set, step)).join(", ")}`,
    ...formatSection("Commits", commits.length > 0 ? formatRows(commits.map(toCells)).split("\n") : []),
    ...formatSection("Releases to install", listNames(installed)),
    ...formatSection("Releases to delete", listNames(removed)),
  ];
  return [header.join("\n"), ...groups.map((group) => formatGroup(group, withDiffs))].join("\n\n");
}

function toCells({ source, revision, subject = "", author }: Commit): string[] {
  return [source, revision.replace(/(sha\d+:[0-9a-f]{12})[0-9a-f]+$/, "$1"), subject, author ? `(${author})` : ""];
}

function formatGroup({ releases, objects, images, settings, text }: DiffGroup, withDiffs: boolean): string {
  const byItem = Map.groupBy(releases, ({ item }) => item);
  const titles = [...byItem].map(([item, members]) => {
    const clusters = `${members.length === 1 ? "Cluster" : `${members.length} clusters:`} `;
    return wrapText(
      `${item ? `Item ${item}, ` : ""}${clusters}${members.map(({ cluster }) => cluster).join(", ")}`,
      "=== ",
      "    ",
    );
  });
  const named = objects.slice(0, MAX_SUMMARIZED).map((object) => `${object.change} ${formatObjectPath(object)}`);
  const more = objects.length > MAX_SUMMARIZED ? [`and ${objects.length - MAX_SUMMARIZED} more`] : [];
  return [
    ...titles,
    ...formatSection(
      "Images",
      images.map(({ object, container, from = "(none)", to = "(none)" }) => `${object} ${container}: ${from} -> ${to}`),
    ),
    ...formatSection("Release settings", settings.map(formatSetting)),
    ...objects.length === 0 ? ["No object changes"] : [],
    ...withDiffs ? text ? [text.trimEnd()] : [] : formatSection("Objects", [...named, ...more]),
  ].join("\n");
}

function listNames({ count, names }: ReleaseNames): string[] {
  return count > names.length ? [...names, `and ${count - names.length} more`] : names;
}

function formatSection(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => `  ${line}`.trimEnd())];
}
