/**
 * Simulates what Argo CD or Flux deletes when its repository changes. Plans use this for the applications that the tool
 * still deploys. For those that are switched to Convoy, `decideConvertedChildren` decides, and a move deletes nothing.
 * @module
 */
import type { ToolNode } from "../objects.ts";

/** By `KIND NAMESPACE/NAME`. */
export type ToolTree = ReadonlyMap<string, ToolNode>;

export interface ToolDeletion {
  /**
   * Why the tool can delete the object that defines the application. Unset if the object leaves Git but is not deleted.
   */
  cause: string | undefined;
  /** Whether the tool then deletes what the application has deployed. */
  uninstalls: boolean;
}

/**
 * Returns an entry for each application that the tool can delete, or that leaves Git. This includes an application that
 * moves to another parent, because the old parent may prune it first.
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
