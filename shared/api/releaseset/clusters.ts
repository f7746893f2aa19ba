/** Matches Clusters against a ReleaseSet's cluster selection. @module */
import { matchesLabels } from "../queries/labels.ts";
import type { Cluster, ReleaseSetSpec } from "../mod.ts";

export type ClusterSelection = ReleaseSetSpec["clusters"];

/** Returns whether the selection includes the Cluster. An omitted selection includes every Cluster. */
export function selectsCluster(
  selection: ClusterSelection | undefined,
  { metadata }: Pick<Cluster, "metadata">,
): boolean {
  if (!selection || selection.names?.includes(metadata.name)) return true;
  return selection.selector !== undefined && matchesLabels(selection.selector, metadata.labels ?? {});
}
