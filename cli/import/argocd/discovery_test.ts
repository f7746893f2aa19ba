import assert from "node:assert/strict";
import { application, argoObject, documents, importFiles } from "../../../tests/support/import/argocd.ts";

const AUTOMATED = { syncPolicy: { automated: {} } };
const wave = (n: number) => ({ annotations: { "argocd.argoproj.io/sync-wave": String(n) } });
const overlay = (namespace: string) =>
  documents({
    resources: ["../base"],
    patches: [{
      target: { kind: "Application" },
      patch: JSON.stringify([{ op: "replace", path: "/spec/destination/namespace", value: namespace }]),
    }],
  });
const BASE = { "base/kustomization.yaml": "resources: [web.yaml]", "base/web.yaml": documents(application("web")) };

Deno.test("an app of apps that manages itself is replaced by its children, in their sync waves", async () => {
  const { releases, code } = await importFiles({
    "root/root.yaml": documents(application("root")),
    "root/apps.yaml": documents(
      application("web", {}, AUTOMATED, wave(1)),
      application("db", {}, AUTOMATED, wave(-1)),
      application("manual"),
    ),
  });
  assert.deepEqual([Object.keys(releases), code], [["db", "manual", "web"], 0]);
  assert.deepEqual([releases.db!.dependsOn, releases.web!.dependsOn], [undefined, [{ name: "db", until: "Applied" }]]);
});

Deno.test("children are converted with the patches of their overlay", async () => {
  const { releases, err } = await importFiles({
    ...BASE,
    "prod/kustomization.yaml": overlay("prod"),
    "prod/patches/unused.yaml": documents(argoObject("Application", "web", { project: "other" })),
  });
  assert.match(err, /unused.yaml:1: .* skipped as an unused patch/);
  assert.equal(releases.web!.render.targetNamespace, "prod");
  assert.match(err, /^1 object: 1 converted/m);
});

Deno.test("a second environment that defines the same Application is reported", async () => {
  const { releases, err, code } = await importFiles({
    ...BASE,
    "dev/kustomization.yaml": overlay("dev"),
    "prod/kustomization.yaml": overlay("prod"),
  });
  assert.deepEqual([Object.keys(releases), code], [["web"], 1]);
  assert.match(err, /prod: Application argocd\/web: not converted: .*dev defines it differently/);
});

Deno.test("a chart's children are rendered with the parent's values instead of the defaults", async () => {
  const { releases } = await importFiles({
    "root.yaml": documents(application("root", { helm: { parameters: [{ name: "name", value: "chosen" }] } })),
    "root/Chart.yaml": "{apiVersion: v2, name: root, version: 1.0.0}",
    "root/values.yaml": "name: fallback",
    "root/templates/app.yaml": documents(application("NAME")).replaceAll("NAME", "{{ .Values.name }}"),
  });
  assert.deepEqual(Object.keys(releases), ["chosen"]);
});

Deno.test("sources that cannot be read locally are pointed out", async () => {
  const { err } = await importFiles({
    "apps.yaml": documents(
      application("missing"),
      application("root", { repoURL: "https://git.example.com/other.git" }, {
        destination: { name: "in-cluster", namespace: "argocd" },
      }),
    ),
  });
  assert.match(err, /missing: note: the path missing is not in the local repository/);
  assert.match(err, /root: note: if its source holds Applications/);
});

Deno.test("a parent with a remote resource keeps its Release", async () => {
  const { releases } = await importFiles({
    ...BASE,
    "root.yaml": documents(application("root")),
    "root/kustomization.yaml": documents({
      resources: ["../base", "https://files.example.com/install.yaml"],
      patches: [{ patch: "{apiVersion: v1, kind: ConfigMap, metadata: {name: remote}}" }],
    }),
  });
  assert.deepEqual(Object.keys(releases), ["root", "web"]);
  assert.deepEqual(releases.root!.render.argocd!.exclude!.flatMap(({ names }) => names), ["web"]);
});
