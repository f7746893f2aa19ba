/** Tests the consequences that a plan predicts for a Release. */
import assert from "node:assert/strict";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  assertPlan,
  CHART,
  childRelease,
  deploy,
  job,
  mergeAndRollOut,
  readText,
  startWithFiles,
} from "../../harness/fixtures/plan_apps.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, hasCondition, NS, type System, targetResource } from "../../harness/system.ts";

const HOOK = "convoy.kumodo.io/hook";
const APP = {
  "web/web.yaml": deployment("web"),
  "web/old.yaml": configMap("old", { a: "1" }),
  "web/migrate.yaml": job("migrate", { [HOOK]: "PreApply" }),
};
const UPGRADE = { "web/web.yaml": deployment("web", { image: "img:2" }) };
const UPGRADED = ["Hook Job/migrate", "Image Deployment/web", "Restart Deployment/web"];

async function listConfigMaps(system: System): Promise<string[]> {
  const { items } = await (await system.cluster().client()).list<Unstructured>(CONFIG_MAPS, { namespace: "apps" });
  return items.map(({ metadata }) => metadata.name).filter((name) => name !== "kube-root-ca.crt");
}

Deno.test("a plan changes nothing, and the merge has its Render and its deletions", async () => {
  const kept = configMap("kept", {}).replace("apps}", "apps, annotations: {convoy.kumodo.io/prune: Disabled}}");
  await using system = await startWithFiles({ ...APP, "web/kept.yaml": kept });
  await deploy(system, "web");
  assertPlan(await planChange(system, { "web/web.yaml": `# A comment\n${deployment("web")}` }), "Unchanged", []);
  const plan = await planChange(system, { ...UPGRADE, "web/old.yaml": configMap("new", {}), "web/kept.yaml": null });
  assertPlan(plan, "Changed", [...UPGRADED, "Delete ConfigMap/old", "Keep ConfigMap/kept"]);
  assert.deepEqual(await listConfigMaps(system), ["kept", "old"]);
  assert.equal((await mergeAndRollOut(system, "web")).status!.renderRef, plan.releases[0]!.renderRef);
  assert.deepEqual(await listConfigMaps(system), ["kept", "new"]);
});

Deno.test("Pods restart only if a running workload gets another template and replaces its Pods", async () => {
  const workloads = (image: string) => ({
    "web/idle.yaml": deployment("idle", { image, replicas: 0 }),
    "web/ignored.yaml": deployment("ignored", { image }),
    "web/manual.yaml": deployment("manual", { image }).replace("Deployment", "StatefulSet") +
      "  serviceName: manual\n  updateStrategy: {type: OnDelete}\n",
    "web/paused.yaml": `${deployment("paused", { image })}  paused: ${image === "img:2"}\n`,
  });
  await using system = await startWithFiles({ ...workloads("img:1"), "web/web.yaml": deployment("web") });
  await deploy(system, "web", {
    drift: { ignore: [{ name: "ignored", paths: ["/spec/template/spec/containers/0/image"] }] },
  });
  const plan = await planChange(system, { ...workloads("img:2"), "web/web.yaml": deployment("web", { replicas: 3 }) });
  assertPlan(
    plan,
    "Changed",
    ["Deployment/idle", "Deployment/ignored", "StatefulSet/manual", "Deployment/paused"].map((name) => `Image ${name}`),
  );
  assert.match(readText(plan), /its Pods keep running/);
  assert.match(readText(plan), /spec.drift.ignore will not be applied/);
});

Deno.test("a chart that prints its revision gets the planned Render and only its upgrade hooks", async () => {
  await using system = await startWithFiles({
    "web/Chart.yaml": CHART,
    "web/values.yaml": "color: red",
    "web/templates/config.yaml": configMap("config", {
      color: "{{ .Values.color }}",
      revision: "{{ .Release.Revision }}",
    }),
    "web/templates/setup.yaml": job("setup", { "helm.sh/hook": "pre-install" }),
    "web/templates/migrate.yaml": job("migrate", { "helm.sh/hook": "pre-upgrade" }),
  });
  await deploy(system, "web");
  assertPlan(await planChange(system, { "web/values.yaml": "{color: red, unused: 1}" }), "Unchanged", []);
  const plan = await planChange(system, { "web/values.yaml": "color: blue" });
  assertPlan(plan, "Changed", ["Hook Job/migrate"]);
  assert.equal((await mergeAndRollOut(system, "web")).status!.renderRef, plan.releases[0]!.renderRef);
});

