import { groupByRender } from "../../../api/history/mod.ts";
import type { ReleaseStatus, RenderRow } from "../../../api/mod.ts";

/**
 * `Installing`: an install started but was never fully applied. In the states `New`, `Retired`, `ClusterReplaced` and
 * `Moved`, only the target cluster shows whether the application exists. `Moved` depends on the new Render, so only
 * `resolveRender` finds it.
 */
export type InstallState = "New" | "Installing" | "Installed" | "Retired" | "ClusterReplaced" | "Moved";

export function installState(status: ReleaseStatus = {}, isClusterReplaced = false): InstallState {
  const { renderRef, renders = [], interruptedBy } = status;
  const last = status.history?.at(-1);
  if (interruptedBy === "Retirement") return "Retired";
  if (renders.length === 0 && !last && renderRef === undefined) return "New";
  if (isClusterReplaced) return "ClusterReplaced";
  // renderRef is also unset while an object is being recreated.
  const isFinished = last?.result === "Succeeded" || last?.result === "Suspended";
  return last?.action === "Install" && renderRef !== last.renderRef && !isFinished ? "Installing" : "Installed";
}

/** Returns the Render with the highest revision. It is not the last one in the list after a rollback. */
export function newestRender({ renders = [] }: ReleaseStatus): RenderRow | undefined {
  return renders.toSorted((a, b) => (a.rollout ?? 0) - (b.rollout ?? 0)).at(-1);
}

/** Returns `.Release.Revision` for the next upgrade. As in Helm, each rollback uses up a revision. */
export function nextRevision(status: ReleaseStatus): number {
  const { renders = [] } = status;
  const history = groupByRender(status.history ?? []).map((entries) => entries.at(-1)!);
  const rollbacks = history.length - 1 - history.findLastIndex(({ action }) => action !== "Rollback");
  return (newestRender(status)?.rollout ?? renders.length) + rollbacks + 1;
}
