/** Recognizes the custom kinds whose objects run once and then end, such as an Argo Workflow. @module */
import { isStatusOptional } from "./expected_status.ts";
import { matchesKind } from "./helpers.ts";

/** Matches the kinds that run to completion. For these, a phase such as Running means progressing, and not healthy. */
export const FINITE_KIND: RegExp =
  /(?<!Cron|Scheduled|Scaled|Session|Recurring)(Job|Run|Workflow|Backup|Restore|Build)$/;

/** Kinds whose controllers report the status of every run, even if their CRDs do not declare a status. */
const REPORTING_KINDS: readonly string[] = [
  "argoproj.io/Workflow",
  "argoproj.io/AnalysisRun",
  "argoproj.io/Experiment",
  "tekton.dev/*Run",
];

export function isFiniteCustomKind(group: string, kind: string): boolean {
  return alwaysReportsRun(group, kind) ||
    (group.includes(".") && FINITE_KIND.test(kind) && !isStatusOptional(`${group}/${kind}`));
}

export function alwaysReportsRun(group: string, kind: string): boolean {
  return matchesKind(REPORTING_KINDS, `${group}/${kind}`);
}
