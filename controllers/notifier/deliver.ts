/** Sends one message or commit status, and classifies the response. @module */
import { type Notification, type NotificationMessage, type Secret, SECRETS } from "../../shared/api/mod.ts";
import { type HostAllowlist, type HttpResponse, MAX_RETRY_AFTER_MS, sendRequest } from "../../shared/base/net/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { describeRequestError } from "../common/mod.ts";
import { ignoreNotFound } from "../../shared/kube/client/mod.ts";
import type { CommitUpdate } from "./commit_state.ts";
import { readDestination } from "./destination.ts";
import { NotificationFailure } from "./failure.ts";
import { buildCommitRequest, buildMessageRequest } from "./requests.ts";

const TIMEOUT_MS = 15_000;
const RATE_LIMIT_MS = 60_000;
/** Responses that refer to the content, so that sending it again cannot help. */
const REJECTIONS = [400, 413, 422];

/** With neither field, only the Secret and the host are checked. */
export interface Delivery {
  message?: NotificationMessage | undefined;
  update?: CommitUpdate | undefined;
}

/** @throws NotificationFailure, or an error of the API server */
export async function deliver(
  { client, clock, signal }: Pick<RoleContext, "client" | "clock" | "signal">,
  hosts: HostAllowlist,
  notification: Notification,
  { message, update }: Delivery,
): Promise<void> {
  const { metadata: { namespace = "" }, spec: { type, secretRef: { name } } } = notification;
  const secret = await ignoreNotFound(client.get<Secret>(SECRETS, { namespace, name }, { signal }));
  const destination = readDestination(notification, secret, hosts);
  const request = message
    ? buildMessageRequest(notification, destination, message, clock.now())
    : update && buildCommitRequest(notification, destination, update);
  if (!request) return;
  const response = await sendRequest(request.url, {
    method: "POST",
    headers: { "content-type": "application/json", ...request.headers },
    body: request.body,
    ca: destination.ca,
    timeoutMs: TIMEOUT_MS,
    clock,
    signal,
  }).catch((error: unknown) => {
    throw new NotificationFailure(
      "DeliveryFailed",
      `Cannot reach the ${type} endpoint: ${describeRequestError(error)}`,
    );
  });
  const { status, text } = response;
  if (status < 300) return;
  // GitLab refuses to repeat a running status, which happens when the first response was lost.
  if (type === "GitLab" && update?.commit.state === "Pending" && text.includes("Cannot transition status")) return;
  const summary = `The ${type} endpoint responded with status ${status}`;
  // A commit that a force push removed must not block the statuses of later ones.
  if (REJECTIONS.includes(status) || (status === 404 && update?.commit.state === "Superseded")) {
    throw new NotificationFailure("DeliveryRejected", `${summary}, so the update was dropped: check the endpoint`);
  }
  const delay = getRequestedDelay(response, clock.now());
  throw new NotificationFailure("DeliveryFailed", summary + (delay > 0 ? "" : suggestFix(status)), delay);
}

function suggestFix(status: number): string {
  if (status < 400) return ": redirects are not followed, so use the final URL or repository path";
  return [401, 403, 404, 410].includes(status) ? ": check the address and the credentials in the Secret" : "";
}

/** Returns the delay in ms from Retry-After, or from GitHub's rules for its primary and secondary rate limits. */
function getRequestedDelay({ status, text, retryAfterMs, headers }: HttpResponse, now: number): number {
  const reset = headers.get("x-ratelimit-remaining") === "0" ? Number(headers.get("x-ratelimit-reset")) * 1000 : 0;
  const minimum = status === 429 || (status === 403 && /rate limit/i.test(text)) ? RATE_LIMIT_MS : 0;
  return retryAfterMs ?? Math.min(Math.max(reset - now || 0, minimum), MAX_RETRY_AFTER_MS);
}
