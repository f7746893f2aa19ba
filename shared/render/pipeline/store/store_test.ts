import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import type { Render } from "../../../api/mod.ts";
import { cloneJson } from "../../../base/json/mod.ts";
import { failure, type KubeClient, type Unstructured } from "../../../kube/client/mod.ts";
import { CHUNK_CHARACTERS } from "./store.ts";
import { computeRenderRef, getRender, limitRenderCache, putRender, RenderStoreError } from "../mod.ts";

/** Creates a client that stores Renders in memory and logs its requests. */
function fakeClient() {
  const stored = new Map<string, Render>();
  const log: string[] = [];
  const client = {
    get: (_r: unknown, key: { name: string }) => {
      log.push(`get ${key.name.slice(71)}`);
      const found = stored.get(key.name);
      return found ? Promise.resolve(cloneJson(found)) : Promise.reject(failure(404, "NotFound", "not found"));
    },
    create: (_r: unknown, render: Render) => {
      log.push(`create ${render.metadata.name.slice(71)}`);
      if (stored.has(render.metadata.name)) return Promise.reject(failure(409, "AlreadyExists", "exists"));
      stored.set(render.metadata.name, cloneJson(render));
      return Promise.resolve(render);
    },
    patch: (_r: unknown, key: { name: string }, patch: { body: { metadata: Partial<Render["metadata"]> } }) => {
      log.push(`patch ${key.name.slice(71)}`);
      Object.assign(stored.get(key.name)!.metadata, patch.body.metadata);
      return Promise.resolve(stored.get(key.name));
    },
  } as unknown as KubeClient;
  return { client, stored, log };
}

const release = { metadata: { name: "web", namespace: "team", uid: "u1" } };
const object = (name: string, data: unknown): Unstructured =>
  ({ apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data }) as unknown as Unstructured;
/** Returns two megabytes of random text, which needs several chunks even when compressed. */
const large = () => [object("big", { v: randomBytes(1_000_000).toString("hex") })];

Deno.test("putRender() names a Render by its content, and getRender() preserves large integers", async () => {
  const { client, stored } = fakeClient();
  const objects = [object("a", { n: 9007199254740993n, z: null, a: {} })];
  const put = await putRender(client, release, "main@sha1:c1", objects);
  assert.match(put.renderRef, /^sha256-[0-9a-f]{64}$/);
  assert.equal(put.renderRef, computeRenderRef({ namespace: "team", name: "web" }, objects));
  assert.equal(put.objects, 1);
  const render = stored.get(put.renderRef)!;
  assert.deepEqual({ ...render.spec, data: "" }, {
    release: "web",
    revision: "main@sha1:c1",
    digest: put.renderRef,
    encoding: "gzip+base64",
    objects: 1,
    size: put.size,
    chunk: 0,
    chunks: 1,
    data: "",
  });
  assert.deepEqual(render.metadata.ownerReferences, [
    { apiVersion: "convoy.kumodo.io/v1alpha1", kind: "Release", name: "web", uid: "u1" },
  ]);
  const got = await getRender(client, "team", put.renderRef);
  assert.deepEqual(got, { objects, release: "web", revision: "main@sha1:c1" });
});

Deno.test("computeRenderRef() depends on the Release, the objects and their order, but not on key order", () => {
  const key = { namespace: "team", name: "web" };
  const ref = computeRenderRef(key, [object("a", { x: 1, y: 2 }), object("b", {})]);
  assert.equal(computeRenderRef(key, [object("a", { y: 2, x: 1 }), object("b", {})]), ref);
  assert.notEqual(computeRenderRef(key, [object("b", {}), object("a", { x: 1, y: 2 })]), ref);
  assert.notEqual(computeRenderRef({ ...key, name: "api" }, [object("a", { x: 1, y: 2 }), object("b", {})]), ref);
});

Deno.test("putRender() creates a small Render without a read if the status does not list it", async () => {
  const { client, stored, log } = fakeClient();
  const objects = [object("a", {})];
  const { renderRef } = await putRender(client, { ...release, status: {} }, "r1", objects);
  assert.deepEqual(log, ["create "]);
  await putRender(client, { metadata: { ...release.metadata, uid: "u2" }, status: {} }, "r2", objects);
  const { spec, metadata } = stored.get(renderRef)!;
  assert.deepEqual([spec.revision, metadata.ownerReferences?.[0]?.uid], ["r1", "u2"]);
});

