/**
 * Warns that Convoy skips some of a chart's install hooks in upgrades. Argo CD runs them in every sync. Convoy does so
 * only if the Release sets `spec.render.argocd.runAllHooks`.
 * @module
 */
import type { Release } from "../../api/mod.ts";
import { formatNames } from "../../base/format/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { decideArgoHooks, rolloutPhases } from "./rollout_hooks.ts";
import { selectHooks } from "./select_hooks.ts";

export const SKIPPED_INSTALL_HOOKS = "Upgrades do not run the install hooks";

/** Returns one warning that names the hooks that upgrades skip, or an empty list if there are none. */
export function describeSkippedInstallHooks(release: Release, objects: readonly Unstructured[]): string[] {
  if (decideArgoHooks(release) !== "ExceptJobs") return [];
  const list = (argoHooks: "All" | "ExceptJobs"): Set<string> =>
    new Set(
      selectHooks(objects, rolloutPhases(release), { action: "Upgrade", argoHooks })
        .map(({ kind, object }) => `${kind} ${object.metadata.name}`),
    );
  const names = [...list("All").difference(list("ExceptJobs"))];
  if (names.length === 0) return [];
  const fix = release.spec.convertedFrom
    ? "add pre-upgrade or post-upgrade to helm.sh/hook, or run convoy switch --back and then switch the application to Convoy again"
    : "set spec.render.argocd.runAllHooks: true";
  return [`${SKIPPED_INSTALL_HOOKS} ${formatNames(names, 10)}, which Argo CD runs in every sync. To run them, ${fix}`];
}
