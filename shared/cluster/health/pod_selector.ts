/** Selects the Pods of a workload. @module */
import { getField, getItems, getString } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import type { Resource } from "../../kube/client/mod.ts";

export const PODS: Resource = { group: "", version: "v1", plural: "pods", kind: "Pod", namespaced: true };

/** Returns the workload's selector in the syntax of a `labelSelector` parameter. */
export function formatPodSelector(owner: JsonObject): string {
  const selector = getField(owner, "spec", "selector");
  const labels = owner.kind === "ReplicationController" ? selector : getField(selector, "matchLabels");
  const terms = Object.entries(isObject(labels) ? labels : {}).map(([key, value]) => `${key}=${value}`);
  for (const { key, operator, values } of getItems(selector, "matchExpressions")) {
    if (operator === "In" || operator === "NotIn") terms.push(`${key} ${operator.toLowerCase()} (${values})`);
    else terms.push(`${operator === "Exists" ? "" : "!"}${key}`);
  }
  // A Rollout with a workloadRef has its selector only in the status.
  return terms.join(",") || getString(owner, "status", "selector");
}
