import assert from "node:assert/strict";
import type { Unstructured } from "../../kube/client/mod.ts";
import { ManagedFieldsPool } from "./managed_fields_pool.ts";

const object = (name: string, time: string, field = "f:data"): Unstructured => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: {
    name,
    managedFields: [{ manager: "convoy", operation: "Apply", apiVersion: "v1", time, fieldsV1: { [field]: {} } }],
  },
});

Deno.test("ManagedFieldsPool shares one list between objects whose managedFields differ only in timestamps", () => {
  const pool = new ManagedFieldsPool();
  const a = pool.share(object("a", "2026-01-01T00:00:00Z"));
  const b = pool.share(object("b", "2026-02-02T00:00:00Z"));
  assert.equal(a.metadata.managedFields, b.metadata.managedFields);
  assert.deepEqual(a.metadata.managedFields, [
    { manager: "convoy", operation: "Apply", apiVersion: "v1", fieldsV1: { "f:data": {} } },
  ]);
  assert.notEqual(pool.share(object("c", "", "f:other")).metadata.managedFields, a.metadata.managedFields);
  assert.equal(pool.share(object("d", "")).metadata.managedFields, a.metadata.managedFields);
});

Deno.test("ManagedFieldsPool drops the lists that exceed its limits, but still returns their objects", () => {
  const pool = new ManagedFieldsPool();
  assert.deepEqual(pool.share(object("a", "", "x".repeat(20_000))).metadata, { name: "a" });
  const objects = Array.from({ length: 5_000 }, (_, i) => pool.share(object("a", "", `f:${i}`)));
  assert.equal(new Set(objects.map((o) => o.metadata.managedFields).filter(Boolean)).size, 4_096);
  assert.equal(objects.filter((o) => o.metadata.managedFields).length, 4_096);
  assert.deepEqual(pool.share({ apiVersion: "v1", kind: "X", metadata: { name: "a" } }).metadata, { name: "a" });
});
