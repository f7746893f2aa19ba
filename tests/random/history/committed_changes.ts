/** Reconstructs the committed changes from all responses and watch events in a history. @module */
import { type History, listWriteIds, type ObservedState, type Violation } from "./types.ts";

/** A committed change. `content` is null for a deletion. */
export interface Change {
  key: string;
  revision: number;
  content: string | null;
  uid: string;
}

/** The committed changes that at least one client observed. */
export interface CommittedChanges {
  byRevision: Map<number, Change>;
  /** The changes of each key, in revision order. */
  byKey: Map<string, Change[]>;
  /** Maps `key\ncontent` to the revision at which the key had that content. */
  revisionByContent: Map<string, number>;
  /** Maps the ID of a write to the time at which its effect was first observed. */
  seenAt: Map<string, number>;
  violations: Violation[];
}

/**
 * Collects the observed changes. Contradictions, such as one revision with two contents, are recorded as violations.
 */
export function collectCommittedChanges(history: History): CommittedChanges {
  const committed: CommittedChanges = {
    byRevision: new Map(),
    byKey: new Map(),
    revisionByContent: new Map(),
    seenAt: new Map(),
    violations: [],
  };
  const uids = new Map<string, { key: string; from: number; to: number }>();
  const reported = new Set<string>();
  const report = (rule: Violation["rule"], message: string) => {
    if (reported.size < 50 && !reported.has(message)) committed.violations.push({ rule, message });
    reported.add(message);
  };
  const record = (key: string, seen: ObservedState, content: string | null, at: number) => {
    const known = committed.byRevision.get(seen.revision);
    if (!known) {
      committed.byRevision.set(seen.revision, { key, revision: seen.revision, content, uid: seen.uid });
    } else if (known.key !== key || known.content !== content) {
      report(
        "one-write-one-revision",
        `revision ${seen.revision} is both ${known.key} ${known.content} and ${key} ${content}`,
      );
    }
    if (content !== null) {
      const contentKey = `${key}\n${content}`;
      const before = committed.revisionByContent.get(contentKey);
      if (before === undefined) committed.revisionByContent.set(contentKey, seen.revision);
      else if (before !== seen.revision) {
        report(
          "one-write-one-revision",
          `${key}: the state ${content} was seen at the revisions ${before} and ${seen.revision}, so a write was applied twice or its revision changed`,
        );
      }
      for (const id of listWriteIds(content)) {
        if (at < (committed.seenAt.get(id) ?? Infinity)) committed.seenAt.set(id, at);
      }
    }
    const lifetime = uids.get(seen.uid);
    if (!lifetime) uids.set(seen.uid, { key, from: seen.revision, to: seen.revision });
    else if (lifetime.key !== key) report("identity", `the UID ${seen.uid} belongs to ${lifetime.key} and to ${key}`);
    else {
      lifetime.from = Math.min(lifetime.from, seen.revision);
      lifetime.to = Math.max(lifetime.to, seen.revision);
    }
  };
  for (const op of history.operations) if (op.response) record(op.key, op.response, op.response.content, op.returned);
  for (const list of [...history.lists, ...history.final]) {
    for (const [key, seen] of list.items) record(key, seen, seen.content, list.returned);
  }
  for (const watch of history.watches) {
    for (const e of watch.entries) {
      if (e.entry === "state") { for (const [key, seen] of e.items) record(key, seen, seen.content, e.at); }
      if (e.entry !== "event") continue;
      // With a selector, DELETED can also mean that the object no longer matches.
      if (e.type === "DELETED") { if (!watch.selects) record(e.key, e.seen, null, e.at); }
      else record(e.key, e.seen, e.seen.content, e.at);
    }
  }
  for (const change of committed.byRevision.values()) {
    const all = committed.byKey.get(change.key) ?? [];
    committed.byKey.set(change.key, all);
    all.push(change);
  }
  for (const all of committed.byKey.values()) all.sort((a, b) => a.revision - b.revision);
  const lifetimes = [...uids].sort(([, a], [, b]) => a.from - b.from);
  for (const [key, keyLifetimes] of Map.groupBy(lifetimes, ([, lifetime]) => lifetime.key)) {
    keyLifetimes.forEach(([uid, lifetime], i) => {
      const next = keyLifetimes[i + 1];
      if (next && next[1].from <= lifetime.to) {
        report(
          "identity",
          `${key}: the objects ${uid} and ${next[0]} existed at the same time (revision ${next[1].from})`,
        );
      }
    });
  }
  return committed;
}
