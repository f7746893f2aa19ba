/** The prepared SQL statements of the SQLite store, and the conversion between rows and stored values. @module */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { type StorageEvent, StorageUnreadable, type StoredValue } from "../contract.ts";
import { prefixEnd } from "../keys.ts";
import { type EncodedValue, plainCodec, type ValueCodec } from "../value_codec.ts";
import type { ValueReader } from "./summaries.ts";

const CHECK_HINT = "Stop the server and run: convoy storage check --storage sqlite:FILE";

type Row = Record<string, unknown>;

interface Page {
  items: StoredValue[];
  more: boolean;
}

/** The number of rows per query when replaying past events to a new watch. */
const BACKLOG_PAGE = 500;

const LIST = (operator: string) => `
  SELECT c.key, c.revision, l.value FROM current c JOIN log l ON l.revision = c.revision
  WHERE c.key ${operator} ? AND c.key < ? ORDER BY c.key LIMIT ?`;

const LIST_PAST = (operator: string) => `
  SELECT l.key, l.revision, l.value FROM log l
  WHERE l.key ${operator} ? AND l.key < ? AND l.revision <= ? AND l.deleted = 0 AND NOT EXISTS (
    SELECT 1 FROM log n WHERE n.key = l.key AND n.revision > l.revision AND n.revision <= ?)
  ORDER BY l.key LIMIT ?`;

// The unary "+" stops the query planner from using the key index, so that it scans by revision.
const BACKLOG = `
  SELECT l.revision, l.key, l.value, l.deleted, l.previous, p.value AS before
  FROM log l LEFT JOIN log p ON p.revision = l.previous
  WHERE l.revision > ? AND +l.key >= ? AND +l.key < ? ORDER BY l.revision LIMIT ?`;

export class SqliteStatements {
  readonly #get: StatementSync;
  readonly #revision: StatementSync;
  readonly #list: { from: StatementSync; after: StatementSync };
  readonly #past: { from: StatementSync; after: StatementSync };
  readonly #count: StatementSync;
  readonly #backlog: StatementSync;
  readonly #log: StatementSync;
  readonly #setCurrent: StatementSync;
  readonly #dropCurrent: StatementSync;
  readonly #dropSuperseded: StatementSync;
  readonly #dropDeleted: StatementSync;
  readonly #setCompacted: StatementSync;

