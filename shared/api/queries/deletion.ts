/** What deleting a Release does to its objects. @module */
import { isHubOnly } from "../hub_cluster.ts";
import type { Release } from "../kinds/types.ts";
import { GROUP } from "../resources.ts";
import { activeRender } from "./active_render.ts";

/** The Release annotation that, when set to `Orphan`, lets a deletion finish without deleting the Release's objects. */
export const DELETION_POLICY_ANNOTATION = "convoy.kumodo.io/deletion-policy";

/** Whether deleting the Release orphans its objects. */
export function isOrphaned({ metadata, spec }: Pick<Release, "metadata" | "spec">): boolean {
  const policy = metadata.annotations?.[DELETION_POLICY_ANNOTATION]?.trim().toLowerCase();
  return spec.observeOnly || spec.deletionPolicy === "Orphan" || policy === "orphan";
}

/**
 * Marks a Release that its owner will delete later. The owner is its ReleaseSet, or the parent Release that applies its
 * manifest.
 *
 * The owner postpones the deletion if the Release is paused, or if only some of its objects can move to other Releases.
 * Until the owner deletes the Release, a Git revert can cancel the deletion.
 *
 * The value must be the Release's UID, which a manifest cannot know in advance. This keeps a manifest from setting the
 * annotation to bypass the limits on deletions.
 */
export const DELETION_POSTPONED = "convoy.kumodo.io/deletion-postponed";

/**
 * Whether the Release's ReleaseSet or parent Release has postponed its deletion, and will delete it once nothing blocks
 * the uninstall.
 */
export function isDeletionPostponed({ metadata: { annotations, uid } }: Pick<Release, "metadata">): boolean {
  return uid !== undefined && annotations?.[DELETION_POSTPONED] === uid;
}

/** Whether the Release is terminating, or its deletion is postponed. */
export function isDeletionRequested(release: Pick<Release, "metadata">): boolean {
  return release.metadata.deletionTimestamp !== undefined || isDeletionPostponed(release);
}

/**
 * Whether the Release's ReleaseSet or parent Release must postpone deleting it. That is the case if the Release is
 * paused and has objects to uninstall, because a paused Release cannot uninstall them.
 */
export function mustPostponeDeletion(release: Release): boolean {
  const { metadata, spec, status } = release;
  return spec.suspend && !metadata.deletionTimestamp && !isOrphaned(release) && !isHubOnly(release) &&
    spec.desiredState !== "Retired" && activeRender(status) !== undefined;
}

/**
 * Whether a pause blocks the Release's requested deletion. The objects stay until a user unpauses the Release or
 * orphans them.
 */
export function isDeletionPaused(release: Pick<Release, "metadata" | "spec">): boolean {
  return isDeletionRequested(release) && release.spec.suspend && !isOrphaned(release);
}

export function describePausedUninstall({ metadata: { namespace, name } }: Release): string {
  return `the Release is paused. To uninstall it, run "convoy unpause ${name} -n ${namespace}". To keep its objects, ` +
    `run "kubectl delete releases.${GROUP} ${name} -n ${namespace} --cascade=orphan"`;
}
