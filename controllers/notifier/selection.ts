/** Applies a Notification's `spec.releases`. @module */
import { matchesLabels, type Notification, type Release } from "../../shared/api/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import type { BranchLookup } from "./branch_inputs.ts";

export function isSelected({ spec: { releases } }: Notification, { metadata }: Pick<KubeObject, "metadata">): boolean {
  const { names, selector } = releases ?? {};
  if (!names && !selector) return true;
  return names?.includes(metadata.name) || (selector !== undefined && matchesLabels(selector, metadata.labels ?? {}));
}

/**
 * Returns the Releases that are not selected, but are below a selected parent.
 * @param all the Releases of the namespace
 */
export function listUnselectedChildren(
  { findSet }: BranchLookup,
  notification: Notification,
  all: readonly Release[],
): Release[] {
  const others = all.filter((release) => !isSelected(notification, release));
  const byParent = Map.groupBy(others, (release) => getOwner(findSet(release) ?? release)?.release);
  const parents = all.filter((release) => release.spec.hub && isSelected(notification, release));
  const family = new Set(parents);
  for (const member of family) for (const child of byParent.get(keyOf(member)) ?? []) family.add(child);
  return [...family].slice(parents.length);
}
