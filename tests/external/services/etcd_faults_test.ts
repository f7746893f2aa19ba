/** Tests the etcd store while etcd is killed, paused, compacted externally or shared with other stores. @module */
import assert from "node:assert/strict";
import {
  type Storage,
  StorageCompacted,
  StorageConflict,
  type StorageEvent,
  StorageTooLarge,
  StorageUnavailable,
  type StoredValue,
} from "../../../apiserver/storage/mod.ts";
import { recordWatch } from "../../support/storage/conformance_helpers.ts";
import { EtcdStorage, type EtcdStorageOptions } from "../../../apiserver/storage/etcd/mod.ts";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { RANGE } from "../../../apiserver/storage/etcd/methods.ts";
import { FakeClock } from "../../support/base/fake_clock.ts";
import { eventually } from "../../support/base/mod.ts";
import { type Etcd, ETCD_VERSIONS, type EtcdVersion, startEtcd } from "../../support/storage/etcd.ts";

/** Registers a test for each etcd version, with a dedicated etcd process. */
function withEtcd(name: string, run: (etcd: Etcd, version: EtcdVersion) => Promise<void>): void {
  for (const version of ETCD_VERSIONS) {
    Deno.test(`etcd ${version}: ${name}`, async () => {
      const etcd = await startEtcd({ version });
      try {
        await run(etcd, version);
      } finally {
        await etcd.stop();
      }
    });
  }
}

async function withStore(
  etcd: Etcd,
  options: EtcdStorageOptions,
  run: (store: EtcdStorage) => Promise<void>,
): Promise<void> {
  const store = new EtcdStorage([etcd.url], { compactEveryMs: 0, ...options });
  try {
    await run(store);
  } finally {
    await store.close();
  }
}

/** Retries an operation while etcd is unavailable. */
async function retryWhileUnavailable<T>(run: () => Promise<T>): Promise<T> {
  for (let attempt = 1;; attempt++) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof StorageUnavailable) || attempt === 20) throw error;
    }
  }
}

/** Creates a key through a separate store, so that the short timeout of the store under test does not affect the setup. */
async function createInitialKey(etcd: Etcd): Promise<StoredValue> {
  const store = new EtcdStorage([etcd.url], { compactEveryMs: 0 });
  return await store.create("/g/r/a", "1").finally(() => store.close());
}

withEtcd(
  "a watch resumes after etcd is killed, without lost or duplicate events",
  (etcd) =>
    withStore(etcd, { timeoutMs: 10_000 }, (store) =>
      withStore(etcd, { timeoutMs: 10_000 }, async (other) => {
        const lost: Error[] = [];
        const events: StorageEvent[] = [];
        await store.watch("/g/", await store.currentRevision(), (e) => events.push(e), (e) => lost.push(e));
        const revisions: number[] = [];
        for (let i = 0; i < 30; i++) {
          if (i === 10 || i === 20) {
            await etcd.kill();
            await etcd.start();
          }
          revisions.push((await retryWhileUnavailable(() => other.create(`/g/r/${i}`, `v${i}`))).revision);
        }
        await store.currentRevision();
        assert.deepEqual(events.map((e) => e.revision), revisions);
        assert.deepEqual(lost, []);
      })),
);

withEtcd(
  "reads and writes fail while etcd is down and succeed after it restarts",
  (etcd) =>
    withStore(etcd, { timeoutMs: 1_500 }, async (store) => {
      await retryWhileUnavailable(() => store.currentRevision());
      const a = await createInitialKey(etcd);
      await etcd.kill();
      const started = Date.now();
      const isUnavailable = (e: unknown) =>
        e instanceof StorageUnavailable && /etcd is unavailable|may or may not have been applied/.test(e.message);
      await Promise.all([
        assert.rejects(store.get("/g/r/a"), isUnavailable),
        assert.rejects(store.list("/g/"), isUnavailable),
        assert.rejects(store.currentRevision(), isUnavailable),
        assert.rejects(store.update("/g/r/a", "2", a.revision), isUnavailable),
        assert.rejects(store.delete("/g/r/a", a.revision), isUnavailable),
      ]);
      assert.ok(Date.now() - started < 60_000, "the requests hang");
      await etcd.start();
      assert.deepEqual({ ...await retryWhileUnavailable(() => store.get("/g/r/a")) }, { ...a });
      await retryWhileUnavailable(() => store.update("/g/r/a", "2", a.revision));
    }),
);

withEtcd("a store that is opened while etcd is down works once etcd starts", async (etcd) => {
  await etcd.kill();
  await withStore(etcd, { timeoutMs: 700 }, async (store) => {
    await assert.rejects(
      store.get("/g/r/a"),
      (e) => e instanceof StorageUnavailable && /etcd is unavailable/.test(e.message),
    );
    await etcd.start();
    assert.equal(await retryWhileUnavailable(() => store.get("/g/r/a")), undefined);
  });
});

