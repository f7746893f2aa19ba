/**
 * Some values exist only on the cluster, and not in Git. Checks that they reach a Deployment's environment variables,
 * but never appear in a plan, for example one that changes the Deployment's image.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Checkout } from "../../../cli/plan/checkout.ts";
import { type Application, REFRESH } from "../../../cli/switch/argocd/application.ts";
import {
  CONFIG_MAPS,
  getEntryValueKey,
  type Release,
  RELEASES,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { getItems } from "../../../shared/base/json_fields/mod.ts";
import { tryParseDocuments } from "../../../shared/base/yaml/mod.ts";
import { patch } from "../../harness/platform/patch.ts";
import { hasCondition, NS, targetResource } from "../../harness/system.ts";
import {
  APPLICATIONS,
  CHART,
  DATABASE,
  FLUX_SOURCES,
  KUSTOMIZATIONS,
  PRIVATE,
  startTool,
} from "../../support/following/private_values.ts";
import { eventually } from "../../support/base/eventually.ts";
import { IGNORES_STOP } from "../../support/following/simulated_parents.ts";
import { create, LOCAL } from "../../support/switch/argocd.ts";

type Tool = Awaited<ReturnType<typeof startTool>>;

const DEPLOYMENTS = targetResource("apps", "v1", "deployments", "Deployment");
const WEB = { namespace: "team-blue", name: "web" };
const ROOT = { namespace: NS, name: "prod" };
const ENTRY_VALUES = { namespace: NS, name: "prod-entry-values" };
const MOVED = "convoy.kumodo.io/entry-values-moved";
const FLUX = { namespace: "flux-system", name: "flux-system" };

/**
 * The spec of a Deployment with these variables. A diff that changes the image shows the last variables as context
 * lines, so it could leak their values.
 */
function deploymentSpec(env: Record<string, string>, tag = "one"): JsonObject {
  const variables = Object.entries(env).map(([name, value]) => ({ name, value }));
  const labels = { app: "web" };
  const containers = [{ name: "web", image: `web:${tag}`, env: variables }];
  return { replicas: 3, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } };
}

function manifest(env: Record<string, string>, tag?: string, metadata: object = WEB): string {
  return JSON.stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata, spec: deploymentSpec(env, tag) });
}

/**
 * Deploys an Argo CD app of apps, and returns the parent chart's template. That template passes the Helm expression
 * `value` to the child's chart. `deployed` is what the expression has evaluated to in the live Deployment.
 */
async function deployArgoCd(
  t: Tool,
  helm: object,
  value: string,
  deployed: string,
  use = "{{ .Values.value }}",
): Promise<string> {
  const repoURL = t.system.repository.url;
  const files = {
    "root/Chart.yaml": CHART,
    "root/templates/web.yaml": `{{ if .Values.enabled }}
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  project: default
  destination: {server: "${LOCAL}", namespace: "team-{{ .Values.team }}"}
  source:
    repoURL: ${repoURL}
    path: web
    helm:
      valuesObject:
        replicas: {{ .Values.replicas }}
        value: ${value}
{{ end }}`,
    "web/Chart.yaml": CHART,
    "web/values.yaml": "tag: one",
    "web/templates/a.yaml": manifest({ A: `${use} of 3` }, "{{ .Values.tag }}")
      .replace('"replicas":3', '"replicas": {{ .Values.replicas }} '),
  };
  await t.system.repository.commit(files);
  const source = { repoURL, path: "root", helm: { values: "enabled: true\nreplicas: 3\nteam: blue", ...helm } };
  const spec = { project: "default", source, destination: { server: LOCAL } };
  await create(t.client, APPLICATIONS, { namespace: "argocd", name: "root" }, { spec });
  await create(t.client, DEPLOYMENTS, WEB, { spec: deploymentSpec({ A: `${deployed} of 3` }) });
  return files["root/templates/web.yaml"];
}

async function deployFlux(
  t: Tool,
  files: Record<string, string>,
  postBuild: object,
  env: Record<string, string>,
): Promise<void> {
  await t.system.repository.commit(files);
  await create(t.client, FLUX_SOURCES, FLUX, { spec: { url: t.system.repository.url, ref: { branch: "main" } } });
  const sourceRef = { kind: "GitRepository", name: FLUX.name };
  await create(t.client, KUSTOMIZATIONS, FLUX, { spec: { path: "./prod", prune: true, sourceRef, postBuild } });
  await create(t.client, DEPLOYMENTS, WEB, { spec: deploymentSpec(env) });
}

/**
 * Gives the root Release the spec that Convoy 0.5.0 wrote, which had the private values inline. The annotation `MOVED`
 * keeps the controller from moving them to a Secret until {@link upgrade} is called.
 */
