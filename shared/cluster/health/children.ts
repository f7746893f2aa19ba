/** Assesses the Releases and ReleaseSets that a parent applies. The message is the child's own cause. @module */
import { API_VERSION, type Release, type ReleaseSet } from "../../api/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { degradeAfterRetries, degraded, healthy, matchCondition, progressing, suspended } from "./helpers.ts";
import type { Assessment, HealthContext } from "./types.ts";
import {
  describeSetWait,
  describeUnhealthy,
  type DesignedWait,
  DesignedWaits,
  formatSetHeadline,
  getRolloutCondition,
  hasRolledOut,
  isAtRest,
  isCurrent,
  isPromotion,
  readReleaseState,
  type ReleaseState,
} from "../../api/state/mod.ts";

const NOT_RECONCILED = "its spec is not reconciled yet";

/**
 * Whether a parent's rollout is independent of the object. The applications of a following root report their own problems,
 * and so does any that another tool deploys.
 */
export function isIndependent(object: JsonObject, { isFollowing = false }: HealthContext): boolean {
  if (object["apiVersion"] !== API_VERSION) return false;
  return isFollowing || (object["kind"] === "Release" && getField(object, "spec", "observeOnly") === true &&
    getField(object, "spec", "convertedFrom") !== undefined);
}

/**
 * Returns the health of a child Release that is being deleted, but cannot uninstall until it is unpaused. Its health is
 * Suspended, like that of any other paused Release. Returns undefined for any other object.
 */
export function assessPausedDeletion(object: JsonObject): Assessment | undefined {
  if (object["apiVersion"] !== API_VERSION || object["kind"] !== "Release") return undefined;
  const { release, conditions: { Applied: { current } } } = readReleaseState(object as unknown as Release);
  return release.spec.suspend && current?.reason === "Suspended" ? suspended(current.message) : undefined;
}

export function assessReleaseSet(object: JsonObject, ctx: HealthContext): Assessment {
  const set = object as unknown as ReleaseSet;
  // An unmerged pull request must not delay the parent's waves and pruning.
  if (set.spec.items?.pullRequests && set.status?.revision) return healthy("its pull requests are listed");
  const rollout = getRolloutCondition(set);
  if (!rollout || !isCurrent(rollout, set)) return { ...progressing(NOT_RECONCILED), isUndeployed: true };
  const message = formatSetHeadline(set);
  if (rollout.status === "False") return { ...degraded(message), isUndeployed: true };
  if (rollout.status === "True") return healthy(message);
  const wait = new DesignedWaits(ctx.listNeighbors).find(set);
  return { ...assessWait(wait, describeSetWait(set, wait)), isPromoting: isPromotion(wait), isUndeployed: true };
}

export function assessRelease(object: JsonObject, ctx: HealthContext): Assessment {
  const state = readReleaseState(object as unknown as Release);
  const { Applied, Healthy, RolloutSucceeded } = state.conditions;
  const failure = [Healthy.current, RolloutSucceeded.current].find((condition) => condition?.status === "False");
  if (failure) return degraded(failure.message);
  if (!Applied.current) return progressing(NOT_RECONCILED);
  const rejection = matchCondition(object, "Applied", "False");
  if (rejection) return degradeAfterRetries(rejection.message, rejection, object, ctx);

  const { metadata, status = {} } = state.release;
  const wait = new DesignedWaits(ctx.listNeighbors).find(state.release);
  const lacksSpec = wait !== undefined && status.next !== undefined && status.appliedGeneration !== metadata.generation;
  const isUndeployed = lacksSpec || Boolean(status.healthSummary?.undeployed);
  return { ...assessProgress(state, wait), isPromoting: isPromotion(wait), isUndeployed };
}

function assessProgress(state: ReleaseState, wait: DesignedWait | undefined): Assessment {
  const { release: { status }, mode, conditions: { Applied, Healthy, RolloutSucceeded } } = state;
  const applied = Applied.current!;
  if (mode === "Retire" || applied.reason === "WaitingForSync") return suspended(applied.message);
  if (Healthy.current?.status === "Unknown" && status?.waves?.length) return progressing(Healthy.current.message);
  if (mode !== "Observe") {
    // The other conditions describe the previous Render.
    if (applied.status !== "True") return assessWait(wait, applied.message);
    if (!hasRolledOut(state)) return progressing(RolloutSucceeded.current?.message ?? NOT_RECONCILED);
    if (state.holds.includes("Stopped")) return suspended("its workloads are scaled to zero");
  }
  const unhealthy = describeUnhealthy(state);
  return unhealthy ? progressing(unhealthy) : healthy(Healthy.current?.message ?? "");
}

function assessWait(wait: DesignedWait | undefined, message: string): Assessment {
  return isAtRest(wait) ? suspended(message) : progressing(message);
}