withEtcd("requests to an unresponsive etcd time out", (etcd) =>
  withStore(etcd, { timeoutMs: 1_500 }, async (store) => {
    const a = await createInitialKey(etcd);
    await retryWhileUnavailable(() => store.currentRevision());
    etcd.signal("SIGSTOP");
    while (!/\) T /.test(await Deno.readTextFile(`/proc/${etcd.pid()}/stat`)));
    try {
      const started = Date.now();
      // The write goes first, because later requests may wait for a new connection and never be sent.
      await assert.rejects(
        store.update("/g/r/a", "2", a.revision),
        (e) => e instanceof StorageUnavailable && e.outcomeUnknown,
        "a write without a response has an unknown outcome",
      );
      await assert.rejects(store.get("/g/r/a"), StorageUnavailable);
      assert.ok(Date.now() - started < 60_000, "the requests hang");
    } finally {
      etcd.signal("SIGCONT");
    }
    const current = await retryWhileUnavailable(() => store.get("/g/r/a"));
    assert.ok(current?.value === "1" || current?.value === "2");
  }));

withEtcd(
  "no acknowledged write is lost or applied twice when etcd is killed",
  (etcd) =>
    withStore(etcd, { timeoutMs: 10_000 }, async (store) => {
      let latest = await store.create("/g/r/n", "0");
      const start = latest.revision;
      const seen = await recordWatch(store, "/g/r/", latest.revision);
      let stop = false;
      const killer = (async () => {
        for (let i = 0; i < 3; i++) {
          const count = seen.events.length;
          await seen.until((events) => events.length >= count + 20);
          await etcd.kill();
          await etcd.start();
        }
        stop = true;
      })();
      let n = 0;
      while (!stop) {
        try {
          latest = await store.update("/g/r/n", `${n + 1}`, latest.revision);
          n++;
        } catch (error) {
          // This store is the only writer, so a conflict would be a bug.
          if (!(error instanceof StorageUnavailable)) throw error;
          const current = await retryWhileUnavailable(() => store.get("/g/r/n"));
          assert.ok(current!.value === `${n}` || current!.value === `${n + 1}`);
          latest = current!;
          n = Number(current!.value);
        }
      }
      await killer;
      const last = await retryWhileUnavailable(() => store.get("/g/r/n"));
      assert.equal(last!.value, `${n}`);
      await seen.until((events) => events.length >= n);
      assert.deepEqual(seen.events.map((e) => e.value), Array.from({ length: n }, (_, i) => `${i + 1}`));
      assert.ok(seen.events.every((e, i) => e.revision > (seen.events[i - 1]?.revision ?? start)));
      seen.cancel();
    }),
);

withEtcd(
  "a watch that missed compacted events fails with StorageCompacted, and the store recovers",
  (etcd) =>
    withStore(etcd, {}, async (store) => {
      const first = await store.create("/g/r/a", "0");
      const lost: Error[] = [];
      const seen: string[] = [];
      await store.watch("/g/", first.revision, (e) => seen.push(e.value), (e) => lost.push(e));
      // Another store compacts immediately after writing, possibly before this store has received the events.
      let a: { revision: number } = first;
      await withStore(etcd, {}, async (other) => {
        await other.get("/g/r/a");
        for (let i = 1; i <= 20; i++) a = await other.update("/g/r/a", `${i}`, a.revision);
        await other.compact(a.revision);
      });
      assert.equal((await store.get("/g/r/a"))!.value, "20");
      // A new store has no cached history, and etcd has compacted its own.
      await withStore(etcd, {}, async (third) => {
        await assert.rejects(third.watch("/g/", first.revision, () => {}), StorageCompacted);
        await assert.rejects(third.list("/g/", { revision: first.revision }), StorageCompacted);
      });
      await eventually(() => lost.length > 0 || seen.length === 20, {
        timeout: 60_000,
        on: "all events or a compaction error",
      });
      assert.deepEqual(seen, Array.from({ length: seen.length }, (_, i) => `${i + 1}`));
      for (const error of lost) assert.ok(error instanceof StorageCompacted);
    }),
);

withEtcd("history from before the store was opened is read from etcd", (etcd) =>
  withStore(etcd, {}, async (store) => {
    const a = await store.create("/g/r/a", "1");
    const b = await store.create("/g/r/b", "1");
    const a2 = await store.update("/g/r/a", "2", a.revision);
    await store.delete("/g/r/b", b.revision);
    await withStore(etcd, {}, async (late) => {
      const seen = await recordWatch(late, "/g/r/", a.revision);
      await seen.until((e) => e.length >= 3);
      const page = await late.list("/g/r/", { revision: b.revision, limit: 1 });
      assert.deepEqual([page.items[0]!.value, page.more, page.revision], ["1", true, b.revision]);
      await late.create("/g/r/c", "1");
      await seen.until((e) => e.length >= 4);
      assert.deepEqual(seen.events.map((e) => [e.type, e.key, e.previous ?? ""]), [
        ["CREATE", "/g/r/b", ""],
        ["UPDATE", "/g/r/a", "1"],
        ["DELETE", "/g/r/b", "1"],
        ["CREATE", "/g/r/c", ""],
      ]);
      assert.equal(seen.events[1]!.revision, a2.revision);
      seen.cancel();
    });
  }));

