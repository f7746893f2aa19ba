/**
 * Tests that `convoy storage migrate` loses no data between SQLite and etcd 3.4 or 3.7, even if it is killed.
 * @module
 */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { EtcdBulk } from "../../../apiserver/storage/etcd/bulk.ts";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { RANGE } from "../../../apiserver/storage/etcd/methods.ts";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { SqliteStorage, StorageUnavailable } from "../../../apiserver/storage/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { type Etcd, ETCD_VERSIONS, type EtcdVersion, startEtcd } from "../../support/storage/etcd.ts";
import { CONFIG_MAPS } from "../../harness/system.ts";
import {
  encryptionConfig,
  eventuallyUnavailable,
  listAllObjects,
  migrate,
  migrateUntil,
  populateStore,
  readRawEtcd,
  SECRET,
  withApi,
} from "../../support/storage/migration.ts";

const noSanitizers = { sanitizeOps: false, sanitizeResources: false };

async function withEtcd(version: EtcdVersion, run: (etcd: Etcd, folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "convoy-migrate-" });
  const etcd = await startEtcd({ version });
  try {
    await run(etcd, folder);
  } finally {
    await etcd.stop();
    await Deno.remove(folder, { recursive: true });
  }
}

for (const version of ETCD_VERSIONS) {
  Deno.test(
    `storage migrate: a round trip from SQLite to etcd ${version} changes only resourceVersions`,
    noSanitizers,
    () =>
      withEtcd(version, async (etcd, folder) => {
        const file = `${folder}/convoy.db`;
        const keys = `${folder}/keys.yaml`;
        await Deno.writeTextFile(keys, encryptionConfig("one"));
        const encryptionProviderConfig = keys;
        const before = await withApi({ storage: `sqlite:${file}`, encryptionProviderConfig }, async (client) => {
          await populateStore(client);
          return await listAllObjects(client);
        });
        // The new key encrypts the target, and the old key is still needed to read the source.
        await Deno.writeTextFile(keys, encryptionConfig("two", "one"));
        const args = ["--encryption-provider-config", keys, "-o", "json"];
        const migrated = await migrate("--from", `sqlite:${file}`, "--to", `etcd:${etcd.url}`, ...args);
        assert.equal(migrated.code, 0, migrated.err);
        assert.match(
          migrated.err,
          /^reading the source …\nemptying the target …\nraising etcd's revision …\ncopying …\ncomparing …$/,
        );
        const report = JSON.parse(migrated.out);

        const raw = await readRawEtcd(etcd.url);
        assert.equal(report.objects, raw.size, "the migration leaves no internal keys behind");
        const secret = Buffer.from(raw.get("/core/secrets/default/s")!.value);
        assert.equal(secret.subarray(0, 6).toString("latin1"), "\x00\x02\x03two", "encrypted with the first key");
        for (const { value } of raw.values()) assert.ok(!Buffer.from(value).includes(SECRET));
        assert.notEqual(raw.get("/core/events/default/e")!.lease, 0n, "Events have a lease");
        assert.equal(raw.get("/core/configmaps/default/c1")!.lease, 0n);

        const newest = Math.max(...before.versions);
        const storage = `etcd:${etcd.url}`;
        const after = await withApi({ storage, encryptionProviderConfig }, async (client) => {
          const after = await listAllObjects(client);
          await assert.rejects(
            client.watch(CONFIG_MAPS, { resourceVersion: String(newest) }),
            (e) => e instanceof StatusError && e.code === 410,
            "clients that watched the old store must relist",
          );
          return after;
        });
        assert.deepEqual(after.bodies, before.bodies);
        assert.ok(Math.min(...after.versions) > newest, "no resourceVersion is reused");

        const back = await migrate(
          "--from",
          storage,
          "--to",
          `sqlite:${folder}/back.db`,
          "--encryption-provider-config",
          keys,
        );
        assert.equal(back.code, 0, back.err);
        const restored = await withApi(
          { storage: `sqlite:${folder}/back.db`, encryptionProviderConfig },
          listAllObjects,
        );
        assert.deepEqual(restored.bodies, before.bodies);
        assert.ok(Math.min(...restored.versions) > Math.max(...after.versions));
        assert.deepEqual([...Deno.readDirSync(folder)].map((f) => f.name).filter((n) => n.includes("migrating")), []);
      }),
  );

  Deno.test(
    `storage migrate: a killed migration blocks access to etcd ${version} until a second run completes`,
    noSanitizers,
    () =>
      withEtcd(version, async (etcd, folder) => {
        const file = `${folder}/convoy.db`;
        const storage = `etcd:${etcd.url}`;
        const before = await withApi({ storage: `sqlite:${file}` }, async (client) => {
          await populateStore(client, 3_000);
          return await listAllObjects(client);
        });
        const args = ["--from", `sqlite:${file}`, "--to", storage];
        for (const phase of [/emptying/, /copying/, /comparing/]) {
          await migrateUntil(phase, ...args);
          const store = new EtcdStorage([etcd.url], { timeoutMs: 1_500, compactEveryMs: 0 });
          const incomplete = /a migration to \/convoy is incomplete/;
          await eventuallyUnavailable(() => store.list(""), incomplete);
          await eventuallyUnavailable(() => store.create("/core/configmaps/default/new", "{}"), incomplete);
          await store.close();
          const source = await migrate("--from", storage, "--to", `sqlite:${folder}/none.db`);
          assert.match(source.err, /a migration into this store is incomplete/);
        }
        const migrated = await migrate(...args);
        assert.equal(migrated.code, 0, migrated.err);
        const after = await withApi({ storage }, listAllObjects);
        assert.deepEqual(after.bodies, before.bodies);

        // In the other direction, the target file appears only when the migration is complete.
        const to = `${folder}/back.db`;
        const back = ["--from", storage, "--to", `sqlite:${to}`];
        await migrateUntil(/copying/, ...back);
        await assert.rejects(Deno.stat(to), Deno.errors.NotFound);
        assert.equal((await migrate(...back)).code, 0);
        assert.deepEqual((await withApi({ storage: `sqlite:${to}` }, listAllObjects)).bodies, before.bodies);
      }),
  );
}

