/** Keeps every cluster supplied while its step updates none, for example because its revision was withdrawn. @module */
import { findLatestPass, type StepRevision } from "../../api/state/mod.ts";
import { participates, type StepResult } from "./context.ts";
import type { ReleaseEvidence } from "./types.ts";

/** Whether a user has deleted or edited the Release, or the cluster has never had it. */
export function needsRestore({ current, excluded, isMissing, isGiven }: ReleaseEvidence): boolean {
  return !current && !excluded && (isMissing === true || isGiven === true);
}

/** A cluster gets the content that passed on it last. A new one gets the last that passed the step and is not withdrawn. */
export function listRestores({ context, clusters, running, isPinned }: StepResult): [string, StepRevision][] {
  const { input, record, records, index } = context;
  if (isPinned || input.spec.suspend || input.opensAt !== input.now) return [];
  const wanted = new Set(running?.wanted);
  const lacking = clusters.own.filter((state) => !state.current && !state.isFrozen && !wanted.has(state));
  if (lacking.length === 0) return [];
  const hasGates = context.step.approval === "Required" ||
    context.step.checks?.some((check) => check.when === "Before");
  const fallback = hasGates || input.isNewestUncertain || record.mayDeploy() ? undefined : findLatestPass(
    clusters.own.flatMap(({ cluster }) => records.get(cluster).passed)
      .filter(({ revision }) => (record.find(revision)?.passedSteps ?? 0) > index),
  );
  return lacking.flatMap(({ cluster }): [string, StepRevision][] => {
    const { revision } = records.get(cluster).passed[0] ?? fallback ?? {};
    const state = records.compare(cluster, revision);
    if (!state || !participates(context, state) || !state.members.some(needsRestore)) return [];
    return [[cluster, { revision: revision!, step: index + 1 }]];
  });
}