async function restoreInlineValues(t: Tool, child: string): Promise<void> {
  const { client } = t.system;
  const { data } = await client.get<Secret>(SECRETS, ENTRY_VALUES);
  const { spec } = await client.get<Release>(RELEASES, ROOT);
  const text = JSON.stringify(spec.render.convert!.objects)
    .replace(/convoy_private_\w+|908172\d{9}/g, (key) => atob(data![getEntryValueKey(key)]!));
  const convert = { objects: JSON.parse(text), computed: null };
  const body = { metadata: { annotations: { [MOVED]: "true" } }, spec: { render: { convert } } };
  await client.patch(RELEASES, ROOT, { type: "merge", body });
  await awaitMatch(t, child, false);
  await client.delete(SECRETS, ENTRY_VALUES);
}

function awaitMatch(t: Tool, name: string, readsSecret: boolean): Promise<Release> {
  return t.system.until(
    name,
    (release) =>
      JSON.stringify(release.spec).includes(ENTRY_VALUES.name) === readsSecret &&
      hasCondition(release, "InSync", "True") &&
      release.status!.conditions!.every((one) => one.observedGeneration === release.metadata.generation),
    "the comparison",
  );
}

/**
 * Simulates the upgrade from Convoy 0.5.0: it removes `MOVED`, so that the controller moves the private values to a
 * Secret.
 */
async function upgrade(t: Tool): Promise<void> {
  const body = { metadata: { annotations: { [MOVED]: null } } };
  await t.system.client.patch(RELEASES, ROOT, { type: "merge", body });
  await t.convoy("sync prod --wait");
}

async function assertHidden(t: Tool): Promise<void> {
  await t.system.until("prod", (root) => root.status?.observedGeneration === root.metadata.generation, "the root");
  assert.doesNotMatch(JSON.stringify(await t.system.client.list(RELEASES, { namespace: NS })), PRIVATE);
}

Deno.test("the variables of a root from 0.5.0 move to its Secret, unless Git has them", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const web = (tag: string) => ({
    "prod/web.yaml": manifest({ A: "${STAGE} ${DB}" }, tag, { ...WEB, namespace: "team-${TEAM}" }),
  });
  const substitute = { DB: DATABASE, STAGE: "production", TEAM: "blue" };
  await deployFlux(t, { ...web("one"), "README.md": "production" }, { substitute }, { A: `production ${DATABASE}` });
  await t.bootstrap("flux");
  await restoreInlineValues(t, "flux-system.prod");

  await upgrade(t);
  await awaitMatch(t, "flux-system.prod", true);
  await assertHidden(t);
  assert.match(
    await t.plan(web("two")),
    /team-blue[^]*value: production placeholder\w+\n- +image: web:one\n\+ +image: web:two/,
  );
  assert.match(
    await t.convoy(`bootstrap --from flux --cluster prod --git ${t.system.repository.url}`),
    /prod-entry-values unchanged\nRelease \S+ unchanged/,
  );
});

Deno.test("the values of an applied root stay in its spec, and reach no child, plan or message", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const web = (tag: string) => ({ "prod/web.yaml": manifest({ A: "${DB}" }, tag) });
  await deployFlux(t, web("one"), { substitute: { DB: DATABASE } }, { A: DATABASE });
  await t.bootstrap("flux");
  const { client } = t.system;
  const { apiVersion, kind, spec } = await client.get<Release>(RELEASES, ROOT);
  await t.convoy("delete prod --yes");
  await client.delete(SECRETS, ENTRY_VALUES);
  const written = (value: string) => JSON.parse(JSON.stringify(spec).replace(/convoy_private_\w+/, value));
  const child = "flux-system.prod";
  let plans = 0;
  async function apply(value: string, inSync: "True" | "False"): Promise<void> {
    await client.apply(RELEASES, { apiVersion, kind, metadata: ROOT, spec: written(value) } as Release, {
      fieldManager: "gitops",
    });
    const release = await t.system.until(child, (one) => hasCondition(one, "InSync", inSync), "the comparison");
    assert.match(await t.plan(web(`two-${++plans}`)), /value: placeholder\w+\n- +image: web:one\n\+ +image: web:two/);
    assert.doesNotMatch(JSON.stringify(release), PRIVATE);
    assert.deepEqual((await client.get<Release>(RELEASES, ROOT)).spec, written(value));
  }
  await apply(DATABASE, "True");
  await apply("hunter-2", "False");
  await t.convoy(`diff ${child}`, 1);
  for (const command of ["status prod", `status ${child}`, "events prod", `events ${child}`]) await t.convoy(command);
  // The rendered manifests of the root Release's previous rollout must not reveal a private value either.
  const { status } = await client.get<Release>(RELEASES, ROOT);
  assert.equal(status!.history!.length, 2);
  await t.convoy(`diff prod --from ${status!.history![0]!.renderRef}`, 1);
  await apply(DATABASE, "True");
});

