/** The Grant kind, which lets other namespaces use Clusters and sources within limits. @module */
import * as z from "zod";
import type { KubeObject } from "../../kube/client/mod.ts";
import { atomicList } from "../schema/common_schemas.ts";
import { labelSelector, SELECTOR_OR_NAMES } from "../schema/label_selector.ts";
import { groupOrAll, kindOrAll, label, objectName, pattern, text, withRules } from "../schema/rules.ts";

const namespacePattern = () =>
  text(64, pattern("^([a-z0-9][-a-z0-9]*[*]?|[*])$", "must be the name of a namespace, or a prefix such as team-*"));

const clusters = withRules(
  z.object({
    names: atomicList(text(253), 1000).optional().describe("Selects Clusters by name."),
    selector: labelSelector.optional().describe("Selects Clusters by label. {} selects all Clusters in the namespace."),
  }),
  SELECTOR_OR_NAMES,
);

export const grantSpec = withRules(
  z.object({
    namespaces: atomicList(namespacePattern(), 1000).min(1).describe(
      "Namespaces whose Releases and ReleaseSets receive the grant. A trailing * matches any suffix, but never the Grant's own namespace.",
    ),
    sources: atomicList(
      z.object({
        kind: z.enum(["GitRepository", "HelmRegistry", "OCIRegistry"]).describe("Kind of the source."),
        name: objectName().describe("Name of the source."),
      }),
      100,
    ).optional().describe("Sources in the Grant's namespace that may be used."),
    clusters: clusters.optional().describe("Clusters in the Grant's namespace that may be used."),
    serviceAccounts: atomicList(
      z.object({
        namespace: label().describe("Namespace of the ServiceAccount on the target cluster."),
        name: objectName().describe("Name of the ServiceAccount."),
      }),
      100,
    ).optional().describe(
      "ServiceAccounts to impersonate on the clusters. A Release selects one with spec.serviceAccountName, and the first is the default. Without any, the Cluster's own credentials are used.",
    ),
    targetNamespaces: atomicList(namespacePattern(), 1000).optional().describe(
      "Namespaces on the clusters in which objects may be read and written. A trailing * matches any suffix.",
    ),
    clusterScopedKinds: atomicList(
      z.object({
        group: groupOrAll().default("").describe("API group without a version; empty is the core group, * is any."),
        kind: kindOrAll().describe("Kind, such as ClusterRole, or * for any."),
      }),
      100,
    ).optional().describe(
      "Cluster-scoped kinds that may be read and written. By default none. A Namespace must also match targetNamespaces.",
    ),
    sourceURLs: atomicList(
      text(2048, pattern("^[^*]*[*]?$", "must be a URL, or a prefix such as https://git.example.com/team/*")),
      100,
    ).optional().describe(
      "Source URLs that may be deployed to the clusters. A trailing * matches any suffix. By default any URL.",
    ),
  }),
  {
    rule: "has(self.clusters) || has(self.sources)",
    message: "set clusters, sources or both",
    ok: (spec) => spec.clusters !== undefined || spec.sources !== undefined,
  },
  {
    rule: "has(self.clusters) == has(self.targetNamespaces)",
    message: 'clusters and targetNamespaces must be set together: targetNamespaces: ["*"] allows all namespaces',
    ok: (spec) => (spec.clusters === undefined) === (spec.targetNamespaces === undefined),
  },
  {
    rule: "has(self.clusters) || !(has(self.serviceAccounts) || has(self.clusterScopedKinds) || has(self.sourceURLs))",
    message:
      "serviceAccounts, clusterScopedKinds and sourceURLs limit the use of Clusters: set clusters or remove them",
    ok: (spec) => spec.clusters !== undefined || !(spec.serviceAccounts ?? spec.clusterScopedKinds ?? spec.sourceURLs),
  },
).describe("Who may use which Clusters and sources, and within which limits.");

export interface Grant extends KubeObject {
  spec: z.output<typeof grantSpec>;
}
