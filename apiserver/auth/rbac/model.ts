/** The fields of rbac.authorization.k8s.io/v1 objects that authorization uses, and rule matching. @module */
import { asStrings, getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { trimTrailing } from "../../../shared/base/runtime/mod.ts";
import type { RequestAttributes } from "../../generic/mod.ts";

export const RBAC_GROUP = "rbac.authorization.k8s.io";

/** An RBAC rule in which omitted lists are represented as empty arrays. */
export interface PolicyRule {
  verbs: readonly string[];
  apiGroups: readonly string[];
  resources: readonly string[];
  resourceNames: readonly string[];
  nonResourceURLs: readonly string[];
}

/** A Role (`namespace` set) or ClusterRole. */
export interface RoleObject {
  namespace: string;
  name: string;
  uid: string;
  rules: readonly PolicyRule[];
  labels: JsonObject;
  /** The value of `aggregationRule.clusterRoleSelectors`, or undefined if the role is not aggregated. */
  selectors: readonly JsonObject[] | undefined;
}

export interface RoleRef {
  apiGroup: string;
  kind: string;
  name: string;
}

export interface Subject {
  kind: string;
  name: string;
  namespace: string;
}

/** A RoleBinding (`namespace` set) or ClusterRoleBinding. */
export interface BindingObject {
  namespace: string;
  name: string;
  roleRef: RoleRef;
  subjects: readonly Subject[];
}

export function parseRules(object: JsonObject): PolicyRule[] {
  return objectItems(object["rules"]).map((rule) => ({
    verbs: asStrings(rule["verbs"]),
    apiGroups: asStrings(rule["apiGroups"]),
    resources: asStrings(rule["resources"]),
    resourceNames: asStrings(rule["resourceNames"]),
    nonResourceURLs: asStrings(rule["nonResourceURLs"]),
  }));
}

/** Converts a rule to its API form, omitting empty optional lists. */
export function ruleToJson(rule: PolicyRule): JsonObject {
  const out: JsonObject = { verbs: [...rule.verbs] };
  for (const field of ["apiGroups", "resources", "resourceNames", "nonResourceURLs"] as const) {
    if (rule[field].length > 0) out[field] = [...rule[field]];
  }
  return out;
}

export function parseRole(object: JsonObject): RoleObject {
  const meta = getObject(object, "metadata");
  const aggregation = object["aggregationRule"];
  return {
    namespace: getString(meta, "namespace"),
    name: getString(meta, "name"),
    uid: getString(meta, "uid"),
    rules: parseRules(object),
    labels: getObject(meta, "labels"),
    selectors: isObject(aggregation) ? objectItems(aggregation["clusterRoleSelectors"]) : undefined,
  };
}

export function parseBinding(object: JsonObject): BindingObject {
  const meta = getObject(object, "metadata");
  const ref = getObject(object, "roleRef");
  return {
    namespace: getString(meta, "namespace"),
    name: getString(meta, "name"),
    roleRef: { apiGroup: getString(ref, "apiGroup"), kind: getString(ref, "kind"), name: getString(ref, "name") },
    subjects: objectItems(object["subjects"]).map((s) => ({
      kind: getString(s, "kind"),
      name: getString(s, "name"),
      namespace: getString(s, "namespace"),
    })),
  };
}

/** Reports whether a rule allows a request, with the semantics of kube-apiserver's RBAC authorizer. */
export function ruleAllows(rule: PolicyRule, request: RequestAttributes): boolean {
  if (!includesOrWildcard(rule.verbs, request.verb)) return false;
  if (!request.isResourceRequest) return rule.nonResourceURLs.some((url) => urlCovers(url, request.path));
  return includesOrWildcard(rule.apiGroups, request.group) &&
    matchesResource(rule.resources, request.resource, request.subresource) &&
    (rule.resourceNames.length === 0 || rule.resourceNames.includes(request.name));
}

export function includesOrWildcard(list: readonly string[], value: string): boolean {
  return list.includes(value) || list.includes("*");
}

/** The pattern `*` matches every resource, and `*\/scale` matches that subresource of every resource. */
function matchesResource(resources: readonly string[], resource: string, subresource: string): boolean {
  const full = subresource ? `${resource}/${subresource}` : resource;
  return includesOrWildcard(resources, full) || (subresource !== "" && resources.includes(`*/${subresource}`));
}

/** Matches a path against a non-resource URL. A trailing `*` makes the URL a prefix. */
export function urlCovers(url: string, path: string): boolean {
  return url === path || (url.endsWith("*") && path.startsWith(trimTrailing(url, "*")));
}
