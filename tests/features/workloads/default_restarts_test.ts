/** Tests which workloads restart by default when a ConfigMap or Secret changes. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { CHART, testBoth } from "../incidents/rollback_contents.ts";
import { file, installSet, KEY, planEffects, staging, trackRestarts, version } from "./pipeline.ts";

type Files = Record<string, string>;

const ENV = { envFrom: [{ configMapRef: { name: "settings" } }] };
const mount = (subPath?: string) => ({ volumeMounts: [{ name: "files", mountPath: "/etc/app", subPath }] });
const settings = (a: string, b = "1") => file("v1", "ConfigMap", "settings", { data: { a, b } });

function reader(name: string, container: object, pod: object = {}): Files {
  const labels = { app: name };
  const volumes = [{ name: "files", configMap: { name: "settings" } }];
  const spec = { containers: [{ name: "app", image: "img:1", ...container }], volumes, ...pod };
  const template = { metadata: { labels }, spec };
  return file("apps/v1", "Deployment", name, { spec: { selector: { matchLabels: labels }, template } });
}

const FILES = { ...version("1"), ...settings("1"), ...reader("env", ENV), ...reader("db", mount()) };
const ALL_READERS = {
  ...FILES,
  ...reader("file-a", mount("a")),
  ...reader("file-b", mount("b")),
  ...reader("init", {}, { initContainers: [{ name: "init", image: "img:1", ...mount() }] }),
};
const inChart = (files: Files): Files =>
  Object.fromEntries(Object.entries(files).map(([path, text]) => [path.replace("web/", "web/templates/"), text]));

async function deploy(fleet: SimulatedFleet, id: string, files: Files = {}): Promise<void> {
  await fleet.commit({ ...version(id), ...files });
  await fleet.expect({ web: `${id} -` }, 10);
}

async function install(fleet: SimulatedFleet, spec: object = {}): Promise<() => Promise<string[]>> {
  await fleet.applyRelease("web", "c1", { ...inGit("web"), ...spec });
  await fleet.expect({ web: "1 -" }, 10);
  return await trackRestarts(fleet);
}

testFleet("a step restarts the workloads that cannot see the changed data", ALL_READERS, async (fleet) => {
  await installSet(fleet, {}, {}, { prod: { approval: "Required" } });
  const listRestarted = await trackRestarts(fleet);
  const restarts = ["env", "file-a", "init"];
  assert.deepEqual((await planEffects(fleet, settings("2"))).sort(), [
    "Note db",
    ...restarts.map((name) => `Restart ${name}`),
  ]);
  await fleet.commit({ ...version("2"), ...settings("2") });
  await fleet.expect({ web: "2 1" }, 45);
  assert.deepEqual(await listRestarted(), restarts);
  const notes = (await fleet.output("approve web --dry-run")).split("\n").filter((line) => /old values/.test(line));
  assert.equal(notes.length, 1, notes.join("\n"));
  assert.match(notes[0]!, /Deployment.*db.*is not restarted.*ConfigMap settings/);
});

testFleet("the setting extends or ends the restarts, and causes none itself", ALL_READERS, async (fleet) => {
  const listRestarted = await install(fleet);
  let count = 1;
  for (
    const [restartOnConfigChange, expected] of [
      [true, ["db", "env", "file-a", "init"]],
      [undefined, ["env", "file-a", "init"]],
      [false, []],
    ] as const
  ) {
    await fleet.applyRelease("web", "c1", { ...inGit("web"), render: { restartOnConfigChange } });
    await deploy(fleet, `${++count}`);
    assert.deepEqual(await listRestarted(), []);
    await deploy(fleet, `${++count}`, settings(`${count}`));
    assert.deepEqual(await listRestarted(), expected);
  }
});

testFleet("an application from Argo CD restarts nothing", FILES, async (fleet) => {
  const listRestarted = await install(fleet, { render: { argocd: { application: "web" } } });
  assert.deepEqual((await planEffects(fleet, settings("2"))).sort(), ["Note db", "Note env"]);
  await deploy(fleet, "2", settings("2"));
  assert.deepEqual(await listRestarted(), []);
});

testFleet("the revert of a change that never reached the cluster restarts nothing", FILES, async (fleet) => {
  const listRestarted = await install(fleet, { timeout: "20s" });
  const template = { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "img:broken" }] } };
  const hook = file("batch/v1", "Job", "check", { spec: { template } }, { "convoy.kumodo.io/hook": "PreApply" });
  await fleet.commit({ ...settings("2"), ...hook });
  await fleet.until(() => fleet.describe(RELEASES, "web", "RolloutSucceeded"), /^(HookFailed|TimedOut)/);
  await fleet.commit({ ...version("3"), ...settings("1"), "web/Job-check.yaml": undefined });
  await fleet.expect({ web: "3 -" }, 10);
  assert.deepEqual(await listRestarted(), []);
});

testFleet("a ConfigMap that joins the Release restarts its reader only if it changes", {
  ...version("1"),
  ...reader("same", ENV),
  ...reader("changed", { envFrom: [{ configMapRef: { name: "other" } }] }),
}, async (fleet) => {
  const other = (a: string) => file("v1", "ConfigMap", "other", { data: { a } });
  await applyByHand(fleet, { ...settings("1"), ...other("1") });
  const listRestarted = await install(fleet);
  await deploy(fleet, "2", { ...settings("1"), ...other("2") });
  assert.deepEqual(await listRestarted(), ["changed"]);
});

testFleet("a Secret that is renewed on the cluster restarts nothing", {
  ...version("1"),
  ...file("v1", "Secret", "tls", { stringData: { key: "first" } }),
  ...reader("env", { envFrom: [{ secretRef: { name: "tls" } }] }),
}, async (fleet) => {
  const listRestarted = await install(fleet, { drift: { ignore: [{ kind: "Secret", paths: ["/data"] }] } });
  const body = { data: { key: btoa("renewed") } };
  await staging(fleet).client.patch(SECRETS, { ...KEY, name: "tls" }, { type: "merge", body });
  await fleet.run(30);
  await deploy(fleet, "2");
  assert.deepEqual(await listRestarted(), []);
});

// Convoy restarts a workload when the digest of its ConfigMaps and Secrets changes. By default, Convoy 0.5.0 stored no
// such digests in a Render. This test imitates a Render of that version with `restartOnConfigChange: false`.
testBoth("Renders without digests restart only for their configuration", {
  ...CHART,
  ...inChart({ ...settings("1"), ...reader("env", ENV), ...reader("db", mount()) }),
}, async (app) => {
  const { fleet } = app;
  await app.create("web", { render: { restartOnConfigChange: false } });
  await app.expect("1");
  await app.deploy("2", inChart(settings("2")));
  await app.deploy("3");
  const listRestarted = await trackRestarts(fleet);
  await app.create("web");
  await fleet.run(45);
  assert.deepEqual(await listRestarted(), []);
  await app.deploy("4");
  assert.deepEqual(await listRestarted(), ["web"]);
  for (const id of ["3", "2"]) await app.rollBack(id);
  assert.deepEqual(await listRestarted(), ["web"]);
  // Skip the rest for a ReleaseSet. Its rollback would also restore its earlier `spec.template`, which has
  // `restartOnConfigChange: false`.
  if (app.isSet) return;
  assert.match(await app.rollBack("1"), /not restarted: Deployment\/db\./);
  assert.deepEqual(await listRestarted(), ["env", "web"]);
  await fleet.run(30);
  assert.match(await fleet.describe(RELEASES, app.release, "InSync"), /^InSync/);
  await app.run(`sync ${app.release} --no-fetch --wait`);
  assert.deepEqual(await listRestarted(), []);
  const fix = await fleet.commit({ "web/values.yaml": "version: '5'", ...inChart(settings("1")) });
  await app.run(`unpin ${app.target} --revision ${fix}`);
  await app.expect("5");
  assert.deepEqual(await listRestarted(), ["web"]);
});

/** Applies the manifests directly to c1, as Helm would. */
async function applyByHand(fleet: SimulatedFleet, files: Files): Promise<void> {
  for (const object of Object.values(files).map((text): Unstructured => JSON.parse(text))) {
    const resource = object.kind === "ConfigMap" ? CONFIG_MAPS : DEPLOYMENTS;
    await staging(fleet).client.apply(resource, object, { fieldManager: "helm", force: true });
  }
}

