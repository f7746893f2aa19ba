/** Tests `convoy storage check` against etcd. @module */
import assert from "node:assert/strict";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { EncryptionCodec, parseEncryptionConfig } from "../../../apiserver/storage/mod.ts";
import { startEtcd } from "../../support/storage/etcd.ts";
import { encryptionConfig, runStorageCommand } from "../../support/storage/migration.ts";

const check = (...args: string[]) => runStorageCommand("check", ...args);

Deno.test(
  "storage check names corrupt and undecryptable objects in etcd without revealing their values",
  { sanitizeOps: false, sanitizeResources: false },
  async () => {
    const folder = await Deno.makeTempDir({ prefix: "convoy-etcd-check-" });
    const keys = `${folder}/keys.yaml`;
    const etcd = await startEtcd();
    const url = `etcd:${etcd.url}`;
    const codec = new EncryptionCodec(parseEncryptionConfig(encryptionConfig("one"), "keys"));
    const store = new EtcdStorage([etcd.url], { codec, compactEveryMs: 0 });
    const plain = new EtcdStorage([etcd.url], { compactEveryMs: 0 });
    try {
      const object = (name: string) => JSON.stringify({ kind: "Secret", metadata: { name }, data: "hush" });
      for (let i = 0; i < 250; i++) await store.create(`/core/secrets/d/s${i}`, object(`s${i}`));
      await store.create("/core/configmaps/d/c", object("c"));
      await Deno.writeTextFile(keys, encryptionConfig("one"));
      const intact = await check("--storage", url, "--encryption-provider-config", keys, "-o", "json");
      assert.equal(intact.code, 0, intact.err);
      assert.deepEqual([JSON.parse(intact.out).ok, JSON.parse(intact.out).objects], [true, 251]);

      const keyless = await check("--storage", url);
      assert.equal(keyless.code, 1);
      assert.match(
        keyless.out,
        /DAMAGED, 1 objects[^]*\/core\/secrets\/d\/s0: revision \d+ cannot be read: .*it is encrypted[^]*… and 150 more/,
      );
      assert.match(keyless.err, /pass the server's --encryption-provider-config/);

      await plain.create("/core/configmaps/d/half", '{"metadata":{"name":"half"},"data":"hus');
      await plain.create("/core/configmaps/d/other", object("c"));
      const damaged = await check("--storage", url, "--encryption-provider-config", keys);
      assert.equal(damaged.code, 1);
      assert.match(damaged.out, /\/convoy: DAMAGED, 251 objects/);
      assert.match(
        damaged.out,
        /\/core\/configmaps\/d\/half: revision \d+ cannot be read: the value is not valid JSON/,
      );
      assert.match(
        damaged.out,
        /\/core\/configmaps\/d\/other: revision \d+ cannot be read: the object name does not match/,
      );
      assert.match(damaged.err, /Some objects under \/convoy cannot be read.*etcdctl del \/convoyKEY/);
      assert.doesNotMatch(damaged.out + damaged.err, /hus/);

      const marker = new EtcdStorage([etcd.url], { prefix: "/half/.convoy", compactEveryMs: 0 });
      await marker.create("/migrating", "{}");
      await marker.close();
      assert.match(
        (await check("--storage", url, "--etcd-prefix", "/half")).out,
        /a migration into this store is incomplete/,
      );
      assert.equal((await check("--storage", url, "--salvage", `${folder}/new.db`)).code, 2);
      assert.equal((await check("--storage", "etcd:nowhere")).code, 2);
    } finally {
      await store.close();
      await plain.close();
      await etcd.stop();
      await Deno.remove(folder, { recursive: true });
    }
  },
);
