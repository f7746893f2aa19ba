/** Prevents users from granting RBAC permissions that they do not hold, with kube-apiserver's messages. @module */
import { equalJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import {
  type AdmissionRequest,
  type Authorizer,
  forbidden,
  goQuote,
  notFound,
  type UserInfo,
} from "../../generic/mod.ts";
import { CLUSTER_ADMIN_RULES, MASTERS, resolveUserRules } from "./authorizer.ts";
import type { RbacCache } from "./cache.ts";
import { describeRules, findMissingRules, formatGoList, TooManyRules } from "./covers.ts";
import { parseBinding, parseRole, parseRules, type PolicyRule, RBAC_GROUP } from "./model.ts";

/** Creates an admission check that runs before validation. It throws 403 on escalation and 404 for a missing role. */
export function createEscalationCheck(cache: RbacCache, authorizer: Authorizer) {
  const isAllowed = async (user: UserInfo, verb: string, resource: string, namespace: string, name: string) =>
    (await authorizer.authorize(user, {
      verb,
      isResourceRequest: true,
      path: "",
      group: RBAC_GROUP,
      version: "*",
      resource,
      subresource: "",
      namespace,
      name,
    })).allowed;

  return async (object: JsonObject, old: JsonObject | undefined, request: AdmissionRequest): Promise<void> => {
    if (request.group !== RBAC_GROUP || request.user.groups.includes(MASTERS)) return;
    if (old && changesOnlyGcFields(object, old)) return;
    // Use the namespace from the URL, because the request was authorized for that namespace.
    const { user, resource, namespace = "" } = request;
    const groupResource = { group: RBAC_GROUP, resource };
    const isRole = resource === "roles" || resource === "clusterroles";
    if (isRole) {
      const role = parseRole(object);
      // As in kube-apiserver, a create request is authorized without an object name.
      const authorizedName = request.operation === "CREATE" ? "" : role.name;
      if (await isAllowed(user, "escalate", resource, namespace, authorizedName)) return;
      denyIf(describeEscalation(cache, user, namespace, parseRules(object)), groupResource, role.name);
      const aggregates = (value: JsonObject | undefined) =>
        value !== undefined && (parseRole(value).selectors?.length ?? 0) > 0;
      if (resource === "clusterroles" && (aggregates(object) || aggregates(old))) {
        const missing = describeEscalation(cache, user, "", CLUSTER_ADMIN_RULES);
        denyIf(missing && "must have cluster-admin privileges to use the aggregationRule", groupResource, role.name);
      }
      return;
    }
    const { roleRef, name } = parseBinding(object);
    const bound = roleRef.kind === "ClusterRole" ? "clusterroles" : roleRef.kind === "Role" ? "roles" : undefined;
    // Validation rejects any other roleRef kind.
    if (!bound) return;
    if (await isAllowed(user, "bind", bound, namespace, roleRef.name)) return;
    const rules = cache.getRules(roleRef, namespace);
    if (!rules) throw notFound(groupResource, roleRef.name);
    denyIf(describeEscalation(cache, user, namespace, rules), groupResource, name);
  };
}

function denyIf(message: string | undefined, groupResource: { group: string; resource: string }, name: string): void {
  if (message) throw forbidden(groupResource, name, message);
}

/** Describes the requested permissions that the user does not hold, or returns undefined if there are none. */
function describeEscalation(
  cache: RbacCache,
  user: UserInfo,
  namespace: string,
  requested: readonly PolicyRule[],
): string | undefined {
  const owned = resolveUserRules(cache, user, namespace);
  const subject = `user ${goQuote(user.name)} (groups=${formatGoList(user.groups)})`;
  let missing: PolicyRule[];
  try {
    missing = findMissingRules(owned.rules, requested);
  } catch (error) {
    if (!(error instanceof TooManyRules)) throw error;
    return `cannot verify that ${subject} holds the granted permissions: ${error.message}; split it into smaller roles`;
  }
  if (missing.length === 0) return undefined;
  const text = `${subject} is attempting to grant RBAC permissions not currently held:\n${
    describeRules(missing).join("\n")
  }`;
  return owned.error ? `${text}; resolution errors: [${owned.error}]` : text;
}

/** Reports whether an update changes only finalizers and owner references, which garbage collection requires. */
function changesOnlyGcFields(object: JsonObject, old: JsonObject): boolean {
  const normalize = (value: JsonObject) => {
    const { ownerReferences: _o, finalizers: _f, managedFields: _m, resourceVersion: _r, ...meta } = getObject(
      value,
      "metadata",
    );
    return { ...value, metadata: meta };
  };
  return equalJson(normalize(object), normalize(old));
}