withEtcd(
  "two stores on one etcd see each other's writes immediately and in the same order",
  (etcd) =>
    withStore(etcd, {}, (one) =>
      withStore(etcd, {}, async (two) => {
        const from = await one.currentRevision();
        const seen = await Promise.all([one, two].map((s) => recordWatch(s, "/g/", from)));
        const write = async (store: Storage, other: Storage, name: string) => {
          for (let i = 0; i < 20; i++) {
            const { revision } = await store.create(`/g/${name}/${i}`, `${name}${i}`);
            assert.equal((await other.get(`/g/${name}/${i}`))?.revision, revision, "a read after the write sees it");
          }
        };
        await Promise.all([write(one, two, "a"), write(two, one, "b")]);
        for (const s of seen) await s.until((e) => e.length === 40);
        assert.deepEqual(seen[0]!.events, seen[1]!.events);
        assert.deepEqual((await one.list("/g/")).items, (await two.list("/g/")).items);
        const a = (await one.get("/g/a/0"))!;
        const results = await Promise.allSettled([
          one.update("/g/a/0", "x", a.revision),
          two.update("/g/a/0", "y", a.revision),
        ]);
        assert.deepEqual(results.map((r) => r.status).sort(), ["fulfilled", "rejected"]);
        const rejected = results.find((r) => r.status === "rejected") as PromiseRejectedResult;
        assert.ok(rejected.reason instanceof StorageConflict);
        for (const s of seen) s.cancel();
      })),
);

withEtcd(
  "concurrent reads share etcd requests and complete while another prefix is written",
  (etcd) =>
    withStore(etcd, { prefix: "/other" }, (other) =>
      withStore(etcd, {}, async (store) => {
        await store.create("/g/r/a", "1");
        for (let i = 0; i < 5; i++) {
          await other.create(`/x/${i}`, "v");
          const { call } = EtcdConnection.prototype;
          let requests = 0;
          EtcdConnection.prototype.call = function (this: EtcdConnection, ...args: Parameters<typeof call>) {
            if (this.access === store.options && args[0].path === RANGE.path) requests++;
            return call.apply(this, args);
          } as typeof call;
          const reads = await Promise.all(Array.from({ length: 500 }, () => store.get("/g/r/a")))
            .finally(() => EtcdConnection.prototype.call = call);
          assert.ok(reads.every((r) => r?.value === "1"));
          assert.ok(requests >= 1 && requests <= 2, `500 concurrent reads caused ${requests} etcd requests`);
        }
        assert.deepEqual((await store.list("")).items.map((i) => i.key), ["/g/r/a"], "internal keys are hidden");
      })),
);

withEtcd(
  "keys with the same TTL share a lease, expire and emit delete events",
  (etcd) =>
    // The fake clock keeps the lease reusable even if the writes are slow.
    withStore(etcd, { clock: new FakeClock() }, async (store) => {
      const seen = await recordWatch(store, "/e/", await store.currentRevision());
      const permanent = await store.create("/e/kept", "1");
      for (let i = 0; i < 5; i++) await store.create(`/e/${i}`, "v", { ttlSeconds: 6 });
      const moved = (await store.get("/e/4"))!;
      await store.update("/e/4", "w", moved.revision);
      await seen.until((e) => e.filter((x) => x.type === "DELETE").length === 5);
      assert.deepEqual(seen.events.filter((e) => e.type === "DELETE").map((e) => e.previous), [
        "v",
        "v",
        "v",
        "v",
        "w",
      ]);
      assert.equal(
        new Set(seen.events.filter((e) => e.type === "DELETE").map((e) => e.revision)).size,
        1,
        "all keys expire in one revision",
      );
      assert.deepEqual((await store.list("/e/")).items.map((i) => ({ ...i })), [{ ...permanent }]);
      seen.cancel();
    }),
);

withEtcd(
  "an oversized value is rejected with an error that names the key",
  (etcd) =>
    withStore(etcd, { maxRequestBytes: 10_000_000 }, async (store) => {
      const noise = () => Array.from({ length: 200_000 }, () => crypto.randomUUID()).join("");
      const namesKey = (e: unknown) => e instanceof StorageTooLarge && e.message.includes("/g/r/large");
      await assert.rejects(store.create("/g/r/large", noise()), namesKey);
      await withStore(etcd, {}, (usual) => assert.rejects(usual.create("/g/r/large", noise()), namesKey));
      assert.equal(await store.get("/g/r/large"), undefined);
    }),
);
