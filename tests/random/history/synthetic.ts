/** Generates the histories of a correct server, which the checker must accept until an anomaly is injected. @module */
import { Random } from "./random.ts";
import {
  applyOperation,
  type Effect,
  type History,
  type ObservedState,
  type Operation,
  type WatchLog,
} from "./types.ts";

interface Event {
  type: "ADDED" | "MODIFIED" | "DELETED";
  key: string;
  seen: ObservedState;
}

export interface SyntheticOptions {
  seed: number;
  clients?: number;
  keys?: number;
  operations?: number;
  /** The probability that a client does not receive the response to a request. */
  unknown?: number;
}

/** Generates a history with concurrent clients, lost responses, and watches that resume, expire and relist. */
export function syntheticHistory(options: SyntheticOptions): History {
  const { seed, clients = 5, keys = 3, operations = 250, unknown = 0.05 } = options;
  const random = new Random(seed);
  const history: History = { operations: [], lists: [], watches: [], final: [] };
  const state = new Map<string, ObservedState>();
  const log: Event[] = [];
  let now = 0;
  let revision = 1;
  let uid = 0;
  let started = 0;
  const names = Array.from({ length: keys }, (_, i) => `r/k${i}`);
  /** The in-flight request of each client. */
  const inFlight = new Map<number, { op: Operation; applied: boolean; invoked: boolean }>();
  const late: Operation[] = [];
  const lastSeen = new Map<string, ObservedState>();

  const apply = (op: Operation): void => {
    const before = state.get(op.key);
    const reject = (reason: NonNullable<Operation["reason"]>) => {
      op.outcome = "rejected";
      op.reason = reason;
    };
    if (op.effect === "get") return void (op.response = before ?? null);
    if (op.effect === "create" && before) return reject("AlreadyExists");
    if (!before && op.effect !== "create" && op.effect !== "apply") return reject("NotFound");
    if (op.expected !== undefined && before!.revision !== op.expected) return reject("Conflict");
    const content = applyOperation(before?.content ?? null, op)!;
    revision++;
    if (content === null) {
      state.delete(op.key);
      op.response = null;
      log.push({ type: "DELETED", key: op.key, seen: { ...before!, revision } });
    } else {
      const seen = { revision, content, uid: before?.uid ?? `u${uid++}` };
      state.set(op.key, seen);
      op.response = seen;
      log.push({ type: before ? "MODIFIED" : "ADDED", key: op.key, seen });
    }
  };

  const watches: { log: WatchLog; at: number; cursor: number }[] = [];
  for (let i = 0; i < 3; i++) {
    const selects = i === 2 ? (content: string) => even(content) : undefined;
    watches.push({
      log: { client: 100 + i, scope: "r/", ...(selects ? { selects } : {}), entries: [] },
      at: 0,
      cursor: 0,
    });
  }
  const list = (selects?: (content: string) => boolean) =>
    new Map([...state].filter(([, s]) => selects?.(s.content) ?? true));
  const start = (w: typeof watches[number]) => {
    const invoked = ++now;
    w.log.entries.push({ entry: "state", revision, items: list(w.log.selects), invoked, at: ++now });
    w.cursor = revision;
    w.at = log.length;
  };
  watches.forEach(start);
  const advance = (w: typeof watches[number]) => {
    const event = log[w.at++];
    if (!event) return void w.at--;
    let type = event.type;
    if (w.log.selects) {
      const previous = log.slice(0, w.at - 1).findLast((e) => e.key === event.key);
      const matchedBefore = previous !== undefined && previous.type !== "DELETED" &&
        w.log.selects(previous.seen.content);
      const matchesNow = event.type !== "DELETED" && w.log.selects(event.seen.content);
      if (!matchedBefore && !matchesNow) return;
      type = matchesNow ? (matchedBefore ? "MODIFIED" : "ADDED") : "DELETED";
    }
    w.cursor = event.seen.revision;
    w.log.entries.push({ entry: "event", type, key: event.key, seen: event.seen, at: ++now });
  };

  const begin = (client: number) => {
    const key = random.pick(names);
    const effect = random.pick<Effect>(["create", "apply", "main", "main", "status", "status", "delete", "get", "get"]);
    const known = lastSeen.get(`${client}${key}`);
    const cas = (effect === "main" || effect === "delete") && known && random.chance(0.6);
    const op: Operation = {
      id: String(started++),
      client,
      key,
      effect,
      ...(effect === "status" ? { manager: `m${client}` } : {}),
      ...(cas ? { expected: known.revision } : {}),
      invoked: ++now,
      returned: Infinity,
      outcome: "ok",
    };
    history.operations.push(op);
    inFlight.set(client, { op, applied: false, invoked: true });
  };

  while (started < operations || inFlight.size > 0) {
    const client = random.below(clients);
    const request = inFlight.get(client);
    if (!request) {
      if (started < operations) begin(client);
    } else if (!request.applied) {
      if (random.chance(unknown)) {
        request.op.outcome = "unknown";
        if (random.chance(0.6)) late.push(request.op);
        inFlight.delete(client);
      } else {
        apply(request.op);
        request.applied = true;
      }
    } else if (random.chance(0.5)) {
      if (random.chance(unknown)) {
        request.op.outcome = "unknown";
        delete request.op.response;
        delete request.op.reason;
      } else {
        request.op.returned = ++now;
        if (request.op.response) lastSeen.set(`${client}${request.op.key}`, request.op.response);
      }
      inFlight.delete(client);
    }
    if (late.length > 0 && random.chance(0.2)) {
      const op = late.shift()!;
      apply(op);
      op.outcome = "unknown";
      delete op.response;
      delete op.reason;
    }
    for (const w of watches) {
      if (random.chance(0.7)) advance(w);
      if (random.chance(0.03)) w.log.entries.push({ entry: "bookmark", revision: w.cursor, at: ++now });
      if (random.chance(0.03)) w.log.entries.push({ entry: "resumed", from: w.cursor, at: ++now });
      if (random.chance(0.01)) {
        w.log.entries.push({ entry: "expired", from: w.cursor, at: ++now });
        start(w);
      }
    }
    if (random.chance(0.05)) {
      const invoked = ++now;
      history.lists.push({ client: 50, scope: "r/", invoked, returned: ++now, revision, items: list() });
    }
  }
  for (const w of watches) while (w.at < log.length) advance(w);
  const invoked = ++now;
  history.final.push({ client: 60, scope: "r/", invoked, returned: ++now, revision, items: list() });
  for (const w of watches) w.log.entries.push({ entry: "bookmark", revision, at: ++now });
  history.watches = watches.map((w) => w.log);
  return history;
}

/** Simulates a label selector that matches objects whose last non-status write has an even ID. */
export function even(content: string): boolean {
  return Number(content.slice(0, content.indexOf("|"))) % 2 === 0;
}
