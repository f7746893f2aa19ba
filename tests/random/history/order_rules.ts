/**
 * Checks that revisions follow real-time order, that lists are snapshots, and that no acknowledged write is lost.
 * @module
 */
import type { CommittedChanges } from "./committed_changes.ts";
import type { History, Listing, Operation, Violation } from "./types.ts";
import { viewAt } from "./watch_rules.ts";

/** Checks that no write or list returns a revision older than one that was observed before it was invoked. */
export function checkRevisions(history: History): Violation[] {
  const violations: Violation[] = [];
  const known: { at: number; revision: number; label: string }[] = [];
  const requests: { at: number; revision: number; label: string; write: boolean }[] = [];
  for (const op of history.operations) {
    if (op.outcome !== "ok" || !op.response) continue;
    const label = `${op.effect} ${op.id} of ${op.key}`;
    known.push({ at: op.returned, revision: op.response.revision, label });
    if (op.effect !== "get") requests.push({ at: op.invoked, revision: op.response.revision, label, write: true });
  }
  for (const list of history.lists) {
    const label = `a list of ${list.scope} by ${list.client}`;
    known.push({ at: list.returned, revision: list.revision, label });
    requests.push({ at: list.invoked, revision: list.revision, label, write: false });
  }
  for (const watch of history.watches) {
    for (const e of watch.entries) {
      const label = `watch ${watch.client}`;
      if (e.entry === "event") known.push({ at: e.at, revision: e.seen.revision, label });
      else if (e.entry === "bookmark") known.push({ at: e.at, revision: e.revision, label });
      else if (e.entry === "state") {
        known.push({ at: e.at, revision: e.revision, label });
        requests.push({ at: e.invoked, revision: e.revision, label, write: false });
      }
    }
  }
  known.sort((a, b) => a.at - b.at);
  requests.sort((a, b) => a.at - b.at);
  let newest = { at: 0, revision: 0, label: "" };
  let i = 0;
  for (const a of requests) {
    for (; i < known.length && known[i]!.at < a.at; i++) if (known[i]!.revision > newest.revision) newest = known[i]!;
    if (a.revision < newest.revision || (a.write && a.revision === newest.revision)) {
      if (violations.length < 20) {
        violations.push({
          rule: "revision-order",
          message: `${a.label} got revision ${a.revision}, but ${newest.label} had already returned ${newest.revision}`,
        });
      }
    }
  }
  return violations;
}

/** Checks that a list is a snapshot of all keys in its scope at its revision. */
export function checkList(list: Listing, committed: CommittedChanges, operations: readonly Operation[]): Violation[] {
  const violations: Violation[] = [];
  const report = (message: string) =>
    violations.push({ rule: "list-snapshot", message: `the list of ${list.scope} at ${list.revision}: ${message}` });
  for (const [key, seen] of list.items) {
    if (seen.revision > list.revision) report(`${key} has the later revision ${seen.revision}`);
  }
  for (const [key, changes] of committed.byKey) {
    if (!key.startsWith(list.scope)) continue;
    const state = changes.findLast((c) => c.revision <= list.revision);
    const item = list.items.get(key);
    if (item) {
      if (state && state.revision !== item.revision) {
        report(`${key} has revision ${item.revision}, but it changed at ${state.revision}`);
      }
    } else if (state && state.content !== null) {
      // The revision of a delete is unknown unless a watch observed it.
      const deleted = operations.some((op) =>
        op.key === key && op.effect === "delete" && op.outcome !== "rejected" && op.invoked < list.returned
      );
      if (!deleted) report(`${key} is missing, but it was ${state.content} at ${state.revision}`);
    }
  }
  return violations;
}

/**
 * Checks that the final state contains the latest acknowledged write of each key, and that every watch converged to it.
 */
export function checkFinal(history: History, committed: CommittedChanges): Violation[] {
  const violations: Violation[] = [];
  for (const list of history.final) {
    for (const [key, changes] of committed.byKey) {
      if (!key.startsWith(list.scope)) continue;
      const last = changes.findLast((c) => c.revision <= list.revision);
      const item = list.items.get(key);
      const acknowledged = history.operations.findLast((op) =>
        op.key === key && op.outcome === "ok" && op.effect !== "get" && op.response &&
        op.response.revision === last?.revision
      );
      if (item && last && item.revision < last.revision) {
        violations.push({
          rule: "lost-write",
          message: `${key} ends as ${item.content} at ${item.revision}, though ${
            acknowledged ? `${acknowledged.id} was acknowledged` : "a change was seen"
          } at ${last.revision}`,
        });
      }
    }
    for (const watch of history.watches) {
      if (!watch.scope.startsWith(list.scope)) continue;
      const view = viewAt(watch, list.revision);
      if (!view) {
        violations.push({
          rule: "final-state",
          message: `watch ${watch.client} on ${watch.scope} never reached the final revision ${list.revision}`,
        });
        continue;
      }
      const expected = [...list.items].filter(([, seen]) => watch.selects?.(seen.content) ?? true);
      const differ = [
        ...expected.filter(([key, seen]) => view.get(key)?.revision !== seen.revision).map(([key]) => key),
        ...[...view.keys()].filter((key) => !expected.some(([k]) => k === key)),
      ];
      if (differ.length > 0) {
        violations.push({
          rule: "final-state",
          message: `watch ${watch.client} on ${watch.scope} disagrees with the final state of ${differ.join(", ")}`,
        });
      }
    }
  }
  return violations;
}
