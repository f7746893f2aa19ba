/** Tests plans for charts with a Secret input that assemble the text for `tpl`. */
import { SECRETS } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { assertPlan, CHART, deploy, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { NS } from "../../harness/system.ts";

const CASES = {
  "compares the value": ["Incomplete", 'print "{" "{ if eq .Values.mode `ha` }" "}x{" "{ end }" "}"'],
  "is decoded": ["Incomplete", `b64dec "${btoa("{{ if eq .Values.mode `ha` }}x{{ end }}")}"`],
  "contains the value": ["Incomplete", 'printf "{{ if eq %q `HA` }}x{{ end }}" (upper .Values.mode)'],
  "only prints the value": ["Changed", 'print "{" "{ .Values.mode | quote | sha256sum }" "}"'],
} as const;

for (const [title, [result, text]] of Object.entries(CASES)) {
  Deno.test(`a plan is ${result} if an assembled template ${title}`, async () => {
    await using system = await startWithFiles({
      "web/Chart.yaml": CHART,
      "web/templates/a.yaml": configMap("a", { a: "1" }),
    });
    const metadata = { name: "input", namespace: NS };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { values: "mode: ha" } });
    await deploy(system, "web", {
      render: { helm: { valuesFrom: [{ kind: "Secret", name: "input", key: "values" }] } },
    });
    const template = `{{ $a := tpl (${text}) . }}` + configMap("a", { a: "2{{ $a }}" });
    assertPlan(await planChange(system, { "web/templates/a.yaml": template }), result, []);
  });
}

async function startWithSecretText(text: string, template: string, files: Record<string, string> = {}) {
  const system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/values.yaml": "port: 1",
    "web/templates/a.yaml": configMap("a", { a: `a{{ ${template} }}` }),
    "web/templates/b.yaml": configMap("b", { b: "b{{ .Values.port }}" }),
    ...files,
  });
  const metadata = { name: "input", namespace: NS };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { text } });
  const valuesFrom = [{ kind: "Secret", name: "input", key: "text", targetPath: "url" }];
  await deploy(system, "web", { render: { helm: { valuesFrom } } });
  return system;
}

for (const [text, result] of [["host:{{ .Values.port }}", "Incomplete"], ["host", "Changed"]] as const) {
  Deno.test(`a plan is ${result} if tpl runs the Secret text ${text}`, async () => {
    await using system = await startWithSecretText(text, "tpl .Values.url .");
    assertPlan(await planChange(system, { "web/values.yaml": "port: 2" }), result, []);
  });
}

Deno.test("a template in a file that tpl never runs does not make a plan incomplete", async () => {
  const files = { "web/docs.gotmpl": "{{ if eq .Values.url `a` }}{{ end }}" };
  await using system = await startWithSecretText("host", "tpl `{{ .Values.port }}` . }}{{ .Values.url", files);
  assertPlan(await planChange(system, { "web/values.yaml": "port: 2" }), "Changed", []);
});

Deno.test("an unchanged chart is not checked if its Secret text tests for an API that the change adds", async () => {
  const text = "{{ .Capabilities.APIVersions.Has `plan.example/v1/Widget` }}";
  await using system = await startWithSecretText(text, "tpl .Values.url .", { "platform/a.yaml": configMap("p", {}) });
  await deploy(system, "platform");
  const crd = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.plan.example}
spec:
  group: plan.example
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`;
  assertPlan(await planChange(system, { "platform/crd.yaml": crd }), "Incomplete", []);
});