Deno.test("a value that a user adds to the manifest of an export is hidden too", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const web = (tag: string) => ({ "prod/web.yaml": manifest({ A: "${DB} ${PIN:=none}" }, tag) });
  await deployFlux(t, web("one"), { substitute: { DB: DATABASE } }, { A: `${DATABASE} hunter` });
  await t.convoy(`bootstrap --from flux --cluster prod --git ${t.system.repository.url}`);
  const { apiVersion, kind, spec } = await t.system.client.get<Release>(RELEASES, ROOT);
  const edited = JSON.parse(JSON.stringify(spec).replace('"DB":', '"PIN":"hunter",$&'));
  const options = { fieldManager: "gitops", force: true };
  await t.system.client.apply(RELEASES, { apiVersion, kind, metadata: ROOT, spec: edited } as Release, options);
  assert.doesNotMatch(JSON.stringify(await awaitMatch(t, "flux-system.prod", true)), PRIVATE);
  assert.match(await t.plan(web("two")), /value: placeholder\w+ placeholder\w+\n- +image: web:one/);
});

Deno.test("a value of a root from 0.5.0 stays if it decides whether an application exists", async () => {
  await using t = await startTool("argocd", [APPLICATIONS]);
  const parameters = [{ name: "database", value: DATABASE }, { name: "region", value: "eu-north" }];
  const template = await deployArgoCd(t, { parameters }, "{{ .Values.database | quote }}", DATABASE);
  await t.bootstrap("argocd");
  await restoreInlineValues(t, "web.prod");
  const conditional = template.replace(".Values.enabled", 'hasPrefix "eu-" .Values.region');
  await t.system.repository.commit({ "root/templates/web.yaml": conditional });
  await t.convoy("sync prod --wait");
  const { metadata } = await awaitMatch(t, "web.prod", false);
  await upgrade(t);
  assert.equal((await awaitMatch(t, "web.prod", true)).metadata.uid, metadata.uid);
  await assertHidden(t);
  assert.match(await t.convoy("events prod"), /EntryValuesReadable .*Application argocd\/root\S*parameters/);
});

