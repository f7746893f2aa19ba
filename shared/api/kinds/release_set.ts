/** Schema of the spec of a ReleaseSet, which rolls out a Release template to many clusters in steps. @module */
import * as z from "zod";
import { anyObject, atomicList, boundedListMap, int, numberOrPercent, set, time } from "../schema/common_schemas.ts";
import { allowExpressions } from "../schema/expression_schema.ts";
import { labelSelector, SELECTOR_OR_NAMES } from "../schema/label_selector.ts";
import { releaseSpec } from "./release.ts";
import { check } from "./release_set_check.ts";
import { duration, forbidPattern, label, labelValue, objectName, oneOf, text, withRules } from "../schema/rules.ts";

const selector = labelSelector;

/** Selects the union of the clusters that match the label selector and those listed by name. */
const clusters = z.object({
  selector: selector.optional().describe("Selects Clusters by label. {} selects all Clusters in the namespace."),
  names: set(text(253), 1000).optional().describe(
    "Selects Clusters by name, in addition to those that selector matches.",
  ),
});
const clusterSelection = () => withRules(clusters, SELECTOR_OR_NAMES);

// Users and subresources set these fields on individual Releases, so the ReleaseSet must not own them.
const templateSpec = releaseSpec.omit({
  cluster: true,
  hub: true,
  suspend: true,
  desiredState: true,
  pin: true,
  mutations: true,
  lifecycle: true,
  pinnedInputs: true,
  freezeOverride: true,
}).extend({
  source: allowExpressions(releaseSpec.shape.source),
  render: allowExpressions(releaseSpec.shape.render),
  images: allowExpressions(releaseSpec.shape.images),
  createNamespace: allowExpressions(releaseSpec.shape.createNamespace),
  dependsOn: allowExpressions(releaseSpec.shape.dependsOn),
  serviceAccountName: allowExpressions(releaseSpec.shape.serviceAccountName),
}).describe(
  "A Release spec without cluster, hub, suspend, desiredState, pin, mutations, lifecycle, pinnedInputs and freezeOverride.",
);

const variables = () => z.record(z.string(), z.string()).meta({ maxProperties: 100 });

const pathPatterns = (description: string) =>
  atomicList(text(1024, forbidPattern("^(/?$|!)", "must be a glob pattern such as apps/*, without a leading !")), 100)
    .optional().describe(description);

const items = withRules(
  z.object({
    list: atomicList(anyObject(), 1000).optional().describe("Items with arbitrary fields, including name."),
    git: withRules(
      z.object({
        repository: objectName().describe("Name of a GitRepository."),
        namespace: label().optional().describe("Namespace of the GitRepository. Another namespace needs a Grant."),
        directories: pathPatterns("Glob patterns such as apps/*. Each directory is an item with name and path."),
        files: pathPatterns(
          "Glob patterns of YAML or JSON files. Each file is an item with name, path, file and data.",
        ),
        exclude: pathPatterns("Glob patterns of the directories or files to skip."),
      }),
      oneOf(["directories", "files"], 1),
    ).optional().describe("Items from the directories or files of a Git repository."),
    pullRequests: z.object({
      repository: objectName().describe("Name of a GitRepository with spec.pullRequests."),
      namespace: label().optional().describe("Namespace of the GitRepository. Another namespace needs a Grant."),
      labels: atomicList(z.string().min(1).max(255), 20).optional().describe(
        "Selects only the pull requests that have all of these labels.",
      ),
    }).optional().describe(
      "One item for each open pull request, rolled out independently of the others. It has fields such as number, commit, branch, branchSlug and labels.",
    ),
    name: text(1024).optional().describe(
      "Template for each item's name, which identifies the item's Releases. Its ${{ }} expressions can read the item's fields. Defaults to item.name.",
    ),
  }),
  oneOf(["list", "git", "pullRequests"], 1),
);

const override = withRules(
  z.object({
    clusters: clusterSelection().optional().describe("The clusters that the override applies to. Defaults to all."),
    items: set(text(63), 1000).optional().describe("Names of the items that the override applies to. Defaults to all."),
    variables: variables().optional().describe("Values that replace those of spec.variables."),
    spec: anyObject().optional().describe(
      "A merge patch for the template's spec. Maps are merged by key, null removes a field, and other values replace it.",
    ),
    configMap: z.object({
      name: objectName().describe("Name of the ConfigMap, in the namespace of the ReleaseSet."),
      label: text(317, forbidPattern("^$", "must not be empty: omit the field instead")).optional().describe(
        "Cluster label whose value selects the ConfigMap key. By default the key is the name of the Cluster.",
      ),
      as: z.enum(["Spec", "HelmValues"]).default("Spec").describe(
        "Whether the entry is merged into the Release's spec or into render.helm.values.",
      ),
      optional: z.boolean().default(false).describe(
        "Skips the override if the ConfigMap, label or key is missing. If false, that cluster's Release is not updated.",
      ),
    }).optional().describe(
      "Reads the override from a ConfigMap with one YAML entry for each cluster or label value.",
    ),
  }),
  oneOf(["spec", "configMap", "variables"], 1),
);