Deno.test("a held Release lists its holds, and the consequences of the commits that it has not deployed", async () => {
  await using system = await startWithFiles(APP);
  const { renderRef } = (await deploy(system, "web")).status!;
  await system.addRelease("web", { spec: { syncPolicy: "Manual", maxPrune: 0 } });
  await system.repository.commit({ "web/old.yaml": null });
  await system.until("web", ({ status }) => status?.next !== undefined, "the waiting Render");
  const plan = await planChange(system, UPGRADE);
  assertPlan(plan, "Changed", [...UPGRADED, "Delete ConfigMap/old"]);
  assert.deepEqual(plan.diffs[0]!.objects.map(({ name }) => name), ["web"]);
  assert.match(plan.releases[0]!.holds!.join(), /Manual.*maxPrune/);
  // Returning to the deployed Render starts no rollout.
  assertPlan(await planChange(system, APP), "Changed", []);

  await system.addRelease("web", { spec: { suspend: true, pin: { renderRef } } });
  assert.match((await planChange(system, UPGRADE)).releases[0]!.holds!.join(), /paused.*pinned/);
  await system.addRelease("web", { spec: { observeOnly: true } });
  const observed = await planChange(system, UPGRADE);
  assertPlan(observed, "Changed", UPGRADED);
  assert.match(readText(observed), /only observes/);
});

Deno.test("a mutation or a suspension that overrides the change prevents the restart", async () => {
  await using system = await startWithFiles({ "web/web.yaml": deployment("web") });
  const patch = { spec: { template: { spec: { containers: [{ name: "c", image: "img:fix" }] } } } };
  await deploy(system, "web", {
    mutations: [{
      name: "fix",
      target: { group: "apps", kind: "Deployment", name: "web" },
      strategicMergePatch: patch,
    }],
  });
  const mutated = await planChange(system, UPGRADE);
  assertPlan(mutated, "Changed", ["Image Deployment/web"]);
  assert.match(readText(mutated), /because of mutation fix/);
  assert.equal((await runConvoy(system.ready.kubeconfig!, "suspend", "web")).code, 0);
  await system.addRelease("web");
  await system.until("web", (release) => hasCondition(release, "LifecycleSucceeded", "True"), "the suspension");
  assertPlan(await planChange(system, UPGRADE), "Changed", ["Image Deployment/web"]);
});

Deno.test("a change that breaks the render fails, and the change that fixes it gets a complete plan", async () => {
  await using system = await startWithFiles(APP);
  await deploy(system, "web");
  assertPlan(await planChange(system, { "web": null, "README": "" }), "Failing", ["Reject"]);
  assertPlan(await planChange(system, { "web/old.yaml": "a: [" }), "Failing", ["Reject"]);
  await system.repository.commit({ "web/old.yaml": "a: [" });
  await system.until("web", (release) => hasCondition(release, "Applied", "False"), "the failure");
  assertPlan(await planChange(system, UPGRADE), "Incomplete", []);
  const fix = await planChange(system, { ...UPGRADE, "web/old.yaml": null });
  assertPlan(fix, "Changed", [...UPGRADED, "Delete ConfigMap/old"]);
  assert.equal((await mergeAndRollOut(system, "web")).status!.renderRef, fix.releases[0]!.renderRef);
});

Deno.test("an object can move between Releases, but two of them cannot have it", async () => {
  await using system = await startWithFiles({ ...APP, "web/migrate.yaml": "", "db/db.yaml": configMap("db", {}) });
  await deploy(system, "web");
  await deploy(system, "db");
  const copy = { "db/old.yaml": APP["web/old.yaml"] };
  assertPlan(await planChange(system, copy), "Failing", ["Reject ConfigMap/old"]);
  const twice = { "db/new.yaml": configMap("new", {}), "web/new.yaml": configMap("new", {}) };
  assertPlan(await planChange(system, twice), "Failing", ["Reject ConfigMap/new", "Reject ConfigMap/new"]);
  assertPlan(await planChange(system, { ...copy, "web/old.yaml": null }), "Changed", ["Keep ConfigMap/old"]);
});

