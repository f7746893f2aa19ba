/** Polls the pull requests of GitRepositories. The role's main loop writes the results to the status. @module */
import { Buffer } from "node:buffer";
import { LRUCache } from "lru-cache";
import {
  durationMs,
  getPullRequests,
  type GitRepository,
  type GitRepositorySpec,
  PULL_REQUESTS_LISTED,
  type PullRequestRef,
  type PullRequestsStatus,
  type Secret,
  type SourceStatus,
} from "../../../../shared/api/mod.ts";
import { isCurrent } from "../../../../shared/api/state/mod.ts";
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { type HostAllowlist, HostDeniedError } from "../../../../shared/base/net/mod.ts";
import { type Condition, keyOf } from "../../../../shared/kube/client/mod.ts";
import { type Action, findCondition, setCondition } from "../../../../shared/kube/controller/mod.ts";
import type { RoleContext } from "../../../../shared/role/mod.ts";
import {
  createResponseCache,
  findDefaultAddress,
  type GitHostClient,
  GitHostError,
  GitHubApps,
  type ResponseCache,
  withGitHost,
} from "../../../common/git_host/mod.ts";
import { getAllowedHosts } from "../../../common/mod.ts";
import {
  connectionFailure,
  getHostLimit,
  nextFetchDelay,
  readSecret,
  SecretValues,
  SourceFailure,
  withHostLimit,
  withTimeLimit,
} from "../../common/mod.ts";
import { type Listing, listPullRequests } from "./listing.ts";
import { describeExpiry, readTokenExpiry, type TokenExpiry } from "./token_expiry.ts";
import { formatCount } from "../../../../shared/base/format/mod.ts";

/** A status that the API server rejects for its size would also block new commits. */
const MAX_LISTING_BYTES = 256 * 1024;
const EXPIRING = "CredentialsExpiring";

interface ListerInputs {
  get(key: string): GitRepository | undefined;
  /** Returns the pull requests of this repository that Releases name. */
  listDeployed(key: string): PullRequestRef[];
  /** Has the main loop write the status. */
  requestWrite(key: string): void;
}

/** What is known about one generation of a GitRepository. */
interface Poll {
  uid: string | undefined;
  generation: number;
  responses: ResponseCache;
  failures: number;
  listing?: PullRequestsStatus;
  condition?: ListingCondition;
  /** Unset until the host has accepted a token. */
  token?: TokenExpiry | undefined;
  expiring?: ListingCondition | undefined;
  commitTimes: LRUCache<string, number>;
}

type ListingCondition = Pick<Condition, "status" | "reason" | "message">;

export class PullRequestLister {
  readonly #polls = new Map<string, Poll>();
  readonly #githubApps: GitHubApps;

  constructor(private readonly ctx: RoleContext, private readonly inputs: ListerInputs) {
    this.#githubApps = new GitHubApps(ctx.clock, { contents: "read", pull_requests: "read" });
  }

  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const { clock, events } = this.ctx;
    const repository = this.inputs.get(key);
    if (!repository || !isListed(repository) || repository.spec.suspend || repository.metadata.deletionTimestamp) {
      this.#polls.delete(key);
      return { await: "change" };
    }
    const { spec, metadata: { uid, generation = 0 } } = repository;
    const poll: Poll = this.#findPoll(repository) ??
      { uid, generation, responses: createResponseCache(), failures: 0, commitTimes: new LRUCache({ max: 5000 }) };
    this.#polls.set(key, poll);
    const getRateLimitWait = (): number => poll.responses.notBefore - clock.monotonic();
    if (getRateLimitWait() > 0) return { after: getRateLimitWait() };

    const before = { ...poll };
    const list = (limited: AbortSignal): Promise<ListingCondition> =>
      withHostLimit(this.ctx.options.namespaceLimits, key, () => this.#list(repository, poll, limited));
    poll.condition = await withTimeLimit(durationMs(spec.timeout), clock, signal, list).catch(
      (error): ListingCondition => {
        if (error instanceof GitHostError) return describeHostError("Cannot list pull requests", error);
        if (!(error instanceof SourceFailure)) throw error;
        if (error.retryAfterMs) poll.responses.notBefore = clock.monotonic() + error.retryAfterMs;
        return { status: "False", reason: error.reason, message: error.message };
      },
    );
    const { status, message } = poll.condition;
    poll.failures = status === "False" ? poll.failures + 1 : 0;
    if (status === "False" && message !== before.condition?.message) {
      events.event(repository, "Warning", "FetchFailed", message);
    }
    poll.expiring = describeExpiry(poll.token, clock.now());
    if (poll.expiring && poll.expiring.message !== findCondition(repository.status?.conditions, EXPIRING)?.message) {
      events.event(repository, "Warning", poll.expiring.reason, poll.expiring.message);
    }
    const listResults = ({ listing, condition, expiring }: Poll): unknown[] => [listing, condition, expiring];
    if (!equalJson(listResults(poll), listResults(before))) this.inputs.requestWrite(key);
    return { after: Math.max(nextFetchDelay(durationMs(spec.interval), poll.failures), getRateLimitWait()) };
  }

