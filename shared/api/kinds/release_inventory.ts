/** Schema of the ReleaseInventory kind, which tracks each object of a Release. It has no status subresource. @module */
import * as z from "zod";
import { atomicList, int, listMap, time } from "../schema/common_schemas.ts";
import { healthStates } from "./release_status.ts";

const driftStates = ["InSync", "Drifted", "Missing", "Unknown"] as const;

const pods = z.object({
  template: z.string().describe("Short digest of the live Pod template, without the time of a requested restart."),
  instance: z.string().describe("Short digest that changes when the workload is recreated or restarted."),
  replicas: int().describe("Number of Pods that the workload wants."),
  phase: z.enum(["Untested", "Settling", "Stable"]).describe(
    "Stability of the Pods. Untested until the Pods of the current template are ready, Settling until they have stayed up for 30 seconds, and then Stable.",
  ),
  startedBy: z.string().optional().describe(
    "The Render whose rollout started the Pods. Set as long as a crash or a loss of readiness would fail that rollout.",
  ),
  isEdited: z.boolean().optional().describe(
    "Whether the live Pod template was changed while the rollout that had applied it was still running.",
  ),
  isRestarted: z.boolean().optional().describe(
    "Whether convoy restart or convoy resume started the Pods, and they have not reached the phase Stable yet.",
  ),
  isScaled: z.boolean().optional().describe(
    "Whether an autoscaler has set the number of Pods. Recorded only if the Release belongs to a ReleaseSet.",
  ),
  lost: z.object({
    message: z.string().describe("Names the nodes."),
    generation: z.number().describe("Generation of the workload whose Pods were read."),
  }).optional().describe("Set if the workload has Pods on nodes that have stopped reporting."),
  settlesAt: time().optional().describe("Expected end of the phase Settling."),
  readyAt: time().optional().describe(
    "Time on the cluster's clock when all Pods were ready. Container restarts before this time are ignored.",
  ),
  fault: z.string().optional().describe(
    "A crash, a restart or a Pod that was not ready in time. This field is cleared once the Pods have stayed up again.",
  ),
  restart: z.string().optional().describe(
    "A container exit that is tolerated for now, and so is not recorded in the field fault. The Pods must prove stable again after it.",
  ),
  endsItself: z.boolean().optional().describe(
    "Whether the Pods of the last successfully rolled out version routinely exit within ten minutes. If so, such exits are also tolerated in a new version.",
  ),
  isDown: z.boolean().optional().describe("Whether no Pod is ready. That time does not count toward a soak period."),
  revision: z.string().optional().describe("The ReleaseSet revision that produced the Render in assessedRenderRef."),
  unchanged: z.object({
    since: time().describe(
      "Start time of the earliest rollout that left this workload unchanged and has not succeeded yet.",
    ),
    failingPods: int().optional().describe(
      "Number of Pods that were down or in a crash loop before the time in since.",
    ),
    restarts: z.boolean().optional().describe(
      "Whether the workload's containers crashed every few minutes before the time in since.",
    ),
    problem: z.string().optional().describe(
      "The last problem that was tolerated because the workload was no worse than before the rollout.",
    ),
  }).optional().describe(
    "Set if the revision being rolled out does not change this workload. The workload then fails the rollout only if its health gets worse.",
  ),
  isTolerated: z.boolean().optional().describe("The workload is not healthy, but no worse than before the rollout."),
  runs: z.object({
    result: z.enum(["Succeeded", "Failed"]).optional().describe(
      "Succeeded if any Job of the CronJob has succeeded since pods.readyAt. Failed if all Jobs that ended since then have failed or could not start.",
    ),
    problem: z.string().optional().describe("A run that has failed or could not start."),
    failingSince: time().optional().describe(
      "Start time of a failed Job of a CronJob version whose rollout had succeeded. Cleared when a later Job succeeds.",
    ),
    passed: z.object({
      from: time().optional().describe("When that version of the CronJob was deployed, on the cluster's clock."),
      until: time().describe("When it was replaced."),
    }).optional().describe(
      "The period in which the last successfully rolled out version of the CronJob was deployed. Its Jobs can end after this period.",
    ),
  }).optional().describe("The results of a CronJob's runs."),
  analysis: z.object({
    spec: z.string().optional().describe("The Canary's status.lastAppliedSpec."),
    result: z.string().describe("The Canary's phase, and the time when it entered that phase."),
    promoted: z.string().optional().describe("Digest of the template that Flagger has promoted."),
    isReturn: z.boolean().optional().describe(
      "Whether the workload was reverted to the Pod template that Flagger last promoted, after the Canary entered the phase in result.",
    ),
  }).optional().describe(
    "The last result of a Flagger Canary. While pods.phase is Untested, the result predates the change.",
  ),
  isRoutine: z.boolean().optional().describe(
    "The workload is not healthy because of routine activity, such as a scale-up, and not because its Pods are failing.",
  ),
  unknown: z.string().optional().describe("Why it is not known whether the Pods run and stay up."),
});

