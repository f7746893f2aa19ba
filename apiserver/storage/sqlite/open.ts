/** Creates, opens and validates the database file of the SQLite store. @module */
import { DatabaseSync } from "node:sqlite";
import { dirname } from "node:path";
import { quoteForShell } from "../../../shared/base/format/mod.ts";
import {
  CLEAN_CLOSE_META_KEY,
  closePreservingWal,
  closeRejectedDatabase,
  enterWalMode,
  findLostRevisions,
  formatLostRevisions,
  isWalMissing,
  readPragma,
  readRevisionMarker,
  syncFolder,
  tryRemove,
} from "./wal.ts";

/** The SQLite `application_id` of Convoy stores, which is "CNVY" in ASCII. */
export const APPLICATION_ID = 0x434e5659;
/** The version of the table layout. Files with any other version are rejected. */
export const SCHEMA_VERSION = 1;

/**
 * The `log` table holds every uncompacted change and the latest state of every key. The `current` table indexes those
 * latest states. `previous` is the revision that a row replaced, or 0 for a create. The last value of a deleted key is
 * in the row that `previous` refers to.
 */
const SCHEMA = `
CREATE TABLE log (
  revision INTEGER PRIMARY KEY,
  key TEXT NOT NULL,
  previous INTEGER NOT NULL,
  deleted INTEGER NOT NULL,
  value NOT NULL
);
CREATE INDEX log_key ON log (key, revision);
CREATE TABLE current (key TEXT PRIMARY KEY, revision INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE meta (name TEXT PRIMARY KEY, number INTEGER NOT NULL) WITHOUT ROWID;
INSERT INTO meta VALUES ('compacted', 1), ('${CLEAN_CLOSE_META_KEY}', 1);
PRAGMA application_id = ${APPLICATION_ID};
PRAGMA user_version = ${SCHEMA_VERSION};
`;

/** The database file cannot be opened. The message states the file, the cause and how to recover. */
export class StorageOpenError extends Error {
  override readonly name = "StorageOpenError";
  constructor(file: string, reason: string, options?: ErrorOptions) {
    super(`Cannot open the store ${file}: ${reason}`, options);
  }
}

/**
 * Opens or creates the database file and locks it until it is closed or the process exits. An unusable file is never
 * replaced with an empty store.
 * @throws StorageOpenError if the file is corrupt, locked, not a Convoy store or of an unsupported schema version.
 */
export function openDatabase(file: string): DatabaseSync {
  if (file === ":memory:") {
    const db = new DatabaseSync(file);
    db.exec(SCHEMA);
    return db;
  }
  const size = getFileSize(file);
  if (size === undefined) createDatabaseFile(file);
  else if (size === 0) {
    throw new StorageOpenError(
      file,
      "the file is empty (0 bytes). Restore it from a backup, or remove it to start with an empty store, which loses all stored objects",
    );
  }
  let db: DatabaseSync | undefined;
  try {
    if (isWalMissing(file) && fileLeavesWalModeOnClose(file)) {
      throw new StorageOpenError(
        file,
        `it was not closed cleanly and the write-ahead log ${file}-wal is missing, so the latest writes are unavailable. ` +
          `Restore the log if possible. ${formatRecoveryHint(file)}`,
      );
    }
    db = connect(file);
    // This takes a file system lock, which is released even if the process is killed.
    db.exec("PRAGMA locking_mode = EXCLUSIVE; BEGIN IMMEDIATE; COMMIT;");
    validateDatabase(file, db);
    const lost = findLostRevisions(file, db);
    if (lost) {
      closePreservingWal(file, db);
      db = undefined;
      throw new StorageOpenError(
        file,
        `${formatLostRevisions(lost)}. Restore the write-ahead log that belongs to this file if possible. ${
          formatRecoveryHint(file)
        }. ` +
          `If you intentionally restored an older copy, remove ${file}-using`,
      );
    }
    enterWalMode(file, db);
    db.exec("PRAGMA cache_size = -2048; PRAGMA journal_size_limit = 67108864;");
    return db;
  } catch (error) {
    if (db) closeRejectedDatabase(file, db);
    throw error instanceof StorageOpenError
      ? error
      : new StorageOpenError(file, describeOpenError(file, error), { cause: error });
  }
}