  /** Returns `status` with the newest listing and its condition. Without a result, the stored ones stay. */
  amendStatus(repository: GitRepository, { pullRequests: _, ...status }: SourceStatus): SourceStatus {
    if (!isListed(repository)) {
      const conditions = status.conditions?.filter(({ type }) => type !== PULL_REQUESTS_LISTED && type !== EXPIRING);
      return { ...status, ...(conditions && { conditions }) };
    }
    const poll = this.#findPoll(repository);
    const pullRequests = poll?.listing ?? repository.status?.pullRequests;
    if (poll?.token && !poll.expiring) status.conditions = status.conditions?.filter(({ type }) => type !== EXPIRING);
    for (const [type, result] of [[PULL_REQUESTS_LISTED, poll?.condition], [EXPIRING, poll?.expiring]] as const) {
      if (!result) continue;
      const condition = { type, ...result, observedGeneration: poll!.generation };
      status.conditions = setCondition(status.conditions, condition, this.ctx.clock.now());
    }
    if (!pullRequests) return status;
    // A sync request does not wait for the end of a failure.
    const handledSyncRequests = poll?.condition?.status === "False" ? status.handledSyncRequests : undefined;
    return { ...status, pullRequests: { ...pullRequests, ...(handledSyncRequests && { handledSyncRequests }) } };
  }

  #findPoll(repository: GitRepository): Poll | undefined {
    const poll = this.#polls.get(keyOf(repository));
    const { uid, generation } = repository.metadata;
    return poll?.uid === uid && poll?.generation === generation ? poll : undefined;
  }

  /** Updates `poll.listing`. @throws SourceFailure or GitHostError */
  async #list(repository: GitRepository, poll: Poll, signal: AbortSignal): Promise<ListingCondition> {
    const address = resolveApiAddress(repository.spec, getAllowedHosts(this.ctx.options));
    const ref = findFollowedRef(repository);
    if (ref === undefined) return { status: "Unknown", reason: "Pending", message: "Waiting for the first fetch" };
    const branch = /^refs\/heads\/(.+)$/.exec(ref)?.[1];
    if (!branch) throw new SourceFailure("InvalidReference", "spec.pullRequests needs a branch: set spec.ref.branch");
    const target = `${new URL(address.apiURL).host}/${address.repository}@${branch}`;
    const last = poll.listing ?? repository.status?.pullRequests;
    const previous = last?.target === target ? last : undefined;
    const deployed = this.inputs.listDeployed(keyOf(repository)).filter((ref) => ref.target === target);
    const result = await this.#withClient(
      repository,
      { ...address, cache: poll.responses, signal },
      async (client, secret) => {
        const listing = await listPullRequests({
          client,
          spec: repository.spec.pullRequests!,
          branch,
          previous: previous?.items ?? [],
          previousQueue: previous?.mergeQueue,
          removed: isCurrent(previous, repository) ? previous?.removed ?? [] : [],
          deployed: new Set(deployed.map(({ number }) => number)),
          commitTimes: poll.commitTimes,
          now: this.ctx.clock.now(),
        });
        poll.token = await readTokenExpiry(client, secret, poll.token);
        return listing;
      },
    );
    const { unread: _unread, mergeError: _mergeError, ...listing } = result;
    if (Buffer.byteLength(JSON.stringify(listing)) > MAX_LISTING_BYTES) {
      const size = `${MAX_LISTING_BYTES / 1024} KiB`;
      throw new SourceFailure(
        "TooLarge",
        `The list of pull requests exceeds ${size}: narrow it with spec.pullRequests.labels`,
      );
    }
    const { handledSyncRequests } = repository.status ?? {};
    poll.listing = {
      observedGeneration: poll.generation,
      target,
      ...listing,
      ...(handledSyncRequests && { handledSyncRequests }),
    };
    return describeListing(result, branch);
  }

  async #withClient<T>(
    { spec, metadata: { namespace = "" } }: GitRepository,
    options: { apiURL: string; repository: string; cache: ResponseCache; signal: AbortSignal },
    use: (client: GitHostClient, secret: Secret | undefined) => Promise<T>,
  ): Promise<T> {
    const { client, clock } = this.ctx;
    const { type, secretRef = spec.secretRef } = spec.pullRequests!;
    const isShared = secretRef === spec.secretRef;
    const field = isShared ? "spec.secretRef" : "spec.pullRequests.secretRef";
    const secret = secretRef && await readSecret(client, { namespace, ...secretRef }, field, options.signal);
    const hasToken = Boolean(new SecretValues(secret).get("token", "bearerToken"));
    if (isShared && !/^(https?|file):/.test(spec.url) && !hasToken) {
      throw new SourceFailure(
        "SecretMissing",
        'An SSH key cannot list pull requests: set spec.pullRequests.secretRef to a Secret with the key "token"',
      );
    }
    const login = { secret, apps: this.#githubApps, allowsAnonymous: isShared };
    const host = { ...options, ...login, hosts: getHostLimit(), type, clock };
    return await withGitHost(host, (client) => use(client, secret)).catch((error) => {
      throw error instanceof HostDeniedError ? connectionFailure(error, new URL(options.apiURL).host) : error;
    });
  }
}

