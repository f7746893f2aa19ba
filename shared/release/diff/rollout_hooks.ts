/** Decides which hook phases a rollout has, and whether it installs, upgrades or rolls back the application. @module */
import {
  activeRender,
  durationMs,
  type Release,
  type ReleaseInventory,
  type ReleaseStatus,
  type RenderRow,
  SET_REVISION,
  SET_ROLLBACK,
} from "../../api/mod.ts";
import { activePin, getExtendedLimit, SKIPPED_HOOK_ADVICE } from "../../api/state/mod.ts";
import { unlessThrown } from "../../base/errors/mod.ts";
import { applyOverrides, MutationError } from "../../cluster/apply/mod.ts";
import type { ObjectNote, PlannedHook } from "../../cluster/diff/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import {
  computeRenderRef,
  type HookPhase,
  installState,
  isHook,
  type RolloutAction,
} from "../../render/pipeline/mod.ts";
import { recordedHooks } from "../../status/inventory/mod.ts";
import { type RenderHook, type RolloutKind, selectHooks, selectSkippedHooks } from "./select_hooks.ts";

/** The Release annotation that skips all hooks when it is set to `Disabled`. */
export const HOOKS_ANNOTATION = "convoy.kumodo.io/hooks";

export function areHooksDisabled({ metadata }: Pick<Release, "metadata">): boolean {
  return metadata.annotations?.[HOOKS_ANNOTATION] === "Disabled";
}

/** Returns how long a hook without a timeout of its own may run, in ms. */
export function getDefaultHookTimeout(release: Pick<Release, "spec">): number {
  return getExtendedLimit(release) ?? durationMs(release.spec.timeout);
}

/** Returns the phases of an unfinished rollout. */
export function rolloutPhases(release: Release): HookPhase[] {
  if (areHooksDisabled(release)) return [];
  // PostApply hooks and tests expect running pods, so they wait until the Release is resumed.
  const post: HookPhase[] = release.spec.desiredState === "Suspended" ? [] : ["PostApply", "Test"];
  return ["PreApply", "Sync", ...post, "OnFailure"];
}

interface RolloutTarget {
  renderRef: string;
  /** Whether a pin or a rollback selects the Render, instead of the source. */
  isPinned: boolean;
  /** Whether the Release's set returns it to earlier content. */
  isSetRollback?: boolean;
  /** Identifies a chart's inputs, whose Renders can differ. */
  digests?: RenderRow["inputs"];
  isClusterReplaced?: boolean;
  /** Set if the render has checked whether the application exists on the cluster. */
  action?: RolloutAction | undefined;
}

type PreviewTarget = Omit<RolloutTarget, "isPinned"> & { isPinned?: boolean | undefined };

/**
 * Argo CD runs a chart's install and upgrade hooks in both installs and upgrades. Returns which hooks of this Release
 * follow that rule:
 * - "All": every such hook.
 * - "ExceptJobs": all except the hooks that run to completion, such as Jobs.
 * - undefined: none, because the Release has no `spec.render.argocd`.
 */
export function decideArgoHooks({ spec: { render: { argocd } } }: Release): RolloutKind["argoHooks"] {
  return argocd && (argocd.runAllHooks ? "All" : "ExceptJobs");
}

/**
 * Returns the settings that select a rollout's hooks. The result's `action` is "Install" or "Upgrade", for example, and
 * agrees with what the chart saw as `.Release.IsInstall`. If the rollout has already started, `argoHooks` keeps its
 * recorded value, even if the Release's spec has changed since.
 */
export function decideRolloutKind(
  release: Release,
  status: ReleaseStatus,
  inventory: ReleaseInventory | undefined,
  target: RolloutTarget,
): RolloutKind {
  const last = status.observedSince ? undefined : status.history?.at(-1);
  const argoHooks = last?.renderRef === target.renderRef ? last.argoHooks : decideArgoHooks(release);
  return { ...decideAction(status, inventory, target), ...argoHooks && { argoHooks } };
}

function decideAction(
  status: ReleaseStatus,
  inventory: ReleaseInventory | undefined,
  target: RolloutTarget,
): RolloutKind {
  const state = installState(status, target.isClusterReplaced);
  const last = status.history?.at(-1);
  const decide = (action: RolloutAction, moved?: boolean): RolloutKind =>
    action === "Install"
      ? { action, moved }
      : { action, completesInstall: isPostInstallPending(status, target, inventory) };
  if (state !== "Installed" && state !== "Installing") return decide(target.action ?? "Install");
  if (last?.action && last.renderRef === target.renderRef) {
    return {
      ...decide(last.action, last.moved),
      ...last.restores && { restores: true },
      ...last.restoredAction && { restoredAction: last.restoredAction },
      ...last.provenPhases && { provenPhases: last.provenPhases },
    };
  }
  const restores = isRestoring(status, target) && { restores: true };
  if (target.isPinned || target.isSetRollback) {
    return { ...decide("Rollback"), ...restores, restoredAction: findOwnAction(status, target) };
  }
  if (state === "Installing") return decide(target.action ?? "Install", last?.moved);
  return { ...decide(target.action ?? "Upgrade", true), ...target.action !== "Install" && restores };
}

/** Returns `Install` if the Render has only been rolled out as one, and `None` for a new Render with values that never ran. */
function findOwnAction(
  { history = [], renders }: ReleaseStatus,
  { renderRef, digests }: RolloutTarget,
): RolloutKind["restoredAction"] {
  const row = renders?.find((one) => one.renderRef === renderRef);
  if (!row) return digests && !digests.pure ? "None" : "Upgrade";
  const actions = history.filter((entry) => entry.renderRef === renderRef).map(({ action }) => action);
  // The history may have dropped that rollout.
  const isInstall = actions.includes("Install") || row.rollout === 1;
  return isInstall && !actions.includes("Upgrade") ? "Install" : "Upgrade";
}

