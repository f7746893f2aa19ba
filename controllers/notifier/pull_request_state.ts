/**
 * Decides what to post on pull requests. Each comment and status has a record in the Notification's status, with its own
 * backoff, so that a pull request that rejects comments blocks nothing else.
 * @module
 */
import {
  getPullRequestRef,
  getPullRequests,
  type GitRepository,
  type Notification,
  type Plan,
  type PullRequestPost,
  type PullRequestsStatus,
  type Release,
} from "../../shared/api/mod.ts";
import { findPullRequestPlan, listPullRequestPlans } from "../../shared/api/plan/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { type CommitInputs, getFollowedRepository, getTargetDigest } from "./commit_state.ts";
import { listEnvironmentMembers, readEnvironmentState } from "./environment_state.ts";
import type { MemberInputs } from "./set_outline.ts";

export interface PullRequestInputs extends CommitInputs, MemberInputs {
  /** Returns the Plans of a GitRepository's pull requests. */
  listPlans(repositoryKey: string): Plan[];
}

export interface PostUpdate {
  /** The record after the delivery. With `plan`, its report determines the state. */
  post: PullRequestPost;
  last: PullRequestPost | undefined;
  description: string;
  /** The finished Plan to report. */
  plan?: Plan;
}

interface PostPlan {
  /** The records to keep. */
  posts: PullRequestPost[];
  updates: PostUpdate[];
  /** Why plans cannot be posted. */
  problem?: string | undefined;
}

export function getPostKey({ number, type }: Pick<PullRequestPost, "number" | "type">): string {
  return `${number}/${type}`;
}

/** @throws NotificationFailure (SourceNotReady) */
export async function planPosts(
  inputs: PullRequestInputs,
  notification: Notification,
  selected: readonly Release[],
): Promise<PostPlan> {
  const repository = getFollowedRepository(inputs, notification);
  const listing = getPullRequests(repository);
  const target = getTargetDigest(notification);
  const posts = notification.status?.pullRequests?.filter((post) => post.target === target) ?? [];
  const mismatch = describeMismatch(notification, repository, listing);
  if (!listing && !mismatch) return { posts, updates: [] };

  const records = new Map(posts.map((post) => [getPostKey(post), post]));
  const desired = listing && !mismatch
    ? await listDesired(inputs, notification, { repository, listing, records, selected })
    : [];
  const commits = new Map(desired.map(({ post }) => [getPostKey(post), post.sha]));
  // A pending status gets a final state before it is forgotten. A comment is rewritten for the next commit instead.
  const abandoned = posts.filter((post) =>
    post.state === "Pending" &&
    (post.type === "Comment"
      ? !commits.has(getPostKey(post))
      : !desired.some(({ post: { type, sha } }) => type === post.type && sha === post.sha))
  );
  return {
    posts: posts.filter((post) => commits.has(getPostKey(post)) || abandoned.includes(post)),
    updates: [
      ...abandoned.map((last): PostUpdate => ({
        post: { ...last, state: "Superseded", version: "Superseded" },
        last,
        description: commits.has(getPostKey(last))
          ? "Superseded by a newer commit"
          : "Convoy no longer follows this pull request",
      })),
      ...desired.filter(({ post, last }) =>
        !last || !abandoned.includes(last) && (last.retry || last.sha !== post.sha || last.version !== post.version)
      ),
    ],
    problem: notification.spec.commitStatus!.plans && mismatch,
  };
}

/** The number of a pull request names an unrelated one in another repository. */
function describeMismatch(
  { spec }: Notification,
  repository: GitRepository,
  listing: PullRequestsStatus | undefined,
): string | undefined {
  const subject = `GitRepository ${keyOf(repository)}`;
  const { pullRequests, ref } = repository.spec;
  if (!pullRequests || ref?.commit) {
    return `${subject} lists no pull requests: set its spec.pullRequests, and follow a branch`;
  }
  const path = /\/([^@]*)/.exec(listing?.target ?? "")?.[1];
  if (!path || pullRequests.type === spec.type && path.toLowerCase() === spec.commitStatus!.repository.toLowerCase()) {
    return undefined;
  }
  return `${subject} lists the pull requests of ${path} on ${pullRequests.type}: correct spec.type or spec.commitStatus.repository`;
}

interface Observed {
  repository: GitRepository;
  listing: PullRequestsStatus;
  records: ReadonlyMap<string, PullRequestPost>;
  selected: readonly Release[];
}

async function listDesired(
  inputs: PullRequestInputs,
  notification: Notification,
  observed: Observed,
): Promise<PostUpdate[]> {
  const { repository, listing, records, selected } = observed;
  const settings = notification.spec.commitStatus!.plans;
  const target = getTargetDigest(notification);
  const plans = inputs.listPlans(keyOf(repository));
  const members = Map.groupBy(
    await listEnvironmentMembers(inputs, notification, repository, listing),
    ({ number }) => number,
  );
  const environments = Map.groupBy(selected, (release) => {
    const ref = getPullRequestRef(release);
    return ref?.source === keyOf(repository) && ref.target === listing.target ? ref.number : undefined;
  });
  return listing.items.flatMap((pull) => {
    const { number, commit: sha } = pull;
    const updates: PostUpdate[] = [];
    const plan = findPullRequestPlan(plans, repository, pull);
    const newest = listPullRequestPlans(plans, repository, number).find(({ spec }) => spec.ref === sha);
    const isPlanning = newest !== undefined && !newest.status?.result;
    for (const type of settings ? ["Comment", "Plan"] as const : []) {
      const last = records.get(getPostKey({ number, type }));
      const post: PullRequestPost = { number, type, target, sha, state: "Pending", version: "Pending" };
      const update = { post, last, description: "Planning" };
      if (type === "Plan" && isPlanning) {
        // A newer Plan withdraws a success. A failure stands, so that each retry does not hide it.
        updates.push(last?.sha === sha && last.state === "Failure" ? { ...update, post: last } : update);
      } else if (plan?.status?.result) {
        const version = sha256(JSON.stringify([plan.metadata.uid, settings])).slice(0, 16);
        updates.push({ ...update, post: { ...post, version }, plan });
      } else {
        // The result for a commit outlives its Plan.
        const hasResult = last?.sha === sha && !last.retry && ["Success", "Failure"].includes(last.state);
        updates.push(hasResult ? { ...update, post: last } : update);
      }
    }
    const type = "Environment";
    const last = records.get(getPostKey({ number, type }));
    const before = last?.sha === sha && !last.retry ? last.state : undefined;
    const releases = environments.get(number) ?? [];
    const environment = readEnvironmentState(inputs, sha, releases, members.get(number) ?? [], before);
    if (environment) {
      const { state, description } = environment;
      updates.push({ post: { number, type, target, sha, state, version: state }, last, description });
    }
    return updates;
  });
}
