/** What the conversion of an Application decides for a switch: its obstacles, and what a removal deletes. */
import assert from "node:assert/strict";
import type { ReleaseSpec } from "../../../shared/api/mod.ts";
import { DESTINATION_EXPRESSION, STOP_ANNOTATIONS } from "../../../shared/convert/argocd/stop_fields.ts";
import { configMap } from "../../harness/manifests.ts";
import { follow } from "../../support/following/conversion.ts";
import type { Files } from "../../support/following/root.ts";
import { application, argoObject, documents, REPO_URL } from "../../support/import/argocd.ts";
import { AUTOMATED, CASCADE, LOCAL } from "../../support/switch/argocd.ts";

const ALL = [{ group: "*", kind: "*" }];
const OPEN = { sourceRepos: ["*"], destinations: [{ server: "*", namespace: "*" }], clusterResourceWhitelist: ALL };
const ROOT = "Application argocd/root";

function app(name: string, spec: object = {}, metadata: object = {}, source: object = {}): object {
  const common = { destination: { server: LOCAL, namespace: "argocd" }, syncPolicy: { automated: AUTOMATED } };
  return application(name, { targetRevision: "main", ...source }, { ...common, ...spec }, {
    finalizers: [CASCADE],
    ...metadata,
  });
}

function set(spec: object = {}): object {
  const { metadata: _, spec: template } = Object(app("web"));
  const generators = [{ list: { elements: [{ name: "web" }] } }];
  return argoObject("ApplicationSet", "team", {
    generators,
    template: { metadata: { name: "web" }, spec: template },
    ...spec,
  });
}

const options = (text: string): object => ({ annotations: { "argocd.argoproj.io/sync-options": text } });
const project = (spec: object): object => argoObject("AppProject", "default", { ...OPEN, ...spec });

/** Converts a root with these objects. The Application `team` can apply `nested`. */
function start(objects: object[], nested: object[] = [], files: Files = {}): ReturnType<typeof follow> {
  const all = {
    "root/a.yaml": documents(...objects),
    "team/a.yaml": documents(...nested),
    "web/a.yaml": configMap("web", {}),
  };
  return follow({ tool: "ArgoCD", url: REPO_URL, objects: [app("root")], files: { ...all, ...files } });
}

Deno.test("only an Application that Convoy would deploy differently has a blocker", async () => {
  const deny = { syncWindows: [{ kind: "deny", schedule: "0 22 * * *", duration: "1h", applications: ["team"] }] };
  const chart = (name: string): object => ({
    repoURL: "https://argoproj.github.io/argo-helm",
    chart: name,
    path: "",
    targetRevision: "1.0.0",
  });
  const updater = (method: string): object => ({
    annotations: {
      "argocd-image-updater.argoproj.io/image-list": "web",
      "argocd-image-updater.argoproj.io/write-back-method": method,
    },
  });
  const remote = (path: string): Files => ({
    "web/kustomization.yaml":
      `resources: ["https://raw.githubusercontent.com/argoproj/argo-cd/v3.4.3/manifests/${path}"]`,
  });
  const cases: [string, object[], object[]?, Files?][] = [
    ["", [app("web")]],
    ["", [app("web"), project({})]],
    ["", [
      app("web"),
      project({
        sourceRepos: ["https://git.example.com/team/*"],
        destinations: [{ name: "in-cluster", namespace: "*" }],
      }),
    ]],
    ["Restricted.*sourceRepos", [app("web"), project({ sourceRepos: ["https://git.example.com/*"] })]],
    ["Restricted.*sourceRepos", [app("web"), project({ sourceRepos: ["*", `!${REPO_URL}`] })]],
    ["Restricted.*destinations.*Grant.*--ignore-restrictions", [
      app("web"),
      project({ destinations: [{ server: "*", namespace: "argocd" }] }),
    ]],
    ["Restricted.*clusterResourceWhitelist", [app("web"), project({ clusterResourceWhitelist: [] })]],
    ["Restricted.*AppProject shop", [app("web", { project: "shop" })]],
    ["", [app("web"), project(deny)]],
    ["Unsupported.*argocd/team has sync windows", [app("team"), project(deny)], [app("web")]],
    ["", [app("web", {}, {}, chart("argo-workflows"))]],
    ["InstallsTool", [app("web", {}, {}, chart("argo-cd"))]],
    ["InstallsTool", [
      app("web", {}, {}, { repoURL: "https://github.com/argoproj/argo-cd.git", path: "manifests/cluster-install" }),
    ]],
    ["InstallsTool", [app("web")], [], remote("install.yaml")],
    ["", [app("web")], [], remote("crds/application-crd.yaml")],
    ["InstallsTool", [app("web")], [], {
      "web/Chart.yaml":
        "apiVersion: v2\nname: web\nversion: 1.0.0\ndependencies:\n- name: argo-cd\n  version: 9.0.0\n  repository: https://charts.example.com",
    }],
    ["", [app("web", {}, updater("git"))]],
    ["Unsupported.*Image Updater", [app("web", {}, updater("argocd"))]],
    ["Unsupported.*DELETES", [app("web", { syncPolicy: { syncOptions: ["PrunePropagationPolicy=orphan"] } })]],
    ["", [set({ syncPolicy: { applicationsSync: "create-update" } })]],
    ["Unsupported.*create-only", [set({ syncPolicy: { applicationsSync: "create-only" } })]],
    ["Unsupported.*RollingSync", [set({ strategy: { type: "RollingSync" } })]],
  ];
  for (const [expected, ...input] of cases) {
    const { convertedFrom, deletionPolicy } = (await start(...input)()).specs["web"]!;
    const text = convertedFrom!.blockers?.map(({ reason, message }) => `${reason}: ${message}`).join() ?? "";
    assert.match(convertedFrom!.error ?? text, new RegExp(expected ? `^${expected}` : "^$"), JSON.stringify(input));
    if (expected === "InstallsTool") assert.equal(deletionPolicy, "Orphan");
  }
});