Deno.test("an outage or a namespace that the change creates is not a rejection", async () => {
  await using system = await startWithFiles({ "web/old.yaml": configMap("old", {}) });
  await deploy(system, "web");
  const elsewhere = { "web/new.yaml": configMap("new", {}, "fresh") };
  assertPlan(await planChange(system, elsewhere), "Failing", ["Reject ConfigMap/new"]);
  const created = await planChange(system, { ...elsewhere, "web/namespace.yaml": namespace("fresh") });
  assertPlan(created, "Incomplete", []);
  assert.match(readText(created), /before the change has created namespace fresh/);

  const edit = { "web/old.yaml": configMap("old", { a: "2" }) };
  system.cluster().faults.set({ refuse: [{ code: 403 }] });
  assertPlan(await planChange(system, edit), "Failing", ["Reject ConfigMap/old"]);
  system.cluster().faults.set({ refuse: [{ code: 500 }] });
  const outage = await planChange(system, edit);
  assertPlan(outage, "Incomplete", []);
  assert.equal(outage.plan.status!.conditions![0]!.reason, "TransientFailure");
  assert.match(readText(outage), /\+ +a: "2"/);
});

Deno.test("a child that is deleted or retired runs its delete hooks, and a renamed one does not", async () => {
  const spec = { render: { targetNamespace: "own" }, createNamespace: { deletionPolicy: "Delete" } };
  await using system = await startWithFiles({
    "web/web.yaml": deployment("web"),
    "web/backup.yaml": job("backup", { [HOOK]: "PreDelete" }),
    "db/db.yaml": configMap("db", {}, "own"),
    "hub/web.yaml": childRelease("web"),
    "hub/db.yaml": childRelease("db", spec),
  });
  await system.apply(targetResource("rbac.authorization.k8s.io", "v1", "rolebindings", "RoleBinding"), {
    apiVersion: "rbac.authorization.k8s.io/v1",
    kind: "RoleBinding",
    metadata: { name: "gitops", namespace: NS },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
    subjects: [{ kind: "ServiceAccount", name: "convoy-gitops", namespace: NS }],
  });
  await deploy(system, "hub", { hub: { serviceAccountName: "convoy-gitops", scope: "Fleet" } });
  await system.untilRolledOut("web");
  const uninstall = ["Delete Deployment/web", "Hook Job/backup"];
  assertPlan(await planChange(system, { "hub/web.yaml": null }), "Changed", ["Delete Release/web", ...uninstall]);
  const retired = await planChange(system, { "hub/web.yaml": childRelease("web", { desiredState: "Retired" }) });
  assertPlan(retired, "Changed", uninstall);
  assert.match(readText(retired), /spec.hub.maxDelete/);
  const renamed = childRelease("shop", { source: { git: { repository: "apps", path: "web" } } });
  assertPlan(await planChange(system, { "hub/web.yaml": renamed }), "Changed", [
    "Delete Release/web",
    "Keep Deployment/web",
  ]);
  assertPlan(await planChange(system, { "hub/db.yaml": null }), "Changed", [
    "Delete Release/db",
    "Delete ConfigMap/db",
    "Delete Namespace/own",
  ]);
  const settings = await planChange(system, { "hub/web.yaml": childRelease("web", { timeout: "9m" }) });
  assertPlan(settings, "Changed", []);
  assert.match(readText(settings), /Changed settings: spec.timeout$/m);
});

Deno.test("a plan shows the warnings that its change causes, and not the earlier ones", async () => {
  await using system = await startWithFiles(APP);
  const patch = "{kind: Any, metadata: {name: any, labels: {a: b}}}";
  await deploy(system, "web", {
    render: { kustomize: { patches: ["old", "typo"].map((name) => ({ target: { name }, patch })) } },
  });
  assert.deepEqual(readText(await planChange(system, { "web/old.yaml": null })).match(/patches\[\d\]/g), [
    "patches[0]",
  ]);
});
