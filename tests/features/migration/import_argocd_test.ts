/** Imports Argo CD's objects from a folder and from a cluster, and deploys the result. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { GIT_REPOSITORIES, RELEASE_SETS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { application, argoObject, argoSecret, documents, runImport } from "../../support/import/argocd.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const NAMESPACES = targetResource("", "v1", "namespaces", "Namespace", false);
const WRITE = { fieldManager: "test", force: true };

const DEPLOYMENT = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}
`;

Deno.test("the Releases for an app of apps deploy what Argo CD would", async () => {
  await using system = await startVirtualSystem();
  const { url, folder } = system.repository;
  const app = (name: string, source: object = {}) =>
    application(name, { repoURL: url, ...source }, {
      syncPolicy: { automated: {}, syncOptions: ["CreateNamespace=true"] },
    });
  await system.repository.git("remote", "add", "origin", url);
  await system.repository.commit({
    "root.yaml": documents(app("root")),
    "root/settings.yaml": configMap("root", { a: "1" }, "shop"),
    "root/apps.yaml": documents(
      app("plain"),
      app("jsonnet", { directory: { jsonnet: { extVars: [{ name: "app", value: "$ARGOCD_APP_NAME" }] } } }),
      app("my.chart", { helm: { valueFiles: ["/values.yaml"], parameters: [{ name: "unset", value: "null" }] } }),
      app("overlay", {
        kustomize: {
          namePrefix: "eu-",
          commonLabels: { team: "shop" },
          images: ["web:2"],
          replicas: [{ name: "web", count: "2" }],
        },
      }),
    ),
    "plain/a.yaml": configMap("plain", { a: "1" }, "shop"),
    "plain/notes.yaml": "owner: shop",
    "plain/old/a.yaml": configMap("nested", { a: "1" }, "shop"),
    "jsonnet/main.jsonnet": "{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: std.extVar('app')}}",
    "values.yaml": "a: root",
    "my.chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}",
    "my.chart/values.yaml": "{a: default, b: default, unset: default}",
    "my.chart/.argocd-source.yaml": "helm: {values: 'b: override'}",
    "my.chart/templates/a.yaml":
      "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: {{ .Release.Name }} }\ndata: {{ toJson .Values }}",
    "overlay/kustomization.yaml": "{resources: [web.yaml], images: [{name: web, newName: mirror/web, newTag: '1'}]}",
    "overlay/web.yaml": DEPLOYMENT,
  });
  const { objects, releases, code, err } = await runImport("-f", folder, "--cluster", "c1", "-n", "default");
  assert.equal(code, 0, err);
  for (const object of objects) await system.apply(object.kind === "Release" ? RELEASES : GIT_REPOSITORIES, object);
  for (const name of Object.keys(releases)) await system.untilRolledOut(name);

  const client = await system.cluster().client();
  try {
    const { items } = await client.list<Unstructured>(CONFIG_MAPS, { namespace: "shop" });
    const names = items.map(({ metadata }) => metadata.name).filter((name) => name !== "kube-root-ca.crt");
    assert.deepEqual(names, ["jsonnet", "my.chart", "plain", "root"]);
    assert.deepEqual(items.find(({ metadata }) => metadata.name === "my.chart")!.data, { a: "root", b: "override" });
    const { spec } = await client.get<Unstructured>(DEPLOYMENTS, { namespace: "shop", name: "eu-web" });
    assert.partialDeepStrictEqual(spec, {
      replicas: 2,
      selector: { matchLabels: { app: "web", team: "shop" } },
      template: { spec: { containers: [{ image: "web:2" }] } },
    });
  } finally {
    client.close();
  }
});

Deno.test("a live cluster is imported without its Secret values", async () => {
  await using system = await startVirtualSystem();
  const client = await system.cluster().client();
  const kubeconfig = join(system.dir, "argocd.kubeconfig");
  await Deno.writeTextFile(kubeconfig, system.cluster().kubeconfig());
  const resourceOf = (kind: string) => targetResource("argoproj.io", "v1alpha1", `${kind.toLowerCase()}s`, kind);
  const apply = (resource: typeof CRDS, object: object) => client.apply(resource, object as Unstructured, WRITE);
  try {
    await apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "argocd" } });
    for (const { group, plural, kind } of ["Application", "ApplicationSet"].map(resourceOf)) {
      const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
      const versions = [{ name: "v1alpha1", served: true, storage: true, schema }];
      await apply(CRDS, {
        apiVersion: "apiextensions.k8s.io/v1",
        kind: CRDS.kind,
        metadata: { name: `${plural}.${group}` },
        spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
      });
      await eventually(() => client.list(resourceOf(kind)).then(() => true, () => false), { on: `the kind ${kind}` });
    }
    const login = { url: "https://git.example.com", password: "s3cr3t-value" };
    await apply(SECRETS, argoSecret("git", "repo-creds", login));
    const resources = [{ group: "argoproj.io", kind: "Application", namespace: "argocd", name: "web" }];
    const pullRequests = argoObject("ApplicationSet", "previews", { generators: [{ pullRequest: {} }], template: {} });
    const { apiVersion, kind, metadata: { name, uid } } = await apply(resourceOf("ApplicationSet"), pullRequests);
    for (
      const object of [
        { ...application("root"), status: { resources } },
        application("web", {}, {}, { labels: { "app.kubernetes.io/instance": "root" } }),
        application("preview", {}, {}, { ownerReferences: [{ apiVersion, kind, name, uid }] }),
      ]
    ) await apply(resourceOf("Application"), object);

    const { objects, releases, out, err } = await runImport("--kubeconfig", kubeconfig, "--observe", "-n", "default");
    assert.deepEqual(Object.keys(releases), ["preview", "web"], err);
    assert.deepEqual(objects[0]!.spec.secretRef, { name: "argocd-git" });
    assert.equal(releases.web!.observeOnly, true);
    for (const text of [login.password, btoa(login.password)]) assert.ok(!(out + err).includes(text));
    assert.match(err, /ApplicationSet argocd\/previews: (not converted|out of scope)/);
    for (const object of objects.filter(({ kind }) => kind === "Release")) await system.apply(RELEASES, object);
  } finally {
    client.close();
  }
});

Deno.test("generated paths are read by Argo CD's rules at each commit, and a chart keeps its password", async () => {
  await using system = await startVirtualSystem();
  const { url, folder } = system.repository;
  const chart = "{apiVersion: v2, name: chart, version: 1.0.0}";
  await system.repository.git("remote", "add", "origin", url);
  await system.repository.commit({
    "set.yaml": documents(argoObject("ApplicationSet", "apps", {
      generators: [{ git: { repoURL: url, revision: "HEAD", directories: [{ path: "apps/*" }] } }],
      template: {
        metadata: { name: "{{path.basename}}" },
        spec: {
          project: "default",
          source: { repoURL: url, path: "{{path}}" },
          destination: { name: "in-cluster", namespace: "default" },
          syncPolicy: { automated: { prune: true } },
        },
      },
    })),
    "apps/both/Chart.yaml": chart,
    "apps/both/templates/a.yaml": configMap("both", { a: "chart" }, "default"),
    "apps/both/kustomization.yaml": "resources: [a.yaml]",
    "apps/both/a.yaml": configMap("both", { a: "kustomization" }, "default"),
    "apps/plain/a.yaml": configMap("plain", { a: "plain" }, "default"),
    "apps/plain/config.yaml": "team: shop",
    "apps/db/Chart.yaml": chart,
    "apps/db/values.yaml": "tag: v1",
    "apps/db/templates/a.yaml": `{{ if .Release.IsInstall }}
{apiVersion: v1, kind: ConfigMap, metadata: {name: db}, data: {a: "{{ .Values.tag }} {{ .Release.Revision }}"}}
{{ end }}
---
{{- $old := lookup "v1" "Secret" "default" "db" }}
{apiVersion: v1, kind: Secret, metadata: {name: db},
  data: {password: {{ dig "data" "password" (randAlphaNum 12 | b64enc) $old | quote }} }}`,
  });
  const client = await system.cluster().client();
  const metadata = { name: "db", namespace: "default" };
  const data = { password: btoa("from-argo-cd") };
  const secret = { apiVersion: "v1", kind: "Secret", metadata, data };
  await client.apply(SECRETS, secret, WRITE);
  const { objects, code, err } = await runImport("-f", folder, "--cluster", "c1", "-n", "default");
  assert.equal(code, 0, err);
  for (const one of objects) {
    if (one.kind === "ReleaseSet") await system.apply(RELEASE_SETS, one);
    else await system.apply(GIT_REPOSITORIES, { ...one, spec: { ...one.spec, interval: "1s" } });
  }
  const expect = (expected: string): Promise<boolean> =>
    eventually(async () => {
      const { items } = await client.list<Unstructured>(CONFIG_MAPS, { namespace: "default" });
      assert.equal(items.flatMap((one) => Object(one["data"]).a ?? []).join(), expected);
      assert.deepEqual((await client.get<Unstructured>(SECRETS, metadata))["data"], data);
      return true;
    });
  await expect("kustomization,v1 1,plain");
  await system.repository.commit({ "apps/db/.argocd-source-db.yaml": "helm: {parameters: [{name: tag, value: v2}]}" });
  await expect("kustomization,v2 1,plain");
  await client.close();
});
