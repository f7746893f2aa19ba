/** Imports applications that are disabled, that render nothing, or whose content depends on a set's values. */
import assert from "node:assert/strict";
import { application, argoObject, argoSecret, documents, importFiles, REPO_URL } from "../../support/import/argocd.ts";
import * as flux from "../../support/import/flux_repository.ts";

const MAP = documents(flux.configMap("a"));
const CHART = { "chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}" };
const list = (...names: string[]) => ({ list: { elements: names.map((name) => ({ name })) } });
const withMode = (mode: string) => ({ path: "chart", helm: { valuesObject: { mode } } });

function applicationSet(name: string, generator: object, source: object): object {
  const destination = { name: "clusters" in generator ? "{{name}}" : "in-cluster", namespace: "shop" };
  const spec = { project: "default", destination, source: { repoURL: REPO_URL, ...source } };
  const suffix = "git" in generator ? "{{path.basename}}" : "{{name}}";
  const template = { metadata: { name: `${name}-${suffix}` }, spec };
  return argoObject("ApplicationSet", name, { generators: [generator], template });
}

/** Returns the names of the Releases and sets, and marks the paused ones. */
function summarize({ objects }: Pick<flux.Result, "objects">): string[] {
  return objects.filter(({ kind }) => kind.startsWith("Release"))
    .map(({ metadata, spec }) => `${metadata.name}${spec.suspend ? " paused" : ""}`).sort();
}

function listEmpty({ err }: { err: string }): string[] {
  return [...err.matchAll(/ [\w-]+\/([\w-]+)(?: \S+)?: note: .*renders no objects.*allowEmpty/g)].map(([, name]) =>
    name!
  ).sort();
}

Deno.test("a chart that renders its own sets and Applications is built again with their values", async () => {
  const parents = documents(
    applicationSet("fixed", list("a", "b"), withMode("leaf")),
    applicationSet("listed", list("a", "b"), withMode("{{name}}")),
    applicationSet("clusters", { clusters: {} }, withMode("{{name}}")),
    application("one", withMode("one")),
    application("two", withMode("two")),
  );
  const result = await importFiles({
    ...CHART,
    "chart/templates/all.yaml": `{{ if .Values.mode }}\n${MAP}{{ else }}\n{{ \`${parents}\` }}{{ end }}`,
  });
  assert.deepEqual(summarize(result), ["clusters", "fixed", "listed", "one", "two"], result.err);
  assert.doesNotMatch(result.out, /patches/);
});

Deno.test("the Applications that a set's chart renders get the set's values, or are reported", async () => {
  const run = (...objects: object[]) =>
    importFiles({
      ...CHART,
      "chart/values.yaml": "mode: fallback",
      "chart/templates/app.yaml": documents(application("NAME")).replaceAll("NAME", "web-{{ .Values.mode }}"),
      "set.yaml": documents(...objects),
    });
  const listed = await run(applicationSet("set", list("a", "b"), withMode("{{name}}")));
  assert.deepEqual(summarize(listed), ["web-a", "web-b"], listed.err);
  const set = applicationSet("set", { clusters: {} }, withMode("{{name}}"));
  const known = await run(set, argoSecret("eu", "cluster", { name: "eu", server: "https://eu.example" }));
  assert.deepEqual(summarize(known), ["web-eu", "web-in-cluster"], known.err);
  const unknown = await run(set);
  assert.deepEqual([summarize(unknown), unknown.code], [[], 1]);
  assert.match(unknown.err, /ApplicationSet argocd\/set: not converted: .*cluster Secrets/);
});

const LAYOUTS = {
  "below the environment": ["prod/web", "prod/old", "resources: [web]"],
  "next to a listed one": ["apps/web", "apps/old", "resources: [../apps/web]"],
  "in an overlay": ["apps/web/prod", "apps/old/prod", "resources: [../apps/web/prod]"],
  "in a comment": ["web", "old", "resources:\r\n- ../web\r\n#  - '../old/' # retired\r\n"],
} as const;

for (const [title, [web, old, environment]] of Object.entries(LAYOUTS)) {
  Deno.test(`an application whose unlisted folder is ${title} is paused and reported`, async () => {
    const files = (create: (name: string) => object) => ({
      "prod/kustomization.yaml": environment,
      ...Object.fromEntries(
        Object.entries({ web, old, tools: "tools" }).flatMap(([name, folder]) => [
          [`${folder}/kustomization.yaml`, "resources: [app.yaml]"],
          [`${folder}/app.yaml`, documents(create(name))],
        ]),
      ),
    });
    const argo = await importFiles(files((name) => application(name, { path: "manifests" })));
    assert.deepEqual(summarize(argo), ["old paused", "tools", "web"]);
    const charts = await flux.importFiles({ ...files(flux.helmRelease), "sources.yaml": [flux.CHARTS] });
    assert.deepEqual(summarize(charts), ["old-chart paused", "tools-chart", "web-chart"]);
    for (const { err } of [argo, charts]) assert.match(err, /\/old: note: .*prod.* does not list/);
  });
}

