import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { GroupCommit, WriteRejected } from "./group_commit.ts";
import { SqliteStorage } from "./sqlite/store.ts";
import { StorageDiskError } from "./contract.ts";

function createRecordingGroup(options: { failCommit?: () => boolean; failRollback?: boolean } = {}) {
  const calls: string[] = [];
  const group = new GroupCommit({
    begin: () => calls.push("begin"),
    commit() {
      calls.push("commit");
      if (options.failCommit?.()) throw new Error("disk full");
    },
    rollback: () => calls.push("rollback"),
    committed: () => calls.push("committed"),
  }, 3);
  return { calls, group };
}

Deno.test("GroupCommit batches concurrent writes up to the maximum batch size", async () => {
  const { calls, group } = createRecordingGroup();
  const results = await Promise.all([1, 2, 3, 4].map((n) => group.add(() => (calls.push(`${n}`), n))));
  assert.deepEqual(results, [1, 2, 3, 4]);
  assert.equal(calls.join(" "), "begin 1 2 3 commit committed begin 4 commit committed");
  await group.idle();
});

Deno.test("GroupCommit commits the rest of a batch when one write is rejected", async () => {
  const { calls, group } = createRecordingGroup();
  const results = await Promise.allSettled([
    group.add(() => 1),
    group.add(() => {
      throw new WriteRejected(new RangeError("stale"));
    }),
    group.add(() => 3),
  ]);
  assert.deepEqual(results.map((r) => r.status === "fulfilled" ? r.value : String(r.reason)), [
    1,
    "RangeError: stale",
    3,
  ]);
  assert.equal(calls.join(" "), "begin commit committed");
});

Deno.test("GroupCommit fails every write of a failed transaction, but no later writes", async () => {
  let fail = true;
  const { calls, group } = createRecordingGroup({ failCommit: () => fail });
  const bad = await Promise.allSettled([group.add(() => 1), group.add(() => 2)]);
  assert.deepEqual(bad.map((r) => r.status === "rejected" && r.reason.message), ["disk full", "disk full"]);
  fail = false;
  assert.equal(await group.add(() => 3), 3);
  assert.equal(calls.join(" "), "begin commit rollback begin commit committed");
  const broken = await Promise.allSettled([group.add(() => 4), group.add(() => assert.fail("bug"))]);
  assert.deepEqual(broken.map((r) => r.status), ["rejected", "rejected"]);
});

Deno.test("GroupCommit lets sockets be read during a chain of slow writes", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  using client = await Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port });
  using server = await listener.accept();
  const { group } = createRecordingGroup();
  const now = performance.now.bind(performance);
  let writes = 0;
  performance.now = () => now() + writes * 100;
  try {
    for (let i = 0; i < 5; i++) {
      let isRead = false;
      server.read(new Uint8Array(1)).then(() => isRead = true);
      await client.write(new Uint8Array(1));
      while (!isRead) await group.add(() => writes++);
    }
  } finally {
    Reflect.deleteProperty(performance, "now");
  }
  assert.ok(writes < 50, `five reads took ${writes} writes`);
});

Deno.test("SqliteStorage rejects writes on a full disk, keeps acknowledged writes and recovers", async () => {
  const folder = await Deno.makeTempDir();
  const file = `${folder}/store.db`;
  await new SqliteStorage(file).close();
  const small = new DatabaseSync(Deno.realPathSync(file));
  const { page_count } = small.prepare("PRAGMA page_count").get() as { page_count: number };
  small.close();
  const store = new SqliteStorage(file, { maxPages: page_count + 30 });
  let acknowledged = 0;
  let seen = 0;
  await store.watch("/", 1, () => seen++);
  const failed = await (async () => {
    for (let i = 0; i < 200; i++) {
      try {
        await store.create(`/g/r/${i}`, crypto.getRandomValues(new Uint8Array(3_000)).toBase64());
        acknowledged++;
      } catch (error) {
        return error;
      }
    }
  })();
  assert.ok(failed instanceof StorageDiskError && /is full: free up space/.test(failed.message), String(failed));
  assert.ok(acknowledged > 5);
  assert.equal(seen, acknowledged, "failed writes emit no events");
  assert.equal(await store.currentRevision(), 1 + acknowledged);
  const first = (await store.get("/g/r/0"))!;
  await store.delete("/g/r/0", first.revision);
  await store.compact(await store.currentRevision());
  await store.create("/g/r/again", "x".repeat(1_000));
  await store.close();
  const reopened = new SqliteStorage(file);
  assert.equal((await reopened.list("/g/r/")).items.length, acknowledged);
  await reopened.close();
  await Deno.remove(folder, { recursive: true });
});
