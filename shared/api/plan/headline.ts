/** States the outcome of a plan in one line. @module */
import { formatCount } from "../../base/format/mod.ts";
import { combineNotChecked } from "./not_checked.ts";
import { type Consequence, type PlanReport, readPlanResult } from "./report.ts";

/** GitHub's limit for the description of a commit status. */
const MAX_LENGTH = 140;
const NOUNS = [["Delete", "deletion"], ["Recreate", "recreation"], ["Restart", "restart"], ["Hook", "hook"]] as const;

/** The line contains only counts, so it needs no escaping. */
export function formatHeadline(report: PlanReport): string {
  const { releases, examined } = report;
  const notChecked = combineNotChecked(report);
  const result = readPlanResult(report);
  if (result === "Unchanged") {
    return `No changes: ${examined > 0 ? `${formatCount(examined, "Release")} examined` : "no Release is affected"}.`;
  }
  const problems = [
    ...countConsequences(report, "Reject", "rejection"),
    ...notChecked.length > 0 ? [`${formatCount(notChecked.length, "part")} not checked`] : [],
  ];
  const verdict = problems.length > 0 ? `${result}: ${problems.join(", ")}. ` : "";
  if (releases.length === 0) return `${verdict}The effect of the change is unknown.`;

  const total = Math.max(releases.length, examined + releases.filter(({ action }) => action === "Install").length);
  const verb = releases.length === 1 ? "changes" : "change";
  const start = `${verdict}${releases.length} of ${formatCount(total, "Release")} ${verb}`;
  const counts = NOUNS.flatMap(([type, noun]) => countConsequences(report, type, noun));
  const format = (): string => counts.length > 0 ? `${start}: ${counts.join(", ")}.` : `${start}.`;
  while (counts.length > 0 && format().length > MAX_LENGTH) counts.pop();
  return format();
}

function countConsequences({ releases }: PlanReport, type: Consequence["type"], noun: string): string[] {
  const { length } = releases.flatMap(({ consequences }) => consequences.filter((found) => found.type === type));
  return length > 0 ? [formatCount(length, noun)] : [];
}
