import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { withTempDir } from "../../../tests/support/storage/temp_dir.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { storageConformance } from "../../../tests/support/storage/conformance.ts";
import { StorageCompacted } from "../contract.ts";
import { openStorage } from "../open.ts";
import { plainCodec, type ValueCodec } from "../value_codec.ts";
import { SqliteStorage } from "./store.ts";
import { StorageOpenError } from "./open.ts";

const folders: string[] = [];
storageConformance("sqlite", () => {
  const folder = Deno.makeTempDirSync({ prefix: "convoy-sqlite-" });
  folders.push(folder);
  return new SqliteStorage(`${folder}/store.db`);
});
storageConformance("sqlite::memory:", () => openStorage("sqlite::memory:"));
Deno.test("sqlite: removes the temporary directories of the conformance suite", async () => {
  for (const folder of folders) await Deno.remove(folder, { recursive: true });
});

Deno.test("SqliteStorage decodes only the selected and the changed Releases for a repeated list", async () => {
  let decoded = 0;
  const codec: ValueCodec = { ...plainCodec, decode: (key, encoded) => (decoded++, plainCodec.decode(key, encoded)) };
  const store = new SqliteStorage(":memory:", { codec });
  const prefix = "/convoy.kumodo.io/releases/default/";
  const release = (set: string): string => JSON.stringify({ metadata: { labels: { set } }, spec: {} });
  const created = await Promise.all(Array.from({ length: 20 }, (_, i) => store.create(prefix + i, release(`s${i}`))));
  const select = async (set: string, revision?: number): Promise<[string[], number]> => {
    decoded = 0;
    const needsValue = (json: string): boolean => JSON.parse(json).metadata.labels.set === set;
    const { items } = await store.list(prefix, { needsValue, revision });
    const selected = items.filter(({ value }) => value === release(set));
    return [selected.map(({ key }) => key.slice(prefix.length)), decoded];
  };
  assert.deepEqual(await select("s1"), [["1"], 20]);
  assert.deepEqual(await select("s2"), [["2"], 1]);

  const before = await store.currentRevision();
  await store.update(prefix + 3, release("s2"), created[3]!.revision);
  assert.deepEqual(await select("s2"), [["2", "3"], 2]);
  assert.deepEqual(await select("s3", before), [["3"], 1]);
  assert.ok((await store.list(prefix)).items.every(({ value }) => "spec" in JSON.parse(value)));
  await store.close();
});

Deno.test("SqliteStorage persists values, the revision and the history across restarts", () =>
  withTempDir(async (folder) => {
    const file = `${folder}/deep/er/store.db`;
    let store = new SqliteStorage(file);
    const a = await store.create("/g/r/a", "1");
    await store.update("/g/r/a", "2".repeat(50_000), a.revision);
    const b = await store.create("/g/r/b", "1");
    const last = await store.delete("/g/r/b", b.revision);
    await store.close();
    store = new SqliteStorage(file);
    assert.equal(await store.currentRevision(), last);
    assert.equal((await store.list("/g/r/", { revision: a.revision })).items[0]!.value, "1");
    await store.compact(last);
    await store.close();
    store = new SqliteStorage(file);
    assert.equal(await store.currentRevision(), last, "the revision does not decrease after its row is compacted");
    await assert.rejects(store.watch("/", a.revision, () => {}), StorageCompacted);
    assert.equal((await store.get("/g/r/a"))!.value.length, 50_000);
    await store.close();
    assert.equal((await Deno.stat(file)).mode! & 0o777, 0o600);
  }));

Deno.test("SqliteStorage commits concurrent writes in one transaction", async () => {
  const commits: number[] = [];
  const store = new SqliteStorage(":memory:", { onCommit: (writes) => commits.push(writes) });
  await Promise.all(Array.from({ length: 50 }, (_, i) => store.create(`/g/r/${i}`, "v")));
  assert.deepEqual(commits, [50]);
  const results = await Promise.allSettled([
    store.create("/g/r/0", "again"),
    store.create("/g/r/new", "v"),
    store.update("/g/r/1", "w", 1),
  ]);
  assert.deepEqual(results.map((r) => r.status), ["rejected", "fulfilled", "rejected"]);
  assert.deepEqual(commits, [50, 1]);
  await store.close();
});