const inValues = (pin: number): object => ({ values: `enabled: true\nreplicas: 3\nteam: blue\npin: ${pin}` });
const inParameter = (value: string): object => ({ parameters: [{ name: "pin", value }] });
const TYPED = "{{ kindOf .Values.value }} {{ .Values.value }}";
const NUMBERS: Record<string, [helm: object, passed: string, deployed: string, use?: string]> = {
  "a number": [
    inValues(73914628),
    "{{ .Values.pin }}",
    "float64 73914628",
    "{{ kindOf .Values.value }} {{ int .Values.value }}",
  ],
  "a quoted number": [inValues(73914628), "{{ .Values.pin | quote }}", "string 7.3914628e+07", TYPED],
  "a long number in a parameter": [inParameter("73914628"), "{{ .Values.pin | int | quote }}", "73914628"],
  "a short number in a parameter": [inParameter("4821"), "{{ toYaml .Values.pin }}", "float64 4821", TYPED],
};
for (const [name, [helm, passed, deployed, use]] of Object.entries(NUMBERS)) {
  Deno.test(`${name} of the entry point keeps its type, and is neither in a spec nor in a plan`, async () => {
    await using t = await startTool("argocd", [APPLICATIONS]);
    await deployArgoCd(t, helm, passed, deployed, use);
    assert.match(JSON.stringify(await t.bootstrap("argocd")), /"replicas":3/);
    assert.match(await t.plan({ "web/values.yaml": "tag: two" }), / of 3'?\n- +image: web:one\n\+ +image: web:two/);
  });
}

Deno.test("what a parent computes from a hidden value is hidden too, until a commit changes the computation", async () => {
  await using t = await startTool("argocd", [APPLICATIONS]);
  const helm = { ...inValues(4821), parameters: [{ name: "hosts", value: "winter.example,hunter.example" }] };
  const passed = '{port: {{ mul .Values.pin 2 }}, hosts: {{ splitList "," .Values.hosts | toJson }} }';
  const use = "{{ add .Values.value.port 1 }} {{ last .Values.value.hosts }}";
  const template = await deployArgoCd(t, helm, passed, "9643 hunter.example", use);
  assert.doesNotMatch(JSON.stringify(await t.bootstrap("argocd")), /\b9642\b/);
  assert.match(await t.plan({ "web/values.yaml": "tag: two" }, "markdown", 2), /value: \d{5} placeholder\w+ of 3/);

  await t.system.repository.commit({ "root/templates/web.yaml": template.replace("pin 2", "pin 3") });
  await t.convoy("sync prod");
  const { spec } = await t.system.until("web.prod", ({ spec }) => !!spec.convertedFrom?.blockers, "the blocker");
  assert.match(spec.convertedFrom!.blockers![0]!.message, /run "convoy bootstrap prod --from argocd/);
});

/** Lets Convoy deploy every application of the root Release, as after `convoy switch --finish`. */
async function finish(t: Tool, child: string): Promise<void> {
  const body = { spec: { render: { convert: { finished: {} } } } };
  await t.system.client.patch(RELEASES, ROOT, { type: "merge", body });
  await t.system.until(
    child,
    (one) => !one.spec.observeOnly && hasCondition(one, "RolloutSucceeded", "True"),
    "the takeover",
  );
}

/** Returns the value of each Deployment's first environment variable, by the Deployment's name. */
async function readDeployed(t: Tool): Promise<Record<string, unknown>> {
  const { items } = await t.client.list(DEPLOYMENTS, { namespace: WEB.namespace });
  return Object.fromEntries(items.map((one) => [
    one.metadata.name,
    getItems(getItems(one, "spec", "template", "spec", "containers")[0], "env")[0]!["value"],
  ]));
}

/**
 * Commits the files, and expects `convoy wait` for that commit to exit with `code`. Returns `spec.convertedFrom.error`
 * of each Release that has one, by name.
 */
async function merge(t: Tool, files: Record<string, string>, code = 0): Promise<Record<string, string>> {
  const commit = await t.system.repository.commit(files);
  await t.convoy("sync prod");
  await t.convoy(`wait prod --revision ${commit}`, code);
  const { items } = await t.system.client.list<Release>(RELEASES, { namespace: NS });
  assert.doesNotMatch(JSON.stringify(items), PRIVATE);
  const errors = items.map(({ metadata, spec }) => [metadata.name, spec.convertedFrom?.error]);
  return Object.fromEntries(errors.filter(([, error]) => error));
}

/**
 * Returns a parent chart's template with one Application for each key of `entries`. Each Application passes `value` to
 * its chart as a Helm value, and is rendered only if `condition` holds.
 */
function applications(t: Tool, entries: Record<string, [value: string, condition?: string]>): Record<string, string> {
  const documents = Object.entries(entries).map(([name, [value, condition = "true"]]) =>
    `{{ if ${condition} }}
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: ${name}, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io]}
spec:
  project: default
  destination: {server: "${LOCAL}", namespace: team-blue}
  syncPolicy: {automated: {prune: true}}
  source: {repoURL: "${t.system.repository.url}", path: app, helm: {valuesObject: {value: "${value}"}}}
{{ end }}`
  );
  return { "root/templates/all.yaml": documents.join("\n---\n") };
}

async function deployApplications(t: Tool, entries: Parameters<typeof applications>[1]): Promise<void> {
  await t.system.repository.commit({
    ...applications(t, entries),
    "root/Chart.yaml": CHART,
    "app/Chart.yaml": CHART,
    "app/templates/a.yaml": manifest({ A: "{{ .Values.value }}" }, "one", { name: "{{ .Release.Name }}" }),
  });
  const helm = { values: "env: production\nhost: winter.example\nodd: 'hunter: #1'" };
  const source = { repoURL: t.system.repository.url, path: "root", helm };
  const spec = {
    project: "default",
    source,
    destination: { server: LOCAL },
    syncPolicy: { automated: { prune: true } },
  };
  await create(t.client, APPLICATIONS, { namespace: "argocd", name: "root" }, { spec });
  await t.convoy(`bootstrap --from argocd --cluster prod --git ${t.system.repository.url}`);
  await finish(t, "web.prod");
}

Deno.test("an applied root passes on what a parent computes from its values as a reference", async () => {
  await using t = await startTool("argocd", [APPLICATIONS]);
  const template = await deployArgoCd(t, inValues(4821), "{{ mul .Values.pin 2 }}", "9642");
  await t.bootstrap("argocd");
  await restoreInlineValues(t, "web.prod");
  const { apiVersion, kind, spec } = await t.system.client.get<Release>(RELEASES, ROOT);
  await t.system.client.apply(RELEASES, { apiVersion, kind, metadata: ROOT, spec } as Release, {
    fieldManager: "gitops",
  });
  await t.convoy("sync prod --wait");
  const child = await t.system.until(
    "web.prod",
    (one) => /entry-values/.test(JSON.stringify(one.spec)) && hasCondition(one, "InSync", "True"),
    "the reference",
  );
  assert.doesNotMatch(JSON.stringify(child), /\b(9642|4821)\b/);
  assert.doesNotMatch(
    await t.plan({ "root/templates/web.yaml": template.replace("pin 2", "pin 3") }, "markdown", 2),
    /\b(9642|14463)\b/,
  );
});

Deno.test("a commit that compares a hidden value with its text deploys as under Argo CD, and plans follow", async () => {
  await using t = await startTool("argocd", [APPLICATIONS]);
  await deployApplications(t, { web: ["{{ .Values.host }}"], kept: ["{{ .Values.odd }}"] });
  assert.doesNotMatch(
    await t.plan(
      applications(t, { web: ["{{ .Values.host }}"], kept: ["{{ .Values.odd }}"], api: ["{{ .Values.env }}"] }),
    ),
    /not checked/i,
  );
  const isProduction = "eq .Values.env `production`";
  const files = applications(t, {
    web: [`{{ .Values.host }} {{ ternary 9 1 (${isProduction}) }}`],
    kept: ["{{ .Values.odd }}", isProduction],
    added: ["a", isProduction],
    debug: ["a", `not (${isProduction})`],
  });
  const plan = await t.plan(files, "markdown", 2);
  assert.match(plan, /may compute with a value of the entry point/);
  // The plan lists the Application `debug`, although the real value of `env` disables it. If plans used the real value,
  // a pull request could guess that value with a condition like `isProduction`, and read the answer from the plan.
  assert.match(plan, /debug on prod/);

  assert.deepEqual(await merge(t, files), {});
  assert.deepEqual(await readDeployed(t), { web: "winter.example 9", kept: "hunter: #1", added: "a" });
  const next = await t.plan({
    "app/templates/a.yaml": manifest({ A: "{{ .Values.value }}" }, "two", { name: "{{ .Release.Name }}" }),
  });
  assert.match(next, /added on prod/);
  assert.doesNotMatch(next, /debug|not checked/i);
});

Deno.test("a commit that computes with a hidden value holds only its applications, until the command that it names", async () => {
  await using t = await startTool("argocd", [APPLICATIONS]);
  await deployApplications(t, { web: ["a"], kept: ["a"], other: ["a"] });
  await t.client.delete(APPLICATIONS, { namespace: "argocd", name: "root" });
  const errors = await merge(
    t,
    applications(t, {
      web: ["{{ trunc 3 .Values.host }}"],
      kept: ["b", "hasPrefix `prod` .Values.env"],
      added: ["b", "hasPrefix `prod` .Values.env"],
      debug: ["b", "not (hasPrefix `prod` .Values.env)"],
      other: ["{{ .Values.host }}"],
    }),
    1,
  );
  await eventually(async () => (await readDeployed(t))["other"] !== "a", { on: "the other application" });
  assert.deepEqual(await readDeployed(t), { web: "a", kept: "a", other: "winter.example" });
  assert.deepEqual(Object.keys(errors), ["debug.prod", "kept.prod", "root.prod", "web.prod"]);
  const [, command] = errors["web.prod"]!.match(/Application argocd\/web.*run "convoy ([^"]+)"/)!;

  await t.convoy(`${command} --git ${t.system.repository.url}`);
  assert.deepEqual(await merge(t, { "README.md": "a" }), {});
  assert.deepEqual(await readDeployed(t), { web: "win", kept: "b", added: "b", other: "winter.example" });
});

Deno.test("a commit that cuts a hidden variable in a HelmRelease holds it, until the command that it names", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const chart = { spec: { chart: "web", sourceRef: { kind: "GitRepository", ...FLUX } } };
  const web = (value: string) => ({
    "prod/web.yaml": JSON.stringify({
      apiVersion: "helm.toolkit.fluxcd.io/v2",
      kind: "HelmRelease",
      metadata: WEB,
      spec: { chart, values: { value } },
    }),
  });
  const files = { "web/Chart.yaml": CHART, "web/templates/a.yaml": manifest({ A: "{{ .Values.value }}" }) };
  await deployFlux(t, { ...files, ...web("${HOST}") }, { substitute: { HOST: "winter.example" } }, {
    A: "winter.example",
  });
  await t.convoy(`bootstrap --from flux --cluster prod --git ${t.system.repository.url}`);
  await t.client.delete(KUSTOMIZATIONS, FLUX);
  await finish(t, "web.team-blue.prod");

  assert.match(await t.plan(web("${HOST:0:3}"), "markdown", 2), /may compute with a value of the entry point/);
  const errors = await merge(t, web("${HOST:0:3}"), 1);
  assert.deepEqual(await readDeployed(t), { web: "winter.example" });
  const [, command] = errors["web.team-blue.prod"]!.match(/HelmRelease team-blue\/web.*run "convoy ([^"]+)"/)!;
  await t.convoy(`${command} --git ${t.system.repository.url}`);
  assert.deepEqual(await merge(t, { "README.md": "a" }), {});
  assert.deepEqual(await readDeployed(t), { web: "win" });
});

