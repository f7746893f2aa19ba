/** Convoy's annotations and labels. The web UI uses them, so this file imports nothing. @module */

/** Changing this Release annotation triggers a reconcile. /sync, /pin, /mutations and /lifecycle set it. */
export const SYNC_REQUESTED_AT = "convoy.kumodo.io/sync-requested-at";
/** Changing this annotation triggers a fetch of the source. Push webhooks, /sync and users set it. */
export const FETCH_REQUESTED_AT = "convoy.kumodo.io/fetch-requested-at";
/** If this Release annotation equals the sync request, that request only restarts one workload and applies nothing. */
export const RESTART_REQUESTED_AT = "convoy.kumodo.io/restart-requested-at";
/** Release annotation `TIME RENDER`, which identifies the rollback whose fix a user has named. DELETE /pin sets it. */
export const FIX_CONFIRMED = "convoy.kumodo.io/fix-confirmed";
/** Release annotation with a `RestoreState`. The controller removes it when the Release has caught up. */
export const RESTORED = "convoy.kumodo.io/restored";
/** Annotation of a restored Release or ReleaseSet: the time of its last history entry, revision or step pin in the backup. */
export const HISTORY_GAP_AFTER = "convoy.kumodo.io/history-gap-after";
/** Release annotation that a restored set adds to a spec from its backup, which may be older than what the cluster runs. */
export const SPEC_FROM_BACKUP = "convoy.kumodo.io/spec-from-backup";
/** Release label that names the owning ReleaseSet. Setting it manually makes the ReleaseSet adopt the Release. */
export const RELEASE_SET = "convoy.kumodo.io/release-set";
/** Label of a Release: the name of its item, if its ReleaseSet has `spec.items`. */
export const SET_ITEM = "convoy.kumodo.io/release-set-item";
/** On a GitRepository that a ReleaseSet created to pin a commit, this annotation names the original GitRepository. */
export const ORIGINAL_REPOSITORY_ANNOTATION = "convoy.kumodo.io/of-repository";
/** Release annotation with the digest of the content that its ReleaseSet last applied. */
export const SET_REVISION = "convoy.kumodo.io/release-set-revision";
/** The value of {@link SET_REVISION} for a removed item. If the item returns, the set's update replaces it. */
export const REMOVED = "removed";
/** Release annotation with the time when its ReleaseSet last updated it. */
export const SET_UPDATED_AT = "convoy.kumodo.io/release-set-updated-at";
/** Release annotation `REVISION/STEP`: the revision of its ReleaseSet and the step that last updated it. */
export const SET_ROLLOUT = "convoy.kumodo.io/release-set-rollout";
/** Annotation of a Release whose ReleaseSet has returned it to earlier content. It repeats the value of `SET_REVISION`. */
export const SET_ROLLBACK = "convoy.kumodo.io/release-set-rollback";
/** Release annotation `DIGEST=RENDER,...`: the Render that ran for each content to which its ReleaseSet can return it. */
export const SET_RENDERS = "convoy.kumodo.io/release-set-renders";
/** Release annotation `REVISION/STEP`: the revision of its ReleaseSet that it waits for, and the step that will bring it. */
export const SET_NEXT = "convoy.kumodo.io/release-set-next";
/** Holds the UID of the owning Release. Shared watches select objects by this label. */
export const OWNER_LABEL = "convoy.kumodo.io/release-uid";
/** Holds the `namespace/name` of the owning Release. */
export const OWNER_ANNOTATION = "convoy.kumodo.io/release";
/** Annotation of a converted object: JSON that maps each Secret that it needs on the hub to the other tool's Secret. */
export const SECRETS_FROM = "convoy.kumodo.io/secrets-from";

/** This annotation of an Argo CD or Flux object says that `convoy switch` has stopped it, and how to undo that. */
export const SWITCH_RECORD = "convoy.kumodo.io/switch";

/**
 * A Release annotation that holds the `status.clusterID` of the Cluster on which Argo CD or Flux runs. It is omitted if
 * that is also the Cluster to which the Release deploys.
 */
export const TOOL_CLUSTER = "convoy.kumodo.io/tool-cluster";
