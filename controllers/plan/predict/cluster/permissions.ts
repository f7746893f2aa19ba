/** Determines whether an edit of RBAC may take a permission from a Release's ServiceAccount. @module */
import type { Release } from "../../../../shared/api/mod.ts";
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../../../shared/status/inventory/mod.ts";
import type { Uses } from "../../../../shared/release/context.ts";
import type { Edit } from "../diff.ts";
import { getField, getItems } from "../../../../shared/base/json_fields/mod.ts";

export interface Request extends EntryKey {
  plural: string;
  operation: "CREATE" | "UPDATE" | "DELETE";
}

type Context = Uses<"release" | "target" | "signal">;

const RBAC = "rbac.authorization.k8s.io";
const VERBS = { CREATE: ["get", "create", "patch"], UPDATE: ["get", "patch"], DELETE: ["get", "delete"] };

export function includesName(list: unknown, name: string): boolean {
  return Array.isArray(list) && (list.includes(name) || list.includes("*"));
}

export async function mayRevoke(ctx: Context, { from, to }: Edit, request: Request): Promise<boolean> {
  const { release } = ctx;
  if (!from || !release.spec.serviceAccountName) return false;
  const { kind, metadata: { namespace = request.namespace, labels = {} } } = from;
  if (!kind.startsWith("Cluster") && namespace !== request.namespace) return false;
  if (kind.endsWith("Binding")) {
    return bindsAccount(from, release) && !(to && bindsAccount(to, release) && equalJson(from.roleRef, to.roleRef));
  }
  const aggregated = Object.keys(labels).filter((label) => label.includes("aggregate"));
  const remaining = aggregated.every((label) => to?.metadata.labels?.[label] === labels[label]) ? to : undefined;
  const isNarrower = !equalJson(from.aggregationRule, to?.aggregationRule) ||
    // Writing a role or a binding requires every permission that it grants.
    (request.group === RBAC &&
      getItems(from, "rules").some((rule) => !getItems(to, "rules").some((kept) => equalJson(kept, rule)))) ||
    VERBS[request.operation].some((verb) => allows(from, verb, request) && !allows(remaining, verb, request));
  return isNarrower && (aggregated.length > 0 || await mayBeBound(ctx, from, request.namespace));
}

function allows(role: Unstructured | undefined, verb: string, { group, plural, name }: Request): boolean {
  return getItems(role, "rules").some(({ verbs, apiGroups, resources, resourceNames }) =>
    includesName(verbs, verb) && includesName(apiGroups, group) && includesName(resources, plural) &&
    (!Array.isArray(resourceNames) || resourceNames.length === 0 || resourceNames.includes(name))
  );
}

function bindsAccount(binding: Unstructured, { spec: { serviceAccountName, render } }: Release): boolean {
  const home = render.targetNamespace ?? "default";
  const identities = [
    `system:serviceaccount:${home}:${serviceAccountName}`,
    `system:serviceaccounts:${home}`,
    "system:serviceaccounts",
    "system:authenticated",
  ];
  return getItems(binding, "subjects").some(({ kind, name, namespace = binding.metadata.namespace ?? home }) =>
    identities.includes(kind === "ServiceAccount" ? `system:serviceaccount:${namespace}:${name}` : `${name}`)
  );
}

/** True if the bindings cannot be read. */
async function mayBeBound(
  { release, target, signal }: Context,
  role: Unstructured,
  namespace: string,
): Promise<boolean> {
  const isMatch = (binding: Unstructured) =>
    getField(binding, "roleRef", "kind") === role.kind && getField(binding, "roleRef", "name") === role.metadata.name &&
    bindsAccount(binding, release);
  const search = async (kind: string, scope: { namespace?: string }) => {
    const resource = await target.resourceFor({ group: RBAC, kind });
    return !resource || (await target.client.list<Unstructured>(resource, { ...scope, signal })).items.some(isMatch);
  };
  try {
    return (namespace !== "" && await search("RoleBinding", { namespace })) ||
      (role.kind === "ClusterRole" && await search("ClusterRoleBinding", {}));
  } catch (error) {
    if (error instanceof StatusError) return true;
    throw error;
  }
}
