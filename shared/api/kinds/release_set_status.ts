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
    "Chart version range, tag:T or semver:R for an OCI artifact, or image:POLICY for an image.",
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
    "Whether the revision was discarded because the steps were edited or the parent could not render it. Only a pin or rollback deploys it.",
  ),
  renderRef: z.string().optional().describe("The Render that stores its inputs. Without one, it cannot be deployed."),
  sources: atomicList(committedSource).optional().describe(
    "The revisions of its first 5 sources and of 10 images, including those that changed.",
  ),
  specSource: committedSource.optional().describe(
    "The commit with which a parent Release changed the set or its values, unless the set follows that repository.",
  ),
  original: z.object({
    createdAt: time().describe("Time when the controller first saw it."),
    sources: atomicList(committedSource).describe("The sources that named it then."),
  }).optional().describe(
    "Set if a revert recreated this revision while it was still retained. Its Releases report these original sources.",
  ),
  equalSourceRevisions: atomicList(z.string()).optional().describe(
    "The last 10 newer source revisions that changed none of this revision's inputs.",
  ),
  change: z.object({
    id: int(0).describe("Identifies the change among those of the ReleaseSet."),
    by: z.string().optional().describe("The user who made the change."),
    reason: z.string().optional().describe("The reason that the user gave."),
  }).optional().describe("The change of the ReleaseSet's spec that the revision was the first to contain."),
  incomplete: z.boolean().optional().describe(
    "Whether a step passed it although a reachable cluster had failed, could not be updated or was skipped.",
  ),
  heldStep: int(1).optional().describe(
    "The step at which the revision last waited for an approval, a window or a freeze. Omitted once that wait has ended.",
  ),
  stepDigests: z.record(z.string(), z.string()).optional().describe(
    "For each step with an approval, a digest of the Releases that it lets through. An approval covers revisions with an equal digest.",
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
  queuedRevision: z.string().optional().describe("A newer revision that waits for the step's running rollout."),
  passedRevision: z.string().optional().describe("The last revision that passed the step and was not withdrawn."),
  previousRevision: z.string().optional().describe(
    "The revision that passed the step before passedRevision, and differs from it.",
  ),
  failedRevision: z.string().optional().describe("The revision that was rolled back. Only a sync tries it again."),
  retrying: z.boolean().optional().describe("Whether a sync has asked to try failedRevision again."),
  approvedRevision: z.string().optional().describe("The last revision that the step started with an approval."),
  spentApprovals: atomicList(z.string()).optional().describe(
    "The approvals, skips and waivers in the spec that no longer count, as REVISION/TIME.",
  ),
  discardedBefore: int(0).optional().describe(
    "After a rollback, the sequence number of the oldest revision that the step may still start.",
  ),
  acceptedFix: z.string().optional().describe("The entry of spec.fixes that has taken effect, as REVISION/TIME."),
  repeatsRollback: z.record(z.string(), z.boolean()).optional().describe(
    "Whether the newest and the next revision still contain the rolled-back changes. Set until a fix is named or deployed.",
  ),
  withheld: z.object({
    revision: z.string().describe("The revision."),
    reason: z.enum(["RolledBack", "Reverted"]).describe(
      "RolledBack: it has changes that a rollback has undone, and waits for a named fix or an approval. Reverted: the newest revision undoes its changes.",
    ),
  }).optional().describe("A revision that has passed the earlier steps, but that the step does not start by itself."),
  tolerated: z.string().optional().describe(
    "Failures on the step's clusters that do not stop the rollout, such as a CronJob that was already failing.",
  ),
  lacksSecrets: atomicList(z.string()).optional().describe(
    "While the step is pinned or rolled back, the first 20 Secrets that have another value in the newest revision.",
  ),
  failedClusters: atomicList(z.string()).optional().describe(
    "The first 20 clusters on which the revision failed and has not recovered. A cluster stays listed even if its Release is held.",
  ),
  soak: z.object({
    startedAt: time().describe("Time when the soak period started."),
    steadySince: time().optional().describe("Time when the last cluster of the step became healthy and in sync."),
    cause: z.string().optional().describe("What restarted the period, if anything did."),
    seconds: int(0).describe("How long Convoy has observed the clusters since the start. It lags by up to 30 seconds."),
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
    })).describe("The step's revision, up to three others, and the rest."),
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
    previewRef: z.string().optional().describe("Name of the Render that lists the previews of the Releases to create."),
  }).optional().describe("The changes that the step's clusters are waiting for, if there are any."),
  versions: z.object({
    running: atomicList(z.string()).describe(
      "Up to 10 charts and images that run, without their registries. Those that changed last come first.",
    ),
    omitted: int(1).optional().describe("Number of further ones that run."),
    rollout: z.object({
      items: atomicList(z.string()).describe("Up to 10 charts and images of that rollout."),
      phase: z.enum(["rolling out", "failed", "stopped"]).describe("Why they do not count as running."),
    }).optional().describe("Set while a Release's latest rollout has another version than the one that runs."),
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
    "The revision's sources at that time. Set only if a revert has since changed the revision's sources.",
  ),
  madeBy: committedSource.omit({ artifact: true, reference: true, changedBy: true }).optional().describe(
    "The commit that names the version of the step's Releases. Set if the revision's own commit changed only other steps.",
  ),
  versions: atomicList(z.string()).optional().describe(
    "The chart and the first images, without their registries, that one of the step's Releases had with this revision.",
  ),
  otherRevisions: z.record(z.string(), z.string()).optional().describe(
    "For a rollback, the first 10 clusters that returned to a different revision: the last one that had passed on each.",
  ),
  omittedClusters: int(1).optional().describe("Number of further clusters that got another revision."),
  trigger: trigger.describe(
    "Why the step deployed it. A user's Rollback is a pin of an older revision, and names the user.",
  ),
  result: z.enum(["Progressing", "Passed", "Skipped", "Deployed", "Failed", "Superseded"]).describe(
    "Result of the step's rollout. Deployed means that a pin or a rollback succeeded, which does not promote the revision.",
  ),
  stall: z.enum(["Failed", "Retrying", "FailingPods", "Overdue"]).optional().describe(
    "Why an unfinished rollout is not getting through. Failed: the step has failed, and has not recovered yet. Retrying: spec.remediation retries a Release. Overdue: it shows no fault, but has taken over two minutes.",
  ),
  by: z.string().optional().describe("The user who approved, pinned or unpinned."),
  reason: z.string().optional().describe("The reason that the user gave."),
  approvedAt: time().optional().describe("Time of the approval."),
  message: z.string().optional().describe("The cause of a failure or rollback, or who skipped the step or a check."),
  startedAt: time().describe("Time when the step started."),
  finishedAt: time().optional().describe("Time of the result."),
});

