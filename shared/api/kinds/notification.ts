/** The Notification kind, which sends the transitions of Releases to one destination. @module */
import * as z from "zod";
import type { KubeObject, Resource } from "../../kube/client/mod.ts";
import { atomicList, conditions, int, observedGeneration, secretRef, set, time } from "../schema/common_schemas.ts";
import { labelSelector } from "../schema/label_selector.ts";
import { GROUP, VERSION } from "../resources.ts";
import { duration, label, objectName, pattern, text, url, withRules } from "../schema/rules.ts";

export const NOTIFICATIONS: Resource = {
  group: GROUP,
  version: VERSION,
  plural: "notifications",
  kind: "Notification",
  namespaced: true,
};

const event = () => z.enum(["Failed", "Degraded", "Unreachable", "Drifted", "Succeeded"]);

const commitStatus = z.object({
  source: z.object({
    name: objectName().describe("Name of the GitRepository."),
    namespace: label().optional().describe("Namespace of the GitRepository. Another namespace needs a Grant."),
  }).describe("The GitRepository whose commits receive a status. Releases of other sources are ignored."),
  repository: text(
    255,
    pattern("^[-A-Za-z0-9_][-A-Za-z0-9_.]*(/[.]?[-A-Za-z0-9_][-A-Za-z0-9_.]*)+$", "must be a path such as team/app"),
  ).describe("Path of the repository on GitHub or GitLab, such as team/app."),
  apiURL: url("^https?://[^/?#]+(/[^?#]*)?$", "must be a URL such as https://git.example.com/api/v4").optional()
    .describe("Base URL of the API. Defaults to https://api.github.com or https://gitlab.com/api/v4."),
  context: text(255, pattern("^[A-Za-z0-9][-A-Za-z0-9_./: ]*$", "must be a name such as convoy/production")).optional()
    .describe("Name of the status. Defaults to convoy/NAMESPACE/NAME."),
});

export const notificationSpec = withRules(
  z.object({
    type: z.enum(["Slack", "Teams", "Webhook", "GitHub", "GitLab"]).describe("The service to notify."),
    secretRef: secretRef.describe(
      "A Secret with url (Slack, Teams), url and signingKey (Webhook), or token (GitHub, GitLab), and optionally ca.crt.",
    ),
    releases: z.object({
      names: atomicList(objectName(), 1000).optional().describe("Selects Releases by name."),
      selector: labelSelector.optional().describe("Selects Releases by label, in addition to names."),
    }).optional().describe("The Releases of this namespace to report. Defaults to all."),
    events: set(event(), 5).min(1).default(["Failed", "Degraded", "Unreachable"]).describe(
      "The transitions to send. The recovery from each selected problem is also sent. Commit statuses ignore this field.",
    ),
    groupWait: duration().default("30s").describe(
      "A message is sent when no further transition has occurred for this long, or after ten times as long.",
    ),
    commitStatus: commitStatus.optional().describe("Required for the types GitHub and GitLab."),
    suspend: z.boolean().default(false).describe("Stops sending. Transitions during that time are never sent."),
  }),
  {
    rule: "(self.type in ['GitHub', 'GitLab']) == has(self.commitStatus)",
    message: "commitStatus is required for the types GitHub and GitLab, and not allowed for the others",
    ok: (spec) => ["GitHub", "GitLab"].includes(spec.type) === (spec.commitStatus !== undefined),
  },
).describe("Which transitions of which Releases go where.");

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
    })).describe("Up to 10 of the Releases."),
  })).describe("The Releases, grouped by transition."),
});

export const notificationStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  since: time().optional().describe("Earlier transitions of a newly selected Release are not sent."),
  reported: z.string().optional().describe("The last reported state of each Release, in an internal format."),
  pending: message.optional().describe("The message that has not been delivered yet. Later transitions wait for it."),
  commit: z.object({
    sha: z.string().describe("Hash of the commit."),
    state: z.enum(["Pending", "Success", "Failure", "Superseded"]).describe("The status of the commit."),
    target: z.string().describe("Digest of spec.commitStatus."),
  }).optional().describe("The last commit status that was sent."),
  retry: z.object({
    attempts: int(1).describe("Number of consecutive failures."),
    notBefore: time().describe("Earliest time of the next attempt."),
  }).optional().describe("Backoff after a failure."),
  lastDeliveryTime: time().optional().describe("Time of the last successful delivery."),
}).describe("Delivery state. Written by Convoy.");

export type NotificationEvent = z.output<ReturnType<typeof event>>;
export type NotificationMessage = z.output<typeof message>;
export type NotificationStatus = z.output<typeof notificationStatus>;

export interface Notification extends KubeObject {
  spec: z.output<typeof notificationSpec>;
  status?: NotificationStatus;
}
