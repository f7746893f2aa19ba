/** Describes the result of a listing for the PullRequestsListed condition. @module */
import { formatCount } from "../../../../shared/base/format/mod.ts";
import type { Condition } from "../../../../shared/kube/client/mod.ts";
import type { GitHostError } from "../../../common/git_host/mod.ts";
import type { Listing } from "./listing.ts";

export type ListingCondition = Pick<Condition, "status" | "reason" | "message">;

export function describeListing({ items, skipped, unread }: Listing, branch: string): ListingCondition {
  if (unread) {
    const subject = `Cannot read pull request ${unread.number}`;
    if (unread.error.status !== 404) return describeHostError(subject, unread.error);
    const message = `${subject}: it was not found. If it was deleted, delete its Releases`;
    return { status: "True", reason: "PullRequestMissing", message };
  }
  const message = `Listed ${formatCount(items.length, "pull request")} into ${branch}`;
  if (!skipped) return { status: "True", reason: "Succeeded", message };
  const fix = "increase spec.pullRequests.limit, or set its labels or maxAge";
  return { status: "True", reason: "LimitReached", message: `${message}, and skipped ${skipped}: ${fix}` };
}

export function describeHostError(subject: string, error: GitHostError): ListingCondition {
  const [reason, fix] = classify(error);
  return { status: "False", reason, message: `${subject}. ${error.message}: ${fix}` };
}

function classify({ status, retryAfterMs }: GitHostError): [reason: string, fix: string] {
  const address = "check type, apiURL and repository in spec.pullRequests";
  if (retryAfterMs > 0 && status < 500) {
    return ["RateLimited", "if this recurs, use a webhook and increase spec.interval"];
  }
  if (status === 401 || status === 403) {
    return ["AuthFailed", "check that the Secret has a token that may read pull requests"];
  }
  if (status === 404) return ["NotFound", `${address}, and the token's access`];
  if (status >= 300 && status < 400) return ["FetchFailed", `redirects are not followed, so ${address}`];
  return ["FetchFailed", `if this persists, ${address}`];
}
