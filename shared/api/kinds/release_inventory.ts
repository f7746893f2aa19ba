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
    "Untested until the Pods of the template are ready, then Settling until they have stayed up for 30 seconds.",
  ),
  startedBy: z.string().optional().describe(
    "The Render whose rollout started the Pods. Set as long as a fault would fail that rollout.",
  ),
  isEdited: z.boolean().optional().describe(
    "Whether the template changed after the unfinished rollout had applied it.",
  ),
  isRestarted: z.boolean().optional().describe(
    "Whether a Restart or Resume action started Pods that have yet to stay up.",
  ),
  isScaled: z.boolean().optional().describe("For a ReleaseSet, whether an autoscaler has set the number of Pods."),
  lost: z.object({
    message: z.string().describe("Names the nodes."),
    generation: z.number().describe("Generation of the workload whose Pods were read."),
  }).optional().describe("Set if the workload has Pods on nodes that have stopped reporting."),
  settlesAt: time().optional().describe("Expected end of the phase Settling."),
  readyAt: time().optional().describe(
    "Time on the cluster's clock when all Pods were ready. Earlier restarts do not count.",
  ),
  fault: z.string().optional().describe(
    "A crash, a restart or a Pod that was not ready in time. This field is cleared once the Pods have stayed up again.",
  ),
  restart: z.string().optional().describe(
    "A container exit that does not count as a fault yet. The Pods must stay up again after it.",
  ),
  endsItself: z.boolean().optional().describe(
    "Whether the Pods of an accepted version exit by themselves within ten minutes. If so, the Pods of a new version may exit too.",
  ),
  isDown: z.boolean().optional().describe("Whether no Pod is ready. That time does not count toward a soak period."),
  revision: z.string().optional().describe("The revision of the ReleaseSet that led to the assessed Render."),
  unchanged: z.object({
    since: time().describe("Start of the first rollout that has not changed the workload and has yet to pass."),
    failingPods: int().optional().describe("Number of Pods that were down or in a crash loop before then."),
    restarts: z.boolean().optional().describe("Whether its containers crashed every few minutes before then."),
    problem: z.string().optional().describe("The last problem that was not counted against the revision."),
  }).optional().describe(
    "Set if the revision has not changed the workload. Its health then counts against the revision only if it gets worse.",
  ),
  isTolerated: z.boolean().optional().describe("The workload is not healthy, but no worse than before the rollout."),
  runs: z.object({
    result: z.enum(["Succeeded", "Failed"]).optional().describe(
      "Succeeded if any run since readyAt has succeeded, and Failed if all that ended have failed or could not start.",
    ),
    problem: z.string().optional().describe("A run that has failed or could not start."),
    failingSince: time().optional().describe(
      "Start of a run that has failed under a version that passed, if none has succeeded since.",
    ),
    passed: z.object({
      from: time().optional().describe("When that version arrived, on the cluster's clock."),
      until: time().describe("When it was replaced."),
    }).optional().describe("The last version that passed. Its runs can end after it has been replaced."),
  }).optional().describe("The results of a CronJob's runs."),
  analysis: z.object({
    spec: z.string().optional().describe("The Canary's status.lastAppliedSpec."),
    result: z.string().describe("The Canary's phase, and the time when it entered that phase."),
    promoted: z.string().optional().describe("Digest of the template that Flagger has promoted."),
    isReturn: z.boolean().optional().describe("Whether the workload has returned to that template since the result."),
  }).optional().describe(
    "The last result of a Flagger Canary. While pods.phase is Untested, the result predates the change.",
  ),
  isRoutine: z.boolean().optional().describe(
    "The workload is not healthy, but no Pod has a fault, as during a scale-up.",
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
    "The Render that an observe-only Release compares the object with. Results refer to it as NAME:observed.",
  ),
  wave: int().optional().describe("The wave in which the object is applied."),
  unchanged: z.boolean().optional().describe(
    "The manifest is the same as in the Render that was last assessed. Set for Jobs with a TTL, which then do not run " +
      "again, and in Releases with several waves.",
  ),
  stale: z.boolean().optional().describe(
    "Whether the object was removed from the render. It awaits pruning, or is protected from it.",
  ),
  removedSet: z.string().optional().describe(
    "For a Release that a parent prunes without having applied it, the name of the removed ReleaseSet that it belonged to.",
  ),
  keepsObjects: z.boolean().optional().describe(
    "For a Release that a parent prunes without having applied it, whether its objects stay on their cluster.",
  ),
  state: z.enum(healthStates).optional().describe("Health of the object."),
  message: z.string().optional().describe("Explanation of the health state."),
  cause: z.string().optional().describe("Why the Pods of an unhealthy workload are failing. The message includes it."),
  isStarting: z.boolean().optional().describe("Whether that cause is a probe that still has time to pass."),
  hasOutdatedPods: z.boolean().optional().describe(
    "Whether a healthy workload has Pods that keep an earlier template until a user acts. The rollout waits for them.",
  ),
  isPromoting: z.boolean().optional().describe(
    "Whether later waves wait because the object is a ReleaseSet that runs its steps, Flagger or Argo Rollouts delays it on purpose, or a lost node blocks its update.",
  ),
  isTimed: z.boolean().optional().describe("Whether the wait of Flagger or Argo Rollouts ends without a user."),
  promotedAt: time().optional().describe("When isPromoting last ended. The rollout's timeouts count from then."),
  lastHealthy: z.object({
    uid: z.string().describe("UID of the object."),
    generation: z.number().describe("Generation of the object."),
  }).optional().describe("The version of the object that was last Healthy. It distinguishes an outage from an update."),
  pods: pods.optional().describe(
    "The observed state of a workload's Pods. In a ReleaseSet's Releases, it is also set for CronJobs and custom objects.",
  ),
  recovery: z.object({
    time: time().describe("Time when the problem ended."),
    cause: z.string().describe("The problem."),
  }).optional().describe(
    "The last problem since the rollout that was not routine activity. It restarts a soak period.",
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
      "The observed object was compared without a dry run, because the credentials may not patch it.",
    ),
    template: z.string().optional().describe("Digest of the live Pod template that was compared, as in pods.template."),
    verifiedSettings: z.string().optional().describe(
      "Digest of the settings under which the watched object matched its manifest. A rollout can skip applying the object only if this is set.",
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
  startedAt: time().optional().describe("Time when the hook's object was created for that run."),
  waitingSince: time().optional().describe(
    "Time since which the hook has been unable to start. It fails after its timeout.",
  ),
  timeoutSeconds: z.number().optional().describe("Timeout of the hook. Omitted if the Release's spec.timeout applies."),
  awaited: z.boolean().optional().describe("Whether the hook has a custom kind and is waited for, as a Job is."),
  state: z.enum(["Running", "Succeeded", "Failed", "Unknown"]).optional().describe("State of the hook."),
  assessedRun: time().optional().describe("The run that state refers to."),
  lostStart: time().optional().describe(
    "The startedAt of a test whose Pod was evicted or deleted. It is started again.",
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
