/** Sends a Secret's value, in many forms, along each path by which text from a target or an engine is stored. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import type { StorageEvent } from "../../../apiserver/storage/mod.ts";
import { NAMESPACES, RELEASE_INVENTORIES, type ReleaseInventory, SECRETS } from "../../../shared/api/mod.ts";
import { failure, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { CONFIG_MAPS } from "../../random/crash/objects.ts";
import { Simulation } from "../../harness/simulation.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { files, getRelease, MINUTE, readCondition, requestAction, SPEC } from "../../harness/simulated_release.ts";

const PASSWORD = "Xq7zebraKw9quartz";
const VALUE = `postgres://u:${PASSWORD}@db/x?a=1&b=2`;
const base64 = (text: string): string => Buffer.from(text).toString("base64");

/** Forms that a search can find. They are also removed for a Secret object that is written in the source. */
const COMMON_FORMS = [
  VALUE,
  PASSWORD,
  VALUE.replace("&", "\\u0026"),
  base64(VALUE),
  base64(`u:${VALUE}`),
  encodeURIComponent(VALUE),
  VALUE.toUpperCase(),
  `${VALUE.slice(0, 24)}...`,
];
const FORMS = [
  ...COMMON_FORMS,
  `${PASSWORD.slice(0, 6)}\n${PASSWORD.slice(6, 12)}\n${PASSWORD.slice(12)}`,
  [...PASSWORD].reverse().join(""),
  base64(base64(VALUE)),
  Buffer.from(VALUE).toString("hex"),
  `[${Buffer.from(PASSWORD).join(" ")}]`,
  [...PASSWORD].join(" "),
];
const quote = (forms: readonly string[]): string => forms.map((form) => `${form} or "${form}"`).join(", ");

