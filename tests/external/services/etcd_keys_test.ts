/** Tests encryption key rotation with two API servers on one etcd. @module */
import assert from "node:assert/strict";
import { type KubeObject, StatusError } from "../../../shared/kube/client/mod.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { startEtcd } from "../../support/storage/etcd.ts";
import { encryptionConfig, readRawEtcd, withApi } from "../../support/storage/migration.ts";

const PATH = "/api/v1/namespaces/default/secrets";

Deno.test(
  "key rotation across two API servers is seamless in the correct order, and recoverable in the wrong order",
  { sanitizeOps: false, sanitizeResources: false },
  async () => {
    const folder = await Deno.makeTempDir({ prefix: "convoy-etcd-keys-" });
    const etcd = await startEtcd();
    const files = ["a", "b"].map((name) => `${folder}/${name}.yaml`);
    const write = (n: number, ...keys: string[]) => Deno.writeTextFile(files[n]!, encryptionConfig(...keys));
    await Promise.all(files.map((_, n) => write(n, "one")));
    const logs: string[][] = [[], []];
    const options = (n: number) => ({
      storage: `etcd:${etcd.url}`,
      encryptionProviderConfig: files[n]!,
      logger: { ...silentLogger, info: (message: string) => void logs[n]!.push(message) },
    });
    try {
      await withApi(
        options(0),
        (a) =>
          withApi(options(1), async (b) => {
            const secret = (name: string) => ({
              apiVersion: "v1",
              kind: "Secret",
              metadata: { name },
              stringData: { name },
            });
            const get = (client: typeof a, name: string) =>
              client.raw<KubeObject>({ method: "GET", path: `${PATH}/${name}` });
            const readKeyName = async (name: string) => {
              const { value } = (await readRawEtcd(etcd.url)).get(`/core/secrets/default/${name}`)!;
              return new TextDecoder().decode(value.subarray(3, 3 + value[2]!));
            };
            const waitForKey = (name: string, key: string) =>
              eventually(async () => await readKeyName(name) === key, {
                timeout: 60_000,
                on: `${name} to be encrypted with the key ${key}`,
              });
            const created = await a.raw<KubeObject>({ method: "POST", path: PATH, body: secret("s") });
            assert.equal(await readKeyName("s"), "one");

            // The correct order is to add the key on every server before making it the write key.
            let failed = 0;
            let stop = false;
            const reading = (async () => {
              while (!stop) for (const client of [a, b]) await get(client, "s").catch(() => failed++);
            })();
            for (const n of [0, 1]) await write(n, "one", "two");
            const reloaded = () => logs.every((s) => s.includes("Reloaded the encryption configuration"));
            await eventually(reloaded, { timeout: 60_000, on: "both servers to load the new key" });
            for (const n of [0, 1]) await write(n, "two", "one");
            await waitForKey("s", "two");
            stop = true;
            await reading;
            assert.equal(failed, 0);
            assert.equal((await get(b, "s")).metadata.uid, created.metadata.uid);

            // In the wrong order, server a writes with a key that server b does not have yet.
            await write(0, "three", "two");
            await waitForKey("s", "three");
            const isMissingKeyError = (e: unknown) =>
              e instanceof StatusError && e.code === 500 &&
              /secrets\/default\/s: it is encrypted with the key "three"/.test(e.message);
            await assert.rejects(get(b, "s"), isMissingKeyError);
            await assert.rejects(b.raw({ method: "GET", path: PATH }), isMissingKeyError);
            assert.equal((await get(a, "s")).metadata.uid, created.metadata.uid);
            await write(1, "three", "two");
            await eventually(() => get(b, "s").then(() => true, () => false), {
              timeout: 60_000,
              on: "server b to read the Secret",
            });
            assert.equal((await get(b, "s")).metadata.uid, created.metadata.uid);
          }),
      );
    } finally {
      await etcd.stop();
      await Deno.remove(folder, { recursive: true });
    }
  },
);