Deno.test("SqliteStorage: history is compacted in steps by count and by age", async () => {
  const clock = new FakeClock();
  const store = new SqliteStorage(":memory:", { clock, history: { count: 500, ageMs: 60_000 } });
  let a = await store.create("/g/r/a", "0");
  const first = a.revision;
  for (let i = 0; i < 1000; i++) a = await store.update("/g/r/a", `${i}`, a.revision);
  await assert.rejects(store.watch("/g/", first, () => {}), StorageCompacted);
  (await store.watch("/g/", a.revision - 500, () => {}))();
  await clock.advance(120_000);
  await store.create("/g/r/b", "0");
  await assert.rejects(store.watch("/g/", a.revision - 100, () => {}), StorageCompacted);
  assert.equal((await store.get("/g/r/a"))!.value, "999");
  await store.close();
});

Deno.test("SqliteStorage locks the file against other processes and instances", () =>
  withTempDir(async (folder) => {
    const file = `${folder}/store.db`;
    const store = new SqliteStorage(file);
    await store.create("/g/r/a", "1");
    const second = `import { SqliteStorage } from ${JSON.stringify(new URL("./store.ts", import.meta.url).href)};
      try { new SqliteStorage(Deno.args[0]); } catch (e) { console.log(e.message); }`;
    await Deno.writeTextFile(`${folder}/second.ts`, second);
    const config = fileURLToPath(new URL("../../../deno.json", import.meta.url));
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--quiet", "--no-check", "--config", config, `${folder}/second.ts`, file],
    }).output();
    const lockedMessage = /Cannot open the store .*store\.db: it is locked by another process/;
    assert.match(new TextDecoder().decode(stdout), lockedMessage);
    assert.throws(() => new SqliteStorage(file), lockedMessage);
    assert.equal((await store.get("/g/r/a"))!.value, "1");
    await store.close();
    await new SqliteStorage(file).close();
  }));

Deno.test("SqliteStorage rejects damaged, empty, foreign and newer files instead of starting empty", () =>
  withTempDir(async (folder) => {
    const assertRejected = (file: string, message: RegExp) =>
      assert.throws(
        () => new SqliteStorage(file),
        (e) => e instanceof StorageOpenError && message.test(e.message) && e.message.includes(file),
      );
    const good = `${folder}/good.db`;
    const store = new SqliteStorage(good);
    for (let i = 0; i < 300; i++) await store.create(`/g/r/${i}`, "v".repeat(500));
    await store.close();
    const bytes = await Deno.readFile(good);

    await Deno.writeTextFile(`${folder}/text.db`, "not a database ".repeat(1000));
    assertRejected(`${folder}/text.db`, /not an SQLite file, or it is damaged/);
    await Deno.writeTextFile(`${folder}/empty.db`, "");
    assertRejected(`${folder}/empty.db`, /empty \(0 bytes\)/);
    await Deno.writeFile(`${folder}/cut.db`, bytes.subarray(0, 20_000));
    assertRejected(`${folder}/cut.db`, /damaged/);
    const holed = bytes.slice();
    holed.fill(0xa5, 8192, 40_000);
    await Deno.writeFile(`${folder}/holed.db`, holed);
    assertRejected(`${folder}/holed.db`, /damaged/);
    assert.deepEqual(await Deno.readFile(`${folder}/holed.db`), holed, "a rejected file is not modified");
    const foreign = new DatabaseSync(`${Deno.realPathSync(folder)}/foreign.db`);
    foreign.exec("CREATE TABLE t (a)");
    foreign.close();
    assertRejected(`${folder}/foreign.db`, /another program/);
    const newer = new DatabaseSync(Deno.realPathSync(good));
    newer.exec("PRAGMA user_version = 2");
    newer.close();
    assertRejected(good, /schema version 2 but this version of Convoy supports only 1/);
    assertRejected(folder, /not a file/);
    await Deno.writeTextFile(`${folder}/lost.db-wal`, "frames");
    assertRejected(`${folder}/lost.db`, /its write-ahead log .* exists/);
    await assert.rejects(openStorage("postgres://x"), /Cannot open the store "postgres:\/\/x": it must be memory/);
  }));
