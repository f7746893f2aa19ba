/** The Notification kind, which sends the transitions of Releases to one destination. @module */
import * as z from "zod";
import type { KubeObject } from "../../kube/client/mod.ts";
import {
  anyObject,
  atomicList,
  conditions,
  int,
  observedGeneration,
  secretRef,
  set,
  time,
} from "../schema/common_schemas.ts";
import { labelSelector } from "../schema/label_selector.ts";
import { duration, label, objectName, pattern, text, url, withRules } from "../schema/rules.ts";
import { apiUrl, GIT_HOST_TYPES, repositoryPathSchema } from "./pull_requests.ts";

const event = () => z.enum(["Failed", "Degraded", "Unreachable", "Drifted", "Succeeded", "ApprovalNeeded"]);

const commitStatus = z.object({
  source: z.object({
    name: objectName().describe("Name of the GitRepository."),
    namespace: label().optional().describe("Namespace of the GitRepository. Another namespace needs a Grant."),
  }).describe("The GitRepository whose commits receive a status. Releases of other sources are ignored."),
  repository: repositoryPathSchema().describe("Path of the repository on the Git host, such as team/app."),
  apiURL: apiUrl().optional().describe(
    "Base URL of the API. Defaults to https://api.github.com or https://gitlab.com/api/v4. Required for Gitea.",
  ),
  context: text(255, pattern("^[A-Za-z0-9][-A-Za-z0-9_./: ]*$", "must be a name such as convoy/production")).optional()
    .describe("Name of the status. Defaults to convoy/NAMESPACE/NAME."),
  plans: z.object({
    namespaces: atomicList(
      text(63, pattern("^([a-z0-9]([-a-z0-9]*[a-z0-9])?|[*])$", "must be a namespace, or * for all")),
      100,
    )
      .optional().describe(
        "Namespaces, besides the Notification's own, whose Releases may appear in a pull request comment. * allows all.",
      ),
    uiURL: url("^https?://[^/?#]+(/[^?#]*)?$", "must be a URL such as https://convoy.example.com").optional()
      .describe("Base URL for links to the web UI. Defaults to the value of convoy run --ui-url."),
  }).optional().describe(
    "Posts the plan of each pull request that the GitRepository lists, as a comment and a status.",
  ),
});

export const notificationSpec = withRules(
  z.object({
    type: z.enum(["Slack", "Teams", "Webhook", ...GIT_HOST_TYPES]).describe("The service to notify."),
    secretRef: secretRef.describe(
      "The Secret with the destination's address or credentials. Slack and Teams need the key url. Webhook needs url and signingKey. GitHub, GitLab and Gitea need token, password or the keys of a GitHub App. ca.crt is optional.",
    ),
    releases: z.object({
      names: atomicList(objectName(), 1000).optional().describe("Selects Releases by name."),
      selector: labelSelector.optional().describe(
        "Selects Releases by label. A Release is reported if it matches this selector or is listed in names.",
      ),
    }).optional().describe("The Releases of this namespace to report. Defaults to all."),
    events: set(event(), 6).min(1).default(["Failed", "Degraded", "Unreachable"]).describe(
      "The state changes (transitions) of Releases to report. For a problem such as Failed, the recovery is also reported. Commit statuses ignore this field.",
    ),
    groupWait: duration().default("30s").describe(
      "How long to wait for another transition before sending a message. The total wait is at most ten times this value.",
    ),
    commitStatus: commitStatus.optional().describe("Required for the types GitHub, GitLab and Gitea."),
    webhook: z.object({
      body: anyObject().describe(
        "The JSON to post. Its strings can contain ${{ }} expressions that read vars (the whole message, as in vars.title) and item (its first Release, as in item.url).",
      ),
      perRelease: z.boolean().optional().describe(
        "Posts a separate request for each Release, instead of grouping several Releases in one request.",
      ),
    }).optional().describe(
      "A custom request body to send instead of the default one. Allowed only if type is Webhook.",
    ),
    suspend: z.boolean().default(false).describe("Stops sending. Transitions during that time are never sent."),
  }),
  {
    rule: "(self.type in ['GitHub', 'GitLab', 'Gitea']) == has(self.commitStatus)",
    message: "commitStatus is required for the types GitHub, GitLab and Gitea, and not allowed for the others",
    ok: (spec) => GIT_HOST_TYPES.some((type) => type === spec.type) === (spec.commitStatus !== undefined),
  },
  {
    rule: "self.type != 'Gitea' || !has(self.commitStatus) || has(self.commitStatus.apiURL)",
    message: "commitStatus.apiURL is required for the type Gitea, such as https://git.example.com/api/v1",
    ok: ({ type, commitStatus }) => type !== "Gitea" || !commitStatus || commitStatus.apiURL !== undefined,
  },
  {
    rule: "self.type == 'Webhook' || !has(self.webhook)",
    message: "webhook is allowed only for the type Webhook",
    ok: ({ type, webhook }) => type === "Webhook" || !webhook,
  },
).describe("The Releases and transitions to report, and where to send them.");

