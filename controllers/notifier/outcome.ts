/** Records the result of a delivery in a Notification's status. @module */
import type { NotificationStatus, PullRequestPost } from "../../shared/api/mod.ts";
import { backoffDelay, rfc3339 } from "../../shared/base/runtime/mod.ts";
import { findCondition, setCondition } from "../../shared/kube/controller/mod.ts";
import { recordCommit } from "./commit_state.ts";
import type { Delivery } from "./deliver.ts";
import { NotificationFailure } from "./failure.ts";
import { getPostKey, type PostUpdate } from "./pull_request_state.ts";

export const MAX_RETRY_MS = 300_000;
const MAX_SETUP_RETRY_MS = 20_000;
/** A pull request that was closed may never accept another post. */
const MAX_CLOSING_ATTEMPTS = 5;

type Retry = NonNullable<NotificationStatus["retry"]>;

export interface Outcome extends Delivery {
  generation: number;
  /** Whether the request follows another one of the same message. */
  isContinued?: boolean;
  failure?: NotificationFailure;
}

export function recordOutcome(status: NotificationStatus, outcome: Outcome, now: number): void {
  const { message, rest, update, pullRequest, generation, failure } = outcome;
  if (pullRequest) recordPost(status, pullRequest, failure, now);
  // Only a rate limit or a problem with the Secret concerns more than one pull request.
  const isIsolated = pullRequest && failure?.reason.startsWith("Delivery") && failure.retryAfterMs === 0;
  const problem = isIsolated ? undefined : failure;
  // The result for an earlier spec says nothing about the current destination.
  if (generation !== status.observedGeneration) {
    if (problem) return;
  } else if (problem || !continuesRejected(status, outcome)) setReady(status, problem ?? findPostFailure(status), now);
  if (problem && problem.reason !== "DeliveryRejected") {
    status.retry = scheduleRetry(status.retry, problem, now, problem.retryAfterMs);
    return;
  }
  delete status.retry;
  if (message && message.id === status.pending?.id) {
    if (rest) status.pending = rest;
    else delete status.pending;
  }
  if (update) recordCommit(status, update);
  if (!failure && (message || update || pullRequest)) status.lastDeliveryTime = rfc3339(now);
}

/** Whether an earlier request of the same message was rejected, which stays visible until the next message. */
function continuesRejected({ conditions }: NotificationStatus, { isContinued }: Outcome): boolean {
  return isContinued === true && findCondition(conditions, "Ready")?.reason === "DeliveryRejected";
}

function recordPost(
  status: NotificationStatus,
  { post, last }: PostUpdate,
  failure: NotificationFailure | undefined,
  now: number,
): void {
  const others = status.pullRequests?.filter((other) => getPostKey(other) !== getPostKey(post)) ?? [];
  const { digest: _digest, id: _id, retry: _retry, ...attempted } = post;
  const known = last?.sha === post.sha || post.type === "Comment" ? last : undefined;
  const retry = known?.version === post.version ? known.retry : undefined;
  const isGivenUp = post.state === "Superseded" &&
    (failure?.reason === "DeliveryRejected" || (retry?.attempts ?? 0) + 1 >= MAX_CLOSING_ATTEMPTS);
  // The host may have accepted a failed request, so the post counts as pending.
  const record: PullRequestPost = !failure ? post : isGivenUp ? attempted : {
    ...attempted,
    state: "Pending",
    ...(known?.id && { id: known.id }),
    ...(known?.count && { count: known.count }),
    retry: { ...scheduleRetry(retry, failure, now), message: failure.message },
  };
  status.pullRequests = [...others, record];
}

function scheduleRetry(last: Retry | undefined, { reason }: NotificationFailure, now: number, minMs = 0): Retry {
  const attempts = last?.attempts ?? 0;
  const maxMs = reason.startsWith("Delivery") ? MAX_RETRY_MS : MAX_SETUP_RETRY_MS;
  const delay = Math.max(backoffDelay(attempts, { minMs: 1_000, maxMs, jitter: 0.2 }), minMs);
  return { attempts: attempts + 1, notBefore: rfc3339(Math.ceil((now + delay) / 1000) * 1000) };
}

function findPostFailure({ pullRequests = [] }: NotificationStatus): NotificationFailure | undefined {
  const [post] = pullRequests.filter(({ retry }) => retry).sort((a, b) =>
    getPostKey(a).localeCompare(getPostKey(b), "en")
  );
  if (!post) return undefined;
  const subject = `the ${post.type === "Comment" ? "comment" : "status"} of pull request ${post.number}`;
  return new NotificationFailure("PullRequestFailed", `Cannot post ${subject}. ${post.retry!.message}`);
}

/** Shows or clears a problem with pull requests, unless Ready reports another one or awaits a check. */
export function reportPostProblem(status: NotificationStatus, problem: string | undefined, now: number): void {
  const ready = findCondition(status.conditions, "Ready");
  if (ready?.observedGeneration !== status.observedGeneration) return;
  if (ready?.status !== "True" && ready?.reason !== "PullRequestFailed") return;
  setReady(status, problem ? new NotificationFailure("PullRequestFailed", problem) : findPostFailure(status), now);
}

export function setReady(
  status: NotificationStatus,
  problem: NotificationFailure | "Suspended" | undefined,
  now: number,
): void {
  const result = problem === "Suspended"
    ? { status: "Unknown", reason: "Suspended", message: "Nothing is sent while spec.suspend is true" } as const
    : problem
    ? { status: "False", reason: problem.reason, message: problem.message } as const
    : { status: "True", reason: "Ready", message: "The Secret is valid and the host is allowed" } as const;
  const condition = { type: "Ready", ...result, observedGeneration: status.observedGeneration! };
  status.conditions = setCondition(status.conditions, condition, now);
}
