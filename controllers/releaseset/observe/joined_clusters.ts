/**
 * Decides whether a revision fits a cluster that joined after it. It does not if the set was edited for that cluster since,
 * as with an override: nobody has reviewed what the revision would deploy there without the edit.
 * @module
 */
import type { Cluster } from "../../../shared/api/mod.ts";
import { canonicalJson, equalJson, isObject } from "../../../shared/base/json/mod.ts";
import type { SetRevision } from "../../../shared/releaseset/resolve/mod.ts";

/** Returns those of the `joined` Clusters for which `newest` has an edit that some other Cluster does not get. */
export function findUnfitClusters(
  revision: SetRevision,
  newest: SetRevision,
  all: readonly Cluster[],
  joined: ReadonlySet<Cluster>,
): Set<Cluster> {
  if (joined.size === 0 || revision.inputs.recipeDigest === newest.inputs.recipeDigest) return new Set();
  const listEdits = (cluster: Cluster): Set<string> => {
    const after = readSpecs(newest, cluster);
    return new Set([...readSpecs(revision, cluster)].flatMap(([item, spec]) => diff(spec, after.get(item), `${item}`)));
  };
  const others = all.filter((cluster) => !joined.has(cluster)).map(listEdits);
  const common = others.reduce((a, b) => a.intersection(b), others[0] ?? new Set());
  const isObserved = (cluster: Cluster, one: SetRevision): boolean =>
    readSpecs(one, cluster).values().some((spec) => isObject(spec) && spec["observeOnly"]);
  return new Set(
    joined.values().filter((cluster) =>
      !listEdits(cluster).isSubsetOf(common) || (isObserved(cluster, newest) && !isObserved(cluster, revision))
    ),
  );
}

/** Returns the spec of each item, without the revisions of its sources. */
function readSpecs(revision: SetRevision, cluster: Cluster): Map<string | undefined, unknown> {
  return new Map(
    revision.resolveCluster(cluster).map((
      { item, content, unpinned },
    ) => [item, unpinned?.content.spec ?? ("spec" in content ? content.spec : null)]),
  );
}

/** Lists the changed fields with their new values. */
function diff(before: unknown, after: unknown, path: string): string[] {
  if (isObject(before) && isObject(after)) {
    return Object.keys({ ...before, ...after }).flatMap((key) => diff(before[key], after[key], `${path}.${key}`));
  }
  return equalJson(before, after) ? [] : [`${path}=${canonicalJson(after ?? null)}`];
}
