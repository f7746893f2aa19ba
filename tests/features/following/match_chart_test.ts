/**
 * Checks that Convoy reports no drift for objects that Helm deployed, even if they contain `.Release.Revision` or
 * generated values such as random passwords. Switching the application to Convoy changes none of them.
 */
import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { NAMESPACES, SECRETS, SWITCH_RECORD } from "../../../shared/api/mod.ts";
import { getField, getString } from "../../../shared/base/json_fields/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { ignoreNotFound, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { createEngines, parseHelmManifests } from "../../../shared/render/pipeline/mod.ts";
import { HELM_RELEASES, KUSTOMIZATIONS, minimalCrd } from "../../external/switch/flux_resources.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";
import { shareEngineWorker } from "../../support/base/reuse_engines.ts";
import { type DeployedByTool, testDeployed } from "../../support/following/deployed_by_tool.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const RELEASE = "cart.default.c1";
const CHART = "{apiVersion: v2, name: app, version: 1.0.0}";
const namespace = "default";

/** Simulates Flux's helm-controller. It runs no Helm hooks. */
class Helm {
  /** The annotations that `upgrade` adds to each object that it deploys. */
  annotations: Record<string, string> = {};
  #revision = 0;
  #objects: Unstructured[] = [];

  constructor(
    private readonly tool: DeployedByTool,
    private readonly template: string,
    private readonly storage: string,
  ) {}

  async upgrade(tag: string, edit = (manifest: string): string => manifest): Promise<void> {
    const { tool } = this;
    const revision = ++this.#revision;
    const files = Object.entries({ "Chart.yaml": CHART, "templates/all.yaml": this.template })
      .map(([path, text]) => ({ path, data: new TextEncoder().encode(text) }));
    using _worker = shareEngineWorker();
    const engines = createEngines();
    const values = [{ name: "values", text: JSON.stringify({ tag }) }];
    const { manifests } = await engines
      .helm({ files, releaseName: "cart", namespace, values, revision, isUpgrade: revision > 1 })
      .finally(() => engines.close());
    const all = parseHelmManifests(edit(manifests[0]!.text));
    const [objects, hooks] = [false, true].map((isHook) =>
      all.filter(({ metadata }) => Boolean(metadata.annotations?.["helm.sh/hook"]) === isHook)
    ) as [Unstructured[], Unstructured[]];
    const record = {
      version: revision,
      info: { status: "deployed", last_deployed: new Date(tool.fleet.platform.clock.now()).toISOString() },
      config: { tag },
      manifest: objects.map((object) => JSON.stringify(object)).join("\n---\n"),
      hooks: hooks.map((hook) => ({ manifest: JSON.stringify(hook), events: ["pre-delete"] })),
    };
    const labels = { owner: "helm", name: "cart", status: "deployed", version: `${revision}` };
    await tool.deploy("helm-controller", SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { namespace: this.storage, name: `sh.helm.release.v1.cart.v${revision}`, labels },
      data: { release: btoa(gzipSync(JSON.stringify(record)).toString("base64")) },
    });
    for (const object of objects) {
      await tool.deploy("helm-controller", findResource(object), {
        ...object,
        metadata: {
          ...object.metadata,
          namespace,
          annotations: { ...object.metadata.annotations, ...this.annotations },
        },
      });
    }
    for (const old of this.#objects) {
      if (objects.some(({ kind, metadata }) => kind === old.kind && metadata.name === old.metadata.name)) continue;
      await ignoreNotFound(tool.cluster.delete(findResource(old), { namespace, name: old.metadata.name }));
    }
    this.#objects = objects;
  }
}

function findResource({ kind }: Unstructured): Resource {
  return [SECRETS, CONFIG_MAPS, DEPLOYMENTS, JOBS].find((resource) => resource.kind === kind)!;
}

function testChart(
  name: string,
  template: string,
  run: (tool: DeployedByTool, helm: Helm) => Promise<void>,
  storageNamespace?: string,
): void {
  const files = {
    "clusters/prod/flux-system.yaml": FLUX_REPOSITORY.files["clusters/prod/flux-system.yaml"],
    "clusters/prod/cart.yaml": fluxChart("cart", "1", storageNamespace ? { storageNamespace } : {}),
    "charts/app/Chart.yaml": CHART,
    "charts/app/templates/all.yaml": template,
  };
  testDeployed(
    name,
    { ...FLUX_REPOSITORY, files },
    (tool) => run(tool, new Helm(tool, template, storageNamespace ?? namespace)),
  );
}

