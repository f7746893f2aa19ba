/** Computes `status.pullRequests`. A list can add and update entries, but only a read of one pull request removes anything. @module */
import type { LRUCache } from "lru-cache";
import {
  durationMs,
  hasAllLabels,
  MAX_PULL_REQUESTS,
  type PullRequest,
  type PullRequestsSpec,
  type PullRequestsStatus,
  type RemovedPullRequest,
} from "../../../../shared/api/mod.ts";
import { mapLimit, rfc3339 } from "../../../../shared/base/runtime/mod.ts";
import {
  getCommitTime,
  getHeadPipeline,
  getPullRequest,
  type GitHostClient,
  GitHostError,
  type HostPullRequest,
  listMergeQueue,
  listOpenPullRequests,
  listRecentPipelines,
} from "../../../common/git_host/mod.ts";

/** A commit date that is further in the future is ignored, because it would disable `maxAge`. */
const MAX_SKEW_MS = 86_400_000;

interface ListingInputs {
  client: GitHostClient;
  spec: PullRequestsSpec;
  branch: string;
  /** The entries of the last listing of this repository and branch. */
  previous: readonly PullRequest[];
  previousQueue: PullRequestsStatus["mergeQueue"];
  /** The removals that were confirmed for the current spec. */
  removed: readonly RemovedPullRequest[];
  /** The numbers of the pull requests that have a Release. */
  deployed: ReadonlySet<number>;
  commitTimes: LRUCache<string, number>;
  now: number;
}

export interface Listing extends Pick<PullRequestsStatus, "items" | "mergeQueue" | "removed" | "skipped"> {
  /** Why the merge queue or the pipelines could not be read. The last known ones stay. */
  mergeError?: GitHostError;
  /** One of the pull requests that could not be read. */
  unread: { number: number; error: GitHostError } | undefined;
}

/** An entry, the reason for having none, or undefined if neither is known. */
type Assessment = PullRequest | RemovedPullRequest["reason"] | undefined;

/** @throws GitHostError if the list cannot be read */
export async function listPullRequests(inputs: ListingInputs): Promise<Listing> {
  const { client, spec, branch, deployed } = inputs;
  const open = new Map((await listOpenPullRequests(client, branch)).map((pull) => [pull.number, pull]));
  const previous = new Map(inputs.previous.map((item) => [item.number, item]));
  const confirmed = new Map(inputs.removed.map(({ number, reason }) => [number, reason]));
  const items: PullRequest[] = [];
  const added: PullRequest[] = [];
  const removed: RemovedPullRequest[] = [];
  let unread: Listing["unread"];
  let unlistedReads = 0;

  async function resolve(number: number, old: PullRequest | undefined): Promise<Assessment> {
    const pull = open.get(number);
    const listed = pull && await assess(inputs, pull, old);
    const isEntry = typeof listed === "object";
    if (!old && !deployed.has(number)) return listed;
    if (old && isEntry && hasAllLabels(listed, old.labels)) return listed;
    if (!isEntry && confirmed.has(number)) return confirmed.get(number);
    // Annotations are user input, so the requests that they cause are limited.
    if (!old && !pull && ++unlistedReads > MAX_PULL_REQUESTS) return undefined;
    return await assess(inputs, await getPullRequest(client, number), old);
  }

  for (const number of [...new Set([...open.keys(), ...previous.keys(), ...deployed])].sort((a, b) => b - a)) {
    const old = previous.get(number);
    const result = await resolve(number, old).catch((error: unknown) => {
      if (!(error instanceof GitHostError)) throw error;
      // It may have been deleted, so its entry must not stay forever. A proxy can also send 404, so its Releases stay.
      const isMissing = error.status === 404 && !open.has(number);
      if (error.status !== 404) unread = { number, error };
      else if (!isMissing || deployed.has(number)) unread ??= { number, error };
      return isMissing ? undefined : old;
    });
    if (typeof result === "object") {
      (old || deployed.has(number) && !confirmed.has(number) ? items : added).push(result);
    } else if (result && deployed.has(number)) removed.push({ number, reason: result });
  }
  items.push(...added.splice(0, Math.max(spec.limit - items.length, 0)));
  items.sort((a, b) => a.number - b.number);
  return {
    items,
    ...(open.size > 0 && await readMergeTargets(inputs, items)),
    ...(removed.length > 0 && { removed: removed.reverse() }),
    ...(added.length > 0 && { skipped: added.length }),
    unread,
  };
}

/** Finds where else a host looks for a required status: in GitHub's merge queue, or in GitLab's head pipeline. */
async function readMergeTargets(
  { client, branch, previousQueue }: ListingInputs,
  items: readonly PullRequest[],
): Promise<Partial<Listing>> {
  try {
    if (client.type === "Gitea") return {};
    if (client.type === "GitHub") {
      const mergeQueue = (await listMergeQueue(client, branch)).slice(0, MAX_PULL_REQUESTS);
      return mergeQueue.length > 0 ? { mergeQueue } : {};
    }
    const newest = new Map((await listRecentPipelines(client)).toReversed().map(({ sha, id }) => [sha, id]));
    return {
      items: await mapLimit(items, async (item) => {
        const latest = newest.get(item.commit);
        if (!latest || latest === item.pipeline) return item;
        const head = await getHeadPipeline(client, item.number);
        return { ...item, pipeline: head?.sha === item.commit ? head.id : latest };
      }),
    };
  } catch (error) {
    if (!(error instanceof GitHostError)) throw error;
    // The project has turned pipelines off, or the token may read only pull requests.
    if ([403, 404].includes(error.status) && error.retryAfterMs === 0) return {};
    return { mergeError: error, ...(previousQueue && { mergeQueue: previousQueue }) };
  }
}

async function assess(inputs: ListingInputs, pull: HostPullRequest, old: PullRequest | undefined): Promise<Assessment> {
  const { spec, now } = inputs;
  const { number, labels, url, head = old } = pull;
  if (!pull.isOpen) return "Closed";
  if (pull.base !== inputs.branch) return "Retargeted";
  if (!hasAllLabels(pull, spec.labels)) return "Unlabeled";
  if (!head) return undefined;
  const pipeline = old?.commit === head.commit ? old.pipeline : undefined;
  const entry = {
    number,
    commit: head.commit,
    branch: head.branch,
    labels,
    ...(url && { url }),
    ...(pipeline && { pipeline }),
  };
  if (!spec.maxAge) return entry;
  const commitTime = old?.commit === head.commit && old.commitTime || await readCommitTime(inputs, pull, head.commit);
  return now >= Date.parse(commitTime) + durationMs(spec.maxAge) ? "Expired" : { ...entry, commitTime };
}

async function readCommitTime(
  { client, commitTimes, now }: ListingInputs,
  pull: HostPullRequest,
  commit: string,
): Promise<string> {
  const time = commitTimes.get(commit) ?? await getCommitTime(client, commit);
  commitTimes.set(commit, time);
  return rfc3339(Math.max(time > now + MAX_SKEW_MS ? Math.min(pull.createdAt, now) : time, 0));
}
