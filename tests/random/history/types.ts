/**
 * A history records the requests, responses and watch events of an API server's clients. Times come from a single
 * logical clock, so their order is exact.
 *
 * The state of a key is modeled as a content string of the form `main|manager=write,…`. It holds the ID of the last
 * write to the main resource, followed by the ID of each field manager's last status write. Write IDs are unique, so a
 * content identifies the writes that produced it.
 * @module
 */

/** The state of a key as a client observed it. */
export interface ObservedState {
  revision: number;
  content: string;
  uid: string;
}

/** The effect of a request. `apply` creates a missing key, while `main` and `status` update an existing one. */
export type Effect = "create" | "apply" | "main" | "status" | "delete" | "get";

/** A request on one key. */
export interface Operation {
  /** The unique ID that identifies this write in content strings. */
  id: string;
  client: number;
  key: string;
  effect: Effect;
  /** The field manager of a `status` write. */
  manager?: string;
  /** The revision that the write specifies as a precondition. */
  expected?: number;
  invoked: number;
  /**
   * The time of the response, or Infinity if the outcome is unknown and the write may take effect at any later time.
   */
  returned: number;
  outcome: "ok" | "rejected" | "unknown";
  /** The state in a successful response. It is null for a delete and for a get that found nothing. */
  response?: ObservedState | null;
  /** The reason that the request was rejected. */
  reason?: "NotFound" | "AlreadyExists" | "Conflict";
}

/** The result of a list request, which holds all keys of one resource at one revision. */
export interface Listing {
  client: number;
  /** The key prefix that was listed. */
  scope: string;
  invoked: number;
  /** The time at which the first page arrived, which fixes the snapshot for later pages. */
  returned: number;
  revision: number;
  items: Map<string, ObservedState>;
}

/** One observation of a watching client. */
export type WatchEntry =
  | { entry: "state"; revision: number; items: Map<string, ObservedState>; invoked: number; at: number }
  | { entry: "event"; type: "ADDED" | "MODIFIED" | "DELETED"; key: string; seen: ObservedState; at: number }
  | { entry: "bookmark"; revision: number; at: number }
  | { entry: "resumed"; from: number; at: number }
  | { entry: "expired"; from: number; at: number };

/** The observations of one watching client, in order. */
export interface WatchLog {
  client: number;
  scope: string;
  /** Models a label selector. The watch covers only objects whose content matches. */
  selects?: (content: string) => boolean;
  entries: WatchEntry[];
}

/** The complete record of a run. */
export interface History {
  operations: Operation[];
  lists: Listing[];
  watches: WatchLog[];
  /** One list per resource, read after all writes had stopped. */
  final: Listing[];
}

/** A violation of one of the {@link RULES}. */
export interface Violation {
  rule: Rule;
  message: string;
}

/** The names of the consistency rules. */
export const RULES = [
  "linearizable",
  "lost-write",
  "revision-order",
  "one-write-one-revision",
  "list-snapshot",
  "watch-order",
  "watch-duplicate",
  "watch-complete",
  "watch-type",
  "watch-resume",
  "final-state",
  "identity",
] as const;
export type Rule = typeof RULES[number];

/**
 * Returns the content after an operation, null after a delete, or undefined if the operation is invalid in this state.
 */
export function applyOperation(
  state: string | null,
  op: Pick<Operation, "effect" | "id" | "manager">,
): string | null | undefined {
  switch (op.effect) {
    case "create":
      return state === null ? `${op.id}|` : undefined;
    case "apply":
      return state === null ? `${op.id}|` : `${op.id}|${state.slice(state.indexOf("|") + 1)}`;
    case "main":
      return state === null ? undefined : `${op.id}|${state.slice(state.indexOf("|") + 1)}`;
    case "status": {
      if (state === null) return undefined;
      const parts = parseStatusWrites(state);
      parts.set(op.manager!, op.id);
      return formatContent(state.slice(0, state.indexOf("|")), parts);
    }
    case "delete":
      return state === null ? undefined : null;
    case "get":
      return state;
  }
}

/** Builds a content string from the IDs of the main write and the status writes. */
export function formatContent(main: string, status: ReadonlyMap<string, string>): string {
  return `${main}|${[...status].sort(([a], [b]) => a < b ? -1 : 1).map(([m, id]) => `${m}=${id}`).join(",")}`;
}

/** Returns the ID of each field manager's last status write. */
export function parseStatusWrites(content: string): Map<string, string> {
  const text = content.slice(content.indexOf("|") + 1);
  return new Map(text === "" ? [] : text.split(",").map((p) => p.split("=") as [string, string]));
}

/** Returns the IDs of all writes in a content string. */
export function listWriteIds(content: string): string[] {
  return [content.slice(0, content.indexOf("|")), ...parseStatusWrites(content).values()];
}
