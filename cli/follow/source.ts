/** Plans the GitRepository, the token and the Notification that the roots of one repository share. @module */
import { createHash } from "node:crypto";
import {
  GIT_REPOSITORIES,
  type GitRepository,
  type Notification,
  NOTIFICATIONS,
  type Secret,
  SECRETS,
} from "../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Change, planWrite } from "../cluster/changes.ts";
import type { ApiConnection } from "../common/connect.ts";
import { FOLLOWED_LABEL, isFollowedSource } from "../common/followed_source.ts";
import { listAll } from "../common/list_all.ts";
import { type NewObject, toObject } from "../create/objects.ts";
import { TOKEN_VARIABLE, UnknownHostError } from "../pipeline/git_token.ts";
import { LoginError } from "../pipeline/hub_checks.ts";
import {
  type Access,
  checkAccess,
  readRemoteHead,
  type RepositoryFlags,
  type RepositoryRequest,
  selectSecret,
} from "../pipeline/repository.ts";
import { Checkout } from "../plan/checkout.ts";
import { listRemoteUrls } from "../plan/remotes.ts";
import { COPIED_FROM, planCopy } from "./secrets.ts";
import { normalizeUrl } from "./entry.ts";
import type { EntryPoints } from "./settings.ts";

export interface SourceRequest {
  /** Unset with `--git`. */
  checkout: Checkout | undefined;
  /** It can contain credentials. */
  remote: string;
  entries: EntryPoints;
  /** Set if Secrets may be copied from the cluster. */
  target: KubeClient | undefined;
  hasSubmodules: boolean;
  /** The branch of an earlier run, which stays unless an entry point or a flag names another. */
  earlierBranch: string | undefined;
  flags: RepositoryFlags;
  report(text: string): void;
}

export interface SourcePlan {
  name: string;
  url: string;
  /** Unset if a dry run does not know the name of the default branch. */
  branch: string | undefined;
  isDefault: boolean;
  /** Where plans are posted, or why they are not. */
  plans: string;
  changes: Change[];
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 6);
}