Deno.test(
  "storage migrate: a running store is unavailable while its data is replaced, then serves the new objects",
  noSanitizers,
  () =>
    withEtcd("3.6", async (etcd, folder) => {
      const file = `${folder}/convoy.db`;
      const source = new SqliteStorage(file);
      const object = (name: string) => JSON.stringify({ kind: "ConfigMap", metadata: { name } });
      for (let i = 0; i < 2_000; i++) await source.create(`/core/configmaps/d/c${i}`, object(`c${i}`));
      await source.close();
      const store = new EtcdStorage([etcd.url], { timeoutMs: 4_000, compactEveryMs: 0 });
      const args = ["--from", `sqlite:${file}`, "--to", `etcd:${etcd.url}`];
      try {
        await store.create("/core/configmaps/d/old", object("old"));
        const lost = Promise.withResolvers<Error>();
        await store.watch("/core/", 0, () => {}, lost.resolve).catch(async () => {
          await store.watch("/core/", await store.currentRevision(), () => {}, lost.resolve);
        });
        const rejected = await migrate(...args);
        assert.equal(rejected.code, 1);
        assert.match(rejected.err, /there are 1 objects under \/convoy.*--replace/);
        assert.equal((await store.get("/core/configmaps/d/old"))?.value, object("old"));

        await migrateUntil(/copying/, ...args, "--replace");
        await eventually(
          () => store.get("/core/configmaps/d/old").then(() => false, (e) => e instanceof StorageUnavailable),
          {
            timeout: 60_000,
            on: "the server to see that its store is being replaced",
          },
        );
        await assert.rejects(store.create("/core/configmaps/d/new", object("new")), StorageUnavailable);
        assert.equal((await migrate(...args)).code, 0);
        await eventually(() => store.list("").then((page) => page.items.length === 2_000, () => false), {
          timeout: 60_000,
          on: "the new objects",
        });
        assert.equal(await store.get("/core/configmaps/d/old"), undefined);
        assert.equal((await lost.promise).name, "StorageCompacted", "watches must relist");
      } finally {
        await store.close();
      }
    }),
);

