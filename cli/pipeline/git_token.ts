/** Identifies a Git host, and checks that a token may post plans there. No request can create anything. @module */
import * as z from "zod";
import {
  findDefaultAddress,
  getRequestedDelay,
  type GitHostClient,
  GitHostError,
  GitHubApps,
  withGitHost,
} from "../../controllers/common/git_host/mod.ts";
import { SourceFailure } from "../../controllers/common/remote/mod.ts";
import type { GitHostType, Secret } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";

export const TOKEN_VARIABLE = "CONVOY_GIT_TOKEN";

export interface GitHost {
  type: GitHostType;
  apiURL: string;
  repository: string;
}

const PERMISSIONS: Record<GitHostType, string> = {
  Gitea: "the scopes write:repository, write:issue and read:user, and a user with write access",
  GitLab: "the scope api and the role Maintainer",
  GitHub: "read access to contents and write access to commit statuses and pull requests, or the scope repo",
};
const PUBLIC_HOSTS: [RegExp, GitHostType[]][] = [
  [/(^|\.)(github|ghe)\.com$/, ["GitHub"]],
  [/(^|\.)gitlab\.com$/, ["GitLab"]],
  [/^(gitea\.com|codeberg\.org)$/, ["Gitea"]],
  [/(^|\.)(bitbucket\.org|dev\.azure\.com|visualstudio\.com)$/, []],
];
const NO_PLANS = "To continue without plans on pull requests, pass --no-plans";

/** No API for plans was found at the repository's address. */
export class UnknownHostError extends Error {}

const repositorySchema = z.object({ id: z.number() });

/** Returns the APIs that the host of an HTTP(S) URL may have. @throws Error if there is none */
function listCandidates(url: string): GitHost[] {
  const { hostname } = new URL(url);
  const types = PUBLIC_HOSTS.find(([pattern]) => pattern.test(hostname))?.[1] ?? Object.keys(PERMISSIONS);
  const hosts = (types as GitHostType[]).flatMap((type) => {
    const address = findDefaultAddress(type, url);
    return address ? [{ type, ...address }] : [];
  });
  if (hosts.length > 0) return hosts;
  throw new UnknownHostError(`Cannot post plans for ${url}: that needs GitHub, GitLab or Gitea. ${NO_PLANS}`);
}

/** Returns the host that has the repository. @throws Error with the permissions that the token needs */
export async function checkToken(url: string, secret: Secret | undefined, clock: Clock): Promise<GitHost> {
  const candidates = listCandidates(url);
  const fail = (problem: string, hosts: GitHost[]): Error => {
    const needs = hosts.map(({ type }) => `On ${type}, it needs ${PERMISSIONS[type]}.`);
    return new Error(
      [
        `Cannot use ${url}: ${problem}.`,
        `Set ${TOKEN_VARIABLE} to an access token, or name a Secret with one in --secret.`,
        ...needs,
        NO_PLANS,
      ].join("\n"),
    );
  };
  if (!secret) throw fail("there is no token", candidates);
  const apps = new GitHubApps(clock, { contents: "read", statuses: "write", pull_requests: "write" });
  const login = { secret, apps, clock, signal: new AbortController().signal };
  const rejecting: GitHost[] = [];
  let reason = "";
  for (const host of candidates) {
    const result = await withGitHost({ ...host, ...login }, (client) => probeHost(client, clock)).catch((cause) => {
      if (cause instanceof SourceFailure) throw new Error(`Cannot post plans: ${cause.message}. ${NO_PLANS}`);
      if (!(cause instanceof GitHostError)) throw cause;
      throw new Error(
        `Cannot check the token for ${url}: ${cause.message}. If the repository has another HTTPS address, pass ` +
          `--write --git URL. ${NO_PLANS}`,
      );
    });
    if (result === "Allowed") return host;
    if (result === "NotFound") continue;
    if (result.needsSignOn) {
      throw new Error(
        `Cannot use ${url}${result.reason}: authorize the token for the organization's single sign-on, in its settings on GitHub`,
      );
    }
    if (result.denied) throw fail(`the token may not ${result.denied}${result.reason}`, [host]);
    rejecting.push(host);
    reason ||= result.reason;
  }
  if (rejecting.length > 0) throw fail(`the token is invalid, or may not read the repository${reason}`, rejecting);
  throw new UnknownHostError(fail("the host's API does not find the repository with this token", candidates).message);
}

async function probeHost(
  client: GitHostClient,
  clock: Clock,
): Promise<"Allowed" | "NotFound" | { reason: string; denied?: string; needsSignOn?: boolean }> {
  const { type, root } = client;
  let reason = "";
  const send: GitHostClient["send"] = async (...request) => {
    const response = await client.send(...request);
    const { status } = response;
    reason = client.quoteReason(response);
    if (status < 400 || (status < 500 && getRequestedDelay(response, clock.now()) === 0)) return response;
    throw new GitHostError(
      `The host is unavailable or limits the rate of requests (status ${status})${reason}`,
      status,
    );
  };
  const response = await send("GET", root);
  if ([401, 403].includes(response.status)) return { reason, needsSignOn: response.headers.has("x-github-sso") };
  if (response.status !== 200 || !response.headers.get("content-type")?.includes("json")) return "NotFound";
  client.parse(response, repositorySchema);

  // A host checks the token's permissions before it rejects this body. GitHub can report a denial as 404.
  const denials = type === "GitHub" ? [401, 403, 404] : [401, 403];
  const mayPost = async (path: string, state: unknown = {}): Promise<boolean> =>
    !denials.includes((await send("POST", `${root}/${path}`, { state })).status);
  // GitLab checks the role only for a valid body. It then finds no such commit.
  const state = type === "GitLab" ? "pending" : {};
  if (!await mayPost(`statuses/${"0".repeat(40)}`, state)) return { reason, denied: "set commit statuses" };
  const comments = { GitHub: "pulls", GitLab: "merge_requests/0/notes", Gitea: "issues/0/comments" }[type];
  if (!await mayPost(comments)) return { reason, denied: "comment on pull requests" };
  if (type === "Gitea" && (await send("GET", "user")).status !== 200) return { reason, denied: "read its own user" };
  return "Allowed";
}
