/** Determines the URL, the branch and the credentials with which Convoy reads a checkout's repository. @module */
import { Buffer } from "node:buffer";
import { type GitRepository, parseCommit, type Secret, SECRETS } from "../../shared/api/mod.ts";
import { ignoreNotFound } from "../../shared/kube/client/mod.ts";
import { type Change, planWrite } from "../cluster/changes.ts";
import type { ApiConnection } from "../common/connect.ts";
import { UsageError } from "../common/output.ts";
import { buildSource } from "../create/objects.ts";
import type { Checkout } from "../plan/checkout.ts";
import { resolveSshAlias } from "../plan/ssh_alias.ts";
import { checkToken, type GitHost, TOKEN_VARIABLE } from "./git_token.ts";
import { tryRepository } from "./hub_checks.ts";
import { readUsername, toTokenUrl } from "./workspace.ts";

/** Marks a Secret whose token `convoy bootstrap` may replace. */
const BOOTSTRAP_LABEL = "convoy.kumodo.io/bootstrap";

export interface RepositoryFlags {
  git?: string;
  branch?: string;
  secret?: string;
  plans: boolean;
  dryRun?: boolean;
}

export interface RepositoryRequest {
  checkout: Checkout;
  /** The URL of `--git` or of the remote. It can contain credentials. */
  remote: string;
  defaultSecret: string;
  /** The settings of an earlier run, which are the defaults. */
  known: GitRepository["spec"] | undefined;
  /** The URL of the source on the hub, if it has been fetched. */
  fetchedUrl: string | undefined;
  flags: RepositoryFlags;
  report(text: string): void;
}

export interface Repository {
  url: string;
  branch: string;
  /** Unset if the branch has not been pushed. */
  commit: string | undefined;
  secretName: string | undefined;
  /** Stores a new token. */
  secretChange: Change | undefined;
  /** Unset without plans. */
  host: GitHost | undefined;
}

export interface Access {
  url: string;
  host: GitHost | undefined;
  /** Unset in a dry run. */
  fetched: GitRepository["status"];
}

/** Checks the token, and lets the hub fetch a branch, or else the default one. Leaves no change behind. @throws Error */
export async function checkAccess(
  api: ApiConnection,
  request: RepositoryRequest,
  secret: Secret | undefined,
  branch: string | undefined,
): Promise<Access> {
  const { flags, report } = request;
  let url = await selectUrl(request, secret);
  const { spec } = buildSource({ git: url, ...branch !== undefined && { branch }, values: [] }, undefined)!.object;
  if (secret && url.startsWith("http:")) report(`warning: the credentials are sent to ${url} without encryption`);
  const host = flags.plans ? await checkToken(toTokenUrl(url), secret, api.clock) : undefined;
  // GitLab redirects git from the address in the browser to this one, and the hub sends no credentials after a redirect.
  const suffixed = /^https?:/.test(url) && url !== request.fetchedUrl ? url.replace(/(\.git)?\/*$/, ".git") : url;
  if (host?.type === "GitLab") url = suffixed;
  const check = (): ReturnType<typeof tryRepository> => tryRepository(api, { ...spec, url }, secret, host);
  const fetched = flags.dryRun ? undefined : await check().catch((error) => {
    if (host || url === suffixed) throw error;
    url = suffixed;
    return check().catch(() => Promise.reject(error));
  });
  return { url, host, fetched };
}

/** Leaves no change behind. @throws Error if the credentials are insufficient */
export async function checkRepository(api: ApiConnection, request: RepositoryRequest): Promise<Repository> {
  const { checkout, known, flags } = request;
  const { secret, secretChange } = await selectSecret(api, request);
  if (known?.ref && !known.ref.branch && Object.keys(known.ref).length > 0) {
    throw new Error(
      "Cannot write the files: the root Release's GitRepository follows no branch. Pass --git without --write",
    );
  }
  const named = flags.branch ?? known?.ref?.branch;
  const { url, host, fetched } = await checkAccess(api, request, secret, named);
  const current = await checkout.read("branch", "--show-current");
  const head = fetched ? fetched.observedRef : await readRemoteHead(checkout);
  const branch = named ?? head?.match(/^refs\/(?:heads|remotes\/origin)\/(.+)/)?.[1] ?? current;
  if (!branch) throw new UsageError("Cannot determine the branch to follow: check one out, or pass --branch NAME");
  if (fetched && !fetched.artifact && branch !== current) {
    throw new Error(`Cannot follow the branch "${branch}": push it, check it out, or correct --branch`);
  }
  const commit = parseCommit(fetched?.artifact?.revision);
  return { url, branch, commit, secretName: secret?.metadata.name, secretChange, host };
}

/** The hub lacks the user's SSH configuration, and the name of an alias can belong to another server. */
async function selectUrl(
  { checkout, remote, known, fetchedUrl, flags }: RepositoryRequest,
  secret: Secret | undefined,
): Promise<string> {
  const chosen = flags.git ?? known?.url;
  const given = chosen ?? remote;
  const usesSsh = secret?.data?.["identity"] !== undefined && !/^https?:/.test(given);
  const sendsToken = secret !== undefined && (flags.plans || !usesSsh);
  // The hub may reach the host by another route than the user does.
  if (usesSsh && (given === fetchedUrl || (chosen && !sendsToken))) return given;
  const address = await resolveSshAlias(checkout, given).catch((error) => sendsToken ? Promise.reject(error) : given);
  return usesSsh ? address : toTokenUrl(address);
}

export function readRemoteHead(checkout: Checkout): Promise<string | undefined> {
  return checkout.read("symbolic-ref", "refs/remotes/origin/HEAD").catch(() => undefined);
}

/** The login in a remote's URL is the user's own, so it is never copied. */
export async function selectSecret(
  { client, namespace }: ApiConnection,
  { remote, defaultSecret, known, flags, report }: RepositoryRequest,
): Promise<{ secret: Secret | undefined; secretChange?: Change }> {
  if (flags.secret === "") throw new UsageError("Cannot use an empty --secret: pass a value, or omit the flag");
  const named = flags.secret ?? known?.secretRef?.name;
  const name = named ?? defaultSecret;
  const live = await ignoreNotFound(client.get<Secret>(SECRETS, { namespace, name }));
  const token = Deno.env.get(TOKEN_VARIABLE)?.trim();
  if (live && !live.metadata.labels?.[BOOTSTRAP_LABEL]) {
    if (!named) {
      throw new Error(
        `Secret "${name}" was not created by this command: pass --secret ${name} to use it, or --secret with a new name`,
      );
    }
    if (token) report(`warning: ${TOKEN_VARIABLE} is not used, because this command did not create Secret "${name}"`);
    return { secret: live };
  }
  if (!token) {
    // A Secret that no source names may be left over from another repository.
    if (!named) return { secret: undefined };
    if (live) return { secret: live };
    throw new Error(`Secret "${name}" does not exist in namespace "${namespace}": set ${TOKEN_VARIABLE} to create it`);
  }
  if (!/^[!-~]+$/.test(token)) throw new UsageError(`${TOKEN_VARIABLE} must be one line of ASCII without spaces`);
  const encode = (text: string): string => Buffer.from(text).toString("base64");
  const data = { username: encode(readUsername(remote) ?? "x-access-token"), ...live?.data, password: encode(token) };
  const desired = { metadata: { namespace, name, labels: { [BOOTSTRAP_LABEL]: "true" } }, data };
  const secretChange = planWrite(client, SECRETS, desired, live);
  return { secret: { apiVersion: "v1", kind: "Secret", ...desired }, secretChange };
}