const window = z.object({
  schedule: text(256, forbidPattern("^$", "must not be empty")).describe(
    "Cron schedule on which the window opens: minute, hour, day of month, month, day of week.",
  ),
  duration: duration().describe("How long the window stays open."),
  timeZone: text(64, forbidPattern("^$", "must not be empty: omit the field instead")).default("Etc/UTC").describe(
    "Time zone of schedule, such as Europe/Berlin.",
  ),
});

const step = z.object({
  name: text(63, forbidPattern("^$", "must not be empty: omit the field instead")).optional().describe(
    "Display name of the step.",
  ),
  clusters: clusterSelection().optional().describe(
    "The clusters that this step selects from. Defaults to all clusters of the ReleaseSet.",
  ),
  upTo: numberOrPercent().default("100%").describe(
    "Number or percentage of the selected clusters that must be updated by the end of the step. Those that earlier steps have updated count too.",
  ),
  soak: duration().optional().describe(
    "How long the step's clusters must run the revision, healthy and in sync, before the next step starts. By default, new Pods must stay up for 30 seconds.",
  ),
  approval: z.enum(["None", "Required"]).default("None").describe(
    "If Required, the step starts only after a user approves it with convoy approve.",
  ),
  checks: atomicList(check, 10).optional().describe("Queries that must pass before the step or during its soak."),
  windows: atomicList(window, 20).optional().describe(
    "Time windows that replace those of the strategy for this step. An empty list allows updates at any time.",
  ),
});

const approval = {
  by: text(1024).optional().describe("The user who approved."),
  at: time().optional().describe("Time of the approval."),
  reason: text(1024).optional().describe("Free-text reason for the approval."),
};

/** The number after the last step stands for the remaining clusters. */
const stepNumber = (description: string) => int(1, 21).describe(description);

const pin = withRules(
  z.object({
    step: stepNumber("Number of the pinned step, starting at 1."),
    revision: text(64).describe("A revision listed in status.revisions."),
    rollbackTo: int(0).optional().describe(
      "Set by a rollback, to a sequence number in status.revisions. Each cluster returns to the last revision that had passed on it up to that number, or gets the pin's revision if none had.",
    ),
    reason: text(1024).optional().describe("Free-text reason for the pin."),
    expiresAt: time().optional().describe("Expiry time. By default there is none."),
    overrideFreeze: z.boolean().optional().describe("Whether frozen Clusters get the revision too."),
    by: text(1024).optional().describe("The user who made the request."),
    at: time().optional().describe("Time of the request."),
  }),
  {
    rule: "!has(self.overrideFreeze) || !self.overrideFreeze || has(self.reason)",
    message: "overrideFreeze needs a reason",
    ok: (value) => !value.overrideFreeze || value.reason !== undefined,
  },
);

const strategy = z.object({
  steps: atomicList(step, 20).optional().describe(
    "Rollout steps, run in order. Any remaining clusters are updated after the last step.",
  ),
  maxUnavailable: numberOrPercent(1).default("25%").describe(
    "Maximum number or percentage of clusters with an unfinished update. Percentages are rounded up.",
  ),
  onChange: z.enum(["Restart", "Queue"]).optional().describe(
    "With Restart (the default), a new revision stops the rollout of older ones. With Queue, each step first finishes its revision.",
  ),
  onFailure: z.enum(["Stop", "Continue", "Rollback"]).default("Stop").describe(
    "Whether a step with a failed cluster stops, continues, or returns to the revision that passed it last. A failed cluster counts toward maxUnavailable.",
  ),
  unreachableTimeout: duration().default("10m").describe(
    "How long a step waits for a cluster that became unreachable after it was updated.",
  ),
  commits: z.enum(["Step", "Follow"]).default("Step").describe(
    "How new commits, chart versions and OCI artifacts reach the clusters. Step: one step after another. Follow: all clusters at the same time.",
  ),
  windows: atomicList(window, 20).optional().describe(
    "Time windows in which updates may start. Updates in progress continue after a window closes.",
  ),
});

