/** Reads the state of a Release from its spec and status. @module */
import { hasUnappliedAttempt } from "../queries/input_revisions.ts";
import { activeRender, appliedRender } from "../queries/active_render.ts";
import { RESTORED } from "../metadata_keys.ts";
import type { Release } from "../kinds/types.ts";
import { UNPRUNED } from "./conversion.ts";
import { isCurrent } from "./is_current.ts";
import { type Mode, selectMode } from "./mode.ts";

/** The conditions that every Release reports. */
export const CONDITION_TYPES = ["Applied", "InSync", "Healthy", "RolloutSucceeded"] as const;
export type ConditionType = typeof CONDITION_TYPES[number] | "LifecycleSucceeded";

/** Returns the name of the table column that shows a condition. */
export function getColumnName(type: string): string {
  return type === "RolloutSucceeded" ? "Rollout" : type;
}

/** Maps the type of each stale condition to the reason why it is stale. */
export type Staleness = Partial<Record<string, string | undefined>>;

/** @param describeStale returns why a loop's results for the Release are stale */
export function readStaleness(describeStale: (loop: "drift" | "health") => string | undefined): Staleness {
  return { InSync: describeStale("drift"), Healthy: describeStale("health") };
}

export interface ConditionState {
  type: ConditionType;
  /**
   * `Outdated` describes an earlier spec, and `OtherRender` a Render that is not the monitored one. `Stale` comes from a loop
   * that is down or behind.
   */
  freshness: "Current" | "Outdated" | "OtherRender" | "Stale" | "Absent";
  /** The condition as stored, whatever its freshness. */
  stored: StoredCondition | undefined;
  /** The stored condition, if it is current. */
  current: StoredCondition | undefined;
  staleCause?: string | undefined;
}

export type StoredCondition = NonNullable<NonNullable<Release["status"]>["conditions"]>[number];

/** What keeps a Release from running the newest revision of its source as it was rendered. */
export const HOLDS = [
  "Paused",
  "Stopped",
  "Retired",
  "Observed",
  "Pinned",
  "Mutated",
  "Frozen",
  "Behind",
  "Unpruned",
] as const;
export type Hold = typeof HOLDS[number];

export interface ReleaseState {
  release: Release;
  mode: Mode;
  /** In the order of {@link HOLDS}. */
  holds: Hold[];
  conditions: Record<ConditionType, ConditionState>;
  /** The applied Render has no object that the drift and health loops could check. */
  isEmpty: boolean;
}

/** @param staleness omitted by a caller that checks the heartbeats itself, or that does not rely on the loops */
export function readReleaseState(release: Release, staleness: Staleness = {}): ReleaseState {
  const { metadata, spec, status } = release;
  const find = (type: ConditionType) => status?.conditions?.find((condition) => condition.type === type);
  const applied = find("Applied");
  // A success in a restored Release describes the time of the backup.
  const isFromBackup = applied?.status === "True" && metadata.annotations?.[RESTORED] !== undefined;
  const isReconciled = isCurrent(applied, release) && !isFromBackup;
  const isEmpty = isReconciled &&
    (applied?.reason === "ObserveOnly"
      ? status?.next?.objects === 0 || !!status?.next?.unmonitored
      : applied?.status === "True" &&
        !status?.waves?.length && (spec.allowEmpty === true || appliedRender(status) !== undefined));
  const monitored = monitoredRenderRef(release);
  const described: Partial<Record<ConditionType, string | undefined>> = {
    InSync: status?.checkedRenderRef,
    Healthy: status?.assessedRenderRef,
  };
  const read = (type: ConditionType): ConditionState => {
    const stored = find(type);
    const staleCause = staleness[type];
    if (staleCause !== undefined) return { type, freshness: "Stale", stored, current: undefined, staleCause };
    if (!stored) return { type, freshness: "Absent", stored, current: undefined };
    // The result of a rollout or an action stands if the controller has seen the new spec and started no other.
    const isValid = type === "InSync" || type === "Healthy" || !applied ? isCurrent(stored, release) : isReconciled;
    // Earlier versions named no Render. The loops have nothing to report for a new Render without objects.
    if (isValid && !isEmpty && (described[type] ?? monitored) !== monitored) {
      return { type, freshness: "OtherRender", stored, current: undefined };
    }
    return { type, freshness: isValid ? "Current" : "Outdated", stored, current: isValid ? stored : undefined };
  };
  const mode = selectMode(release);
  const holds: Record<Hold, unknown> = {
    Paused: spec.suspend,
    Stopped: mode === "Manage" && spec.desiredState === "Suspended",
    Retired: mode === "Retire",
    Observed: mode === "Observe",
    Pinned: status?.pin,
    Mutated: status?.mutations?.length,
    Frozen: status?.freeze,
    Behind: mode === "Manage" && findPendingRevision(release) !== undefined,
    Unpruned: mode === "Manage" ? status?.unpruned : read("InSync").current?.reason === UNPRUNED,
  };
  return {
    release,
    mode,
    holds: HOLDS.filter((hold) => holds[hold]),
    conditions: {
      Applied: read("Applied"),
      InSync: read("InSync"),
      Healthy: read("Healthy"),
      RolloutSucceeded: read("RolloutSucceeded"),
      LifecycleSucceeded: read("LifecycleSucceeded"),
    },
    isEmpty,
  };
}

/** Returns the Render that the drift and health loops must report on: the observed one, or else the active one. */
function monitoredRenderRef({ spec, status }: Release): string | undefined {
  const observed = spec.observeOnly || status?.observedSince ? status?.next : undefined;
  return (observed ?? activeRender(status))?.renderRef ?? status?.renderRef;
}

/** Returns the revision that a deployed Release has read from its source, and that is held back or has failed. */
export function findPendingRevision({ status }: Release): string | undefined {
  if (!status?.source) return undefined;
  if (status.next) return status.next.revision;
  // A Release that waits for its parent has no next Render yet.
  const isHeld = status.conditions?.some(({ type, status, reason }) =>
    type === "Applied" && (status === "False" || reason === "WaitingForDependency")
  );
  return isHeld && hasUnappliedAttempt(status) ? status.attemptedRevision : undefined;
}
