/** Keeps a wait for a ReleaseSet from succeeding while the Releases that it has deployed are unhealthy. @module */
import { durationMs, type Release, type ReleaseSet, SET_ROLLOUT } from "../../shared/api/mod.ts";
import {
  findClusterStep,
  findReleaseStep,
  isHeldFromSet,
  isNewerRevision,
  listAwaitedClusters,
  listSteps,
  parseStepRevision,
  POD_SETTLE_MS,
  readReleaseState,
} from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import {
  checkHealth,
  describeMissingClusters,
  describeSettling,
  formatSet,
  type Progress,
} from "../../shared/relations/mod.ts";
import { listMembers } from "./client.ts";

interface Problem {
  subject: string;
  message: string;
  /** Otherwise the workloads are still starting. */
  hasFailed: boolean;
}

/**
 * Returns why a wait for the ReleaseSet's promotion steps cannot succeed yet: a Release is unhealthy, its new Pods have
 * not stayed up long enough, or a step waits for a Cluster that does not exist. Returns undefined if none of these
 * applies.
 * @param steps the numbers of the steps to check, starting at 1. By default, all steps are checked
 * @param revision if set, the Releases that have moved on to a newer revision are ignored
 */
export async function checkSetHealth(
  client: KubeClient,
  set: ReleaseSet,
  steps?: readonly number[],
  revision?: string,
  isForRevision = true,
): Promise<Progress<never> | undefined> {
  // A step without clusters of its own is about those of the earlier steps.
  const isInScope = (step: number | undefined): boolean =>
    !steps || step === undefined ||
    steps.some((own) => own === step || (own > step && listSteps(set)[own - 1]?.ownClusters === 0));
  const counts = (step: number | undefined, given: string | undefined): boolean =>
    isInScope(step) && !(revision && isNewerRevision(set, given, revision));
  const missing = listAwaitedClusters(set, listSteps(set).filter(({ step }) => isInScope(step)));
  if (missing.length > 0) return { pending: describeMissingClusters(missing) };

  // A user who may read only the set still sees its first problems.
  const members = await ignoreForbidden(listMembers(client, set));
  const findGiven = ({ metadata }: Release): string | undefined =>
    parseStepRevision(metadata.annotations?.[SET_ROLLOUT])?.revision;
  const problems =
    members?.flatMap((release) =>
      counts(findReleaseStep(set, release), findGiven(release)) && findProblem(set, release, isForRevision) || []
    ) ?? (set.status?.problems ?? []).flatMap(({ cluster, reason, message }): Problem[] => {
      const step = findClusterStep(set, cluster);
      const isUnhealthy = reason === "Degraded" && counts(step, listSteps(set)[(step ?? 0) - 1]?.revision);
      return isUnhealthy ? [{ subject: `cluster ${cluster}`, message, hasFailed: true }] : [];
    });
  const worst = problems.find(({ hasFailed }) => hasFailed) ?? problems[0];
  if (!worst) {
    // Wait until each Release's new Pods have stayed up long enough. A passed step does not prove that, because after a
    // rollback the ReleaseSet passes the step earlier. Skip this wait if the step's `soak` is shorter than the time
    // that Pods must stay up.
    const settling = members?.find((release) => {
      const step = findReleaseStep(set, release);
      return release.status?.history?.at(-1)?.isSettling && isAnswerable(set, release) &&
        counts(step, findGiven(release)) && !hasShortSoak(set.spec.strategy.steps?.[(step ?? 0) - 1] ?? {});
    });
    return settling && { pending: describeSettling(settling) };
  }
  const others = formatNames(problems.filter((problem) => problem !== worst).map(({ subject }) => subject));
  const pending = `${worst.subject} is not healthy: ${worst.message}${others && `; also unhealthy: ${others}`}`;
  const advice = `For details, run "convoy status releaseset/${set.metadata.name}"`;
  return {
    pending,
    ...worst.hasFailed && { failsIfLasting: `${formatSet(set)}: ${pending}. ${advice}` },
  };
}

/** The set does not answer for a Release that a user holds, that only observes, or that it no longer selects. */
function isAnswerable(set: ReleaseSet, release: Release): boolean {
  return !isHeldFromSet(readReleaseState(release)) && !release.spec.observeOnly &&
    !set.status?.unmatched?.releases.includes(release.metadata.name);
}

function hasShortSoak({ soak }: { soak?: string | undefined }): boolean {
  return soak !== undefined && durationMs(soak) < POD_SETTLE_MS;
}

function findProblem(set: ReleaseSet, release: Release, isForRevision: boolean): Problem | undefined {
  const problem = isAnswerable(set, release) && checkHealth(release, isForRevision);
  if (!problem) return undefined;
  const { message } = readReleaseState(release).conditions.Healthy.stored!;
  return { subject: `Release ${release.metadata.name}`, message, hasFailed: problem.failsIfLasting !== undefined };
}
