/** End-to-end tests of how an apply preserves, adopts, recreates and rejects objects. */
import assert from "node:assert/strict";
import type { KubeClient, KubeObject, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  type System,
  targetResource,
} from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const SECRETS = targetResource("", "v1", "secrets", "Secret");
const EVENTS = targetResource("", "v1", "events", "Event");
const key = (name: string) => ({ namespace: "apps", name });

const job = (image: string, annotations = "") =>
  `apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: apps, annotations: {${annotations}}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "${image}"}]}}}
`;

async function events(system: System): Promise<string[]> {
  const { items } = await system.client.list<KubeObject & { reason: string; message: string }>(EVENTS);
  return items.map((e) => `${e.reason}: ${e.message}`);
}
const untilEvent = (system: System, event: string) =>
  eventually(async () => (await events(system)).includes(event), { on: `the event ${event}`, timeout: 20_000 });

async function start(files: Record<string, string>, spec: object = {}): Promise<System & { target: KubeClient }> {
  const system = await startVirtualSystem();
  const target = await system.cluster().client();
  await system.repository.commit({ "app/ns.yaml": namespace(), ...files });
  await system.addRepository();
  await system.addRelease("app", { spec });
  return Object.assign(system, { target });
}

Deno.test("changing a Job's image fails with a hint, and succeeds with the recreate annotation", async () => {
  await using system = await start({ "app/job.yaml": job("a") });
  await system.untilRolledOut("app");
  const before = await system.target.get(JOBS, key("once"));
  await system.repository.commit({ "app/job.yaml": job("b") });
  const failed = await system.until(
    "app",
    (r) => hasCondition(r, "Applied", "False", "ApplyFailed"),
    "the apply to fail",
  );
  assert.match(
    condition(failed, "Applied")!.message,
    /Job apps\/once failed: spec\.template cannot be updated in place: annotate its manifest convoy\.kumodo\.io\/recreate: Enabled/,
  );
  assert.equal((await system.target.get(JOBS, key("once"))).metadata.uid, before.metadata.uid);
  await system.repository.commit({ "app/job.yaml": job("b", "convoy.kumodo.io/recreate: Enabled") });
  await system.untilRolledOut("app");
  const after = await system.target.get<Unstructured>(JOBS, key("once"));
  assert.notEqual(after.metadata.uid, before.metadata.uid);
  assert.match(JSON.stringify(after.spec), /"image":"b"/);
  await untilEvent(system, "Recreated: Deleted and recreated 1 object: Job apps/once");
  system.target.close();
});

Deno.test("a Job that was deleted for recreation is recreated even if the next commit fails to render", async () => {
  const enabled = "convoy.kumodo.io/recreate: Enabled";
  await using system = await start({ "app/job.yaml": job("a", enabled) });
  await system.untilRolledOut("app");
  const finalizers = (list: string[] | null) =>
    system.target.patch(JOBS, key("once"), { type: "merge", body: { metadata: { finalizers: list } } });
  await finalizers(["demo.example/hold"]);
  await system.repository.commit({ "app/job.yaml": job("b", enabled) });
  const waiting = await system.until(
    "app",
    (r) => /held by/.test(condition(r, "Applied")?.message ?? ""),
    "the blocked recreation",
  );
  assert.match(condition(waiting, "Applied")!.message, /Job apps\/once waits .*held by finalizers demo\.example\/hold/);
  await system.repository.commit({ "app/broken.yaml": "kind: [" });
  await system.until("app", (r) => hasCondition(r, "Applied", "False", "RenderFailed"), "the render to fail");
  await finalizers(null);
  const live = await eventually(async () => JSON.stringify(await system.target.get(JOBS, key("once"))), {
    on: "the new Job",
    timeout: 60_000,
  });
  assert.match(live, /"image":"b"/);
  await system.repository.commit({ "app/broken.yaml": null });
  await system.untilRolledOut("app");
  system.target.close();
});

