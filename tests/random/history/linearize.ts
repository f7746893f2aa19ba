/**
 * Checks the linearizability of one key, modeled as a compare-and-set register. It uses the Wing and Gong search with
 * Lowe's memoization, pruned by these rules:
 * - Writes with known revisions are ordered by revision.
 * - Requests that change nothing are placed as soon as they match the state.
 * - An observed write is placed before its first observation.
 * - An unobserved write is placed only where it is needed to explain a response.
 * @module
 */
import type { CommittedChanges } from "./committed_changes.ts";
import { applyOperation, type Operation } from "./types.ts";

/** Describes why no linearization was found for a key. */
export interface NotLinearizable {
  message: string;
  /** True if the search exhausted its budget without proving or refuting linearizability. */
  undecided: boolean;
}

interface Entry extends Operation {
  /** The latest time at which the operation can have taken effect. */
  until: number;
}

/** The maximum number of nodes that one search visits. */
const MAX_NODES = 400_000;

/** Returns undefined if the operations on the key are linearizable. They may be passed in any order. */
export function linearize(
  key: string,
  operations: readonly Operation[],
  committed: CommittedChanges,
): NotLinearizable | undefined {
  const entries: Entry[] = operations
    .filter((op) => !(op.outcome === "unknown" && op.effect === "get"))
    .map((op) => ({ ...op, until: Math.min(op.returned, committed.seenAt.get(op.id) ?? Infinity) }))
    .sort((a, b) => a.invoked - b.invoked);
  return new Search(key, entries, committed).run();
}

/** A partial linearization. */
interface Node {
  state: string | null;
  /** The highest known revision among the placed writes. */
  last: number;
  /** All entries before this index are placed. `placed` holds the indexes of the placed entries after it. */
  low: number;
  placed: ReadonlySet<number>;
  /** If the linearization ends with unobserved writes, this holds their count and the node before them. */
  unseen?: { before: Node; count: number } | undefined;
}

/**
 * An unobserved delete followed by a create resets an object. Any other sequence explains no more than a single write.
 */
const MAX_CONSECUTIVE_UNOBSERVED = 2;

class Search {
  #budget = MAX_NODES;
  readonly #visited = new Set<string>();
  #best = { count: -1, node: undefined as Node | undefined };

  constructor(readonly key: string, readonly entries: readonly Entry[], readonly committed: CommittedChanges) {}

  run(): NotLinearizable | undefined {
    const stack: Node[] = [{ state: null, last: 0, low: 0, placed: new Set() }];
    for (let node = stack.pop(); node; node = stack.pop()) {
      // Placing a read justifies the unobserved writes before it, so the resulting node no longer tracks them.
      node = this.#placeReads(node);
      const deadline = this.#findDeadline(node);
      if (deadline === Infinity) return undefined;
      const name = `${node.low}/${
        [...node.placed].sort((a, b) => a - b).join(",")
      }/${node.state}/${node.unseen?.before.state}`;
      if (this.#visited.has(name)) continue;
      this.#visited.add(name);
      if (--this.#budget === 0) {
        return {
          undecided: true,
          message: `${this.key}: the linearizability search was aborted after ${MAX_NODES} states`,
        };
      }
      const count = node.low + node.placed.size;
      if (count > this.#best.count) this.#best = { count, node };
      // Push the most likely candidates last so that they are tried first. Those are the known writes, by revision.
      const next: { node: Node; rank: number }[] = [];
      const tried = new Set<string>();
      for (const i of this.#listCandidates(node, deadline)) {
        const entry = this.entries[i]!;
        if (this.#isDuplicate(entry, tried)) continue;
        const placed = this.#place(node, i);
        if (placed && this.#isNeeded(node, i, placed.node)) next.push(placed);
      }
      next.sort((a, b) => b.rank - a.rank);
      for (const n of next) stack.push(n.node);
    }
    return { undecided: false, message: this.#explain() };
  }

  /**
   * Allows unobserved writes only directly before an operation that depends on them. In any other position they could
   * be postponed or omitted.
   */
  #isNeeded(node: Node, i: number, placed: Node): boolean {
    const { unseen } = node;
    if (this.entries[i]!.until === Infinity) {
      placed.unseen = { before: unseen?.before ?? node, count: (unseen?.count ?? 0) + 1 };
      return placed.unseen.count <= MAX_CONSECUTIVE_UNOBSERVED;
    }
    return !unseen || this.#place(unseen.before, i)?.node.state !== placed.state;
  }

  /** Reports whether an equivalent unobserved write was already tried. Such writes are interchangeable. */
  #isDuplicate(entry: Entry, tried: Set<string>): boolean {
    if (entry.until !== Infinity) return false;
    const name = `${entry.effect} ${entry.manager} ${entry.expected}`;
    return tried.size === tried.add(name).size;
  }

  /** Yields the unplaced entries that were invoked by `deadline` and can therefore come next. */
  *#listCandidates(node: Node, deadline: number): Generator<number> {
    for (let i = node.low; i < this.entries.length; i++) {
      if (this.entries[i]!.invoked > deadline) return;
      if (!node.placed.has(i)) yield i;
    }
  }

  #findDeadline(node: Node): number {
    let deadline = Infinity;
    for (let i = node.low; i < this.entries.length; i++) {
      const entry = this.entries[i]!;
      if (entry.invoked > deadline) break;
      if (!node.placed.has(i)) deadline = Math.min(deadline, entry.until);
    }
    return deadline;
  }

  #placeReads(start: Node): Node {
    let node = start;
    for (let again = true; again;) {
      again = false;
      for (const i of this.#listCandidates(node, this.#findDeadline(node))) {
        const entry = this.entries[i]!;
        if ((entry.effect === "get" || entry.outcome === "rejected") && this.#isConsistent(node.state, entry)) {
          node = this.#extend(node, i, node.state, node.last);
          again = true;
          break;
        }
      }
    }
    return node;
  }

