/** Implements user impersonation with the Impersonate-User, -Group, -Uid and -Extra-* headers. @module */
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { type ApiHandler, type Authorizer, badRequest, type RequestAttributes, type UserInfo } from "../generic/mod.ts";
import { failure, StatusError } from "../../shared/kube/client/mod.ts";
import { withAuthenticatedGroup } from "./authenticate.ts";

/** Alternating header names and values. Repeated headers are not merged. */
type RawHeaders = readonly string[];

/**
 * Returns the impersonated user, or `user` if the request has no impersonation headers.
 * @throws StatusError 400 if Impersonate-User is missing or a header is unsupported, or 403 if `user` lacks
 * permission.
 */
export async function impersonate(user: UserInfo, raw: RawHeaders, authorizer: Authorizer): Promise<UserInfo> {
  const requested = parseImpersonationHeaders(raw);
  if (!requested) return user;
  const { name, groups, uid, extra } = requested;
  const authorize = (target: ImpersonationTarget) => authorizeImpersonation(user, target, authorizer);
  const account = SERVICE_ACCOUNT_USER.exec(name);
  if (account) await authorize({ resource: "serviceaccounts", name: account[2]!, namespace: account[1]! });
  else await authorize({ resource: "users", name });
  for (const group of groups) await authorize({ resource: "groups", name: group });
  for (const [key, values] of extra) {
    for (const value of values) {
      await authorize({ group: AUTHENTICATION_GROUP, resource: "userextras", subresource: key, name: value });
    }
  }
  if (uid) await authorize({ group: AUTHENTICATION_GROUP, resource: "uids", name: uid });
  const uidAndExtra = {
    ...(uid ? { uid } : {}),
    ...(extra.size > 0 ? { extra: Object.fromEntries(extra) } : {}),
  };
  if (name === "system:anonymous") {
    return { name, groups: [...new Set([...groups, "system:unauthenticated"])], ...uidAndExtra };
  }
  if (account && groups.length === 0) {
    groups.push("system:serviceaccounts", `system:serviceaccounts:${account[1]}`);
  }
  const impersonated = { name, groups, ...uidAndExtra };
  return groups.includes("system:unauthenticated") ? impersonated : withAuthenticatedGroup(impersonated);
}

/** Adds impersonation for requests from the same process, which do not pass through the listener. */
export function withImpersonation(handler: ApiHandler, authorizer: Authorizer): ApiHandler {
  return {
    close: () => handler.close(),
    handle(request) {
      if (request.headers["impersonate-user"] === undefined) return handler.handle(request);
      return impersonate(request.user, Object.entries(request.headers).flat(), authorizer).then(
        (user) => handler.handle({ ...request, user, impersonator: request.user }),
        (error) => {
          if (!(error instanceof StatusError)) throw error;
          const headers = { "content-type": "application/json" };
          return { status: error.code, headers, body: stringifyJson(error.status) };
        },
      );
    },
  };
}

/** Matches valid ServiceAccount usernames. Any other name is an ordinary user, even if it has the same prefix. */
const SERVICE_ACCOUNT_USER =
  /^system:serviceaccount:([a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?):([a-z0-9](?:[-a-z0-9.]{0,251}[a-z0-9])?)$/;

const AUTHENTICATION_GROUP = "authentication.k8s.io";
const EXTRA = "impersonate-extra-";

interface RequestedIdentity {
  name: string;
  groups: string[];
  uid?: string;
  extra: Map<string, string[]>;
}

function parseImpersonationHeaders(raw: RawHeaders): RequestedIdentity | undefined {
  const requested: RequestedIdentity = { name: "", groups: [], extra: new Map() };
  let hasHeaders = false;
  for (let i = 0; i + 1 < raw.length; i += 2) {
    const header = raw[i]!.toLowerCase();
    const value = raw[i + 1]!;
    if (!header.startsWith("impersonate-")) continue;
    hasHeaders = true;
    if (header === "impersonate-user") requested.name = value;
    else if (header === "impersonate-group") requested.groups.push(value);
    else if (header === "impersonate-uid") requested.uid = value;
    else if (header.startsWith(EXTRA)) {
      const key = decodeOrKeep(header.slice(EXTRA.length));
      requested.extra.set(key, [...requested.extra.get(key) ?? [], value]);
    } else throw badRequest(`Cannot impersonate: the header ${header} is not supported`);
  }
  if (!hasHeaders) return undefined;
  if (!requested.name) {
    throw badRequest(`requested ${formatAsGo(requested)} without impersonating a user name`);
  }
  return requested;
}

/** Decodes percent-encoded text. As in kube-apiserver, malformed text is used verbatim. */
export function decodeOrKeep(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Formats the requested identity in Go syntax to match the error message of kube-apiserver. */
function formatAsGo({ groups, uid = "", extra }: RequestedIdentity): string {
  const list = (items: string[]) => items.map((item) => JSON.stringify(item)).join(", ");
  const sorted = [...extra].sort(([a], [b]) => a < b ? -1 : 1);
  const map = sorted.map(([key, values]) => `${JSON.stringify(key)}:[]string{${list(values)}}`).join(", ");
  const requested = groups.length > 0 ? `{${list(groups)}}` : "(nil)";
  return `&user.DefaultInfo{Name:"", UID:${JSON.stringify(uid)}, Groups:[]string${requested}, ` +
    `Extra:map[string][]string${extra.size > 0 ? `{${map}}` : "(nil)"}}`;
}

interface ImpersonationTarget {
  group?: string;
  resource: string;
  subresource?: string;
  name: string;
  namespace?: string;
}

async function authorizeImpersonation(
  user: UserInfo,
  target: ImpersonationTarget,
  authorizer: Authorizer,
): Promise<void> {
  const { group = "", resource, subresource = "", name, namespace = "" } = target;
  const attributes: RequestAttributes = {
    verb: "impersonate",
    isResourceRequest: true,
    path: "",
    group,
    version: "v1",
    resource,
    subresource,
    namespace,
    name,
  };
  const { allowed, reason } = await authorizer.authorize(user, attributes);
  if (allowed) return;
  const resourcePath = subresource ? `${resource}/${subresource}` : resource;
  const denial = `User "${user.name}" cannot impersonate resource "${resourcePath}" in API group "${group}" ${
    namespace ? `in the namespace "${namespace}"` : "at the cluster scope"
  }`;
  const full = group ? `${resource}.${group}` : resource;
  const message = `${full} "${name}" is forbidden: ${denial}${reason ? `: ${reason}` : ""}`;
  throw failure(403, "Forbidden", message, { name, ...(group ? { group } : {}), kind: resource });
}