const entry = z.object({
  group: z.string().default("").describe("API group; empty is the core group."),
  kind: z.string().min(1).describe("Kind of the object."),
  namespace: z.string().default("").describe("Namespace of the object. Empty for cluster-scoped objects."),
  name: z.string().min(1).describe("Name of the object."),
  version: z.string().optional().describe("API version with which the object was applied."),
  renderRef: z.string().optional().describe(
    "The Render that contains the object. If unset, the Release no longer manages the object.",
  ),
  observedRenderRef: z.string().optional().describe(
    "The Render that the object is compared with if the Release has spec.observeOnly. assessedRenderRef and drift.checkedRenderRef then refer to it as NAME:observed.",
  ),
  wave: int().optional().describe("The wave in which the object is applied."),
  unchanged: z.boolean().optional().describe(
    "Whether the manifest is the same as in the last Render whose health was assessed. Recorded only for Jobs with a TTL, so that they do not run " +
      "again, and for the objects of Releases with several waves.",
  ),
  stale: z.boolean().optional().describe(
    "Whether the object was removed from the render. It awaits pruning, or is protected from it.",
  ),
  removedSet: z.string().optional().describe(
    "Set if the object is a Release that is being pruned because its ReleaseSet was removed from the render. The value is the name of that ReleaseSet.",
  ),
  keepsObjects: z.boolean().optional().describe(
    "For a Release that is being pruned with its ReleaseSet (see removedSet), whether the objects that it deployed stay on their cluster.",
  ),
  state: z.enum(healthStates).optional().describe("Health of the object."),
  message: z.string().optional().describe("Explanation of the health state."),
  cause: z.string().optional().describe("Why the Pods of an unhealthy workload are failing. The message includes it."),
  isStarting: z.boolean().optional().describe(
    "Whether the field cause describes a failing probe that still has time to pass.",
  ),
  hasOutdatedPods: z.boolean().optional().describe(
    "Whether a healthy workload has Pods that keep an earlier template until a user acts. The rollout waits for them.",
  ),
  isPromoting: z.boolean().optional().describe(
    "Whether later waves are waiting for a gradual or blocked update of this object. That happens while a ReleaseSet runs its steps, Flagger or Argo Rollouts delays the update, or an unreachable node blocks it.",
  ),
  isTimed: z.boolean().optional().describe(
    "Whether Flagger or Argo Rollouts will continue the update by itself, without waiting for a user.",
  ),
  promotedAt: time().optional().describe("When isPromoting last ended. The rollout's timeouts count from then."),
  lastHealthy: z.object({
    uid: z.string().describe("UID of the object."),
    generation: z.number().describe("Generation of the object."),
  }).optional().describe(
    "The UID and generation that the object had when it was last Healthy. They show whether it became unhealthy with or without an update.",
  ),
  pods: pods.optional().describe(
    "The observed state of a workload's Pods. In a ReleaseSet's Releases, it is also set for CronJobs and custom objects.",
  ),
  recovery: z.object({
    time: time().describe("Time when the problem ended."),
    cause: z.string().describe("The problem."),
  }).optional().describe(
    "The last health problem since the rollout, not counting routine activity such as a scale-up. It restarts the soak period of the ReleaseSet's step.",
  ),
  assessedRenderRef: z.string().optional().describe("The Render for which the health state was assessed."),
  drift: z.object({
    state: z.enum(driftStates).describe("Whether the live object matches the render."),
    fields: atomicList(z.string()).optional().describe("Paths of the fields that differ."),
    changedBy: atomicList(z.object({
      manager: z.string().describe("Name of the field manager."),
      time: time().optional().describe("Time of the manager's last write to the object, if the cluster recorded it."),
    })).optional().describe("Field managers that set the differing values, latest first. A removed field has none."),
    added: atomicList(z.string()).optional().describe(
      "Paths of fields that were added manually, for example with kubectl. They are not drift.",
    ),
    estimated: z.boolean().optional().describe(
      "Whether the object was compared without a dry run, because the Release has spec.observeOnly and no permission to patch the object.",
    ),
    template: z.string().optional().describe("Digest of the live Pod template that was compared, as in pods.template."),
    verifiedSettings: z.string().optional().describe(
      "Digest of the Release's settings, such as ignore rules, at the time when the object matched its manifest. Set only while Convoy watches the object for changes. A rollout can skip applying the object only if this is set.",
    ),
    checkedRenderRef: z.string().optional().describe("The Render that the live object was compared with."),
  }).optional().describe("Result of the last drift check."),
});

