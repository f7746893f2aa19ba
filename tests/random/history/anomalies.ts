/** Injects consistency anomalies into a correct history, to verify that the checker detects them. @module */
import type { Random } from "./random.ts";
import type { History, ObservedState, Operation, WatchEntry, WatchLog } from "./types.ts";

type EventEntry = Extract<WatchEntry, { entry: "event" }>;

/** Modifies a history so that it violates a guarantee. Returns false if the history has no suitable operation. */
export type AnomalyInjector = (history: History, random: Random) => boolean;

const isAcknowledgedWrite = (op: Operation) =>
  op.outcome === "ok" && op.effect !== "get" && op.effect !== "delete" && op.response;

/** The anomalies that can be injected, by name. */
export const ANOMALIES: Record<string, AnomalyInjector> = {
  /** Adds an acknowledged write, with a new revision, that no client ever observes. */
  "lost acknowledged write": (history, random) => {
    const last = history.final[0]!;
    const client = history.operations[0]!.client;
    const key = random.pick([...last.items.keys()]);
    if (!key) return false;
    const revision = last.revision + 1;
    last.revision += 2;
    for (const w of history.watches) {
      const lastEntry = w.entries.at(-1)!;
      if (lastEntry.entry === "bookmark") lastEntry.revision = last.revision;
    }
    const id = "900000";
    const item = last.items.get(key)!;
    const content = id + item.content.slice(item.content.indexOf("|"));
    const response: ObservedState = { revision, content, uid: item.uid };
    history.operations.push({
      id,
      client,
      key,
      effect: "main",
      invoked: last.invoked - 0.9,
      returned: last.invoked - 0.5,
      outcome: "ok",
      response,
    });
    return true;
  },
  /** Makes a get return a state that an acknowledged write had replaced before the get started. */
  "stale read": (history, random) => {
    const gets = history.operations.filter((op) => op.effect === "get" && op.outcome === "ok" && op.response);
    for (const get of shuffled(gets, random)) {
      const older = history.operations.filter((op) => op.key === get.key && isAcknowledgedWrite(op)).map((op) =>
        op.response!
      )
        .filter((a) => a.revision < get.response!.revision);
      const replaced = older.find((a) =>
        history.operations.some((op) =>
          op.key === get.key && isAcknowledgedWrite(op) && op.response!.revision > a.revision &&
          op.returned < get.invoked
        )
      );
      if (!replaced) continue;
      get.response = replaced;
      return true;
    }
    return false;
  },
  "duplicated event": (history, random) =>
    mutateWatch(history, random, (entries, i) => {
      entries.splice(i + 1, 0, { ...entries[i]! });
      return true;
    }),
  "dropped event": (history, random) =>
    mutateWatch(history, random, (entries, i) => {
      if (!progressesAfter(entries, i)) return false;
      entries.splice(i, 1);
      return true;
    }),
  /** Swaps two consecutive watch events. */
  "reordered events": (history, random) =>
    mutateWatch(history, random, (entries, i) => {
      const next = entries[i + 1];
      if (next?.entry !== "event") return false;
      [entries[i], entries[i + 1]] = [next, entries[i]!];
      return true;
    }),
  /** Drops the first event after a watch resumes. */
  "gap at a resume": (history, random) => {
    for (const watch of shuffled(history.watches, random)) {
      const at = watch.entries.findIndex((e, i) =>
        e.entry === "resumed" && watch.entries[i + 1]?.entry === "event" && progressesAfter(watch.entries, i + 1)
      );
      if (at < 0) continue;
      watch.entries.splice(at + 1, 1);
      return true;
    }
    return false;
  },
  /** Gives a write a lower revision than one that was acknowledged before the write started. */
  "decreasing revision": (history, random) => {
    for (const op of shuffled(history.operations.filter(isAcknowledgedWrite), random)) {
      const before = history.operations.filter((p) => isAcknowledgedWrite(p) && p.returned < op.invoked);
      if (before.length < 2) continue;
      const free = before[0]!.response!.revision - 0.5;
      moveRevision(history, op.response!.revision, free);
      return true;
    }
    return false;
  },
  /** Applies a write a second time after another write has replaced it. */
  "double apply": (history, random) => {
    const last = history.final[0]!;
    for (const [key, item] of shuffled([...last.items], random)) {
      const first = history.operations.find((op) =>
        op.key === key && op.effect === "main" && isAcknowledgedWrite(op) && op.response!.uid === item.uid &&
        op.response!.revision < item.revision && !item.content.startsWith(`${op.id}|`)
      );
      if (!first) continue;
      const again = first.id + item.content.slice(item.content.indexOf("|"));
      last.revision++;
      const seen = { ...item, revision: last.revision, content: again };
      last.items.set(key, seen);
      for (const w of history.watches) {
        const lastEntry = w.entries.pop()!;
        if (!w.selects) w.entries.push({ entry: "event", type: "MODIFIED", key, seen, at: lastEntry.at });
        else history.watches = history.watches.filter((other) => other !== w);
      }
      return true;
    }
    return false;
  },
  /** Makes a compare-and-set succeed with an outdated expected revision. */
  "lost update": (history, random) => {
    const sets = history.operations.filter((op) => op.expected !== undefined && isAcknowledgedWrite(op));
    for (const op of shuffled(sets, random)) {
      const older = history.operations.find((p) =>
        p.key === op.key && isAcknowledgedWrite(p) && p.response!.revision < op.expected! && p !== op
      );
      if (!older) continue;
      op.expected = older.response!.revision;
      return true;
    }
    return false;
  },
  "one revision for two writes": (history, random) => {
    const writes = history.operations.filter(isAcknowledgedWrite);
    if (writes.length < 4) return false;
    const op = random.pick(writes.slice(1));
    const other = writes.find((w) => w.response!.revision !== op.response!.revision)!;
    moveRevision(history, op.response!.revision, other.response!.revision);
    return true;
  },
  /** Replaces one item of a list with an older version. */
  "torn list": (history, random) => {
    for (const list of shuffled(history.lists, random)) {
      for (const [key, item] of list.items) {
        const older = history.operations.find((op) =>
          op.key === key && isAcknowledgedWrite(op) && op.response!.revision < item.revision
        );
        if (!older) continue;
        list.items.set(key, older.response!);
        return true;
      }
    }
    return false;
  },
  /** Removes an object from the final state although no client deleted it. */
  "object vanished": (history, random) => {
    const last = history.final[0]!;
    const keys = [...last.items.keys()].filter((key) =>
      !history.operations.some((op) => op.key === key && op.effect === "delete" && op.outcome === "unknown")
    );
    if (keys.length === 0) return false;
    last.items.delete(random.pick(keys));
    return true;
  },
  /** Makes a watch resume from a revision other than the last one that it received. */
  "resumed from the wrong revision": (history, random) => {
    for (const watch of shuffled(history.watches, random)) {
      const entry = watch.entries.find((e) => e.entry === "resumed");
      if (entry?.entry !== "resumed") continue;
      entry.from += 1;
      return true;
    }
    return false;
  },
};