Deno.test("putRender() writes nothing if the Render exists", async () => {
  const { client, log } = fakeClient();
  await putRender(client, release, "r1", [object("a", {})]);
  log.length = 0;
  await putRender(client, release, "r2", [object("a", {})]);
  assert.deepEqual(log, ["get "]);
});

Deno.test("putRender() limits the chunk size and writes chunk 0 last, and getRender() joins the chunks", async () => {
  const { client, stored, log } = fakeClient();
  const objects = large();
  const { renderRef } = await putRender(client, release, "r", objects);
  assert.ok(stored.size >= 2);
  assert.deepEqual(log.filter((l) => l.startsWith("create")).at(-1), "create ");
  for (const render of stored.values()) assert.ok(render.spec.data.length <= CHUNK_CHARACTERS);
  assert.deepEqual((await getRender(client, "team", renderRef)).objects, objects);
});

Deno.test("a partially written Render is not found, and the next putRender() completes it", async () => {
  const { client, stored, log } = fakeClient();
  const objects = large();
  const { renderRef } = await putRender(client, release, "r", objects);
  stored.delete(renderRef);
  const missing = (e: unknown) => e instanceof RenderStoreError && e.problem === "NotFound";
  await assert.rejects(getRender(client, "team", renderRef), missing);
  log.length = 0;
  await putRender(client, release, "r", objects);
  assert.ok(!log.some((l) => l.startsWith("patch")));
  assert.deepEqual((await getRender(client, "team", renderRef)).objects, objects);
});

Deno.test("getRender() rejects a Render with a digest mismatch or a missing chunk", async () => {
  const { client, stored } = fakeClient();
  const one = await putRender(client, release, "r", [object("a", {})]);
  const two = await putRender(client, release, "r", [object("b", {})]);
  stored.get(one.renderRef)!.spec.data = stored.get(two.renderRef)!.spec.data;
  const damaged = (e: unknown) => e instanceof RenderStoreError && e.problem === "Damaged";
  await assert.rejects(getRender(client, "team", one.renderRef), damaged);
  stored.get(two.renderRef)!.spec.size = 3;
  await assert.rejects(getRender(client, "team", two.renderRef), damaged);
  const big = await putRender(client, release, "r", large());
  stored.delete(`${big.renderRef}.1`);
  await assert.rejects(getRender(client, "team", big.renderRef), damaged);
});

Deno.test("getRender() reads a Render once for concurrent callers and caches it", async () => {
  const { client, log } = fakeClient();
  const { renderRef } = await putRender(client, release, "r", [object("a", { k: "v" })]);
  log.length = 0;
  const [one, two] = await Promise.all([getRender(client, "team", renderRef), getRender(client, "team", renderRef)]);
  assert.equal(one, two);
  assert.equal(await getRender(client, "team", renderRef), one);
  assert.deepEqual(log, ["get "]);
  assert.throws(() => (one.objects[0]!.metadata.name = "changed"), TypeError);
});

Deno.test("putRender() adopts the Renders of a Release that was deleted and recreated", async () => {
  const { client, stored } = fakeClient();
  const objects = large();
  const { renderRef } = await putRender(client, release, "r", objects);
  await putRender(client, { metadata: { ...release.metadata, uid: "u2" } }, "r", objects);
  assert.ok(stored.size >= 2);
  for (const render of stored.values()) assert.deepEqual(render.metadata.ownerReferences?.map((o) => o.uid), ["u2"]);
  assert.ok(stored.has(renderRef));
});

Deno.test("a limited cache holds its number of large Renders, and more of the small ones", async () => {
  for (const [length, reads] of [[10, 3], [2 ** 21, 6]] as const) {
    const { client, log } = fakeClient();
    limitRenderCache(client, 2);
    const names: string[] = [];
    for (const name of ["a", "b", "c"]) {
      names.push((await putRender(client, release, "r", [object(name, { v: "x".repeat(length) })])).renderRef);
    }
    log.length = 0;
    for (const name of [...names, ...names]) await getRender(client, "team", name);
    assert.equal(log.length, reads);
  }
});
