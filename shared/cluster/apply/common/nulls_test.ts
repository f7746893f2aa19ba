import assert from "node:assert/strict";
import { createRedactor } from "../../../masking/mod.ts";
import { object, TestTarget } from "../../../../tests/support/cluster/apply.ts";

const VALIDATE = { annotations: { "argocd.argoproj.io/sync-options": "Validate=false" } };
const WAY_OUT = /argocd\.argoproj\.io\/sync-options: Validate=false.*spec\.render\.commonAnnotations/;
const ITEM = { type: "object", required: ["name"], properties: { name: { type: "string" } } };
const SCHEMA = {
  type: "object",
  properties: {
    size: { type: "integer" },
    note: { type: "string", nullable: true },
    keyed: { type: "array", items: ITEM, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"] },
    plain: { type: "array", items: ITEM },
    hosts: { type: "object", additionalProperties: ITEM },
  },
};

const gizmo = (spec: object, name = "g") => object("demo.example/v1", "Gizmo", name, { spec });

Deno.test("an unknown field that is null is dropped at any depth, and a nullable field stays", async () => {
  await using t = await TestTarget.start();
  await t.define("Gizmo", ["v1"], SCHEMA);
  const spec = (size: number, extra: object) => ({
    size,
    note: null,
    ...extra,
    keyed: [{ name: "a.b]", ...extra }],
    plain: [{ name: "a" }, { name: "b", ...extra }],
    hosts: { "shop.example": { name: "a", ...extra } },
  });
  const nulls = { override: null, "other.example/key": null };
  await t.apply(gizmo(spec(1, nulls)));
  assert.deepEqual((await t.live(gizmo({}))).spec, spec(1, {}));
  assert.deepEqual((await t.converge(gizmo(spec(2, nulls)))).spec, spec(2, {}));

  await t.client.create(t.resource(gizmo({})), gizmo(spec(1, {}), "installed"), { fieldManager: "helm" });
  assert.deepEqual((await t.converge(gizmo(spec(2, nulls), "installed"))).spec, spec(2, {}));

  await assert.rejects(t.apply(gizmo({ ...nulls, sise: 3 })), /unknown field \.spec\.sise: (?!.*override)/);
});

Deno.test("an unknown null is also dropped from a manifest that Server-Side Apply cannot merge", async () => {
  await using t = await TestTarget.start();
  const env = [{ name: "A", value: "1" }, { name: "A", value: "2" }];
  const template = (image: string, extra: object) =>
    object("v1", "PodTemplate", "t", {
      template: { spec: { containers: [{ name: "c", image, env, ...extra }] } },
    });
  await t.apply(template("img:1", { override: null }));
  assert.match(JSON.stringify(await t.converge(template("img:2", { override: null }))), /"img:2"/);
});

Deno.test("the error for an unknown field names the annotation that drops it", async () => {
  await using t = await TestTarget.start();
  const rule = { apiGroups: [""], resources: ["pods"], verbs: ["get"] };
  const role = (metadata: object = {}, name = "reader") =>
    object("rbac.authorization.k8s.io/v1", "Role", name, { rules: [{ ...rule, namespaces: ["a"] }] }, metadata);
  await assert.rejects(t.apply(role()), /unknown field \.rules\[0\]\.namespaces/);
  const redact = createRedactor({ hasSecretInputs: true });
  assert.match(await t.apply(role()).then(() => "", (error) => redact(error.message)), WAY_OUT);
  await t.apply(role(VALIDATE));
  assert.deepEqual((await t.converge(role(VALIDATE))).rules, [rule]);

  await t.client.create(t.resource(role()), { ...role({}, "installed"), rules: [] }, { fieldManager: "helm" });
  await assert.rejects(t.dryRun(role({}, "installed")), WAY_OUT);
});
