/** A change in Git that has no effect on the cluster is named. */
import assert from "node:assert/strict";
import {
  CONFIG_MAPS,
  GIT_REPOSITORIES,
  type Release,
  RELEASES,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, startFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const namespace = "default";
const CHART = "apiVersion: v2\nname: web\nversion: 1.0.0";

async function readWarnings(fleet: SimulatedFleet): Promise<string> {
  const { status } = await fleet.convoy.client.get<Release>(RELEASES, { namespace, name: "web" });
  return status!.warnings?.join("\n") ?? "";
}

async function deploy(fleet: SimulatedFleet, files: Record<string, string>): Promise<string> {
  await fleet.commit(files);
  await fleet.run(20);
  return await readWarnings(fleet);
}

const values = (token: string, mode: string, other: number) => ({
  "web/values.yaml": JSON.stringify({ token, mode, other }),
});

const CREATED_ONCE = {
  "web/Chart.yaml": CHART,
  ...values("first-token", "a", 1),
  "web/templates/other.yaml": versioned("other", "{{ .Values.other }}"),
  "web/templates/token.yaml": `{{ if not (lookup "v1" "Secret" "default" "api-token") }}
{apiVersion: v1, kind: Secret, metadata: {name: api-token}, stringData: {token: "{{ .Values.token }}", salt: "{{ randAlpha 9 }}"} }
{{ end }}`,
  "web/templates/random.yaml": `{{ if not (lookup "v1" "Secret" "default" "random") }}
{apiVersion: v1, kind: Secret, metadata: {name: random, labels: {v: "{{ .Values.other }}"} }, data: {key: "{{ randAlpha 12 | b64enc }}"} }
---
${versioned("random", "{{ randAlpha 12 }}")}
{{ end }}`,
  "web/templates/mode.yaml": `{{ if not (lookup "v1" "ConfigMap" "default" "mode") }}
${versioned("mode", "{{ .Values.mode }}")}
{{ end }}`,
};

Deno.test("a new value for an object that is rendered only while it is missing is named, until it is applied", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await startFleet(stack, ["c1", "c2"], { repeatsRenders: true });
  await fleet.commit(CREATED_ONCE);
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  const { client } = fleet.platform.clusters.c1!;
  const key = { namespace, name: "api-token" };
  const readToken = async () => atob((await client.get<Secret>(SECRETS, key)).data!.token!);
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.expect({ other: "1 -" }, 5);
  assert.equal(await deploy(fleet, values("first-token", "a", 2)), "");
  const body = { data: { key: btoa("rotated") } };
  await client.patch(SECRETS, { namespace, name: "random" }, { type: "merge", body });
  for (const other of [3, 4]) assert.equal(await deploy(fleet, values("first-token", "a", other)), "");

  assert.match(await deploy(fleet, values("second-token", "a", 4)), /^Secret "api-token" was not updated.*convoy sync/);
  for (const other of [4, 5]) {
    const warnings = await deploy(fleet, values("third-token", "b", other));
    assert.deepEqual(warnings.match(/^\w+ "\S+"/gm)?.sort(), ['ConfigMap "mode"', 'Secret "api-token"']);
  }
  const status = await fleet.output("status web");
  assert.match(status, /api-token/);
  assert.doesNotMatch(status, /(first|second|third)-token/);
  assert.deepEqual([await readToken(), await fleet.read("mode")], ["first-token", "a -"]);

  await client.delete(SECRETS, key);
  await fleet.cli("sync", "web", "--wait");
  assert.equal(await readToken(), "third-token");
  assert.match(await readWarnings(fleet), /^ConfigMap "mode"[^\n]*$/);
  await client.delete(CONFIG_MAPS, { namespace, name: "mode" });
  await fleet.cli("sync", "web", "--wait");
  assert.deepEqual([await fleet.read("mode"), await readWarnings(fleet)], ["b -", ""]);
});

const statefulSet = (storage: string, { annotations = {}, serviceName = "db" } = {}) => ({
  "web/db.yaml": JSON.stringify({
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "db", annotations },
    spec: {
      serviceName,
      selector: { matchLabels: { app: "db" } },
      template: { metadata: { labels: { app: "db" } }, spec: { containers: [{ name: "db", image: "db:1" }] } },
      volumeClaimTemplates: [{
        metadata: { name: "data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage } } },
      }],
    },
  }),
});

testFleet(
  "a larger claim template says that the existing claims stay as they are",
  statefulSet("1Gi"),
  async (fleet) => {
    const applied = () => fleet.describe(RELEASES, "web", "Applied");
    await fleet.applyRelease("web", "c1", inGit("web"));
    await fleet.cli("wait", "web");
    assert.equal(await deploy(fleet, statefulSet("1024Mi", { serviceName: "other" })), "");
    assert.match(await applied(), /failed: spec cannot be updated in place/);
    await deploy(fleet, statefulSet("9Gi"));
    assert.match(await applied(), /spec\.volumeClaimTemplates cannot be updated in place: .*Enabled.* manually/);
    const annotations = { "convoy.kumodo.io/recreate": "Enabled" };
    await deploy(fleet, statefulSet("9Gi", { annotations }));
    await fleet.cli("wait", "web");
    assert.match(await readWarnings(fleet), /^StatefulSet "db" .*volumeClaimTemplates.* manually$/);
    assert.equal(await deploy(fleet, { "web/more.yaml": versioned("more", "1") }), "");
  },
);

const configMap = (metadata: string) =>
  `{apiVersion: v1, kind: ConfigMap, metadata: {${metadata}}, data: {version: "1"}}`;

testFleet("a kustomization's chart whose objects miss its namespace causes a warning, and stays where it is", {
  "web/kustomization.yaml": "namespace: shop\nresources: [shop.yaml]\nhelmCharts: [{name: web}]",
  "web/shop.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
  "web/charts/web/Chart.yaml": CHART,
  "web/charts/web/templates/role.yaml":
    "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: web}}",
  "web/charts/web/templates/a.yaml": configMap("name: a, namespace: {{ .Release.Namespace }} "),
}, async (fleet) => {
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.cli("wait", "web");
  assert.equal(await readWarnings(fleet), "");
  assert.match(
    await deploy(fleet, { "web/charts/web/templates/b.yaml": configMap("name: b") }),
    /chart web: .*ConfigMap "b".* "default" instead of "shop".*render\.targetNamespace: shop/,
  );
  assert.equal(await fleet.read("b"), "1 -");
  await fleet.applyRelease("web", "c1", { ...inGit("web"), render: { targetNamespace: "shop" } });
  await fleet.expect({ b: "- -" }, 5);
  assert.equal(await readWarnings(fleet), "");
});
