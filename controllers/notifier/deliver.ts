/** Sends one message, commit status or comment, and classifies the response. @module */
import {
  type GitHostType,
  type Notification,
  type NotificationMessage,
  type Secret,
  SECRETS,
} from "../../shared/api/mod.ts";
import { type HostAllowlist, sendRequest } from "../../shared/base/net/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import {
  getRequestedDelay,
  type GitHostClient,
  GitHostError,
  GitHubApps,
  setCommitStatus,
  withGitHost,
} from "../common/git_host/mod.ts";
import { describeRequestError } from "../common/mod.ts";
import { SourceFailure } from "../common/remote/mod.ts";
import { ignoreNotFound } from "../../shared/kube/client/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import type { CommitUpdate } from "./commit_state.ts";
import { type Destination, readDestination } from "./destination.ts";
import { NotificationFailure } from "./failure.ts";
import { WritePacer } from "./pacing.ts";
import { sendPost } from "./pull_request_posts.ts";
import type { PostUpdate } from "./pull_request_state.ts";
import { buildCommitStatus, buildMessageRequest, findUiLink, type OutgoingRequest } from "./requests.ts";

const TIMEOUT_MS = 15_000;
/** Responses that refer to the content, so that sending it again cannot help. */
const REJECTIONS = [400, 413, 422];

export interface DeliveryContext extends Pick<RoleContext, "client" | "clock" | "signal"> {
  hosts: HostAllowlist;
  /** Each kind of post has its own token, so that an app without access to pull requests still sets statuses. */
  apps: Record<"statuses" | "comments", GitHubApps>;
  pacer: WritePacer;
  uiUrl: string | undefined;
}

export function createDeliveryContext(
  { client, clock, signal, options: { uiUrl } }: RoleContext,
  hosts: HostAllowlist,
): DeliveryContext {
  const statuses = new GitHubApps(clock, { statuses: "write" });
  const comments = new GitHubApps(clock, { pull_requests: "write" });
  return { client, clock, signal, hosts, uiUrl, apps: { statuses, comments }, pacer: new WritePacer(clock, signal) };
}

/** Has at most one of `message`, `update` and `pullRequest`. With none, only the Secret and the host are checked. */
export interface Delivery {
  message?: NotificationMessage | undefined;
  /** What stays in `status.pending` once `message` is accepted or rejected. */
  rest?: NotificationMessage | undefined;
  update?: CommitUpdate | undefined;
  /** The branch of the commit in `update`. */
  branch?: string | undefined;
  pullRequest?: PostUpdate | undefined;
}

/**
 * Returns the delivery with the IDs that the Git host has assigned.
 * @throws NotificationFailure, or an error of the API server
 */
export async function deliver(
  ctx: DeliveryContext,
  notification: Notification,
  delivery: Delivery,
): Promise<Delivery> {
  const { client, hosts, signal } = ctx;
  const { metadata: { namespace = "" }, spec: { commitStatus, secretRef: { name } } } = notification;
  const secret = await ignoreNotFound(client.get<Secret>(SECRETS, { namespace, name }, { signal }));
  try {
    const destination = readDestination(notification, secret, hosts);
    if (commitStatus) return await sendToGitHost(ctx, notification, { apiURL: destination.url.href, secret }, delivery);
    const { message } = delivery;
    if (!message) return delivery;
    const send = (): Promise<void> =>
      sendMessage(
        ctx,
        notification,
        destination,
        buildMessageRequest(notification, destination, message, ctx.clock.now()),
      );
    // Many tenants can post to one URL, each with its own key.
    const account = sha256(JSON.stringify([namespace, secret?.data]));
    await (notification.spec.webhook?.perRelease ? ctx.pacer.run(account, send) : send());
    return delivery;
  } catch (error) {
    if (!(error instanceof SourceFailure)) throw error;
    const { reason, message, retryAfterMs } = error;
    const isSetup = reason === "SecretMissing" || reason === "SecretInvalid";
    throw new NotificationFailure(isSetup ? reason : "DeliveryFailed", message, retryAfterMs);
  }
}

async function sendMessage(
  { clock, signal }: DeliveryContext,
  notification: Notification,
  destination: Destination,
  request: OutgoingRequest,
): Promise<void> {
  const { type } = notification.spec;
  const response = await sendRequest(request.url, {
    method: "POST",
    headers: { "content-type": "application/json", ...request.headers },
    body: request.body,
    ...destination.tls,
    timeoutMs: TIMEOUT_MS,
    clock,
    signal,
  }).catch((error: unknown) => {
    throw new NotificationFailure(
      "DeliveryFailed",
      `Cannot reach the ${type} endpoint: ${describeRequestError(error)}`,
    );
  });
  const { status } = response;
  if (status < 300) return;
  const retryAfterMs = getRequestedDelay(response, clock.now());
  throw toFailure(
    { message: `The ${type} endpoint responded with status ${status}`, status, retryAfterMs },
    REJECTIONS,
  );
}

async function sendToGitHost(
  { client, clock, signal, apps, pacer, uiUrl }: DeliveryContext,
  notification: Notification,
  access: { apiURL: string; secret: Secret | undefined },
  { update, branch, pullRequest }: Delivery,
): Promise<Delivery> {
  const account = sha256(JSON.stringify([access.apiURL, access.secret?.data]));
  const pace = <T>(write: () => Promise<T>): Promise<T> => pacer.run(account, write);
  const options = {
    ...access,
    type: notification.spec.type as GitHostType,
    repository: notification.spec.commitStatus!.repository,
    apps: pullRequest?.post.type === "Comment" ? apps.comments : apps.statuses,
    // Gitea has no rate limit.
    pace: notification.spec.type === "Gitea" ? undefined : pace,
    clock,
    signal,
  };
  async function send(host: GitHostClient): Promise<Delivery> {
    if (pullRequest) {
      return { pullRequest: { ...pullRequest, post: await sendPost(client, host, notification, pullRequest, uiUrl) } };
    }
    if (!update) return {};
    const { commit, description } = update;
    const url = findUiLink(notification, uiUrl, `commits/${commit.sha}?namespace=${notification.metadata.namespace}`);
    const status = buildCommitStatus(notification, { ...commit, description, url, branch });
    const pipeline = await setCommitStatus(host, status);
    return { update: { ...update, commit: { ...commit, ...(pipeline && { pipeline }) } } };
  }
  try {
    return await withGitHost(options, send);
  } catch (error) {
    if (!(error instanceof GitHostError)) throw error;
    // A commit that a force push removed must not block the statuses of later ones.
    if (update?.isEarlier || (update?.commit ?? pullRequest?.post)?.state === "Superseded") {
      throw toFailure(error, [...REJECTIONS, 404]);
    }
    // A post on a pull request blocks nothing, so it is never dropped.
    throw toFailure(error, pullRequest ? [] : REJECTIONS);
  }
}

function toFailure(
  { message, status, retryAfterMs }: Pick<GitHostError, "message" | "status" | "retryAfterMs">,
  rejections: readonly number[],
): NotificationFailure {
  if (rejections.includes(status)) {
    return new NotificationFailure("DeliveryRejected", `${message}, so the update was dropped: check the endpoint`);
  }
  return new NotificationFailure(
    "DeliveryFailed",
    message + (retryAfterMs > 0 ? "" : suggestFix(status)),
    retryAfterMs,
  );
}

function suggestFix(status: number): string {
  if (status >= 300 && status < 400) return ": redirects are not followed, so use the final URL or repository path";
  return [401, 403, 404, 410].includes(status) ? ": check the address and the credentials in the Secret" : "";
}