const message = z.object({
  id: z.string().describe("Identifies the message across retries."),
  time: time().describe("Time when the message was created."),
  groups: atomicList(z.object({
    event: event().describe("The transition."),
    recovered: z.boolean().describe("Whether the problem has ended."),
    count: int(1).describe("Number of Releases."),
    releases: atomicList(z.object({
      name: z.string().describe("Name of the Release."),
      cluster: z.string().describe("Name of its Cluster."),
      revision: z.string().describe("Source revision, if there is one."),
      reason: z.string().describe("Machine-readable reason."),
      message: z.string().describe("Human-readable details."),
      releaseSet: z.string().optional().describe(
        "Name of the Release's ReleaseSet. Set if the transition is that of a whole step of the ReleaseSet.",
      ),
      step: int(1).optional().describe("Number of that step."),
      versions: z.string().optional().describe(
        "For ApprovalNeeded, the versions that the waiting step runs and those that the previous step has tested.",
      ),
      commits: atomicList(z.string()).optional().describe(
        "For ApprovalNeeded, the newest of the commits that would be deployed. For a failure, the commit that failed.",
      ),
      command: z.string().optional().describe("The command that gives the approval."),
      url: z.string().optional().describe("The page of the web UI, if --ui-url is set."),
    })).describe("The Releases with this transition. At most 10 are listed, or 50 with spec.webhook.perRelease."),
  })).describe("The Releases, grouped by transition."),
});

const commit = z.object({
  sha: z.string().describe("Hash of the commit."),
  state: z.enum(["Pending", "Success", "Failure", "Superseded"]).describe("The status of the commit."),
  target: z.string().describe("Digest of spec.commitStatus."),
});

const retry = z.object({
  attempts: int(1).describe("Number of consecutive failures."),
  notBefore: time().describe("Earliest time of the next attempt."),
});

const post = commit.extend({
  number: int(1).describe("Number of the pull request."),
  type: z.enum(["Comment", "Plan", "Environment", "Queue"]).describe(
    "What was posted. Comment is the comment with the plan. The others are commit statuses: Plan for the plan, Environment for the pull request's environment, and Queue for the plan of its merge queue entry.",
  ),
  version: z.string().describe("Identifies the reported Plan or state."),
  digest: z.string().optional().describe("Digest of the comment or status that was sent."),
  count: int(0).optional().describe("Number of statuses that were sent for the commit."),
  id: int(1).optional().describe("ID of the comment, or of the GitLab pipeline that has the status."),
  retry: retry.extend({ message: z.string().describe("Why the last attempt failed.") }).optional().describe(
    "Backoff after a failure.",
  ),
});

const branchCommit = commit.extend({
  hold: z.string().optional().describe(
    "Why the commit's deployment is waiting, as reported in the commit status, such as WaitingForApproval.",
  ),
  approval: z.string().optional().describe(
    "The text of the commit status while the commit waits for an approval. It names the ReleaseSet and the step.",
  ),
  failure: z.string().optional().describe("The description of a failed status."),
  refreshes: int(1).optional().describe(
    "Number of times that a failed commit status was posted again only to update its text.",
  ),
  pipeline: int(1).optional().describe("ID of the GitLab pipeline that has the status."),
  applications: atomicList(z.string()).optional().describe(
    "The Releases and ReleaseSets that have not deployed the commit successfully yet. Once this is set, only they are checked to update the commit status.",
  ),
  releases: int(0).optional().describe(
    "Number of Releases that the commit changes. Set together with the field applications.",
  ),
  watchedUntil: time().optional().describe(
    "Time until which a crash can still change the commit's status from success to failure, even after later commits.",
  ),
});

export const notificationStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  since: time().optional().describe(
    "Time when the Notification was created or its spec last changed. For a newly selected Release, transitions before this time are not sent.",
  ),
  reported: z.string().optional().describe("The last reported state of each Release, in an internal format."),
  reportedSteps: z.string().optional().describe(
    "The step failures and approval requests of ReleaseSets that were already reported, in an internal format.",
  ),
  pending: message.optional().describe("The message that has not been delivered yet. Later transitions wait for it."),
  commit: branchCommit.optional().describe("The newest commit for which a commit status was posted, and that status."),
  earlierCommits: atomicList(branchCommit).optional().describe(
    "The earlier commits whose status can still change, oldest first.",
  ),
  pullRequests: atomicList(post).optional().describe("The comments and statuses of pull requests."),
  retry: retry.optional().describe("Backoff after a failure."),
  lastDeliveryTime: time().optional().describe("Time of the last successful delivery."),
}).describe("Delivery state. Written by Convoy.");

export type NotificationEvent = z.output<ReturnType<typeof event>>;
export type NotificationMessage = z.output<typeof message>;
export type PullRequestPost = z.output<typeof post>;
export type NotificationStatus = z.output<typeof notificationStatus>;

export interface Notification extends KubeObject {
  spec: z.output<typeof notificationSpec>;
  status?: NotificationStatus;
}
