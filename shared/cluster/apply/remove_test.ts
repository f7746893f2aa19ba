/** Tests deleting, orphaning and handing over objects against an in-process API server. */
import assert from "node:assert/strict";
import { DeletionGuard } from "../deletion/mod.ts";
import { StatusError, type Unstructured } from "../../kube/client/mod.ts";
import { objectKey, releaseObject, removeObject } from "./mod.ts";
import { findDeletionBlockers } from "./remove.ts";
import { object, release, TestTarget } from "../../../tests/support/cluster/apply.ts";

const cfg = object("v1", "ConfigMap", "cfg", { data: { a: "1" } });
const OWNER_ANNOTATION = "convoy.kumodo.io/release";

async function start() {
  const t = await TestTarget.start();
  await t.apply(cfg);
  t.requests.length = 0;
  const key = objectKey(cfg);
  const resource = t.resource(cfg);
  return Object.assign(t, {
    remove(options: Partial<Parameters<typeof removeObject>[4]> = {}, owner = release()) {
      const guard = new DeletionGuard({ target: t.target, release: owner, cause: "prune" });
      return removeObject(t.target, resource, key, owner, { guard, ...options });
    },
    releaseOwnership: (to?: ReturnType<typeof release>) =>
      releaseObject(t.target, resource, key, release(), to ? { to } : {}),
    exists: () => t.live(cfg).then(() => true, () => false),
    /** Replaces the ConfigMap with a new object of the same name. */
    async recreate(metadata: object = {}) {
      await t.client.delete(resource, key);
      await t.client.create<Unstructured>(resource, { ...cfg, metadata: { ...cfg.metadata, ...metadata } });
    },
  });
}

Deno.test("removeObject() deletes an object that the Release owns, and is idempotent", async () => {
  await using t = await start();
  assert.deepEqual(await t.remove({ dryRun: true }), { kind: "deletable" });
  t.requests.length = 0;
  assert.deepEqual(await t.remove(), { kind: "gone" });
  // The object, pods and claims are read. The response to the delete makes another read unnecessary.
  assert.deepEqual(t.requests.map((line) => line.split(" ")[0]), ["GET", "GET", "GET", "DELETE"]);
  assert.deepEqual(await t.remove(), { kind: "gone" });
});

Deno.test("removeObject() keeps foreign, unmanaged and protected objects", async () => {
  await using t = await start();
  const other = await t.remove({}, release({}, "other"));
  assert.deepEqual(other, { kind: "keep", reason: "owned by Release fleet/shop" });
  assert.deepEqual(
    await t.remove({
      manifest: { ...cfg, metadata: { name: "cfg", annotations: { "helm.sh/resource-policy": "keep" } } },
    }),
    { kind: "keep", reason: "annotated helm.sh/resource-policy: keep" },
  );
  await t.releaseOwnership();
  assert.deepEqual(await t.remove(), { kind: "keep", reason: "it has no owner label" });
  assert.ok(await t.exists());
});

Deno.test("removeObject() reports the deletion timestamp and finalizers of a terminating object", async () => {
  await using t = await start();
  await t.edit(cfg, { metadata: { finalizers: ["demo.example/hold"] } });
  for (let i = 0; i < 2; i++) {
    const outcome = await t.remove();
    assert.ok(outcome.kind === "deleting");
    assert.match(outcome.since, /^20\S+Z$/);
    assert.deepEqual(outcome.holders, ["finalizer demo.example/hold"]);
  }
  assert.equal(t.requests.filter((line) => line.startsWith("DELETE")).length, 1);
});

Deno.test("an object that was recreated between the read and the delete is not deleted", async () => {
  await using t = await start();
  t.before = async ({ method }) => {
    if (method !== "DELETE") return;
    t.before = undefined;
    // The new object is protected even though it has the same owner label.
    const { labels, annotations } = (await t.live(cfg)).metadata;
    await t.recreate({ labels, annotations });
  };
  assert.deepEqual(await t.remove(), { kind: "keep", reason: "recreated by another client" });
  assert.ok(await t.exists());
});

Deno.test("the wait for a deletion ends when another client recreates the object", async () => {
  await using t = await start();
  await t.edit(cfg, { metadata: { finalizers: ["demo.example/hold"] } });
  const outcome = await t.remove();
  assert.ok(outcome.kind === "deleting");
  const { labels, annotations } = (await t.live(cfg)).metadata;
  await t.edit(cfg, { metadata: { finalizers: null } });
  await t.client.create(t.resource(cfg), object("v1", "ConfigMap", "cfg", {}, { labels, annotations }), {
    fieldManager: "kubectl",
  });
  assert.deepEqual(await t.remove(), { kind: "keep", reason: "recreated by another client" });
});

Deno.test("an object that changes owner between the read and the delete is not deleted", async () => {
  await using t = await start();
  t.before = async ({ method }) => {
    if (method !== "DELETE") return;
    t.before = undefined;
    await t.edit(cfg, {
      metadata: { labels: { "convoy.kumodo.io/release-uid": "uid-b" }, annotations: { [OWNER_ANNOTATION]: "fleet/b" } },
    });
  };
  assert.deepEqual(await t.remove(), { kind: "keep", reason: "owned by Release fleet/b" });
  assert.ok(await t.exists());
});

Deno.test("removeObject() retries conflicts a limited number of times", async () => {
  await using t = await start();
  let changes = 3;
  t.before = async ({ method }) => {
    if (method === "DELETE" && changes-- > 0) await t.edit(cfg, { data: { a: `changed ${changes}` } });
  };
  assert.deepEqual(await t.remove(), { kind: "gone" });
  await t.apply(cfg);
  changes = Infinity;
  t.before = async ({ method }) => {
    if (method === "DELETE") await t.edit(cfg, { data: { a: crypto.randomUUID() } });
  };
  await assert.rejects(t.remove(), (error) => error instanceof StatusError && error.code === 409);
  assert.ok(await t.exists());
});

Deno.test("releaseObject() hands over an object unchanged, and only if the Release owns it", async () => {
  await using t = await start();
  const before = await t.live(cfg);
  assert.equal(await t.releaseOwnership(release({}, "b")), true);
  const after = await t.live(cfg);
  assert.deepEqual([after.metadata.uid, after.metadata.annotations?.[OWNER_ANNOTATION]], [
    before.metadata.uid,
    "fleet/b",
  ]);
  assert.deepEqual(after.data, before.data);
  assert.equal(await t.releaseOwnership(), false);
  // All Releases share one field manager, so the new owner's apply removes the fields that its manifest lacks.
  const { data: _data, ...bare } = cfg;
  const outcome = await t.apply(bare as Unstructured, release({}, "b"));
  assert.deepEqual([outcome.kind, (await t.live(cfg)).data], ["changed", undefined]);
});

Deno.test("findDeletionBlockers() reports the deletion conditions of a namespace", () => {
  const condition = (type: string, status: string) => ({ type, status, reason: "X", message: `${type} message` });
  const namespace = {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: "a" },
    spec: { finalizers: ["kubernetes"] },
    status: {
      conditions: [condition("NamespaceContentRemaining", "True"), condition("NamespaceFinalizersRemaining", "False")],
    },
  } as unknown as Unstructured;
  assert.deepEqual(findDeletionBlockers(namespace), ["NamespaceContentRemaining message"]);
});
