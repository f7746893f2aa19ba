/** Helpers for read-only Clusters, which `convoy cluster add --read-only` creates. @module */
import { quoteForShell } from "../../base/format/mod.ts";
import type { Cluster } from "../kinds/types.ts";

/**
 * The annotation that marks a read-only Cluster. Its value is the kubeconfig context from which the Cluster was added.
 */
export const READ_ONLY = "convoy.kumodo.io/read-only";

/**
 * A reason of the `Applied` condition, for a Release with `spec.observeOnly`. It means that rendering needs a Secret
 * from the cluster, but the Cluster is read-only, so Convoy may not read Secrets.
 */
export const SECRET_UNREADABLE = "SecretUnreadable";

type ClusterMetadata = Pick<Cluster, "metadata">;

export function isReadOnly(cluster: ClusterMetadata | undefined): boolean {
  return cluster?.metadata.annotations?.[READ_ONLY] !== undefined;
}

/** Returns the command that gives Convoy write access to a read-only Cluster. */
export function formatGrantCommand({ metadata: { namespace, name, annotations } }: ClusterMetadata): string {
  const context = quoteForShell(annotations?.[READ_ONLY] || name);
  return `convoy cluster add ${context} --name ${name} -n ${namespace} --cluster-role cluster-admin`;
}