const WIDGETS: Resource = { group: "example.com", version: "v1", kind: "Widget", plural: "widgets", namespaced: true };
const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`;
const widget = (url: string): string =>
  `{apiVersion: example.com/v1, kind: Widget, metadata: {name: main, namespace: apps}, spec: {url: "${url}"}}`;
const hook = (annotations: string): string =>
  `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: default, annotations: {${annotations}}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "img:1"}]}}}`;

/** A way in which the value enters a render. `expression` yields it in a manifest. */
interface Input {
  expression: string;
  render: object;
  isChart?: boolean;
  manifests?: Record<string, string>;
  forms?: readonly string[];
}

const FROM = { kind: "Secret", name: "db" };
const VARIABLES: Input = { expression: "${p}", render: { substitute: { variablesFrom: [FROM] } } };
const VALUES: Input = {
  expression: "{{ .Values.p }}",
  render: { helm: { valuesFrom: [{ ...FROM, key: "p", targetPath: "p" }] } },
  isChart: true,
};
const INPUTS: Record<string, Input> = {
  "variablesFrom": VARIABLES,
  "valuesFrom": VALUES,
  "a cluster Secret": {
    expression: "${p}",
    render: { substitute: { variablesFrom: [{ ...FROM, clusterNamespace: "default" }] } },
  },
  "a transformed lookup": {
    expression: '{{ (lookup "v1" "Secret" "default" "db").data.p | b64dec | upper }}',
    render: {},
    isChart: true,
  },
  "a rendered Secret": {
    expression: "none",
    render: {},
    manifests: {
      secret: `{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: apps}, stringData: {p: "${VALUE}"}}`,
    },
    forms: COMMON_FORMS,
  },
};
const NO_SECRETS: Input = { expression: "none", render: {} };

class Scenario {
  /** Everything that was stored in the kinds that the role `view` can read, including earlier versions. */
  readonly #stored: string[] = [];

  private constructor(readonly simulation: Simulation, readonly input: Input) {}

  static async start(input: Input): Promise<Scenario> {
    const simulation = await Simulation.start();
    const scenario = new Scenario(simulation, input);
    const { onConvoy } = simulation.invariants;
    Object.assign(simulation.invariants, {
      onConvoy(event: StorageEvent): void {
        if (!/\/(secrets|renders)\//.test(event.key)) scenario.#stored.push(event.value);
        onConvoy(event);
      },
    });
    for (const client of [simulation.client, simulation.targetClient]) {
      const metadata = { name: "db", namespace: "default" };
      await client.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { p: VALUE } });
    }
    return scenario;
  }

  get quoted(): string {
    return quote(this.input.forms ?? FORMS);
  }

  async push(manifests: Record<string, string>, others: Record<string, string> = {}): Promise<void> {
    const { isChart, expression } = this.input;
    const all = { uses: configMap("uses", { url: "URL" }).replace("URL", expression), ...this.input.manifests };
    await this.simulation.push({
      ...files({ ...all, ...manifests }, isChart ? "shop/templates" : "shop"),
      ...(isChart ? { "shop/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}" } : {}),
      ...others,
    });
  }

  async deploy(manifests: Record<string, string>, spec: object = {}): Promise<void> {
    await this.push(manifests);
    await this.simulation.applyRelease({ ...SPEC, render: this.input.render, ...spec });
  }

  /** Advances the clock until the condition matches. Engines run in real time. */
  async until(type: string, pattern: RegExp): Promise<void> {
    let text = "";
    const end = this.simulation.clock.now() + 30 * MINUTE;
    await eventually(async () => {
      if (this.simulation.clock.now() < end) await this.simulation.runFor(2_000);
      text = await readCondition(this.simulation, type);
      return pattern.test(text) || this.simulation.clock.now() >= end;
    }, { timeout: 60_000, on: `${type} to match ${pattern}` });
    assert.match(text, pattern);
  }

  /** Makes an admission webhook deny the matching requests with a message that quotes every form. */
  deny(method: string, path: RegExp): void {
    const { cluster } = this.simulation;
    const handle = cluster.handle.bind(cluster);
    const message = `admission webhook "policy.example.com" denied the request: spec.url is invalid: ${this.quoted}`;
    cluster.handle = (request) =>
      request.method === method && path.test(request.path)
        ? Promise.resolve({
          status: 400,
          headers: { "content-type": "application/json" },
          body: JSON.stringify(failure(400, "BadRequest", message).status),
        })
        : handle(request);
  }

  async reportFailure(message: string): Promise<void> {
    const conditions = [{ type: "Ready", status: "False", reason: "ConnectionFailed", message }];
    await this.simulation.targetClient.patch(WIDGETS, { namespace: "apps", name: "main" }, {
      type: "merge",
      body: { status: { conditions } },
    }, { subresource: "status" });
  }

  async assertNoLeak(): Promise<void> {
    await this.simulation.runFor(5_000);
    const text = [...this.#stored, ...this.simulation.logs.lines].join("\n").toLowerCase();
    assert.match(text, /"kind":"event"/);
    for (const form of [...FORMS.map((form) => form.slice(-40).slice(0, 16)), "zebra", "quartz", "xq7zeb", "horse"]) {
      const at = text.indexOf(JSON.stringify(form).slice(1, -1).toLowerCase());
      assert.equal(at, -1, `${form} is readable in: ${text.slice(Math.max(0, at - 200), at + 100)}`);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.simulation[Symbol.asyncDispose]();
  }
}

const DENIED = String.raw`admission webhook "policy.example.com" denied the request: spec.url is invalid`;
const denied = (subject: string): RegExp => new RegExp(`${subject}.*${DENIED}`);

for (const [name, input] of Object.entries(INPUTS)) {
  Deno.test(`status messages and rejections show no value from ${name}`, async () => {
    await using scenario = await Scenario.start(input);
    const manifests = { crd: CRD, widget: widget(input.expression) };
    await scenario.deploy(manifests);
    await scenario.until("Applied", /^True/);
    await scenario.reportFailure(`cannot connect to ${scenario.quoted}`);
    await scenario.until("Healthy", /Widget.* apps\/main \(Ready=False: ConnectionFailed: cannot connect to /);
    scenario.deny("PATCH", /configmaps\/new/);
    await scenario.push({ ...manifests, new: configMap("new", {}) });
    await scenario.until("Applied", denied("ConfigMap apps/new"));
    await scenario.assertNoLeak();
  });
}

const PATHS: Record<string, (scenario: Scenario) => Promise<void>> = {
  async "a rejected prune"(scenario) {
    await scenario.deploy({ old: configMap("old", {}) });
    await scenario.until("RolloutSucceeded", /^True/);
    scenario.deny("DELETE", /configmaps\/old/);
    await scenario.push({});
    await scenario.until("Applied", denied("ConfigMap apps/old"));
  },
  async "a rejected deletion of the Release's objects"(scenario) {
    await scenario.deploy({});
    await scenario.until("RolloutSucceeded", /^True/);
    scenario.deny("DELETE", /configmaps\/uses/);
    await scenario.simulation.deleteRelease();
    await scenario.until("Applied", denied("ConfigMap apps/uses"));
  },
  async "a rejected hook"(scenario) {
    scenario.deny("PATCH", /jobs\/migrate/);
    await scenario.deploy({ hook: hook("convoy.kumodo.io/hook: PreApply") });
    await scenario.until("Applied", denied("migrate"));
  },
  async "a rejected deletion of a hook"(scenario) {
    scenario.deny("DELETE", /jobs\/migrate/);
    const policy = "convoy.kumodo.io/hook-delete-policy: HookSucceeded";
    await scenario.deploy({ hook: hook(`convoy.kumodo.io/hook: PreApply, ${policy}`) });
    await scenario.until("RolloutSucceeded", /^True/);
  },
  async "a failed hook"(scenario) {
    const jobs: Resource = { group: "batch", version: "v1", kind: "Job", plural: "jobs", namespaced: true };
    const suspended = hook("convoy.kumodo.io/hook: PreApply").replace("spec: {", "spec: {suspend: true, ");
    await scenario.deploy({ hook: suspended });
    await scenario.until("Applied", /migrate/);
    const conditions = ["FailureTarget", "Failed"].map((type) => ({
      type,
      status: "True",
      reason: "PodFailurePolicy",
      message: scenario.quoted,
    }));
    await scenario.simulation.targetClient.patch(jobs, { namespace: "default", name: "migrate" }, {
      type: "merge",
      body: { status: { conditions, startTime: "2026-01-01T00:00:00Z" } },
    }, { subresource: "status" });
    await scenario.until("RolloutSucceeded", /^False.*migrate.*PodFailurePolicy/);
  },
  async "a Namespace whose content cannot be deleted"(scenario) {
    const { targetClient } = scenario.simulation;
    const held = "{apiVersion: v1, kind: Namespace, metadata: {name: old, finalizers: [example.com/hold]}}";
    await scenario.deploy({ held });
    await scenario.until("RolloutSucceeded", /^True/);
    const message = `Failed to delete all resource types: ${scenario.quoted}`;
    const conditions = [{ type: "NamespaceDeletionContentFailure", status: "True", message }];
    await targetClient.patch(NAMESPACES, { name: "old" }, { type: "merge", body: { status: { conditions } } }, {
      subresource: "status",
    });
    await scenario.push({});
    await scenario.until("Applied", /held by finalizer example.com\/hold, Failed to delete all resource types/);
  },
  async "a workload that fails after a restart"(scenario) {
    const { simulation } = scenario;
    await scenario.deploy({ web: deployment("web") });
    await scenario.until("RolloutSucceeded", /^True/);
    const failed = {
      type: "Progressing",
      status: "False",
      reason: "ProgressDeadlineExceeded",
      message: scenario.quoted,
    };
    const handle = simulation.cluster.handle.bind(simulation.cluster);
    simulation.cluster.handle = async (request) => {
      const response = await handle(request);
      if (request.method !== "GET" || !request.path.endsWith("/deployments/web")) return response;
      const live = JSON.parse(response.body as string);
      const status = { observedGeneration: live.metadata.generation, conditions: [failed] };
      return { ...response, body: JSON.stringify({ ...live, status }) };
    };
    await requestAction(simulation, "Restart");
    await scenario.until("LifecycleSucceeded", /degraded after its restart: ProgressDeadlineExceeded/);
  },
  async "a warning of the target"(scenario) {
    const { cluster, client } = scenario.simulation;
    const handle = cluster.handle.bind(cluster);
    const warning = `299 - ${JSON.stringify(`deprecated value ${quote(COMMON_FORMS)}`)}`;
    cluster.handle = async (request) => {
      const response = await handle(request);
      return request.method === "PATCH" ? { ...response, headers: { ...response.headers, warning } } : response;
    };
    await scenario.deploy({});
    await scenario.until("RolloutSucceeded", /^True/);
    const events = await client.raw({ method: "GET", path: "/api/v1/namespaces/default/events" });
    assert.match(JSON.stringify(events), /ConfigMap apps\/uses: deprecated value \[redacted\]/);
  },
  async "errors of Kustomize and Jsonnet about an encrypted file"(scenario) {
    const { simulation } = scenario;
    const fixture = (name: string): string =>
      Deno.readTextFileSync(new URL(`../../../shared/render/sops/testdata/${name}`, import.meta.url));
    const stringData = { "a.agekey": fixture("ours.agekey") };
    await simulation.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "sops", namespace: "default" },
      stringData,
    });
    const decryption = { secretRef: { name: "sops" } };
    await simulation.applyRelease({ ...SPEC, render: { decryption } });
    const replacement =
      "{source: {kind: Secret, fieldPath: stringData.password, options: {delimiter: ' ', index: 7}}, " +
      "targets: [{select: {kind: Secret}, fieldPaths: [type]}]}";
    await simulation.push({
      "shop/secret.yaml": fixture("secret.yaml"),
      "shop/kustomization.yaml": `{resources: [secret.yaml], replacements: [${replacement}]}`,
    });
    await scenario.until("Applied", /RenderFailed.*options.index 7 is out of bounds for value \[redacted\]$/);
    await simulation.push({
      "shop/secret.yaml": fixture("secret.yaml"),
      "shop/main.jsonnet": "error 'gearbox ' + std.asciiUpper(std.strReplace(importstr 'secret.yaml', ' ', '_'))",
    });
    await simulation.applyRelease({ ...SPEC, render: { decryption, jsonnet: {} } });
    await scenario.until("Applied", /RenderFailed.*gearbox \[redacted\]/);
  },
  async "a rejected dry run"(scenario) {
    await scenario.deploy({});
    await scenario.until("InSync", /^True/);
    scenario.deny("PATCH", /configmaps\/uses/);
    const key = { namespace: "apps", name: "uses" };
    const live = await scenario.simulation.targetClient.get<Unstructured>(CONFIG_MAPS, key);
    await scenario.simulation.targetClient.update(CONFIG_MAPS, { ...live, data: { url: "other" } } as Unstructured);
    await scenario.until("InSync", denied("ConfigMap apps/uses"));
  },
  async "a drifted field whose name is the value"(scenario) {
    await scenario.deploy({ crd: CRD, widget: widget("x").replace("url:", 'flavour: a, "${p}":') });
    await scenario.until("InSync", /^True/);
    await scenario.simulation.targetClient.patch(WIDGETS, { namespace: "apps", name: "main" }, {
      type: "merge",
      body: { spec: { flavour: "b", [VALUE]: "y" } },
    });
    await scenario.until("InSync", /^False/);
    const key = { namespace: "default", name: "shop" };
    const { inventory = [] } = await scenario.simulation.client.get<ReleaseInventory>(RELEASE_INVENTORIES, key);
    assert.deepEqual(inventory.flatMap(({ drift }) => drift?.fields ?? []), ["/spec/flavour", "/spec/[redacted]"]);
  },
  async "a health rule that quotes the status"(scenario) {
    const message = "'gearbox: ' + object.status.conditions[0].message";
    const healthRules = [{ group: "example.com", kind: "Widget", degraded: "has(object.status)", message }];
    await scenario.deploy({ crd: CRD, widget: widget("${p}") }, { healthRules });
    await scenario.until("Applied", /^True/);
    await scenario.reportFailure(scenario.quoted);
    await scenario.until("Healthy", /gearbox: .*\(rule: spec.healthRules\[0\]\)/);
  },
  async "a pinned Render, after the Secret has left the spec and both processes have restarted"(scenario) {
    const { simulation } = scenario;
    await scenario.deploy({ crd: CRD, widget: widget("${p}") });
    await scenario.until("Applied", /^True/);
    const { renderRef } = (await getRelease(simulation)).status!;
    await simulation.request("PUT", "pin", { renderRef, reason: "hold" });
    await simulation.applyRelease(SPEC);
    simulation.kill("manager");
    simulation.kill("observer");
    await scenario.reportFailure(`cannot connect to ${scenario.quoted}`);
    await scenario.until("Healthy", /ConnectionFailed: cannot connect to /);
    await simulation.targetClient.delete(CONFIG_MAPS, { namespace: "apps", name: "uses" });
    scenario.deny("PATCH", /configmaps\/uses/);
    await simulation.request("POST", "sync");
    await scenario.until("Applied", denied("ConfigMap apps/uses"));
  },
  async "a status that still quotes the value of the previous Render"(scenario) {
    await scenario.deploy({ crd: CRD, widget: widget("${p}") });
    await scenario.until("Applied", /^True/);
    await scenario.reportFailure(`cannot connect to ${scenario.quoted}`);
    await scenario.push({ crd: CRD, widget: widget("none"), uses: configMap("uses", {}) });
    await scenario.simulation.applyRelease(SPEC);
    await scenario.simulation.runFor(MINUTE);
    await scenario.until("Healthy", /ConnectionFailed: cannot connect to /);
  },
};

for (const [name, run] of Object.entries(PATHS)) {
  Deno.test(`no value is shown for ${name}`, async () => {
    await using scenario = await Scenario.start(VARIABLES);
    await run(scenario);
    await scenario.assertNoLeak();
  });
}

const annotated = (annotation: string): string =>
  `{apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: apps, annotations: {${annotation}}}}`;

const OWN_MESSAGES: Record<string, (scenario: Scenario) => Promise<void>> = {
  async "an invalid wave"(scenario) {
    await scenario.deploy({ c: annotated('convoy.kumodo.io/wave: "${p}"') });
    await scenario.until("Applied", /wave of ConfigMap apps\/c must be an integer, not "?\[redacted\]"?$/);
  },
  async "an invalid hook setting"(scenario) {
    await scenario.deploy({ hook: hook('convoy.kumodo.io/hook: PreApply, convoy.kumodo.io/hook-timeout: "${p}"') });
    await scenario.until("Applied", /RenderFailed.*hook-timeout/);
  },
  async "an unsupported sync option"(scenario) {
    await scenario.deploy({ c: annotated('argocd.argoproj.io/sync-options: "Replace=true,${p}"') });
    await scenario.until("RolloutSucceeded", /^True/);
    const events = await scenario.simulation.client.raw({ method: "GET", path: "/api/v1/namespaces/default/events" });
    assert.match(JSON.stringify(events), /Replace=true is not supported.*\[redacted\] is not supported/);
  },
  async "the annotations that prevent a prune"(scenario) {
    await scenario.deploy({
      c: annotated('convoy.kumodo.io/prune: "${p}"'),
      d: annotated('argocd.argoproj.io/sync-options: "Prune=false,${p}"').replace("name: c", "name: d"),
    });
    await scenario.until("RolloutSucceeded", /^True/);
    await scenario.push({});
    await scenario.simulation.runFor(MINUTE);
    const events = await scenario.simulation.client.raw({ method: "GET", path: "/api/v1/namespaces/default/events" });
    assert.match(JSON.stringify(events), /Did not delete ConfigMap apps\/d: annotated \S+ Prune=false"/);
  },
  async "the fields that a mutation drops"(scenario) {
    const target = { group: "example.com", kind: "Widget" };
    await scenario.deploy({ crd: CRD, widget: widget("x").replace('url: "x"', 'rules: [{name: a, "${p}": b}]') });
    await scenario.until("Applied", /^True/);
    const mutations = [{ name: "m", target, mergePatch: { spec: { rules: [{ name: "a" }] } } }];
    await scenario.simulation.request("PUT", "mutations", { mutations });
    await scenario.simulation.runFor(MINUTE);
    assert.equal(
      (await getRelease(scenario.simulation)).status!.mutations![0]!.message,
      "mergePatch replaces whole lists, so Widget main loses [redacted] of spec.rules[0]. " +
        "To keep them, use strategicMergePatch or jsonPatch",
    );
  },
};

for (const [name, run] of Object.entries(OWN_MESSAGES)) {
  Deno.test(`Convoy's own message shows no value for ${name}`, async () => {
    await using scenario = await Scenario.start(VARIABLES);
    await run(scenario);
    await scenario.assertNoLeak();
  });
}