Deno.test("moving the variables of a Flux root from 0.5.0 restarts no Pod", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const files = { "prod/web.yaml": manifest({ A: "${DB} ${PIN}" }) };
  await deployFlux(t, files, { substitute: { DB: DATABASE, PIN: "73914628" } }, { A: `${DATABASE} 73914628` });
  await t.bootstrap("flux");
  await restoreInlineValues(t, "flux-system.prod");
  await t.client.delete(KUSTOMIZATIONS, FLUX);
  await finish(t, "flux-system.prod");
  const before = await t.client.get(DEPLOYMENTS, WEB);
  await upgrade(t);
  assert.equal((await awaitMatch(t, "flux-system.prod", true)).status!.history!.length, 1);
  await assertHidden(t);
  assert.equal((await t.client.get(DEPLOYMENTS, WEB)).metadata.generation, before.metadata.generation);
});

Deno.test("a number in a variable of Flux's entry point is neither in a spec nor in a plan", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const web = (tag: string) => ({ "prod/web.yaml": manifest({ A: "pin ${PIN} of ${COUNT}" }, tag) });
  await deployFlux(t, web("one"), { substitute: { PIN: "73914628", COUNT: "3" } }, { A: "pin 73914628 of 3" });
  await t.bootstrap("flux");
  assert.match(await t.plan(web("two")), / of 3'?\n- +image: web:one\n\+ +image: web:two/);
});

