/** Computes the status of a Cluster. The Cluster controller is its only writer. @module */
import {
  type Cluster,
  type ClusterStatus,
  IN_CLUSTER_APPROVED_BY,
  IN_CLUSTER_UNAPPROVED,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { describeFreeze, listExpired, readFreeze } from "../../shared/api/state/mod.ts";
import { cloneJson, equalJson } from "../../shared/base/json/mod.ts";
import type { Condition } from "../../shared/kube/client/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { setCondition } from "../../shared/kube/controller/mod.ts";
import type { ProbeResult, TargetExpiry, TargetProblem } from "../../shared/cluster/target/mod.ts";

const MAX_EXPIRY_WARNING_MS = 30 * 86_400_000;

export type Probe =
  | { reachable: true } & ProbeResult
  | { reachable: false; reason: TargetProblem | "Unreachable" | "Suspended"; message: string };

interface ObservedState {
  /** The result of this reconcile's probe. If unset, the stored result is preserved. */
  probe?: Probe;
  releases: number;
  /** The result of the last search. If unset, the stored result is preserved. */
  untracked?: ClusterStatus["untracked"];
  /** The message of the Deleting condition. Set only while Releases block the deletion. */
  deletion?: string;
  /** Set if the credentials expire soon or have expired. */
  expiring?: TargetExpiry;
}

/** Returns the time in ms at which a tenth of the credentials' lifetime remains, but no more than 30 days. */
export function expiryWarningTime({ notBefore, notAfter }: TargetExpiry): number {
  return notAfter - Math.min(MAX_EXPIRY_WARNING_MS, Math.max(0, notAfter - notBefore) / 10);
}

/** Whether the Cluster has used Convoy's own ServiceAccount since before that needed a permission. */
export function isUnapproved({ metadata, spec }: Cluster): boolean {
  return spec.inCluster && metadata.annotations?.[IN_CLUSTER_APPROVED_BY] === undefined;
}

/** Computes the new status. `lastProbeTime` is updated only if another field changes too. */
export function computeStatus(cluster: Cluster, observed: ObservedState, now: number): ClusterStatus {
  const { probe, releases, deletion, expiring } = observed;
  const { generation } = cluster.metadata;
  const generationField = generation === undefined ? {} : { observedGeneration: generation };
  const status: ClusterStatus = { ...cloneJson(cluster.status ?? {}), releases, ...(probe && generationField) };
  const freeze = readFreeze(cluster, now);
  // These conditions are present only while they are True.
  let conditions = (status.conditions ?? []).filter(({ type }) =>
    (type !== "CredentialsExpiring" || expiring) && (type !== "Deleting" || deletion !== undefined) &&
    (type !== "InClusterUnapproved" || isUnapproved(cluster)) && (type !== "Frozen" || freeze)
  ) as Condition[];
  const set = (type: string, value: "True" | "False", reason: string, message: string): void => {
    conditions = setCondition(conditions, { type, status: value, reason, message, ...generationField }, now);
  };
  if (probe?.reachable) {
    set("Reachable", "True", "Connected", `Connected to Kubernetes ${probe.version}`);
    status.version = probe.version;
    status.resources = probe.resources;
    if (probe.id !== undefined) status.clusterID = probe.id;
  } else if (probe) set("Reachable", "False", probe.reason, probe.message.slice(0, 4096));
  if (expiring) {
    const verb = now >= expiring.notAfter ? "expired" : "expires";
    const message = `The ${expiring.type} in ${expiring.source} ${verb} at ${rfc3339(expiring.notAfter)}`;
    const reason = expiring.type === "token" ? "TokenExpires" : "ClientCertificateExpires";
    set("CredentialsExpiring", "True", reason, `${message}; renew the kubeconfig`);
  }
  if (deletion !== undefined) set("Deleting", "True", "ReleasesRemain", deletion);
  if (isUnapproved(cluster)) set("InClusterUnapproved", "True", "InClusterUnapproved", IN_CLUSTER_UNAPPROVED);
  if (freeze) set("Frozen", "True", "Frozen", describeFreeze(cluster.metadata.name, freeze));
  status.conditions = conditions;
  const expired = listExpired(cluster, [cluster.spec.freeze], now);
  if (expired) status.expired = expired;
  else delete status.expired;
  if (observed.untracked) status.untracked = observed.untracked;
  const request = cluster.metadata.annotations?.[SYNC_REQUESTED_AT];
  if (probe && request) status.handledSyncRequest = request;
  if (probe && !equalJson(status, cluster.status ?? {})) status.lastProbeTime = rfc3339(now);
  return status;
}
