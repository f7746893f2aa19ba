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
  type PullRequest,
  type PullRequestPost,
  type PullRequestsStatus,
  type Release,
} from "../../shared/api/mod.ts";
import { findPullRequestPlan, listPullRequestPlans, readPlanInputs } from "../../shared/api/plan/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { type CommitInputs, getFollowedRepository, getTargetDigest } from "./commit_target.ts";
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
  /** The GitLab pipeline that decides the merge. */
  pipeline?: number | undefined;
}

interface PostPlan {
  /** The records to keep. */
  posts: PullRequestPost[];
  updates: PostUpdate[];
  /** Why plans cannot be posted. */
  problem?: string | undefined;
}

/** While a merge queue is rebuilt, it can have two commits of one pull request. */
export function getPostKey({ number, type, sha }: Pick<PullRequestPost, "number" | "type" | "sha">): string {
  return type === "Queue" ? `${number}/${type}/${sha}` : `${number}/${type}`;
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
    return `${subject} lists no pull requests: set its spec.pullRequests, and follow a branch instead of spec.ref.commit`;
  }
  const path = /\/([^@]*)/.exec(listing?.target ?? "")?.[1];
  if (!path || pullRequests.type === spec.type && path.toLowerCase() === spec.commitStatus!.repository.toLowerCase()) {
    return undefined;
  }
  return `${subject} lists the pull requests of ${path} on ${pullRequests.type}: correct spec.type or spec.commitStatus.repository`;
}

type Head = Pick<PullRequest, "number" | "commit" | "pipeline">;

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
  function decidePlanPost(type: PullRequestPost["type"], head: Head): PostUpdate {
    const { number, commit: sha } = head;
    const pipeline = type === "Comment" ? undefined : head.pipeline;
    const last = records.get(getPostKey({ number, type, sha }));
    const post: PullRequestPost = {
      number,
      type,
      target,
      sha,
      state: "Pending",
      version: addPipeline("Pending", pipeline),
    };
    const update = { post, last, description: "Planning", pipeline };
    const posted = last?.sha === sha && !last.retry && isInPipeline(last, pipeline) ? last : undefined;
    const plan = findPullRequestPlan(plans, repository, head);
    const newest = listPullRequestPlans(plans, repository, number).find(({ spec }) => spec.ref === sha);
    if (!plan || !newest) {
      // The result for a commit outlives its Plan.
      return posted && ["Success", "Failure"].includes(posted.state) ? { ...update, post: posted } : update;
    }
    if (plan.status?.result && (type === "Comment" || hasSameInputs(plan, newest))) {
      const version = addPipeline(sha256(JSON.stringify([plan.metadata.uid, settings])).slice(0, 16), pipeline);
      return { ...update, post: { ...post, version }, plan };
    }
    // A Plan in progress withdraws a successful status. A failure stands, so that each retry does not hide it.
    const standing = type === "Comment" ? ["Success", "Failure"] : ["Failure"];
    return posted && standing.includes(posted.state) ? { ...update, post: posted } : update;
  }

  function decideEnvironmentPost({ number, commit: sha, pipeline }: Head): PostUpdate[] {
    const type = "Environment";
    const last = records.get(getPostKey({ number, type, sha }));
    const before = last?.sha === sha && !last.retry ? last.state : undefined;
    const releases = environments.get(number) ?? [];
    const environment = readEnvironmentState(inputs, sha, releases, members.get(number) ?? [], before);
    if (!environment) return [];
    const { state, description } = environment;
    const version = addPipeline(state, pipeline);
    return [{ post: { number, type, target, sha, state, version }, last, description, pipeline }];
  }

  const previews = listing.items.flatMap(decideEnvironmentPost);
  if (!settings) return previews;
  return [
    ...(listing.mergeQueue ?? []).map((head) => decidePlanPost("Queue", head)),
    ...listing.items.flatMap((head) => [decidePlanPost("Plan", head), decidePlanPost("Comment", head)]),
    ...previews,
  ];
}

function hasSameInputs(plan: Plan, successor: Plan): boolean {
  const inputs = readPlanInputs(plan);
  return plan === successor || inputs !== undefined && inputs === readPlanInputs(successor);
}

/** A new pipeline needs the status again. */
function addPipeline(version: string, pipeline: number | undefined): string {
  return pipeline ? `${version} ${pipeline}` : version;
}

/** Whether the status has reached this GitLab pipeline. */
export function isInPipeline({ id }: PullRequestPost, pipeline: number | undefined): boolean {
  return pipeline === undefined || id === pipeline;
}
