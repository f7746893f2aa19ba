/** Tests writes that etcd applies but whose responses are lost. @module */
import assert from "node:assert/strict";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { StorageConflict, StorageUnavailable } from "../../../apiserver/storage/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { type Etcd, startEtcd } from "../../support/storage/etcd.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";

interface Fixture {
  etcd: Etcd;
  proxy: TcpProxy;
  /** Reaches etcd through the proxy. */
  proxied: EtcdStorage;
  direct: EtcdStorage;
}

async function withProxy(run: (fixture: Fixture) => Promise<void>): Promise<void> {
  const etcd = await startEtcd();
  const proxy = await TcpProxy.start(Number(new URL(etcd.url).port));
  const proxied = new EtcdStorage([`http://127.0.0.1:${proxy.port}`], { compactEveryMs: 0 });
  const direct = new EtcdStorage([etcd.url], { compactEveryMs: 0 });
  try {
    await proxied.currentRevision();
    await run({ etcd, proxy, proxied, direct });
  } finally {
    await Promise.all([proxied.close(), direct.close()]);
    await proxy.close();
    await etcd.stop();
  }
}

const noSanitizers = { sanitizeOps: false, sanitizeResources: false };

Deno.test(
  "EtcdStorage does not repeat a create whose response was lost, even if the key was deleted since",
  noSanitizers,
  () =>
    withProxy(async ({ proxy, proxied, direct }) => {
      proxy.mode = "mute";
      const creating = proxied.create("/g/r/a", "1").then((v) => v.revision, (error) => error);
      await eventually(async () => await direct.get("/g/r/a") !== undefined, {
        timeout: 60_000,
        on: "the create to be applied",
      });
      const { revision } = (await direct.get("/g/r/a"))!;
      await direct.delete("/g/r/a", revision);
      proxy.drop();
      proxy.mode = "pass";
      const outcome = await creating;
      assert.ok(
        outcome === revision || (outcome instanceof StorageUnavailable && outcome.outcomeUnknown),
        String(outcome),
      );
      assert.equal(await direct.get("/g/r/a"), undefined);
    }),
);

Deno.test(
  "EtcdStorage reports success for applied creates and updates whose responses were lost",
  noSanitizers,
  () =>
    withProxy(async ({ proxy, proxied, direct }) => {
      const { revision } = await direct.create("/g/r/a", "1");
      proxy.mode = "mute";
      const writes = [proxied.create("/g/r/b", "2"), proxied.update("/g/r/a", "2", revision)];
      const outcomes = Promise.allSettled(writes);
      for (const key of ["/g/r/a", "/g/r/b"]) {
        await eventually(async () => (await direct.get(key))?.value === "2", {
          timeout: 60_000,
          on: "the writes to be applied",
        });
      }
      proxy.drop();
      proxy.mode = "pass";
      const settled = await outcomes;
      for (const [i, key] of ["/g/r/b", "/g/r/a"].entries()) {
        const s = settled[i]!;
        assert.equal(
          s.status === "fulfilled" && s.value.revision,
          (await direct.get(key))!.revision,
          JSON.stringify(s),
        );
      }
      await assert.rejects(proxied.create("/g/r/b", "3"), StorageConflict);
    }),
);

Deno.test(
  "EtcdStorage fails a resumed watch instead of skipping events if the history does not arrive in time",
  noSanitizers,
  () =>
    withProxy(async ({ proxy, direct }) => {
      const { revision } = await direct.create("/g/r/a", "1");
      await direct.create("/g/r/b", "1");
      const store = new EtcdStorage([`http://127.0.0.1:${proxy.port}`], { compactEveryMs: 0, timeoutMs: 4_000 });
      try {
        await store.currentRevision();
        await store.create("/g/r/c", "1");
        await store.currentRevision();
        proxy.mode = "mute";
        await assert.rejects(store.watch("/g/r/", revision, () => {}), StorageUnavailable);
        proxy.mode = "pass";
        const keys: string[] = [];
        await store.watch("/g/r/", revision, (event) => keys.push(event.key));
        await eventually(() => keys.includes("/g/r/c"), { on: "the last event" });
        assert.deepEqual(keys, ["/g/r/b", "/g/r/c"]);
      } finally {
        await store.close();
      }
    }),
);
