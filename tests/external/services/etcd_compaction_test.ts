/** Tests Convoy as an etcd user without the root role, which current versions require for compaction. @module */
import assert from "node:assert/strict";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { SqliteStorage, StorageCompacted } from "../../../apiserver/storage/mod.ts";
import type { Finding } from "../../../cli/check/finding.ts";
import { createMetrics, silentLogger } from "../../../shared/base/runtime/mod.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { eventually } from "../../support/base/mod.ts";
import { assertRestored, seed, withCli } from "../../support/storage/backup.ts";
import { callAuthApi, type Etcd, type EtcdVersion, restrictToPrefix, startEtcd } from "../../support/storage/etcd.ts";
import { listAllObjects, migrate, populateStore, withApi } from "../../support/storage/migration.ts";

interface Restricted {
  etcd: Etcd;
  dir: string;
  storage: string;
  access: { user: string; passwordFile: string };
  /** Migrates DIR/convoy.db into etcd. */
  migrateFile(): ReturnType<typeof migrate>;
}

function test(name: string, version: EtcdVersion, run: (restricted: Restricted) => Promise<void>): void {
  const noSanitizers = { sanitizeOps: false, sanitizeResources: false };
  Deno.test(`etcd ${version} without the root role: ${name}`, noSanitizers, () =>
    withTempDir(async (dir) => {
      const etcd = await startEtcd({ version });
      try {
        await restrictToPrefix(etcd);
        const storage = `etcd:${etcd.url}`;
        const access = { user: "convoy", passwordFile: `${dir}/password` };
        await Deno.writeTextFile(access.passwordFile, "s3cret");
        const flags = [`--etcd-user=${access.user}`, `--etcd-password-file=${access.passwordFile}`];
        const migrateFile = () => migrate(`--from=sqlite:${dir}/convoy.db`, `--to=${storage}`, ...flags);
        await run({ etcd, dir, storage, access, migrateFile });
      } finally {
        await etcd.stop();
      }
    }));
}

test("a migration completes, and watches from before it must relist", "3.7", async (restricted) => {
  const { dir, storage, access, migrateFile } = restricted;
  const before = await withApi({ storage: `sqlite:${dir}/convoy.db` }, async (client) => {
    await populateStore(client);
    return await listAllObjects(client);
  });
  const { code, err } = await migrateFile();
  assert.equal(code, 0, err);
  await withApi({ storage, etcd: access }, async (client) => {
    assert.deepEqual((await listAllObjects(client)).bodies, before.bodies);
    const path = `/api/v1/configmaps?resourceVersion=${Math.max(...before.versions)}`;
    await assert.rejects(client.raw({ method: "GET", path: `${path}&resourceVersionMatch=Exact` }), { code: 410 });
    await assert.rejects(client.raw({ method: "GET", path: `${path}&watch=1&timeoutSeconds=1` }), { code: 410 });
  });
});

test("a migration that could fill etcd is rejected before it writes", "3.7", async (restricted) => {
  const { etcd, dir, access, migrateFile } = restricted;
  const source = new SqliteStorage(`${dir}/convoy.db`);
  await source.raiseRevision(6_000_000);
  await source.close();
  const { code, err } = await migrateFile();
  assert.equal(code, 1);
  assert.match(err, /Cannot migrate to etcd: .*root role.*--bump-revision/);
  const store = new EtcdStorage([etcd.url], { ...access, compactEveryMs: 0 });
  assert.equal(await store.currentRevision().finally(() => store.close()), 1);
});

test("a backup is restored", "3.7", async ({ dir, storage, access }) => {
  const objects = await withCli({}, async (convoy, client) => {
    const objects = await seed(client);
    assert.equal((await convoy("backup", `${dir}/backup`)).code, 0);
    return objects;
  });
  await withCli({ storage, etcd: access }, async (convoy, client) => {
    assert.equal((await convoy("restore", `${dir}/backup`)).err, "");
    await assertRestored(client, objects);
  });
});

test("history that one server discarded is not served by another", "3.7", async ({ etcd, access }) => {
  const open = () => new EtcdStorage([etcd.url], { ...access, compactEveryMs: 0 });
  const first = open();
  const second = open();
  const old = await first.create("/g/r/a", "1");
  const kept = await first.update("/g/r/a", "2", old.revision);
  await first.compact(kept.revision);
  // An older revision must not make the history available again.
  await second.compact(old.revision);
  await first.update("/g/r/a", "3", kept.revision);
  const third = open();
  try {
    await assert.rejects(third.list("/g/", { revision: old.revision }), StorageCompacted);
    await assert.rejects(third.watch("/g/", old.revision, () => {}), StorageCompacted);
    assert.deepEqual((await third.list("/g/", { revision: kept.revision })).items, [kept]);
    const seen: string[] = [];
    await third.watch("/g/", kept.revision, ({ value }) => seen.push(value));
    await eventually(() => seen.join() === "3", { on: "the change after the compaction" });
  } finally {
    await Promise.all([first, second, third].map((store) => store.close()));
  }
});

test("every server reports failing compaction until the role is granted", "3.7", async ({ etcd, storage, access }) => {
  const serve = (compactEveryMs: number, run: (expect: (isFailing: boolean) => Promise<unknown>) => Promise<void>) => {
    const metrics = createMetrics({ process: false });
    return withCli(
      { storage, etcd: { ...access, compactEveryMs }, metrics },
      (convoy) =>
        run((isFailing) =>
          eventually(async () => {
            const checks: Finding[] = JSON.parse((await convoy("check", "-o", "json")).out).checks;
            const text = checks.filter(({ check }) => check === "compaction").map((c) => `${c.result} ${c.message}`);
            assert.match(text.join(), isFailing ? /^warning .*permission denied.*root role.*auto-compaction/ : /^$/);
            assert.match(await metrics.text(), new RegExp(`^convoy_storage_compaction_failing ${+isFailing}$`, "m"));
            return true;
          }, { timeout: 60_000, every: 200, on: "convoy check and the metric" })
        ),
    );
  };
  // The report does not wait for the first compaction.
  await serve(3_600_000, async (expect) => void await expect(true));
  await serve(0, async (expect) => void await expect(false));
  await serve(300, (expectFirst) =>
    serve(300, async (expectSecond) => {
      await Promise.all([expectFirst(true), expectSecond(true)]);
      const { token } = await callAuthApi(etcd, "authenticate", { name: "root", password: "r" });
      await callAuthApi(etcd, "user/grant", { user: "convoy", role: "root" }, token);
      await Promise.all([expectFirst(false), expectSecond(false)]);
    }));
});

// This version lets only root read etcd's status.
test("the watch does not fail", "3.6", async ({ etcd, access }) => {
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => void errors.push(message) };
  const store = new EtcdStorage([etcd.url], { ...access, compactEveryMs: 0, logger });
  try {
    const created = await store.create("/g/r/a", "1");
    // A write outside the prefix raises the revision without an event.
    const { token } = await callAuthApi(etcd, "authenticate", { name: "root", password: "r" });
    const body = JSON.stringify({ key: btoa("/other") });
    await (await fetch(`${etcd.url}/v3/kv/put`, { method: "POST", body, headers: { authorization: token } })).text();
    assert.ok(await store.currentRevision() > created.revision);
    assert.deepEqual(errors, []);
  } finally {
    await store.close();
  }
});
