/** Tests the effects of a change on charts and admission policies that it does not edit. */
import assert from "node:assert/strict";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { type Cluster, CLUSTERS, NAMESPACES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { CHART, deploy, readText } from "../../harness/fixtures/plan_apps.ts";
import { type FinishedPlan, planChange } from "../../harness/fixtures/plans.ts";
import { NS, startSystem, type System, targetResource } from "../../harness/system.ts";

type Files = Record<string, string | null>;

const ADMISSION = "admissionregistration.k8s.io";

const pluralize = (kind: string): string => `${kind.toLowerCase().replace(/y$/, "ie")}s`;
const crd = (kind: string, group = "plan.example", scope = "Namespaced") => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `${pluralize(kind)}.${group}`, annotations: { "api-approved.kubernetes.io": "unapproved" } },
  spec: {
    group,
    scope,
    names: { kind, plural: pluralize(kind) },
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
    }],
  },
});
const define = (kind: string): Files => ({ [`platform/${kind}.yaml`]: JSON.stringify(crd(kind)) });
const has = (kind: string): string => `.Capabilities.APIVersions.Has \`plan.example/v1/${kind}\``;
const lookUp = (name: string): string => `lookup \`v1\` \`ConfigMap\` \`apps\` \`${name}\``;
const chart = (name: string, template: string) => ({
  [`${name}/Chart.yaml`]: CHART,
  [`${name}/templates/a.yaml`]: configMap(name, { value: `{{ ${template} }}` }),
});

/** Has the Cluster `c1`, and the Cluster `narrow` for the same cluster, whose user may read neither its ID nor policies. */
async function start(
  cleanup: AsyncDisposableStack,
  files: Record<string, string>,
  objects: readonly Unstructured[] = [],
): Promise<[System, kubeconfig: string]> {
  const impersonation = [{ user: "narrow", namespace: "apps" }, { user: "narrow", namespace: NS }];
  const started = await startSimClusters({ names: ["c1"], delays: { ready: 20 }, impersonation });
  const cluster = cleanup.adopt(started, (sim) => sim.close()).clusters.get("c1")!;
  const client = await cluster.client();
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "apps" } });
  for (const object of objects) {
    const resource = targetResource(object.apiVersion.split("/")[0]!, "v1", pluralize(object.kind), object.kind, false);
    await eventually(() => client.create(resource, object));
  }
  const system = cleanup.use(await startSystem({ clusters: [] }));
  await system.addCluster("c1", cluster.kubeconfig());
  await system.addCluster("narrow", `${cluster.kubeconfig()}      as: narrow\n`);
  await system.repository.commit(files);
  await system.addRepository();
  return [system, cluster.kubeconfig()];
}

function assertUnchecked(plan: FinishedPlan, names: string[]): void {
  const actual = [...new Set(plan.notChecked.map(({ subject }) => subject?.name))];
  assert.deepEqual([plan.result, actual], [names.length > 0 ? "Incomplete" : "Changed", names], readText(plan));
}

Deno.test("an unchanged chart is not checked if the change makes it render other objects", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const [system, kubeconfig] = await start(cleanup, {
    "platform/a.yaml": configMap("platform", {}),
    ...define("Desk"),
    ...chart("lamp", has("Lamp")),
    ...chart("desk", has("Desk")),
    ...chart("alias", has("Sofa")),
    ...chart("narrow", has("Shelf")),
    ...chart("settled", `${lookUp("b")} | len }}{{ randAlphaNum 8 }}{{ ${has("Bed")}`),
    ...chart("failing", `required \`no c\` (${lookUp("c")}).metadata | len`),
    ...chart("held", "1"),
  });
  await system.addCluster("alias", kubeconfig);
  for (const name of ["platform", "lamp", "desk", "settled", "held"]) await deploy(system, name);
  for (const name of ["alias", "narrow"]) await deploy(system, name, { cluster: { name } });
  const narrow = await system.client.get<Cluster>(CLUSTERS, { namespace: NS, name: "narrow" });
  assert.equal(narrow.status!.clusterID, undefined);
  await system.addRelease("failing");
  await system.until("failing", ({ status }) => JSON.stringify(status ?? {}).includes("no c"), "the render error");
  await system.addRelease("held", { spec: { suspend: true } });
  await system.repository.commit(chart("held", `${lookUp("d")} | len`));
  await system.until("held", ({ status }) => status?.next !== undefined, "the pending Render");

  const add = (name: string): Files => ({ "platform/b.yaml": configMap(name, {}) });
  const cases: [name: string, files: Files, unchecked: string[]][] = [
    ["an unrelated kind", define("Chair"), []],
    ["a new kind", define("Lamp"), ["lamp"]],
    ["a removed kind", { "platform/Desk.yaml": null }, ["desk"]],
    ["another Cluster object", define("Sofa"), ["alias"]],
    ["a Cluster without an ID", define("Shelf"), ["narrow"]],
    ["an edited chart on such a Cluster", { ...define("Rug"), ...chart("narrow", has("Rug")) }, ["narrow"]],
    ["a chart with generated values", define("Bed"), ["settled"]],
    ["a chart's own kind", { "lamp/templates/crd.yaml": JSON.stringify(crd("Lamp")) }, ["lamp"]],
    ["a lookup that is not repeated", add("b"), []],
    ["a lookup of a failing render", add("c"), ["failing"]],
    ["a lookup of a pending rollout", add("d"), ["held"]],
  ];
  for (const [name, files, unchecked] of cases) {
    await t.step(name, async () => assertUnchecked(await planChange(system, files), unchecked));
  }
});

