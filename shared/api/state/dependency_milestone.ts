/** Decides how far a rollout waits for an entry of `spec.dependsOn`. @module */
import type { Release } from "../kinds/types.ts";
import { reasonHas } from "./applied_reasons.ts";
import type { Milestone } from "./questions.ts";
import { readReleaseState } from "./release_state.ts";

/**
 * Returns what the dependency must have reached, or undefined if it holds nothing back. The dependencies of a converted
 * Application stand for sync waves. They keep their order, but a broken one holds back only what it would in Argo CD.
 */
export function findMilestone(release: Release, other: Release, until: string | undefined): Milestone | undefined {
  const full = until === "Applied" ? "Applied" : "RolledOut";
  if (release.spec.convertedFrom?.tool !== "ArgoCD") return full;
  const isStrict = full !== "Applied" && hasNewSpec(release) && isInEarlierWave(other, release);
  const { Applied, Healthy, RolloutSucceeded } = readReleaseState(other).conditions;
  const { status, reason = "" } = Applied.stored ?? {};
  // The health of a Release that cannot compare says nothing about what Argo CD has deployed.
  if (other.spec.observeOnly) return isStrict && (!status || reason === "ObserveOnly") ? full : undefined;
  const isStuck = status === "False" && Applied.current || RolloutSucceeded.current?.status === "False" ||
    reasonHas(reason, "targetUnavailable") ||
    reasonHas(reason, "holdsRender") && !reasonHas(reason, "waitsForReleases");
  if (isStuck) return isStrict && other.status?.renderRef && Healthy.stored?.status !== "True" ? full : undefined;
  if (isStrict || !release.status?.renderRef && RolloutSucceeded.stored?.status !== "True") return full;
  const isHeldForHealth = reasonHas(reason, "waitsForReleases") && other.status?.renderRef && hasNewSpec(other) &&
    other.spec.dependsOn?.some((one) => one.until !== "Applied");
  return isHeldForHealth ? undefined : "Applied";
}

/**
 * Whether a converted Release has yet to start the rollout of its spec. A commit to its own files needs no sync of its parent.
 * `appliedGeneration` does not tell, because a Release that is held maintains its active Render under the new spec.
 */
export function hasNewSpec({ metadata, status }: Release): boolean {
  return status?.admittedGeneration !== metadata.generation;
}

/** Whether the health of `other` reaches the Release's own parent. That of an ApplicationSet ignores its Applications. */
function isInEarlierWave(other: Release, release: Release): boolean {
  const parents = other.spec.convertedFrom?.parents ?? [];
  const index = parents.indexOf(release.spec.convertedFrom?.parents?.[0] ?? "");
  return index >= 0 && !parents.slice(0, index).some((key) => key.startsWith("ApplicationSet "));
}