/** A repository at a fixed commit, such as a ReleaseSet's snapshot, has no pull requests. */
function isListed({ spec }: GitRepository): boolean {
  return spec.pullRequests !== undefined && spec.ref?.commit === undefined;
}

/** Returns the full name of the followed ref, or undefined until a fetch for the current spec has resolved it. */
export function findFollowedRef(repository: GitRepository): string | undefined {
  const { spec, status } = repository;
  if (spec.ref?.branch) return `refs/heads/${spec.ref.branch}`;
  const ready = findCondition(status?.conditions, "Ready");
  const isResolved = ready?.status === "True" && isCurrent(ready, repository) || getPullRequests(repository);
  return isResolved ? status?.observedRef ?? "HEAD" : undefined;
}

/** Describes the result of a listing for the PullRequestsListed condition. */
function describeListing({ items, skipped, unread, mergeError }: Listing, branch: string): ListingCondition {
  if (unread) {
    const subject = `Cannot read pull request ${unread.number}`;
    if (unread.error.status !== 404) return describeHostError(subject, unread.error);
    const message = `${subject}: it was not found. If it was deleted, delete its Releases`;
    return { status: "True", reason: "PullRequestMissing", message };
  }
  if (mergeError) return describeHostError("Cannot read the merge queue or the pipelines", mergeError);
  const message = `Listed ${formatCount(items.length, "pull request")} into ${branch}`;
  if (!skipped) return { status: "True", reason: "Succeeded", message };
  const fix = "increase spec.pullRequests.limit, or set its labels or maxAge";
  return { status: "True", reason: "LimitReached", message: `${message}, and skipped ${skipped}: ${fix}` };
}

function describeHostError(subject: string, error: GitHostError): ListingCondition {
  const [reason, fix] = classify(error);
  return { status: "False", reason, message: `${subject}. ${error.message}: ${fix}` };
}

function classify({ status, retryAfterMs }: GitHostError): [reason: string, fix: string] {
  const address = "check type, apiURL and repository in spec.pullRequests";
  if (retryAfterMs > 0 && status < 500) {
    return ["RateLimited", "if this recurs, use a webhook and increase spec.interval"];
  }
  if (status === 401 || status === 403) {
    return ["AuthFailed", "check that the Secret has a token that may read pull requests"];
  }
  if (status === 404) return ["NotFound", `${address}, and the token's access`];
  if (status >= 300 && status < 400) return ["FetchFailed", `redirects are not followed, so ${address}`];
  return ["FetchFailed", `if this persists, ${address}`];
}

/** The API must belong to the host of `spec.url`, or be an allowed host. @throws SourceFailure */
function resolveApiAddress(
  spec: GitRepositorySpec,
  hosts: HostAllowlist,
): { apiURL: string; repository: string } {
  const defaults = findDefaultAddress(spec.pullRequests!.type, spec.url);
  const { apiURL = defaults?.apiURL, repository = defaults?.repository } = spec.pullRequests!;
  const url = URL.parse(apiURL ?? "");
  if (!url || !repository) {
    throw new SourceFailure(
      "InvalidURL",
      "Cannot determine the address of the API that lists pull requests: set spec.pullRequests.apiURL and spec.pullRequests.repository",
    );
  }
  if (url.origin !== URL.parse(defaults?.apiURL ?? "")?.origin && !hosts.allows(url)) {
    throw new SourceFailure(
      "HostNotAllowed",
      "spec.pullRequests.apiURL has another host, port or scheme than spec.url: correct it, or ask the operator to add it to --notification-hosts",
    );
  }
  return { apiURL: url.href, repository };
}
