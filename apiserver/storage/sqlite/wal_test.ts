import assert from "node:assert/strict";
import { withTempDir } from "../../../tests/support/storage/temp_dir.ts";
import { checkSqliteFile } from "./check.ts";
import { SqliteStorage } from "./store.ts";
import { StorageOpenError } from "./open.ts";

const value = (name: string, n = 0) => JSON.stringify({ metadata: { name, n }, data: "x".repeat(400) });

/** Copies the files of an open store to simulate the state that a killed process leaves behind. */
async function copyStoreFiles(from: string, to: string, suffixes: string[]): Promise<void> {
  for (const suffix of suffixes) await Deno.copyFile(from + suffix, to + suffix);
}

Deno.test("SqliteStorage and checkSqliteFile reject a file whose WAL is missing, on every attempt", () =>
  withTempDir(async (folder) => {
    const file = `${folder}/a.db`;
    const killed = `${folder}/killed.db`;
    const bare = `${folder}/bare.db`;
    const store = new SqliteStorage(file);
    for (let i = 0; i < 20; i++) await store.create(`/g/r/k${i}`, value(`k${i}`));
    await copyStoreFiles(file, killed, ["", "-wal", "-using"]);
    await copyStoreFiles(file, bare, [""]);
    await store.close();
    await Deno.rename(`${killed}-wal`, `${killed}-kept`);
    for (const lost of [killed, bare]) {
      const before = await Deno.readFile(lost);
      for (let i = 0; i < 2; i++) {
        assert.throws(
          () => new SqliteStorage(lost),
          (e) =>
            e instanceof StorageOpenError && /write-ahead log .*-wal is missing/.test(e.message) &&
            /storage check/.test(e.message),
        );
        assert.match(checkSqliteFile(lost).problems[0]!.message, /-wal is missing/);
      }
      assert.deepEqual(await Deno.readFile(lost), before);
    }
    assert.equal(
      checkSqliteFile(bare, { salvageTo: `${folder}/new.db` }).salvaged,
      undefined,
      "all objects were in the WAL",
    );
    await Deno.rename(`${killed}-kept`, `${killed}-wal`);
    const restored = new SqliteStorage(killed);
    assert.equal((await restored.list("/g/r/")).items.length, 20);
    await restored.close();
  }));

Deno.test("SqliteStorage and checkSqliteFile reject a corrupt, truncated or outdated WAL", () =>
  withTempDir(async (folder) => {
    const file = `${folder}/a.db`;
    const store = new SqliteStorage(file);
    for (let i = 0; i < 50; i++) await store.create(`/g/r/k${i}`, value(`k${i}`));
    await copyStoreFiles(file, `${folder}/old.db`, ["", "-wal"]);
    for (let i = 50; i < 100; i++) await store.create(`/g/r/k${i}`, value(`k${i}`));
    await copyStoreFiles(file, `${folder}/whole.db`, ["", "-wal", "-using"]);
    for (const name of ["bit", "cut", "old"]) await copyStoreFiles(file, `${folder}/${name}.db`, ["-using"]);
    for (const name of ["bit", "cut"]) await copyStoreFiles(file, `${folder}/${name}.db`, ["", "-wal"]);
    await store.close();
    const log = await Deno.readFile(`${folder}/bit.db-wal`);
    log[log.length >> 1]! ^= 1;
    await Deno.writeFile(`${folder}/bit.db-wal`, log);
    await Deno.truncate(`${folder}/cut.db-wal`, log.length >> 1);

    for (const name of ["bit", "cut", "old"]) {
      const lost = `${folder}/${name}.db`;
      const before = [await Deno.readFile(lost), await Deno.readFile(`${lost}-wal`)];
      for (let i = 0; i < 2; i++) {
        assert.throws(() => new SqliteStorage(lost), (e) => {
          assert.ok(e instanceof StorageOpenError);
          assert.match(e.message, /revision 101 was committed, but the latest readable revision is \d+.*storage check/);
          return true;
        }, name);
        const report = checkSqliteFile(lost);
        assert.match(
          report.problems[0]!.message,
          /revision 101 was committed, but the latest readable revision is \d+/,
          name,
        );
      }
      assert.deepEqual(
        [await Deno.readFile(lost), await Deno.readFile(`${lost}-wal`)],
        before,
        "the files are not modified",
      );
      const { salvaged } = checkSqliteFile(lost, { salvageTo: `${folder}/${name}.new` });
      assert.ok(salvaged!.objects >= 20 && salvaged!.objects < 100, `${name}: ${salvaged!.objects}`);
      assert.match(salvaged!.lost[0]!, /lost objects may be incomplete/);
      assert.ok(salvaged!.revision > 1_000_000, "clients that saw the lost revisions must relist");
      await new SqliteStorage(`${folder}/${name}.new`).close();
    }
    // Removing the marker, as the error message suggests, allows an intentional restore of an older copy.
    await Deno.remove(`${folder}/old.db-using`);
    const old = new SqliteStorage(`${folder}/old.db`);
    assert.equal((await old.list("/g/r/")).items.length, 50);
    await old.close();
    const intact = new SqliteStorage(`${folder}/whole.db`);
    assert.equal((await intact.list("/g/r/")).items.length, 100);
    await intact.close();
    // A cleanly closed file opens even if an earlier file of the same name left a marker behind.
    await Deno.copyFile(`${folder}/old.db`, `${folder}/bit.db`);
    await Deno.remove(`${folder}/bit.db-wal`);
    await new SqliteStorage(`${folder}/bit.db`).close();
  }));

