/** Schema of a Release's status. @module */
import * as z from "zod";
import {
  atomicList,
  changedBy,
  commit,
  commitLog,
  conditions,
  expiredTimes,
  int,
  listMap,
  observedGeneration,
  references,
  time,
} from "../schema/common_schemas.ts";
import { freezeStatus, recordedOverrides } from "./freeze.ts";
import { imageRevisions } from "./release_images.ts";
import { duration } from "../schema/rules.ts";
import { chart, pendingAction, setPreview } from "./set_preview.ts";
import { TRIGGERS } from "../triggers.ts";

/** The fields of `spec.retentionPolicy` and `status.resolvedRetentionPolicy`. */
export const retention = {
  count: int(1, 1000).default(10).describe("Number of Renders to retain."),
  maxAge: duration().optional().describe("Deletes Renders older than this, except the deployed one."),
};

export const healthStates = ["Healthy", "Progressing", "Degraded", "Suspended", "Missing", "Unknown"] as const;
export type HealthState = typeof healthStates[number];

const reads = z.object({
  paths: atomicList(z.string()).optional().describe(
    "The files and directories that the render reads in a Git source.",
  ),
  valuesPaths: atomicList(z.string()).optional().describe("The files that it reads in the values repository."),
  valuesDigest: z.string().optional().describe("Digest of the files of the values repository."),
  releases: atomicList(z.string()).optional().describe(
    "The Releases that manage this Release's ReleaseSet or the ConfigMaps and Secrets that it reads, as NAMESPACE/NAME.",
  ),
  hasDependencies: z.boolean().optional().describe("Whether it needs fetched chart dependencies or remote bases."),
}).optional().describe(
  "What a commit must change to affect the Release. If omitted, every commit triggers a reconcile.",
);

const count = (qualifier: string) => int(0).describe(`Number of objects ${qualifier}.`);

const valuesRevision = z.string().optional().describe("Revision of spec.render.helm.valuesRepository.");

const retainedRender = {
  renderRef: z.string().describe("Name of the Render, derived from its SHA-256 digest."),
  revision: z.string().describe("Source revision of the Render."),
  time: time().describe("Time when the Render was created."),
  size: int(0).describe("Uncompressed size in bytes."),
  objects: count("in the Render"),
  unchangedBy: z.record(z.string(), time()).optional().describe(
    "For a Release converted from Argo CD or Flux, the ConfigMaps and Secrets in references that no Release manages. Each has the time of its last update that left this Render unchanged.",
  ),
};

const version = z.object({
  renderRef: z.string().describe("Name of the Render that this version describes."),
  chart,
  images: atomicList(z.string()).optional().describe(
    "The first 50 container images, with mutations applied and excluding hooks. If there are 10 or more, the most recently changed come first. A part that may come from a Secret is [redacted].",
  ),
  omittedImages: int(1).optional().describe("Number of further images."),
});

export type ReleaseVersion = z.output<typeof version>;

const observedVersions = z.object({
  running: version.omit({ renderRef: true }).describe("The version of the live objects."),
  desired: version.omit({ renderRef: true }).optional().describe(
    "The version that the source specifies, if the cluster runs a different one.",
  ),
}).describe("For an observe-only Release, the result of the last comparison with the cluster.");

export type ObservedVersions = z.output<typeof observedVersions>;

const cause = {
  trigger: z.enum(TRIGGERS).describe("What caused the change."),
  by: z.string().optional().describe("The user who requested the change, as authenticated by the API server."),
  reason: z.string().optional().describe("The reason that the user gave."),
  detail: z.string().optional().describe("What the trigger concerns, such as the name of a mutation."),
};

const healthSummary = z.object({
  healthy: count("that are healthy"),
  progressing: count("that are not ready yet"),
  degraded: count("that have failed"),
  suspended: count("that are suspended"),
  missing: count("that do not exist on the cluster"),
  unknown: count("that cannot be assessed"),
  unverified: count("among the healthy ones whose status no health rule recognizes").optional(),
  promoting: count("that delay later waves because a ReleaseSet, Flagger or Argo Rollouts is still promoting a change")
    .optional(),
  tolerated: count("that are not healthy, but unchanged and no worse than before the rollout").optional(),
  recovering: count("that are degraded but may recover by themselves, as after an eviction").optional(),
  undeployed: count("that are Releases or ReleaseSets and may not have deployed their spec to every cluster yet")
    .optional(),
}).describe("Object counts by health state.");

