import assert from "node:assert/strict";
import { applyPatch } from "diff";
import type { Unstructured } from "../../kube/client/mod.ts";
import { toYaml } from "../../base/yaml/mod.ts";
import { changedFields, compareObjects as compareMasked, formatObjectPath, unifiedDiff } from "./mod.ts";
import type { ObjectChange } from "./objects.ts";
import type { Release } from "../../api/mod.ts";
import { Mask } from "../../masking/mod.ts";

function compareObjects(from: Unstructured[], to: Unstructured[]): ObjectChange[] {
  const release = { metadata: { name: "web" }, spec: {} } as Release;
  return compareMasked(from, to, new Mask(release, [{ objects: [...from, ...to], secretInputs: false }]));
}

const object = (apiVersion: string, kind: string, name: string, rest: object = {}, namespace = "default") =>
  ({ apiVersion, kind, metadata: { name, ...(namespace ? { namespace } : {}) }, ...rest }) as unknown as Unstructured;
const configMap = (name: string, data: object) => object("v1", "ConfigMap", name, { data });
const deployment = (containers: object[], apiVersion = "apps/v1") =>
  object(apiVersion, "Deployment", "web", { spec: { template: { spec: { containers } } } });
const LABELS = { from: "one", to: "two" };

Deno.test("compareObjects yields added, changed and removed objects and ignores key order", () => {
  const from = [configMap("same", { a: "1", b: "2" }), configMap("gone", {}), configMap("other", { a: "1" })];
  const to = [configMap("new", {}), configMap("other", { a: "2" }), configMap("same", { b: "2", a: "1" })];
  const found = [...compareObjects(from, to)].map((
    item,
  ) => [formatObjectPath(item), item.from !== undefined, item.to !== undefined]);
  assert.deepEqual(found, [
    ["ConfigMap/default/new", false, true],
    ["ConfigMap/default/other", true, true],
    ["ConfigMap/default/gone", true, false],
  ]);
});

Deno.test("compareObjects identifies objects by API group but not by version", () => {
  const one = (apiVersion: string) => object(apiVersion, "Ingress", "web");
  const titles = (a: string, b: string) => [...compareObjects([one(a)], [one(b)])].map(formatObjectPath);
  assert.deepEqual(titles("networking.k8s.io/v1beta1", "networking.k8s.io/v1"), [
    "Ingress.networking.k8s.io/default/web",
  ]);
  assert.deepEqual(titles("extensions/v1beta1", "networking.k8s.io/v1").length, 2);
});

Deno.test("changedFields addresses list items by key, reports unkeyed lists as one field and omits absent values", () => {
  const item = (name: string, rest: object) => ({ name, ...rest });
  const from = deployment([
    item("a", { image: "i:1", args: ["x"], ports: [{ containerPort: 80, name: "web" }] }),
    item("b", {}),
  ]);
  const to = deployment([item("a", { image: "i:2", args: ["x", "y"], ports: [{ containerPort: 80, name: "http" }] })]);
  const at = "/spec/template/spec/containers";
  assert.deepEqual(changedFields(from, to), [
    { path: `${at}[name=a]/args`, from: ["x"], to: ["x", "y"] },
    { path: `${at}[name=a]/image`, from: "i:1", to: "i:2" },
    { path: `${at}[name=a]/ports[containerPort=80]/name`, from: "web", to: "http" },
    { path: `${at}[name=b]`, from: { name: "b" } },
  ]);
  const reordered = deployment([
    item("b", {}),
    item("a", { image: "i:1", args: ["x"], ports: [{ containerPort: 80, name: "web" }] }),
  ]);
  assert.deepEqual(
    changedFields(from, reordered).map((f) => f.path),
    [at],
    "a reordered list is reported as one field",
  );
});

Deno.test("changedFields matches list items of custom resources by name if every item has one", () => {
  const flow = (steps: object[]) => object("x.example/v1", "Flow", "f", { spec: { steps } });
  const paths = (a: object[], b: object[]) => changedFields(flow(a), flow(b)).map((f) => f.path);
  assert.deepEqual(paths([{ name: "a", n: 1 }], [{ name: "a", n: 2 }]), ["/spec/steps[name=a]/n"]);
  assert.deepEqual(paths([{ n: 1 }], [{ n: 2 }]), ["/spec/steps"]);
});

Deno.test("a diff shows which Secret values changed without revealing them", () => {
  const last = (text: string) => ({ "kubectl.kubernetes.io/last-applied-configuration": text, own: "shown" });
  const secret = (data: object, annotation: string): Unstructured => ({
    ...object("v1", "Secret", "s", { data, stringData: { plain: "hunter2" } }),
    metadata: { name: "s", annotations: last(annotation) },
  });
  const from = secret({ same: "c2VjcmV0MQ==", other: "c2VjcmV0Mg==", gone: "c2VjcmV0Mw==" }, "secret4");
  const to = secret({ same: "c2VjcmV0MQ==", other: "c2VjcmV0NQ==", new: "c2VjcmV0Ng==" }, "secret7");
  const [change] = compareObjects([from], [to]);
  const fields = changedFields(change!.from!, change!.to!);
  assert.deepEqual(fields, [
    { path: "/data/gone", from: "***" },
    { path: "/data/new", to: "***" },
    { path: "/data/other", from: "*** (before)", to: "*** (after)" },
    {
      path: "/metadata/annotations/kubectl.kubernetes.io~1last-applied-configuration",
      from: "*** (before)",
      to: "*** (after)",
    },
  ]);
  const shown = [change, ...compareObjects([], [from]), ...compareObjects([from], [])];
  const text = JSON.stringify(shown) + shown.map((item) => unifiedDiff(item!, LABELS)).join("");
  assert.doesNotMatch(text, /c2Vj|secret\d|hunter/);
  assert.match(text, /"own":"shown"/);
  assert.match(JSON.stringify(from), /hunter2/, "the input objects are not modified");
});

Deno.test("unifiedDiff produces valid patches for changed, added, removed and very different objects", () => {
  const largeConfigMap = (n: number, prefix: string) =>
    configMap(
      "a",
      Object.fromEntries(Array.from({ length: n }, (_, i) => [`k${String(i).padStart(4, "0")}`, `${prefix}${i}`])),
    );
  const cases: [Unstructured | undefined, Unstructured | undefined][] = [
    [largeConfigMap(50, "x"), {
      ...largeConfigMap(50, "x"),
      data: { ...largeConfigMap(50, "x").data as object, k0020: "changed" },
    }],
    [undefined, largeConfigMap(3, "x")],
    [largeConfigMap(3, "x"), undefined],
    [undefined, largeConfigMap(2000, "x")],
    [largeConfigMap(2000, "x"), largeConfigMap(2100, "y")],
    [largeConfigMap(2000, "x"), largeConfigMap(10, "x")],
  ];
  for (const [from, to] of cases) {
    const [change] = compareObjects(from ? [from] : [], to ? [to] : []);
    const patch = unifiedDiff(change!, LABELS);
    assert.equal(applyPatch(from ? toYaml(from) : "", patch), to ? toYaml(to) : "");
    const name = (o: unknown) => o ? "ConfigMap/default/a" : "/dev/null";
    assert.ok(patch.startsWith(`--- ${name(from)}\tone\n+++ ${name(to)}\ttwo\n@@ `), patch.slice(0, 200));
  }
  const [small] = compareObjects([cases[0]![0]!], [cases[0]![1]!]);
  assert.equal(unifiedDiff(small!, LABELS).split("\n").length, 2 + 1 + 8 + 1, "the hunk has three lines of context");
});
