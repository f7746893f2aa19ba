import type { LiveKey, LiveNode, LiveTree } from "../../shared/api/live/mod.ts";
import { entryId } from "../../shared/status/inventory/mod.ts";

/** Finds the live objects below a Release's inventory entries and hooks. */
export class Workloads {
  readonly #nodes: Map<string, LiveNode>;
  readonly #children: Map<string | undefined, LiveNode[]>;
  /** The distinct reasons why objects are missing. */
  readonly problems: string[];
  /** Whether all Pods could be listed. Their owners are optional, because a user's own credentials may not cover them. */
  readonly hasPods: boolean;

  constructor({ objects, unreadable }: LiveTree) {
    this.#nodes = new Map(objects.map((node) => [entryId(node), node]));
    this.#children = Map.groupBy(objects, (node) => node.ownerUid);
    this.problems = [...new Set(unreadable.map(({ message }) => message))];
    this.hasPods = !unreadable.some(({ kind }) => kind === "Pod");
  }

  /** Returns the objects that an object owns, newest first. */
  getChildren(key: LiveKey): LiveNode[] {
    const node = this.#nodes.get(entryId(key));
    return node && this.#children.get(node.uid) || [];
  }

  /** Returns the object and everything below it, or nothing if it is missing or the Release does not own it. */
  getSubtree(key: LiveKey): LiveNode[] {
    const node = this.#nodes.get(entryId(key));
    return node ? [node, ...this.getChildren(key).flatMap((child) => this.getSubtree(child))] : [];
  }
}
