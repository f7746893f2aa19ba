/**
 * When Convoy follows an Argo CD or Flux repository, the plan of a pull request passes only if Convoy could render
 * every application that the pull request affects.
 */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { formatPlanText, type PlanVerdict, readPlanVerdict } from "../../../shared/api/plan/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Files, type Followed, type FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { application, documents, REPO_URL } from "../../support/import/argocd.ts";
import { CHARTS, helmRelease, kustomization } from "../../support/import/flux_repository.ts";

const destination = { name: "in-cluster", namespace: "default" };
const child = (name: string, source: object = {}): string => documents(application(name, source, { destination }));
const plugin = { name: "kustomize-helm" };
const CHART = "{apiVersion: v2, name: app, version: 1.0.0}";

/** The Application `web` needs a plugin, and is an overlay of `base`. The Application `api` has plain manifests. */
const WITH_PLUGIN: Followed = {
  tool: "ArgoCD",
  url: REPO_URL,
  objects: [application("root", {}, { destination: { ...destination, namespace: "argocd" } })],
  files: {
    "root/web.yaml": child("web", { plugin }),
    "root/api.yaml": child("api"),
    "web/kustomization.yaml": "resources: [../base]",
    "base/kustomization.yaml": "resources: [a.yaml]",
    "base/a.yaml": configMap("web", { a: "1" }, "default"),
    "api/a.yaml": configMap("api", { a: "1" }, "default"),
  },
};
const EDITED_BASE = { "base/a.yaml": configMap("web", { a: "2" }, "default") };

async function check({ fleet }: FollowingRoot, files: Files, verdict: PlanVerdict): Promise<string> {
  const report = await fleet.plan(files);
  const text = formatPlanText(report);
  assert.equal(readPlanVerdict(report), verdict, `${Object.keys(files)}: ${text}`);
  return text;
}

async function exclude({ fleet, name }: FollowingRoot, ...excludeFromCheck: string[]): Promise<void> {
  const body = { spec: { hub: { excludeFromCheck } } };
  await fleet.convoy.client.patch(RELEASES, { namespace: "default", name }, { type: "merge", body });
  await fleet.run(10);
}

testFollowing(
  "a change passes if it avoids, repairs or removes an unconvertible application",
  WITH_PLUGIN,
  async (root) => {
    await check(root, { "README.md": "Text", "base/unused.yaml": "a: 1" }, "Passed");
    await check(root, { "api/a.yaml": configMap("api", { a: "2" }, "default") }, "Passed");
    const repair = await check(root, { "root/web.yaml": child("web") }, "PassedWithNotes");
    assert.match(repair, /it cannot be rendered without the change, so all its objects appear as added/);
    await check(root, { "root/web.yaml": undefined, "web/kustomization.yaml": undefined }, "Passed");
  },
);

testFollowing("a change of an unconvertible application passes only once it is excluded", WITH_PLUGIN, async (root) => {
  const text = await check(root, { "web/kustomization.yaml": "a: [" }, "Unavailable");
  assert.match(text, /^Incomplete: 1 broken application to repair or exclude/);
  assert.match(text, /--plugin kustomize-helm=Kustomize.*--exclude web\b.*spec\.hub\.excludeFromCheck/);
  assert.doesNotMatch(text, /Plan the change again/);
  await check(root, EDITED_BASE, "Unavailable");
  await check(root, { "root/web.yaml": child("web", { plugin: { name: "other" } }) }, "Unavailable");

  await exclude(root, "argocd/web", "api", "next");
  assert.match(await check(root, EDITED_BASE, "PassedWithNotes"), /web.*\n.*excluded from the check/);
  await check(root, { "root/next.yaml": child("next", { plugin }) }, "PassedWithNotes");
  // `excludeFromCheck` lists `api`, but Convoy can render `api`. The plan therefore still shows its diff, and still
  // fails if the change breaks it.
  assert.match(await check(root, { "api/a.yaml": configMap("api", { a: "2" }, "default") }, "Passed"), /^\+ +a:/m);
  await check(root, { "api/a.yaml": "a: [" }, "Failed");
  await check(root, { "root/api.yaml": child("api", { plugin }) }, "Failed");
});

testFollowing("a declared plugin has a diff, and a plan names an edit of its inputs", WITH_PLUGIN, async (root) => {
  await root.patchConvert({ plugins: { [plugin.name]: "Kustomize" } });
  assert.match(await check(root, EDITED_BASE, "Passed"), /^\+ +a:/m);
  await check(root, { "web/kustomization.yaml": "a: [" }, "Failed");
  const withEnv = (value: string) => ({
    "root/web.yaml": child("web", { plugin: { ...plugin, env: [{ name: "MODE", value }] } }),
  });
  await root.push(withEnv("a"));
  assert.match(await check(root, withEnv("b"), "Passed"), /New difference from Argo CD: spec.source.plugin.env/);
});

const withValues = (source: object): string =>
  documents(application("db", {}, { destination, sources: [source, { repoURL: REPO_URL, ref: "values" }] }));
const helm = { valueFiles: ["$values/values/db.yaml"] };

