/** Releases from charts and kustomizations of a repository, on a simulated cluster. */
import assert from "node:assert/strict";
import { RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const CHART = {
  "chart/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
  "chart/values.yaml": "a: default\nb: default\nc: default\n",
  "chart/templates/a.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: {{ .Release.Name }}-values}
data:
  values: {{ printf "%s %s %s" .Values.a .Values.b .Values.c }}
  rollout: {{ .Release.Revision }} {{ .Release.IsInstall }} {{ .Release.IsUpgrade }}
  target: {{ .Capabilities.KubeVersion.Major }} {{ .Capabilities.APIVersions.Has "apps/v1/Deployment" }}
  gadgets: {{ .Capabilities.APIVersions.Has "demo.example/v1" | quote }}
`,
  "chart/templates/hook.yaml": `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: pre-install}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}
`,
};

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.demo.example}
spec:
  group: demo.example
  scope: Namespaced
  names: {kind: Gadget, plural: gadgets, singular: gadget, listKind: GadgetList}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
`;

const sync = (system: System, name: string) =>
  system.client.raw({
    method: "POST",
    path: `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/${name}/sync`,
    body: {},
  });

Deno.test("a chart is rendered with merged values, the target's capabilities and the revision number", async () => {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  const data = async () =>
    (await target.get<Unstructured>(CONFIG_MAPS, { namespace: "default", name: "web-values" })).data;
  const values = (text: string) =>
    system.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "values", namespace: NS },
      stringData: { "values.yaml": text },
    });
  await system.repository.commit(CHART);
  await system.addRepository();
  await system.addRelease("web", {
    path: "chart",
    spec: {
      render: {
        helm: {
          values: { c: "own" },
          valuesFrom: [
            { kind: "ConfigMap", name: "none", optional: true },
            { kind: "Secret", name: "values" },
          ],
        },
      },
    },
  });
  const blocked = await system.until(
    "web",
    (r) => hasCondition(r, "Applied", "False", "RenderFailed"),
    "the Secret is missing",
  );
  assert.match(condition(blocked, "Applied")!.message, /Secret default\/values not found: create it/);
  await values("b: secret\nc: secret\n");
  await sync(system, "web");
  const first = await system.untilRolledOut("web");
  const rest = { target: "1 true", gadgets: "false" };
  assert.deepEqual(await data(), { values: "default secret own", rollout: "1 true false", ...rest });
  assert.equal(first.status!.renders!.at(-1)!.rollout, 1);
  assert.equal(first.status!.healthSummary!.healthy, 1, "the hook is not an inventory entry");

  // Unchanged inputs start no rollout, although a new revision number would change the output.
  await sync(system, "web");
  const commit = await system.repository.commit({ "README.md": "new" });
  const same = await system.until(
    "web",
    (r) => r.status?.source?.revision.endsWith(commit) === true,
    "the commit seen",
  );
  assert.equal(same.status!.renderRef, first.status!.renderRef);

  await system.repository.commit({ "chart/values.yaml": "a: changed\n" });
  await eventually(async () => ((await data()) as Record<string, string>).values!.startsWith("changed"), {
    timeout: 20_000,
    on: "the new values on the target",
  });
  assert.deepEqual(await data(), { values: "changed secret own", rollout: "2 false true", ...rest });

  // A new CRD on the target cluster changes the chart's capabilities.
  await target.apply(CRDS, parseYaml(CRD).value as never, { fieldManager: "test", force: true });
  await sync(system, "web");
  await eventually(async () => ((await data()) as Record<string, string>).gadgets === "true", {
    timeout: 20_000,
    on: "the chart to detect the new kind",
  });
  target.close();
});

