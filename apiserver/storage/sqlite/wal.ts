/**
 * Detects a missing or incomplete write-ahead log (FILE-wal). Without these checks, SQLite would silently open an older
 * or empty state.
 *
 * An open store is in WAL mode, which is recorded in the file header, and a cleanly closed store is not. While the mode
 * is changing, the WAL may be absent although no data is missing. The marker FILE-whole exists during that time.
 *
 * SQLite silently ignores the part of a WAL that follows a corrupt entry. To detect this, the marker FILE-using records
 * the latest acknowledged revision. It is written after each commit and is not synced, so it is never ahead of the WAL.
 * @module
 */
import type { DatabaseSync } from "node:sqlite";
import { dirname } from "node:path";
import { existsSync } from "node:fs";

/**
 * The `meta` row of stores that leave WAL mode when closed. Older stores lack it and are not checked for a missing WAL.
 */
export const CLEAN_CLOSE_META_KEY = "closes";

/** Reports whether the store was not closed cleanly and its WAL is missing. It does not modify any file. */
export function isWalMissing(file: string): boolean {
  return isInWalMode(file) && !existsSync(`${file}-wal`) && !existsSync(`${file}-whole`);
}

/** The latest acknowledged revision and the lower revision that is actually readable. */
interface LostRevisions {
  written: number;
  readable: number;
}

/**
 * Detects acknowledged revisions that are missing after an unclean shutdown. `db` is the open `file` or a copy of it.
 */
export function findLostRevisions(file: string, db: DatabaseSync): LostRevisions | undefined {
  const written = readPragma(db, "journal_mode") === "wal" ? readRevisionMarker(file) : undefined;
  if (written === undefined) return undefined;
  const { readable } = db.prepare(`
    SELECT max(coalesce((SELECT max(revision) FROM log), 0), (SELECT number FROM meta WHERE name = 'compacted')) AS readable
  `).get() as { readable: number };
  return readable < written ? { written, readable } : undefined;
}

export function formatLostRevisions({ written, readable }: LostRevisions): string {
  return `revision ${written} was committed, but the latest readable revision is ${readable}, so the write-ahead log is damaged or outdated`;
}

/** Returns the revision recorded in FILE-using, or undefined if the marker is missing or contains no revision. */
export function readRevisionMarker(file: string): number | undefined {
  try {
    const text = Deno.readTextFileSync(`${file}-using`);
    return /^\d{20}\n$/.test(text) ? Number(text) : undefined;
  } catch {
    return undefined;
  }
}

export class RevisionMarker {
  readonly #file: Deno.FsFile;

  constructor(file: string, revision: number) {
    this.#file = Deno.openSync(`${file}-using`, { write: true, create: true, mode: 0o600 });
    this.record(revision);
  }

  record(revision: number): void {
    try {
      this.#file.seekSync(0, Deno.SeekMode.Start);
      this.#file.writeSync(new TextEncoder().encode(`${String(revision).padStart(20, "0")}\n`));
    } catch {
      // The write can fail on a full disk. A marker that lags behind the WAL is harmless.
    }
  }

  close(): void {
    this.#file.close();
  }
}

/** Switches a database to WAL mode. The process must already hold its lock. */
export function enterWalMode(file: string, db: DatabaseSync): void {
  // Remove a marker left by an earlier file of the same name. The mode is queried through SQLite, because opening and
  // closing the file directly would release this process's lock.
  if (readPragma(db, "journal_mode") !== "wal") tryRemove(`${file}-using`);
  const fresh = !existsSync(`${file}-wal`);
  if (fresh) touch(`${file}-whole`);
  db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; BEGIN IMMEDIATE; COMMIT;");
  // Rename the marker instead of deleting it, because renaming it back works even on a full disk.
  if (existsSync(`${file}-whole`)) Deno.renameSync(`${file}-whole`, `${file}-using`);
  else touch(`${file}-using`);
}

/** Checkpoints the WAL and closes the database, so that the file is self-contained. */
export function closeDatabase(file: string, db: DatabaseSync): void {
  try {
    if (file !== ":memory:") leaveWalMode(file, db);
  } catch {
    // The checkpoint can fail on a full disk. The WAL is then preserved and replayed at the next start.
  }
  db.close();
  if (file !== ":memory:" && !isInWalMode(file)) tryRemove(`${file}-whole`);
}

/**
 * Closes a database that failed validation. If SQLite checkpoints and deletes the WAL, the file is marked as complete.
 */
export function closeRejectedDatabase(file: string, db: DatabaseSync): void {
  const hadWal = existsSync(`${file}-wal`);
  db.close();
  if (hadWal && isWalMissing(file)) touch(`${file}-whole`);
}

/** Closes a database whose WAL is incomplete, and preserves both files unchanged for recovery. */
export function closePreservingWal(file: string, db: DatabaseSync): void {
  const names = [file, `${file}-wal`];
  try {
    // SQLite always checkpoints the WAL on close, so copy both files and restore them afterward.
    for (const name of names) Deno.copyFileSync(name, `${name}-kept`);
  } catch {
    // Copying can fail on a full disk. FILE-using still shows that revisions are missing.
    for (const name of names) tryRemove(`${name}-kept`);
    return closeRejectedDatabase(file, db);
  }
  db.close();
  for (const name of names) Deno.renameSync(`${name}-kept`, name);
}

export function readPragma(db: DatabaseSync, pragma: string): unknown {
  return Object.values(db.prepare(`PRAGMA ${pragma}`).get() ?? {})[0];
}

function leaveWalMode(file: string, db: DatabaseSync): void {
  const { busy } = db.prepare("PRAGMA wal_checkpoint(TRUNCATE)").get() as { busy: number };
  if (busy !== 0) return;
  Deno.renameSync(`${file}-using`, `${file}-whole`);
  syncFolder(dirname(file));
  db.exec("PRAGMA journal_mode = DELETE");
}

/** Reads the write version from the SQLite file header, where 2 means WAL mode. */
function isInWalMode(file: string): boolean {
  const header = new Uint8Array(20);
  try {
    using handle = Deno.openSync(file);
    return handle.readSync(header) === 20 && header[18] === 2;
  } catch {
    return false;
  }
}

function touch(file: string): void {
  Deno.openSync(file, { write: true, create: true, mode: 0o600 }).close();
}

export function tryRemove(file: string): void {
  try {
    Deno.removeSync(file);
  } catch {
    // The file does not exist.
  }
}

/** Syncs a directory so that created and renamed files survive a power loss. */
export function syncFolder(folder: string): void {
  using handle = Deno.openSync(folder);
  handle.syncSync();
}