/** Whether the rollout returns to content whose migrations have run: in a rollback, or in the revert of a failed change. */
function isRestoring({ history = [], renders = [] }: ReleaseStatus, target: RolloutTarget): boolean {
  const { renderRef, isPinned, isSetRollback, digests } = target;
  if (isPinned) {
    const attempts = history.filter((entry) => entry.renderRef === renderRef);
    return attempts.length > 0
      ? attempts.some(({ result }) => result === "Succeeded")
      : renders.some((row) => row.renderRef === renderRef);
  }
  // A cluster whose first installation has failed may have no schema yet.
  if (isSetRollback) return history.some(({ action, result }) => action !== "Install" || result === "Succeeded");
  const success = history.findLast(({ result }) => result === "Succeeded");
  const row = renders.find((one) => one.renderRef === success?.renderRef);
  if (!row || row.renderRef === history.at(-1)!.renderRef) return false;
  return row.renderRef === renderRef || (digests !== undefined && digests.source === row.inputs?.source);
}

/** Whether the Release's set has rolled it back, and it has yet to render that spec. A later Render is an upgrade again. */
export function awaitsSetRollback({ metadata: { annotations = {} } }: Release, status: ReleaseStatus): boolean {
  const digest = annotations[SET_ROLLBACK];
  return digest !== undefined && digest === annotations[SET_REVISION] && digest !== activeRender(status)?.setContent;
}

/** Whether the install was superseded before its PostApply hooks started, for example because it never became healthy. */
function isPostInstallPending(
  { history = [], renders }: ReleaseStatus,
  { renderRef, isPinned, action }: RolloutTarget,
  inventory: ReleaseInventory | undefined,
): boolean {
  const last = history.at(-1);
  if (last?.action !== "Install" && !last?.completesInstall) return false;
  if (last.renderRef === renderRef) return true;
  // The installation from before a move has had its hooks.
  const installedAt = history.findLastIndex((entry) => entry.action === "Install");
  const returns = isPinned
    ? history.findLastIndex((entry) => entry.renderRef === renderRef) < installedAt
    : action === "Upgrade";
  if (history[installedAt]?.moved && returns) return false;
  if (last.result === "Succeeded" || renders?.find((row) => row.renderRef === last.renderRef)?.hooksCompleted) {
    return false;
  }
  return !recordedHooks(inventory).some((hook) => hook.phase === "PostApply" && hook.renderRef === last.renderRef);
}

/**
 * Returns the hooks that a rollout of these objects would run, and a note for each that it skips. The active Render starts
 * no new rollout, so it has none.
 * @param target without `isPinned`, a retained Render counts as pinned unless the source is about to roll it out
 */
export function previewHooks(
  release: Release,
  inventory: ReleaseInventory | undefined,
  objects: readonly Unstructured[],
  target: PreviewTarget,
  now: number,
): { hooks: PlannedHook[]; skipped: ObjectNote[] } {
  if (target.renderRef === activeRender(release.status)?.renderRef) return { hooks: [], skipped: [] };
  const { hooks, skipped } = selectRolloutHooks(release, inventory, objects, target, now);
  return {
    hooks: hooks.map(({ phase, kind, object }) => ({ phase, kind, name: object.metadata.name })),
    skipped: skipped.map((hook) => {
      const { group, kind, object: { metadata: { namespace = "", name } } } = hook;
      return { group, kind, namespace, name, message: describeSkippedHook(hook) };
    }),
  };
}

export function describeSkippedHook({ phase }: RenderHook): string {
  return `this ${phase} hook is skipped, because the rollout returns to an earlier version. ${SKIPPED_HOOK_ADVICE}`;
}

/** Identifies objects that were rendered for a preview, so that a revert is recognized. */
export function toLocalTarget(
  { metadata: { namespace = "", name } }: Release,
  { objects, action, digests }: Pick<RolloutTarget, "action" | "digests"> & { objects: readonly Unstructured[] },
): PreviewTarget {
  return { renderRef: computeRenderRef({ namespace, name }, objects), action, digests, isPinned: false };
}

/** Like {@link previewHooks}, but with the manifests, and also for the active Render. */
export function selectRolloutHooks(
  release: Release,
  inventory: ReleaseInventory | undefined,
  objects: readonly Unstructured[],
  target: PreviewTarget,
  now: number,
): Record<"hooks" | "skipped", RenderHook[]> {
  const status = release.status ?? {};
  const { renderRef } = target;
  const row = status.renders?.find((row) => row.renderRef === renderRef);
  const pin = activePin(release, now);
  const isSelected = row && (pin?.renderRef === renderRef || pin?.revision === row.revision);
  const pending = [status.next, status.setPreview].find((one) => one?.renderRef === renderRef);
  const isPinned = target.isPinned ?? (isSelected || (row !== undefined && !pending));
  const checked = isPinned ? undefined : target.action ?? pending?.action;
  const isSetRollback = renderRef === status.next?.renderRef && awaitsSetRollback(release, status);
  const kind = decideRolloutKind(release, status, inventory, {
    renderRef,
    isPinned,
    isSetRollback,
    digests: target.digests,
    action: checked,
  });
  const hooks = objects.filter(isHook);
  const overridden = unlessThrown(MutationError, () => hooks.map((hook) => applyOverrides(hook, release, now)));
  const phases = rolloutPhases(release);
  return { hooks: selectHooks(overridden ?? hooks, phases, kind), skipped: selectSkippedHooks(hooks, phases, kind) };
}
