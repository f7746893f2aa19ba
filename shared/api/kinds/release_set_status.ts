/** Schema of the status of a ReleaseSet. @module */
import * as z from "zod";
import {
  atomicList,
  changedBy,
  commit,
  commitLog,
  conditions,
  expiredTimes,
  int,
  observedGeneration,
  references,
  time,
} from "../schema/common_schemas.ts";
import { pinnedArtifacts } from "./pinned_inputs.ts";
import { checkStatus } from "./release_set_check.ts";

const count = (qualifier: string) => int(0).describe(`Number of clusters ${qualifier}.`);

const source = z.object({
  kind: z.enum(["GitRepository", "HelmRegistry", "OCIRegistry"]).describe("Kind of the source."),
  name: z.string().describe("Name of the source."),
  namespace: z.string().optional().describe("Namespace of the source, if the template sets one."),
  artifact: z.string().optional().describe("Name of the chart, or path of the OCI repository."),
  reference: z.string().optional().describe(
    "What the set follows: a version range for a chart, tag:TAG or semver:RANGE for an OCI artifact, or image:POLICY for an image.",
  ),
  revision: z.string().optional().describe("Revision of the source."),
});

const committedSource = source.extend({ commit: commit(), changedBy: changedBy() });

const revision = z.object({
  revision: z.string().describe("Identifies the revision."),
  createdAt: time().describe("Time when the controller first saw the revision."),
  sequence: int(0).optional().describe("Increases with each new revision, including a revert."),
  withdrawn: z.boolean().optional().describe(
    "Whether a failure, drift or a pin in one step keeps the revision from reaching later steps.",
  ),
  discarded: z.boolean().optional().describe(
    "Whether the revision was discarded because the steps were edited, or because the Release that applies this ReleaseSet could not render it. Only a pin or rollback deploys it.",
  ),
  renderRef: z.string().optional().describe("The Render that stores its inputs. Without one, it cannot be deployed."),
  sources: atomicList(committedSource).optional().describe(
    "The revisions of up to 5 sources and 10 images that this revision uses. The list includes those that it changed.",
  ),
  specSource: committedSource.optional().describe(
    "The commit from which another Release applied a change to this ReleaseSet or its values. Omitted if the set deploys from the same repository.",
  ),
  original: z.object({
    createdAt: time().describe("Time when the controller first saw it."),
    sources: atomicList(committedSource).describe("The sources that named it then."),
  }).optional().describe(
    "The time and sources with which this revision first appeared. Set if a revert has since produced the same revision again. Its Releases still report these sources.",
  ),
  equalSourceRevisions: atomicList(z.string()).optional().describe(
    "The last 10 newer source revisions that changed none of this revision's inputs.",
  ),
  change: z.object({
    id: int(0).describe("Identifies the edit among the edits of this ReleaseSet."),
    by: z.string().optional().describe("The user who made the change."),
    reason: z.string().optional().describe("The reason that the user gave."),
  }).optional().describe("The edit of the ReleaseSet's spec that this revision introduced."),
  incomplete: z.boolean().optional().describe(
    "Whether a step passed it although a reachable cluster had failed, could not be updated or was skipped.",
  ),
  heldStep: int(1).optional().describe(
    "The step at which the revision last waited for an approval, a window or a freeze. Omitted once that wait has ended.",
  ),
  stepDigests: z.record(z.string(), z.string()).optional().describe(
    "For each step that requires approval, a digest of the Releases that the approval would deploy. An approval also covers other revisions with the same digest.",
  ),
  passedSteps: int(0).describe("Number of steps that it has passed. A later failure or a rollback lowers it."),
  finishedAt: time().optional().describe("Time when it passed the last step and reached the remaining clusters."),
});

const trigger = z.enum(["Promotion", "Rollback", "Pin", "Unpin"]);