Deno.test("without a clone every word is hidden, and a root that deploys is left alone", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const web = (tag: string) => ({ "prod/web.yaml": manifest({ A: "${WORD}" }, tag) });
  await deployFlux(t, web("one"), { substitute: { WORD: "hunter" } }, { A: "hunter" });
  using _ = patch(Checkout.prototype, "run", (run) =>
    function (this: Checkout, args, ...rest) {
      return args[0] === "clone" ? Promise.reject(new Error("denied")) : run.call(this, args, ...rest);
    });
  await t.bootstrap("flux");
  assert.match(await t.plan(web("two")), /\+ +image: web:two/);

  const switched = [{ object: "Kustomization flux-system/flux-system", time: "2027-01-01T00:00:00Z" }];
  const body = { spec: { render: { convert: { switched } } } };
  await t.system.client.patch(RELEASES, { namespace: NS, name: "prod" }, { type: "merge", body });
  const line = `bootstrap --from flux --cluster prod --git ${t.system.repository.url}`;
  assert.match(await t.convoy(line, 1), /Cannot update Release "prod".*in a checkout/);
});

Deno.test("the variables of a ConfigMap that Git lacks are hidden, except in names", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const inGit = {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { ...FLUX, name: "in-git" },
    data: { STAGE: "canary" },
  };
  await create(t.client, CONFIG_MAPS, inGit.metadata, { data: inGit.data });
  const data = { DB: DATABASE, TEAM: "blue", COUNT: "3", TAG: "hunter" };
  await create(t.client, CONFIG_MAPS, { ...FLUX, name: "vars" }, { data });
  const web = (tag: string, more = {}) => ({
    "prod/web.yaml": manifest({ A: "${STAGE} ${TEAM} ${COUNT} ${DB}" }, tag, {
      ...WEB,
      namespace: "team-${TEAM}",
      ...more,
    }),
  });
  const substituteFrom = ["in-git", "vars"].map((name) => ({ kind: "ConfigMap", name }));
  const files = { ...web("one"), "prod/vars.yaml": JSON.stringify(inGit) };
  await deployFlux(t, files, { substituteFrom }, { A: `canary blue 3 ${DATABASE}` });
  await t.bootstrap("flux");
  const plan = await t.plan(web("two"));
  assert.match(plan, /team-blue[^]*value: canary blue 3 placeholder\w+\n- +image: web:one\n\+ +image: web:two/);
  assert.doesNotMatch(plan, /not checked/i);

  // The plan must not reveal substrings or the length of a private value, even if the change asks for them. That also
  // holds if the change adds a ConfigMap `vars` to Git, which is the name of the cluster's private ConfigMap.
  const pieces = web("two", { annotations: { a: "${DB:32:1} ${DB:33:1} ${DB:34:1}", b: "x${#DB}" } });
  const inBoth = {
    "prod/other.yaml": JSON.stringify({
      apiVersion: "kustomize.toolkit.fluxcd.io/v1",
      kind: "Kustomization",
      metadata: { ...FLUX, name: "other" },
      spec: { path: "./other", suspend: true, sourceRef: { kind: "GitRepository", name: FLUX.name } },
    }),
    "other/vars.yaml": JSON.stringify({
      ...inGit,
      metadata: { ...FLUX, name: "vars" },
      data: { ...data, DB: "none", TAG: "" },
    }),
  };
  for (const change of [pieces, { ...pieces, ...inBoth }]) {
    assert.match(await t.plan(change, "markdown", 2), /\+ +b: x(24|4)\n/);
  }

  // Users with the `view` role can read the status, so it must not contain a private value.
  await t.system.repository.commit(web("${TAG}"));
  await t.convoy("sync prod");
  const release = await t.system.until(
    "flux-system.prod",
    (one) => hasCondition(one, "InSync", "False"),
    "the difference",
  );
  assert.doesNotMatch(JSON.stringify(release), PRIVATE);
  assert.match(await t.convoy("diff flux-system.prod", 1), /\+ +image: web:\*\*\*/);
});

