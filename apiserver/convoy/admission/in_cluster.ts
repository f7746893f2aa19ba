/** Restricts `spec.inCluster`, which gives a Cluster the permissions of Convoy's own ServiceAccount. @module */
import { IN_CLUSTER_APPROVED_BY, IN_CLUSTER_UNAPPROVED } from "../../../shared/api/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { AdmissionRequest } from "../../generic/mod.ts";
import type { Permission } from "./permissions.ts";

/** Maintains a Cluster's approval annotation, and returns the permission that the write needs, if any. */
export function admitInCluster(
  cluster: JsonObject,
  old: JsonObject | undefined,
  request: AdmissionRequest,
): Permission[] {
  const spec = getObject(cluster, "spec");
  const before = getObject(old ?? {}, "spec");
  const requested = getApprover(cluster);
  const stored = getApprover(old ?? {});
  if (spec["inCluster"] !== true) {
    setApprover(cluster, undefined);
    return [];
  }
  const why = before["inCluster"] !== true
    ? "spec.inCluster uses Convoy's own ServiceAccount"
    : before["requireGrant"] === true && spec["requireGrant"] !== true
    ? "without spec.requireGrant, every Release in the namespace can use Convoy's own ServiceAccount"
    : stored === undefined && requested !== undefined
    ? `${IN_CLUSTER_APPROVED_BY} approves the use of Convoy's own ServiceAccount`
    : undefined;
  setApprover(cluster, why ? request.user.name : stored);
  // The permission is checked at the cluster scope, so that a RoleBinding to cluster-admin does not include it.
  if (why) return [{ verb: "use", subresource: "in-cluster", namespace: "", name: "", why }];
  if (stored === undefined) request.warnOnSuccess?.(IN_CLUSTER_UNAPPROVED);
  return [];
}

function getApprover(cluster: JsonObject): unknown {
  return getObject(cluster, "metadata", "annotations")[IN_CLUSTER_APPROVED_BY];
}

function setApprover(cluster: JsonObject, user: unknown): void {
  if (getApprover(cluster) === user) return;
  const metadata = { ...getObject(cluster, "metadata") };
  const annotations = { ...getObject(metadata, "annotations") };
  if (user === undefined) delete annotations[IN_CLUSTER_APPROVED_BY];
  else annotations[IN_CLUSTER_APPROVED_BY] = String(user);
  if (Object.keys(annotations).length > 0) metadata["annotations"] = annotations;
  else delete metadata["annotations"];
  cluster["metadata"] = metadata;
}