  constructor(readonly db: DatabaseSync, readonly codec: ValueCodec = plainCodec) {
    this.#get = db.prepare(
      "SELECT c.key, c.revision, l.value FROM current c JOIN log l ON l.revision = c.revision WHERE c.key = ?",
    );
    this.#revision = db.prepare("SELECT revision FROM current WHERE key = ?");
    this.#list = { from: db.prepare(LIST(">=")), after: db.prepare(LIST(">")) };
    this.#past = { from: db.prepare(LIST_PAST(">=")), after: db.prepare(LIST_PAST(">")) };
    this.#count = db.prepare("SELECT count(*) AS n FROM current WHERE key > ? AND key < ?");
    this.#backlog = db.prepare(BACKLOG);
    this.#log = db.prepare("INSERT INTO log (revision, key, previous, deleted, value) VALUES (?, ?, ?, ?, ?)");
    this.#setCurrent = db.prepare("INSERT OR REPLACE INTO current (key, revision) VALUES (?, ?)");
    this.#dropCurrent = db.prepare("DELETE FROM current WHERE key = ?");
    this.#dropSuperseded = db.prepare(
      "DELETE FROM log WHERE revision IN (SELECT previous FROM log WHERE revision > ? AND revision <= ? AND previous > 0)",
    );
    this.#dropDeleted = db.prepare("DELETE FROM log WHERE deleted = 1 AND revision > ? AND revision <= ?");
    this.#setCompacted = db.prepare("UPDATE meta SET number = ? WHERE name = 'compacted'");
  }

  /** Returns the current revision and the revision up to which the history has been compacted. */
  revisions(): { current: number; compacted: number } {
    const compacted = Number(this.db.prepare("SELECT number FROM meta WHERE name = 'compacted'").get()!["number"]);
    const last = Number(this.db.prepare("SELECT max(revision) AS n FROM log").get()!["n"] ?? 0);
    // If the latest revision was a delete, compaction may have removed its row.
    return { current: Math.max(last, compacted), compacted };
  }

  get(key: string): StoredValue | undefined {
    // SQLite would truncate the key at the NUL character and match a different key.
    if (key.includes("\u0000")) return undefined;
    const row = this.#get.get(key);
    return row && this.#toStored(row);
  }

  /** Returns the current revision of a key, or 0 if the key does not exist. */
  getRevision(key: string): number {
    if (key.includes("\u0000")) return 0;
    return Number(this.#revision.get(key)?.["revision"] ?? 0);
  }

  list(prefix: string, after: string | undefined, limit: number, read?: ValueReader): Page {
    const statement = after === undefined ? this.#list.from : this.#list.after;
    return this.#page(statement.all(after ?? prefix, getUpperBound(prefix), limit + 1), limit, read);
  }

  listAt(prefix: string, after: string | undefined, limit: number, revision: number, read?: ValueReader): Page {
    const statement = after === undefined ? this.#past.from : this.#past.after;
    return this.#page(
      statement.all(after ?? prefix, getUpperBound(prefix), revision, revision, limit + 1),
      limit,
      read,
    );
  }

  countAfter(prefix: string, after: string): number {
    return Number(this.#count.get(after, getUpperBound(prefix))!["n"]);
  }

  /** Yields the events under `prefix` after the revision `from`, reading them one page at a time. */
  *backlog(prefix: string, from: number): Generator<StorageEvent> {
    for (let cursor = from;;) {
      const rows = this.#backlog.all(cursor, prefix, getUpperBound(prefix), BACKLOG_PAGE);
      for (const row of rows) yield this.#toEvent(row);
      if (rows.length < BACKLOG_PAGE) return;
      cursor = Number(rows.at(-1)!["revision"]);
    }
  }

  /** Stores a new value. `previous` is the revision that it replaces, or 0 for a create. */
  put(key: string, value: string, previous: number, revision: number): void {
    this.#log.run(revision, key, previous, 0, this.codec.encode(key, value));
    this.#setCurrent.run(key, revision);
  }

  /** Records a delete. The key's last value remains in the row of the revision `previous`. */
  remove(key: string, previous: number, revision: number): void {
    this.#log.run(revision, key, previous, 1, "");
    this.#dropCurrent.run(key);
  }

  /** Deletes the rows that are needed only for the history after `from` and up to `to`. */
  compact(from: number, to: number): void {
    this.#dropSuperseded.run(from, to);
    this.#dropDeleted.run(from, to);
    this.#setCompacted.run(to);
  }

  /** Builds a page from up to `limit + 1` rows. The extra row only shows that more exist, and is not decoded. */
  #page(rows: Row[], limit: number, read?: ValueReader): Page {
    const more = rows.length > limit;
    if (more) rows.pop();
    return { items: rows.map((row) => this.#toStored(row, read)), more };
  }

  #toStored(row: Row, read?: ValueReader): StoredValue {
    const key = row["key"] as string;
    const revision = Number(row["revision"]);
    const decode = (): string => this.#decode(key, row["value"]);
    return { key, value: read ? read(key, revision, decode) : decode(), revision };
  }

  #toEvent(row: Row): StorageEvent {
    const key = row["key"] as string;
    const revision = Number(row["revision"]);
    if (!row["previous"]) return { type: "CREATE", key, value: this.#decode(key, row["value"]), revision };
    const previous = this.#decode(key, row["before"]);
    if (row["deleted"]) return { type: "DELETE", key, value: previous, previous, revision };
    return { type: "UPDATE", key, value: this.#decode(key, row["value"]), previous, revision };
  }

  #decode(key: string, encoded: unknown): string {
    try {
      return this.codec.decode(key, encoded as EncodedValue);
    } catch (error) {
      if (error instanceof StorageUnreadable) throw error;
      throw new StorageUnreadable(key, `the stored bytes are corrupt (${(error as Error).message}). ${CHECK_HINT}`);
    }
  }
}

/** The upper bound of an unbounded key range. SQLite sorts every blob after every text value. */
const NO_END = new Uint8Array(1);

function getUpperBound(prefix: string): string | Uint8Array {
  return prefixEnd(prefix) ?? NO_END;
}
