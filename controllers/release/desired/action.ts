/** Decides whether a rollout installs, upgrades or rolls back the application. @module */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import type { RolloutAction } from "../../../shared/render/pipeline/mod.ts";
import { selectAction } from "../../../shared/release/diff/mod.ts";
import type { ClusterChange } from "../../../shared/release/common/access.ts";
import type { Rendered } from "../../../shared/release/render/renderer.ts";

/** Returns the action, which selects the chart's hooks. It agrees with the chart's `.Release.IsInstall`. */
export function rolloutAction(
  status: ReleaseStatus,
  { renderRef, digest, action }: Pick<Rendered, "renderRef" | "digest" | "action">,
  cluster?: ClusterChange,
): RolloutAction {
  // Only a pinned Render has no artifact digest.
  return selectAction(status, { renderRef, isPinned: digest === undefined, action }, cluster === "Replaced");
}
