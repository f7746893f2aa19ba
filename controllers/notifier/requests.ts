/** Builds the HTTP request for each type of Notification. @module */
import { createHmac } from "node:crypto";
import type { Notification, NotificationMessage } from "../../shared/api/mod.ts";
import type { CommitStatus } from "../common/git_host/mod.ts";
import { buildSlackPayload, buildTeamsPayload } from "./chat.ts";
import type { Destination } from "./destination.ts";
import { truncate } from "./text.ts";

export interface OutgoingRequest {
  url: URL;
  headers?: Record<string, string>;
  body: string;
}

/** GitHub's limit. GitLab allows 255 characters. */
const MAX_DESCRIPTION = 140;
const MAX_CONTEXT = 255;

export function buildMessageRequest(
  { metadata: { namespace = "", name }, spec }: Notification,
  { url, signingKey }: Destination,
  message: NotificationMessage,
  now: number,
): OutgoingRequest {
  if (spec.type === "Slack") return { url, body: JSON.stringify(buildSlackPayload(namespace, message)) };
  if (spec.type === "Teams") return { url, body: JSON.stringify(buildTeamsPayload(namespace, message)) };
  // The format and the signature follow the Standard Webhooks specification.
  const { id, time, groups } = message;
  const timestamp = String(Math.floor(now / 1000));
  const data = { namespace, notification: name, groups };
  const body = JSON.stringify({ type: "releases.changed", timestamp: time, data });
  const signature = createHmac("sha256", signingKey!).update(`${id}.${timestamp}.${body}`).digest("base64");
  const headers = { "webhook-id": id, "webhook-timestamp": timestamp, "webhook-signature": `v1,${signature}` };
  return { url, headers, body };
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
