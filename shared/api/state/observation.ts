/**
 * For a followed Argo CD or Flux repository, decides whether each application matches Git, and whether it has a problem
 * on the cluster. The CLI and the web UI only format the result.
 * @module
 */
import { MANIFEST_REJECTED } from "./conversion.ts";
import { findDeployerFault } from "./deployer.ts";
import { hasNothingToCheck } from "./questions.ts";
import { SECRET_UNREADABLE } from "./read_only.ts";
import type { ReleaseState, StoredCondition } from "./release_state.ts";

/**
 * How the cluster compares with Git. These values say why there is no result:
 * - `Pending`: the comparison has not finished yet.
 * - `Unconverted`: the Argo CD or Flux object could not be converted to an equivalent Release.
 * - `Unregistered`: the application's destination cluster has not been added to Convoy.
 * - `Blocked`: anything else prevents the comparison, such as a render error, an outage or a pause.
 */
export type Comparison = "Matching" | "Differing" | "Pending" | "Unconverted" | "Unregistered" | "Blocked";

/**
 * The state of an application that Argo CD or Flux deploys and Convoy only observes. `obstacle` and `fault` can each be
 * set without the other. For example, Argo CD can deploy a healthy application that Convoy fails to render.
 */
export interface Observation {
  comparison: Comparison;
  /** Why Convoy cannot compare the application with Git. The application may still be running fine. */
  obstacle?: StoredCondition | undefined;
  /** What is wrong on the cluster: no tool deploys the application, a manifest is rejected, or an object is unhealthy. */
  fault?: StoredCondition | undefined;
}

export function classifyApplication(state: ReleaseState): Observation {
  const { release, conditions: { InSync: { current: inSync }, Healthy: { current: healthy } } } = state;
  const { comparison, obstacle } = compare(state);
  const isRejected = comparison === "Differing" && inSync?.reason === MANIFEST_REJECTED;
  // If Convoy cannot render the newest commit, it checks the objects of an older commit. Argo CD or Flux may have
  // correctly deleted some of those. So only degraded objects count as unhealthy, and missing ones do not.
  const isUnrendered = obstacle?.status === "False" || obstacle?.reason === SECRET_UNREADABLE;
  const isUnhealthy = healthy?.status === "False" &&
    (!isUnrendered || release.status?.healthSummary?.degraded !== 0);
  const fault = findDeployerFault(release) ?? (isRejected ? inSync : isUnhealthy ? healthy : undefined);
  return { comparison, obstacle, fault };
}

function compare(state: ReleaseState): Omit<Observation, "fault"> {
  const { release: { spec }, conditions: { Applied: { current: applied }, InSync: { current: inSync } } } = state;
  const failure = applied?.status === "False" ? applied : undefined;
  if (spec.convertedFrom?.error !== undefined) return { comparison: "Unconverted", obstacle: failure };
  if (applied?.reason === "ClusterNotFound") return { comparison: "Unregistered", obstacle: applied };
  if (failure || ["ClusterUnreachable", "Suspended", SECRET_UNREADABLE].includes(applied?.reason ?? "")) {
    return { comparison: "Blocked", obstacle: applied };
  }
  if (!comparesSource(state) && (spec.observeOnly || applied?.status !== "True")) return { comparison: "Pending" };
  if (inSync?.status === "True" || hasNothingToCheck(state, "InSync")) return { comparison: "Matching" };
  if (inSync?.status === "False") return { comparison: "Differing" };
  const isBlocked = spec.observeOnly && inSync && !["Pending", "NotChecked"].includes(inSync.reason);
  return isBlocked ? { comparison: "Blocked", obstacle: inSync } : { comparison: "Pending" };
}

/**
 * Whether the Release only observes and has rendered the current state of its source. If the rendering is pending or
 * has failed, `InSync` still describes the comparison with older manifests.
 */
export function comparesSource({ release, mode, conditions: { Applied } }: ReleaseState): boolean {
  return mode === "Observe" && Applied.current?.reason === "ObserveOnly" && release.spec.desiredState !== "Retired";
}
