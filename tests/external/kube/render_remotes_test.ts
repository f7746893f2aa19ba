/** `convoy render` builds kustomizations with remotes and charts as `kustomize build --enable-helm` does. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { runCommandLine } from "../../../cli/program.ts";
import { canonicalJson } from "../../../shared/base/json/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { RemoteServers } from "../../support/sources/remotes.ts";
import { pinnedProgram } from "./binaries.ts";

const map = (name: string, data = "{a: b}") =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata: ${data}\n`;
const hook = (name: string, event: string) =>
  map(name).replace("data: {", `  annotations: {helm.sh/hook: ${event}}\ndata: {`);

const CHART = {
  "values.yaml": "size: small\nword: yes\nmode: 0644\nlist: [1, 2]\nempty:\nunset: null\n" +
    "base: &base {x: 1, z: 2}\nderived: {<<: *base, z: 3}\nnested: {keep: 1, drop: 2}\nblank: {a: 1}\n",
  "crds/crd.yaml":
    "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: a.b.example}\n",
  "templates/values.yaml": `apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-values
  namespace: {{ .Release.Namespace }}
data:
  values: {{ toJson .Values | quote }}
  chart: {{ .Chart.Version }}
  kube: {{ if semverCompare "<1.26" .Capabilities.KubeVersion.Version }}old{{ else }}new{{ end }}
  has: "{{ .Capabilities.APIVersions.Has "b.example/v1" }}"
  word: on
  text: |
    line

---
# Only a comment
---
${map("{{ .Release.Name }}-{{ .Release.Namespace }}-plain")}`,
  "templates/hooks.yaml": ["pre-install", "test", "crd-install"]
    .map((event) => hook(`{{ .Release.Name }}-{{ .Release.Namespace }}-${event}`, event)).join("---\n"),
  "templates/NOTES.txt": "Installed",
};

function parseObjects(text: string): unknown[] {
  const objects = parseDocuments(text).map(({ value }) => value).filter((value) => value !== null);
  return objects.sort((a, b) => canonicalJson(a) < canonicalJson(b) ? -1 : 1);
}

Deno.test("remotes and helmCharts render the same objects as kustomize build --enable-helm", async (t) => {
  await using servers = await RemoteServers.start();
  const { repository, gitUrl, charts } = servers;
  const file = servers.serve("file.yaml", `${map("file")}---\n${map("second")}`);
  const patch = servers.serve("patch.yaml", map("file", "{patched: remote}"));
  const first = await repository.commit({
    "kustomization.yaml": "resources: [base]\nnamePrefix: root-\n",
    "base/kustomization.yaml": "resources: [map.yaml]\n",
    "base/map.yaml": map("base", "{version: first}"),
    "part/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nnameSuffix: -part\n",
    "nested/kustomization.yaml": `resources: [../base, "${file}", "${gitUrl}.git?ref=v1"]\n`,
    "chart/kustomization.yaml": `helmCharts: [{name: web, repo: "${charts.url}", version: 1.0.0, releaseName: far}]\n`,
  });
  await repository.git("tag", "v1");
  await repository.commit({ "base/map.yaml": map("base", "{version: branch}") });
  for (const branch of ["release/1", "v1"]) await repository.git("branch", branch);
  await repository.commit({ "base/map.yaml": map("base", "{version: main}") });
  for (const version of ["1.0.0", "1.1.0", "2.0.0-rc.1"]) await charts.add("web", version, CHART);

  const web = (fields: string) => `- {name: web, repo: "${charts.url}", ${fields}}\n`;
  const inline =
    "valuesInline: {size: inline, list: [3], nested: {drop: null, add: 3}, new: {a: null, b: 1}, base: {x: 5}}";
  const valuesFiles = {
    "app/values.yaml": "size: file\nword: no\nblank:\nlist: null\nnested: {keep: null, more: 1}\n",
    "app/more.yaml": "size: more\n",
  };
  const cases: Record<string, string | Record<string, string>> = {
    "the default branch": `resources: ["${gitUrl}"]`,
    "a tag that is also a branch": `resources: ["${gitUrl}//base?ref=v1"]`,
    "a branch, without a separator": `resources: ["${gitUrl}/base/?ref=release/1&timeout=90s"]`,
    "a commit": `bases: ["git::${gitUrl}.git/base?version=${first}&submodules=false"]`,
    "a full ref in a local repository": `resources: ["${repository.url}//base?ref=refs/heads/v1"]`,
    "a component and nested remotes":
      `resources: ["${gitUrl}//nested"]\ncomponents: ["${gitUrl}/part?ref=v1"]\nnamespace: a`,
    "files": `resources: ["${file}", "${servers.serve("install/latest", map("bare"))}"]
patches: [{path: "${patch}"}]
configMapGenerator:
- name: generated
  files: ["${patch}", "key=${file}"]
  envs: ["${servers.serve("settings.env", "A=b\n")}"]
transformers:
- |
  {apiVersion: builtin, kind: PatchTransformer, metadata: {name: p}, path: "${
      servers.serve("p.yaml", map("second", "{c: d}"))
    }"}`,
    "chart versions and options": `namespace: outer\nnamePrefix: p-\nhelmCharts:\n` + web("version: 1.0.0") +
      web("releaseName: b, namespace: own, includeCRDs: true, skipTests: true, version: 1.x") +
      web("releaseName: c, skipHooks: true, kubeVersion: 1.25.0, apiVersions: [b.example/v1]"),
    "a pre-release": `helmCharts:\n${web("devel: true, nameTemplate: named")}`,
    "chart values": {
      ...valuesFiles,
      "app/kustomization.yaml": "helmCharts:\n" + [
        "valuesFile: values.yaml, additionalValuesFiles: [more.yaml]",
        `valuesFile: "${servers.serve("values.yaml", "size: remote\n")}"`,
        inline,
        ...["override", "merge", "replace"].map((mode) => `valuesFile: values.yaml, valuesMerge: ${mode}, ${inline}`),
        `valuesMerge: merge, ${inline}`,
      ].map((fields, i) => web(`version: 1.0.0, skipHooks: true, releaseName: r${i}, ${fields}`)).join(""),
    },
    "a base with a chart in two namespaces": {
      "app/kustomization.yaml": `resources: [../one, ../two]`,
      "one/kustomization.yaml": `namespace: one\nresources: [../middle]`,
      "two/kustomization.yaml": `namespace: two\nresources: [../middle]`,
      "middle/kustomization.yaml": `resources: [../base, map.yaml, "${gitUrl}//chart"]`,
      "middle/map.yaml": map("middle"),
      "base/kustomization.yaml": `helmCharts:\n${web("version: 1.0.0, valuesFile: ../app/values.yaml")}`,
      ...valuesFiles,
    },
    "a local chart, a generator and the deprecated field": {
      ...Object.fromEntries(Object.entries(CHART).map(([path, text]) => [`lib/local/${path}`, text])),
      "lib/local/Chart.yaml": "apiVersion: v2\nname: local\nversion: 0.1.0\n",
      ...valuesFiles,
      "app/generator.yaml": "apiVersion: builtin\nkind: HelmChartInflationGenerator\nmetadata: {name: g}\n" +
        `name: web\nrepo: ${charts.url}\nversion: 1.1.0\nreleaseName: g\nvaluesFile: values.yaml\nincludeCrds: true\n`,
      "app/kustomization.yaml": `namespace: outer
helmGlobals: {chartHome: ../lib}
helmCharts: [{name: local, releaseName: l}]
helmChartInflationGenerator: [{chartName: local, releaseName: old, valuesLocal: {size: old}}]
generators: [generator.yaml]
patches: [{target: {name: l-values}, patch: '- {op: add, path: /data/patched, value: x}'}]`,
    },
  };
  const [helm, kustomize] = [await pinnedProgram("helm"), await pinnedProgram("kustomize")];
  for (const [name, files] of Object.entries(cases)) {
    await t.step(name, async () => {
      const app = join(
        await servers.write(typeof files === "string" ? { "app/kustomization.yaml": files } : files),
        "app",
      );
      // Convoy runs first, because Kustomize leaves the charts that it pulls in the directory.
      let out = "";
      let err = "";
      const code = await runCommandLine(["render", app], {
        print: (text) => void (out += text),
        printError: (text) => void (err += text),
        version: { convoy: "0", deno: "0", platform: "p" },
      });
      const args = ["build", app, "--enable-helm", "--helm-command", helm, "--load-restrictor", "LoadRestrictionsNone"];
      const real = await new Deno.Command(kustomize, { args, env: { KUBECONFIG: "/dev/null" } }).output();
      assert.equal(real.code, 0, new TextDecoder().decode(real.stderr));
      assert.equal(code, 0, err);
      const expected = parseObjects(new TextDecoder().decode(real.stdout));
      assert.ok(expected.length > 0);
      assert.deepEqual(parseObjects(out), expected);
    });
  }
});
