/** Tests that a plan shows no Secret data, and that its placeholders cause no false result. */
import assert from "node:assert/strict";
import { SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import {
  assertPlan,
  CHART,
  deploy,
  job,
  mergeAndRollOut,
  readText,
  startWithFiles,
} from "../../harness/fixtures/plan_apps.ts";
import { type FinishedPlan, planChange } from "../../harness/fixtures/plans.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS, type System } from "../../harness/system.ts";

const PASSWORD = "wombat-lantern";
const VALUES_FROM = { render: { helm: { valuesFrom: [{ kind: "Secret", name: "input", key: "values.yaml" }] } } };

function secret(name: string, namespace: string, stringData: Record<string, string>): Unstructured {
  return { apiVersion: "v1", kind: "Secret", metadata: { name, namespace }, stringData };
}

function addInput(system: System, data: Record<string, string>): Promise<unknown> {
  return system.apply(SECRETS, secret("input", NS, data));
}

/** Prints an expression with spaces between its characters, which no mask recognizes. */
function print(expression: string): string {
  return configMap("printed", {}).replace(
    "{}",
    `\n  text: {{ ${expression} | toJson | splitList "" | join " " | quote }}`,
  );
}

function assertHidden(plan: FinishedPlan, value: string): void {
  const text = JSON.stringify(plan).replaceAll(" ", "");
  for (const form of [value, btoa(value)]) assert.ok(!text.includes(form.replaceAll(" ", "")), text);
  assert.equal(plan.releases[0]?.renderRef, undefined);
}

function withEnv(value: string, image = "img:1"): string {
  return deployment("web", { image }).replace("name: c,", `name: c, env: [{name: VALUE, value: "${value}"}],`);
}

Deno.test("values from a Secret are placeholders, which restart no Pods and confirm no guess", async () => {
  const web = withEnv("{{ .Values.password }}").replace("replicas: 1", "replicas: {{ .Values.replicas }}");
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/values.yaml": "replicas: 1",
    "web/templates/web.yaml": web,
    "web/templates/extra.yaml": `{{ if .Values.extra }}\n${configMap("extra", {})}{{ end }}`,
    "web/templates/migrate.yaml": job("migrate", { "helm.sh/hook": "pre-upgrade" }),
  });
  await addInput(system, { "values.yaml": `{password: ${PASSWORD}, pin: 73194628, extra: true}` });
  await deploy(system, "web", VALUES_FROM);
  assertPlan(await planChange(system, { "web/README.md": "Text" }), "Unchanged", []);
  const scaled = await planChange(system, { "web/values.yaml": "replicas: 2" });
  assertPlan(scaled, "Changed", ["Hook Job/migrate"]);
  assertHidden(scaled, PASSWORD);

  const printed = await planChange(system, { "web/templates/printed.yaml": print(".Values") });
  assert.match(readText(printed), /p l a c e h o l d e r/);
  for (const value of [PASSWORD, "73194628"]) assertHidden(printed, value);
  for (const guess of [PASSWORD, "wrong"]) {
    const plan = await planChange(system, { "web/templates/web.yaml": withEnv(guess) });
    assertPlan(plan, "Changed", ["Hook Job/migrate", "Restart Deployment/web"]);
  }
  const failed = await planChange(system, { "web/templates/fail.yaml": "{{ fail .Values.password }}" });
  assertPlan(failed, "Incomplete", []);
  assertHidden(failed, PASSWORD);
  assertPlan(await planChange(system, { "web/templates/syntax.yaml": "{{ if }}" }), "Failing", ["Reject"]);
});