const step = z.object({
  step: int(1).describe("Number of the step."),
  name: z.string().optional().describe("Display name of the step."),
  clusters: count("that must be updated when the step ends, including those of earlier steps"),
  updated: count("selected by the step that are updated"),
  ownClusters: count("that get their revision from this step").optional(),
  clusterNames: atomicList(z.string()).optional().describe("Names of the first 10 of those clusters."),
  state: z.enum([
    "Pending",
    "WaitingForApproval",
    "Waiting",
    "Progressing",
    "Soaking",
    "Done",
    "Failed",
    "RolledBack",
    "Pinned",
  ]).describe("State of the step. Pending means that a newer revision has not passed the earlier steps yet."),
  reason: z.string().optional().describe("Machine-readable reason for the state, as for RolloutSucceeded."),
  message: z.string().optional().describe("What the step waits for."),
  revision: z.string().optional().describe("The revision that the step's clusters have, or are being updated to."),
  trigger: trigger.optional().describe("Why the step has that revision."),
  passed: z.boolean().optional().describe("Whether that revision has passed the step."),
  nextRevision: z.string().optional().describe("A revision that has passed the earlier steps and waits for this one."),
  queuedRevision: z.string().optional().describe(
    "A newer revision that waits until the step has finished its current rollout.",
  ),
  passedRevision: z.string().optional().describe(
    "The last revision that passed the step and was not later withdrawn because of a failure, drift or a pin.",
  ),
  previousRevision: z.string().optional().describe(
    "The revision that passed the step before passedRevision, and differs from it.",
  ),
  failedRevision: z.string().optional().describe("The revision that was rolled back. Only a sync tries it again."),
  retrying: z.boolean().optional().describe("Whether a sync has asked to try failedRevision again."),
  approvedRevision: z.string().optional().describe("The last revision that the step started with an approval."),
  spentApprovals: atomicList(z.string()).optional().describe(
    "The approvals, skips and waivers in spec.approvals that have lapsed, as REVISION/TIME. They do not count if a revert brings their revision back.",
  ),
  discardedBefore: int(0).optional().describe(
    "After a rollback, the sequence number of the oldest revision that the step may still start.",
  ),
  acceptedFix: z.string().optional().describe(
    "The request from convoy unpin --revision (in spec.fixes) that has ended the step's rollback, as REVISION/TIME.",
  ),
  repeatsRollback: z.record(z.string(), z.boolean()).optional().describe(
    "For the newest revision and the step's next one, whether it still contains the rolled-back changes. Set until a corrected revision is deployed or passed to convoy unpin --revision.",
  ),
  withheld: z.object({
    revision: z.string().describe("The revision."),
    reason: z.enum(["RolledBack", "Reverted"]).describe(
      "RolledBack: it contains changes that were rolled back, and waits for convoy unpin --revision or an approval. Reverted: the newest revision undoes its changes.",
    ),
  }).optional().describe("A revision that has passed the earlier steps, but that the step does not start by itself."),
  tolerated: z.string().optional().describe(
    "Failures on the step's clusters that do not stop the rollout, such as a CronJob that was already failing.",
  ),
  lacksSecrets: atomicList(z.string()).optional().describe(
    "While the step is pinned or rolled back, the first 20 Secrets whose values differ between the step's revision and the newest one.",
  ),
  failedClusters: atomicList(z.string()).optional().describe(
    "The first 20 clusters on which the revision failed and has not recovered. A cluster stays listed even if its Release is held.",
  ),
  soak: z.object({
    startedAt: time().describe("Time when the soak period started."),
    steadySince: time().optional().describe("Time when the last cluster of the step became healthy and in sync."),
    cause: z.string().optional().describe("What restarted the period, if anything did."),
    seconds: int(0).describe(
      "Seconds for which Convoy has observed the clusters during this soak period. It lags by up to 30 seconds.",
    ),
  }).optional().describe("Progress of the soak period."),
  outdated: z.object({
    count: int(1).describe("Number of these Releases."),
    releases: atomicList(z.string()).describe("Names of the first 20 of them."),
  }).optional().describe("The step's existing Releases that do not have its revision yet, including held ones."),
  deployed: z.object({
    clusters: int(1).describe("Number of the step's own clusters that have or get a Release."),
    revisions: atomicList(z.object({
      revision: z.string().optional().describe(
        "The revision. Unset in the entry that counts all unknown or unlisted revisions.",
      ),
      clusters: int(0).describe("Number of clusters whose Releases have started or finished its rollout."),
    })).describe(
      "One entry for the step's revision, up to three for other revisions, and one that counts all remaining revisions together.",
    ),
  }).optional().describe(
    "The revisions on the step's clusters. Set while some clusters do not have the step's revision.",
  ),
  pending: z.object({
    revision: z.string().describe("The revision that the step's clusters get next."),
    updates: int(0).describe("Number of existing Releases that it changes."),
    installs: int(0).describe("Number of Releases that it creates."),
    removals: int(0).describe("Number of Releases that it deletes."),
    installed: atomicList(z.string()).optional().describe("Names of the first 20 Releases that it creates."),
    removed: atomicList(z.string()).optional().describe("Names of the first 20 Releases that it deletes."),
    previewRef: z.string().optional().describe(
      "Name of the Render that stores the list of previews for the Releases that the step will create.",
    ),
  }).optional().describe("The changes that the step's clusters are waiting for, if there are any."),
  versions: z.object({
    running: atomicList(z.string()).describe(
      "Up to 10 charts and images that the step's Releases run, without their registries. The most recently changed come first.",
    ),
    omitted: int(1).optional().describe("Number of further ones that run."),
    rollout: z.object({
      items: atomicList(z.string()).describe("Up to 10 charts and images of that rollout."),
      phase: z.enum(["rolling out", "failed", "stopped"]).describe(
        "Why these charts and images are not listed in running.",
      ),
    }).optional().describe("A Release's latest rollout, if its chart or images differ from those that are running."),
  }).optional().describe("Summarizes status.versions of the step's Releases. A set with spec.items has none."),
  checks: atomicList(checkStatus).optional().describe("Results of the step's checks."),
  soakEndsAt: time().optional().describe("Time when the soak period ends. Set while the step is soaking."),
  finishedAt: time().optional().describe("Time when the step finished."),
  approvedBy: z.string().optional().describe("The user who approved the step."),
  approvedAt: time().optional().describe("Time of the approval."),
});

