/** Describes the Render that a Release is about to apply, and how. @module */
import type { Release, ReleaseStatus } from "../../api/mod.ts";
import { Blocked } from "../common/blocked.ts";
import type { ClusterChange, ConnectedCluster } from "../common/access.ts";
import type { Rendered } from "../render/renderer.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { RolloutAction } from "../../render/pipeline/mod.ts";
import type { ApplyItem } from "./items.ts";
import { applyOverridesToAll, MutationError, overridesKey } from "../../cluster/apply/mod.ts";

/** A Render that can be loaded on demand. */
export interface Candidate {
  /** Identifies everything that the Render depends on. */
  inputs: string;
  source: NonNullable<ReleaseStatus["source"]>;
  load(cluster?: ClusterChange): Promise<Rendered | Blocked>;
}

/** Specifies which objects of the desired Render a reconcile applies, and whether a rollout starts. */
export interface ApplyPlan {
  /** `All` sends every object, `Remaining` continues an unfinished apply, and `Drifted` follows a finished one. */
  scope: "All" | "Remaining" | "Drifted";
  /**
   * - `Start`: a new rollout, with all hooks.
   * - `Resume`: the same Render after a suspension, retirement or observation. Waves start again, after lower cluster waves.
   * - `Retry`: waves start again, and failed hooks run again.
   * - `Reevaluate`: mutations changed what a successful rollout runs. Finished waves stay finished.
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
  const settings = [
    render.targetNamespace,
    render.helm?.upgradeCRDs,
    createNamespace,
    adoptManagers,
    serviceAccountName,
    desiredState,
    // `spec.hub` is appended only if it is set, so that the stored digests of Releases without it remain valid.
    ...spec.hub ? [spec.hub] : [],
  ];
  return sha256(canonicalJson(settings.map((value) => value ?? null))).slice(0, 32);
}

interface SelectedRender extends Pick<Candidate, "source"> {
  cluster: ConnectedCluster;
  /** Whether it is the active Render or that of an automatic rollback, selected because the desired one is blocked. */
  isFallback: boolean;
}

/** A Render that is ready to be applied. */
export interface DesiredState extends SelectedRender, Pick<Candidate, "inputs"> {
  rendered: Rendered;
  /** The rendered objects, including hooks, with overrides applied. */
  objects: readonly Unstructured[];
  mutations: NonNullable<ReleaseStatus["mutations"]>;
  /** The objects that are not hooks. */
  items: readonly ApplyItem[];
  plan: ApplyPlan;
  action: RolloutAction;
}

/** A Render that is fully applied and was therefore not loaded. */
export interface SettledState extends SelectedRender {
  settledRef: string;
}

export function isSettled(selected: DesiredState | SettledState): selected is SettledState {
  return "settledRef" in selected;
}

/**
 * Whether `rendered` was loaded as the target of an automatic rollback. A Render of the same name that comes from the
 * source is not, and is recognized by its artifact digest.
 */
export function isRollbackTarget({ remediation }: ReleaseStatus, { renderRef, digest }: Rendered): boolean {
  return remediation?.rollback?.renderRef === renderRef && digest === undefined;
}

/** Applies the overrides. Returns `Blocked` with RenderFailed if a mutation does not fit an object. */
export function applyOverrides(
  ...input: Parameters<typeof applyOverridesToAll>
): ReturnType<typeof applyOverridesToAll> | Blocked {
  try {
    return applyOverridesToAll(...input);
  } catch (error) {
    if (error instanceof MutationError) return new Blocked("RenderFailed", error.message);
    throw error;
  }
}

/** Returns the value for `status.appliedOverrides`. */
export function overridesDigest(release: Release, now: number): string {
  const key = overridesKey(release, now);
  return key === "" ? "none" : sha256(key).slice(0, 32);
}
