/** Tests that a plan is incomplete if hidden values or other parts of the change decide its result, and only then. */
import assert from "node:assert/strict";
import { API_VERSION, CLUSTERS, GRANTS, SECRETS } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { assertPlan, CHART, childRelease, deploy, readText, startWithFiles } from "../../harness/fixtures/plan_apps.ts";
import { assertSameReport } from "../../harness/fixtures/plan_guesses.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, NS, targetResource } from "../../harness/system.ts";

type Files = Record<string, string | null>;

const PASSWORD = "wombat";
const INPUT = {
  apiVersion: "v1",
  kind: "Secret",
  metadata: { name: "input", namespace: NS },
  stringData: { "values.yaml": "db: {mode: ha}", token: PASSWORD },
};
const SUBSTITUTE = { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "input" }] } } };

const manifest = (apiVersion: string, kind: string, name: string, fields: object, metadata: object = {}): string =>
  JSON.stringify({ apiVersion, kind, metadata: { name, ...metadata }, ...fields });
const withEnv = (name: string, value: string): string =>
  deployment(name).replace("name: c,", `name: c, env: [{name: VALUE, value: "${value}"}],`);

Deno.test("an indirect use of a Secret value is not checked, also next to a visible edit", async (t) => {
  const mode = (value: string) => configMap("mode", { value }).replace("apps}", `apps, labels: {mode: "${value}"}}`);
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/templates/_helpers.tpl": '{{ define "isHa" }}{{ if eq .it "ha" }}yes{{ end }}{{ end }}',
    "web/templates/a.yaml": configMap("a", { color: "{{ .Values.color }}", text: "{{ tpl .Values.text . }}" }),
    "web/templates/mode.yaml": mode("{{ .Values.db.mode }}"),
    "web/values.yaml": "{color: red, text: ''}",
    "plain/a.yaml": configMap("plain", { token: "${token}" }),
  });
  await system.apply(SECRETS, INPUT);
  await deploy(system, "web", {
    render: { helm: { valuesFrom: [{ kind: "Secret", name: "input", key: "values.yaml" }] } },
  });
  await deploy(system, "plain", SUBSTITUTE);
  const visible = { "web/values.yaml": "{color: blue, text: ''}" };
  assertPlan(await planChange(system, visible), "Changed", []);
  const branch = (test: string) => ({ "web/templates/b.yaml": `{{ if ${test} }}\n${configMap("b", {})}{{ end }}` });
  const kustomization = (patches: object[]) =>
    JSON.stringify({ resources: ["login.yaml", "a.yaml"], namespace: "apps", patches });
  const read = (name: string) =>
    Deno.readTextFileSync(new URL(`../../../shared/render/sops/testdata/${name}`, import.meta.url));
  await system.repository.commit({
    "sops/kustomization.yaml": kustomization([]),
    "sops/login.yaml": read("secret.yaml"),
    "sops/a.yaml": configMap("sops", {}),
  });
  await system.apply(SECRETS, {
    ...INPUT,
    metadata: { name: "key", namespace: NS },
    stringData: { "ours.agekey": read("ours.agekey") },
  });
  await deploy(system, "sops", { render: { decryption: { secretRef: { name: "key" } } } });
  const patch = { target: { kind: "Secret" }, patch: "- {op: test, path: /stringData/user, value: admin}" };
  const cases: Record<string, Files> = {
    patch: { "sops/kustomization.yaml": kustomization([patch]) },
    include: branch('include "isHa" (dict "it" .Values.db.mode)'),
    container: branch('contains ": ha" (toYaml .Values.db)'),
    tpl: { "web/values.yaml": `{color: blue, text: '{{ include "isHa" (dict "it" .Values.db.mode) }}'}` },
    function: { "web/templates/mode.yaml": mode("{{ .Values.db.mode | lower }}") },
    schema: { "web/values.schema.json": '{"properties": {"db": {"properties": {"mode": {"minLength": 3}}}}}' },
    substitution: { "plain/a.yaml": configMap("plain", { token: "${token/wom/com}", b: "c" }) },
  };
  for (const [name, files] of Object.entries(cases)) {
    await t.step(name, async () => assertPlan(await planChange(system, { ...visible, ...files }), "Incomplete", []));
  }
});

