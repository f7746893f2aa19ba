/** Builds the HTTP request for each type of Notification. @module */
import { createHmac } from "node:crypto";
import type { Notification, NotificationMessage } from "../../shared/api/mod.ts";
import { buildSlackPayload, buildTeamsPayload } from "./chat.ts";
import type { CommitUpdate } from "./commit_state.ts";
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
const GITHUB_STATES = { Pending: "pending", Success: "success", Failure: "failure", Superseded: "error" };
const GITLAB_STATES = { Pending: "running", Success: "success", Failure: "failed", Superseded: "canceled" };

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

export function buildCommitRequest(
  { metadata, spec }: Notification,
  { url, token }: Destination,
  { commit: { sha, state }, description: text }: CommitUpdate,
): OutgoingRequest {
  const { repository, context = truncate(`convoy/${metadata.namespace}/${metadata.name}`, MAX_CONTEXT) } = spec
    .commitStatus!;
  const base = url.href.replace(/\/$/, "");
  const description = truncate(text, MAX_DESCRIPTION);
  const authorization = `Bearer ${token}`;
  return spec.type === "GitHub"
    ? {
      url: new URL(`${base}/repos/${repository}/statuses/${sha}`),
      headers: { authorization, accept: "application/vnd.github+json" },
      body: JSON.stringify({ state: GITHUB_STATES[state], context, description }),
    }
    : {
      url: new URL(`${base}/projects/${encodeURIComponent(repository)}/statuses/${sha}`),
      headers: { authorization },
      body: JSON.stringify({ state: GITLAB_STATES[state], name: context, description }),
    };
}