Deno.test("a kustomization is rendered with components and a name suffix, and errors name the file", async () => {
  await using system = await startVirtualSystem();
  await system.repository.commit({
    "base/kustomization.yaml": "configMapGenerator: [{name: c, literals: [a=b]}]\n",
    "apps/web/kustomization.yaml": "resources: [../../base]\nnamePrefix: web-\n",
    "apps/extra/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" +
      "generatorOptions: {disableNameSuffixHash: true}\nconfigMapGenerator: [{name: more, literals: [a=b]}]\n",
  });
  await system.addRepository();
  const kustomize = { components: ["../extra"], nameSuffix: "-x" };
  await system.addRelease("web", { path: "apps/web", spec: { render: { kustomize } } });
  await system.untilRolledOut("web");
  const names = ((await system.inventory("web")).inventory ?? []).map((e) => `${e.namespace}/${e.name}`).sort();
  assert.deepEqual(names.map((n) => n.replace(/-[a-z0-9]{10}$/, "-HASH")), ["default/more-x", "default/web-c-x-HASH"]);

  await system.repository.commit({
    "apps/web/kustomization.yaml": "resources: [../../base, gone.yaml]\n",
  });
  const failed = await system.until("web", (r) => hasCondition(r, "Applied", "False", "RenderFailed"), "RenderFailed");
  assert.match(
    condition(failed, "Applied")!.message,
    /apps\/web\/kustomization\.yaml: resources references "gone\.yaml", which does not exist/,
  );
  assert.equal((await system.inventory("web")).inventory?.length, 2, "nothing is pruned");
});

Deno.test("a chart sees a new CRD of its dependency at once, and any other at its interval", async () => {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  const config = (name: string) => `---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}}}\n`;
  const guarded = (name: string) =>
    `{{ if .Capabilities.APIVersions.Has "${name}.example/v1" }}\n${config(name)}{{ end }}\n`;
  const crd = (name: string) => CRD.replaceAll("demo", name);
  const exists = async (name: string) =>
    (await target.list(CONFIG_MAPS, { namespace: "default" })).items.some(({ metadata }) => metadata.name === name);
  await system.repository.commit({
    "crds/config.yaml": config("operator"),
    "chart/Chart.yaml": CHART["chart/Chart.yaml"],
    "chart/templates/a.yaml": config("web") + guarded("manual"),
  });
  await system.addRepository();
  await system.addRelease("crds", { path: "crds" });
  await system.addRelease("web", { path: "chart", spec: { dependsOn: [{ name: "crds" }], interval: "30s" } });
  await system.untilRolledOut("web");

  // Without its CRD, the second commit changes no object of the chart.
  for (const [name, other] of [["first", config("other")], ["second", ""]]) {
    const commit = await system.repository.commit({
      [`crds/${name}.yaml`]: crd(name!),
      [`chart/templates/${name}.yaml`]: guarded(name!) + other,
    });
    const { status } = await system.until("web", (r) => !!r.status?.source?.revision.endsWith(commit), "the commit");
    assert.ok(await exists(name!), name);
    assert.equal(status!.history!.length, other ? 2 : 3);
    await system.untilRolledOut("web");
  }

  await target.apply(CRDS, parseYaml(crd("manual")).value as never, { fieldManager: "test" });
  await eventually(() => exists("manual"), { timeout: 120_000, every: 5_000, on: "the chart to detect the new kind" });
  target.close();
});

Deno.test("a directory with two kustomization files is rejected, as by Kustomize", async () => {
  await using system = await startVirtualSystem();
  await system.repository.commit({
    "web/kustomization.yaml": "resources: [../base]",
    "base/kustomization.yaml": "configMapGenerator: [{name: a}]",
  });
  await system.addRepository();
  await system.addRelease("web", { path: "web" });
  await system.untilRolledOut("web");
  await system.repository.commit({ "base/kustomization.yml": "configMapGenerator: [{name: b}]" });
  const failed = await system.until("web", (r) => hasCondition(r, "Applied", "False", "RenderFailed"), "the failure");
  assert.match(condition(failed, "Applied")!.message, /kustomization\.yml/);
});