Deno.test("a report is the same for a right and a wrong guess of a secret value", async (t) => {
  const login = (token: string) =>
    manifest("v1", "Secret", "login", { immutable: true, stringData: { token } }, { namespace: "apps" });
  const selecting = (value: string) => deployment("db").replaceAll("app: db", `app: "${value}"`);
  await using system = await startWithFiles({
    "web/login.yaml": login("${token}"),
    "web/db.yaml": selecting("${token}"),
    "web/web.yaml": withEnv("web", "${token}"),
    "web/edited.yaml": deployment("edited"),
    "hub/web.yaml": childRelease("web", SUBSTITUTE),
    "other/a.yaml": configMap("a", {}),
  });
  await system.apply(SECRETS, INPUT);
  const args = ["bootstrap", "--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS];
  assert.equal((await runConvoy(system.ready.kubeconfig!, ...args)).code, 0);
  for (const name of ["fleet", "web"]) await system.untilRolledOut(name);
  await deploy(system, "other");
  const client = await system.cluster().client();
  const parse = (text: string) => parseDocuments(text)[0]!.value as unknown as Unstructured;
  await client.create(DEPLOYMENTS, parse(withEnv("foreign", PASSWORD)));
  const body = parse(withEnv("edited", PASSWORD));
  await client.patch(DEPLOYMENTS, { namespace: "apps", name: "edited" }, { type: "merge", body }, {
    fieldManager: "kubectl",
  });

  await system.apply(targetResource("rbac.authorization.k8s.io", "v1", "rolebindings", "RoleBinding"), {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    metadata: { name: "may-mutate", namespace: NS },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
    subjects: [{ kind: "ServiceAccount", name: "convoy-gitops", namespace: NS }],
  });
  const mutate = (guess: string) => ({
    name: "guess",
    target: { group: "apps", kind: "Deployment", name: "web" },
    strategicMergePatch: { spec: parse(withEnv("web", guess)).spec },
  });
  const cases: Record<string, (guess: string) => Files> = {
    "an immutable Secret": (guess) => ({ "web/login.yaml": login(guess) }),
    "an immutable field": (guess) => ({ "web/db.yaml": selecting(guess) }),
    "an adoption": (guess) => ({ "other/b.yaml": withEnv("foreign", guess) }),
    "a handover": (guess) => ({ "web/web.yaml": null, "other/b.yaml": withEnv("web", guess) }),
    "another manager's field": (guess) => ({ "web/edited.yaml": withEnv("edited", guess) }),
    "a mutation": (guess) => ({ "hub/web.yaml": childRelease("web", { ...SUBSTITUTE, mutations: [mutate(guess)] }) }),
  };
  for (const [name, create] of Object.entries(cases)) {
    await t.step(name, () => assertSameReport(system, PASSWORD, create, "Incomplete"));
  }
  const invalid = (guess: string) => ({ "web/b.yaml": `${configMap("b", {})}${guess}: 1` });
  await t.step("a masked message", () => assertSameReport(system, PASSWORD, invalid, "Failing"));
  const bump = await planChange(system, { "web/db.yaml": selecting("${token}").replace("img:1", "img:2") });
  assertPlan(bump, "Changed", ["Image Deployment/db", "Restart Deployment/db"]);
});

Deno.test("a chart is not checked if it reads what another Release changes", async (t) => {
  const crd = (kind: string, plural = `${kind.toLowerCase()}s`) =>
    manifest("apiextensions.k8s.io/v1", "CustomResourceDefinition", `${plural}.plan.example`, {
      spec: {
        group: "plan.example",
        scope: "Namespaced",
        names: { kind, plural },
        versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
      },
    });
  await using system = await startWithFiles({
    "platform/a.yaml": configMap("platform", {}),
    "platform/desk.yaml": crd("Desk"),
    "web/Chart.yaml": CHART,
    "web/templates/a.yaml": configMap("a", {}),
  });
  await deploy(system, "platform");
  await deploy(system, "web");
  const has = (kind: string) => `.Capabilities.APIVersions.Has \`plan.example/v1/${kind}\``;
  const lamp = { "platform/lamp.yaml": crd("Lamp") };
  const cases: [name: string, template: string, files: Files, result: string][] = [
    ["an unrelated kind", has("Chair"), lamp, "Changed"],
    ["a new kind", has("Lamp"), lamp, "Incomplete"],
    ["a removed kind", has("Desk"), { "platform/desk.yaml": null }, "Incomplete"],
    ["a required kind", `if not (${has("Lamp")}) }}{{ fail \`no lamps\` }}{{ end`, lamp, "Incomplete"],
    ["a lookup", "lookup `v1` `ConfigMap` `apps` `b` | len", { "platform/b.yaml": configMap("b", {}) }, "Incomplete"],
  ];
  for (const [name, template, files, result] of cases) {
    await t.step(name, async () => {
      const chart = { "web/templates/a.yaml": configMap("a", { value: `{{ ${template} }}` }) };
      const plan = await planChange(system, { ...files, ...chart });
      assert.equal(plan.result, result, readText(plan));
    });
  }
});

Deno.test("a plan shows the freeze of a Cluster and the rejection by a Grant", async () => {
  await using system = await startWithFiles({ "web/a.yaml": configMap("a", {}) });
  await system.apply(GRANTS, {
    apiVersion: API_VERSION,
    kind: "Grant",
    metadata: { namespace: NS, name: "own" },
    spec: { namespaces: [NS], clusters: { names: ["c1"] }, targetNamespaces: [NS, "apps"] },
  });
  await deploy(system, "web");
  const denied = await planChange(system, { "web/b.yaml": configMap("b", {}, "kube-system") });
  assertPlan(denied, "Failing", ["Reject"]);
  assert.match(readText(denied), /Grant default\/own does not allow namespace/);

  const body = { spec: { freeze: { reason: "sale", expiresAt: rfc3339(Date.now() + 3_600_000) } } };
  await system.client.patch(CLUSTERS, { namespace: NS, name: "c1" }, { type: "merge", body });
  const frozen = await planChange(system, { "web/a.yaml": configMap("b", {}) });
  assertPlan(frozen, "Changed", ["Delete ConfigMap/a"]);
  assert.match(frozen.releases[0]!.holds!.join(), /frozen.*sale/);
});

Deno.test("a public value may have the same name as a key of a looked-up Secret", async () => {
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/values.yaml": "{color: red, db: {token: public}}",
    "web/templates/a.yaml": configMap("a", {
      color: "{{ .Values.color }} {{ eq .Values.db.token `public` }}",
      copy: `{{ (lookup \`v1\` \`Secret\` \`${NS}\` \`input\`).data.token }}`,
    }),
  });
  await system.apply(SECRETS, INPUT);
  await (await system.cluster().client()).create(SECRETS, INPUT);
  await deploy(system, "web", {
    render: { helm: { valuesFrom: [{ kind: "Secret", name: "input", key: "values.yaml" }] } },
  });
  assertPlan(await planChange(system, { "web/values.yaml": "{color: blue, db: {token: public}}" }), "Changed", []);
});