const push = (tool: DeployedByTool, tag: string): Promise<string> =>
  tool.root.push({ "clusters/prod/cart.yaml": fluxChart("cart", tag) });

const workload = (annotations: string): string => `
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart}
spec:
  selector: {matchLabels: {app: cart}}
  template:
    metadata: {labels: {app: cart}, annotations: {${annotations}}}
    spec: {containers: [{name: main, image: "cart:{{ .Values.tag }}"}]}`;

const GENERATING = `{{- $ca := genCAWithKey "cart" 30 (genPrivateKey "ed25519") }}
apiVersion: v1
kind: Secret
metadata: {name: cart}
data:
  password: {{ randAlphaNum 16 | b64enc }}
  ca.crt: {{ $ca.Cert | b64enc }}
  auth: {{ htpasswd "admin" .Values.tag | b64enc }}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cleanup, annotations: {helm.sh/hook: pre-delete}}
data: {token: {{ randAlphaNum 8 | quote }}}
---${workload("rollme: {{ randAlphaNum 8 | quote }}")}`;

testChart(
  "the values that Helm has generated are no difference, and a switch keeps them",
  GENERATING,
  async (tool, helm) => {
    const objects: [Resource, string][] = [[SECRETS, "cart"], [DEPLOYMENTS, "cart"]];
    const read = async (): Promise<string[]> => {
      const secret = await tool.get(SECRETS, "cart");
      return ["password", "auth"].map((key) => getString(secret, "data", key));
    };
    await helm.upgrade("1");
    await tool.expectMatch(RELEASE);
    await push(tool, "2");
    await tool.until(RELEASE, "InSync", /^Drifted: 2 of 2/);
    await helm.upgrade("2");
    await tool.expectTakeover(RELEASE, objects);
    assert.equal((await tool.root.get(RELEASE)).spec.render.helm!.keepGenerated, undefined);

    const [password, auth] = await read();
    await push(tool, "3");
    await tool.fleet.until(async () => JSON.stringify(await tool.get(DEPLOYMENTS, "cart")), /cart:3/);
    assert.deepEqual((await read()).map((value) => value === password || value === auth), [true, false]);

    await tool.root.recordSwitched();
    await helm.upgrade("3");
    await tool.fleet.run(10);
    await tool.expectTakeover(RELEASE, objects);
  },
);

const NUMBERED = `
apiVersion: batch/v1
kind: Job
metadata: {name: "migrate-{{ .Release.Revision }}"}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "cart:{{ .Values.tag }}"}]}}}
---${workload('version: "{{ .Chart.Version }}", install: "{{ .Release.IsInstall }}"')}`;

async function listJobs({ cluster }: DeployedByTool): Promise<string> {
  return (await cluster.list(JOBS, { namespace })).items.map(({ metadata }) => metadata.name).join();
}

testChart("a chart is compared and taken over with Helm's revision", NUMBERED, async (tool, helm) => {
  await helm.upgrade("1");
  await tool.expectMatch(RELEASE);
  await push(tool, "2");
  await tool.until(RELEASE, "InSync", /^Drifted/);
  await helm.upgrade("2");
  await tool.expectTakeover(RELEASE, [[JOBS, "migrate-2"], [DEPLOYMENTS, "cart"]]);
  assert.equal(await listJobs(tool), "migrate-2");
  for (const tag of ["3", "4"]) {
    await push(tool, tag);
    await tool.fleet.until(() => listJobs(tool), new RegExp(`^migrate-${tag}$`));
  }

  await tool.root.recordSwitched();
  await tool.expectMatch(RELEASE);
  await helm.upgrade("4");
  await tool.fleet.run(10);
  await tool.expectTakeover(RELEASE, [[JOBS, "migrate-3"], [DEPLOYMENTS, "cart"]]);
});

