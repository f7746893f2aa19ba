/**
 * Simulates what Argo CD or Flux deletes when its repository changes, for plans of the applications that it deploys.
 * `decideConvertedChildren` decides about switched ones, which Convoy never deletes for a move.
 * @module
 */
import type { ToolNode } from "../objects.ts";

/** By `KIND NAMESPACE/NAME`. */
export type ToolTree = ReadonlyMap<string, ToolNode>;

export interface ToolDeletion {
  /** Why the tool can delete the object that defines the application. It is unset if that only leaves Git. */
  cause: string | undefined;
  /** Whether the tool then deletes what the application has deployed. */
  uninstalls: boolean;
}

/**
 * Returns an entry for each application that the tool can delete, or that leaves Git.
 * A new parent does not save an object, because the old one may prune it first.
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
