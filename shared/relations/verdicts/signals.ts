/** Reads the problems of a Release from its conditions. @module */
import { isFailedResult } from "../../api/history/mod.ts";
import { isCatchingUp, type NotificationEvent, type Release } from "../../api/mod.ts";
import {
  type ConditionState,
  findDeployerFault,
  hasNothingToCheck,
  hasSucceeded,
  isObservedApplication,
  isRunningHealthy,
  readDeployer,
  readReleaseState,
  readStaleness,
} from "../../api/state/mod.ts";
import type { Condition } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { HeartbeatMonitor } from "../../status/heartbeat/mod.ts";

export type Problem = Exclude<NotificationEvent, "Succeeded" | "ApprovalNeeded">;
export type Staleness = Pick<HeartbeatMonitor, "describeStale"> | undefined;

/** With neither field, the state is unknown, and the last reported one stands. */
export interface Signal {
  /** The condition that shows the problem. */
  present?: Condition | undefined;
  /** The current condition that shows its absence. */
  absent?: Condition | undefined;
}

export function readSignals(release: Release, heartbeats: Staleness): Record<Problem, Signal> {
  // The conditions of a restored Release describe the time of the backup.
  if (isCatchingUp(release)) {
    return { Failed: { present: findRestoredFailure(release) }, Degraded: {}, Unreachable: {}, Drifted: {} };
  }
  const state = readReleaseState(release, readStaleness((loop) => heartbeats?.describeStale(loop, release)));
  const { Applied, InSync, Healthy, RolloutSucceeded } = state.conditions;
  // A problem stands until a current result shows its absence.
  const ifFalse = ({ stored }: ConditionState): Condition | undefined =>
    stored?.status === "False" ? stored : undefined;
  const ifCurrent = (type: "InSync" | "Healthy", ...statuses: string[]): Condition | undefined => {
    const { current } = state.conditions[type];
    if (current && statuses.includes(current.status)) return current;
    return hasNothingToCheck(state, type) ? Applied.current : undefined;
  };
  // A Release that is set to `observeOnly` normally no longer counts as `Failed`. But if its last rollout failed, it
  // counts as `Failed` until it is healthy, because observing repairs nothing.
  const isLeftBroken = isFailedResult(release.status?.history?.at(-1)?.result) && !ifCurrent("Healthy", "True");
  const observation = Applied.current?.reason === "ObserveOnly" && !isLeftBroken ? Applied.current : undefined;
  const deployer = readDeployer(release);
  // Do not clear `Failed` in the middle of `convoy switch`, while neither Convoy nor Argo CD or Flux deploys the
  // application.
  const isSwitching = deployer.type === "Neither" && deployer.isSwitching;
  return {
    Failed: {
      present: findDeployerFault(release) ?? ifFalse(Applied) ?? ifFalse(RolloutSucceeded),
      absent: isSwitching ? undefined : hasSucceeded(state) ? RolloutSucceeded.current : observation,
    },
    Degraded: { present: ifFalse(Healthy), absent: isRunningHealthy(state) ? ifCurrent("Healthy", "True") : undefined },
    Unreachable: {
      present: release.status?.conditions?.find(({ reason }) => reason === "ClusterUnreachable"),
      absent: ifCurrent("Healthy", "True", "False"),
    },
    // After each commit, the objects differ until the other tool has deployed it.
    Drifted: {
      present: isObservedApplication(release) ? undefined : ifFalse(InSync),
      absent: ifCurrent("InSync", "True"),
    },
  };
}

/** A restore ends with the first rollout, which a revision that cannot be rendered never starts. */
function findRestoredFailure({ status }: Release): Condition | undefined {
  const applied = findCondition(status?.conditions, "Applied");
  return applied?.status === "False" && applied.reason !== "RestoreBlocked" ? applied : undefined;
}