const passedContent = z.object({
  revision: z.string().describe("The last revision that passed with this content."),
  first: int(0).describe("Sequence number of the first revision that passed with it."),
  last: int(0).describe("Sequence number of the last one."),
});

const record = z.object({
  clusters: z.record(z.string(), z.string()).describe(
    "The clusters that share this record, each with the digests of the Renders, idle workloads and postponed deletions that passed on it last.",
  ),
  step: int(1).optional().describe("The step that these clusters belong to. They stay in the step while it is pinned."),
  joined: int(0).optional().describe("Sequence number of the first revision that was compared with these clusters."),
  passed: atomicList(passedContent).optional().describe("The last 5 different contents that passed, newest first."),
  unproven: z.boolean().optional().describe(
    "Whether these clusters received content that differs from the content that passed last.",
  ),
  rolledBack: atomicList(z.string()).optional().describe(
    "The last 5 revisions that a user has rolled back on these clusters. Kept until a fix is named or their step gets a newer revision.",
  ),
  failure: z.object({
    revision: z.string().describe("A revision with the content that failed."),
    step: int(1).optional().describe("The step that the failure stops. Defaults to the clusters' own step."),
    rolledBack: z.boolean().optional().describe("Whether the content was rolled back automatically."),
  }).optional().describe("A failure from which these clusters have not recovered."),
  hold: z.object({
    revisions: atomicList(z.string()).describe(
      "The revisions that the Releases of these clusters must not start to roll out.",
    ),
    message: z.string().describe("The gate that is closed."),
  }).optional().describe("Set if a gate closed after the Releases of these clusters were updated."),
});

/** The ReleaseSet controller is the only writer of this status. */
export const releaseSetStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  restoreRevision: z.number().optional().describe(
    "Storage revision of a restore from a backup. Set until the controller has planned the set's rollout again.",
  ),
  revision: z.string().optional().describe(
    "The newest revision. It identifies the template, overrides, items, source revisions and referenced values.",
  ),
  inputs: z.object({
    digest: z.string().describe("Digest of all desired Releases."),
    revision: z.string().describe("The digest when the desired Releases of an already selected cluster last changed."),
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
      "For each, its ID, its sequence number, its number of passed steps and the source revisions that it changed. Newest first.",
    ),
  }).optional().describe(
    "Revisions that wait for an approval and are older than the newest 10. They have no Git snapshots.",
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
    "A Release created after this time may be a renamed Release. Set for spec.deletionDelay after the set " +
      "has created a Release, and while any is unmatched.",
  ),
  unmatched: z.object({
    afterRestore: z.boolean().optional().describe(
      "Whether Releases were unmatched after a restore. Deletion then requires approval.",
    ),
    count: int(0).describe("Number of unmatched Releases."),
    releases: atomicList(z.string()).describe("Names of the first 20 unmatched Releases."),
    since: time().describe("Time when the list of unmatched Releases last changed."),
    waitedSeconds: int(0).optional().describe("The part of spec.deletionDelay that is known to have passed."),
    id: z.string().describe("Identifies this list of Releases in a deletion approval."),
    selection: z.string().optional().describe(
      "Identifies the selected clusters while one of them has an unmatched Release. If that cluster leaves, " +
        "spec.deletionDelay restarts.",
    ),
  }).optional().describe("Releases whose clusters or items are no longer selected."),
}).describe("Observed state of the ReleaseSet. Written by Convoy.");

export type ReleaseSetStatus = z.output<typeof releaseSetStatus>;
export type SetRevisionStatus = z.output<typeof revision>;
export type SetRecord = z.output<typeof record>;
export type PassedContent = z.output<typeof passedContent>;
export type StepStatus = z.output<typeof step>;
export type SetHistoryEntry = z.output<typeof historyEntry>;