Deno.test("plans stay complete with the settings of a ConfigMap that Git lacks", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const data = { DOMAIN: "shop.example", HOST: "winter.example", COUNT: "2", DEBUG: "false", MEMORY: "512Mi" };
  await create(t.client, CONFIG_MAPS, { ...FLUX, name: "settings" }, { data: { ...data, ARGS: "[hunter, -v]" } });
  const web = (name: string, tag: string) =>
    `apiVersion: apps/v1
kind: Deployment
metadata:
  name: ${name}-\${DOMAIN/./-}
  namespace: team-blue
spec:
  replicas: \${COUNT}
  paused: \${DEBUG}
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      containers:
        - name: web
          image: web:${tag}
          args: \${ARGS}
          env: [{name: URL, value: "https://\${HOST}"}]
          resources: {limits: {memory: "\${MEMORY}"}}`;
  await deployFlux(t, { "prod/web.yaml": web("web", "one") }, {
    substituteFrom: [{ kind: "ConfigMap", name: "settings" }],
  }, {});
  await t.convoy(`bootstrap --from flux --cluster prod --git ${t.system.repository.url}`);
  const plan = await t.plan({ "prod/web.yaml": web("web", "two"), "prod/api.yaml": web("api", "one") });
  assert.match(plan, /name: api-shop-example[^]*paused: false\n\+ +replicas: 2\n[^]*memory: 512Mi/);
  assert.doesNotMatch(plan, /not checked/i);
});

Deno.test("the values of a HelmRelease from a ConfigMap that Git lacks are hidden", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  await create(t.client, CONFIG_MAPS, { ...WEB, name: "values" }, {
    data: { "values.yaml": `db: "${DATABASE}"\nmode: cluster` },
  });
  const mode = "{{ if eq .Values.mode `cluster` }} in ha{{ end }}";
  const chart = { spec: { chart: "web", sourceRef: { kind: "GitRepository", ...FLUX } } };
  const spec = { chart, valuesFrom: [{ kind: "ConfigMap", name: "values" }] };
  await deployFlux(
    t,
    {
      "prod/web.yaml": JSON.stringify({
        apiVersion: "helm.toolkit.fluxcd.io/v2",
        kind: "HelmRelease",
        metadata: WEB,
        spec,
      }),
      "web/Chart.yaml": CHART,
      "web/values.yaml": "tag: one",
      "web/templates/a.yaml": manifest(
        { A: "{{ .Values.db }} and {{ .Values.db | b32enc }}" + mode },
        "{{ .Values.tag }}",
      ),
    },
    {},
    {},
  );
  await t.convoy(`bootstrap --from flux --cluster prod --git ${t.system.repository.url}`);
  const plan = await t.plan({ "web/values.yaml": "tag: two", "web/Chart.yaml": CHART.replace("1.0.0", "1.0.1") });
  assert.match(plan, /value: placeholder\w+ and OBWGCY3F\w+=* in ha\n- +image: web:one\n\+ +image: web:two/);
  assert.doesNotMatch(plan, /not checked/i);
  assert.match(await t.convoy("diff web", 1), /\+ +value: '\*\*\* and/);
});

Deno.test("the hub's copy of a ConfigMap that Git lacks is a Secret", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  await create(t.client, CONFIG_MAPS, { ...WEB, name: "values" }, { data: { "values.yaml": `db: "${DATABASE}"` } });
  const spec = {
    chart: { spec: { chart: "web", sourceRef: { kind: "GitRepository", ...FLUX } } },
    valuesFrom: [{ kind: "ConfigMap", name: "values" }],
    kubeConfig: { secretRef: { name: "prod" } },
  };
  const release = { apiVersion: "helm.toolkit.fluxcd.io/v2", kind: "HelmRelease", metadata: WEB, spec };
  const template = manifest({ A: "{{ .Values.db }}" });
  const files = { "prod/web.yaml": JSON.stringify(release), "web/Chart.yaml": CHART, "web/templates/a.yaml": template };
  await deployFlux(t, files, {}, { A: DATABASE });
  await t.convoy(`bootstrap --from flux --cluster prod --git ${t.system.repository.url} --copy-secrets`);
  assert.doesNotMatch(JSON.stringify(await t.system.client.list(CONFIG_MAPS, { namespace: NS })), PRIVATE);
  const { spec: { render } } = await t.system.client.get<Release>(RELEASES, { ...ROOT, name: "web.team-blue.prod" });
  const { kind, name } = render.helm!.valuesFrom![0]!;
  const { data } = await t.system.client.get<Secret>(SECRETS, { namespace: NS, name });
  assert.deepEqual([kind, atob(data!["values.yaml"]!)], ["Secret", `db: "${DATABASE}"`]);
});