const objectPositions = (qualifier: string) =>
  atomicList(int(0)).optional().describe(`Positions in objects of those that ${qualifier}.`);

const removedChild = {
  path: z.string().optional().describe("For a removed Release or ReleaseSet, its directory in Git."),
  failedAt: z.string().optional().describe(
    "For a removed Release or ReleaseSet, the last commit that it failed to deploy.",
  ),
  succeededAt: z.string().optional().describe(
    "For a removed Release or ReleaseSet, the last commit that it rolled out.",
  ),
};

const changeLog = z.object({
  since: z.string().describe("The commit after which the log begins."),
  through: z.string().describe("The last commit that it covers."),
  objects: atomicList(z.string()).describe("The objects that the commits refer to, as group|kind|namespace|name."),
  commits: atomicList(z.object({
    commit: z.string().describe("The commit, abbreviated."),
    changed: objectPositions("it changed"),
    added: objectPositions("it added"),
    removed: atomicList(z.object({
      object: int(0).describe("Position in objects."),
      ...removedChild,
    })).optional().describe("The objects that it removed."),
    rejected: objectPositions("could not be applied as of this commit"),
    refusal: z.string().optional().describe("Why the first rejected object could not be applied."),
    error: z.string().optional().describe("The start of the render error that it introduced."),
    isUnrendered: z.boolean().optional().describe(
      "Whether the commit could not be rendered, so that its changes are unknown until a later commit can be.",
    ),
    isUnknown: z.boolean().optional().describe("Whether it may have changed any object."),
    isTogether: z.boolean().optional().describe(
      "Whether the commit's changes cannot be distinguished from those of adjacent commits.",
    ),
  })).describe("The commits that have changed an object or could not be rendered, oldest first."),
}).describe(
  "For a Release that applies other Releases or ReleaseSets, what each of the branch's last 1,000 commits has changed in its Render.",
);