/** Reports whether the watch progressed past entry `i`. Otherwise, dropping that entry would only look like a delay. */
function progressesAfter(entries: readonly WatchEntry[], i: number): boolean {
  const next = entries.slice(i + 1).find((e) => e.entry !== "resumed");
  return next?.entry === "event" || next?.entry === "bookmark";
}

function mutateWatch(history: History, random: Random, change: (entries: WatchEntry[], i: number) => boolean): boolean {
  for (const watch of shuffled<WatchLog>(history.watches, random)) {
    const candidates = watch.entries.map((e, i) => [e, i] as const).filter((p): p is [EventEntry, number] =>
      p[0].entry === "event"
    );
    for (const [, i] of shuffled(candidates, random)) if (change(watch.entries, i)) return true;
  }
  return false;
}

function moveRevision(history: History, from: number, to: number): void {
  const move = (seen: ObservedState | null | undefined) => {
    if (seen && seen.revision === from) seen.revision = to;
  };
  const seen = new Set<ObservedState>();
  for (const op of history.operations) if (op.response) seen.add(op.response);
  for (const l of [...history.lists, ...history.final]) for (const s of l.items.values()) seen.add(s);
  for (const w of history.watches) {
    for (const e of w.entries) {
      if (e.entry === "event") seen.add(e.seen);
      if (e.entry === "state") { for (const s of e.items.values()) seen.add(s); }
    }
  }
  seen.forEach(move);
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  return items.map((value) => ({ value, at: random.next() })).sort((a, b) => a.at - b.at).map((x) => x.value);
}