Deno.test("an unlisted parent pauses its children and keeps their order, unless it deploys the environment", async () => {
  const child = (name: string, wave: string) =>
    application(name, {}, { syncPolicy: { automated: {} } }, { annotations: { "argocd.argoproj.io/sync-wave": wave } });
  const result = await importFiles({
    "prod/kustomization.yaml": "resources: [apps.yaml]",
    "prod/apps.yaml": documents(application("web"), applicationSet("teams", list("a"), { path: "prod/{{name}}" })),
    "prod/a/kustomization.yaml": "resources: [app.yaml]",
    "prod/a/app.yaml": documents(application("team")),
    "prod/root.yaml": documents(application("prod")),
    "prod/old.yaml": documents(application("old"), applicationSet("set", list("a", "b"), { path: "web" })),
    "old/apps.yaml": documents(child("db", "0"), child("api", "1")),
  });
  assert.deepEqual(summarize(result), ["api paused", "db paused", "set paused", "team", "web"]);
  assert.deepEqual(result.releases.api!.dependsOn, [{ name: "db", until: "Applied" }]);
});

Deno.test("paused Releases keep their dependencies on each other, and an active one waits for none of them", async () => {
  const after = (name: string) => ({ path: "maps", dependsOn: [{ name }] });
  const { releases } = await flux.importFiles({
    "clusters/prod/all.yaml": [
      flux.SYNC,
      flux.GIT,
      flux.CHARTS,
      flux.kustomization("parent", { suspend: true }),
      flux.kustomization("active", after("db")),
    ],
    "parent/all.yaml": [flux.kustomization("db", { path: "maps" }), flux.kustomization("web", after("db"))],
    "unreached/all.yaml": [flux.helmRelease("a"), flux.helmRelease("b", { dependsOn: [{ name: "a" }] })],
    "maps/a.yaml": MAP,
  });
  assert.deepEqual(releases["prod-web"].dependsOn, [{ name: "prod-db", until: "Applied" }]);
  assert.deepEqual(releases["prod-b-chart"].dependsOn, [{ name: "prod-a-chart" }]);
  assert.equal(releases["prod-active"].dependsOn, undefined);
});

const SOURCES = {
  ...CHART,
  "chart/templates/map.yaml": `{{ if ne .Values.mode "none" }}\n${MAP}{{ end }}`,
  "chart/values.yaml": "mode: all",
  "folder/README.md": "Nothing yet",
  "overlay/kustomization.yaml": "resources: []",
  "remote/kustomization.yaml": "resources: [https://files.example.com/install.yaml]",
  "full/map.yaml": MAP,
};
const FOLDERS = ["folder", "overlay", "remote", "full"];

Deno.test("import argocd says what to set for an application that renders nothing", async () => {
  const synced = (name: string, status: object) => ({
    ...application(name),
    status: { sync: { status: "Synced" }, ...status },
  });
  const result = await importFiles({
    ...SOURCES,
    "apps.yaml": documents(
      ...FOLDERS.map((name) => application(name)),
      application("chart", withMode("none")),
      application("allowed", { path: "folder" }, { syncPolicy: { automated: { allowEmpty: true } } }),
      applicationSet("values", list("all", "none"), withMode("{{name}}")),
      applicationSet("good", list("all", "some"), withMode("{{name}}")),
      applicationSet("paths", { git: { repoURL: REPO_URL, directories: [{ path: "f*" }] } }, { path: "{{path}}" }),
      synced("live", {}),
      synced("running", { resources: [{ kind: "ConfigMap", name: "a" }] }),
    ),
  });
  assert.deepEqual(listEmpty(result), ["chart", "folder", "live", "overlay", "paths", "values"], result.err);
});

Deno.test("import flux says what to set for an application that renders nothing", async () => {
  const chart = { spec: { chart: "./chart", sourceRef: { kind: "GitRepository", name: "git" } } };
  const result = await flux.importFiles({
    ...SOURCES,
    "clusters/prod/all.yaml": [
      flux.SYNC,
      flux.GIT,
      ...FOLDERS.map((name) => flux.kustomization(name)),
      flux.helmRelease("chart", { chart, values: { mode: "none" } }),
      flux.helmRelease("good", { chart }),
    ],
  });
  assert.deepEqual(listEmpty(result), ["chart", "folder", "overlay"], result.err);
  const live = flux.kustomization("live", {}, { status: { inventory: { entries: [] } } });
  assert.deepEqual(listEmpty(await flux.importFiles({ "all.yaml": [flux.GIT, live] })), ["live"]);
});
