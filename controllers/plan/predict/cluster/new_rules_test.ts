import assert from "node:assert/strict";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { mayRestrict } from "./new_rules.ts";
import type { Request } from "./permissions.ts";

const LAMP: Request = {
  group: "plan.example",
  kind: "Lamp",
  plural: "lamps",
  namespace: "apps",
  name: "a",
  operation: "UPDATE",
};

Deno.test("a new webhook covers the requests that its rules match, and a new certificate covers none", () => {
  const webhook = (caBundle: string): Unstructured => ({
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingWebhookConfiguration",
    metadata: { name: "lamps" },
    webhooks: [{
      clientConfig: { caBundle },
      rules: [{ apiGroups: ["*"], resources: ["lamps"], operations: ["UPDATE"] }],
    }],
  });
  const to = webhook("new");
  assert.ok(mayRestrict({ to }, LAMP, []));
  assert.ok(!mayRestrict({ to }, { ...LAMP, plural: "desks" }, []));
  assert.ok(!mayRestrict({ to }, { ...LAMP, operation: "DELETE" }, []));
  assert.ok(!mayRestrict({ from: webhook("old"), to }, LAMP, []));
});

Deno.test("a new schema covers the objects of its kind, and a new label covers none", () => {
  const crd = (required: string[], chart: string): Unstructured => ({
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: "lamps.plan.example", labels: { chart } },
    spec: { versions: [{ name: "v1", schema: { openAPIV3Schema: { required } } }] },
  });
  assert.ok(mayRestrict({ from: crd([], "1"), to: crd(["spec"], "1") }, LAMP, []));
  assert.ok(!mayRestrict({ from: crd([], "1"), to: crd([], "2") }, LAMP, []));
});