Deno.test("errors of a chart keep their place and their own words, and show no value", async () => {
  await using scenario = await Scenario.start(VALUES);
  const password = '(regexFind "X[^@]+" .Values.p)';
  const labeled = (label: string): string => configMap("c", {}).replace("name: c", `labels: {l: ${label}}, name: c`);
  const templates: [string, RegExp][] = [
    ['{{ fail (printf "bad %s" (toJson .Values)) }}', /templates\/t0.yaml:1:3\): bad /],
    [`{{ fail (cat "gearbox" (upper ${password}) (b32enc .Values.p) (trunc 6 ${password})) }}`, /t1.yaml.*gearbox/],
    [`{{ required (printf "mail.relay is required for %s" (urlquery .Values.p)) .Values.x }}`, /mail.relay is req/],
    [`{{ fail (wrapWith 6 "\\n" ${password}) }}`, /execution error at \(shop\/templates\/t3.yaml/],
    [`{{ mustRegexMatch (printf "(%s" (lower ${password})) "" }}`, /t4.yaml.*error calling mustRegexMatch/],
    [`{{ tpl (printf "{{ %s }}" (lower ${password})) . }}`, /t5.yaml.*function .* not defined/],
    [`a: &{{ upper ${password} }} [*{{ upper ${password} }}]`, /t6.yaml/],
    [`{apiVersion: "a/b/{{ b64enc .Values.p }}", kind: A, metadata: {name: a}}`, /t7.yaml.*is not group\/version/],
    [labeled("{{ b64enc .Values.p }}"), /ConfigMap apps\/c.*metadata.labels: Invalid value/],
  ];
  for (const [i, [template, expected]] of templates.entries()) {
    await scenario.deploy({ [`t${i}`]: template });
    await scenario.until("Applied", expected);
  }
  await scenario.assertNoLeak();
});

Deno.test("a Release without Secret inputs shows the target's text in full", async () => {
  await using scenario = await Scenario.start(NO_SECRETS);
  await scenario.deploy({ crd: CRD, widget: widget("x") });
  await scenario.until("Applied", /^True/);
  await scenario.reportFailure('cannot connect to "gearbox.example.com:5432"');
  await scenario.until("Healthy", /cannot connect to "gearbox.example.com:5432"/);
  await scenario.push({ c: annotated("convoy.kumodo.io/wave: gearbox") });
  await scenario.until("Applied", /must be an integer, not "gearbox"/);
});
