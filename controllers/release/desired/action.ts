/** Decides whether a rollout installs, upgrades or rolls back the application. @module */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import type { RolloutAction } from "../../../shared/render/pipeline/mod.ts";
import { selectAction } from "../../../shared/rollout/mod.ts";
import type { ClusterChange } from "../preconditions.ts";
import type { Rendered } from "../render/renderer.ts";

/** Returns the action, which selects the chart's hooks. It agrees with the chart's `.Release.IsInstall`. */
export function rolloutAction(
  status: ReleaseStatus,
  { renderRef, digest, action }: Pick<Rendered, "renderRef" | "digest" | "action">,
  cluster?: ClusterChange,
): RolloutAction {
  // Only a pinned Render has no artifact digest.
  return selectAction(status, { renderRef, isPinned: digest === undefined, action }, cluster === "Replaced");
}
