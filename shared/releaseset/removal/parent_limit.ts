/** Applies `spec.hub.maxDelete` of the Release that manages a set to the items that its commits remove. @module */
import type { Cluster, Release, ReleaseSet } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { getRelease } from "../../hub/mod.ts";
import type { ParentDeps } from "../../hub/parent/mod.ts";
import { sourceOverlap } from "../../hub/source_use/mod.ts";

interface Membership {
  /** The Clusters that the set may use. */
  clusters: readonly Cluster[];
  unmatched: readonly Release[];
  /** The number of matched and unmatched Releases, which is the base of a percentage. */
  total: number;
}

/**
 * Describes the parent's limit if deleting the Releases of removed items exceeds it. The parent cannot hold such a commit
 * itself, because its Render does not change.
 */
export async function describeParentLimit(
  deps: ParentDeps,
  set: ReleaseSet,
  { clusters, unmatched, total }: Membership,
): Promise<string | undefined> {
  const git = set.spec.items?.git;
  const owner = getOwner(set);
  if (!git || !owner || unmatched.length === 0 || set.spec.onUnmatch !== "Delete") return undefined;
  const parent = await getRelease(deps, owner.release, deps.signal);
  if (!parent?.spec.hub) return undefined;
  const source = { namespace: git.namespace, git: { repository: git.repository } };
  const overlap = sourceOverlap({ metadata: set.metadata, spec: { source } } as Release, parent, deps);
  if (overlap !== "object" && overlap !== "ref") return undefined;

  const selected = clusters.filter((cluster) => selectsCluster(set.spec.clusters, cluster));
  const names = new Set(selected.map(({ metadata }) => metadata.name));
  const removed = unmatched.filter(({ spec }) => names.has(spec.cluster.name)).length;
  const { maxDelete = 0 } = parent.spec.hub;
  const limit = typeof maxDelete === "number" ? maxDelete : Math.floor(Number.parseInt(maxDelete) * total / 100);
  return removed > limit ? `spec.hub.maxDelete of Release ${keyOf(parent)} allows ${limit}` : undefined;
}
