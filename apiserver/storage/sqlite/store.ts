/**
 * The embedded store. It uses one SQLite file in WAL mode and syncs every write to disk before acknowledging it.
 * @module
 */
import { statfsSync } from "node:fs";
import { type Clock, systemClock } from "../../../shared/base/runtime/mod.ts";
import {
  type ListOptions,
  type Storage,
  StorageClosed,
  StorageCompacted,
  StorageConflict,
  StorageDiskError,
  type StorageEvent,
  StorageFuture,
  type StoragePage,
  StorageUnreadable,
  type StoredValue,
} from "../contract.ts";
import { checkKey, compareKeys } from "../keys.ts";
import { GroupCommit, WriteRejected } from "../group_commit.ts";
import { type HistoryLimits, RevisionTimes } from "../history.ts";
import { closeDatabase, RevisionMarker } from "./wal.ts";
import { openDatabase } from "./open.ts";
import { SqliteStatements } from "./statements.ts";
import { Summaries } from "./summaries.ts";
import type { ValueCodec } from "../value_codec.ts";
import { createEvent, WatchHub } from "../watch_hub.ts";
import { WriteFailure } from "../write_failure.ts";

export interface SqliteStorageOptions {
  history?: Partial<HistoryLimits>;
  /** @default systemClock */
  clock?: Clock;
  /** The maximum file size in pages of 4096 bytes, beyond which writes fail. Defaults to SQLite's limit. */
  maxPages?: number;
  /** Encodes values before they are written to the file. @default plainCodec */
  codec?: ValueCodec;
  /** Called after each transaction with the number of its writes and its duration in seconds. */
  onCommit?(writes: number, seconds: number): void;
}

/** Limits the revisions compacted in one transaction, so that compaction does not delay writes for long. */
const MAX_COMPACT_REVISIONS = 1_000;
/** Compaction waits until at least this many revisions can be discarded. */
const MIN_COMPACT_REVISIONS = 100;
/** Covers the revisions that clients saw between a backup and the loss of the store. */
const RAISE_MARGIN = 1_000_000;

/**
 * Stores objects in a SQLite file, which one process locks for itself. The store keeps only SQLite's 2 MiB page cache
 * and the {@link Summaries} in memory.
 */
export class SqliteStorage implements Storage {
  readonly #sql: SqliteStatements;
  readonly #hub = new WatchHub();
  readonly #summaries = new Summaries();
  readonly #limits: HistoryLimits;
  readonly #times: RevisionTimes;
  readonly #group: GroupCommit;
  readonly #writeFailure: WriteFailure;
  readonly #revisionMarker: RevisionMarker | undefined;
  /** The latest committed revision. */
  #revision: number;
  /** The latest revision including the writes of the open transaction. */
  #next: number;
  #compacted: number;
  #events: StorageEvent[] = [];
  #closing: Promise<void> | undefined;

  /** @throws StorageOpenError if {@link openDatabase} rejects the file. */
  constructor(readonly file: string, readonly options: SqliteStorageOptions = {}) {
    this.#limits = { count: 20_000, ageMs: 600_000, ...options.history };
    this.#times = new RevisionTimes(options.clock ?? systemClock);
    this.#writeFailure = new WriteFailure(options.clock ?? systemClock);
    const db = openDatabase(file);
    if (options.maxPages) db.exec(`PRAGMA max_page_count = ${Math.trunc(options.maxPages)}`);
    // Plaintext written before encryption was enabled must not remain in freed pages.
    if (options.codec) db.exec("PRAGMA secure_delete = ON");
    this.#sql = new SqliteStatements(db, options.codec);
    const { current, compacted } = this.#sql.revisions();
    this.#revision = this.#next = current;
    this.#compacted = compacted;
    this.#times.record(current);
    this.#revisionMarker = file === ":memory:" ? undefined : new RevisionMarker(file, current);
    this.#group = this.#createGroupCommit();
  }

  async get(key: string): Promise<StoredValue | undefined> {
    this.#assertOpen();
    return this.#sql.get(key);
  }

