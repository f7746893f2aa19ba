/** Schemas of `spec.pullRequests` and `status.pullRequests` of a GitRepository. @module */
import * as z from "zod";
import { atomicList, int, observedGeneration, secretRef, time } from "../schema/common_schemas.ts";
import { duration, pattern, text, url } from "../schema/rules.ts";

export const GIT_HOST_TYPES = ["GitHub", "GitLab", "Gitea"] as const;
export const MAX_PULL_REQUESTS = 200;

export const repositoryPathSchema = () =>
  text(
    255,
    pattern("^[-A-Za-z0-9_][-A-Za-z0-9_.]*(/[.]?[-A-Za-z0-9_][-A-Za-z0-9_.]*)+$", "must be a path such as team/app"),
  );

export const apiUrl = () => url("^https?://[^/?#]+(/[^?#]*)?$", "must be a URL such as https://git.example.com/api/v4");

export const pullRequestsSpec = z.object({
  type: z.enum(GIT_HOST_TYPES).describe("The Git host."),
  labels: atomicList(z.string().min(1).max(255), 20).optional().describe(
    "Lists only the pull requests that have all of these labels.",
  ),
  maxAge: duration().optional().describe("Lists a pull request only for this long after its last commit."),
  limit: int(1, MAX_PULL_REQUESTS).default(50).describe(
    "Maximum number of pull requests to list. At the limit, additional ones are skipped, and those already listed stay.",
  ),
  secretRef: secretRef.optional().describe(
    "A Secret in the same namespace with token or the keys of a GitHub App, and optionally ca.crt. Defaults to spec.secretRef.",
  ),
  apiURL: apiUrl().optional().describe("Base URL of the API. Defaults to the API of the host in spec.url."),
  repository: repositoryPathSchema().optional().describe("Path of the repository. Defaults to the path in spec.url."),
}).describe(
  "Lists the open pull requests that target the branch of this GitRepository, so that Convoy can plan them and ReleaseSets can deploy them. Pull requests from forks are skipped.",
);

const number = () => int(1).describe("Number of the pull request.");

const pullRequest = z.object({
  number: number(),
  commit: z.string().describe("Hash of the head commit."),
  branch: z.string().describe("Name of the head branch."),
  labels: atomicList(z.string()).describe("Labels of the pull request, sorted."),
  url: z.string().optional().describe("Web page of the pull request."),
  commitTime: time().optional().describe("Time from which maxAge is counted. Unset without maxAge."),
  pipeline: int(1).optional().describe(
    "ID of the head commit's GitLab pipeline whose result determines whether the merge request can be merged.",
  ),
});

const removedPullRequest = z.object({
  number: number(),
  reason: z.enum(["Closed", "Unlabeled", "Retargeted", "Expired"]).describe(
    "Why the pull request is no longer listed.",
  ),
});

export const pullRequestsStatus = z.object({
  observedGeneration: observedGeneration(),
  target: z.string().describe("The listed repository and branch, as HOST/PATH@BRANCH."),
  items: atomicList(pullRequest).describe("The open pull requests, by ascending number."),
  mergeQueue: atomicList(z.object({
    number: number(),
    commit: z.string().describe("Hash of the commit that the queue would merge."),
  })).optional().describe("The entries of GitHub's merge queue. Each gets a Plan, but no environment."),
  removed: atomicList(removedPullRequest).optional().describe(
    "Pull requests that are no longer listed but still have a Release.",
  ),
  handledSyncRequests: atomicList(z.string()).optional().describe(
    "IDs of the recent sync requests that have been handled. This list of pull requests is newer than each of them, unless the PullRequestsListed condition reports a failure.",
  ),
  skipped: int(1).optional().describe("Number of pull requests that are omitted because of the limit."),
}).describe("The last successful listing of pull requests. The PullRequestsListed condition reports failures.");

export type GitHostType = typeof GIT_HOST_TYPES[number];
export type PullRequestsSpec = z.output<typeof pullRequestsSpec>;
export type PullRequestsStatus = z.output<typeof pullRequestsStatus>;
export type PullRequest = z.output<typeof pullRequest>;
export type RemovedPullRequest = z.output<typeof removedPullRequest>;