Deno.test("an autoscaler's replicas survive a new commit, without drift", async () => {
  const ignore = [{ kind: "Deployment", paths: ["/spec/replicas"] }];
  await using system = await start({ "app/web.yaml": deployment("web", { replicas: 2 }) }, {
    drift: { mode: "Correct", ignore },
  });
  await system.untilRolledOut("app");
  await system.target.patch(DEPLOYMENTS, key("web"), { type: "merge", body: { spec: { replicas: 5 } } }, {
    fieldManager: "kube-controller-manager",
    subresource: "scale",
  });
  const commit = await system.repository.commit({ "app/web.yaml": deployment("web", { replicas: 2, image: "img:2" }) });
  await system.until("app", (r) => r.status?.source?.revision.endsWith(commit) === true, "applied");
  await system.untilRolledOut("app");
  const live = JSON.stringify(await system.target.get(DEPLOYMENTS, key("web")));
  assert.match(live, /"replicas":5.*"image":"img:2"/);
  system.target.close();
});

Deno.test("adopting an object removes stale fields set by kubectl apply", async () => {
  await using system = await start({ "app/none.yaml": configMap("none", {}) });
  await system.untilRolledOut("app");
  const old = { apiVersion: "v1", kind: "ConfigMap", metadata: key("cfg"), data: { a: "1", old: "x" } };
  await system.target.create(CONFIG_MAPS, old, { fieldManager: "kubectl-client-side-apply" });
  const commit = await system.repository.commit({ "app/cfg.yaml": configMap("cfg", { a: "1" }) });
  await system.until("app", (r) => r.status?.source?.revision.endsWith(commit) === true, "applied");
  assert.deepEqual((await system.target.get<Unstructured>(CONFIG_MAPS, key("cfg"))).data, { a: "1" });
  await system.untilRolledOut("app");
  await untilEvent(system, "Adopted: Took over 1 object: ConfigMap apps/cfg");
  await untilEvent(
    system,
    "FieldsAdopted: Took over the fields of kubectl-client-side-apply on 1 object: ConfigMap apps/cfg",
  );
  system.target.close();
});

Deno.test("apply errors name the invalid field and omit Secret values", async () => {
  const secret = (line: string) => `apiVersion: v1\nkind: Secret\nmetadata: {name: s, namespace: apps}\n${line}\n`;
  await using system = await start({
    "app/web.yaml": deployment("web").replace("replicas:", "replcas:"),
    "app/good.yaml": configMap("good", { a: "1" }),
    "app/secret.yaml": secret("stringData: {pin: 73571}"),
  });
  const failed = await system.until(
    "app",
    (r) => hasCondition(r, "Applied", "False", "ApplyFailed"),
    "the apply to fail",
  );
  const { message } = condition(failed, "Applied")!;
  assert.match(message, /Deployment apps\/web failed: unknown field \.spec\.replcas/);
  assert.match(message, /Secret apps\/s failed: \.stringData\.pin must be a string: put it in quotes/);
  assert.doesNotMatch(JSON.stringify([failed, await events(system)]), /73571/);
  await system.target.get(CONFIG_MAPS, key("good"));
  await system.repository.commit({
    "app/web.yaml": deployment("web"),
    "app/secret.yaml": secret('stringData: {pin: "1"}'),
  });
  await system.untilRolledOut("app");
  assert.deepEqual((await system.target.get<Unstructured>(SECRETS, key("s"))).data, { pin: btoa("1") });
  system.target.close();
});

Deno.test("a CRD is applied in the first wave that needs it, and an unserved version is reported", async () => {
  const gate = (version: string) =>
    `apiVersion: demo.example/${version}\nkind: Gate\nmetadata: {name: g, namespace: apps}\n`;
  const definition = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gates.demo.example, annotations: {convoy.kumodo.io/wave: "5"}}
spec:
  group: demo.example
  scope: Namespaced
  names: {kind: Gate, plural: gates}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}
  - {name: v2, served: false, storage: false, schema: {openAPIV3Schema: {type: object}}}
