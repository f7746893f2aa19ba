/**
 * Simulates what Argo CD or Flux deletes when its repository changes. Plans use this only for the applications that the
 * tool still deploys. `decideConvertedChildren` handles those that Convoy has taken over.
 * @module
 */
import type { ToolNode } from "../objects.ts";

/** By `KIND NAMESPACE/NAME`. */
export type ToolTree = ReadonlyMap<string, ToolNode>;

export interface ToolDeletion {
  /**
   * The change that may make Argo CD or Flux delete this Application, Kustomization or HelmRelease. Unset if the object
   * is removed from Git but stays on the cluster, for example because its parent does not prune.
   */
  cause: string | undefined;
  /** Whether the tool then deletes what the application has deployed. */
  uninstalls: boolean;
}

/**
 * Returns a `ToolDeletion` for each application that is removed from Git, or that Argo CD or Flux may delete. The keys
 * are `KIND NAMESPACE/NAME`. Moving an application to another parent can delete it too, because the old parent may
 * prune it first.
 */
export function simulateDeletions(before: ToolTree, after: ToolTree): Map<string, ToolDeletion> {
  const findCause = (key: string): string | undefined => {
    const { object, parents: [parent] } = before.get(key)!;
    if (parent === undefined) return undefined;
    const isDropped = !after.get(key)?.parents.includes(parent);
    if (isDropped && after.get(parent)?.prunes(object)) return `${key} leaves ${parent}`;
    return before.get(parent)?.cascades(object) ? findCause(parent) : undefined;
  };
  const deletions = new Map<string, ToolDeletion>();
  for (const [key, node] of before) {
    const cause = findCause(key);
    if (cause || !after.has(key)) deletions.set(key, { cause, uninstalls: cause !== undefined && node.cascades() });
  }
  return deletions;
}
