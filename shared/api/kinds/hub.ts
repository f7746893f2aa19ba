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
    "ServiceAccount in the Release's namespace to impersonate on Convoy's API server. A user who changes the Release must also be allowed to impersonate this ServiceAccount.",
  ),
  scope: z.enum(["Release", "Fleet"]).default("Release").describe(
    "What this Release may apply to Convoy's API server. The scope Release allows only sources, ConfigMaps, Secrets and Releases in its own namespace, and those Releases get no more access than this one. The scope Fleet allows whatever hub.serviceAccountName may write.",
  ),
  maxDelete: numberOrPercent().optional().describe(
    "Maximum number or percentage of Releases, ReleaseSets, Clusters and Namespaces on Convoy's API server that one rollout may delete or uninstall. A rollout that exceeds it waits for convoy sync --confirm-prune. Defaults to 0.",
  ),
  excludeFromCheck: atomicList(text(600), 1000).optional().describe(
    "Releases and ReleaseSets that this Release manages, directly or indirectly, as NAME or NAMESPACE/NAME. A Plan does not fail just because one of them cannot be fetched or rendered.",
  ),
}).describe(
  `Applies rendered objects of Convoy's own kinds to Convoy's API server (the hub) instead of the target cluster. If cluster.name is ${HUB_CLUSTER}, all other objects go to the hub too.`,
);

export const RELEASE_SCOPE_KINDS: ReadonlySet<string> = new Set([
  ...["Release", "GitRepository", "HelmRegistry", "OCIRegistry"].map((kind) => `${GROUP}/${kind}`),
  "/ConfigMap",
  "/Secret",
]);