for (const isBehind of [false, true]) {
  const { "web/version.yaml": _, ...files } = FILES as Files;
  testFleet(`a takeover restarts ${isBehind ? "the reader of what it changes" : "nothing"}`, files, async (fleet) => {
    await applyByHand(fleet, files);
    await fleet.applyRelease("web", "c1", { ...inGit("web"), observeOnly: true });
    const describeSync = () => fleet.describe(RELEASES, "web", "InSync");
    await fleet.until(describeSync, /^InSync/);
    // Convoy sees the commit before the other tool deploys it.
    const changes = { ...settings("2"), ...reader("new", ENV) };
    await fleet.commit(changes);
    await fleet.run(20);
    await applyByHand(fleet, { ...changes, ...isBehind && settings("1") });
    const body = { data: { added: "by an operator" } };
    await staging(fleet).client.patch(CONFIG_MAPS, { ...KEY, name: "settings" }, { type: "merge", body });
    if (!isBehind) await fleet.until(describeSync, /^InSync/);
    const listRestarted = await trackRestarts(fleet);
    await fleet.applyRelease("web", "c1", inGit("web"));
    await fleet.until(() => fleet.describe(RELEASES, "web", "RolloutSucceeded"), /^Succeeded/);
    const live = await staging(fleet).client.get(CONFIG_MAPS, { ...KEY, name: "settings" });
    assert.equal(getField(live, "data", "a"), "2");
    assert.deepEqual(await listRestarted(), isBehind ? ["env", "new"] : []);
  });
}

testFleet("a Release matches and keeps the digests that its predecessor has left", FILES, async (fleet) => {
  const listRestarted = await install(fleet, { deletionPolicy: "Orphan" });
  await deploy(fleet, "2", settings("2"));
  assert.deepEqual(await listRestarted(), ["env"]);
  await fleet.convoy.client.delete(RELEASES, KEY);
  await fleet.run(10);
  await fleet.applyRelease("new", "c1", { ...inGit("web"), observeOnly: true });
  await fleet.until(() => fleet.describe(RELEASES, "new", "InSync"), /^InSync/);
  await fleet.applyRelease("new", "c1", inGit("web"));
  await deploy(fleet, "3");
  assert.deepEqual(await listRestarted(), []);
});

testFleet("a Release that has observed for a while restarts for what it then changes", FILES, async (fleet) => {
  const listRestarted = await install(fleet);
  for (const [id, isDeployedByHand] of [["2", false], ["3", true]] as const) {
    await fleet.applyRelease("web", "c1", { ...inGit("web"), observeOnly: true });
    await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^ObserveOnly/);
    await fleet.commit({ ...version(id), ...settings(id) });
    await fleet.run(20);
    if (isDeployedByHand) await applyByHand(fleet, settings(id));
    await fleet.applyRelease("web", "c1", inGit("web"));
    await fleet.expect({ web: `${id} -` }, 10);
    assert.deepEqual(await listRestarted(), isDeployedByHand ? [] : ["env"]);
  }
});
