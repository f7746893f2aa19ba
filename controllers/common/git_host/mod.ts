/** The client for the APIs of GitHub, GitLab and Gitea. @module */
export { findDefaultAddress } from "./address.ts";
export { createResponseCache, getRequestedDelay, GitHostClient, GitHostError, type ResponseCache } from "./client.ts";
export { putComment } from "./comments.ts";
export { type CommitStatus, setCommitStatus, setMergeStatus } from "./commit_status.ts";
export {
  getCommitTime,
  getHeadPipeline,
  getPullRequest,
  type HostPullRequest,
  listMergeQueue,
  listOpenPullRequests,
  listRecentPipelines,
} from "./pull_requests.ts";
export { GitHubApps } from "./github_app.ts";
export { withGitHost } from "./sign_in.ts";
