/** Divides the clusters of a set among its steps, for its controller and for plans. @module */
import type { Cluster, ReleaseSet } from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { sha256 } from "../../hub/mod.ts";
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

const layouts = new WeakMap<ReleaseSet["spec"], string>();

/**
 * Returns a digest of the layout, which is the part of the spec that assigns clusters to steps. If the digest changes,
 * the rollout restarts at step 1. The layout does not include the names, soak periods, approvals and checks of steps.
 */
export function digestLayout({ spec }: ReleaseSet): string {
  if (layouts.has(spec)) return layouts.get(spec)!;
  const steps = (spec.strategy.steps ?? []).map(({ clusters, upTo }) => [clusters, upTo]);
  // Include the namespace of the Clusters, because changing it selects other clusters. Convoy's API server rejects that
  // change, but a kube-apiserver with Convoy's CRDs accepts it.
  const { namespace } = spec.clusters;
  layouts.set(spec, sha256(canonicalJson(namespace === undefined ? steps : [namespace, steps])).slice(0, 12));
  return layouts.get(spec)!;
}

/** Whether the steps were edited since the controller's last reconcile, so that the status describes other steps. */
export function hasUnseenSteps(set: ReleaseSet): boolean {
  const { stepLayout = digestLayout(set), observedGeneration } = set.status ?? {};
  return stepLayout !== digestLayout(set) && observedGeneration !== set.metadata.generation;
}
