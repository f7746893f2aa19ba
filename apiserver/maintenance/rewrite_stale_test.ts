import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createKubeClient } from "../../shared/kube/client/mod.ts";
import { inProcessTransport } from "../generic/mod.ts";
import { SECRETS } from "../../shared/api/mod.ts";
import { eventually } from "../../tests/support/base/mod.ts";
import { startApiServer } from "../start.ts";

const config = (keys: string[], identity = false) => `
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - aesgcm: {keys: [${keys.map((k) => `{name: ${k}, secret: "${Buffer.alloc(32, k).toString("base64")}"}`).join(", ")}]}
${identity ? "  - identity: {}\n" : ""}`;

Deno.test("encryption can be enabled and its key rotated at runtime, and reads name a missing key", async () => {
  const dir = await Deno.makeTempDir({ prefix: "convoy-rotate-" });
  const file = `${dir}/enc.yaml`;
  const storage = `sqlite:${dir}/store.db`;
  const bytes = async () =>
    Buffer.concat(
      await Promise.all(
        ["store.db", "store.db-wal"].map((f) => Deno.readFile(`${dir}/${f}`).catch(() => Buffer.alloc(0))),
      ),
    );
  const secret = (name: string) => ({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name, namespace: "default" },
    stringData: { password: "plain-text-password" },
  });
  const PLAIN = Buffer.from("plain-text-password").toString("base64");
  const serve = async (encrypted: boolean, run: (client: ReturnType<typeof createKubeClient>) => Promise<void>) => {
    const server = await startApiServer({ storage, ...(encrypted ? { encryptionProviderConfig: file } : {}) });
    const client = createKubeClient(inProcessTransport(server.handler, { name: "a", groups: ["system:masters"] }));
    try {
      await run(client);
    } finally {
      client.close();
      await server.close();
    }
  };
  const waitForRewrite = async (key: string, absent: string) =>
    await eventually(async () => {
      const now = await bytes();
      return now.includes(key) && !now.includes(absent);
    }, { on: `re-encryption with ${key}`, every: 30 });
  try {
    await serve(false, async (client) => {
      for (let i = 0; i < 120; i++) await client.create(SECRETS, secret(`s${i}`));
      assert.ok((await bytes()).includes(PLAIN));
    });
    await Deno.writeTextFile(file, config(["key-one"], true));
    await serve(true, async (client) => {
      await waitForRewrite("key-one", PLAIN);
      const before = await client.get(SECRETS, { name: "s7", namespace: "default" });
      await Deno.writeTextFile(file, config(["key-two", "key-one"]));
      await waitForRewrite("key-two", "key-one");
      const after = await client.get(SECRETS, { name: "s7", namespace: "default" });
      assert.notEqual(after.metadata.resourceVersion, before.metadata.resourceVersion);
      assert.equal(after.metadata.uid, before.metadata.uid);
      assert.deepEqual((after as { data?: unknown }).data, { password: PLAIN });
      await Deno.writeTextFile(file, config(["key-two"]));
    });
    await serve(true, async (client) => {
      assert.equal((await client.list(SECRETS, { namespace: "default" })).items.length, 120);
    });
    const missingKeyError = /\/core\/secrets\/default\/s\d+: it is encrypted with the key \\?"key-two/;
    await serve(true, async (client) => {
      await Deno.writeTextFile(file, config(["key-six"]));
      await eventually(
        () => client.list(SECRETS, { namespace: "default" }).then(() => false, (e) => missingKeyError.test(e.message)),
        { on: "the error that names object and key", every: 30 },
      );
      await assert.rejects(client.get(SECRETS, { name: "s0", namespace: "default" }), missingKeyError);
      await client.create(SECRETS, secret("new"));
      assert.ok(await client.get(SECRETS, { name: "new", namespace: "default" }));
    });
    // The server also starts without the key. Only requests for the affected objects fail.
    await serve(true, async (client) => {
      await assert.rejects(client.get(SECRETS, { name: "s0", namespace: "default" }), missingKeyError);
      assert.ok(await client.get(SECRETS, { name: "new", namespace: "default" }));
    });
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});