testChart("a takeover of the first revision changes nothing, wherever its record is", NUMBERED, async (tool, helm) => {
  await tool.deploy("user", NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "records" } });
  await helm.upgrade("1");
  await tool.expectTakeover(RELEASE, [[JOBS, "migrate-1"], [DEPLOYMENTS, "cart"]]);
  await tool.fleet.cli("sync", RELEASE);
  await tool.fleet.run(30);
  assert.equal(await listJobs(tool), "migrate-1");
  await push(tool, "2");
  await tool.fleet.until(() => listJobs(tool), /^migrate-2$/);
}, "records");

const LABELED = `
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, labels: {chart: "app-{{ .Chart.Version }}"}}
spec:
  template:
    metadata: {labels: {chart: "app-{{ .Chart.Version }}"}}
    spec:
      restartPolicy: Never
      containers: [{name: main, image: "cart:{{ ternary 2 1 (eq .Values.tag "3") }}", args: ["app-{{ .Chart.Version }}"]}]
---${workload("")}`;

testChart("a Job keeps Flux's version suffix in its Pod template", LABELED, async (tool, helm) => {
  const read = async (): Promise<unknown[]> => {
    const { metadata, spec } = await tool.get(JOBS, "migrate");
    return [metadata.uid, spec];
  };
  await helm.upgrade("1", (manifest) => manifest.replaceAll("1.0.0", "1.0.0_0123456789ab"));
  const before = await read();
  await tool.fleet.run(10);
  await tool.until(RELEASE, "InSync", /^InSync/);
  await push(tool, "3");
  await tool.until(RELEASE, "InSync", /^ManifestRejected/);
  await push(tool, "1");
  await tool.root.recordSwitched("HelmRelease default/cart");
  await tool.until(RELEASE, "Applied", /^Applied/);
  await push(tool, "2");
  await tool.fleet.until(async () => JSON.stringify(await tool.get(DEPLOYMENTS, "cart")), /cart:2/);
  await tool.until(RELEASE, "Applied", /^Applied/);
  await tool.until(RELEASE, "InSync", /^InSync/);
  assert.deepEqual(await read(), before);
});

testChart(
  "a takeover that changes an object uses the next revision, and warns before",
  NUMBERED,
  async (tool, helm) => {
    await helm.upgrade("1", (manifest) => manifest.replace("1.0.0", "1.0.0+0123456789ab"));
    await tool.fleet.run(10);
    await tool.until(RELEASE, "InSync", /^InSync/);
    for (const resource of [KUSTOMIZATIONS, HELM_RELEASES]) await tool.cluster.create(CRDS, minimalCrd(resource));
    await tool.fleet.run(5);
    const object = {
      apiVersion: "helm.toolkit.fluxcd.io/v2",
      kind: "HelmRelease",
      metadata: { namespace, name: "cart" },
    };
    await tool.deploy("kustomize-controller", HELM_RELEASES, { ...object, spec: {} });
    const plan = await tool.fleet.output(`switch ${RELEASE} --dry-run`);
    assert.match(plan, /Revision\s+2,\s+which\s+creates\s+or\s+changes\s.*migrate-2/s);
    await tool.cluster.delete(HELM_RELEASES, object.metadata);
    await tool.root.recordSwitched("HelmRelease default/cart");
    await tool.fleet.until(() => listJobs(tool), /migrate-2/);
  },
);

const LOOKED_UP = `
{{- define "data" }}{{ $old := lookup "v1" "Secret" .Release.Namespace "cart" }}
  password: {{ if $old }}{{ $old.data.password }}{{ else }}{{ randAlphaNum 16 | b64enc }}{{ end }}
  tag: {{ .Values.tag | b64enc }}
{{- end }}
apiVersion: v1
kind: Secret
metadata: {name: cart}
data: {{ include "data" . }}
---${workload('checksum/secret: {{ include "data" . | sha256sum | quote }}')}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cart}
data:
  first: |
    one
  last: |
    two
    tag {{ .Values.tag }}`;

