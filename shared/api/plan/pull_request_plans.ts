/** Finds the Plans that Convoy has created for a pull request. @module */
import type { KubeObject } from "../../kube/client/mod.ts";
import type { Plan } from "../kinds/plan.ts";

/** Annotation that numbers the Plans of one pull request, starting at 1. */
export const PLAN_SEQUENCE = "convoy.kumodo.io/plan-sequence";

/** Annotation: the commit that the GitRepository had when the Plan was created. The plan may fetch a newer one. */
export const PLAN_BASE = "convoy.kumodo.io/plan-base";
/** Annotation: a digest of the repository's Releases and of the files that they read from that commit. */
export const PLAN_INPUTS = "convoy.kumodo.io/plan-inputs";

/** Returns a value that two Plans share only if their base commits give the same Releases the same files. */
export function readPlanInputs({ metadata: { annotations }, status }: Plan): string | undefined {
  const hasOtherBase = status?.result && status.baseCommit !== annotations?.[PLAN_BASE];
  return hasOtherBase ? undefined : annotations?.[PLAN_INPUTS];
}

export function readPlanSequence({ metadata }: Plan): number {
  return Number(metadata.annotations?.[PLAN_SEQUENCE]) || 0;
}

/** Returns the Plans of a pull request, newest first. They are in the GitRepository's namespace. */
export function listPullRequestPlans(
  plans: readonly Plan[],
  repository: Pick<KubeObject, "metadata">,
  number: number,
): Plan[] {
  return plans.filter(({ metadata, spec }) =>
    spec.pullRequest === number && spec.source.name === repository.metadata.name &&
    metadata.namespace === repository.metadata.namespace && !metadata.deletionTimestamp
  ).sort((a, b) => readPlanSequence(b) - readPlanSequence(a));
}

/** Returns the newest finished Plan of a pull request's head commit, or else the one in progress. */
export function findPullRequestPlan(
  plans: readonly Plan[],
  repository: KubeObject,
  { number, commit }: { number: number; commit: string },
): Plan | undefined {
  const matches = listPullRequestPlans(plans, repository, number).filter(({ spec }) => spec.ref === commit);
  return matches.find(({ status }) => status?.result) ?? matches[0];
}

/** Returns the key of the GitRepository, if the Plan belongs to one of its pull requests. */
export function listPlannedSources({ metadata, spec }: Plan): string[] {
  return spec.pullRequest ? [`${metadata.namespace}/${spec.source.name}`] : [];
}
