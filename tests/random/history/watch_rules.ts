/** Checks that watches deliver every event exactly once and in order, including after they resume. @module */
import type { Change, CommittedChanges } from "./committed_changes.ts";
import { type ObservedState, parseStatusWrites, type Violation, type WatchLog } from "./types.ts";

/** Checks the observations of one watching client against the committed changes. */
export function checkWatch(watch: WatchLog, committed: CommittedChanges): Violation[] {
  return new WatchCheck(watch, committed).run();
}

/** Replays a watch to get the client's state at `revision`. Returns undefined if the watch never reached it. */
export function viewAt(watch: WatchLog, revision: number): Map<string, ObservedState> | undefined {
  let view: Map<string, ObservedState> | undefined;
  let reached = 0;
  for (const e of watch.entries) {
    if (e.entry === "state") {
      if (view && reached >= revision) break;
      view = new Map(e.items);
      reached = e.revision;
    } else if (e.entry === "bookmark") reached = Math.max(reached, e.revision);
    else if (e.entry === "event") {
      reached = Math.max(reached, e.seen.revision);
      if (e.seen.revision > revision) break;
      if (e.type === "DELETED") view?.delete(e.key);
      else view?.set(e.key, e.seen);
    }
  }
  return reached >= revision ? view : undefined;
}

class WatchCheck {
  readonly #violations: Violation[] = [];
  #view = new Map<string, ObservedState>();
  #cursor = 0;
  #start = 0;
  #events = new Set<number>();
  #needsState = true;

  constructor(readonly watch: WatchLog, readonly committed: CommittedChanges) {}

  run(): Violation[] {
    for (const e of this.watch.entries) {
      if (this.#needsState && e.entry !== "state") {
        this.#report("watch-resume", `${e.entry} was recorded before an initial state`);
        return this.#violations;
      }
      switch (e.entry) {
        case "state":
          this.#endSegment();
          if (e.revision < this.#cursor) {
            this.#report("revision-order", `a relist regressed from revision ${this.#cursor} to ${e.revision}`);
          }
          this.#view = new Map(e.items);
          this.#cursor = this.#start = e.revision;
          this.#events = new Set();
          this.#needsState = false;
          break;
        case "resumed":
          if (e.from !== this.#cursor) {
            this.#report("watch-resume", `resumed from revision ${e.from} instead of ${this.#cursor}`);
          }
          break;
        case "expired":
          this.#endSegment();
          this.#needsState = true;
          break;
        case "bookmark":
          if (e.revision < this.#cursor) {
            this.#report("watch-order", `a bookmark at ${e.revision} arrived after revision ${this.#cursor}`);
          }
          this.#cursor = Math.max(this.#cursor, e.revision);
          break;
        case "event":
          this.#checkEvent(e.type, e.key, e.seen);
      }
    }
    this.#endSegment();
    return this.#violations;
  }

  #checkEvent(type: "ADDED" | "MODIFIED" | "DELETED", key: string, seen: ObservedState): void {
    const label = `${type} ${key} at ${seen.revision}`;
    if (this.#events.has(seen.revision)) return this.#report("watch-duplicate", `${label} was delivered twice`);
    if (seen.revision <= this.#cursor) this.#report("watch-order", `${label} arrived after revision ${this.#cursor}`);
    this.#events.add(seen.revision);
    this.#cursor = Math.max(this.#cursor, seen.revision);
    const before = this.#view.get(key);
    if ((type === "ADDED") !== (before === undefined)) {
      this.#report("watch-type", `${label} arrived although the object was ${before ? "known" : "not known"}`);
    }
    if (before && type === "MODIFIED") {
      if (before.uid !== seen.uid) {
        this.#report("watch-complete", `${label} has a new UID, but no DELETED event was delivered`);
      } else if (!this.watch.selects && countDifferences(before.content, seen.content) !== 1) {
        this.#report(
          "watch-complete",
          `${label} does not differ by exactly one write: ${before.content} → ${seen.content}`,
        );
      }
    }
    if (type === "DELETED") this.#view.delete(key);
    else this.#view.set(key, seen);
  }

  /** Checks that the watch received every change committed between its last list and its current revision. */
  #endSegment(): void {
    if (this.#needsState) return;
    const last = new Map<string, Change>();
    for (const [key, changes] of this.committed.byKey) {
      if (!key.startsWith(this.watch.scope)) continue;
      for (const change of changes) {
        const previous = last.get(key);
        last.set(key, change);
        if (change.revision <= this.#start || change.revision > this.#cursor) continue;
        if (!this.#isInScope(change, previous) || this.#events.has(change.revision)) continue;
        this.#report(
          "watch-complete",
          `covered revisions ${this.#start} to ${this.#cursor}, but the change of ${key} to ${
            change.content ?? "deleted"
          } at ${change.revision} was not delivered`,
        );
      }
    }
  }

  #isInScope(change: Change, previous: Change | undefined): boolean {
    const { selects } = this.watch;
    if (!selects) return true;
    const matchesNow = change.content !== null && selects(change.content);
    // A different UID means that the previous object was deleted, which is a separate event.
    const matchedBefore = previous !== undefined && previous.content !== null && selects(previous.content) &&
      (change.content === null || previous.uid === change.uid);
    return matchesNow || matchedBefore;
  }

  #report(rule: Violation["rule"], message: string): void {
    if (this.#violations.length < 20) {
      this.#violations.push({ rule, message: `watch ${this.watch.client} on ${this.watch.scope}: ${message}` });
    }
  }
}

/** Counts the write IDs that differ between two content strings. */
function countDifferences(a: string, b: string): number {
  let n = a.slice(0, a.indexOf("|")) === b.slice(0, b.indexOf("|")) ? 0 : 1;
  const x = parseStatusWrites(a);
  const y = parseStatusWrites(b);
  for (const manager of new Set([...x.keys(), ...y.keys()])) if (x.get(manager) !== y.get(manager)) n++;
  return n;
}