const historyEntry = z.object({
  step: int(1).describe("Number of the step."),
  name: z.string().optional().describe("Display name of the step at that time."),
  revision: z.string().describe("The revision that the step deployed."),
  sources: atomicList(committedSource).optional().describe(
    "The revision's sources when the step deployed it. Set only if a revert has since produced the same revision from other commits or versions.",
  ),
  madeBy: committedSource.omit({ artifact: true, reference: true, changedBy: true }).optional().describe(
    "The commit that the step's Releases actually run. Set if the revision's own commit changed only the Releases of other steps.",
  ),
  versions: atomicList(z.string()).optional().describe(
    "The chart and some of the images that one of the step's Releases had with this revision, without their registries.",
  ),
  otherRevisions: z.record(z.string(), z.string()).optional().describe(
    "For a rollback, the first 10 clusters that returned to a different revision: the last one that had passed on each.",
  ),
  omittedClusters: int(1).optional().describe(
    "Number of clusters that returned to a different revision but do not fit in otherRevisions.",
  ),
  trigger: trigger.describe(
    "Why the step deployed it. A user's Rollback is a pin of an older revision, and names the user.",
  ),
  result: z.enum(["Progressing", "Passed", "Skipped", "Deployed", "Failed", "Superseded"]).describe(
    "Result of the step's rollout. Deployed means that a pin or a rollback succeeded, which does not promote the revision.",
  ),
  stall: z.enum(["Failed", "Retrying", "FailingPods", "Overdue"]).optional().describe(
    "Why an unfinished rollout is stalled. Failed: the step has failed, and has not recovered yet. Retrying: spec.remediation retries a Release. FailingPods: a Release's Pods are failing. Overdue: nothing has failed, but it has taken over two minutes.",
  ),
  by: z.string().optional().describe("The user who approved, pinned or unpinned."),
  reason: z.string().optional().describe("The reason that the user gave."),
  approvedAt: time().optional().describe("Time of the approval."),
  message: z.string().optional().describe("The cause of a failure or rollback, or who skipped the step or a check."),
  startedAt: time().describe("Time when the step started."),
  finishedAt: time().optional().describe("Time of the result."),
});

