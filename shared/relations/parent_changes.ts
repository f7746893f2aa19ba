/** Looks up what a commit has changed in a parent's Render. @module */
import {
  type CommitChange,
  type HistoryEntry,
  listChangedIds,
  parseChangeLog,
  type RemovedObject,
} from "../api/history/mod.ts";
import type { Release } from "../api/mod.ts";
import { listNewFailures } from "../api/state/mod.ts";
import type { Branch } from "../hub/unaffected/mod.ts";

export type ChangedObject = NonNullable<HistoryEntry["changes"]>[number];

const known = new WeakMap<Branch, WeakMap<Release, ParentChanges>>();

export function getParentChanges(parent: Release, branch: Branch): ParentChanges {
  return known.getOrInsertComputed(branch, () => new WeakMap())
    .getOrInsertComputed(parent, () => new ParentChanges(parent, branch));
}

/** Commits are given by their age in the branch. */
export class ParentChanges {
  readonly #rows = new Map<number | undefined, CommitChange>();
  readonly #since: number;
  readonly #through: number;

  constructor(private readonly parent: Release, private readonly branch: Branch) {
    const log = parent.status?.changeLog;
    for (const row of log ? parseChangeLog(log) : []) this.#rows.set(branch.findAge(row.commit), row);
    this.#rows.delete(undefined);
    this.#since = log ? branch.findAge(log.since) ?? Infinity : -1;
    this.#through = log ? branch.findAge(log.through) ?? Infinity : -1;
  }

  /** Whether the log is going to cover the commit, but does not yet. */
  isAwaited(age: number): boolean {
    return age < this.#through || this.#rows.get(age)?.isUnrendered === true;
  }

  find(age: number): CommitChange | undefined {
    return this.#rows.get(age);
  }

  /**
   * Returns the IDs of the changed objects, or undefined if any may have changed.
   * @param mayGuess whether the parent's rollouts answer for an awaited commit, which otherwise has changed nothing so far
   */
  listObjects(age: number, mayGuess: boolean): readonly string[] | undefined {
    if (age >= this.#since || (mayGuess && this.isAwaited(age))) {
      return this.#guessObjects(age)?.map(({ object }) => object);
    }
    const row = this.#rows.get(age);
    return row?.isUnknown ? undefined : row ? listChangedIds(row) : [];
  }

  /** The history covers the commits from before the log, and names several for an object if its files do not tell. */
  #guessObjects(age: number): ChangedObject[] | undefined {
    const { branch } = this;
    const { history = [] } = this.parent.status ?? {};
    const first = history.find(({ revision }) => (branch.findAge(revision) ?? Infinity) <= age);
    const isForgotten = first === history[0] && branch.findAge(first?.revision) !== age;
    if (first && (!first.changes || isForgotten)) return undefined;
    return history.flatMap(({ revision, changes = [] }) =>
      changes.filter(({ commits }) => commits.some((one) => (branch.findAge(one) ?? branch.findAge(revision)) === age))
    );
  }

  /** Returns the IDs of the objects that the commit has removed. */
  listRemoved(age: number): string[] {
    const removed = age < this.#since
      ? this.#rows.get(age)?.removed
      : this.#guessObjects(age)?.filter(({ removed }) => removed);
    return removed?.map(({ object }) => object) ?? [];
  }

  /** Whether the log shows that the commit has left the Render as it was. */
  isUnchanged(age: number): boolean {
    return age < this.#since && age >= this.#through && !this.#rows.has(age);
  }

  /** Returns the render error that the commit has introduced. */
  findError(age: number): string | undefined {
    if (age < this.#since) return this.#rows.get(age)?.error;
    const [head] = this.branch.listFetch(age);
    return listNewFailures(this.parent).find(({ revision }) => this.branch.findAge(revision) === head)?.message;
  }

  /** Returns why a manifest could not be applied as the commit has left it. */
  findRefusal(age: number): { objects: readonly string[]; message: string } | undefined {
    const { rejected = [], refusal = "" } = this.#rows.get(age) ?? {};
    if (age < this.#since) return rejected.length > 0 ? { objects: rejected, message: refusal } : undefined;
    const own = this.#guessObjects(age) ?? [];
    const entry = this.parent.status?.history?.findLast(({ changes }) => changes?.some((one) => own.includes(one)));
    const objects = entry?.rejected?.filter((id) => own.some(({ object }) => object === id)) ?? [];
    return objects.length > 0 ? { objects, message: entry!.message ?? "" } : undefined;
  }

  /** Whether the first commit that the log has for the object is a later one, and has added it. */
  isAddedAfter(id: string, age: number): boolean {
    const [added, row] = this.#rows.entries().find(([, row]) => listChangedIds(row).includes(id)) ?? [];
    return row !== undefined && row.added.includes(id) && added! < age;
  }

  /** Lists the objects that later commits have removed. */
  listRemovedAfter(age: number): (RemovedObject & { age: number })[] {
    return [...this.#rows].flatMap(([later, { removed }]) =>
      later! < age ? removed.map((one) => ({ ...one, age: later! })) : []
    );
  }
}
