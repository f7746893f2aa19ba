/** `spec.hub` of a Release, which applies Convoy's own objects to Convoy's API server. @module */
import * as z from "zod";
import { atomicList, numberOrPercent } from "../schema/common_schemas.ts";
import { HUB_CLUSTER } from "../hub_cluster.ts";
import { GROUP } from "../resources.ts";
import { objectName, text } from "../schema/rules.ts";

/** The hub ServiceAccount that Convoy's built-in roles may impersonate, in any namespace. */
export const HUB_SERVICE_ACCOUNT = "convoy-gitops";

export const hub = z.object({
  serviceAccountName: objectName().default(HUB_SERVICE_ACCOUNT).describe(
    "ServiceAccount in the Release's namespace to impersonate on Convoy's API server. Changing the Release needs the permission to impersonate it.",
  ),
  scope: z.enum(["Release", "Fleet"]).default("Release").describe(
    "What this Release may apply to the hub. Release allows only Releases with the same namespace, Cluster and ServiceAccount, and their sources and inputs. Fleet allows whatever the hub ServiceAccount may write.",
  ),
  maxDelete: numberOrPercent().optional().describe(
    "Maximum number or percentage of Releases, ReleaseSets, Clusters and hub Namespaces that one rollout may delete or retire without confirmation. Defaults to 0.",
  ),
  excludeFromCheck: atomicList(text(600), 1000).optional().describe(
    "Applications below this Release that do not fail a Plan's check if they cannot be fetched or rendered, as NAME or NAMESPACE/NAME.",
  ),
}).describe(
  `Applies the objects of Convoy's API group to Convoy's API server. With cluster.name ${HUB_CLUSTER}, all objects go there.`,
);

export const RELEASE_SCOPE_KINDS: ReadonlySet<string> = new Set([
  ...["Release", "GitRepository", "HelmRegistry", "OCIRegistry"].map((kind) => `${GROUP}/${kind}`),
  "/ConfigMap",
  "/Secret",
]);