Deno.test("SqliteStorage does not create an empty store when the file of an open store has disappeared", () =>
  withTempDir(async (folder) => {
    const file = `${folder}/a.db`;
    const missing = `${folder}/gone.db`;
    const store = new SqliteStorage(file);
    await store.create("/g/r/k", value("k"));
    await copyStoreFiles(`${file}-using`, `${missing}-using`, [""]);
    await store.close();
    for (let i = 0; i < 2; i++) {
      assert.throws(
        () => new SqliteStorage(missing),
        (e) =>
          e instanceof StorageOpenError && /is missing, but .*-using shows .* revision 2\. Restore/.test(e.message),
      );
    }
    await Deno.remove(`${missing}-using`);
    await new SqliteStorage(missing).close();
  }));

Deno.test("SqliteStorage reopens a file after a clean close, or after a kill during startup or shutdown", () =>
  withTempDir(async (folder) => {
    const file = `${folder}/a.db`;
    for (let i = 0; i < 3; i++) {
      const store = new SqliteStorage(file);
      await store.create(`/g/r/k${i}`, value(`k${i}`));
      await store.close();
    }
    assert.deepEqual([...Deno.readDirSync(folder)].map((e) => e.name), ["a.db"]);
    await copyStoreFiles(file, `${folder}/alone.db`, [""]);
    const alone = new SqliteStorage(`${folder}/alone.db`);
    assert.equal((await alone.list("/g/r/")).items.length, 3);
    await copyStoreFiles(`${folder}/alone.db`, `${folder}/early.db`, ["", "-wal", "-using"]);
    await alone.close();
    const early = new SqliteStorage(`${folder}/early.db`);
    assert.equal((await early.list("/g/r/")).items.length, 3);
    await early.close();
    // Simulate a kill after the final checkpoint and before the database leaves WAL mode.
    const store = new SqliteStorage(file);
    await copyStoreFiles(file, `${folder}/late.db`, [""]);
    await store.close();
    await Deno.writeTextFile(`${folder}/late.db-whole`, "");
    await new SqliteStorage(`${folder}/late.db`).close();
  }));

Deno.test("SqliteStorage loses no acknowledged write when the disk fills up during a checkpoint", () =>
  withTempDir(async (folder) => {
    const disk = `${folder}/disk`;
    await Deno.mkdir(disk);
    const mount = (...args: string[]) =>
      new Deno.Command(args[0]!, { args: args.slice(1), stdout: "null", stderr: "null" }).output().catch(() => ({
        success: false,
      }));
    const mounted = (await mount("mount", "-t", "tmpfs", "-o", "size=3m", "tmpfs", disk)).success;
    try {
      const file = `${disk}/a.db`;
      let store = new SqliteStorage(file);
      const acknowledged = new Set<string>();
      const fill = async (attempts: number) => {
        for (let i = 0; i < attempts; i++) {
          const name = `k${acknowledged.size}-${i}`;
          await store.create(`/g/r/${name}`, value(name)).then(() => acknowledged.add(name), () => {});
        }
      };
      const names = async () => new Set((await store.list("/g/r/")).items.map((i) => i.key.slice("/g/r/".length)));
      // SQLite checkpoints the WAL at 1,000 pages, which does not fit on a 3 MB disk.
      await fill(mounted ? 6_000 : 600);
      if (mounted) assert.ok(acknowledged.size < 6_000, "the disk was never full");
      const now = await names();
      for (const name of acknowledged) assert.ok(now.has(name), name);
      await store.close();
      if (mounted) assert.ok((await mount("mount", "-o", "remount,size=32m", disk)).success);
      store = new SqliteStorage(file);
      const found = await names();
      for (const name of acknowledged) assert.ok(found.has(name), name);
      await fill(100);
      await store.close();
      assert.equal(checkSqliteFile(file).ok, true);
    } finally {
      if (mounted) await mount("umount", "-l", disk);
    }
  }));