`;
  await using system = await start({ "app/gate.yaml": gate("v1"), "app/kinds.yaml": definition });
  await system.untilRolledOut("app");
  await system.repository.commit({ "app/gate.yaml": gate("v2") });
  const failed = await system.until(
    "app",
    (r) => hasCondition(r, "Applied", "False", "ApplyFailed"),
    "the apply to fail",
  );
  assert.match(
    condition(failed, "Applied")!.message,
    /no kind Gate in demo\.example\/v2: .* gates\.demo\.example serves v1/,
  );
  system.target.close();
});

const FLUX_SSA = "kustomize.toolkit.fluxcd.io/ssa";
const FLUX_RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

function annotated(kind: string, name: string, annotations: object, content: object, apiVersion = "v1"): string {
  return JSON.stringify({ apiVersion, kind, metadata: { ...key(name), annotations }, ...content });
}

async function deploy(system: System, files: Record<string, string | null>): Promise<void> {
  const commit = await system.repository.commit(files);
  await system.until("app", (r) => r.status?.source?.revision.endsWith(commit) === true, "applied");
  await system.untilRolledOut("app");
}

Deno.test("protected objects survive drift correction and later commits, and excluded ones need not exist", async () => {
  const data = { a: "1" };
  const edited = { a: btoa("real") };
  await using system = await start({
    "app/key.yaml": annotated("Secret", "key", { [FLUX_SSA]: "IfNotPresent" }, { stringData: data }),
    "app/excluded.yaml": annotated("ConfigMap", "excluded", { [FLUX_SSA]: "Ignore" }, { data }),
    "app/unserved.yaml": annotated("Gadget", "g", { [FLUX_SSA]: "Ignore" }, {}, "demo.example/v1"),
    "app/free.yaml": annotated("ConfigMap", "free", { "helm.toolkit.fluxcd.io/driftDetection": "disabled" }, { data }),
    "app/paused.yaml": configMap("paused", data),
    "app/plain.yaml": annotated("ConfigMap", "plain", { "argocd.argoproj.io/sync-options": "Replace=true" }, { data }),
  }, { drift: { mode: "Correct" } });
  const getResource = (name: string) => name === "key" ? SECRETS : CONFIG_MAPS;
  const readData = async (name: string) => (await system.target.get<Unstructured>(getResource(name), key(name))).data;
  const edit = (name: string, body: object) =>
    system.target.patch(getResource(name), key(name), { type: "merge", body }, { fieldManager: "operator" });
  const waitForCorrection = (name: string) =>
    eventually(async () => JSON.stringify(await readData(name)) === JSON.stringify(data), {
      on: name,
      timeout: 20_000,
    });
  await system.untilRolledOut("app");
  await assert.rejects(readData("excluded"), /not found/);
  await untilEvent(
    system,
    "UnsupportedAnnotation: Ignored settings on 1 object: ConfigMap apps/plain: " +
      "argocd.argoproj.io/sync-options: Replace=true is not supported (the object is applied, not replaced)",
  );

  await edit("paused", { metadata: { labels: { [FLUX_RECONCILE]: "disabled" } } });
  for (const name of ["key", "free", "paused", "plain"]) await edit(name, { data: edited });
  await waitForCorrection("plain");
  await system.untilRolledOut("app");
  assert.deepEqual(await Promise.all(["key", "free", "paused"].map(readData)), [edited, edited, edited]);

  await deploy(system, { "app/plain.yaml": configMap("plain", { a: "2" }), "app/unserved.yaml": null });
  assert.deepEqual(await Promise.all(["key", "free", "paused"].map(readData)), [edited, data, edited]);
  await untilEvent(
    system,
    "ApplySkipped: A live annotation or label prevents updating 1 object: " +
      `ConfigMap apps/paused: ${FLUX_RECONCILE}: disabled`,
  );
  await edit("paused", { metadata: { labels: { [FLUX_RECONCILE]: null } } });
  await waitForCorrection("paused");
  system.target.close();
});

Deno.test("overriding an autoscaler is reported, and so is a suspension that cannot stop a paused workload", async () => {
  await using system = await start({ "app/web.yaml": deployment("web", { replicas: 2 }) });
  await system.untilRolledOut("app");
  const edit = (body: object, options: object) =>
    system.target.patch(DEPLOYMENTS, key("web"), { type: "merge", body }, options);
  await edit({ spec: { replicas: 5 } }, { fieldManager: "kube-controller-manager", subresource: "scale" });
  await system.repository.commit({ "app/web.yaml": deployment("web", { replicas: 3 }) });
  await untilEvent(
    system,
    "ReplicasOverridden: Overrode the autoscaler's replica count on 1 object: Deployment apps/web: " +
      "remove spec.replicas from the manifest, or add it to spec.drift.ignore",
  );
  await edit({ metadata: { annotations: { [FLUX_RECONCILE]: "disabled" } } }, { fieldManager: "kubectl-annotate" });
  await system.addRelease("app", { spec: { desiredState: "Suspended" } });
  const failed = await system.until("app", (r) => hasCondition(r, "Applied", "False", "ApplyFailed"), "not suspended");
  assert.match(condition(failed, "Applied")!.message, /apps\/web failed: it cannot be suspended .*reconcile: disabled/);
  system.target.close();
});
