/** Implements migration sources and targets for SQLite and etcd. @module */
import type { DatabaseSync } from "node:sqlite";
import { dirname } from "node:path";
import { quoteForShell } from "../../shared/base/format/mod.ts";
import type { EtcdStorageOptions } from "./etcd/mod.ts";
import { listStoragePages, type MigrationSource, type MigrationTarget } from "./migrate.ts";
import { SqliteStorage } from "./sqlite/store.ts";
import { checkSqliteFile } from "./sqlite/check.ts";
import { closeDatabase, syncFolder } from "./sqlite/wal.ts";
import { openDatabase } from "./sqlite/open.ts";
import { SqliteStatements } from "./sqlite/statements.ts";
import { lacksKeys, type ValueCodec } from "./value_codec.ts";
import { unlessThrown } from "../../shared/base/errors/mod.ts";

/** The number of objects per transaction when writing a new SQLite file. */
const BATCH_SIZE = 500;

/** A migration source or target that the caller must close. */
export type Closable<T> = T & { close(): Promise<void> };

/**
 * Opens the SQLite file of a stopped server as a source. It is checked first, so corruption cannot silently drop
 * objects.
 * @throws Error if the file is corrupt or another process is using it.
 */
export async function openSqliteSource(
  file: string,
  codec: ValueCodec | undefined,
): Promise<Closable<MigrationSource>> {
  const options = codec ? { codec } : {};
  // Verify that the file is not locked before checking it, because a file that is being written appears corrupt.
  await new SqliteStorage(file, options).close();
  const { problems: [problem] } = checkSqliteFile(file, options);
  if (problem) {
    const location = problem.key === undefined ? "" : `${problem.key}: `;
    throw new Error(
      `Cannot migrate the store ${file}: ${location}${problem.message}.` +
        (lacksKeys(problem) ? "" : ` For details, run convoy storage check --storage sqlite:${quoteForShell(file)}`),
    );
  }
  const store = new SqliteStorage(file, options);
  return { pages: () => listStoragePages(store), revision: () => store.currentRevision(), close: () => store.close() };
}

/**
 * Creates a SQLite target, which is written under a temporary name until it is complete.
 * @throws Error if `file` already exists.
 */
export function createSqliteTarget(file: string, codec: ValueCodec | undefined): Closable<MigrationTarget> {
  const tempFile = `${file}.migrating`;
  assertNotExists(file);
  let db: DatabaseSync | undefined;
  let sql: SqliteStatements;
  let revision = 0;
  let uncommitted = 0;
  const commit = () => {
    if (uncommitted > 0) db!.exec("COMMIT");
    uncommitted = 0;
  };
  const close = () => {
    if (db) closeDatabase(tempFile, db);
    db = undefined;
  };
  return {
    async begin(startRevision) {
      removeDatabaseFiles(tempFile);
      db = openDatabase(tempFile);
      sql = new SqliteStatements(db, codec);
      revision = startRevision;
    },
    checkSize() {},
    async put(key, value) {
      if (uncommitted === 0) db!.exec("BEGIN");
      sql.put(key, value, 0, ++revision);
      if (++uncommitted === BATCH_SIZE) commit();
    },
    async *pages() {
      commit();
      let page: ReturnType<SqliteStatements["list"]> | undefined;
      do {
        page = sql.list("", page?.items.at(-1)?.key, BATCH_SIZE);
        yield page.items;
      } while (page.more);
    },
    revision: async () => revision,
    async end() {
      commit();
      sql.compact(0, revision);
      close();
      // Unlike a rename, a link does not overwrite a file that was created during the migration.
      try {
        Deno.linkSync(tempFile, file);
      } catch (error) {
        if (error instanceof Deno.errors.AlreadyExists) assertNotExists(file);
        throw error;
      }
      Deno.removeSync(tempFile);
      syncFolder(dirname(file));
    },
    async close() {
      if (!db) return;
      commit();
      close();
      removeDatabaseFiles(tempFile);
    },
  };
}

/** Opens a store in etcd as a source. @throws Error if it is empty or a migration into it is incomplete. */
export async function openEtcdSource(
  endpoints: readonly string[],
  options: EtcdStorageOptions,
): Promise<Closable<MigrationSource>> {
  const { EtcdBulk } = await import("./etcd/bulk.ts");
  const bulk = new EtcdBulk(endpoints, options);
  try {
    const { objects, migration } = await bulk.readState();
    if (migration !== undefined) {
      throw new Error(
        `Cannot migrate from the etcd prefix ${bulk.prefix}: a migration into this store is incomplete. Wait for that migration, or run it again if it was interrupted`,
      );
    }
    if (objects === 0) {
      throw new Error(`Cannot migrate from etcd: there are no objects under ${bulk.prefix}. Check --etcd-prefix`);
    }
  } catch (error) {
    bulk.close();
    throw error;
  }
  return {
    pages: () => bulk.pages(),
    revision: async () => (await bulk.readState()).revision,
    close: async () => bulk.close(),
  };
}

/**
 * Opens a store in etcd as a target. `from` describes the source and is recorded in the migration marker.
 * @throws Error if the store contains objects, unless `replace` is set or an earlier migration into it was interrupted.
 */
export async function openEtcdTarget(
  endpoints: readonly string[],
  options: EtcdStorageOptions,
  { replace, from }: { replace: boolean; from: string },
): Promise<Closable<MigrationTarget>> {
  const { EtcdBulk } = await import("./etcd/bulk.ts");
  const bulk = new EtcdBulk(endpoints, options);
  try {
    const { objects, migration } = await bulk.readState();
    if (objects > 0 && migration === undefined && !replace) {
      throw new Error(
        `Cannot migrate to etcd: there are ${objects} objects under ${bulk.prefix}. Choose another --etcd-prefix, or delete them first with --replace, which permanently destroys them`,
      );
    }
  } catch (error) {
    bulk.close();
    throw error;
  }
  return {
    async begin(revision, onProgress) {
      await bulk.checkRaise(revision);
      await bulk.begin(JSON.stringify({ from }));
      onProgress("clear", 0, 0);
      await bulk.clear();
      let total = 0;
      await bulk.raiseRevision(
        revision,
        (remaining) => onProgress("raise", (total = Math.max(total, remaining)) - remaining, total),
      );
    },
    checkSize: (key, value) => bulk.checkSize(key, value),
    put: (key, value, writeOptions) => bulk.put(key, value, writeOptions),
    pages: () => bulk.pages(),
    revision: async () => (await bulk.readState()).revision,
    end: () => bulk.end(),
    close: async () => bulk.close(),
  };
}

function assertNotExists(file: string): void {
  for (const name of [file, `${file}-wal`]) {
    try {
      Deno.lstatSync(name);
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) continue;
      throw error;
    }
    throw new Error(`Cannot migrate to sqlite:${file}: the file ${name} already exists. Specify a different path`);
  }
}

function removeDatabaseFiles(file: string): void {
  for (const name of [file, `${file}-wal`, `${file}-shm`, `${file}-using`, `${file}-whole`]) {
    unlessThrown(Deno.errors.NotFound, () => Deno.removeSync(name));
  }
}
