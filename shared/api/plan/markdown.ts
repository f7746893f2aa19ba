/**
 * Formats a report for a pull request comment. All text from the change is inside code spans and code blocks, where Git
 * hosts interpret no HTML, links, mentions or references. None of it starts a line, where GitLab reads quick actions.
 *
 * The text omits the base commit, so that a commit to the base branch changes it only if it changes the result.
 * @module
 */
import { formatCount, formatObjectRef } from "../../base/format/mod.ts";
import { MAX_UNFOLDED } from "./fold_diffs.ts";
import type { PlanReport } from "./report.ts";
import {
  describeCommit,
  groupByScope,
  summarizePlan,
  type SummaryDiff,
  type SummaryEntry,
  type SummaryOptions,
  type SummarySection,
} from "./summary.ts";
import { listDiffLines, toSingleLine } from "./text.ts";

export interface MarkdownOptions extends SummaryOptions {
  /** In UTF-8 bytes, which also limits characters. The heading and the link are never cut. @default 65_536 */
  maxLength?: number | undefined;
  /** The address of the plan in the web UI. */
  url?: string | undefined;
  /** What was planned, such as the name of the GitRepository. */
  title?: string | undefined;
  /** If false, the changed objects are only named. @default true */
  withDiffs?: boolean | undefined;
}

/** Further entries of a section, and further diffs, are collapsed. */
const VISIBLE_ENTRIES = 15;
/** Diffs are omitted instead of being cut below this number of characters. */
const MIN_DIFF_LENGTH = 1000;
/** The limit of an object's name or a message, if the summary does not fit. */
const MAX_TEXT_LENGTH = 400;
const SHORTENED = "_This report is shortened to fit. `convoy plan --full` prints all of it._";

/** To fit the limit, it cuts the longest diffs, then omits diffs, and only then shortens the longest sections. */
export function formatPlanMarkdown(report: PlanReport, options: MarkdownOptions = {}): string {
  const { maxLength = 65_536, url, title, withDiffs = true } = options;
  const { headline, commits, caveat, sections, diffs } = summarizePlan(report, options);
  const head = [
    `### Convoy plan${title ? ` for ${toCode(title)}` : ""}`,
    `**${headline}**`,
    [...commits.map((commit) => `${describeCommit(commit, toCode)}.`), formatLink(url)].filter(Boolean).join(" "),
    caveat,
  ];
  const join = (blocks: string[]): string => [...head, ...blocks].filter(Boolean).join("\n\n");
  const summary = sections.map((section) => formatSection(section));
  const texts = diffs.map((diff) => listDiffLines(diff, withDiffs).join("\n"));
  const formatDiffs = (count: number, length: number): string => {
    const blocks = diffs.slice(0, count).map((diff, i) => formatDiff(diff, texts[i]!, length));
    return formatCollapsed("Diffs", blocks, diffs.length, (shown) => shown.join("\n\n"));
  };

  const complete = join([...summary, formatDiffs(diffs.length, Infinity)]);
  if (fits(complete, maxLength)) return complete;
  const shorten = (min: number, max: number, build: (size: number) => string[]): string | undefined =>
    findLargest(min, max, maxLength, (size) => join([...build(size), SHORTENED]));
  const mostEntries = Math.max(0, ...sections.map(({ entries }) => entries.length));
  return shorten(MIN_DIFF_LENGTH, maxLength, (length) => [...summary, formatDiffs(diffs.length, length)]) ??
    shorten(0, diffs.length, (count) => [...summary, formatDiffs(count, MIN_DIFF_LENGTH)]) ??
    shorten(0, mostEntries, (count) => sections.map((section) => formatSection(section, count, MAX_TEXT_LENGTH))) ??
    join([SHORTENED]);
}

function fits(text: string, maxBytes: number): boolean {
  return text.length <= maxBytes && new TextEncoder().encode(text).length <= maxBytes;
}

/** Returns the text of the largest size that fits, by bisection. */
function findLargest(min: number, max: number, maxBytes: number, build: (size: number) => string): string | undefined {
  let best = build(min);
  if (!fits(best, maxBytes)) return undefined;
  while (min < max) {
    const size = Math.ceil((min + max) / 2);
    const text = build(size);
    if (fits(text, maxBytes)) [min, best] = [size, text];
    else max = size - 1;
  }
  return best;
}

function formatLink(url: string | undefined): string | undefined {
  const href = URL.parse(url ?? "")?.href;
  if (!href || !/^https?:/.test(href)) return undefined;
  return `[Open the plan in Convoy](${href.replace(/[()`\\]/g, (c) => `%${c.charCodeAt(0).toString(16)}`)})`;
}

function formatDetails(label: string, content: string): string {
  return `<details><summary>${label}</summary>\n\n${content}\n\n</details>`;
}

/** Formats a heading and the first of `total` items. */
function formatCollapsed<T>(title: string, items: T[], total: number, format: (items: T[]) => string): string {
  if (total === 0) return "";
  const rest = items.slice(VISIBLE_ENTRIES);
  return [
    `#### ${title}`,
    format(items.slice(0, VISIBLE_ENTRIES)),
    rest.length > 0 && formatDetails(`${rest.length} more`, format(rest)),
    total > items.length && `_${total - items.length} of ${total} not shown._`,
  ].filter(Boolean).join("\n\n");
}

function formatSection({ title, entries }: SummarySection, maxEntries = Infinity, maxText = Infinity): string {
  const format = (shown: SummaryEntry[]): string =>
    groupByScope(shown).flatMap((group) => formatGroup(group, maxText)).join("\n");
  return formatCollapsed(title, entries.slice(0, maxEntries), entries.length, format);
}

function formatGroup(entries: SummaryEntry[], maxText: number): string[] {
  const quote = (text = ""): string => toCode(text.length > maxText ? `${text.slice(0, maxText)}…` : text);
  const scope = quote(entries[0]!.scope);
  const lines = entries.map(({ object, message }) => [quote(object), quote(message)].filter(Boolean).join(": "))
    .filter(Boolean);
  return scope ? [`- **${scope}**`, ...lines.map((line) => `  - ${line}`)] : lines.map((line) => `- ${line}`);
}

function formatDiff({ scope, counts, objects, isFolded }: SummaryDiff, text: string, maxLength: number): string {
  const end = text.length > maxLength ? text.lastIndexOf("\n", maxLength) + 1 : text.length;
  const note = end < text.length ? `# ${formatCount(text.length - end, "more character")} not shown` : "";
  const { content, fence } = delimit(text.slice(0, end) + note, 3);
  const names = isFolded && objects.length > MAX_UNFOLDED ? toCode(objects.map(formatObjectRef).join(", ")) : "";
  const list = names && names.length <= maxLength ? `\n\nAll objects: ${names}` : "";
  return `**${toCode(scope)}**\n\n${formatDetails(counts, `${fence}diff\n${content}\n${fence}${list}`)}`;
}

function toCode(text: string): string {
  const { content, fence } = delimit(toSingleLine(text), 1);
  const padding = fence.length > 1 ? " " : "";
  return content && fence + padding + content + padding + fence;
}

/** Returns a run of backticks that the content cannot close. Parsers limit its length, so long runs are escaped. */
function delimit(text: string, minLength: number): { content: string; fence: string } {
  const content = text.toWellFormed().replace(/(`{16})`/g, "$1\\u0060");
  let fence = "`".repeat(minLength);
  while (content.includes(fence)) fence += "`";
  return { content, fence };
}
