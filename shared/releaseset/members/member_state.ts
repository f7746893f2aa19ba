/** Reads the state of a Release and its Cluster for the rollout planner. @module */
import {
  type Cluster,
  getRestoreState,
  type Release,
  type ReleaseInventory,
  SET_ROLLOUT,
  SET_UPDATED_AT,
} from "../../api/mod.ts";
import {
  type Evidence,
  findRolloutResult,
  formatNamespaceFlag,
  hadRolledOut,
  hasExpired,
  hasNothingToCheck,
  hasRolledOut,
  hasSucceeded,
  isHeldFromSet,
  isRollbackReason,
  mayRecover,
  parseSetRevision,
  parseStepRevision,
  readEvidence,
  readReleaseState,
  reasonHas,
  type ReleaseState,
} from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { Condition } from "../../kube/client/mod.ts";
import type { ReleaseEvidence, RolloutState } from "../steps/mod.ts";

type Rollout = Pick<
  RolloutState,
  | "health"
  | "isFailureFinal"
  | "rolledOutAt"
  | "isUnconfirmed"
  | "steadySince"
  | "steadyCause"
  | "settlesAt"
  | "podsUnknown"
  | "isDown"
  | "hasFailingPods"
  | "tolerated"
  | "controllerWait"
  | "difference"
  | "awaitsSync"
  | "overwrites"
  | "stall"
  | "stallCause"
>;

/** The first failed condition, or else the first one that is not True. */
type Cause = Pick<Condition, "reason" | "message"> | undefined;

/** The rollout state of a Release at its current generation. */
export interface MemberState extends
  Rollout,
  Pick<
    ReleaseEvidence,
    | "doubt"
    | "restore"
    | "isRejected"
    | "isOnlyPaused"
    | "lastUpdate"
    | "migratedRevision"
    | "workloads"
    | "deferredPrune"
  > {
  /** Whether a user has suspended, pinned, scaled down, retired or deleted the Release. */
  isHeld: boolean;
  cause?: Cause;
}

/**
 * Reads the state from the Release's spec, conditions and inventory. An expired pin counts as a hold until the Release
 * controller has removed `status.pin`, because the conditions describe the pinned Render until then.
 * @param now in ms since the epoch
 */
export function readMemberState(stored: Release, now = 0, inventory?: ReleaseInventory): MemberState {
  const isUnpinned = hasExpired(stored, stored.spec.pin, now) && !stored.status?.pin;
  const release = isUnpinned ? { ...stored, spec: { ...stored.spec, pin: undefined } } : stored;
  const state = readReleaseState(release);
  const evidence = readEvidence(release, inventory);
  const rollout = readRollout(state, evidence);
  const isHeld = isHeldFromSet(state);
  const doubt = describeDoubt(state);
  return {
    ...rollout,
    isHeld,
    isOnlyPaused: isHeld &&
      !isHeldFromSet({ ...state, release: { ...release, spec: { ...release.spec, suspend: false } } }),
    workloads: evidence?.workloads,
    deferredPrune: readDeferredPrune(release),
    doubt: doubt && `${release.metadata.name} ${doubt}`,
    restore: readRestore(state),
    isRejected: release.spec.pin !== undefined ||
      (isHeld && state.conditions.RolloutSucceeded.stored?.status === "False"),
    lastUpdate: parseStepRevision(release.metadata.annotations?.[SET_ROLLOUT]),
    migratedRevision: readMigratedRevision(release),
  };
}

function readMigratedRevision({ status = {} }: Release): string | undefined {
  const { history = [] } = status;
  const migrated = history.findLast(({ hooksPending }) => !hooksPending)?.renderRef;
  return history.filter(({ renderRef }) => renderRef === migrated).map(({ reason }) => parseSetRevision(reason))
    .findLast(Boolean);
}

function readDeferredPrune({ metadata: { name }, status }: Release): MemberState["deferredPrune"] {
  // The later Releases keep such objects themselves.
  if (status?.heldBy) return undefined;
  const { deferredPrune: digest, unpruned = "pruning has not finished" } = status ?? {};
  return digest ? { digest, message: `${name} still has removed objects: ${unpruned}` } : undefined;
}

function readRestore({ release, conditions }: ReleaseState): MemberState["restore"] {
  const restored = getRestoreState(release);
  if (!restored || restored.checked || release.spec.observeOnly) return undefined;
  return conditions.Applied.stored?.reason === "RestoreBlocked" ? "RestoreBlocked" : "RestorePending";
}

