import assert from "node:assert/strict";
import type { Unstructured } from "../../kube/client/mod.ts";
import { selectHooks } from "./select_hooks.ts";

const own = "convoy.kumodo.io/hook";
const helm = "helm.sh/hook";
const object = (kind: string, name: string, annotations: Record<string, string>, namespace = "apps"): Unstructured => ({
  apiVersion: kind === "Job" ? "batch/v1" : "v1",
  kind,
  metadata: { name, namespace, annotations },
});
/** Returns "<order> <name>" for each PreApply hook. */
const listHooks = (...objects: Unstructured[]) =>
  selectHooks(objects, ["PreApply"], { action: "Install" }).map((h) => `${h.order} ${h.name}`);

Deno.test("hooks run by weight, and Jobs of equal weight run concurrently after the other kinds", () => {
  const before = (weight: number) => ({ [own]: "PreApply", [`${own}-weight`]: `${weight}` });
  assert.deepEqual(
    listHooks(
      object("Job", "late", before(7)),
      object("Job", "b", before(0)),
      object("Job", "a", before(0)),
      object("ConfigMap", "c", before(0)),
      object("Secret", "first", before(-1)),
      object("Job", "after", { [own]: "PostApply" }),
    ),
    ["0 Secret/first", "0 ConfigMap/c", "0 b", "0 a", "1 late"],
  );
});

Deno.test("a chart's hooks run one after the other by weight and name, as Helm runs them", () => {
  const install = { [helm]: "pre-install" };
  assert.deepEqual(
    listHooks(
      object("ServiceAccount", "admission", install),
      object("Role", "admission", install),
      object("Job", "admission-b", install),
      object("Job", "admission-a", install),
      object("ConfigMap", "zz", install),
      object("Job", "x", { ...install, [`${helm}-weight`]: "-5" }),
      object("Job", "upgrade", { [helm]: "pre-upgrade" }),
    ),
    ["0 x", "1 ServiceAccount/admission", "1 Role/admission", "1 admission-a", "2 admission-b", "3 ConfigMap/zz"],
  );
});

Deno.test("Helm hooks of equal weight and name run in Helm's order of kinds", () => {
  const kinds = ["Zebra", "Ant", "IngressClass", "Job", "Role", "Secret"];
  assert.deepEqual(
    listHooks(...kinds.map((kind) => object(kind, "x", { [helm]: "pre-install" }))),
    ["0 Secret/x", "0 Role/x", "0 x", "1 IngressClass/x", "1 Ant/x", "1 Zebra/x"],
  );
});

Deno.test("hook record names are unique within a Render and identical across phases", () => {
  const hook = { [own]: "PreApply,PostApply" };
  const objects = [
    object("Job", "migrate", hook),
    object("Job", "migrate", hook, "other"),
    object("Pod", "migrate", hook),
    object("Job", "clear", hook),
    object("ConfigMap", "clear", hook),
    { ...object("Service", "clear", hook), apiVersion: "serving.example/v1" },
    object("Service", "clear", hook),
  ];
  const names = (phase: "PreApply" | "PostApply") =>
    selectHooks(objects, [phase], { action: "Install" }).map((h) => h.name).sort();
  assert.deepEqual(names("PreApply"), [
    "ConfigMap/clear",
    "Job.batch/apps/migrate",
    "Job.batch/other/migrate",
    "Pod/apps/migrate",
    "Service.serving.example/apps/clear",
    "Service/apps/clear",
    "clear",
  ]);
  assert.deepEqual(names("PostApply"), names("PreApply"));
});
