/** Reads the state of a Release and its Cluster for the rollout planner. @module */
import { type Cluster, type Release, SET_UPDATED_AT } from "../../../shared/api/mod.ts";
import {
  findRolloutResult,
  hadRolledOut,
  hasSucceeded,
  isHeldFromSet,
  readReleaseState,
} from "../../../shared/api/state/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import type { Condition } from "../../../shared/kube/client/mod.ts";
import type { ClusterState } from "../plan/plan.ts";

/** The rollout state of a Release at its current generation. */
export interface MemberState extends Pick<ClusterState, "health" | "rolledOutAt" | "isUnconfirmed" | "awaitsSync"> {
  /** Whether a user has suspended, pinned, scaled down, retired or deleted the Release. */
  isHeld: boolean;
  /** The first failed condition, or else the first one that is not True. */
  cause?: Pick<Condition, "reason" | "message"> | undefined;
}

export function readMemberState(release: Release): MemberState {
  const state = readReleaseState(release);
  const applied = state.conditions.Applied.current;
  const isHeld = isHeldFromSet(state);
  if (release.spec.observeOnly) {
    return { health: "None", isHeld, cause: applied?.status === "False" ? applied : undefined };
  }
  // The other conditions describe the previous revision, which keeps running.
  if (applied?.reason === "WaitingForSync") return { health: "Progressing", awaitsSync: true, isHeld, cause: applied };
  const rollout = findRolloutResult(state);
  const healthy = state.conditions.Healthy.current;
  const updatedAt = Date.parse(release.metadata.annotations?.[SET_UPDATED_AT] ?? "") || 0;
  const hasFailedRevision = applied?.status === "False" && state.holds.includes("Behind");
  const rolledOutAt = rollout?.status === "True" && !hasFailedRevision
    ? Math.max(updatedAt, Date.parse(rollout.lastTransitionTime))
    : undefined;
  const failed = [applied, rollout, rolledOutAt === undefined ? undefined : healthy].find((c) => c?.status === "False");
  return {
    health: failed ? "Failed" : hasSucceeded(state) ? "Succeeded" : "Progressing",
    rolledOutAt,
    isUnconfirmed: !hadRolledOut(state),
    isHeld,
    cause: failed ?? [applied, rollout, healthy].find((c) => c && c.status !== "True"),
  };
}

/** Reads a Cluster's Reachable condition. A Cluster that has not been probed yet counts as unreachable. */
export function readReachability(
  { metadata, spec, status }: Cluster,
): { unreachableSince?: number; isSuspended: boolean; message: string } {
  const reachable = findCondition(status?.conditions, "Reachable");
  const isSuspended = spec.suspend === true;
  if (reachable?.status === "True" && !isSuspended) return { isSuspended, message: "" };
  const since = reachable?.lastTransitionTime ?? metadata.creationTimestamp ?? "";
  const message = isSuspended
    ? "The Cluster is suspended (spec.suspend)"
    : reachable?.message ?? "The Cluster has not been probed yet";
  return { unreachableSince: Date.parse(since) || 0, isSuspended, message };
}