const passedContent = z.object({
  revision: z.string().describe("The last revision of this group that passed."),
  first: int(0).describe("Sequence number of the first revision of this group that passed."),
  last: int(0).describe("Sequence number of the last one."),
});

const record = z.object({
  clusters: z.record(z.string(), z.string()).describe(
    "The clusters that this record applies to. Each has digests of what last passed on it: its Renders, its workloads without Pods, and its postponed deletions.",
  ),
  step: int(1).optional().describe("The step that these clusters belong to. They stay in the step while it is pinned."),
  joined: int(0).optional().describe(
    "Sequence number of the newest revision at the time when the set began to track these clusters.",
  ),
  passed: atomicList(passedContent).optional().describe(
    "The revisions that passed on these clusters, grouped if they deploy the same content to them. The last 5 groups, newest first.",
  ),
  unproven: z.boolean().optional().describe(
    "Whether these clusters have been updated to something other than what last passed on them.",
  ),
  rolledBack: atomicList(z.string()).optional().describe(
    "The last 5 revisions that a user has rolled back on these clusters. Kept until a user runs convoy unpin --revision or their step gets a newer revision.",
  ),
  failure: z.object({
    revision: z.string().describe("A revision that contains the change that failed."),
    step: int(1).optional().describe("The step that the failure stops. Defaults to the clusters' own step."),
    rolledBack: z.boolean().optional().describe("Whether the content was rolled back automatically."),
  }).optional().describe("A failure from which these clusters have not recovered."),
  hold: z.object({
    revisions: atomicList(z.string()).describe(
      "The revisions that the Releases of these clusters must not start to roll out.",
    ),
    message: z.string().describe("The gate that is closed."),
  }).optional().describe(
    "Set if the Releases of these clusters were updated, but a condition for starting their rollout, such as an approval or a time window, is no longer met.",
  ),
});

