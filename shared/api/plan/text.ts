/** Formats a report for a terminal. @module */
import { escapeControls, formatObjectRef } from "../../base/format/mod.ts";
import type { PlanDiff, PlanReport } from "./report.ts";
import { describeCommit, groupByScope, summarizePlan, type SummaryDiff, type SummaryEntry } from "./summary.ts";

export function formatPlanText(report: PlanReport, { withDiffs = true, isFull = false } = {}): string {
  const { headline, commits, caveat = "", sections, diffs } = summarizePlan(report, { isFull });
  const base = report.baseCommit ? `Based on commit ${report.baseCommit.slice(0, 8)}.` : "";
  const blocks = [
    [headline, ...commits.map((commit) => describeCommit(commit)), base, caveat].map(toSingleLine),
    ...sections.map(({ title, entries }) => [`${title}:`, ...groupByScope(entries).flatMap(formatGroup)]),
    ...diffs.map((diff) => [`=== ${toSingleLine(diff.scope)}: ${diff.counts}`, ...listDiffLines(diff, withDiffs)]),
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
function listObjectLines(objects: PlanDiff["objects"]): string[] {
  const signs = { Added: "+", Removed: "-", Changed: "!", TakenOver: "!" };
  return objects.map((object) => `${signs[object.change]} ${toSingleLine(formatObjectRef(object))}`);
}

/** Each line starts with a character of the diff format, even if the name of an object contains a line break. */
export function listDiffLines({ objects, text, labels, truncation }: SummaryDiff, withText: boolean): string[] {
  const head = labels ? [`# ${toSingleLine(labels)}`] : [];
  if (!withText) return [...head, ...listObjectLines(objects)];
  const lines = escapeControls(text).split(/[\n\u2028\u2029]/).filter(Boolean)
    .map((line) => /^([-+ ]|(@@|#|\\) )/.test(line) ? line : ` ${line}`);
  const tail = truncation ? [`# ${truncation}. These objects change:`, ...listObjectLines(objects)] : [];
  return [...head, ...lines, ...tail];
}
