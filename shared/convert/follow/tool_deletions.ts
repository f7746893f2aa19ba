/** Simulates what Argo CD or Flux deletes when its repository changes. @module */
import type { ToolNode } from "../objects.ts";

/** By `KIND NAMESPACE/NAME`. */
export type ToolTree = ReadonlyMap<string, ToolNode>;

/**
 * Returns the cause for each application that the tool can uninstall, and null for each that leaves Git but keeps running.
 * A new parent does not save an object, because the old one may prune it first.
 */
export function simulateDeletions(before: ToolTree, after: ToolTree): Map<string, string | null> {
  const findCause = (key: string): string | undefined => {
    const { object, parents: [parent] } = before.get(key)!;
    if (parent === undefined) return undefined;
    const isDropped = !after.get(key)?.parents.includes(parent);
    if (isDropped && after.get(parent)?.prunes(object)) return `${key} leaves ${parent}`;
    return before.get(parent)?.cascades(object) ? findCause(parent) : undefined;
  };
  const causes = new Map<string, string | null>();
  for (const [key, node] of before) {
    const cause = node.cascades() ? findCause(key) : undefined;
    if (cause || !after.has(key)) causes.set(key, cause ?? null);
  }
  return causes;
}