function readRollout(state: ReleaseState, evidence: Evidence | undefined): Rollout & { cause?: Cause } {
  const { metadata, spec, status } = state.release;
  const applied = state.conditions.Applied.current;
  if (spec.observeOnly) return { health: "None", cause: applied?.status === "False" ? applied : undefined };
  // The other conditions describe the previous revision, which keeps running.
  if (applied?.reason === "WaitingForSync") {
    return { health: "Progressing", awaitsSync: true, ...status?.overwrites && { overwrites: true }, cause: applied };
  }
  const isHeldBack = reasonHas(applied?.reason, "holdsRender") && !isRollbackReason(applied?.reason) &&
    applied?.reason !== "RestoreBlocked";
  const rollout = isHeldBack && state.holds.includes("Behind") ? undefined : findRolloutResult(state);
  const reported = state.conditions.Healthy.current;
  const isSound = evidence?.isSound && ["Healthy", "Progressing", "Degraded"].includes(reported?.reason ?? "");
  // A fault of Pods that run another template is not the revision's.
  const fault = evidence?.fault && !evidence.difference?.isInPods
    ? { status: "False", reason: "Degraded", message: evidence.fault }
    : undefined;
  const healthy = isSound
    ? undefined
    : fault ?? (reported && mayRecover(state.release) ? { ...reported, status: "Unknown" } : reported);
  const updatedAt = Date.parse(metadata.annotations?.[SET_UPDATED_AT] ?? "") || 0;
  const hasFailedRevision = applied?.status === "False" && state.holds.includes("Behind");
  const rolledOutAt = rollout?.status === "True" && !hasFailedRevision
    ? Math.max(updatedAt, Date.parse(rollout.lastTransitionTime))
    : undefined;
  const conditions = [applied, rollout, rolledOutAt === undefined ? undefined : healthy];
  const failure = conditions.find((condition) => condition?.status === "False");
  const failed = hasRetriesLeft(state) ? undefined : failure;
  const isRetrying = hasRetriesLeft(state) && (failure !== undefined || status?.remediation !== undefined);
  const isSucceeded = !failed &&
    (hasSucceeded(state) || (isSound && hasRolledOut(state) && (spec.desiredState ?? "Running") === "Running"));
  const inSync = state.conditions.InSync.current;
  const difference = evidence?.difference ??
    (inSync?.status === "False" ? { message: inSync.message, isInPods: false } : undefined);
  const isSteady = isSucceeded && !difference && (inSync?.status === "True" || hasNothingToCheck(state, "InSync"));
  // The Release and its inventory come from separate watches, so either can be the older one.
  const isDisputed = isSucceeded && !hasSucceeded(state) && !evidence?.hasUnhealthy;
  return {
    health: failed ? "Failed" : isSucceeded ? "Succeeded" : "Progressing",
    isFailureFinal: failed !== undefined && isAboutRevision(applied, rollout?.status === "False" || failed === healthy),
    rolledOutAt,
    isUnconfirmed: !hadRolledOut(state),
    steadySince: undefined,
    ...isSteady && readSteadyPeriod(state, rolledOutAt ?? 0, evidence),
    settlesAt: evidence?.settlesAt,
    podsUnknown: evidence?.podsUnknown ?? (isDisputed ? "its health is being reassessed" : undefined),
    isDown: evidence?.isDown,
    hasFailingPods: applied && !isHeldBack && evidence?.hasFailingPods,
    tolerated: evidence?.tolerated,
    controllerWait: evidence?.controllerWait,
    stall: isRetrying ? "Retrying" : isHeldBack ? "HeldBack" : undefined,
    stallCause: isHeldBack ? applied?.message.slice(0, 300) : undefined,
    difference,
    cause: failed ?? [applied, rollout, healthy].find((condition) => condition && condition.status !== "True"),
  };
}

/** Finds the last event that restarts a soak period. `Healthy` also changes with routine activity, so evidence replaces it. */
function readSteadyPeriod(
  { release, conditions: { Healthy, InSync } }: ReleaseState,
  rolledOutAt: number,
  evidence: Evidence | undefined,
): Pick<Rollout, "steadySince" | "steadyCause"> {
  const parse = (time: string | undefined): number => Date.parse(time ?? "") || 0;
  const { time, cause } = [
    { time: Math.max(rolledOutAt, parse(release.status?.history?.at(-1)?.finishedAt)), cause: "the rollout finished" },
    evidence
      ? evidence.recovery
      : { time: parse(Healthy.current?.lastTransitionTime), cause: "the objects became healthy" },
    { time: parse(InSync.current?.lastTransitionTime), cause: "the objects were found in sync" },
  ].filter((event) => event !== undefined).reduce((latest, event) => event.time > latest.time ? event : latest);
  return { steadySince: time, steadyCause: cause };
}

/** Whether `spec.remediation` is going to retry the failed rollout, or is doing so. */
function hasRetriesLeft({ release: { spec, status }, conditions }: ReleaseState): boolean {
  if (status?.remediation?.rollback) return false;
  const isRunning = conditions.RolloutSucceeded.current?.status === "Unknown";
  return status?.remediation?.nextRetryAt !== undefined || (isRunning && (spec.remediation?.retries ?? 0) !== 0);
}

/**
 * Whether the set's revision caused the Release's failure, so that a rollback can help. A missing source, a missing
 * cluster or a pending handover of an object is not caused by the revision.
 */
function isAboutRevision(applied: Cause, hasRolloutFailed: boolean): boolean {
  const reason = applied?.reason ?? "";
  if (["RenderFailed", "EmptyRender"].includes(reason) || isRollbackReason(reason)) return true;
  return hasRolloutFailed &&
    ["Applied", "Progressing", "ApplyFailed", "HookFailed"].includes(reason);
}

/** Says why the Release may run something other than its spec. It reads the spec, so a request counts at once. */
function describeDoubt({ release: { metadata, spec }, mode, holds }: ReleaseState): string | undefined {
  if (mode === "Delete") return "is being deleted";
  if (spec.pin) return "is pinned or rolled back";
  if (spec.suspend) return "is paused";
  if ((spec.desiredState ?? "Running") !== "Running") {
    return `is stopped or retired until convoy resume ${metadata.name}${formatNamespaceFlag({ metadata })}`;
  }
  if (spec.observeOnly) return "only observes";
  return holds.includes("Mutated") ? "is mutated" : undefined;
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