  async list(prefix: string, options: ListOptions = {}): Promise<StoragePage> {
    this.#assertOpen();
    const revision = options.revision ?? this.#revision;
    if (revision > this.#revision) throw new StorageFuture(this.#revision);
    if (revision < this.#compacted) throw new StorageCompacted(this.#compacted);
    const after = options.after !== undefined && compareKeys(options.after, prefix) >= 0 ? options.after : undefined;
    const limit = Math.min(options.limit || Infinity, Number.MAX_SAFE_INTEGER - 1);
    const present = revision === this.#revision;
    const read = this.#summaries.createReader(prefix, options);
    const { items, more } = present
      ? this.#sql.list(prefix, after, limit, read)
      : this.#sql.listAt(prefix, after, limit, revision, read);
    if (!more) return { items, revision, more };
    const remaining = present ? { remaining: this.#sql.countAfter(prefix, items.at(-1)!.key) } : {};
    return { items, revision, more: true, ...remaining };
  }

  async create(key: string, value: string): Promise<StoredValue> {
    checkKey(key);
    return this.#write(() => {
      if (this.#sql.getRevision(key)) throw this.#conflict(key);
      const revision = ++this.#next;
      this.#sql.put(key, value, 0, revision);
      this.#events.push({ type: "CREATE", key, value, revision });
      return { key, value, revision };
    });
  }

  update(key: string, value: string, expected: number): Promise<StoredValue> {
    return this.#write(() => {
      const previous = this.#requireRevision(key, expected);
      const revision = ++this.#next;
      this.#sql.put(key, value, expected, revision);
      if (previous) this.#events.push(createEvent(key, revision, value, previous.value));
      return { key, value, revision };
    });
  }

