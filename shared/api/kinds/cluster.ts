/** Schema of the Cluster kind, which describes a target cluster. @module */
import * as z from "zod";
import { atomicList, conditions, expiredTimes, int, observedGeneration, time } from "../schema/common_schemas.ts";
import { freeze } from "./freeze.ts";
import { ignoreRule } from "./ignore_rule.ts";
import { dataKey, objectName, withRules } from "../schema/rules.ts";

export const clusterSpec = withRules(
  z.object({
    kubeconfigSecretRef: z.object({
      name: objectName().describe("Name of a Secret in the namespace of the Cluster."),
      key: dataKey().default("kubeconfig").describe("Key of the Secret's data that holds the kubeconfig."),
    }).optional().describe("The Secret that contains the kubeconfig of the target cluster."),
    inCluster: z.boolean().default(false).describe(
      "Targets the cluster that Convoy runs in, using Convoy's ServiceAccount. Setting it needs the RBAC verb use on clusters/in-cluster, granted by a ClusterRoleBinding.",
    ),
    requireGrant: z.boolean().optional().describe(
      "Whether Releases in the Cluster's own namespace also need a Grant to use it.",
    ),
    qps: int(1, 10_000).optional().describe(
      "Maximum sustained requests per second to this cluster. 50 if only burst is set. If neither is set, Convoy adapts to the cluster's load.",
    ),
    burst: int(1, 10_000).optional().describe(
      "Maximum number of requests in a burst before the qps limit applies. 100 if only qps is set.",
    ),
    suspend: z.boolean().default(false).describe("Stops all requests to this cluster."),
    freeze: freeze.optional().describe(
      "Holds back rollouts and uninstalls on this cluster until an end time. Drift and health checks continue.",
    ),
    drift: z.object({
      ignore: atomicList(ignoreRule, 100).optional().describe("Ignore rules that are added to those of each Release."),
    }).optional().describe("Drift settings for all Releases that reference this Cluster."),
  }),
  {
    rule: "has(self.kubeconfigSecretRef) != (has(self.inCluster) && self.inCluster)",
    message: "set either kubeconfigSecretRef or inCluster: true",
    messageExpression: "has(self.kubeconfigSecretRef) ? " +
      "'set either kubeconfigSecretRef or inCluster: true, not both: remove one' : " +
      "'set either kubeconfigSecretRef or inCluster: true: neither is set'",
    ok: (spec) => (spec.kubeconfigSecretRef !== undefined) !== (spec.inCluster === true),
  },
).describe("Connection settings of the target cluster.");

/** The Cluster controller is the only writer of this status. */
export const clusterStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  clusterID: z.string().optional().describe(
    "UID of the kube-system namespace. Identifies the cluster independently of its address.",
  ),
  version: z.string().optional().describe("Kubernetes version that the cluster reports."),
  resources: int(0).optional().describe("Number of API resources found by discovery."),
  releases: int(0).optional().describe("Number of Releases that reference this Cluster."),
  handledSyncRequest: z.string().optional().describe(
    "Value of the sync-requested-at annotation at the last connectivity check. A new value requests another check.",
  ),
  expired: expiredTimes("spec.freeze"),
  untracked: z.object({
    count: int(0).describe("Number of untracked objects."),
    objects: atomicList(z.object({
      group: z.string().describe("API group; empty is the core group."),
      kind: z.string().describe("Kind of the object."),
      namespace: z.string().describe("Namespace of the object. Empty for cluster-scoped objects."),
      name: z.string().describe("Name of the object."),
      release: z.string().describe(
        "Namespace and name of the Release that applied the object. That Release may no longer exist.",
      ),
    })).describe("The newest 50 untracked objects."),
    unlistedKinds: int(0).optional().describe("Number of kinds that could not be listed across the entire cluster."),
  }).optional().describe("Objects that have Convoy's owner label but that no ReleaseInventory lists."),
  lastProbeTime: time().optional().describe("Time of the last connectivity check."),
}).describe("Observed state of the cluster. Written by Convoy.");

export type ClusterSpec = z.output<typeof clusterSpec>;
export type ClusterStatus = z.output<typeof clusterStatus>;
