/** The cluster name that stands for Convoy's API server. The web UI imports this module, so it has no schema. @module */
import { GROUP } from "./resources.ts";

/** With `spec.hub`, this value of `spec.cluster.name` stands for Convoy's API server. It needs no Cluster. */
export const HUB_CLUSTER = "convoy-hub";

export interface HubUser {
  spec: { cluster: { name: string; namespace?: string | undefined }; hub?: object | undefined };
}

/** Whether the Release has no target cluster besides Convoy's API server. */
export function isHubOnly({ spec: { hub, cluster } }: HubUser): boolean {
  return hub !== undefined && cluster.name === HUB_CLUSTER && cluster.namespace === undefined;
}

/** Whether the Release applies objects of the API group `group` to Convoy's API server, not to a target cluster. */
export function goesToHub(release: HubUser, group: string | undefined): boolean {
  return release.spec.hub !== undefined && (group === GROUP || isHubOnly(release));
}