const fields = z.object({
  clusters: withRules(
    clusters.extend({
      namespace: label().optional().describe(
        "Namespace of the Clusters, by default that of the ReleaseSet. Clusters in another namespace are selected only if a Grant permits their use. Immutable.",
      ),
    }),
    SELECTOR_OR_NAMES,
  ).describe("Selects the Clusters that get a Release."),
  items: items.optional().describe("Creates one Release for each item on each cluster, and enables expressions."),
  variables: variables().optional().describe(
    "Values that expressions read as vars.NAME. Setting this field, even to {}, enables ${{ }} expressions.",
  ),
  where: text(4096).optional().describe(
    "A boolean expression in ${{ }} over cluster and item. Only the pairs for which it is true get a Release. Enables expressions.",
  ),
  template: z.object({
    metadata: z.object({
      labels: z.record(z.string(), allowExpressions(labelValue())).meta({ maxProperties: 100 }).optional().describe(
        "Labels of each Release.",
      ),
      annotations: z.record(z.string(), z.string()).optional().describe("Annotations of each Release."),
    }).optional().describe("Labels and annotations of each Release."),
    spec: templateSpec,
  }).describe("Template for the Releases."),
  overrides: atomicList(override, 100).optional().describe(
    "Changes to the template for specific clusters. Later entries take precedence.",
  ),
  strategy: strategy.default({ maxUnavailable: "25%", onFailure: "Stop", unreachableTimeout: "10m", commits: "Step" })
    .describe(
      "Controls how changes are rolled out across the clusters.",
    ),
  suspend: z.boolean().default(false).describe(
    "Stops the ReleaseSet from changing its Releases. The Releases keep reconciling.",
  ),
  onUnmatch: z.enum(["Keep", "Delete"]).default("Keep").describe(
    "Whether to keep or delete a Release whose cluster or item is no longer selected.",
  ),
  maxDelete: numberOrPercent().default("10%").describe(
    "Maximum number or percentage of Releases that onUnmatch may delete. Deleting more, or all, must be confirmed with convoy approve --deletion.",
  ),
  deletionDelay: duration().default("5m").describe(
    "How long the list of unmatched Releases must stay the same before onUnmatch deletes them.",
  ),
  approvals: z.object({
    step: z.object({
      revision: text(64).describe("The approved status.revision."),
      step: stepNumber("Number of the approved step, starting at 1. The approval includes earlier steps."),
      ...approval,
    }).optional().describe("The last step that was approved."),
    steps: boundedListMap(
      z.object({
        step: stepNumber("Number of the approved step, starting at 1."),
        revision: text(64).describe("The approved revision."),
        ...approval,
      }),
      21,
      "step",
    ).optional().describe("The last approval of each step."),
    skips: atomicList(
      z.object({
        step: stepNumber("Number of the step, starting at 1."),
        revision: text(64).describe("The revision that needs no evidence."),
        check: text(63).optional().describe("Name of the check that is waived. By default the whole step is skipped."),
        ...approval,
      }),
      250,
    ).optional().describe("The last skip of each step, and the last waiver of each check."),
    deletion: z.object({
      id: text(64).describe("The approved status.unmatched.id."),
      ...approval,
    }).optional().describe("The last deletions that were approved."),
  }).optional().describe("Recorded approvals. Set by convoy approve."),
  pins: boundedListMap(pin, 21, "step").optional().describe(
    "Holds steps at a revision, for a rollback or a hotfix. Set by convoy pin and convoy rollback.",
  ),
  fixes: boundedListMap(
    z.object({
      step: stepNumber("Number of the step, starting at 1."),
      revision: text(64).describe("The revision with the fix."),
      by: text(1024).optional().describe("The user who named it."),
      at: time().optional().describe("Time of the request."),
    }),
    21,
    "step",
  ).optional().describe(
    "For each step, the revision that a user declared to fix the problem behind its last rollback. Set by convoy unpin --revision.",
  ),
}).describe("Desired state of the ReleaseSet.");

export const ENVIRONMENT_PIN_ERROR =
  "a set with items.pullRequests cannot be pinned or rolled back: pin or roll back one of its Releases, or pause the set";

const NO_PULL_REQUESTS = "!has(self.items) || !has(self.items.pullRequests)";

export const releaseSetSpec = withRules(fields, {
  rule: `${NO_PULL_REQUESTS} || !has(self.strategy.steps) || self.strategy.steps.size() == 0`,
  message: "pull requests are independent of each other: remove strategy.steps from a set with items.pullRequests",
  ok: ({ items, strategy }) => !items?.pullRequests || !strategy.steps?.length,
}, {
  rule: `${NO_PULL_REQUESTS} || (self.strategy.commits != 'Follow' && self.strategy.onFailure != 'Rollback')`,
  message: "each pull request runs its head commit: remove strategy.commits=Follow and strategy.onFailure=Rollback " +
    "from a set with items.pullRequests",
  ok: ({ items, strategy }) =>
    !items?.pullRequests || (strategy.commits !== "Follow" && strategy.onFailure !== "Rollback"),
}, {
  rule: `${NO_PULL_REQUESTS} || !has(self.pins) || self.pins.size() == 0`,
  message: ENVIRONMENT_PIN_ERROR,
  ok: ({ items, pins }) => !items?.pullRequests || !pins?.length,
});

export type ReleaseSetSpec = z.output<typeof releaseSetSpec>;
