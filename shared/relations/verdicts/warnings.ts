/** Finds the problems that remain after a successful rollout. @module */
import type { Release, ReleaseSet } from "../../api/mod.ts";
import { hasOnlyOldFaults, listConditions, listKeptFieldsWarnings, mayRecover } from "../../api/state/mod.ts";
import { formatList, formatNames } from "../../base/format/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { Progress } from "./observation.ts";

export function describeUnpruned({ status }: Release): string[] {
  return status?.unpruned ? [`objects that were removed from the Render are not pruned: ${status.unpruned}`] : [];
}

/**
 * Returns a warning if the Release is unhealthy. Use it when the user waits for one revision, and a later revision has
 * replaced it. The user would otherwise miss the problem while the later rollout is running or paused. A Release that
 * applies other Releases gets no warning, because its health only repeats theirs.
 */
export function describeLaterHealth(release: Release): string[] {
  const problem = !release.spec.hub && describeCurrentProblem(release, "Healthy");
  return problem ? [problem] : [];
}

/** Returns one warning for each kind of problem among the Releases of a set. */
export function listMemberWarnings(members: readonly Release[]): string[] {
  return [...Map.groupBy(members, describeMemberProblem)].flatMap(([problem, releases]) => {
    if (!problem) return [];
    const names = formatNames(releases.map(({ metadata }) => metadata.name));
    const { name, namespace } = releases[0]!.metadata;
    return `these Releases ${problem}: ${names}. For the cause, run "convoy status ${name} -n ${namespace}"`;
  });
}

function describeMemberProblem(release: Release): string | undefined {
  if (describeCurrentProblem(release, "Healthy")) return "were last reported as not healthy";
  if (findCondition(listConditions(release), "RolloutSucceeded")?.status === "False") return "have a failed rollout";
  if (release.status?.unpruned) return "have objects that were removed from the Render but are not pruned";
  const kept = listKeptFieldsWarnings(release.status);
  return kept.length > 0 ? `differ from their Render (${formatList(kept)})` : undefined;
}

/** A rollout's result is final, so it does not show a later failure or drift. */
export function describeCurrentProblem(release: Release, type: "Healthy" | "InSync"): string | undefined {
  const condition = findCondition(listConditions(release), type);
  if (!condition) return undefined;
  const { status, reason, message, lastTransitionTime = "" } = condition;
  // The rollout's own progress can stay in the condition for a moment after it has finished.
  const isProgressingAgain = type === "Healthy" && reason === "Progressing" &&
    Date.parse(lastTransitionTime) > Date.parse(release.status?.history?.at(-1)?.finishedAt ?? "");
  if (status !== "False" && !isProgressingAgain) return undefined;
  // The condition can be stale, or older than the sync that has just repaired the objects.
  return `the rollout succeeded, but ${type} was last reported as ${status}: ${message}`;
}

export function describeDeletions(set: ReleaseSet): string[] {
  const conditions = ["DeletionBlocked", "DeletionPending"].map((type) => findCondition(set.status?.conditions, type));
  return conditions.flatMap((one) =>
    one?.status === "True" ? `ReleaseSet ${keyOf(set)} still waits: ${one.message}` : []
  );
}

/**
 * Returns undefined unless the Release is degraded or progressing. `Healthy` can be older than a repair, so a failure must last.
 * @param isForRevision whether only that counts which the health loop holds against the deployed revision
 */
export function checkHealth(
  release: Release,
  isForRevision = true,
): Extract<Progress<never>, { pending: string }> | undefined {
  const { metadata, status } = release;
  const healthy = findCondition(status?.conditions, "Healthy");
  if (healthy?.status !== "False" && healthy?.reason !== "Progressing") return undefined;
  if (isForRevision && hasOnlyOldFaults(release)) return undefined;
  const pending = `Release "${metadata.name}" is not healthy: ${healthy.reason}: ${healthy.message}`;
  return healthy.status === "False" && !(isForRevision && mayRecover(release))
    ? { pending, failsIfLasting: pending }
    : { pending };
}
