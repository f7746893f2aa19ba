/** Reads pull requests. A missing field is an error, so that it cannot read as closed or unlabeled. @module */
import * as z from "zod";
import type { GitHostClient } from "./client.ts";

export interface HostPullRequest {
  number: number;
  isOpen: boolean;
  /** The branch that it is merged into. */
  base: string;
  /** Unset unless the head is a branch of the repository itself, which only users with write access can push. */
  head: { branch: string; commit: string } | undefined;
  labels: string[];
  url: string | undefined;
  createdAt: number;
}

const number = z.int().min(1);
const name = z.string().max(1024).transform((text) => text.toWellFormed());
/** Empty or null while the host prepares the pull request, and if its branch is missing. */
const commit = z.string().regex(/^([0-9a-f]{40}|[0-9a-f]{64})?$/).nullable();
const time = z.string().transform(Date.parse).pipe(z.number());
const webUrl = z.string().max(1024).regex(/^https?:\/\/[!-~]+$/).optional().catch(undefined);
const repository = z.object({ id: z.number() });

const gitHubPull = z.object({
  number,
  state: z.enum(["open", "closed"]),
  html_url: webUrl,
  created_at: time,
  labels: z.array(z.object({ name })),
  base: z.object({ ref: z.string().min(1), repo: repository }),
  head: z.object({ ref: name, sha: commit, repo: repository.nullable() }),
}).transform(({ base, head, ...pull }): HostPullRequest => {
  // With Gitea's AGit flow, any reader can open a pull request without a fork. Its head is not a branch.
  const isOwn = head.repo?.id === base.repo.id && !head.ref.startsWith("refs/pull/");
  return {
    number: pull.number,
    isOpen: pull.state === "open",
    base: base.ref,
    head: isOwn && head.sha ? { branch: head.ref, commit: head.sha } : undefined,
    labels: pull.labels.map((label) => label.name).sort(),
    url: pull.html_url,
    createdAt: pull.created_at,
  };
});

const gitLabPull = z.object({
  iid: number,
  state: z.enum(["opened", "locked", "closed", "merged"]),
  web_url: webUrl,
  created_at: time,
  labels: z.array(name),
  sha: commit,
  source_branch: name,
  target_branch: z.string().min(1),
  source_project_id: z.number().nullable(),
  target_project_id: z.number(),
}).transform((pull): HostPullRequest => ({
  number: pull.iid,
  // A merge request is locked during a merge, which can still fail.
  isOpen: pull.state === "opened" || pull.state === "locked",
  base: pull.target_branch,
  head: pull.source_project_id === pull.target_project_id && pull.sha
    ? { branch: pull.source_branch, commit: pull.sha }
    : undefined,
  labels: pull.labels.sort(),
  url: pull.web_url,
  createdAt: pull.created_at,
}));

const gitHubCommit = z.object({ committer: z.object({ date: time }) }).transform(({ committer }) => committer.date);
const giteaCommit = z.object({ commit: gitHubCommit }).transform(({ commit }) => commit);
const gitLabCommit = z.object({ committed_date: time }).transform((commit) => commit.committed_date);

const DIALECTS = {
  GitHub: { path: "pulls", schema: gitHubPull, state: "open", baseFilter: "base" },
  Gitea: { path: "pulls", schema: gitHubPull, state: "open", baseFilter: "base_branch" },
  GitLab: { path: "merge_requests", schema: gitLabPull, state: "opened", baseFilter: "target_branch" },
};

/** Older Gitea versions ignore `base`, so the caller must check it. */
export function listOpenPullRequests(client: GitHostClient, base: string): Promise<HostPullRequest[]> {
  const { path, schema, state, baseFilter } = DIALECTS[client.type];
  return client.list(`${client.root}/${path}`, { state, [baseFilter]: base }, schema);
}

export function getPullRequest(client: GitHostClient, number: number): Promise<HostPullRequest> {
  const { path, schema } = DIALECTS[client.type];
  return client.request("GET", `${client.root}/${path}/${number}`, schema.refine((pull) => pull.number === number));
}

/** Returns the committer date, in ms since the epoch. */
export function getCommitTime(client: GitHostClient, sha: string): Promise<number> {
  const { type, root } = client;
  if (type === "GitHub") return client.request("GET", `${root}/git/commits/${sha}`, gitHubCommit);
  if (type === "GitLab") return client.request("GET", `${root}/repository/commits/${sha}?stats=false`, gitLabCommit);
  return client.request("GET", `${root}/git/commits/${sha}?stat=false&files=false&verification=false`, giteaCommit);
}

/** Lists the commits on which GitHub's merge queue for a branch awaits the required statuses. */
export async function listMergeQueue(
  client: GitHostClient,
  base: string,
): Promise<{ number: number; commit: string }[]> {
  const prefix = `heads/gh-readonly-queue/${base}/pr-`;
  const path = `${client.root}/git/matching-refs/${prefix.split("/").map(encodeURIComponent).join("/")}`;
  const refs = await client.list(path, {}, z.object({ ref: name, object: z.object({ sha: commit }) }));
  return refs.flatMap(({ ref, object: { sha } }) => {
    const match = /^([1-9]\d{0,8})-[^/]+$/.exec(ref.slice(`refs/${prefix}`.length));
    return match && sha ? [{ number: Number(match[1]), commit: sha }] : [];
  });
}

/** Lists the latest pipelines of a GitLab project, newest first. */
export function listRecentPipelines(client: GitHostClient): Promise<{ id: number; sha: string | null }[]> {
  return client.listFirstPage(`${client.root}/pipelines`, z.object({ id: number, sha: commit }));
}

/** Returns the pipeline that decides a GitLab merge. A merge request pipeline takes precedence over any branch pipeline. */
export async function getHeadPipeline(
  client: GitHostClient,
  request: number,
): Promise<{ id: number; sha: string | null } | undefined> {
  const schema = z.object({ head_pipeline: z.object({ id: number, sha: commit }).nullish() });
  return (await client.request("GET", `${client.root}/merge_requests/${request}`, schema)).head_pipeline ?? undefined;
}
