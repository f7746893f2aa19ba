import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import { type Release, RELEASES, type Render, RENDERS } from "../../../shared/api/mod.ts";
import type { KubeObject, Unstructured } from "../../../shared/kube/client/mod.ts";
import { getRender, putRender } from "../../../shared/render/pipeline/mod.ts";
import { release, withServer, withTempDir } from "../../../tests/support/apiserver/server.ts";

const CONFIG = `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets, renders.convoy.kumodo.io]
  providers: [{aesgcm: {keys: [{name: k1, secret: "${Buffer.alloc(32, "k").toString("base64")}"}]}}]
`;
const PASSWORD = Buffer.from("plain-text-password").toString("base64");
const SECRET = {
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "login", namespace: "default" },
  data: { password: PASSWORD },
} as unknown as Unstructured;

/** Stores a Render that contains a Secret, and returns its `spec.data` and the raw database files. */
async function storeRender(folder: string, encrypted: boolean): Promise<{ data: string; bytes: Buffer }> {
  const name = `${folder}/${encrypted}`;
  const file = `${name}.yaml`;
  await Deno.writeTextFile(file, CONFIG);
  const options = { storage: `sqlite:${name}.db`, ...(encrypted ? { encryptionProviderConfig: file } : {}) };
  let data = "";
  await withServer(options, async (_server, as) => {
    const admin = await as("root", "system:masters");
    const created = await admin.create<KubeObject>(RELEASES, release("shop")) as Release;
    const { renderRef } = await putRender(admin, created, "r1", [SECRET]);
    data = (await admin.get<Render>(RENDERS, { namespace: "default", name: renderRef })).spec.data;
    assert.deepEqual((await getRender(admin, "default", renderRef)).objects, [SECRET]);
  });
  const files = [".db", ".db-wal"].map((suffix) => Deno.readFile(name + suffix).catch(() => Buffer.alloc(0)));
  return { data, bytes: Buffer.concat(await Promise.all(files)) };
}

Deno.test("a Render that contains a Secret is not readable in the database files when encryption is configured", () =>
  withTempDir(async (folder) => {
    const plain = await storeRender(folder, false);
    assert.ok(gunzipSync(Buffer.from(plain.data, "base64")).includes(PASSWORD));
    assert.ok(plain.bytes.includes(plain.data), "the Render must be readable without encryption");
    const hidden = await storeRender(folder, true);
    assert.equal(hidden.data, plain.data);
    assert.ok(!hidden.bytes.includes(hidden.data.slice(0, 40)));
  }));