testChart("an install's checksum and a final line break are kept as Helm wrote them", LOOKED_UP, async (tool, helm) => {
  const readChecksum = async (): Promise<string> =>
    getString(await tool.get(DEPLOYMENTS, "cart"), "spec", "template", "metadata", "annotations", "checksum/secret");
  await helm.upgrade("1", (manifest) => manifest.replace("last: |", "last: |-"));
  await tool.expectTakeover(RELEASE, [[SECRETS, "cart"], [DEPLOYMENTS, "cart"], [CONFIG_MAPS, "cart"]]);
  const checksum = await readChecksum();
  await tool.root.push({ "charts/app/README.md": "new" });
  await tool.fleet.cli("sync", RELEASE);
  await tool.fleet.run(30);
  assert.equal(await readChecksum(), checksum);
  await push(tool, "2");
  await tool.fleet.until(async () => JSON.stringify(await tool.get(DEPLOYMENTS, "cart")), /cart:2/);
  assert.notEqual(await readChecksum(), checksum);
  assert.deepEqual((await tool.get(CONFIG_MAPS, "cart")).data, { first: "one\n", last: "two\ntag 2" });

  for (const resource of [KUSTOMIZATIONS, HELM_RELEASES]) await tool.cluster.create(CRDS, minimalCrd(resource));
  await tool.fleet.run(5);
  const annotations = { [SWITCH_RECORD]: JSON.stringify({ releases: [`default/${RELEASE}`], restore: {} }) };
  await tool.deploy("convoy-switch", HELM_RELEASES, {
    apiVersion: "helm.toolkit.fluxcd.io/v2",
    kind: "HelmRelease",
    metadata: { namespace, name: "cart", annotations },
    spec: { suspend: true },
  });
  const plan = (await tool.fleet.output(`switch ${RELEASE} --back --dry-run`)).replaceAll(/\s+/g, " ");
  assert.match(plan, /generates again any random value that the chart does not look up\./);
  assert.match(plan, /can restart Pods that still have the install's checksum of Secret default\/cart\./);

  // Convoy tolerates a missing final line break only in the ConfigMap key `last`, which ends the manifest. If the key
  // `first` loses its line break, Convoy reports drift.
  await tool.root.recordSwitched();
  await helm.upgrade("2", (manifest) => manifest.replaceAll(": |", ": |-"));
  await tool.fleet.run(10);
  await tool.until(RELEASE, "InSync", /^Drifted: 1 of 3 .*ConfigMap/);
});

const FOLDED =
  "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: cart}\ndata:\n  rule: >-\n    any(\n      {{ .Values.tag }})";

testChart("a folded text has the blank lines that either version of Helm adds", FOLDED, async (tool, helm) => {
  await helm.upgrade("1", (manifest) => manifest.replace("any(", "any(\n\n"));
  await tool.expectMatch(RELEASE);
  await helm.upgrade("1", (manifest) => manifest.replace("any(", "any(\n"));
  await tool.expectTakeover(RELEASE, [[CONFIG_MAPS, "cart"]]);
  await push(tool, "2");
  await tool.fleet.until(async () => getString(await tool.get(CONFIG_MAPS, "cart"), "data", "rule"), /^any\(\n{3} +2/);
});

const RULES = (style: string): string =>
  "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: cart}\ndata:\n" +
  `  chart: ${style}\n    any(\n      up)\n  values: {{ .Values.tag | toJson }}`;

testChart(
  "a switched application keeps a folded text that runs without blank lines",
  RULES("|-"),
  async (tool, helm) => {
    const declare = (text: string): string => toYaml(parseYaml(fluxChart("cart", "TEXT")).value).replace("TEXT", text);
    const read = async (): Promise<unknown> => getField(await tool.get(CONFIG_MAPS, "cart"), "data");
    await push(tool, "sum(\n  up)");
    await helm.upgrade("sum(\n  up)");
    await tool.expectTakeover(RELEASE, [[CONFIG_MAPS, "cart"]]);
    const file = "clusters/prod/cart.yaml";
    await tool.root.push({
      [file]: declare(">-\n      sum(\n        up)"),
      "charts/app/templates/all.yaml": RULES(">-"),
    });
    await tool.fleet.run(30);
    assert.deepEqual(await read(), { chart: "any(\n  up)", values: "sum(\n  up)" });
    await tool.root.push({ [file]: declare(">-\n      max(\n        up)") });
    await tool.fleet.run(30);
    assert.deepEqual(await read(), { chart: "any(\n  up)", values: "max(\n\n  up)" });
  },
);
