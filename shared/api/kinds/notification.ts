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
      .optional().describe("Further namespaces whose Releases a comment may show, or * for all."),
    uiURL: url("^https?://[^/?#]+(/[^?#]*)?$", "must be a URL such as https://convoy.example.com").optional()
      .describe("Address of the web UI for links. Defaults to that of --ui-url."),
  }).optional().describe(
    "Posts the plan of each pull request that the GitRepository lists, as a comment and a status.",
  ),
});

export const notificationSpec = withRules(
  z.object({
    type: z.enum(["Slack", "Teams", "Webhook", ...GIT_HOST_TYPES]).describe("The service to notify."),
    secretRef: secretRef.describe(
      "A Secret with url (Slack, Teams), url and signingKey (Webhook), or token, password or the keys of a GitHub App (GitHub, GitLab, Gitea), and optionally ca.crt.",
    ),
    releases: z.object({
      names: atomicList(objectName(), 1000).optional().describe("Selects Releases by name."),
      selector: labelSelector.optional().describe("Selects Releases by label, in addition to names."),
    }).optional().describe("The Releases of this namespace to report. Defaults to all."),
    events: set(event(), 6).min(1).default(["Failed", "Degraded", "Unreachable"]).describe(
      "The transitions to send. The recovery from each selected problem is also sent. Commit statuses ignore this field.",
    ),
    groupWait: duration().default("30s").describe(
      "How long to wait for another transition before sending a message. The total wait is at most ten times this value.",
    ),
    commitStatus: commitStatus.optional().describe("Required for the types GitHub, GitLab and Gitea."),
    webhook: z.object({
      body: anyObject().describe("The JSON to post. Its strings can have ${{ }} expressions with vars and item."),
      perRelease: z.boolean().optional().describe(
        "Posts one request for each Release, instead of one for each message.",
      ),
    }).optional().describe("Replaces the body of the type Webhook."),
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
        "Name of the ReleaseSet, if the transition concerns the step that the Release belongs to.",
      ),
      step: int(1).optional().describe("Number of that step."),
      versions: z.string().optional().describe("For an approval, the versions of the step and of the one before it."),
      commits: atomicList(z.string()).optional().describe(
        "The newest commits that an approval deploys, or the commit that has failed.",
      ),
      command: z.string().optional().describe("The command that gives the approval."),
      url: z.string().optional().describe("The page of the web UI, if --ui-url is set."),
    })).describe("Up to 10 of the Releases, or 50 with spec.webhook.perRelease."),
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
    "What was posted: the comment, or the commit status of the plan, of the environment, or of the plan in a merge queue.",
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
  hold: z.string().optional().describe("The reason of the hold that the status names, such as WaitingForApproval."),
  approval: z.string().optional().describe(
    "The description of a status that waits for an approval. It names the set and the step.",
  ),
  failure: z.string().optional().describe("The description of a failed status."),
  refreshes: int(1).optional().describe("How often only that description was updated."),
  pipeline: int(1).optional().describe("ID of the GitLab pipeline that has the status."),
  applications: atomicList(z.string()).optional().describe(
    "The Releases and ReleaseSets that still decide the status, once they are known.",
  ),
  releases: int(0).optional().describe("With applications, the number of Releases that the commit changes."),
  watchedUntil: time().optional().describe(
    "Time until which a crash can still change the commit's status from success to failure, even after later commits.",
  ),
});

export const notificationStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  since: time().optional().describe("Earlier transitions of a newly selected Release are not sent."),
  reported: z.string().optional().describe("The last reported state of each Release, in an internal format."),
  reportedSteps: z.string().optional().describe(
    "The reported failures and approvals of ReleaseSets, in an internal format.",
  ),
  pending: message.optional().describe("The message that has not been delivered yet. Later transitions wait for it."),
  commit: branchCommit.optional().describe("The status of the newest commit that has one."),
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
