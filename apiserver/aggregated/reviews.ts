/** Delegates bearer tokens and authorization decisions to the host. @module */
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { failure } from "../../shared/kube/client/mod.ts";
import type { Authorizer, UserInfo } from "../generic/mod.ts";
import { type Authenticator, bearerToken, isHealthOrVersion } from "../serving/mod.ts";
import type { HostContext } from "./context.ts";

type ReviewContext = Pick<HostContext, "client" | "clock" | "logger">;

/** How long a positive review is reused, as in k8s.io/apiserver. */
const ALLOW_TTL_MS = 10_000;
/** A negative review expires sooner, so that a new RoleBinding takes effect promptly. */
const DENY_TTL_MS = 1_000;
const MAX_CACHED_REVIEWS = 20_000;

interface ReviewStatus {
  allowed?: boolean;
  reason?: string;
  authenticated?: boolean;
  user?: Partial<Omit<UserInfo, "name">> & { username?: string };
}

/** Returns a function that creates a review. Equal reviews share one request. A failure is a 503 and is not cached. */
function createReviewer(
  { client, clock, logger }: ReviewContext,
  apiVersion: string,
  kind: string,
): (spec: object) => Promise<ReviewStatus> {
  const cache = new LRUCache<string, { status: Promise<ReviewStatus>; expiresAt: number }>({ max: MAX_CACHED_REVIEWS });
  const path = `/apis/${apiVersion}/${kind.toLowerCase()}s`;
  return (spec) => {
    // Hashing keeps tokens out of the cache.
    const key = createHash("sha256").update(JSON.stringify(spec)).digest("base64");
    const cached = cache.get(key);
    if (cached && clock.monotonic() < cached.expiresAt) return cached.status;
    const status: Promise<ReviewStatus> = client.raw<{ status?: ReviewStatus }>({
      method: "POST",
      path,
      body: { apiVersion, kind, spec },
    })
      .then(({ status: result = {} }) => {
        const ttl = result.allowed || result.authenticated ? ALLOW_TTL_MS : DENY_TTL_MS;
        cache.set(key, { status, expiresAt: clock.monotonic() + ttl });
        return result;
      }).catch((error) => {
        cache.delete(key);
        logger.error("Cannot create a review in the host cluster", error, { kind });
        throw failure(
          503,
          "ServiceUnavailable",
          `Cannot create a ${kind} in the host cluster; see the log of Convoy's API server`,
        );
      });
    cache.set(key, { status, expiresAt: Infinity });
    return status;
  };
}

/** Authenticates the host's tokens on requests that bypass the aggregator. */
export function tokenReviewAuthenticator(ctx: ReviewContext): Authenticator {
  const review = createReviewer(ctx, "authentication.k8s.io/v1", "TokenReview");
  return {
    async authenticate({ headers, onRejected }) {
      const token = bearerToken(headers);
      if (token === undefined) return undefined;
      const { authenticated, user: { username, groups = [], ...rest } = {} } = await review({ token });
      if (authenticated === true && username) return { ...rest, name: username, groups };
      onRejected?.("the host cluster rejected the bearer token");
      return "invalid";
    },
  };
}

/** Authorizes with SubjectAccessReviews. Probes are always allowed, so that an outage of the host restarts no pod. */
export function delegatedAuthorizer(ctx: ReviewContext): Authorizer {
  const review = createReviewer(ctx, "authorization.k8s.io/v1", "SubjectAccessReview");
  return {
    async authorize({ name: user, ...identity }, attributes) {
      const { isResourceRequest, path, verb, group, version, resource, subresource, namespace, name } = attributes;
      if (!isResourceRequest && isHealthOrVersion(path)) return { allowed: true };
      const target = isResourceRequest
        ? { resourceAttributes: { verb, group, version, resource, subresource, namespace, name } }
        : { nonResourceAttributes: { verb, path } };
      const { allowed, reason } = await review({ user, ...identity, ...target });
      return { allowed: allowed === true, ...(reason && { reason }) };
    },
  };
}
