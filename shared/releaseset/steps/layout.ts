/** Divides the clusters of a set among its steps, for its controller and for plans. @module */
import type { Cluster, ReleaseSet } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { resolveCount } from "./context.ts";
import { FINAL_STEP } from "./plan.ts";
import type { StepSpec } from "./types.ts";

export interface StepLayout {
  step: StepSpec;
  selected: Cluster[];
  /** Those of them that get their revision from this step. */
  own: Cluster[];
}

/** Returns the clusters that each step has if all are available. */
export function divideClusters(set: ReleaseSet, clusters: readonly Cluster[]): StepLayout[] {
  const taken = new Set<Cluster>();
  return [...set.spec.strategy.steps ?? [], FINAL_STEP].map((step) => {
    const selected = clusters.filter((cluster) => selectsCluster(step.clusters, cluster));
    const free = selected.filter((cluster) => !taken.has(cluster));
    const own = free.slice(0, Math.max(0, resolveCount(step.upTo, selected.length) - (selected.length - free.length)));
    for (const cluster of own) taken.add(cluster);
    return { step, selected, own };
  });
}

/** Lists the names in `spec.clusters.names` that match no usable Cluster. */
export function listUnknownClusters({ set, selected }: { set: ReleaseSet; selected: readonly Cluster[] }): string[] {
  return [...new Set(set.spec.clusters.names).difference(new Set(selected.map(({ metadata }) => metadata.name)))];
}
