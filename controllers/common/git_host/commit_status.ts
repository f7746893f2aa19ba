/** Sets the status of a commit. @module */
import * as z from "zod";
import type { HttpResponse } from "../../../shared/base/net/mod.ts";
import type { GitHostClient } from "./client.ts";

const GITHUB_STATES = { Pending: "pending", Success: "success", Failure: "failure", Superseded: "error" };
const GITLAB_STATES = { Pending: "running", Success: "success", Failure: "failed", Superseded: "canceled" };
const created = z.object({ pipeline_id: z.int().min(1).optional() }).catch({});

export interface CommitStatus {
  sha: string;
  state: keyof typeof GITHUB_STATES;
  context: string;
  description: string;
  url?: string | undefined;
  /** The result of the last call for this commit. Without it, GitLab uses the commit's newest pipeline. */
  pipeline?: number | undefined;
  /** Limits that choice to the pipelines of this branch. GitLab creates one if the commit has none there. */
  branch?: string | undefined;
}

/** Returns the ID of the GitLab pipeline that has the status. */
export async function setCommitStatus(client: GitHostClient, status: CommitStatus): Promise<number | undefined> {
  const { state, pipeline } = status;
  const isGitLab = client.type === "GitLab";
  const response = await post(client, status);
  // GitLab refuses to repeat a running status, which happens when the first response was lost.
  if (isGitLab && state === "Pending" && response.text.includes("Cannot transition status")) return pipeline;
  // The pipeline may have been deleted.
  if (pipeline && response.status === 404) return setCommitStatus(client, { ...status, pipeline: undefined });
  return client.parse(response, created).pipeline_id;
}

/**
 * Sets the status of a pull request's commit. On GitLab, returns the ID of the pipeline that decides the merge.
 * @param status its `pipeline` has a running status, which must end too
 * @param head the merge request's head pipeline at the last listing. A result also goes to the newest, which may have replaced it.
 */
export async function setMergeStatus(
  client: GitHostClient,
  status: CommitStatus,
  head?: number,
): Promise<number | undefined> {
  const { pipeline: running, state } = status;
  const first = await setCommitStatus(client, { ...status, pipeline: state === "Pending" ? head : undefined }) ??
    running;
  for (const pipeline of new Set([head, running])) {
    if (!pipeline || pipeline === first) continue;
    const response = await post(client, { ...status, pipeline, state: state === "Pending" ? "Superseded" : state });
    if (response.status !== 404) client.parse(response, created);
  }
  return head ?? first;
}

function post(
  client: GitHostClient,
  { sha, state, context, description, url, pipeline, branch }: CommitStatus,
): Promise<HttpResponse> {
  const fields = client.type === "GitLab"
    ? { state: GITLAB_STATES[state], name: context, pipeline_id: pipeline, ref: pipeline ? undefined : branch }
    : { state: GITHUB_STATES[state], context };
  return client.send("POST", `${client.root}/statuses/${sha}`, { ...fields, description, target_url: url });
}