/** Each status field has exactly one writer. See docs/development/status-ownership.md. */
export const releaseStatus = z.object({
  conditions: conditions().optional(),
  observedGeneration: observedGeneration(),
  reconciledAt: time().optional().describe("When the status last changed."),
  source: z.object({
    revision: z.string().describe("Revision of the source."),
    valuesRevision,
    images: imageRevisions,
    digest: z.string().optional().describe("Digest of the source files. Omitted while the Release is pinned."),
    submodules: atomicList(z.string()).optional().describe(
      "The Git submodules that are not fetched, among the paths that the render reads.",
    ),
    submoduleCommits: z.record(z.string(), z.string()).optional().describe("The commits of those submodules, by path."),
    rollback: z.object({
      id: z.string().describe(
        "Identifies the rollback. The fix-confirmed annotation gets this value when a user ends the rollback with convoy unpin --revision.",
      ),
      undone: atomicList(z.object({
        renderRef: retainedRender.renderRef,
        revision: z.string().describe("The revision that brought it."),
      })).optional().describe(
        "Up to 10 Renders that the rollback blocks, newest first. Omitted once the source is reverted.",
      ),
    }).optional().describe(
      "What a user has rolled back. Kept until the Release rolls out another Render of its source.",
    ),
    reads,
  }).optional().describe("The source revision that the Release was last rendered from."),
  otherPaths: atomicList(z.string()).optional().describe(
    "The paths that the newest commit's render reads outside the Release's directory and source.reads.",
  ),
  childReads: z.object({
    renderRef: z.string().describe("The Render that has the manifests."),
    revision: z.string().describe("The revision at which the files were read."),
    children: atomicList(z.object({
      object: z.string().describe("The child, as group|kind|namespace|name."),
      paths: atomicList(z.string()).describe(
        "The files and directories that it will read, together with any Releases that it applies in turn.",
      ),
    })).describe("The Releases and ReleaseSets that are new, or that will read different files."),
  }).optional().describe(
    "For a Release that applies other Releases or ReleaseSets (its children), the paths in its branch that they will read once their manifests are applied.",
  ),
  renderRef: z.string().optional().describe("Name of the Render that is applied."),
  versions: z.object({
    running: version.optional().describe(
      "The version of the last successful rollout. Omitted while the Release is stopped.",
    ),
    rollout: version.optional().describe(
      "The version of the latest rollout, if that is in progress or has failed, or if the Release is stopped. It may have partly replaced the running one.",
    ),
    observed: observedVersions.optional(),
  }).optional().describe(
    "The images and the chart that Convoy has deployed, regardless of drift, or those that it observes. Omitted while the Release is retired.",
  ),
  attemptedRevision: z.string().optional().describe(
    "Newest source revision that the controller tried to render. Applied reports the result, including a render error.",
  ),
  attemptedValuesRevision: z.string().optional().describe(
    "The revision of spec.render.helm.valuesRepository that was tried with attemptedRevision.",
  ),
  attemptedImages: imageRevisions.describe("The selections of spec.images that were tried with attemptedRevision."),
  attemptedGenerators: z.record(z.string(), z.string()).optional().describe(
    "For each Release in generatedBy, the revision of its source that was tried with attemptedRevision.",
  ),
  references: references(),
  failedRevisions: atomicList(z.object({
    revision: z.string().describe("Revision of the source or of the values repository."),
    message: z.string().describe("The start of the error."),
    time: time().optional().describe("Time when the revision first had this error."),
    applied: z.string().optional().describe("The revision that was applied last at that time."),
  })).optional().describe(
    "Up to 10 revisions that could not be rendered, and have not been applied since. Entries that repeat an error are dropped first.",
  ),
  failures: atomicList(z.object({
    reason: z.string().describe("The reason with which Applied or RolloutSucceeded has reported it."),
    message: z.string().describe("The cause, without the affected objects, which are in the objects field."),
    objects: atomicList(z.string()).optional().describe(
      "The first 10 rejected or unhealthy objects with this cause, as group|kind|namespace|name.",
    ),
    omittedObjects: int(1).optional().describe("Number of further objects."),
    commits: atomicList(z.object({ revision: z.string().describe("Revision of the commit."), commit: commit() }))
      .optional().describe(
        "The commit that introduced the failure, or the newest 5 if several arrived together. Omitted if no commit did.",
      ),
    omittedCommits: int(1).optional().describe("Number of further commits."),
    renderRef: z.string().optional().describe("For a failed rollout, the latest Render that has this failure."),
  })).optional().describe(
    "The causes of a render error, of a failed rollout and of an unconfirmed prune, up to 5 each. An entry stays during retries, until the render, rollout or prune succeeds.",
  ),
  commitLog: commitLog(),
  changeLog: changeLog.optional(),
  handledSyncRequest: z.string().optional().describe(
    "Value of the sync-requested-at annotation that the conditions reflect.",
  ),
  handledChanges: atomicList(int()).optional().describe(
    "IDs of the entries in the changes annotation that the controller has acted on.",
  ),
  approval: z.object({
    request: z.string().describe("Value of the sync-requested-at annotation."),
    revision: z.string().optional().describe("The approved revision, until its Render is known."),
    valuesRevision,
    images: imageRevisions,
    renderRef: z.string().optional().describe("The approved Render, until its rollout starts."),
  }).optional().describe(
    "What the last sync request approves, if the Release waits for a manual sync before it rolls out.",
  ),
  overwrites: z.object({
    renderRef: z.string().describe("Name of the Render that was compared with the cluster."),
    count: int(1).describe("Number of objects that it would change or create."),
    objects: atomicList(z.string()).describe("The first five of them."),
  }).optional().describe(
    "Set while the first rollout would change objects whose owner label names a Release that Convoy does not know, as after the loss of its store. The rollout waits for convoy sync --revision.",
  ),
  observedSince: time().optional().describe(
    "Time since which the Release has only observed its objects. Omitted once it takes them over.",
  ),
  clusterIdentity: z.string().optional().describe("Identifies the target cluster that the objects were applied to."),
  appliedOverrides: z.string().optional().describe("Digest of the mutations and the suspension that were applied."),
  appliedGeneration: int(0).optional().describe("Generation that was fully applied. Omitted during an apply."),
  admittedGeneration: int(0).optional().describe(
    "For a Release converted from Argo CD or Flux, the last generation that was free to roll out, with no pause, pin or other wait blocking it.",
  ),
  appliedSettings: z.string().optional().describe("Digest of the spec fields whose change reapplies all objects."),
  applyingGeneration: int(0).optional().describe("During an apply, the generation that the counts in waves refer to."),
  interruptedBy: z.enum(["Suspend", "Retirement", "Remediation", "Handover"]).optional().describe(
    "What interrupted the Release. Its rollout starts again when the interruption ends.",
  ),
  unapplied: atomicList(z.object({
    object: z.string().describe("The object, as group|kind|namespace|name."),
    wave: int().describe("Number of its wave."),
    reason: z.enum(["NotGranted", "Unconfirmed", "Rejected", "Waiting"]).describe(
      "NotGranted: spec.hub or a Grant does not permit it. Unconfirmed: it exceeds spec.hub.maxDelete. Rejected: the API server refuses it, or it has another owner. Waiting: it is retried.",
    ),
    message: z.string().describe("The beginning of the explanation."),
  })).optional().describe(
    "For a Release that applies other Releases or ReleaseSets, up to 100 manifests of the active Render that it cannot apply. Later waves wait for them.",
  ),
  keptFields: atomicList(z.object({
    object: z.string().describe("The object, as in PersistentVolumeClaim shop/files."),
    fields: atomicList(z.string()).describe("The fields, as JSON pointers."),
  })).optional().describe(
    "Up to 20 objects with fields that keep their live value, because the cluster cannot change them back.",
  ),
  unpruned: z.string().optional().describe("The objects that are not pruned yet, and what each waits for."),
  isPruning: z.boolean().optional().describe(
    "Whether pruning continues without user action: other deletions are in progress, or the wait of an object in unpruned will end by itself. Set only with unpruned.",
  ),
  deferredPrune: z.string().optional().describe(
    "Digest of the objects that this Release has postponed pruning. Later steps of its ReleaseSet must not delete them before it does. Its step cannot pass meanwhile, unless heldBy is set.",
  ),
  heldBy: atomicList(z.string()).optional().describe(
    "The first 10 Releases and ReleaseSets that the postponed deletions wait for, as KIND NAMESPACE/NAME.",
  ),
  unconfirmedSets: atomicList(z.object({
    set: z.string().describe("The ReleaseSet, as NAMESPACE/NAME."),
    uninstalled: int(0).describe("Number of its Releases that are uninstalled."),
    releases: atomicList(z.string()).describe("The first 20 of them."),
    orphaned: int(0).describe("Number of its Releases that are deleted, and whose objects stay."),
  })).optional().describe("The removed ReleaseSets whose Releases will be deleted if the blocked prune is confirmed."),
  degradedBeforeRollout: atomicList(z.string()).optional().describe(
    "Objects that were already degraded and that this rollout has not changed. They fail it only at its timeout.",
  ),
  corrections: atomicList(z.object({
    object: z.string().describe("The object, as group|kind|namespace|name."),
    count: int(1).describe("Number of corrections since the backoff was reset."),
    time: time().describe("Time of the last correction."),
    notBefore: time().describe("Earliest time of the next correction."),
    recreated: z.boolean().optional().describe("Whether the last correction created the object."),
  })).optional().describe("Backoff of the objects whose drift was corrected. A rollout or a sync resets it."),
  waves: listMap(
    z.object({
      wave: int().describe("Number of the wave."),
      objects: count("in the wave"),
      applied: count("in the wave that are applied"),
      healthy: count("in the wave that are healthy"),
      unapplied: atomicList(z.string()).optional().describe(
        "If the cluster rejected an object of the wave, up to 100 objects that are not applied, as group|kind|namespace|name.",
      ),
      startedAt: time().optional().describe("Time when the wave started."),
      finishedAt: time().optional().describe("Time when all objects of the wave were applied and healthy."),
    }),
    "wave",
  ).optional().describe("Progress of each wave."),
  history: atomicList(
    z.object({
      revision: z.string().describe("Revision that was rolled out."),
      valuesRevision,
      images: imageRevisions,
      equalRevisions: atomicList(z.object({ revision: z.string().describe("Revision of the source."), valuesRevision }))
        .optional().describe(
          "Other revisions that changed the Release's files but rendered the same objects. Recorded only if the Release applies other Releases or is applied by one. The history keeps the last 10.",
        ),
      commit: commit(),
      changedBy: changedBy(),
      changes: atomicList(z.object({
        object: z.string().describe("The object, as group|kind|namespace|name."),
        commits: atomicList(z.string()).describe("The commits that changed it, abbreviated."),
        removed: z.boolean().optional().describe("Whether the Render no longer has it."),
        ...removedChild,
      })).optional().describe(
        "For a Release that applies other Releases or ReleaseSets, its hooks and the objects that differ from the previous rollout. If omitted, any object may differ.",
      ),
      rejected: atomicList(z.string()).optional().describe(
        "For a Release that applies other Releases or ReleaseSets, up to 20 objects that could not be applied, as group|kind|namespace|name.",
      ),
      renderRef: z.string().describe("Name of the Render that was rolled out."),
      versions: atomicList(z.string()).optional().describe(
        "Up to three images, new ones first. Set for a chart from a registry, because its revision does not identify its values.",
      ),
      action: z.enum(["Install", "Upgrade", "Rollback"]).optional().describe(
        "Determines which Helm hooks run. Install means that no Render was fully applied before, or that the Helm release has a new name or namespace. Rollback means that a pin or spec.remediation selected an earlier Render.",
      ),
      retries: int(1).optional().describe("Number of times that spec.remediation retried the rollout."),
      rollbackOf: z.string().optional().describe("For an automatic rollback, the revision that failed."),
      restores: z.boolean().optional().describe(
        "Whether the rollout returns to content that ran before. If so, pre-rollback hooks are the only Jobs and Pods that run before the workloads.",
      ),
      restoredAction: z.enum(["Install", "Upgrade", "None"]).optional().describe(
        "Determines which ConfigMap and Secret hooks a rollback restores. It is the action with which the Render was originally rolled out, or None if its chart has generated new values since.",
      ),
      argoHooks: z.enum(["All", "ExceptJobs"]).optional().describe(
        "With render.argocd, which of the install and upgrade hooks run regardless of the action.",
      ),
      baseRenderRef: z.string().optional().describe(
        "The Render that drift.ignore rules with applyChanges compare with to find changed fields. It is the last completely applied Render, or takeoverBase when the Release takes over from another tool.",
      ),
      skippedHooks: z.array(z.string()).optional().describe(
        "Up to 20 hooks that an upgrade would run, but that were skipped because the rollout returns to an earlier version, as Kind/name.",
      ),
      provenPhases: atomicList(z.string()).optional().describe(
        "The hook phases that the rollout skips because their hooks have already run. Set if the Release takes over from another tool without changing any object.",
      ),
      hooksPending: z.boolean().optional().describe(
        "Whether a Job or Pod among its PreApply and Sync hooks, such as a migration, has not succeeded.",
      ),
      completesInstall: z.boolean().optional().describe(
        "Whether the rollout also runs the post-install hooks that the install did not reach.",
      ),
      moved: z.boolean().optional().describe("Whether the install replaces an earlier installation of this Release."),
      clusterReplaced: z.boolean().optional().describe(
        "Whether the rollout started because the target cluster was replaced.",
      ),
      freezeOverrides: recordedOverrides,
      startedAt: time().describe("Time when the rollout started."),
      finishedAt: time().optional().describe("Time when the rollout finished."),
      result: z.enum(["Progressing", "Succeeded", "Failed", "TimedOut", "HookFailed", "Superseded", "Suspended"])
        .describe(
          "Result of the rollout. Superseded means that a newer rollout started first. Suspended means that it was applied with zero replicas, so its health is unverified.",
        ),
      message: z.string().optional().describe(
        "Cause of the failure. A superseded rollout has one if its Pods were crashing or could not pull their image.",
      ),
      isSettling: z.boolean().optional().describe(
        "Whether the rollout has succeeded, but still fails if its new Pods do not stay up. Commands that wait keep waiting.",
      ),
      mayKeepFields: z.boolean().optional().describe(
        "Whether a retry of this failed rollout may leave a field at its live value if the cluster cannot change it back. If not, that takes a sync or a new commit.",
      ),
      hadFailed: z.boolean().optional().describe(
        "Whether the rollout had failed before the Releases or ReleaseSets that it applied recovered, possibly through a later commit.",
      ),
      ...cause,
      trigger: cause.trigger.optional().describe("What started the rollout. Earlier versions did not record it."),
      attemptStartedAt: time().optional().describe(
        "Start time of the unfinished rollout that this entry continues, after mutations changed or the Release was suspended or resumed. Hooks and the timeout carry on from that rollout.",
      ),
      operations: atomicList(z.object({ ...cause, time: time().describe("Time when the operation started.") }))
        .optional().describe(
          "Further changes that were deployed with this rollout, and later ones that needed no rollout of their own, such as a drift correction.",
        ),
    }),
  ).optional().describe(
    "The last 20 rollouts, oldest first. If several have the same Render, one older entry is also kept for each earlier Render, up to 20 Renders in total.",
  ),
  remediation: z.object({
    revision: z.string().describe("Revision whose rollout failed."),
    renderRef: z.string().describe("Name of the Render whose rollout failed."),
    startedAt: time().describe("Time when the first attempt started."),
    reason: z.string().describe("Reason of the latest failure."),
    message: z.string().describe("Cause of the latest failure."),
    retries: int(0).describe("Number of retries that have started."),
    nextRetryAt: time().optional().describe("Time when the next retry is due."),
    rollbackAt: time().optional().describe("Time when the rollback is due."),
    rollback: z.object({
      revision: z.string().describe("Revision of that Render."),
      renderRef: z.string().describe("Name of that Render."),
    }).optional().describe("The Render that the Release has returned to. The last entry of history has the result."),
    attemptRequested: z.boolean().optional().describe("Whether a user has asked to try the failed Render again."),
    inputs: z.string().optional().describe("Digest of the inputs of the failed Render."),
    settings: z.string().describe("Digest of the spec fields whose change causes another attempt."),
  }).optional().describe("The failed rollout that spec.remediation retries or has rolled back."),
  lastSuccessfulRenderRef: z.string().optional().describe(
    "With spec.remediation.rollback, the Render that a failed rollout returns to.",
  ),
  mutations: atomicList(
    z.object({
      name: z.string().describe("Name of the mutation."),
      objects: count("that the mutation patches"),
      expiresAt: time().optional().describe("Time when the mutation expires."),
      message: z.string().optional().describe("Explains why the mutation has no effect, or only a partial one."),
    }),
  ).optional().describe("The active mutations."),
  pin: z.object({
    renderRef: z.string().optional().describe("Name of the pinned Render."),
    revision: z.string().optional().describe("The pinned source revision."),
    reason: z.string().optional().describe("Free-text reason for the pin."),
    expiresAt: time().optional().describe("Time when the pin expires."),
    by: z.string().optional().describe("The user who requested the pin."),
    since: time().optional().describe("Time of the request."),
  }).optional().describe("The active pin."),
  expired: expiredTimes("spec.pin and spec.mutations"),
  lifecycle: z.object({
    action: z.string().describe("The requested action."),
    id: z.string().describe("ID of the request."),
    by: z.string().optional().describe("The user who requested the action."),
    requestedAt: time().optional().describe("Time of the request."),
    startedAt: time().optional().describe("Time when the action started."),
    finishedAt: time().optional().describe("Time when the action finished."),
    settling: z.string().optional().describe(
      "A workload whose Pods the action has started and that have yet to stay up.",
    ),
  }).optional().describe("The most recent lifecycle action. The LifecycleSucceeded condition reports its result."),
  resolvedRetentionPolicy: z.object(retention).optional().describe(
    "The effective retention policy, with defaults applied.",
  ),
  renders: listMap(
    z.object({
      ...retainedRender,
      valuesRevision,
      images: imageRevisions,
      previous: z.object({ revision: z.string().describe("Revision of the source."), valuesRevision }).optional()
        .describe("The last revisions that produced the objects of the previous Render."),
      inputs: z.object({
        job: z.string().describe("Digest of all inputs."),
        read: z.string().optional().describe(
          "Digest of all inputs, including only those of the cluster's API versions that the chart checked for.",
        ),
        source: z.string().describe("Digest of the chart, its values and the render settings."),
        release: z.string().optional().describe("Namespace and name of the Helm release."),
        offline: z.string().optional().describe("Digest of the chart's output without lookups and generated values."),
        upgrade: z.string().optional().describe("For an install: the same digest for the output of an upgrade."),
        pure: z.boolean().optional().describe(
          "Whether the chart produced this Render without lookups and generated values.",
        ),
      }).optional().describe("The latest inputs of a chart that resulted in this Render. They are not rendered again."),
      chart,
      publicImageParts: z.string().optional().describe(
        "For a Render with Secret data, which parts of its image references status.versions may show. It has one digit for each distinct part, and 1 means shown.",
      ),
      setContent: z.string().optional().describe("Digest of the last spec from a ReleaseSet that yielded this Render."),
      renderedSpec: z.string().optional().describe("Digest of the fields of that spec on which the Render depends."),
      hooksCompleted: z.boolean().optional().describe(
        "Whether the Render's rollout had already succeeded when a change of spec.mutations made it apply again. Its hooks do not run again.",
      ),
      rollout: int(1).optional().describe(
        "Sequence number of the rollout, which charts see as .Release.Revision.",
      ),
    }),
    "renderRef",
  ).optional().describe("The retained Renders. A pin can select any of them."),
  next: z.object({
    ...retainedRender,
    commit: commit(),
    changedBy: changedBy().describe(
      "For an observe-only Release, the commit that led to this Render, if one is known.",
    ),
    changedAt: time().optional().describe(
      "Time when that commit was fetched. Set for the first observed Render, which can be older than the observation.",
    ),
    chart,
    images: imageRevisions,
    action: pendingAction,
    unmonitored: z.boolean().optional().describe(
      "Whether it has only objects that InSync and Healthy do not cover, such as hooks or a chart's crds/.",
    ),
    rolledBack: z.boolean().optional().describe(
      "Whether it still has the changes that convoy rollback has undone, and therefore waits for convoy unpin --revision.",
    ),
    observed: z.object({
      generation: int(0).describe("The generation of the spec that was rendered."),
      digest: z.string().describe("Digest of the source's files."),
      reads,
    }).optional().describe("For an observe-only Release, what the Render was made from."),
  }).optional().describe("The Render that is pending while the Release is suspended, pinned, observe-only or waiting."),
  takeoverBase: z.object({ renderRef: retainedRender.renderRef, size: retainedRender.size }).optional().describe(
    "The Render that was observed when Argo CD or Flux stopped deploying. When the Release takes over, drift.ignore rules with applyChanges apply the fields that have changed since this Render.",
  ),
  setPreview,
  freeze: freezeStatus,
  sourceRender: z.object({
    revision: z.string().describe("Revision of the source."),
    valuesRevision,
    images: imageRevisions,
    renderRef: z.string().describe("Name of the Render. It is the active one or the one in next."),
  }).optional().describe(
    "The Render of the newest revision that the Release has read. Set if it manages Releases, ReleaseSets, ConfigMaps or Secrets. Releases that depend on those objects wait for this Render.",
  ),
  overlayIgnoredGeneration: int(0).optional().describe(
    "The last generation at which render.kustomize is ignored for plain manifests, as earlier versions did.",
  ),
  warnings: atomicList(z.string()).optional().describe(
    "Warnings about input of the deployed Render that has no effect.",
  ),
  healthSummary: healthSummary.optional(),
  assessedRenderRef: z.string().optional().describe("The Render that Healthy describes while it is True or False."),
  checkedRenderRef: z.string().optional().describe("The Render that InSync describes while it is True or False."),
  rejection: z.object({
    object: z.string().describe("The object, as group|kind|namespace|name."),
    renderRef: z.string().describe("The first Render in which the cluster rejected it."),
    changedBy: changedBy().describe("The commit that led to that Render, if one is known."),
  }).optional().describe(
    "For an application that another tool deploys, a manifest that the cluster rejects, and the Render in which it was first rejected.",
  ),
  toolObject: z.object({
    state: z.enum(["Active", "Suspended", "Stopped", "Detached", "Absent", "Unreadable"]).describe(
      "Stopped: convoy switch stopped the object. Suspended: a user suspended it. Detached: the Flux object runs, but convoy switch still keeps the Kustomization that applied it from updating it. An Application with manual sync is Active.",
    ),
    object: z.string().optional().describe(
      "For a Release without spec.convertedFrom, the object as KIND NAMESPACE/NAME.",
    ),
    since: time().describe("When this record last changed, apart from unpruned."),
    switch: z.enum(["InProgress", "Finished"]).optional().describe(
      "InProgress: convoy switch is working on the stopped object. Finished: convoy switch --finish has completed, and has stopped the object named in the parent field.",
    ),
    parent: z.string().optional().describe(
      "For an observe-only Release, the app of apps or parent Kustomization that convoy switch --finish has stopped, as KIND NAMESPACE/NAME. It can be the object that the Release replaces.",
    ),
    revision: z.string().optional().describe("The revision that the cluster matched when the object was stopped."),
    message: z.string().optional().describe("Why the object is unreadable."),
    unpruned: z.array(z.string()).optional().describe(
      "For an observing Release, up to 100 objects that Argo CD reports as requiring pruning, as KIND NAMESPACE/NAME.",
    ),
  }).optional().describe(
    "The state of the Argo CD or Flux object that the Release replaces, which decides who deploys.",
  ),
}).describe("Observed state of the Release. Written by Convoy.");

export type ReleaseStatus = z.output<typeof releaseStatus>;