/** Connects to an existing file. The path is resolved first, because Deno refuses one with a symbolic link in it. */
export function connect(file: string): DatabaseSync {
  return new DatabaseSync(Deno.realPathSync(file));
}

function getFileSize(file: string): number | undefined {
  try {
    const info = Deno.statSync(file);
    if (!info.isFile) throw new StorageOpenError(file, "it is not a file");
    return info.size;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error instanceof StorageOpenError ? error : new StorageOpenError(file, String(error), { cause: error });
  }
}

/** Creates the database under a temporary name first, so that a crash cannot leave a partially initialized store. */
function createDatabaseFile(file: string): void {
  if (getFileSize(`${file}-wal`)) {
    throw new StorageOpenError(
      file,
      `the file is missing, but its write-ahead log ${file}-wal exists. Restore the file, or remove the log to start with an empty store, which loses all stored objects`,
    );
  }
  const written = readRevisionMarker(file);
  if (written !== undefined) {
    throw new StorageOpenError(
      file,
      `the file is missing, but ${file}-using shows that it was in use up to revision ${written}. ` +
        `Restore the file, or remove ${file}-using to start with an empty store, which loses all stored objects`,
    );
  }
  const tempFile = `${file}.${crypto.randomUUID()}.new`;
  try {
    Deno.mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    Deno.writeFileSync(tempFile, new Uint8Array(), { createNew: true, mode: 0o600 });
    const db = connect(tempFile);
    db.exec(`PRAGMA synchronous = FULL; BEGIN; ${SCHEMA} COMMIT;`);
    db.close();
    // Unlike a rename, a link cannot overwrite the file of another process that is starting concurrently.
    Deno.linkSync(tempFile, file);
    syncFolder(dirname(file));
  } catch (error) {
    if (!(error instanceof Deno.errors.AlreadyExists)) {
      throw new StorageOpenError(file, String(error), { cause: error });
    }
  } finally {
    tryRemove(tempFile);
  }
}

/** Runs {@link leavesWalModeOnClose} on a copy of the file, because opening the original would create a new WAL. */
function fileLeavesWalModeOnClose(file: string): boolean {
  const folder = Deno.makeTempDirSync({ prefix: "convoy-open-" });
  let copy: DatabaseSync | undefined;
  try {
    Deno.copyFileSync(file, `${folder}/copy`);
    copy = connect(`${folder}/copy`);
    return leavesWalModeOnClose(copy);
  } finally {
    copy?.close();
    Deno.removeSync(folder, { recursive: true });
  }
}

/** Reports whether the store leaves WAL mode when it is closed cleanly. Returns false if the store is unreadable. */
export function leavesWalModeOnClose(db: DatabaseSync): boolean {
  try {
    return db.prepare("SELECT 1 FROM meta WHERE name = ?").get(CLEAN_CLOSE_META_KEY) !== undefined;
  } catch {
    return false;
  }
}

function validateDatabase(file: string, db: DatabaseSync): void {
  if (readPragma(db, "application_id") !== APPLICATION_ID) {
    throw new StorageOpenError(file, "the SQLite file belongs to another program. Specify a different file");
  }
  const version = Number(readPragma(db, "user_version"));
  if (version !== SCHEMA_VERSION) {
    throw new StorageOpenError(
      file,
      `it has schema version ${version} but this version of Convoy supports only ${SCHEMA_VERSION}. Run the version of Convoy that wrote it`,
    );
  }
  const result = String(readPragma(db, "quick_check(1)"));
  if (result !== "ok") throw new StorageOpenError(file, `it is damaged (${result}). ${formatRecoveryHint(file)}`);
}

function formatRecoveryHint(file: string): string {
  return `To recover, restore the store from a backup, or find out which objects can be salvaged: convoy storage check --storage sqlite:${
    quoteForShell(file)
  }`;
}

function describeOpenError(file: string, error: unknown): string {
  const { message, errcode } = error as { message: string; errcode?: number };
  if (/locked|busy/i.test(message)) {
    return "it is locked by another process. Stop that process, or specify a different file";
  }
  if (errcode === 26 || /not a database/i.test(message)) {
    return `it is not an SQLite file, or it is damaged. ${formatRecoveryHint(file)}`;
  }
  if (/malformed|corrupt/i.test(message)) return `it is damaged (${message}). ${formatRecoveryHint(file)}`;
  return message;
}
