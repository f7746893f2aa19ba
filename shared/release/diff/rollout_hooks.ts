/** Decides which hook phases a rollout has, and whether it installs, upgrades or rolls back the application. @module */
import { activeRender, type Release, type ReleaseInventory, type ReleaseStatus } from "../../api/mod.ts";
import { activePin } from "../../api/state/mod.ts";
import { applyOverrides, MutationError } from "../../cluster/apply/mod.ts";
import type { PlannedHook } from "../../cluster/diff/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { type HookPhase, installState, isHook, type RolloutAction } from "../../render/pipeline/mod.ts";
import { recordedHooks } from "../../status/inventory/mod.ts";
import { type RenderHook, selectHooks } from "./select_hooks.ts";

/** The Release annotation that skips all hooks when it is set to `Disabled`. */
export const HOOKS_ANNOTATION = "convoy.kumodo.io/hooks";

export function areHooksDisabled({ metadata }: Pick<Release, "metadata">): boolean {
  return metadata.annotations?.[HOOKS_ANNOTATION] === "Disabled";
}

/** Returns the phases of an unfinished rollout. */
export function rolloutPhases(release: Release): HookPhase[] {
  if (areHooksDisabled(release)) return [];
  // PostApply hooks expect running pods, so they wait until the Release is resumed.
  const post: HookPhase[] = release.spec.desiredState === "Suspended" ? [] : ["PostApply"];
  return ["PreApply", "Sync", ...post, "OnFailure"];
}

interface RolloutTarget {
  renderRef: string;
  /** Whether a pin or a rollback selects the Render, instead of the source. */
  isPinned: boolean;
  /** The action that the render assumed for an application that is not installed. */
  action?: RolloutAction | undefined;
}

type PreviewTarget = Omit<RolloutTarget, "isPinned"> & { isPinned?: boolean | undefined };

/** Returns the action, which selects the chart's hooks. It agrees with the chart's `.Release.IsInstall`. */
export function selectAction(
  status: ReleaseStatus,
  { renderRef, isPinned, action }: RolloutTarget,
  isClusterReplaced = false,
): RolloutAction {
  const state = installState(status, isClusterReplaced);
  const last = status.history?.at(-1);
  if (state !== "Installed" && state !== "Installing") return action ?? "Install";
  if (last?.action && last.renderRef === renderRef) return last.action;
  if (isPinned) return "Rollback";
  return state === "Installing" ? "Install" : "Upgrade";
}

/** Whether the install was superseded before its PostApply hooks started, for example because it never became healthy. */
export function isPostInstallPending(
  { history, renders }: ReleaseStatus,
  renderRef: string,
  inventory: ReleaseInventory | undefined,
): boolean {
  const last = history?.at(-1);
  if (last?.action !== "Install" && !last?.completesInstall) return false;
  if (last.renderRef === renderRef) return true;
  if (last.result === "Succeeded" || renders?.find((row) => row.renderRef === last.renderRef)?.hooksCompleted) {
    return false;
  }
  return !recordedHooks(inventory).some((hook) => hook.phase === "PostApply" && hook.renderRef === last.renderRef);
}

/**
 * Returns the hooks that a rollout of these objects would run. The active Render starts no new rollout, so it has none.
 * @param target without `isPinned`, a retained Render counts as pinned unless the source is about to roll it out
 */
export function previewHooks(
  release: Release,
  inventory: ReleaseInventory | undefined,
  objects: readonly Unstructured[],
  target: PreviewTarget,
  now: number,
): PlannedHook[] {
  if (target.renderRef === activeRender(release.status)?.renderRef) return [];
  return selectRolloutHooks(release, inventory, objects, target, now)
    .map(({ phase, kind, object }) => ({ phase, kind, name: object.metadata.name }));
}

/** Like {@link previewHooks}, but with the manifests, and also for the active Render. */
export function selectRolloutHooks(
  release: Release,
  inventory: ReleaseInventory | undefined,
  objects: readonly Unstructured[],
  target: PreviewTarget,
  now: number,
): RenderHook[] {
  const status = release.status ?? {};
  const { renderRef } = target;
  const row = status.renders?.find((row) => row.renderRef === renderRef);
  const pin = activePin(release, now);
  const isSelected = row && (pin?.renderRef === renderRef || pin?.revision === row.revision);
  const isPinned = target.isPinned ?? (isSelected || (row !== undefined && renderRef !== status.next?.renderRef));
  const action = selectAction(status, { ...target, isPinned });
  const completesInstall = action !== "Install" && isPostInstallPending(status, renderRef, inventory);
  let hooks = objects.filter(isHook);
  try {
    hooks = hooks.map((hook) => applyOverrides(hook, release, now));
  } catch (error) {
    if (!(error instanceof MutationError)) throw error;
  }
  return selectHooks(hooks, rolloutPhases(release), action, completesInstall);
}
