/** Builds the HTTP request for each type of Notification. @module */
import { createHmac } from "node:crypto";
import type { Notification, NotificationMessage } from "../../shared/api/mod.ts";
import { Expander, ExpressionError } from "../../shared/api/releaseset/mod.ts";
import { type JsonObject, stringifyJson } from "../../shared/base/json/mod.ts";
import type { CommitStatus } from "../common/git_host/mod.ts";
import { buildSlackPayload, buildTeamsPayload, formatPlainMessage } from "./chat.ts";
import type { Destination } from "./destination.ts";
import { NotificationFailure } from "./failure.ts";
import { formatUiLink, truncate } from "./text.ts";

export interface OutgoingRequest {
  url: URL;
  headers?: Record<string, string>;
  body: string;
}

/** GitHub's limit. GitLab allows 255 characters. */
export const MAX_DESCRIPTION = 140;
const MAX_CONTEXT = 255;

/** Returns the content of the next request. With `spec.webhook.perRelease`, the other Releases remain as a message of their own. */
export function splitMessage(
  { spec }: Notification,
  message: NotificationMessage | undefined,
): { message?: NotificationMessage | undefined; rest?: NotificationMessage } {
  const [group, ...others] = message?.groups ?? [];
  if (!message || !group || !spec.webhook?.perRelease) return { message };
  const releases = group.releases.slice(1);
  const groups = releases.length > 0 ? [{ ...group, count: group.count - 1, releases }, ...others] : others;
  return {
    message: { ...message, groups: [{ ...group, count: 1, releases: group.releases.slice(0, 1) }] },
    ...groups.length > 0 && { rest: { ...message, id: crypto.randomUUID(), groups } },
  };
}

/** @throws NotificationFailure if an expression of the body fails */
export function buildMessageRequest(
  notification: Notification,
  destination: Destination,
  message: NotificationMessage,
  now: number,
): OutgoingRequest {
  const { metadata: { namespace = "", name }, spec } = notification;
  const { url, signingKey } = destination;
  if (spec.type === "Slack") return { url, body: JSON.stringify(buildSlackPayload(namespace, message)) };
  if (spec.type === "Teams") return { url, body: JSON.stringify(buildTeamsPayload(namespace, message)) };
  // The default body and the signature follow the Standard Webhooks specification.
  const { id, groups, time } = message;
  const timestamp = String(Math.floor(now / 1000));
  const data = { namespace, notification: name, groups };
  const body = spec.webhook
    ? stringifyJson({ ...expandBody(spec.webhook.body as JsonObject, { ...data, time }), ...destination.fields })
    : JSON.stringify({ type: "releases.changed", timestamp: time, data });
  const signature = signingKey &&
    createHmac("sha256", signingKey).update(`${id}.${timestamp}.${body}`).digest("base64");
  const headers = {
    ...destination.headers,
    "webhook-id": id,
    "webhook-timestamp": timestamp,
    ...signature && { "webhook-signature": `v1,${signature}` },
  };
  return { url, headers, body };
}

/** Expressions cannot read the Secret, so their errors cannot quote it. */
function expandBody(body: JsonObject, data: Pick<NotificationMessage, "groups" | "time">): JsonObject {
  const { event, recovered, releases: [first] } = data.groups[0]!;
  const item = { releaseSet: "", step: 0, versions: "", commits: [], command: "", url: "", ...first, event, recovered };
  const expander = new Expander().define("vars", { ...data, ...formatPlainMessage(data.groups) } as JsonObject).define(
    "item",
    item as JsonObject,
  );
  try {
    return expander.expand(body, "spec.webhook.body") as JsonObject;
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    throw new NotificationFailure("DeliveryRejected", `The message was dropped. Correct ${error.message}`);
  }
}

/** Returns the address of a page of the web UI, if the installation or the Notification has one. */
export function findUiLink({ spec }: Notification, uiUrl: string | undefined, path: string): string | undefined {
  const base = spec.commitStatus?.plans?.uiURL ?? uiUrl;
  return base && formatUiLink(base, path);
}

export function getContext({ metadata, spec }: Notification): string {
  return spec.commitStatus!.context ?? truncate(`convoy/${metadata.namespace}/${metadata.name}`, MAX_CONTEXT);
}

/** @param suffix distinguishes a pull request's statuses from that of the followed branch, which can reach the same commit */
export function buildCommitStatus(
  notification: Notification,
  status: Omit<CommitStatus, "context">,
  suffix = "",
): CommitStatus {
  const context = getContext(notification).slice(0, MAX_CONTEXT - suffix.length) + suffix;
  return { ...status, context, description: truncate(status.description, MAX_DESCRIPTION) };
}
