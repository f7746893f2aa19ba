/** Decides how much of a Render has to be applied. @module */
import { activeRender, getRestoreState, isDeletionPostponed, type Release } from "../../api/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { overridesKey } from "../../cluster/apply/mod.ts";
import {
  type ClusterChange,
  isActionRunning,
  isHealthUnreachable,
  isReapplyRequested,
  rolloutStatus,
} from "../common/mod.ts";
import type { Uses } from "../context.ts";

/** Specifies which objects of the desired Render a reconcile applies, and whether a rollout starts. */
export interface ApplyPlan {
  /** `All` sends every object, `Remaining` continues an unfinished apply, and `Drifted` follows a finished one. */
  scope: "All" | "Remaining" | "Drifted";
  /**
   * How this apply starts a rollout. Waves order the objects of one Release, and cluster waves order the Releases of
   * one cluster.
   * - `Start`: a new rollout, with all hooks.
   * - `Resume`: the same manifests are deployed again, after the Release was scaled to zero, was uninstalled with
   *   `convoy retire`, had `observeOnly`, or was removed and then restored. It waits for lower cluster waves, and its
   *   own waves start again.
   * - `Retry`: waves start again, and failed hooks run again.
   * - `Reevaluate`: patches stored on the Release (mutations) have changed the objects of a successful rollout.
   *   Finished waves stay finished.
   */
  rollout?: "Start" | "Resume" | "Retry" | "Reevaluate";
  /**
   * The name of the previous Render. It is set for `Start` if that Render is fully applied and the new Render is the
   * only reason to apply. Objects that are the same in both Renders may then be skipped.
   */
  baseline?: string;
}

/**
 * Returns the value for `status.appliedSettings`. It covers the fields that affect an apply without changing the Render.
 * Changing another field, such as `spec.interval` or `spec.suspend`, must not revert manual edits.
 */
export function settingsDigest({ spec }: Release): string {
  const { render, createNamespace, adoptManagers, serviceAccountName, desiredState } = spec;
  const { excludeFromCheck: _, ...hub } = spec.hub ?? {};
  const settings = [
    render.targetNamespace,
    render.helm?.upgradeCRDs,
    createNamespace,
    adoptManagers,
    serviceAccountName,
    desiredState,
    // `spec.hub` is appended only if it is set, so that the stored digests of Releases without it remain valid.
    ...spec.hub ? [hub] : [],
  ];
  return sha256(canonicalJson(settings.map((value) => value ?? null))).slice(0, 32);
}

/** Returns the value for `status.appliedOverrides`. */
export function overridesDigest(release: Release, now: number): string {
  const key = overridesKey(release, now);
  return key === "" ? "none" : sha256(key).slice(0, 32);
}

/** Whether the spec has other settings or overrides than the last apply. */
export function hasUnappliedSettings(release: Release, now: number): boolean {
  const settings = settingsDigest(release);
  const overrides = overridesDigest(release, now);
  const { appliedSettings = settings, appliedOverrides = overrides } = release.status ?? {};
  return appliedSettings !== settings || appliedOverrides !== overrides;
}

/** Plans the apply of `renderRef`. The result depends only on stored state, not on caches. */
export function planApply(
  ctx: Uses<"release" | "status" | "wallTime" | "syncRequest">,
  renderRef: string,
  cluster: ClusterChange,
): ApplyPlan {
  const { release, status, wallTime } = ctx;
  const active = activeRender(status)?.renderRef;
  if (cluster === "Replaced" || active === undefined) return { scope: "All", rollout: "Start" };
  if (active !== renderRef) {
    const isBaseline = !getRestoreState(release) &&
      planApply(ctx, active, cluster).scope === "Drifted";
    return { scope: "All", rollout: "Start", ...(isBaseline ? { baseline: active } : {}) };
  }
  const result = rolloutStatus(status);
  const isRunning = release.spec.desiredState === "Running";
  const newAction = status.lifecycle?.id === release.status?.lifecycle?.id ? undefined : status.lifecycle?.action;
  const overridesChanged = status.appliedOverrides !== overridesDigest(release, wallTime);
  const sync = isReapplyRequested(ctx) || cluster === "Restored";
  const isResumeRequested = isActionRunning(status) && status.lifecycle?.action === "Resume" &&
    (sync || overridesChanged);
  if (
    status.interruptedBy === "Retirement" || status.observedSince || (isResumeRequested && result !== "Unknown") ||
    (status.interruptedBy === "Handover" && !isDeletionPostponed(release)) ||
    // The last rollout ran while suspended, with no replicas, so it has not shown that the workloads can run.
    (isRunning && status.history?.at(-1)?.result === "Suspended")
  ) return { scope: "All", rollout: "Resume" };
  // A sync retries a failed rollout. The Restart and Suspend actions also request a sync, but they must not retry,
  // because that would run failed hooks again.
  const retries = sync && result === "False" && newAction !== "Restart" && newAction !== "Suspend";
  // An automatic retry waits until the health loop can reach the cluster. Without health results it would time out.
  const isRemediated = status.interruptedBy === "Remediation" && !isHealthUnreachable(status);
  if (retries || isRemediated || status.interruptedBy === "Suspend") return { scope: "All", rollout: "Retry" };
  if (overridesChanged && isRunning && result === "True") return { scope: "All", rollout: "Reevaluate" };
  if (sync || overridesChanged) return { scope: "All" };
  const isApplied = status.renderRef === renderRef && status.appliedGeneration !== undefined &&
    (status.appliedGeneration === release.metadata.generation || status.appliedSettings === settingsDigest(release));
  return { scope: isApplied ? "Drifted" : "Remaining" };
}