/** The ReleaseSet controller is the only writer of this status. */
export const releaseSetStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  restoreRevision: z.number().optional().describe(
    "The resourceVersion at which the set was restored from a backup. Set until the controller has planned the set's rollout again.",
  ),
  revision: z.string().optional().describe(
    "The newest revision. It identifies the template, overrides, items, source revisions and referenced values.",
  ),
  inputs: z.object({
    digest: z.string().describe("Digest of all desired Releases."),
    revision: z.string().describe(
      "The value that digest had when the desired Releases last changed on a cluster that was already selected.",
    ),
  }).optional().describe("Tracks the results of expressions, so that a change to them starts a new rollout."),
  sources: atomicList(source).optional().describe(
    "The branches, tags, version ranges and images that the set follows, with their newest revisions.",
  ),
  reads: z.record(z.string(), atomicList(z.string())).optional().describe(
    "For each GitRepository in sources, as NAMESPACE/NAME, the files and directories that the Releases read in it.",
  ),
  pinnedArtifacts,
  startedAt: time().optional().describe("Time when the controller first saw this revision."),
  finishedAt: time().optional().describe("Time when all reachable clusters last finished rolling out this revision."),
  clusters: z.object({
    total: count("selected: the sum of succeeded, progressing, pending, failed, unreachable and held"),
    ready: count("whose Release is rolled out and healthy, even if it has an earlier revision").optional(),
    updated: count("whose Release matches the template and overrides"),
    succeeded: count("whose Release is updated, rolled out and currently healthy"),
    progressing: count("whose update is in progress"),
    pending: count("that are waiting to be updated or synced"),
    failed: count("whose rollout failed or whose Release cannot be updated"),
    unreachable: count("that cannot be reached or are suspended"),
    held: count("whose Release is suspended, pinned, observe-only or being deleted"),
  }).optional().describe("Cluster counts by rollout state."),
  releases: z.object({
    total: int(0).describe("Number of desired Releases."),
    succeeded: int(0).describe("Number of Releases that are updated, rolled out and currently healthy."),
  }).optional().describe("Release counts, if spec.items is set."),
  steps: atomicList(step).optional().describe("Progress of each step in spec.strategy."),
  finalStep: step.optional().describe(
    "Progress of the clusters that remain after the last step, or of all without steps.",
  ),
  revisions: atomicList(revision).optional().describe(
    "The revisions that a step, a pin or the history names, newest first.",
  ),
  archive: z.object({
    renderRef: z.string().describe("The Render that stores them."),
    revisions: atomicList(z.string()).describe(
      "One entry per revision, newest first: its ID, its sequence number, how many steps it has passed, and the source revisions that it changed.",
    ),
  }).optional().describe(
    "Revisions that wait for an approval and are older than the newest 10. Convoy keeps no copy of their Git files.",
  ),
  history: atomicList(historyEntry).optional().describe("What each step has deployed, oldest first."),
  commitLog: commitLog(),
  records: atomicList(record).optional().describe("What has passed and failed on each cluster."),
  finishedSequence: int(0).optional().describe("Sequence number of the last revision that passed every step."),
  references: references(),
  itemsRevision: z.string().optional().describe("The revision of the repository that the items were last read from."),
  stepLayout: z.string().optional().describe("Digest of each step's clusters and upTo. A change restarts the steps."),
  lastSyncRequest: z.string().optional().describe("The last sync request that the controller has handled."),
  lastSyncError: z.string().optional().describe("Why a source could not be fetched for that request."),
  problems: atomicList(
    z.object({
      cluster: z.string().describe("Name of the cluster."),
      item: z.string().optional().describe("Name of the item, if spec.items is set."),
      reason: z.string().describe("Machine-readable reason for the problem."),
      message: z.string().describe("Human-readable details of the problem."),
      introducedBy: z.object({ revision: z.string().describe("Revision of the commit."), commit: commit() }).optional()
        .describe("For a render error, the commit that introduced it, if that is a single one."),
    }),
  ).optional().describe("The first 20 problems of clusters or their Releases."),
  expired: expiredTimes("spec.pins"),
  addedSince: time().optional().describe(
    "Releases created after this time may be unmatched Releases under a new name. Set while any Release is unmatched, " +
      "and until spec.deletionDelay has passed since the set last created one.",
  ),
  unmatched: z.object({
    afterRestore: z.boolean().optional().describe(
      "Whether Releases were unmatched after Convoy was restored from a backup. Deleting them then requires approval.",
    ),
    count: int(0).describe("Number of unmatched Releases."),
    releases: atomicList(z.string()).describe("Names of the first 20 unmatched Releases."),
    since: time().describe("Time when the list of unmatched Releases last changed."),
    waitedSeconds: int(0).optional().describe(
      "Seconds of spec.deletionDelay that have passed. It is saved only at intervals, so it can lag.",
    ),
    id: z.string().describe("Identifies this list of Releases in a deletion approval."),
    selection: z.string().optional().describe(
      "Digest of the names of the selected clusters, set while one of them has an unmatched Release. " +
        "If that cluster is then no longer selected, spec.deletionDelay restarts.",
    ),
  }).optional().describe("Releases whose clusters or items are no longer selected."),
}).describe("Observed state of the ReleaseSet. Written by Convoy.");

export type ReleaseSetStatus = z.output<typeof releaseSetStatus>;
export type SetRevisionStatus = z.output<typeof revision>;
export type SetRecord = z.output<typeof record>;
export type PassedContent = z.output<typeof passedContent>;
export type StepStatus = z.output<typeof step>;
export type SetHistoryEntry = z.output<typeof historyEntry>;