  /** Reports whether the response to a read or to a rejected write is consistent with `state`. */
  #isConsistent(state: string | null, entry: Entry): boolean {
    if (entry.outcome === "ok") return entry.response ? state === entry.response.content : state === null;
    if (entry.reason === "NotFound") return state === null;
    if (entry.reason === "AlreadyExists") return state !== null;
    return state !== null && !this.#isAt(state, entry.expected);
  }

  /** Reports whether `state` was observed at `revision`. */
  #isAt(state: string, revision: number | undefined): boolean {
    return revision !== undefined && this.committed.revisionByContent.get(`${this.key}\n${state}`) === revision;
  }

  #place(node: Node, i: number): { node: Node; rank: number } | undefined {
    const entry = this.entries[i]!;
    if (entry.effect === "get" || entry.outcome === "rejected") return undefined;
    if (entry.expected !== undefined && (node.state === null || !this.#isAt(node.state, entry.expected))) {
      return undefined;
    }
    const state = applyOperation(node.state, entry);
    if (state === undefined) return undefined;
    if (entry.outcome === "ok" && entry.effect !== "delete" && state !== entry.response?.content) return undefined;
    const revision = state === null ? undefined : this.committed.revisionByContent.get(`${this.key}\n${state}`);
    if (revision !== undefined && revision <= node.last) return undefined;
    // Try states with a known revision first, then other writes that must be placed, and unobserved writes last.
    const rank = revision ?? (entry.until === Infinity ? 4e15 : 2e15);
    return { node: this.#extend(node, i, state, revision ?? node.last), rank };
  }

  #extend(node: Node, i: number, state: string | null, last: number): Node {
    const placed = new Set(node.placed).add(i);
    let low = node.low;
    while (placed.delete(low)) low++;
    return { state, last, low, placed };
  }

  #explain(): string {
    const node = this.#best.node!;
    const open = [...this.#listCandidates(node, this.#findDeadline(node))].map((i) => this.entries[i]!).slice(0, 8);
    const lines = open.map((entry) =>
      `  ${entry.effect} ${entry.id} by ${entry.client} [${entry.invoked}, ${entry.until}] ${entry.outcome}` +
      `${entry.reason ? ` ${entry.reason}` : ""}${entry.expected === undefined ? "" : ` expected ${entry.expected}`}` +
      `${
        entry.response === undefined
          ? ""
          : ` → ${entry.response ? `${entry.response.content} at ${entry.response.revision}` : "absent"}`
      }`
    );
    return `${this.key}: no order of the requests explains the responses. After ${this.#best.count} of ${this.entries.length} requests the state is ` +
      `${node.state ?? "absent"} (revision ${node.last}), and none of these can come next:\n${lines.join("\n")}`;
  }
}