  delete(key: string, expected: number): Promise<number> {
    return this.#write(() => {
      const previous = this.#requireRevision(key, expected);
      const revision = ++this.#next;
      this.#sql.remove(key, expected, revision);
      if (previous) this.#events.push(createEvent(key, revision, undefined, previous.value));
      return revision;
    });
  }

  async watch(
    prefix: string,
    from: number,
    onEvent: (event: StorageEvent) => void,
    onLost?: (error: Error) => void,
  ): Promise<() => void> {
    this.#assertOpen();
    if (from < this.#compacted) throw new StorageCompacted(this.#compacted);
    return this.#hub.add(prefix, from, this.#sql.backlog(prefix, from), onEvent, onLost);
  }

  async currentRevision(): Promise<number> {
    this.#assertOpen();
    return this.#revision;
  }

  async compact(revision: number): Promise<void> {
    await this.#write(() => {
      const until = Math.min(revision, this.#revision);
      if (until <= this.#compacted) return;
      this.#sql.compact(this.#compacted, until);
      this.#compacted = until;
    });
  }

  async raiseRevision(revision: number): Promise<number> {
    await this.#write(() => {
      const raised = Math.max(this.#next, revision + RAISE_MARGIN);
      this.#sql.compact(this.#compacted, raised);
      this.#next = this.#compacted = raised;
    });
    return 0;
  }

  /** Rebuilds the file and truncates the WAL to erase old values. The cost grows with the file size. */
  async scrub(): Promise<void> {
    this.#assertOpen();
    await this.#group.idle();
    this.#assertOpen();
    this.#sql.db.exec("VACUUM; PRAGMA wal_checkpoint(TRUNCATE);");
  }

  /** Commits the queued writes, terminates the watches and unlocks the file. */
  close(): Promise<void> {
    this.#closing ??= this.#group.idle().then(() => {
      this.#hub.close(new StorageClosed());
      this.#revisionMarker?.close();
      closeDatabase(this.file, this.#sql.db);
    });
    return this.#closing;
  }

  #assertOpen(): void {
    if (this.#closing) throw new StorageClosed();
  }

  describeWriteProblem(): string | undefined {
    // Small writes can still succeed on a full disk, because SQLite reuses its write-ahead log.
    return this.file !== ":memory:" && isDiskFull(this.file) ? DISK_FULL : this.#writeFailure.message;
  }

  async #write<T>(run: () => T): Promise<T> {
    this.#assertOpen();
    try {
      return await this.#group.add(run);
    } catch (error) {
      const diskError = toDiskError(error);
      if (diskError) this.#writeFailure.record(diskError.message);
      throw diskError ?? error;
    }
  }

  /** Verifies that the key is at the revision `expected`. Returns the current value only if a watcher needs it. */
  #requireRevision(key: string, expected: number): StoredValue | undefined {
    const revision = this.#sql.getRevision(key);
    if (revision === 0 || revision !== expected) throw this.#conflict(key);
    return this.#hub.isWatched(key) ? this.#readInTransaction(key) : undefined;
  }

  #conflict(key: string): WriteRejected {
    return new WriteRejected(new StorageConflict(this.#readInTransaction(key)));
  }

  /** Reads a value inside a transaction. An unreadable value rejects only this write, not the entire batch. */
  #readInTransaction(key: string): StoredValue | undefined {
    try {
      return this.#sql.get(key);
    } catch (error) {
      throw error instanceof StorageUnreadable ? new WriteRejected(error) : error;
    }
  }

  #createGroupCommit(): GroupCommit {
    const { db } = this.#sql;
    let compacted = this.#compacted;
    let started = 0;
    return new GroupCommit({
      begin: () => {
        started = performance.now();
        compacted = this.#compacted;
        db.exec("BEGIN IMMEDIATE");
      },
      commit: () => {
        this.#compactIncrementally();
        db.exec("COMMIT");
      },
      rollback: () => {
        this.#next = this.#revision;
        this.#compacted = compacted;
        this.#events = [];
        try {
          if (db.isTransaction) db.exec("ROLLBACK");
        } catch {
          // SQLite has already rolled back. The writes are rejected with the original error.
        }
      },
      committed: () => {
        const writes = this.#next - Math.max(this.#revision, this.#compacted);
        this.#revision = this.#next;
        this.#revisionMarker?.record(this.#revision);
        this.#times.record(this.#revision);
        if (writes > 0) this.#writeFailure.record(undefined);
        const events = this.#events;
        this.#events = [];
        this.options.onCommit?.(writes, (performance.now() - started) / 1000);
        for (const event of events) this.#hub.publish(event);
      },
    });
  }

  /** Compacts a bounded number of the revisions that exceed the history limits. */
  #compactIncrementally(): void {
    const target = Math.max(this.#revision - this.#limits.count, this.#times.olderThan(this.#limits.ageMs));
    if (target - this.#compacted < MIN_COMPACT_REVISIONS) return;
    const until = Math.min(target, this.#compacted + MAX_COMPACT_REVISIONS);
    this.#sql.compact(this.#compacted, until);
    this.#compacted = until;
  }
}

const DISK_FULL = "the API server's storage disk is full: free up space on it";
/** Less space than this does not hold an ordinary transaction. */
const MIN_FREE_BYTES = 256 * 1024;

function isDiskFull(file: string): boolean {
  try {
    const { blocks, bavail, bsize } = statfsSync(file);
    // Some network file systems report no sizes.
    return blocks > 0 && bavail * bsize < MIN_FREE_BYTES;
  } catch {
    return false;
  }
}

/** Maps SQLite's messages to messages for clients, because node:sqlite identifies disk errors only by their text. */
const DISK_ERRORS: Readonly<Record<string, string>> = {
  "database or disk is full": DISK_FULL,
  "disk I/O error": "the API server's storage disk reported an I/O error: check the disk",
  "attempt to write a readonly database": "the API server's database file is read-only: remount its volume as writable",
};

function toDiskError(error: unknown): StorageDiskError | undefined {
  const message = error instanceof Error && Object.hasOwn(DISK_ERRORS, error.message) && DISK_ERRORS[error.message];
  return message ? new StorageDiskError(message, { cause: error }) : undefined;
}