Deno.test("an object is not checked if the change edits a parameter of a live policy that covers it", async (t) => {
  const labeled = (name: string) => configMap(name, {}).replace("apps}", "apps, labels: {limits: pods}}");
  const files = {
    "platform/a.yaml": configMap("platform", {}),
    "platform/limits.yaml": configMap("limits", { max: "2" }),
    "platform/selected.yaml": labeled("selected"),
    "web/web.yaml": deployment("web"),
    "narrow/a.yaml": configMap("narrow", {}),
  };
  const paramRefs = {
    Validating: { name: "limits" },
    Mutating: { namespace: "apps", selector: { matchLabels: { limits: "pods" } } },
  };
  const objects = Object.entries(paramRefs).flatMap(([type, paramRef]): Unstructured[] => {
    const kind = `${type}AdmissionPolicy`;
    const base = { apiVersion: `${ADMISSION}/v1`, metadata: { name: "hidden-name" } };
    const resourceRules = [{ apiGroups: ["apps"], resources: ["deployments"], operations: ["*"] }];
    const paramKind = { apiVersion: "v1", kind: "ConfigMap" };
    return [
      ...[kind, `${kind}Binding`].map((defined) => crd(defined, ADMISSION, "Cluster")),
      { ...base, kind, spec: { paramKind, matchConstraints: { resourceRules } } },
      { ...base, kind: `${kind}Binding`, spec: { policyName: "hidden-name", paramRef } },
    ];
  });
  await using cleanup = new AsyncDisposableStack();
  const [system] = await start(cleanup, files, objects);
  for (const name of ["platform", "web"]) await deploy(system, name);

  const secret = "{apiVersion: v1, kind: Secret, metadata: {name: limits, namespace: apps}}";
  const cases: [name: string, files: Files, unchecked: string[]][] = [
    ["an edit", { "platform/limits.yaml": configMap("limits", { max: "1" }) }, ["web"]],
    ["a deletion", { "platform/limits.yaml": null }, ["web"]],
    ["a new selected object", { "platform/b.yaml": labeled("b") }, ["web"]],
    ["a removed label", { "platform/selected.yaml": configMap("selected", {}) }, ["web"]],
    ["another name", { "platform/b.yaml": configMap("b", {}) }, []],
    ["another kind", { "platform/b.yaml": secret }, []],
    ["another namespace", { "platform/b.yaml": configMap("limits", {}, "default") }, []],
  ];
  for (const [name, files, unchecked] of cases) {
    await t.step(name, async () => {
      const plan = await planChange(system, { ...files, "web/web.yaml": deployment("web").replace("img:1", "img:2") });
      assertUnchecked(plan, unchecked);
      assert.doesNotMatch(JSON.stringify(plan), /hidden-name/);
    });
  }

  await t.step("policies that cannot be listed", async () => {
    await deploy(system, "narrow", { cluster: { name: "narrow" } });
    const edit = { "narrow/a.yaml": configMap("narrow", { a: "b" }) };
    assertUnchecked(await planChange(system, edit), []);
    const plan = await planChange(system, { ...edit, "narrow/b.yaml": configMap("b", {}) });
    assertUnchecked(plan, ["narrow"]);
    assert.match(readText(plan), /cannot be listed/);
  });
});
