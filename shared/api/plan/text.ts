/** Formats a report for a terminal. @module */
import { escapeControls, formatObjectRef } from "../../base/format/mod.ts";
import type { PlanDiff, PlanReport } from "./report.ts";
import { describeMerge, groupByScope, summarizePlan, type SummaryEntry } from "./summary.ts";

export function formatPlanText(report: PlanReport, { withDiffs = true } = {}): string {
  const { headline, sections, diffs } = summarizePlan(report);
  const blocks = [
    [headline, toSingleLine(describeMerge(report) ?? "")],
    ...sections.map(({ title, entries }) => [`${title}:`, ...groupByScope(entries).flatMap(formatGroup)]),
    ...diffs.map(({ scope, counts, diff }) => [
      `=== ${toSingleLine(scope)}: ${counts}`,
      ...withDiffs ? listDiffLines(diff) : listObjectLines(diff),
    ]),
  ];
  // The diffs can scroll the first line off the screen.
  if (withDiffs && diffs.length > 0) blocks.push([headline]);
  return blocks.map((lines) => lines.filter(Boolean).join("\n")).join("\n\n");
}

function formatGroup(entries: SummaryEntry[]): string[] {
  const scope = toSingleLine(entries[0]!.scope);
  const lines = entries.map(({ object, message }) => toSingleLine([object, message].filter(Boolean).join(": ")))
    .filter(Boolean);
  return scope ? [`  ${scope}`, ...lines.map((line) => `    - ${line}`)] : lines.map((line) => `  - ${line}`);
}

/** Keeps text from the change from starting a line of its own. */
export function toSingleLine(text: string): string {
  return escapeControls(text).replace(/\s+/g, " ").trim();
}

/** Returns a line such as `- Service apps/web` for each object. */
export function listObjectLines({ objects }: PlanDiff): string[] {
  const signs = { Added: "+", Removed: "-", Changed: "!" };
  return objects.map((object) => `${signs[object.change]} ${toSingleLine(formatObjectRef(object))}`);
}

/** Each line starts with a character of the diff format, even if the name of an object contains a line break. */
export function listDiffLines(diff: PlanDiff): string[] {
  const lines = escapeControls(diff.text).split(/[\n\u2028\u2029]/).filter(Boolean)
    .map((line) => /^([-+ ]|(@@|#|\\) )/.test(line) ? line : ` ${line}`);
  return diff.truncated
    ? [...lines, "# The diff is truncated. These objects change:", ...listObjectLines(diff)]
    : lines;
}
