import assert from "node:assert/strict";
import {
  application,
  argoObject,
  documents,
  importFiles,
  importObjects,
  readSummary,
  REPO_URL,
} from "../../../tests/support/import/argocd.ts";

const OTHER = "https://git.example.com/other.git";
const job = (annotations: object) =>
  documents({ apiVersion: "batch/v1", kind: "Job", metadata: { name: "j", annotations } });
const withStatus = (object: object, status: object) => ({ ...object, status });
const set = (name: string, generator: object, source: object) =>
  argoObject("ApplicationSet", name, {
    generators: [generator],
    template: {
      metadata: { name: `${name}-{{path.basename}}` },
      spec: { source, destination: { name: "in-cluster", namespace: "shop" } },
    },
  });

Deno.test("a long name does not block an Application that has no chart", async () => {
  const long = "a".repeat(55);
  const longest = `${"b".repeat(60)}.${"c".repeat(60)}`;
  const { releases, objects, err } = await importObjects(
    application(long, { repoURL: OTHER }),
    application(longest, { repoURL: `${OTHER}/${longest}` }, { project: longest, destination: { name: longest } }),
    application(`${long}-chart`, { chart: "web", repoURL: "https://charts.example.com" }),
    set(longest, { git: { repoURL: OTHER, directories: [{ path: "*" }] } }, { repoURL: OTHER, path: "{{path}}" }),
    ...[longest, "a.b", "a-b"].map((name) =>
      argoObject("AppProject", name, { sourceRepos: ["*"], destinations: [{ name: longest, namespace: name[0] }] })
    ),
  );
  assert.equal(releases[long]?.render.helm, undefined);
  assert.equal(Object.keys(releases).length, 2, err);
  assert.equal(new Set(objects.filter(({ kind }) => kind === "Grant").map(({ spec }) => `${spec.namespaces}`)).size, 3);
  assert.match(err, /-chart: not converted: spec.source.helm.releaseName: .*53/);
  assert.match(err, / 1 not converted/);
});

Deno.test("Applications with delete hooks are named as a risk to data", async () => {
  const result = await importFiles({
    "apps.yaml": documents(
      application("live", {}, {}, { finalizers: ["post-delete-finalizer.argocd.argoproj.io/cleanup"] }),
      ...["chart", "overlay", "plain"].map((name) => application(name)),
      application("remote", { chart: "web", repoURL: "https://charts.example.com" }),
      set("teams", { git: { repoURL: REPO_URL, directories: [{ path: "teams/*" }] } }, {
        repoURL: REPO_URL,
        path: "{{path}}",
      }),
    ),
    "chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}",
    "chart/templates/job.yaml": job({ "helm.sh/hook": "pre-upgrade,pre-delete" }),
    "overlay/kustomization.yaml": "resources: [../teams/a]",
    "teams/a/kustomization.yaml": "resources: [job.yaml]",
    "teams/a/job.yaml": job({ "argocd.argoproj.io/hook": "PostDelete" }),
    "plain/job.yaml": job({ "argocd.argoproj.io/hook": "PreSync", "helm.sh/hook-delete-policy": "hook-succeeded" }),
  });
  const named = [...result.err.matchAll(/argocd\/(\w+): note: .*has delete hooks.*convoy switch/g)].map((m) => m[1]);
  assert.deepEqual(named.sort(), ["chart", "live", "overlay", "teams"]);
  assert.match(readSummary(result, "Can delete data"), /4 .*has delete hooks/);
  assert.match(readSummary(result, "Can delete data"), /1 .*may have delete hooks/);
});

Deno.test("an Application's status replaces assumptions", async () => {
  const sha = `abc1234${"0".repeat(33)}`;
  const excluded = "Resource velero.io/Backup daily.1 is excluded in the settings";
  const { releases, objects, err } = await importObjects(
    withStatus(application("overlay"), { sourceType: "Kustomize" }),
    withStatus(application("plugin"), { sourceType: "Plugin" }),
    withStatus(application("short", { targetRevision: "abc1234" }), { sync: { revision: sha, status: "OutOfSync" } }),
    withStatus(application("two", {}, { sources: ["a", "b"].map((path) => ({ repoURL: REPO_URL, path })) }), {
      sourceTypes: ["Directory", "Helm"],
    }),
    withStatus(application("backup"), { conditions: [{ type: "ExcludedResourceWarning", message: excluded }] }),
  );
  assert.deepEqual(["overlay", "two", "two-2"].map((n) => releases[n]!.render.type), [
    "Kustomize",
    "Manifests",
    "Helm",
  ]);
  assert.match(err, /plugin: out of scope/);
  const repository = objects.find(({ metadata }) => metadata.name === releases.short!.source.git!.repository);
  assert.deepEqual(repository!.spec.ref, { commit: sha });
  assert.match(err, /short: note: .*OutOfSync/);
  assert.deepEqual(releases.backup!.render.argocd!.exclude, [{
    groups: ["velero.io"],
    kinds: ["Backup"],
    names: ["daily.1"],
  }]);
});

Deno.test("an ApplicationSet without output counts as converted only if it deploys nothing", async () => {
  const source = { repoURL: REPO_URL, path: "web" };
  const ownerReferences = [{ kind: "ApplicationSet", name: "stale" }];
  const { releases, err } = await importObjects(
    set("empty", { list: { elements: [] } }, source),
    withStatus(set("stale", { list: { elements: [] } }, source), { resources: [{ name: "left" }] }),
    application("left", {}, {}, { ownerReferences }),
  );
  assert.deepEqual(Object.keys(releases), ["left"]);
  assert.match(err, /stale: not converted/);
  assert.doesNotMatch(err, /empty: not converted/);
});

Deno.test("protections are carried over, and assumptions and update comments reach the summary", async () => {
  const annotations = { "argocd.argoproj.io/sync-options": "Prune=false" };
  const retry = { limit: 1, backoff: { duration: "5s" } };
  const chart = { chart: "web", repoURL: "https://charts.example.com", targetRevision: "1.0.0" };
  const result = await importFiles({
    "base/kustomization.yaml": "resources: [apps.yaml]",
    "base/apps.yaml": documents(
      application("web", chart, { project: "shop", syncPolicy: { retry } }, { annotations }),
      application("db", { repoURL: OTHER }, { syncPolicy: { syncOptions: ["PrunePropagationPolicy=orphan"] } }),
    ).replace("1.0.0", "1.0.0 # renovate: datasource=helm"),
  });
  assert.deepEqual(result.objects.find(({ metadata }) => metadata.name === "web")!.metadata.annotations, annotations);
  assert.match(result.err, /web: not carried over: spec.source.targetRevision: .*Renovate/);
  assert.match(readSummary(result, "Can delete data"), /PrunePropagationPolicy/);
  const section = readSummary(result, "Can change");
  for (const text of [/Renovate/, /AppProject .* is not in the input/]) assert.match(section, text);
  assert.doesNotMatch(section, /backoff/);
});