Deno.test("a template that branches on a Secret value makes the plan incomplete", async () => {
  const branch = (value: string) => `{{ if eq .Values.mode "ha" }}\n${configMap("standby", { value })}{{ end }}`;
  await using system = await startWithFiles({ "web/Chart.yaml": CHART, "web/templates/a.yaml": configMap("a", {}) });
  await addInput(system, { "values.yaml": "mode: ha" });
  await deploy(system, "web", VALUES_FROM);
  const visible = { "web/templates/a.yaml": configMap("a", { b: "c" }) };
  assertPlan(await planChange(system, { ...visible, "web/templates/b.yaml": branch("1") }), "Incomplete", []);
  const indirect = branch("1").replace(".Values.mode", "(first (values .Values))");
  assertPlan(await planChange(system, { "web/templates/b.yaml": indirect }), "Incomplete", []);

  const commit = await system.repository.commit({ "web/templates/b.yaml": indirect });
  await system.until("web", ({ status }) => status!.source!.revision.endsWith(commit), "the commit");
  const plan = await planChange(system, {
    "web/templates/a.yaml": job("migrate", { "helm.sh/hook": "pre-upgrade" }),
    "web/templates/c.yaml": configMap("c", {}),
  });
  assertPlan(plan, "Incomplete", ["Hook Job/migrate"]);
  assert.equal(plan.notChecked.find(({ object }) => object?.name === "a")?.message, "it may be deleted");
  assert.match(readText(plan), /determines which objects or fields are rendered/);
});

Deno.test("a rejection counts only if the object has no placeholder", async () => {
  await using system = await startWithFiles({ "web/a.yaml": configMap("a", { token: "${token}" }) });
  await (await system.cluster().client()).create(SECRETS, secret("input", "apps", { token: PASSWORD }));
  await deploy(system, "web", {
    render: { substitute: { variablesFrom: [{ kind: "Secret", name: "input", clusterNamespace: "apps" }] } },
  });
  const withLabel = (value: string) => ({
    "web/a.yaml": configMap("a", { token: "${token}" }).replace("apps}", `apps, labels: {a: "${value}"}}`),
  });
  // Three placeholders exceed the length of a label, and three real values do not.
  const long = await planChange(system, withLabel("${token}${token}${token}"));
  assertPlan(long, "Incomplete", []);
  assertHidden(long, PASSWORD);
  assertPlan(await planChange(system, withLabel("not valid")), "Failing", ["Reject ConfigMap/a"]);
});

Deno.test("a lookup returns placeholders, and a new one returns nothing", async () => {
  const lookup = '(lookup "v1" "Secret" "apps" "login").data.password';
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/templates/web.yaml": withEnv(`{{ ${lookup.replace(").data.password", ' | dig "data" "password" "")')} }}`),
  });
  await (await system.cluster().client()).create(SECRETS, secret("login", "apps", { password: PASSWORD }));
  await deploy(system, "web");
  assertPlan(await planChange(system, { "web/templates/a.yaml": configMap("a", {}) }), "Changed", []);
  const known = await planChange(system, { "web/templates/printed.yaml": print(`${lookup} | b64dec`) });
  assert.match(readText(known), /p l a c e h o l d e r/);
  assertHidden(known, PASSWORD);
  const copy = await planChange(system, {
    "web/templates/printed.yaml": print('lookup "apps/v1" "Deployment" "apps" ""'),
  });
  assertPlan(copy, "Incomplete", []);
  assert.match(readText(copy), /new lookup of Deployment/);
  assertHidden(copy, PASSWORD);
});

Deno.test("generated values are equal in the diff, and restart Pods unless the Release keeps them", async () => {
  const config = (color: string) => ({
    "web/templates/a.yaml": configMap("a", { color, token: "{{ randAlphaNum 20 }}" }),
  });
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/templates/web.yaml": withEnv("{{ randAlphaNum 9 }}"),
    "web/templates/db.yaml":
      'apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData:\n  password: "{{ randAlphaNum 9 }}"',
    "web/templates/reused.yaml": "apiVersion: v1\nkind: Secret\nmetadata: {name: reused}\ndata:\n  password: " +
      '{{ lookup "v1" "Secret" "default" "reused" | dig "data" "password" (randAlphaNum 9 | b64enc) }}',
    ...config("red"),
  });
  for (const keepGenerated of [false, undefined, true]) {
    await deploy(system, "web", { render: { helm: { keepGenerated } } });
    const plan = await planChange(system, config("blue"));
    assertPlan(plan, "Changed", keepGenerated ? [] : ["Restart Deployment/web"]);
    const notes = plan.releases[0]!.consequences.filter(({ message }) => message?.includes("random data"));
    assert.deepEqual(notes.map(({ object }) => object?.name), keepGenerated === false ? ["db"] : []);
    assert.deepEqual(plan.diffs[0]!.text.match(/^[-+] .*/gm), ["-  color: red", "+  color: blue"]);
    const { data } = await (await system.cluster().client()).get<Unstructured>(CONFIG_MAPS, {
      namespace: "apps",
      name: "a",
    });
    assertHidden(plan, (data as { token: string }).token);
  }
});

