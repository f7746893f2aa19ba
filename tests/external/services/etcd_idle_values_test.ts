/** Tests reads and watches of values that the etcd store's cache holds compressed, or not at all. @module */
import assert from "node:assert/strict";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { KeySpace } from "../../../apiserver/storage/etcd/key_space.ts";
import { ValueReader } from "../../../apiserver/storage/etcd/value_reader.ts";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import {
  EncryptionCodec,
  StorageCompacted,
  type StorageEvent,
  type StoragePage,
  StorageUnavailable,
  StorageUnreadable,
} from "../../../apiserver/storage/mod.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { ETCD_VERSIONS, startEtcd } from "../../support/storage/etcd.ts";

const RENDERS = "/convoy.kumodo.io/renders/a/";
const RELEASE = "/convoy.kumodo.io/releases/a/web";
const SUMMARY = '{"metadata":{"namespace":"a"}}';

const json = (data: string): string => JSON.stringify({ metadata: { namespace: "a" }, data: `${data}€`.repeat(2_000) });
const valuesOf = ({ items }: StoragePage): string[] => items.map(({ value }) => value);

function createCodec(...ids: number[]): EncryptionCodec {
  const keys = ids.map((id) => ({ name: `key-${id}`, secret: new Uint8Array(32).fill(id) }));
  return new EncryptionCodec([{ resources: ["*.*"], providers: [{ kind: "aesgcm", keys }] }]);
}

for (const version of ETCD_VERSIONS) {
  Deno.test(`etcd ${version}: values that have not changed recently`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const etcd = stack.adopt(await startEtcd({ version }), (etcd) => etcd.stop());
    const open = (codec = createCodec(1)): EtcdStorage =>
      stack.adopt(new EtcdStorage([etcd.url], { codec, compactEveryMs: 0 }), (store) => store.close());
    const writer = open();
    const release = await writer.create(RELEASE, json("web"));
    const names = Array.from({ length: 105 }, (_, i) => String(100 + i));
    const renders = await Promise.all(names.map((name) => writer.create(RENDERS + name, json(name))));
    const codec = createCodec(2, 1);
    const reader = open(codec);
    const revision = await reader.currentRevision();

    await t.step("are read in full, although no Render stays in memory after a start or a compaction", async () => {
      await writer.compact(revision);
      for (const store of [reader, writer]) {
        assert.deepEqual(valuesOf(await store.list(RENDERS, { needsValue: () => false })), names.map(() => SUMMARY));
        assert.equal(store.getCached(renders[0]!.key), undefined);
        for (const stored of [release, renders[0]!]) assert.deepEqual(await store.get(stored.key), stored);
        assert.deepEqual(valuesOf(await store.list("/")), ["web", ...names].map(json));
      }
    });

    await t.step("appear in the events that replace them, and in earlier lists", async () => {
      const events: StorageEvent[] = [];
      await reader.watch("/", revision, (event) => void events.push(event));
      await writer.update(RELEASE, json("new"), release.revision);
      await writer.update(renders[0]!.key, json("new"), renders[0]!.revision);
      await writer.delete(renders[1]!.key, renders[1]!.revision);
      await reader.currentRevision();
      assert.deepEqual(events.map(({ type, previous, value }) => [type, previous, value]), [
        ["UPDATE", json("web"), json("new")],
        ["UPDATE", json("100"), json("new")],
        ["DELETE", json("101"), json("101")],
      ]);
      assert.deepEqual((await reader.list(RENDERS, { revision })).items, renders);
    });

    await t.step("are listed at the page's revision if they change before they are read", async () => {
      const connection = stack.adopt(new EtcdConnection([etcd.url]), (connection) => connection.close());
      const values = new ValueReader(connection, new KeySpace("/convoy", codec), 8_000);
      const page = await reader.list(RENDERS, { revision, needsValue: () => false });
      const complete = (): Promise<StoragePage> => values.complete({ ...page, items: [...page.items] }, {});
      await writer.update(renders[2]!.key, json("new"), renders[2]!.revision);
      await writer.delete(renders[3]!.key, renders[3]!.revision);
      assert.deepEqual((await complete()).items, renders);
      await writer.compact(await reader.currentRevision());
      await assert.rejects(complete, StorageCompacted);
      assert.deepEqual((await reader.list(RENDERS, { revision })).items, renders);
    });

    await t.step("are loaded again if etcd compacts one before the event that replaces it arrives", async () => {
      await using local = new AsyncDisposableStack();
      const proxy = local.adopt(await TcpProxy.start(Number(new URL(etcd.url).port)), (proxy) => proxy.close());
      const options = { codec: createCodec(1), compactEveryMs: 0 };
      const behind = local.adopt(new EtcdStorage([`http://127.0.0.1:${proxy.port}`], options), (s) => s.close());
      const ended = Promise.withResolvers();
      await behind.watch(RENDERS, await behind.currentRevision(), ended.resolve, ended.resolve);
      proxy.mode = "refuse";
      proxy.drop();
      const updated = await writer.update(renders[6]!.key, json("new"), renders[6]!.revision);
      await writer.compact(updated.revision);
      proxy.mode = "pass";
      assert.ok(await ended.promise instanceof StorageCompacted);
      assert.deepEqual(await behind.get(updated.key), updated);
    });

    await t.step("are loaded in smaller pages if large ones time out", async () => {
      const { call } = EtcdConnection.prototype;
      using local = new DisposableStack();
      local.defer(() => EtcdConnection.prototype.call = call);
      let timeouts = 0;
      EtcdConnection.prototype.call = function (this: EtcdConnection, method, request, ...rest) {
        const { limit = 0n } = request as { limit?: bigint };
        if (limit <= 200n) return Reflect.apply(call, this, [method, request, ...rest]);
        timeouts++;
        return Promise.reject(new StorageUnavailable("timed out"));
      };
      assert.deepEqual(await open().get(renders.at(-1)!.key), renders.at(-1));
      assert.ok(timeouts > 0);
    });

    await t.step("are rewritten once in a key rotation, and fail to be read without their key", async () => {
      const { key, value, revision } = renders[4]!;
      assert.ok(codec.takeStale(key));
      await reader.update(key, value, revision);
      await reader.currentRevision();
      assert.ok(!codec.takeStale(key));
      codec.rules = createCodec(2).rules;
      await assert.rejects(reader.get(renders[5]!.key), StorageUnreadable);
      await assert.rejects(reader.list(RENDERS), StorageUnreadable);
    });
  });
}
