/** What deleting a Release does to its objects. @module */
import type { Release } from "../kinds/types.ts";
import { GROUP } from "../resources.ts";

/** The Release annotation that, when set to `Orphan`, lets a deletion finish without deleting the Release's objects. */
export const DELETION_POLICY_ANNOTATION = "convoy.kumodo.io/deletion-policy";

/** Whether deleting the Release orphans its objects. */
export function isOrphaned({ metadata, spec }: Pick<Release, "metadata" | "spec">): boolean {
  const policy = metadata.annotations?.[DELETION_POLICY_ANNOTATION]?.trim().toLowerCase();
  return spec.observeOnly || spec.deletionPolicy === "Orphan" || policy === "orphan";
}

/** Whether the Release is deleted, and keeps its objects until a user unpauses or orphans it. */
export function isDeletionPaused(release: Pick<Release, "metadata" | "spec">): boolean {
  return release.metadata.deletionTimestamp !== undefined && release.spec.suspend && !isOrphaned(release);
}

export function describePausedUninstall({ metadata: { namespace, name } }: Release): string {
  return `the Release is paused. To uninstall it, run "convoy unpause ${name} -n ${namespace}". To keep its objects, ` +
    `run "kubectl delete releases.${GROUP} ${name} -n ${namespace} --cascade=orphan"`;
}