Deno.test(
  "storage migrate: a concurrent write to the target fails the migration and leaves the marker",
  noSanitizers,
  () =>
    withEtcd("3.6", async (etcd, folder) => {
      const file = `${folder}/convoy.db`;
      const source = new SqliteStorage(file);
      for (let i = 0; i < 500; i++) await source.create(`/core/configmaps/d/c${i}`, `{"metadata":{"name":"c${i}"}}`);
      await source.close();
      // This writer does not see the migration marker, like an older server version.
      const other = new EtcdStorage([etcd.url], { prefix: "/convoy/core", compactEveryMs: 0 });
      let running = true;
      const writing = (async () => {
        for (let i = 0; running; i++) await other.create(`/x/y/z${i}`, "1");
      })();
      const migrated = await migrate("--from", `sqlite:${file}`, "--to", `etcd:${etcd.url}`, "--replace");
      running = false;
      await writing;
      await other.close();
      assert.equal(migrated.code, 1);
      assert.match(migrated.err, /target \(\d+ objects\) differs from the source \(500 objects\)/);
      assert.ok((await readRawEtcd(etcd.url)).has("/.convoy/migrating"));
    }),
);

Deno.test(
  "storage migrate: emptying the target ends although another client writes before every read",
  noSanitizers,
  () =>
    withEtcd("3.6", async (etcd) => {
      const other = new EtcdBulk([etcd.url], { prefix: "/convoy/core" });
      const bulk = new EtcdBulk([etcd.url]);
      const { call } = EtcdConnection.prototype;
      let reads = 0;
      try {
        await forEachLimit(Array.from({ length: 2_100 }, (_, i) => `/old/${i}`), async (key) =>
          void await other.put(key, "1"));
        await bulk.begin("{}");
        EtcdConnection.prototype.call = async function (this: EtcdConnection, ...args: Parameters<typeof call>) {
          if (Object.is(args[0], RANGE)) {
            assert.ok(++reads < 10, "the migration keeps deleting the new keys");
            await other.put(`/written/${reads}`, "1");
          }
          return await call.apply(this, args);
        } as typeof call;
        await bulk.clear();
      } finally {
        EtcdConnection.prototype.call = call;
        bulk.close();
        other.close();
      }
      assert.deepEqual([...(await readRawEtcd(etcd.url)).keys()], ["/.convoy/migrating"]);
    }),
);

Deno.test(
  "storage migrate: an oversized object is reported before etcd is modified",
  noSanitizers,
  () =>
    withEtcd("3.6", async (etcd, folder) => {
      const file = `${folder}/convoy.db`;
      const source = new SqliteStorage(file);
      const noise = Array.from({ length: 2_000_000 }, () => String.fromCharCode(33 + Math.random() * 90)).join("");
      await source.create("/core/configmaps/d/big", JSON.stringify({ metadata: { name: "big" }, data: { noise } }));
      await source.close();
      const args = ["--from", `sqlite:${file}`, "--to", `etcd:${etcd.url}`];
      const rejected = await migrate(...args);
      assert.equal(rejected.code, 1);
      assert.match(
        rejected.err,
        /Cannot store \/core\/configmaps\/d\/big: the encoded object is \d+ bytes.*--etcd-max-request-bytes/,
      );
      assert.equal((await readRawEtcd(etcd.url)).size, 0);
      const byEtcd = await migrate(...args, "--etcd-max-request-bytes", "10000000");
      assert.equal(byEtcd.code, 1);
      assert.match(byEtcd.err, /which etcd rejected as too large.*--max-request-bytes/);
    }),
);