/** Returns the repository's own name, and one that also depends on its address and on `qualifier`. */
export function deriveSourceNames(url: string, qualifier: string = ""): [string, string] {
  const address = normalizeUrl(url);
  const title = address.split("/").at(-1)!.slice(0, 40).toLowerCase().match(/[a-z0-9]+/g)?.join("-") ?? "repository";
  return [title, `${title}-${digest(`${address}#${qualifier}`)}`];
}

export function buildSharedSource(
  { namespace, name }: { namespace: string; name: string },
  settings: { url: string; branch: string | undefined; secret: string | undefined; hasSubmodules: boolean },
): NewObject {
  const { url, branch, secret, hasSubmodules } = settings;
  const object = toObject("GitRepository", name, namespace, {
    url,
    ...branch && { ref: { branch } },
    ...secret && { secretRef: { name: secret } },
    ...hasSubmodules && { recurseSubmodules: true },
  });
  return { ...object, metadata: { ...object.metadata, labels: { [FOLLOWED_LABEL]: "true" } } };
}

/** Leaves no change behind. @throws Error if the hub cannot fetch the repository, or the token lacks a permission */
export async function planSource(api: ApiConnection, request: SourceRequest): Promise<SourcePlan> {
  const { client, namespace } = api;
  const { remote } = request;
  const all = await Array.fromAsync(listAll<GitRepository>(client, GIT_REPOSITORIES, { namespace }));
  const aliases = request.checkout ? await listRemoteUrls(request.checkout, remote) : [remote];
  const addresses = [...aliases, request.entries.findLogin()?.url ?? remote].map(normalizeUrl);
  const same = all.filter(({ spec }) => addresses.includes(normalizeUrl(spec.url)));
  const login = await selectLogin(api, request, same.find(isFollowedSource));
  const { access, branch, isDefault } = await selectBranch(api, request, login);
  const { url, host } = access;

  const onBranch = same.filter(({ spec: { ref = {} } }) =>
    Object.keys(ref).length > 0 ? branch && ref.branch === branch : isDefault
  );
  const live = onBranch.find(isFollowedSource);
  const [plain, unique] = deriveSourceNames(url, branch);
  const notifications = host ? (await client.list<Notification>(NOTIFICATIONS, { namespace })).items : [];
  const isTaken = [...all, ...notifications].some(({ metadata }) => metadata.name === plain);
  const name = live?.metadata.name ?? (isTaken ? unique : plain);
  const secret = login.secret?.metadata.name;
  // If a user has turned submodules off on the existing GitRepository, they stay off.
  const hasSubmodules = request.hasSubmodules && live?.spec.recurseSubmodules !== false;
  const source = buildSharedSource({ namespace, name }, { url, branch, secret, hasSubmodules });
  // A plan covers all GitRepositories of a branch, so a second Notification would only repeat the comment.
  const poster = notifications.find(({ spec: { commitStatus } }) =>
    commitStatus?.plans && onBranch.some(({ metadata }) => metadata.name === commitStatus.source.name)
  );
  const changes = login.change ? [login.change] : [];
  const postsPlans = host && (!poster || poster.spec.commitStatus!.source.name === name);
  if (postsPlans) source.spec["pullRequests"] = { type: host.type };
  changes.push(planWrite(client, GIT_REPOSITORIES, { ...source }, live));
  if (postsPlans) {
    const { type, ...address } = host;
    // One commit can be on several followed branches.
    const context = poster?.spec.commitStatus?.context ?? (isDefault ? "convoy" : `convoy/${name}`);
    const commitStatus = { source: { name }, ...address, context, plans: {} };
    const metadata = { namespace, name: poster?.metadata.name ?? name };
    changes.push(
      planWrite(client, NOTIFICATIONS, { metadata, spec: { type, secretRef: { name: secret }, commitStatus } }, poster),
    );
  }
  const plans = host
    ? `with plans on ${host.type}`
    : `without plans on pull requests${access.lack ? `: ${access.lack}` : ""}`;
  return { name, url, branch, isDefault, plans, changes };
}

interface Login {
  request: RepositoryRequest;
  secret: Secret | undefined;
  change: Change | undefined;
}

/** Prefers a token, then the Secret of an earlier run, and then the tool's own. */
async function selectLogin(
  api: ApiConnection,
  source: SourceRequest,
  shared: GitRepository | undefined,
): Promise<Login> {
  const { remote, flags, report, entries, target } = source;
  const [, prefix] = deriveSourceNames(remote);
  const earlier = shared?.spec.secretRef &&
    await ignoreNotFound(api.client.get<Secret>(SECRETS, { namespace: api.namespace, ...shared.spec.secretRef }));
  const copy = earlier?.metadata.annotations?.[COPIED_FROM] ? earlier : undefined;
  const request: RepositoryRequest = {
    checkout: source.checkout ?? new Checkout(".", new AbortController().signal),
    remote,
    defaultSecret: `${prefix}-git`,
    known: copy ? undefined : shared?.spec,
    fetchedUrl: shared?.status?.artifact && shared.spec.url,
    flags,
    report,
  };
  const { secret, secretChange } = await selectSecret(api, request);
  if (secret) return { request, secret, change: secretChange };
  const own = entries.findLogin();
  if (own && target) {
    const { secret, change } = await planCopy(api, target, copy?.metadata.name ?? `${prefix}-login`, own.origin);
    return { request: { ...request, flags: { ...flags, git: own.url } }, secret, change };
  }
  return {
    request: copy ? { ...request, flags: { ...flags, git: shared!.spec.url } } : request,
    secret: copy,
    change: undefined,
  };
}

/** Continues without plans if there is no token or no known API. `lack` then says so. */
async function tryAccess(
  api: ApiConnection,
  { request, secret }: Login,
  branch: string | undefined,
  wantsPlans: boolean,
): Promise<Access & { lack?: string }> {
  const check = (plans: boolean): Promise<Access> =>
    checkAccess(api, { ...request, flags: { ...request.flags, plans } }, secret, branch);
  if (!wantsPlans) return await check(false);
  // The tool's own credentials were given to it for reading.
  const hasToken = secret && !secret.metadata.annotations?.[COPIED_FROM] && !secret.data?.["identity"];
  if (!hasToken) {
    return { ...await check(false), lack: `set ${TOKEN_VARIABLE} to an access token, and repeat this command` };
  }
  return await check(true).catch(async (error) => {
    if (!(error instanceof UnknownHostError)) throw error;
    return {
      ...await check(false),
      lack: "the host is not GitHub, GitLab or Gitea, or the token cannot see the repository",
    };
  });
}

async function selectBranch(
  api: ApiConnection,
  { checkout, entries, earlierBranch, flags, report }: SourceRequest,
  login: Login,
): Promise<{ access: Access & { lack?: string }; branch: string | undefined; isDefault: boolean }> {
  const access = await tryAccess(api, login, undefined, flags.plans).catch((error) => {
    const origin = error instanceof LoginError && !login.secret && entries.findLogin()?.origin;
    if (!origin) throw error;
    throw new Error(
      `${error.message}. To use the cluster's Secret ${origin.namespace}/${origin.name}, pass --copy-secrets`,
    );
  });
  const ref = access.fetched ? access.fetched.observedRef : checkout && await readRemoteHead(checkout);
  const head = ref?.match(/^refs\/(?:heads|remotes\/origin)\/(.+)/)?.[1];
  const current = await checkout?.read("branch", "--show-current");
  const branches = entries.listBranches(flags.branch, current);
  if (branches.length === 0 && earlierBranch) branches.push(earlierBranch);
  const quiet = { ...login, request: { ...login.request, flags: { ...flags, git: access.url }, report() {} } };
  for (const branch of branches) {
    if (branch === "HEAD" || branch === head) break;
    const { fetched } = await tryAccess(api, quiet, branch, false);
    if (!fetched || fetched.artifact) return { access, branch, isDefault: false };
    if (flags.branch) throw new Error(`Cannot follow the branch "${branch}": push it, or correct --branch`);
    report(`note: "${branch}" is not a branch of the repository, so Convoy cannot follow it`);
  }
  if (access.fetched && !access.fetched.artifact) {
    throw new Error(`Cannot follow ${access.url}: it has no default branch. Push one, or pass --branch NAME`);
  }
  return { access, branch: head, isDefault: true };
}
