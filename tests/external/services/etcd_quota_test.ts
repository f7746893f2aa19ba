/** Tests the behavior of the store and the API server when etcd exceeds its storage quota. @module */
import assert from "node:assert/strict";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { type KubeList, type KubeObject, StatusError } from "../../../shared/kube/client/mod.ts";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { ETCD_VERSIONS, startEtcd } from "../../support/storage/etcd.ts";
import { withApi } from "../../support/storage/migration.ts";

const PATH = "/api/v1/namespaces/default/configmaps";

for (const version of ETCD_VERSIONS) {
  Deno.test(
    `etcd ${version} over quota: writes fail with 503 and a hint, reads succeed, and writes resume after cleanup`,
    { sanitizeOps: false, sanitizeResources: false },
    async () => {
      const etcd = await startEtcd({ version, args: ["--quota-backend-bytes", String(24 * 1024 * 1024)] });
      try {
        await withApi({ storage: `etcd:${etcd.url}` }, async (client, server) => {
          const readWarning = async (): Promise<string> => {
            const user = { name: "root", groups: ["system:masters"] };
            const { headers } = await server.handler.handle({
              method: "GET",
              path: `/apis/${API_VERSION}`,
              headers: {},
              user,
            });
            return headers.warning ?? "";
          };
          const noise = () => Array.from({ length: 20_000 }, () => crypto.randomUUID()).join("");
          const configMap = (name: string) => ({
            apiVersion: "v1",
            kind: "ConfigMap",
            metadata: { name },
            data: { noise: noise() },
          });
          const created: string[] = [];
          let rejection: unknown;
          for (let i = 0; i < 100 && !rejection; i++) {
            await client.raw({ method: "POST", path: PATH, body: configMap(`c${i}`) }).then(
              () => created.push(`c${i}`),
              (error) => rejection = error,
            );
          }
          assert.ok(created.length > 5 && rejection instanceof StatusError, `${created.length}: ${rejection}`);
          assert.equal(rejection.code, 503);
          assert.match(
            rejection.message,
            /etcd is unavailable: .*database space exceeded.*compact.*defrag.*alarm disarm.*--quota-backend-bytes/,
          );
          assert.match(await readWarning(), /Writes fail: .*database space exceeded/);
          const list = () => client.raw<KubeList<KubeObject>>({ method: "GET", path: PATH });
          // If etcd applied the write that exceeded the quota, that create succeeded and the next one was rejected.
          assert.deepEqual((await list()).items.map((i) => i.metadata.name).sort(), created.toSorted());

          // Recover as an operator would, using etcd's JSON gateway for the maintenance calls.
          const store = new EtcdStorage([etcd.url], { compactEveryMs: 0 });
          for (const name of created.splice(5)) {
            // A busy disk can delay etcd 3.4 until the outcome is unknown. The list below checks it.
            await client.raw({ method: "DELETE", path: `${PATH}/${name}` }).catch((error) =>
              assert.match(error.message, /may or may not have been applied/)
            );
          }
          await store.compact(await store.currentRevision());
          await store.close();
          const callMaintenanceApi = async (path: string, body: object) => {
            const response = await fetch(`${etcd.url}/v3/maintenance/${path}`, {
              method: "POST",
              body: JSON.stringify(body),
            });
            assert.ok(response.ok, path);
            return await response.json();
          };
          await callMaintenanceApi("defragment", {});
          const { alarms } = await callMaintenanceApi("alarm", { action: "GET" });
          for (const alarm of alarms) await callMaintenanceApi("alarm", { action: "DEACTIVATE", ...alarm });
          await client.raw({ method: "POST", path: PATH, body: { ...configMap("again"), data: {} } });
          assert.deepEqual((await list()).items.map((i) => i.metadata.name).sort(), [...created, "again"].sort());
          assert.equal(await readWarning(), "");
        });
      } finally {
        await etcd.stop();
      }
    },
  );
}

// Whether a real etcd applies the write that exceeds its quota depends on when it flushes, so the error is injected.
Deno.test(
  "EtcdStorage reports the actual outcome of a write that fails with a quota error",
  { sanitizeOps: false, sanitizeResources: false },
  async () => {
    const etcd = await startEtcd();
    const store = new EtcdStorage([etcd.url], { compactEveryMs: 0 });
    const { call } = EtcdConnection.prototype;
    let applyWrites = true;
    let afterWrite = async () => {};
    EtcdConnection.prototype.call = async function (this: EtcdConnection, ...args: Parameters<typeof call>) {
      if (!args[0].mutating) return await call.apply(this, args);
      if (applyWrites) await call.apply(this, args);
      await afterWrite();
      throw Object.assign(new Error("8 RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded"), { code: 8 });
    } as typeof call;
    try {
      const created = await store.create("/g/r/a", "1");
      assert.deepEqual(await store.get("/g/r/a"), created);
      const updated = await store.update("/g/r/a", "2", created.revision);
      assert.deepEqual(await store.get("/g/r/a"), updated);

      const notApplied = { outcomeUnknown: false, message: /database space exceeded/ };
      await assert.rejects(store.update("/g/r/a", "2", created.revision), notApplied);
      applyWrites = false;
      await assert.rejects(store.create("/g/r/b", "1"), notApplied);
      await assert.rejects(store.update("/g/r/a", "3", updated.revision), notApplied);
      await assert.rejects(store.delete("/g/r/a", updated.revision), notApplied);
      assert.deepEqual((await store.list("/")).items, [updated]);

      applyWrites = true;
      await assert.rejects(store.delete("/g/r/a", updated.revision), { outcomeUnknown: true });
      afterWrite = () => etcd.kill();
      await assert.rejects(store.create("/g/r/c", "1"), { outcomeUnknown: true, message: /--quota-backend-bytes/ });
    } finally {
      EtcdConnection.prototype.call = call;
      await store.close();
      await etcd.stop();
    }
  },
);