Deno.test("an export has the values only in its Secret, and its root matches the cluster", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const web = (tag: string) => ({ "prod/web.yaml": manifest({ A: "${DB} ${PIN}" }, tag) });
  await deployFlux(t, web("one"), { substitute: { DB: DATABASE, PIN: "73914628" } }, { A: `${DATABASE} 73914628` });
  const kubeconfig = join(t.system.dir, "target");
  await Deno.writeTextFile(kubeconfig, t.system.cluster("prod").kubeconfig());
  const flags = `--git ${t.system.repository.url} --export -n ${NS} --target-kubeconfig ${kubeconfig}`;
  const [out, warning] = (await t.convoy(`bootstrap --from flux --cluster prod ${flags}`)).split("\nwarning: ");
  assert.match(warning!, /Secret "prod-entry-values" .*encrypt it/);
  const objects = tryParseDocuments(out!) as unknown as Secret[];
  assert.deepEqual(Object.values(objects.find(({ kind }) => kind === "Secret")!.data!).map(atob), [
    DATABASE,
    "73914628",
  ]);

  for (const object of objects) {
    const [version, group = ""] = object.apiVersion.split("/").reverse();
    const plural = `${object.kind.toLowerCase().replace(/y$/, "ie")}s`;
    await t.system.client.apply(targetResource(group, version!, plural, object.kind), object, { fieldManager: "user" });
  }
  await t.system.until("flux-system.prod", (one) => hasCondition(one, "InSync", "True"), "the comparison");
  assert.match(await t.plan(web("two")), /\+ +image: web:two/);
});

Deno.test("an application with a private value is switched in 0.5.0, and then upgraded and returned", async () => {
  await using t = await startTool("argocd", [APPLICATIONS]);
  const deployed = `${DATABASE} 73914628 73914`;
  const parameters = [{ name: "database", value: DATABASE }, { name: "pin", value: "73914628" }];
  await deployArgoCd(
    t,
    { parameters },
    '"{{ .Values.database }} {{ .Values.pin }} {{ div .Values.pin 1000 }}"',
    deployed,
  );
  const [root, child] = ["root", "web"].map((name) => ({ namespace: "argocd", name }));
  const patchApplication = (key: typeof root, body: object) =>
    t.client.patch(APPLICATIONS, key!, { type: "merge", body });
  const toStatus = (resource: object) => ({
    sync: { status: "Synced" },
    resources: [{ ...resource, status: "Synced" }],
  });
  const status = toStatus({ group: APPLICATIONS.group, kind: "Application", ...child });
  await patchApplication(root, { spec: IGNORES_STOP, status });
  const helm = { valuesObject: { replicas: 3, value: deployed } };
  const source = { repoURL: t.system.repository.url, path: "web", helm };
  const spec = { project: "default", destination: { server: LOCAL, namespace: WEB.namespace }, source };
  await create(t.client, APPLICATIONS, child!, {
    spec,
    status: toStatus({ group: "apps", kind: "Deployment", ...WEB }),
  });
  await t.bootstrap("argocd");
  await restoreInlineValues(t, "web.prod");

  /** Runs a `convoy` command. While it runs, simulates Argo CD by marking each refresh that it requests as done. */
  async function run(line: string): Promise<void> {
    let isDone = false;
    const refresh = async (): Promise<boolean> => {
      for (const { metadata } of (await t.client.list(APPLICATIONS)).items) {
        if (!metadata.annotations?.[REFRESH]) continue;
        const body = {
          metadata: { annotations: { [REFRESH]: null } },
          status: { reconciledAt: new Date().toISOString() },
        };
        await patchApplication({ namespace: "argocd", name: metadata.name }, body);
      }
      return isDone;
    };
    await Promise.all([
      t.convoy(line).finally(() => isDone = true),
      eventually(refresh, { on: "the command", every: 200 }),
    ]);
  }
  const readContainer = async (): Promise<unknown[]> => {
    const [container] = getItems(await t.client.get(DEPLOYMENTS, WEB), "spec", "template", "spec", "containers");
    return [container!["image"], container!["env"]];
  };
  const env = [{ name: "A", value: `${deployed} of 3` }];

  await run("switch web --yes");
  assert.deepEqual(await readContainer(), ["web:one", env]);
  const before = await awaitMatch(t, "web.prod", false);
  const { metadata: { generation } } = await t.client.get(DEPLOYMENTS, WEB);
  await upgrade(t);
  const after = await awaitMatch(t, "web.prod", true);
  const listRenders = ({ status }: Release) => status!.renders!.map(({ renderRef, inputs }) => [renderRef, inputs]);
  assert.deepEqual([after.status!.history!.length, listRenders(after)], [1, listRenders(before)]);
  assert.equal((await t.client.get(DEPLOYMENTS, WEB)).metadata.generation, generation);
  await assertHidden(t);

  assert.match(await t.plan({ "web/values.yaml": "tag: two" }), /\+ +image: web:two/);
  await t.system.repository.commit({ "web/values.yaml": "tag: two" });
  await t.convoy("sync web --wait");
  assert.deepEqual(await readContainer(), ["web:two", env]);

  await run("switch web --back --yes");
  assert.deepEqual(await readContainer(), ["web:two", env]);
  const returned = await t.client.get<Application>(APPLICATIONS, child!);
  assert.deepEqual([returned.spec.source, returned.spec.destination], [source, spec.destination]);
  const { items } = await t.system.client.list<Release>(RELEASES, { namespace: NS });
  assert.equal(items.find(({ metadata }) => metadata.name === "web.prod")!.spec.observeOnly, true);
  assert.doesNotMatch(JSON.stringify(items), PRIVATE);
});
