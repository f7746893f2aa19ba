/** Keeps a request that impersonates a user within the permissions of the kubeconfig's own `as`. @module */
import { LRUCache } from "lru-cache";
import { isObject } from "../../../base/json/mod.ts";
import { cacheClock, type Clock } from "../../../base/runtime/mod.ts";
import { type Transport, type TransportResponse, UnexpectedResponseError } from "../contract.ts";
import { isStatus, readJsonResponse } from "../http/response.ts";
import { failure } from "../status.ts";

/** How long a review is reused. These are the times of k8s.io/apiserver's delegated authorization. */
const ALLOW_TTL_MS = 10_000;
const DENY_TTL_MS = 1_000;

/**
 * Kubernetes cannot chain impersonations: a request's own identity replaces `as`. The returned transport sends such a
 * request only if the cluster confirms that `as` may impersonate that identity, and otherwise responds with 403.
 */
export function limitImpersonation(transport: Transport, as: string, clock: Clock): Transport {
  const reviews = new LRUCache<string, boolean>({ max: 1000, perf: cacheClock(clock), ttlResolution: 0 });
  return {
    ...transport,
    async request(request) {
      const user = request.headers?.["impersonate-user"];
      if (typeof user !== "string") return await transport.request(request);
      let allowed = reviews.get(user);
      if (allowed === undefined) {
        const [, namespace, name] = /^system:serviceaccount:([^:]+):([^:]+)$/.exec(user) ?? [];
        const subject = name ? { resource: "serviceaccounts", namespace, name } : { resource: "users", name: user };
        const response = await transport.request({
          method: "POST",
          path: "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
          headers: { "content-type": "application/json", accept: "application/json" },
          body: JSON.stringify({
            apiVersion: "authorization.k8s.io/v1",
            kind: "SelfSubjectAccessReview",
            spec: { resourceAttributes: { verb: "impersonate", ...subject } },
          }),
          ...(request.signal && { signal: request.signal }),
        });
        // The caller handles an outage, throttling and rejected credentials.
        if (response.status >= 500 || [401, 429].includes(response.status)) return response;
        allowed = await readDecision(response);
        reviews.set(user, allowed, { ttl: allowed ? ALLOW_TTL_MS : DENY_TTL_MS });
      }
      return allowed ? await transport.request(request) : forbidden(as, user);
    },
  };
}

/** A Status that forbids the review counts as a denial. @throws TransportError if the API server did not decide */
async function readDecision(response: TransportResponse): Promise<boolean> {
  const operation = "review the permission to impersonate";
  const body = await readJsonResponse(response, operation);
  if (isStatus(body) && response.status === 403) return false;
  if (isObject(body) && isObject(body.status)) return body.status.allowed === true;
  throw new UnexpectedResponseError(operation, response.status, "without a decision");
}

function forbidden(as: string, user: string): TransportResponse {
  const message = `the kubeconfig acts as "${as}", which may not impersonate "${user}": ` +
    `give "${as}" that permission, or remove the ServiceAccount from the Release or Grant`;
  const body = JSON.stringify(failure(403, "Forbidden", message).status);
  return {
    status: 403,
    headers: { "content-type": "application/json" },
    text: () => Promise.resolve(body),
    async *lines() {
      yield body;
    },
  };
}