Deno.test("a removal deletes only what Argo CD deletes", async () => {
  const team = "Application argocd/team";
  const cases: [ReleaseSpec["deletionPolicy"], string[], object[], object[]?][] = [
    ["Delete", [], [app("team")], [app("web")]],
    ["Orphan", [], [app("team")], [app("web", {}, { finalizers: [] })]],
    ["Orphan", [], [app("team")], [app("web", {}, options("Prune=false"))]],
    ["Orphan", [], [app("team", { syncPolicy: { automated: {} } })], [app("web")]],
    ["Orphan", [], [app("team", { syncPolicy: {} })], [app("web")]],
    ["Delete", [team], [app("team")], [app("web", {}, options("Delete=false"))]],
    ["Delete", [team], [app("team", {}, { finalizers: [] })], [app("web")]],
    ["Delete", [team], [app("team", {}, options("ServerSideApply=true, Prune=confirm"))], [app("web")]],
    ["Delete", [], [set()]],
    ["Orphan", [], [set({ syncPolicy: { preserveResourcesOnDeletion: true } })]],
    ["Orphan", ["ApplicationSet argocd/team"], [set({ syncPolicy: { applicationsSync: "create-update" } })]],
  ];
  for (const [policy, kept, ...input] of cases) {
    const { convertedFrom, deletionPolicy } = (await start(...input)()).specs["web"]!;
    assert.deepEqual([deletionPolicy, convertedFrom!.keptWithout], [policy, [...kept, ROOT]], JSON.stringify(input));
  }
});

Deno.test("the children of a parent that renders nothing stay, unless it allows that", async () => {
  const convert = start([app("team")], [app("web")]);
  await convert();
  const { specs } = await convert({ "team/a.yaml": "# empty" });
  assert.deepEqual(Object.keys(specs).sort(), ["team", "web"]);
  assert.match(specs["team"]!.convertedFrom!.error!, /renders no objects.*allowEmpty/);
  assert.deepEqual(Object.keys((await convert({ "team/a.yaml": configMap("other", {}) })).specs), ["team"]);
});

Deno.test("the edits that make parents ignore a stop change no Release", async () => {
  const rule = {
    jsonPointers: ["/spec/syncPolicy/automated", "/metadata/finalizers"],
    jqPathExpressions: [DESTINATION_EXPRESSION],
  };
  const convert = start([app("team")], [set()], { "team/own.yaml": configMap("own", {}) });
  const before = await convert();
  const after = await convert({
    "root/a.yaml": documents(app("team", {
      ignoreDifferences: [{ group: "argoproj.io", kind: "Application", ...rule }],
      syncPolicy: { automated: AUTOMATED, syncOptions: ["RespectIgnoreDifferences=true"] },
    })),
    "team/a.yaml": documents(
      set({ preservedFields: { annotations: STOP_ANNOTATIONS }, ignoreApplicationDifferences: [rule] }),
    ),
  });
  assert.deepEqual(Object.keys(before.specs).sort(), ["team", "web"]);
  assert.deepEqual([after.specs, after.notes], [before.specs, before.notes]);
});
