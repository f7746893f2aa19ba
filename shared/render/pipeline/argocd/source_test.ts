import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createEngines, ListedFiles, prepareRender, renderJob, type RenderSettings } from "../mod.ts";

const CHART = {
  "Chart.yaml": "{apiVersion: v2, name: c, version: 1.0.0}",
  "templates/a.yaml": `{apiVersion: v1, kind: ConfigMap, metadata: {name: "k{{ .Capabilities.KubeVersion.Minor }}"}}`,
};

function prepare(texts: Record<string, string>, settings: RenderSettings = {}, kubeVersion = "v1.29.0") {
  const files = Object.entries(texts).map(([path, text]) => ({ path, read: () => Promise.resolve(Buffer.from(text)) }));
  return prepareRender(new ListedFiles(files), ".", { argocd: { application: "web" }, ...settings }, {
    releaseName: "r",
    capabilities: () => Promise.resolve({ kubeVersion }),
  });
}

Deno.test("an override file that Convoy cannot reproduce fails the render, and names the field", async () => {
  const cases: [string, RegExp][] = [
    ["plugin: {name: x}", /plugin: Convoy runs no render plugins/],
    ["helm: {fileParameters: []}", /helm.fileParameters: Convoy does not read this field here/],
    ["helm: {valueFiles: [$values/a.yaml]}", /helm.valueFiles.0: must be a file of this repository/],
    ["helm: {parameters: [{name: a, value: $ARGOCD_APP_REVISION}]}", /does not set \$ARGOCD_APP_REVISION/],
    ["helm: {values: 'password: \"hunter2'}", /helm.values is not valid YAML( in line 1)?$/],
    ["helm:\n\treleaseName: web", /it is not valid YAML in line 2$/],
    ["[]", /it is not a YAML map/],
  ];
  for (const [text, message] of cases) {
    await assert.rejects(prepare({ ...CHART, ".argocd-source-web.yaml": text }), message);
    await prepare({ ...CHART, ".argocd-source-other.yaml": text });
    await prepare({ ...CHART, ".argocd-source-web.yaml": text }, { argocd: undefined });
  }
});

Deno.test("a long name fails only a chart without a release name", async () => {
  const argocd = { application: "a".repeat(54) };
  await assert.rejects(prepare(CHART, { argocd }), /more than 53 characters: set helm.releaseName/);
  await prepare(CHART, { argocd, helm: { includeCRDs: true, releaseName: "a" } });
  await prepare({ "kustomization.yaml": "resources: []" }, { argocd });
});

Deno.test("the charts of a kustomization see the cluster's capabilities", async () => {
  const engines = createEngines({ workers: 1 });
  using _ = { [Symbol.dispose]: () => engines.close() };
  const files = {
    "kustomization.yaml": "helmCharts: [{name: c}]",
    ...Object.fromEntries(Object.entries(CHART).map(([path, text]) => [`charts/c/${path}`, text])),
  };
  const job = await prepare(files);
  assert.equal((await renderJob(job, { engines })).objects[0]!.metadata.name, "k29");
  assert.notEqual((await prepare(files, {}, "v1.30.0")).digest, job.digest);
});
