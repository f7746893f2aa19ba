/** Sets of field paths, and the operations on them. @module */
import { compareElements } from "./path_element.ts";

/**
 * A set of field paths, stored as a tree. Set operations share subtrees with their operands, so `insert`, `add`,
 * `descend` and `attach` may only be called while a set is being built.
 */
export class FieldSet {
  /** The nodes by encoded path element. Each node is in the set itself (`member`), has children, or both. */
  readonly nodes: Map<string, { member: boolean; below: FieldSet | undefined }> = new Map();

  /** Adds a path. The empty path is ignored, because no manager owns the root of an object. */
  insert(path: readonly string[]): void {
    // deno-lint-ignore no-this-alias -- walks down the tree
    let set: FieldSet = this;
    for (let i = 0; i < path.length - 1; i++) set = set.descend(path[i]!);
    if (path.length > 0) set.add(path[path.length - 1]!);
  }

  /** Adds the path that consists of one element. */
  add(element: string): void {
    const node = this.nodes.get(element);
    if (node) node.member = true;
    else this.nodes.set(element, { member: true, below: undefined });
  }

  /** Returns the child set of an element, creating it if needed. The caller must not leave it empty. */
  descend(element: string): FieldSet {
    const node = this.nodes.get(element);
    if (node?.below) return node.below;
    const below = new FieldSet();
    if (node) node.below = below;
    else this.nodes.set(element, { member: false, below });
    return below;
  }

  /** Sets the node of an element, unless that node would contain no paths. */
  attach(element: string, member: boolean, below: FieldSet | undefined): void {
    const rest = below && below.nodes.size > 0 ? below : undefined;
    if (member || rest) this.nodes.set(element, { member, below: rest });
  }

  get empty(): boolean {
    return this.nodes.size === 0;
  }

  get size(): number {
    let n = 0;
    for (const { member, below } of this.nodes.values()) n += (member ? 1 : 0) + (below ? below.size : 0);
    return n;
  }

  /** Reports whether the set contains exactly this path. */
  has(path: readonly string[]): boolean {
    // deno-lint-ignore no-this-alias -- walks down the tree
    let set: FieldSet | undefined = this;
    for (let i = 0; i < path.length - 1; i++) set = set?.nodes.get(path[i]!)?.below;
    return path.length > 0 && set?.nodes.get(path[path.length - 1]!)?.member === true;
  }

  union(other: FieldSet): FieldSet {
    if (other === this || other.empty) return this;
    if (this.empty) return other;
    const out = new FieldSet();
    for (const [element, node] of this.nodes) {
      const otherNode = other.nodes.get(element);
      if (!otherNode) out.nodes.set(element, node);
      else {
        const below = node.below && otherNode.below ? node.below.union(otherNode.below) : node.below ?? otherNode.below;
        out.nodes.set(element, { member: node.member || otherNode.member, below });
      }
    }
    for (const [element, node] of other.nodes) if (!this.nodes.has(element)) out.nodes.set(element, node);
    return out;
  }

  /** Returns the paths that are not in `other`. Descendants of the removed paths are retained. */
  difference(other: FieldSet): FieldSet {
    if (other.empty || this.empty) return this;
    if (other === this) return EMPTY;
    const out = new FieldSet();
    for (const [element, node] of this.nodes) {
      const otherNode = other.nodes.get(element);
      if (!otherNode) out.nodes.set(element, node);
      else {
        const below = node.below && otherNode.below ? node.below.difference(otherNode.below) : node.below;
        out.attach(element, node.member && !otherNode.member, below);
      }
    }
    return out;
  }

  /** Returns the paths that are neither in `other` nor descendants of a path in `other`. */
  recursiveDifference(other: FieldSet): FieldSet {
    if (other.empty || this.empty) return this;
    const out = new FieldSet();
    for (const [element, node] of this.nodes) {
      const otherNode = other.nodes.get(element);
      if (!otherNode) out.nodes.set(element, node);
      else if (!otherNode.member) {
        const below = node.below && otherNode.below ? node.below.recursiveDifference(otherNode.below) : node.below;
        out.attach(element, node.member, below);
      }
    }
    return out;
  }

  intersection(other: FieldSet): FieldSet {
    if (other === this) return this;
    const small = this.nodes.size <= other.nodes.size ? this : other;
    const large = small === this ? other : this;
    let out: FieldSet | undefined;
    for (const [element, node] of small.nodes) {
      const otherNode = large.nodes.get(element);
      if (!otherNode) continue;
      const member = node.member && otherNode.member;
      const below = node.below && otherNode.below ? node.below.intersection(otherNode.below) : EMPTY;
      if (!member && below.empty) continue;
      out ??= new FieldSet();
      out.attach(element, member, below);
    }
    return out ?? EMPTY;
  }

  equals(other: FieldSet): boolean {
    return this.isContainedIn(other, true);
  }

  subsetOf(other: FieldSet): boolean {
    return this.isContainedIn(other, false);
  }

  private isContainedIn(other: FieldSet, mustEqual: boolean): boolean {
    if (other === this) return true;
    if (mustEqual && this.nodes.size !== other.nodes.size) return false;
    // Neighboring list items often share their sets, so the same pair would be compared again.
    let lastOwn: FieldSet | undefined;
    let lastOther: FieldSet | undefined;
    for (const [element, { member, below }] of this.nodes) {
      const otherNode = other.nodes.get(element);
      if (!otherNode) return false;
      if (member !== otherNode.member && (member || mustEqual)) return false;
      if (below === lastOwn && otherNode.below === lastOther) continue;
      if (!(below ?? EMPTY).isContainedIn(otherNode.below ?? EMPTY, mustEqual)) return false;
      lastOwn = below;
      lastOther = otherNode.below;
    }
    return true;
  }

  /** Returns the top-level path elements, ordered by {@link compareElements}. */
  sorted(): string[] {
    return [...this.nodes.keys()].sort(compareElements);
  }

  /** Returns all paths in sorted order. The paths that end at one level come before the deeper paths. */
  paths(): string[][] {
    const out: string[][] = [];
    collectPaths(this, [], out);
    return out;
  }
}

/** The shared empty set, which must never be modified. */
export const EMPTY: FieldSet = new FieldSet();

function collectPaths(set: FieldSet, prefix: string[], out: string[][]): void {
  const elements = set.sorted();
  for (const element of elements) if (set.nodes.get(element)!.member) out.push([...prefix, element]);
  for (const element of elements) {
    const below = set.nodes.get(element)!.below;
    if (below) collectPaths(below, [...prefix, element], out);
  }
}
