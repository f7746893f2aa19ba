/** Schema of the Release kind, which deploys one application to one cluster. @module */
import * as z from "zod";
import { atomicList, boundedListMap, int, numberOrPercent, set } from "../schema/common_schemas.ts";
import { freezeOverride } from "./freeze.ts";
import { healthRuleSpec } from "./health_rule.ts";
import { hub } from "./hub.ts";
import { ignoreRule } from "./ignore_rule.ts";
import { pinnedInputs } from "./pinned_inputs.ts";
import { convertedFrom } from "./release_conversion.ts";
import { images } from "./release_images.ts";
import { render } from "./release_render.ts";
import { source } from "./release_source.ts";
import { lifecycle, mutation, pin } from "./release_requests.ts";
import { retention } from "./release_status.ts";
import { DEFAULT_ROLLOUT_TIMEOUT } from "../durations.ts";
import { duration, label, labelValue, objectName, text, withRules } from "../schema/rules.ts";

const clusterRef = z.object({
  name: objectName().describe("Name of the Cluster."),
  namespace: label().optional().describe(
    "Namespace of the Cluster, by default that of the Release. Another namespace needs a Grant.",
  ),
});

export const releaseSpec = z.object({
  // The inventory does not record the cluster, so changing it would orphan every object on the previous one.
  cluster: withRules(clusterRef, {
    rule: "self == oldSelf",
    message: "the cluster of a Release cannot change: create another Release. " +
      "Deleting this one deletes its objects and their data, unless deletionPolicy is Orphan",
  }).describe("The target Cluster. Immutable."),
  clusterWave: int(0, 1_000_000).default(0)
    .describe(
      "Orders the Releases of this namespace that target the same cluster. A rollout waits until all those with a lower clusterWave are Applied and Healthy.",
    ),
  dependsOn: atomicList(
    z.object({
      name: objectName().describe("Name of a Release in the same namespace."),
      until: z.enum(["Applied", "Healthy"]).optional().describe(
        "Whether that Release must be applied and healthy (the default), or only applied.",
      ),
    }),
    100,
  ).optional().describe("Releases that a rollout waits for."),
  source,
  render: render.default({ type: "Auto" }).describe("Settings for rendering the source into objects."),
  images,
  pinnedInputs,
  createNamespace: z.object({
    labels: z.record(z.string(), labelValue()).meta({ maxProperties: 100 }).optional().describe(
      "Labels to set on the namespace.",
    ),
    annotations: z.record(z.string(), z.string()).optional().describe("Annotations to set on the namespace."),
    deletionPolicy: z.enum(["Orphan", "Delete"]).optional().describe(
      "With Delete, deleting the Release also deletes the namespace that it created, with its volume claims, once no other Release uses it. Defaults to Orphan.",
    ),
  }).optional().describe(
    "Creates render.targetNamespace if it does not exist. Releases can share this namespace, and it is never pruned.",
  ),
  postHooks: z.enum(["AfterHealthy", "AfterApply"]).optional().describe(
    "When PostApply hooks start: once all objects are healthy (the default), or as soon as all are applied.",
  ),
  interval: duration().default("10m").describe("How often to reconcile the Release when nothing has changed."),
  timeout: duration().default(DEFAULT_ROLLOUT_TIMEOUT).describe("Timeout for one rollout."),
  remediation: z.object({
    retries: int(-1, 1000).optional().describe("How many times to retry a failed rollout. -1 retries without limit."),
    rollback: z.boolean().optional().describe("Returns to the last successful Render after the last retry fails."),
  }).optional().describe(
    "What to do when a rollout fails. By default it stays failed until the next revision or sync.",
  ),
  waves: boundedListMap(
    z.object({
      wave: int(-999_999, 999_999).describe("Wave number, as set in the wave annotation of the objects."),
      timeout: duration().optional().describe(
        "Timeout for this wave, from its first apply until all its objects are healthy.",
      ),
      onFailure: z.enum(["Continue", "Stop"]).default("Continue").describe(
        "Whether to apply the wave's remaining objects after the cluster rejects one. The next wave waits in either case.",
      ),
    }),
    100,
    "wave",
  ).optional().describe("Optional settings for individual waves."),
  suspend: z.boolean().default(false).describe(
    "Stops applying and pruning. Drift and health checks continue, and status.next shows the pending Render.",
  ),
  syncPolicy: z.enum(["Automatic", "Manual"]).optional().describe(
    "With Manual, a new Render waits until a sync is requested. Defaults to Automatic.",
  ),
  observeOnly: z.boolean().optional().describe(
    "Renders, compares and reports InSync and Healthy, but changes nothing on the target cluster.",
  ),
  prune: z.boolean().default(true).describe("Deletes objects that were removed from the render."),
  pruneHandover: z.enum(["Wait", "None"]).default("Wait").describe(
    "Protects objects that move between Releases. With Wait, pruning waits until other Releases of the same source have had the chance to adopt the object. With None, it does not wait.",
  ),
  maxPrune: numberOrPercent().optional().describe(
    "Maximum number or percentage of objects that one rollout may prune. A larger prune must be confirmed with convoy sync --confirm-prune.",
  ),
  allowEmpty: z.boolean().default(false).describe("Whether a render without objects may prune everything."),
  deletionPolicy: z.enum(["Delete", "Orphan"]).default("Delete").describe(
    "Whether deleting the Release deletes its objects or leaves them on the cluster.",
  ),
  deletionTimeout: duration().optional().describe(
    "Time after which an unfinished deletion is reported as failed. Convoy keeps retrying.",
  ),
  desiredState: z.enum(["Running", "Suspended", "Retired"]).default("Running").describe(
    "Suspended scales workloads to 0 and suspends CronJobs. Retired deletes the objects but keeps the Release and its history. Set by convoy suspend, convoy resume and convoy retire.",
  ),
  serviceAccountName: objectName().optional().describe(
    "ServiceAccount to impersonate on the target cluster. If a Grant gives access to the Cluster, it must be listed in the Grant's serviceAccounts.",
  ),
  hub: hub.optional(),
  convertedFrom: convertedFrom.optional(),
  drift: z.object({
    mode: z.enum(["Report", "Correct"]).default("Report").describe(
      "With Report, drift is only reported. With Correct, drifted objects are also reapplied.",
    ),
    ignore: atomicList(ignoreRule, 100).optional().describe("Fields that are excluded from drift detection."),
  }).default({ mode: "Report" }).describe("Handling of live objects that differ from the render."),
  healthRules: atomicList(healthRuleSpec, 100).optional().describe(
    "Custom health checks by kind, as CEL expressions over `object`. They are evaluated in the order degraded, suspended, progressing, healthy, and before any HealthRule.",
  ),
  adoptManagers: set(text(128), 100).optional().describe(
    "Field managers whose fields Convoy takes over, so that fields absent from the manifest are removed. Defaults to those of kubectl apply, Helm, Flux and Argo CD.",
  ),
  retentionPolicy: z.object(retention).optional().describe("Limits on the number and age of retained Renders."),
  pin: pin.optional().describe("Pins the Release to a Render or a source revision. Set by convoy pin."),
  mutations: boundedListMap(mutation, 100, "name").optional().describe(
    "Patches applied to the rendered objects without changing the source. Set by convoy mutate.",
  ),
  lifecycle: lifecycle.optional().describe(
    "The most recent request made with convoy restart, suspend, resume, rollback or retire.",
  ),
  freezeOverride: freezeOverride.optional().describe(
    "Allows one change to deploy while the Cluster is frozen. Set it in the same update as that change, or pass --override-freeze to the command. Needs the RBAC verb use on clusters/freeze-override.",
  ),
}).describe("Desired state of the Release.");

export type ReleaseSpec = z.output<typeof releaseSpec>;