for (
  const [defect, source] of Object.entries({
    fetched: { repoURL: "https://charts.invalid", chart: "db", targetRevision: "1.0.0", helm },
    converted: { repoURL: REPO_URL, path: "db", helm, kustomize: { namePrefix: "a" } },
  })
) {
  testFollowing(`only its values file touches a chart that cannot be ${defect}`, WITH_PLUGIN, async (root) => {
    root.fleet.platform.sources.setFailing!(["db"]);
    await root.push({ "root/db.yaml": withValues(source), "values/db.yaml": "a: 1", "db/Chart.yaml": CHART });
    await check(root, { "values/other.yaml": "a: 2" }, "Passed");
    await check(root, { "values/db.yaml": "a: 2" }, "Unavailable");
  });
}

testFollowing("a change of its chart touches an unconvertible HelmRelease", FLUX_REPOSITORY, async (root) => {
  await root.push({ "pay/release.yaml": fluxChart("pay", "1", { timeout: "soon" }) });
  await check(root, { "cart/release.yaml": fluxChart("cart", "2") }, "Passed");
  await check(root, { "charts/app/values.yaml": "a: 1" }, "Unavailable");
});

const WIDGET = "{apiVersion: example.com/v1, kind: Widget, metadata: {name: a, namespace: default}}";
const OPERATOR = {
  "clusters/prod/operator.yaml": documents(kustomization("operator", { wait: true })),
  "operator/release.yaml": documents(CHARTS, helmRelease("operator")),
};
const widgets = (dependency: string): Files => ({
  "clusters/prod/widgets.yaml": documents(kustomization("widgets", { dependsOn: [{ name: dependency }] })),
  "widgets/a.yaml": WIDGET,
});

testFollowing("a kind is not rejected while the chart that may define it is unknown", FLUX_REPOSITORY, async (root) => {
  const { sources } = root.fleet.platform;
  sources.setFailing!(["operator"]);
  assert.doesNotMatch(await check(root, { ...OPERATOR, ...widgets("operator") }, "Failed"), /Rejected/);
  await root.push(OPERATOR);
  assert.match(
    await check(root, widgets("operator"), "Unavailable"),
    /Widget.*operator\.flux-system.*--exclude operator/,
  );
  await exclude(root, "operator");
  await check(root, widgets("operator"), "PassedWithNotes");
  assert.match(await check(root, widgets("cart"), "Failed"), /Rejected:[^]*Widget .* is not served/);
});

testFollowing("a plan sees a CRD that was installed since the last one", FLUX_REPOSITORY, async (root) => {
  await check(root, widgets("cart"), "Failed");
  const group = "apiextensions.k8s.io";
  const resource = { group, version: "v1", plural: "customresourcedefinitions", kind: "CustomResourceDefinition" };
  const schema = { openAPIV3Schema: { type: "object" } };
  await root.fleet.platform.clusters.c1!.client.create({ ...resource, namespaced: false }, {
    apiVersion: `${group}/v1`,
    kind: resource.kind,
    metadata: { name: "widgets.example.com" },
    spec: {
      group: "example.com",
      scope: "Namespaced",
      names: { plural: "widgets", kind: "Widget" },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  });
  await check(root, widgets("cart"), "Passed");
});

testFollowing("a plan names the ExternalSecret of another Release", FLUX_REPOSITORY, async (root) => {
  const metadata = { name: "web", labels: { app: "web" } };
  const containers = [{ name: "web", image: "web:1", envFrom: [{ secretRef: { name: "web-secret" } }] }];
  const spec = { selector: { matchLabels: metadata.labels }, template: { metadata, spec: { containers } } };
  const workload = { apiVersion: "apps/v1", kind: "Deployment", metadata, spec };
  const chart = { "charts/app/templates/web.yaml": JSON.stringify(workload), "pay/release.yaml": "" };
  const external = (namespace: string): Files => ({
    "cart/secret.yaml": JSON.stringify({
      apiVersion: "external-secrets.io/v1",
      kind: "ExternalSecret",
      metadata: { name: "login", namespace },
      spec: { target: { name: "web-secret" } },
    }),
  });
  const plan = async (files: Files) => formatPlanText(await root.fleet.plan({ ...chart, ...files }));
  assert.match(await plan(external("default")), /Secret web-secret, which .*ExternalSecret login/);
  assert.match(await plan(external("kube-system")), /Secret web-secret, which does not exist and is not in the change/);
});

testFollowing("a rejection of an observed object has the cluster's reason", FLUX_REPOSITORY, async (root) => {
  const labeled = (tag: string) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "settings", namespace: "default", labels: { tag } },
  });
  const resource = { group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true };
  await root.fleet.platform.clusters.c1!.client.apply(resource, labeled("v1"), { fieldManager: "other-tool" });
  await root.push({ "cart/settings.yaml": JSON.stringify(labeled("v1")) });
  const text = await check(root, { "cart/settings.yaml": JSON.stringify(labeled("v 2")) }, "Failed");
  assert.match(text, /ConfigMap default\/settings.*metadata\.labels: Invalid value: "v 2"/);
});

testFollowing("a new dependency cycle fails the check, but not a reversed order", FLUX_REPOSITORY, async (root) => {
  const cart = { "apps/cart.yaml": documents(kustomization("cart", { dependsOn: [{ name: "pay" }] })) };
  assert.match(await check(root, cart, "Failed"), /wait for each other: Kustomization flux-system\/cart -> .*\/pay ->/);
  await check(root, { ...cart, "apps/pay.yaml": documents(kustomization("pay")) }, "Passed");
});
