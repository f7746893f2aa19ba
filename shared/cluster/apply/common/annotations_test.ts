import assert from "node:assert/strict";
import type { JsonObject } from "../../../base/json/mod.ts";
import { unsupportedAnnotations } from "../mod.ts";
import { deployment, object, release, TestTarget } from "../../../../tests/support/cluster/apply.ts";

const SSA = "kustomize.toolkit.fluxcd.io/ssa";
const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";
const SYNC_OPTIONS = "argocd.argoproj.io/sync-options";
const config = (data: JsonObject = {}, metadata: object = {}) => object("v1", "ConfigMap", "cfg", { data }, metadata);

for (const section of ["annotations", "labels"]) {
  Deno.test(`IfNotPresent in ${section} creates an object and never updates it`, async () => {
    await using t = await TestTarget.start();
    const manifest = config({ key: "placeholder" }, { [section]: { [SSA]: "ifnotpresent" } });
    assert.equal((await t.apply(manifest)).kind, "created");
    await t.edit(manifest, { data: { key: "real" } });
    await t.apply(manifest, release(), { absent: true });
    assert.deepEqual((await t.converge(manifest)).data, { key: "real" });
    assert.deepEqual((await t.converge(config({ key: "new" }))).data, { key: "new" });
  });

  Deno.test(`ssa: Ignore and reconcile: disabled in ${section} work on the manifest and the live object`, async () => {
    for (const [key, value] of [[SSA, "Ignore"], [RECONCILE, "disabled"]] as const) {
      await using t = await TestTarget.start();
      await t.apply(config({ a: "1" }, { [section]: { [key]: value } }));
      assert.deepEqual(t.requests, []);
      await t.apply(config({ a: "1" }));
      await t.edit(config(), { metadata: { [section]: { [key]: value } }, data: { a: "hotfix" } });
      assert.deepEqual((await t.converge(config({ a: "2" }))).data, { a: "hotfix" });
      await t.edit(config(), { metadata: { [section]: { [key]: null } } });
      assert.deepEqual((await t.converge(config({ a: "2" }))).data, { a: "2" });
    }
  });
}

Deno.test("the source ends a pause by enabling reconciliation, or by dropping a marker that Convoy applied", async () => {
  await using t = await TestTarget.start();
  const paused = config({ a: "1" }, { annotations: { [RECONCILE]: "disabled" } });
  await t.client.apply(t.resource(paused), paused, { fieldManager: "convoy" });
  assert.deepEqual((await t.converge(config({ a: "2" }))).data, { a: "2" });
  await t.edit(paused, paused);
  const resumed = config({ a: "3" }, { annotations: { [RECONCILE]: "enabled" } });
  assert.deepEqual((await t.converge(resumed)).data, { a: "3" });
});

Deno.test("a manifest that is marked as partial preserves the fields of Helm and kubectl", async () => {
  const options = ["ClientSideApplyMigration=false", "ServerSideApply=true, Validate=false"];
  for (const annotations of [{ [SSA]: "Merge" }, ...options.map((value) => ({ [SYNC_OPTIONS]: value }))]) {
    await using t = await TestTarget.start();
    await t.client.create(t.resource(config()), config({ a: "1", b: "1" }), { fieldManager: "helm" });
    await t.edit(config(), { data: { c: "1" } }, "kubectl-client-side-apply");
    assert.deepEqual((await t.converge(config({ a: "2" }, { annotations }))).data, { a: "2", b: "1", c: "1" });
  }
});

Deno.test("Validate=false turns an unknown field into a warning", async () => {
  await using t = await TestTarget.start();
  for (const replicas of [0, 2]) {
    const manifest = deployment("img:1", { replicas, colour: "red" });
    await assert.rejects(t.apply(manifest), /unknown field \.spec\.colour/);
    manifest.metadata.annotations = { [SYNC_OPTIONS]: "Validate=false" };
    const outcome = await t.apply(manifest);
    assert.ok("object" in outcome);
    assert.deepEqual(outcome.warnings, ['unknown field "spec.colour"']);
    assert.equal((outcome.object.spec as JsonObject).replicas, replicas);
  }
});

Deno.test("unsupported options and misspelled values are listed", () => {
  const annotations = {
    [SYNC_OPTIONS]: "Prune=false, Replace=true,Delet=false",
    "argocd.argoproj.io/ignore-healthcheck": "true",
    "helm.sh/resource-policy": "keep",
  };
  assert.deepEqual(unsupportedAnnotations(config({}, { annotations, labels: { [SSA]: "IfNotExists" } })), [
    `${SSA} has an unknown value (expected Override or Merge or IfNotPresent or Ignore)`,
    "argocd.argoproj.io/ignore-healthcheck is not supported (use spec.healthRules)",
    `${SYNC_OPTIONS}: Replace=true is not supported (the object is applied, not replaced)`,
    `${SYNC_OPTIONS}: Delet=false is not supported (it has no effect)`,
  ]);
});