Deno.test("SOPS values are placeholders, and a changed file is a change", async () => {
  const read = (name: string) =>
    Deno.readTextFileSync(new URL(`../../../shared/render/sops/testdata/${name}`, import.meta.url));
  const kustomization = {
    namespace: "apps",
    resources: ["web.yaml", "login.yaml"],
    secretGenerator: [{ name: "env", files: ["data"] }],
  };
  const web = (replicas: number) =>
    deployment("web", { replicas }).replace("name: c,", "name: c, envFrom: [{secretRef: {name: env}}],");
  await using system = await startWithFiles({
    "web/kustomization.yaml": JSON.stringify(kustomization),
    "web/web.yaml": web(1),
    "web/login.yaml": read("secret.yaml"),
    "web/data": read("app.env"),
  });
  await addInput(system, { "ours.agekey": read("ours.agekey") });
  await deploy(system, "web", { render: { decryption: { secretRef: { name: "input" } } } });
  assertPlan(await planChange(system, { "web/web.yaml": web(2) }), "Changed", []);

  const entries = managedEntries(await system.inventory("web"));
  const generated = entries.find(({ name }) => name.startsWith("env-"))!.name;
  assertPlan(await planChange(system, { "web/data": read("token.bin") }), "Changed", [
    `Delete Secret/${generated}`,
    "Restart Deployment/web",
  ]);
  const copy = { ...kustomization, configMapGenerator: [{ name: "copy", envs: ["data"] }] };
  const copied = await planChange(system, { "web/kustomization.yaml": JSON.stringify(copy) });
  assert.match(readText(copied), /PASSWORD: placeholder/);
  assertHidden(copied, "correct horse");

  const edit = (from: string | RegExp, to: string) =>
    planChange(system, { "web/login.yaml": read("secret.yaml").replace(from, to) });
  assertPlan(await edit(/ +user: .*\n/, ""), "Failing", ["Reject"]);
  assertPlan(await edit('"123"', '"124"'), "Incomplete", []);
  assertPlan(await planChange(system, { "web/login.yaml": read("foreign.yaml") }), "Failing", ["Reject"]);
});

Deno.test("a lookup whose result has changed since the last rollout restarts Pods with any edit", async () => {
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/templates/web.yaml": withEnv(
      '{{ lookup "v1" "Secret" "apps" "login" | dig "data" "password" (randAlphaNum 9) | sha256sum }}',
    ),
    "web/templates/login.yaml": JSON.stringify(secret("login", "apps", { password: PASSWORD })),
  });
  await deploy(system, "web");
  assertPlan(await planChange(system, { "web/README.md": "Text" }), "Changed", ["Restart Deployment/web"]);
  assertPlan(await planChange(system, { "web/templates/a.yaml": configMap("a", {}) }), "Changed", [
    "Restart Deployment/web",
  ]);
  await mergeAndRollOut(system, "web");
  const live = await (await system.cluster().client()).get(DEPLOYMENTS, { namespace: "apps", name: "web" });
  assert.equal(live.metadata.generation, 2);
  assertPlan(await planChange(system, { "web/templates/b.yaml": configMap("b", {}) }), "Changed", []);
});
