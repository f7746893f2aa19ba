/** Describes the Render that a Release is about to apply, and how. @module */
import type { Release, ReleaseStatus, RenderRow } from "../../api/mod.ts";
import { Blocked, type ClusterChange, type ConnectedCluster } from "../common/mod.ts";
import type { Rendered } from "../render/renderer.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { ApplyItem } from "./items.ts";
import { applyOverridesToAll, MutationError } from "../../cluster/apply/mod.ts";
import type { ApplyPlan } from "./plan_apply.ts";
import type { Revisions } from "../../api/state/mod.ts";
import type { RolloutKind } from "../diff/mod.ts";

/** A Render that can be loaded on demand. */
export interface Candidate {
  /** Identifies everything that the Render depends on. */
  inputs: string;
  source: NonNullable<ReleaseStatus["source"]>;
  /** Why the source cannot be read, if a stored Render stands in for it. */
  sourceProblem?: Blocked;
  load(cluster?: ClusterChange): Promise<Rendered | Blocked>;
}

interface SelectedRender extends Pick<Candidate, "source"> {
  cluster: ConnectedCluster;
  /** Whether it is the active Render or that of an automatic rollback, selected because the desired one is blocked. */
  isFallback: boolean;
}

/** A Render that is ready to be applied. */
export interface DesiredState extends SelectedRender, RolloutKind, Pick<Candidate, "inputs"> {
  /**
   * Set for a changed chart that uses capabilities. Its objects are final only once the Releases before it have installed
   * their CRDs, even if they equal the active ones now.
   */
  isProvisional?: boolean;
  rendered: Rendered;
  /** The rendered objects, including hooks, with overrides applied. */
  objects: readonly Unstructured[];
  mutations: NonNullable<ReleaseStatus["mutations"]>;
  /** The objects that are not hooks. */
  items: readonly ApplyItem[];
  plan: ApplyPlan;
}

/** The part of the desired state that a gate reads. A preview can build it without the target cluster. */
export interface PendingRollout extends Pick<DesiredState, "plan" | "objects" | "isFallback" | "isProvisional"> {
  rendered: Revisions & Pick<Rendered, "renderRef" | "digest" | "isFallback">;
  cluster: Pick<ConnectedCluster, "change">;
}

/** A Render that is fully applied and was therefore not loaded. */
export interface SettledState extends SelectedRender {
  settledRef: string;
}

export function isSettledState(selected: DesiredState | SettledState): selected is SettledState {
  return "settledRef" in selected;
}

/**
 * Whether `rendered` was loaded as the target of an automatic rollback. A Render of the same name that comes from the
 * source is not, and is recognized by its artifact digest.
 */
export function isRollbackTarget(
  { remediation }: ReleaseStatus,
  { renderRef, digest }: PendingRollout["rendered"],
): boolean {
  return remediation?.rollback?.renderRef === renderRef && digest === undefined;
}

/** Applies the overrides. Returns `Blocked` with RenderFailed if a mutation does not fit an object. */
export function applyOverridesOrBlock(
  ...input: Parameters<typeof applyOverridesToAll>
): ReturnType<typeof applyOverridesToAll> | Blocked {
  try {
    return applyOverridesToAll(...input);
  } catch (error) {
    if (error instanceof MutationError) return new Blocked("RenderFailed", error.message);
    throw error;
  }
}

/**
 * Returns the pinned Render. A pin to a revision selects the newest Render of that revision.
 * @returns Blocked with RenderFailed if no such Render is stored
 */
export function findPinnedRender(
  pin: NonNullable<Release["spec"]["pin"]>,
  { renders = [] }: ReleaseStatus,
): RenderRow | Blocked {
  const row = renders.findLast((r) => r.renderRef === pin.renderRef || r.revision === pin.revision);
  if (row) return row;
  const [field, value] = pin.renderRef === undefined ? ["revision", pin.revision] : ["renderRef", pin.renderRef];
  const revisions = [...new Set(renders.map((r) => r.revision))].reverse();
  const stored = revisions.slice(0, 5).join(", ") || "none";
  return new Blocked(
    "RenderFailed",
    `spec.pin.${field} ${value} matches no stored Render (stored revisions: ${stored}); pin an entry of status.renders, or unpin`,
  );
}
