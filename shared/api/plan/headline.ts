/** States the outcome of a plan in one line. @module */
import { formatCount } from "../../base/format/mod.ts";
import { HUB_CLUSTER } from "../hub_cluster.ts";
import { GROUP } from "../resources.ts";
import { DEPLOYER_GROUPS } from "../state/mod.ts";
import { combineNotChecked } from "./not_checked.ts";
import { getSettingsKey, isFollowed, isRoot, listEditedSettings } from "./origin.ts";
import {
  type Consequence,
  type PlanReport,
  type PlanResult,
  type PlanVerdict,
  readPlanResult,
  readPlanVerdict,
} from "./report.ts";

/** GitHub's limit for the description of a commit status. */
const MAX_LENGTH = 140;
const NOUNS = [["Unblock", "unblocked rollout"], ["Delete", "deletion"], ["Recreate", "recreation"], [
  "Restart",
  "restart",
], ["Hook", "hook"]] as const;

/** What people are told about a plan: its verdict or, if that is a plain pass, whether anything changes. */
export type PlanOutcome = PlanResult | "Passed with notes";

const OUTCOMES = { Failed: "Failing", Unavailable: "Incomplete", PassedWithNotes: "Passed with notes" } as const;

/** @param verdict unset in the status of a Plan from an earlier version */
export function toPlanOutcome(result: PlanResult, verdict: PlanVerdict | undefined): PlanOutcome {
  return !verdict || verdict === "Passed" ? result : OUTCOMES[verdict];
}

export function readPlanOutcome(report: PlanReport): PlanOutcome {
  return toPlanOutcome(readPlanResult(report), readPlanVerdict(report));
}

/** The line contains only counts, so it needs no escaping. */
export function formatHeadline(report: PlanReport): string {
  const { releases } = report;
  const gaps = combineNotChecked(report);
  const errors = gaps.filter(({ cause }) => cause === "Failure").length;
  const broken = gaps.filter(({ cause, object }) => cause === "Broken" && !object).length;
  const others = gaps.length - errors - broken;
  const outcome = readPlanOutcome(report);
  if (outcome === "Unchanged") {
    return `No changes: no ${report.isLocal || report.roots?.length ? "application" : "Release"} is affected.`;
  }
  const problems = [
    ...countConsequences(report, "Reject", "rejection"),
    ...errors > 0 ? [formatCount(errors, "error")] : [],
    ...broken > 0 ? [`${formatCount(broken, "broken application")} to repair or exclude`] : [],
    ...others > 0 ? [`${formatCount(others, "part")} not checked`] : [],
  ];
  const verdict = problems.length > 0 ? `${outcome}: ${problems.join(", ")}. ` : "";
  if (releases.length === 0) {
    const isComplete = readPlanResult(report) === "Unchanged";
    return verdict + (isComplete ? "No application is known to change." : "The effect of the change is unknown.");
  }

  const start = verdict + describeReach(report);
  const counts = NOUNS.flatMap(([type, noun]) => countConsequences(report, type, noun));
  const uninstalls = releases.filter(({ action }) => action === "Uninstall").length;
  if (uninstalls > 0) counts.unshift(formatCount(uninstalls, "uninstall"));
  const format = (): string => counts.length > 0 ? `${start}: ${counts.join(", ")}.` : `${start}.`;
  while (counts.length > 0 && format().length > MAX_LENGTH) counts.pop();
  return format();
}

/** A parent that only passes the change on to its children is not counted. */
function describeReach(report: PlanReport): string {
  if (isFollowed(report)) return describeApplications(report);
  const { releases, diffs } = report;
  const { length } = releases.filter(({ cluster, diff = -1 }) =>
    cluster !== HUB_CLUSTER && !diffs[diff]?.objects.every(({ group }) => group === GROUP)
  );
  if (length === 0) return "Objects in the hub change";
  return `${formatCount(length, "Release")} ${length === 1 ? "changes" : "change"}`;
}

/**
 * Returns a headline such as `2 applications change`. An application counts if its rendered manifests change, or if the
 * planned commits edit its Argo CD or Flux object. An application with several sources counts once.
 */
function describeApplications(report: PlanReport): string {
  const origins = report.releases.filter((release) => !isRoot(release)).map(({ origin }) => origin!);
  const listed = new Set(origins.map(({ object }) => getSettingsKey(object!)));
  const edited = listEditedSettings(report);
  const count = new Set(origins.map(({ title, cluster }) => `${title} ${cluster}`)).size +
    [...edited].filter(([key, { kind }]) => DEPLOYER_GROUPS.has(kind) && !listed.has(key)).length;
  if (count > 0) return `${formatCount(count, "application")} ${count === 1 ? "changes" : "change"}`;
  return edited.size > 0 ? "Settings change" : "No application is known to change";
}

function countConsequences({ releases }: PlanReport, type: Consequence["type"], noun: string): string[] {
  const { length } = releases.flatMap(({ consequences }) => consequences.filter((found) => found.type === type));
  return length > 0 ? [formatCount(length, noun)] : [];
}
