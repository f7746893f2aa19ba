import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { assertRestored, seed, withCli } from "../../support/storage/backup.ts";
import { startEtcd } from "../../support/storage/etcd.ts";

Deno.test("a backup moves from SQLite to two servers on etcd, and back", () =>
  withTempDir(async (dir) => {
    const file = `${dir}/backup`;
    const etcd = await startEtcd();
    const storage = `etcd:${etcd.url}`;
    try {
      const objects = await withCli({ storage: `sqlite:${dir}/a.db` }, async (convoy, client) => {
        const objects = await seed(client);
        assert.equal((await convoy("backup", file)).code, 0);
        return objects;
      });
      await withCli({ storage }, (first) =>
        withCli({ storage }, async (second, client) => {
          const { resourceVersion } = (await client.list(RELEASES)).metadata;
          const events = await client.watch(RELEASES, { resourceVersion });
          assert.equal((await first("restore", file)).err, "");
          assert.deepEqual(await Array.fromAsync(events, ({ type }) => type), ["ERROR"]);
          await assertRestored(client, objects);
          assert.equal((await second("backup", file)).code, 0);
        }));
      await withCli({ storage: `sqlite:${dir}/b.db` }, async (convoy, client) => {
        assert.equal((await convoy("restore", file)).err, "");
        await assertRestored(client, objects);
      });
    } finally {
      await etcd.stop();
    }
  }));