const hook = z.object({
  name: z.string().min(1).describe(
    "Name of the hook's object. An ambiguous name is prefixed with the kind, and if needed the group and namespace.",
  ),
  phase: z.enum(["PreApply", "Sync", "PostApply", "Test", "PreDelete", "PostDelete", "OnFailure"]).describe(
    "The phase in which the hook runs.",
  ),
  group: z.string().optional().describe("API group of the hook's object. Omitted for the core group."),
  kind: z.string().optional().describe("Kind of the hook's object."),
  namespace: z.string().optional().describe("Namespace of the hook's object."),
  renderRef: z.string().optional().describe("The Render that contains the hook."),
  run: time().optional().describe("Start time of the rollout or uninstall that the hook last ran for."),
  startedAt: time().optional().describe(
    "Time when the hook's object was created for the rollout or uninstall that the field run identifies.",
  ),
  waitingSince: time().optional().describe(
    "Time since which the hook has been unable to start. It fails after its timeout.",
  ),
  timeoutSeconds: z.number().optional().describe("Timeout of the hook. Omitted if the Release's spec.timeout applies."),
  awaited: z.boolean().optional().describe("Whether the hook has a custom kind and is waited for, as a Job is."),
  state: z.enum(["Running", "Succeeded", "Failed", "Unknown"]).optional().describe("State of the hook."),
  assessedRun: time().optional().describe("The run that state refers to."),
  lostStart: time().optional().describe(
    "If the Pod of a test hook was evicted or deleted, the startedAt of that attempt. The test is then started again.",
  ),
  finishedAt: time().optional().describe("Time when the hook finished."),
  message: z.string().optional().describe("Explanation of the state."),
  cause: z.string().optional().describe("Why the hook's Pods are failing. The message includes it."),
});

export const releaseInventoryFields = {
  inventory: listMap(entry, "group", "kind", "namespace", "name").optional().describe(
    "One entry for each object that the Release manages.",
  ),
  hooks: listMap(hook, "name", "phase").optional().describe("One record for each hook that has run."),
};

export type InventoryEntry = z.output<typeof entry>;
export type HookRecord = z.output<typeof hook>;
