/** Tests which rollouts restart a workload for its configuration, on the Pod templates of the cluster. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { inGit, startFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { CHART, testBoth } from "../incidents/rollback_contents.ts";
import { expectVerdict, file, installSet, KEY, planEffects, trackRestarts, version, workload } from "./pipeline.ts";

const render = { restartOnConfigChange: true };
const RELOADED = { "reloader.stakater.com/auto": "true" };
const readsConfig = (name: string) => ({ envFrom: [{ configMapRef: { name } }] });
const readsSecret = (name: string) => ({ envFrom: [{ secretRef: { name } }] });

function reader(name: string, container: object, annotations = "{}"): string {
  const containers = JSON.stringify([{ name, image: "img:1", ...container }]);
  return `---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: ${name}}\nspec:
  selector: {matchLabels: {app: ${name}}}
  template: {metadata: {labels: {app: ${name}}, annotations: ${annotations}}, spec: {containers: ${containers}}}\n`;
}

function secretAndReader(name: string, value: string, annotations = "{}", podAnnotations?: string): string {
  return `---\napiVersion: v1\nkind: Secret\nmetadata: {name: ${name}, annotations: ${annotations}}
stringData: {password: "{{ ${value} }}"}\n${reader(name, readsSecret(name), podAnnotations)}`;
}

const RANDOM = "randAlphaNum 16";
const LOOKED_UP = `dig "data" "password" "" (lookup "v1" "Secret" "default" "rotated") | b64dec | default (${RANDOM})`;
const INSTALL_HOOK = "{helm.sh/hook: pre-install}";

testBoth("data that a rollout does not write restarts nothing", {
  ...CHART,
  "web/templates/readers.yaml": secretAndReader("installed", RANDOM, INSTALL_HOOK) +
    secretAndReader("created", RANDOM, "{kustomize.toolkit.fluxcd.io/ssa: IfNotPresent}") +
    secretAndReader("ignored", ".Values.version") +
    secretAndReader("rotated", LOOKED_UP) +
    secretAndReader("upgraded", ".Values.version", '{helm.sh/hook: "pre-install,pre-upgrade"}'),
}, async (app) => {
  const ignore = [{ kind: "Secret", name: "ignored", paths: ["/data/password"] }];
  await app.create("web", { render, drift: { ignore } });
  await app.expect("1");
  const listRestarted = await trackRestarts(app.fleet);
  await app.edit("Secret", "rotated", { password: "renewed" });
  await app.fleet.run(30);
  assert.deepEqual(await listRestarted(), []);
  const planned = await planEffects(app.fleet, { "web/values.yaml": "version: '2'" });
  assert.deepEqual(planned.filter((one) => one.startsWith("Restart")), ["Restart upgraded", "Restart web"]);
  await app.deploy("2");
  assert.deepEqual(await listRestarted(), ["upgraded", "web"]);
  await app.rollBack("1");
  assert.deepEqual(await listRestarted(), ["upgraded", "web"]);
});

// These Renders have the digests of version 0.4.0, which counted install hooks and left Reloader's workloads out.
const OLD_DIGEST = '{convoy.kumodo.io/config-digest: "old{{ .Values.version }}"}';
const SETTINGS = "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {a: b}\n";
const readers = (digest?: string, settings = SETTINGS) => ({
  "web/templates/readers.yaml": secretAndReader("installed", RANDOM, INSTALL_HOOK, digest) + settings +
    reader("reloaded", readsConfig("settings"), JSON.stringify(RELOADED)) +
    reader("versioned", readsConfig("web"), digest),
});

testBoth("the digests of an earlier version restart nothing", { ...CHART, ...readers(OLD_DIGEST) }, async (app) => {
  await app.create("web");
  await app.expect("1");
  for (const id of ["2", "3"]) await app.deploy(id);
  const listRestarted = await trackRestarts(app.fleet);
  for (const id of ["2", "1"]) {
    await app.rollBack(id);
    assert.deepEqual(await listRestarted(), ["versioned", "web"]);
  }
  await app.fleet.run(20);
  assert.match(await app.fleet.describe(RELEASES, app.release, "InSync"), /^InSync/);
  await app.run(`sync ${app.release} --no-fetch --wait`);
  assert.deepEqual(await listRestarted(), []);

  await app.create("web", { render });
  const fix = await app.fleet.commit({ "web/values.yaml": "version: '4'", ...readers() });
  await app.run(`unpin ${app.target} --revision ${fix}`);
  await app.expect("4");
  assert.deepEqual(await listRestarted(), ["versioned", "web"]);
  const expected = ["Image web", "Restart versioned", "Restart web"];
  assert.deepEqual((await planEffects(app.fleet, { "web/values.yaml": "version: '5'" })).sort(), expected);
  await app.deploy("5", readers(undefined, SETTINGS.replace("a: b", "a: c")));
  assert.deepEqual(await listRestarted(), ["reloaded", "versioned", "web"]);
});

const settings = (value: string, annotations?: object, name = "settings") =>
  file("v1", "ConfigMap", name, { data: { value } }, annotations);
const configure = (value: string) => ({
  ...version(value),
  ...settings(value),
  ...settings(value, { "reloader.stakater.com/ignore": "true" }, "hot"),
  ...settings(value, { "convoy.kumodo.io/wave": "1" }, "late"),
});
const container = readsConfig("settings");

testFleet("Reloader's opt-outs count, and a plan names what Convoy cannot restart", {
  ...configure("1"),
  ...workload("reloaded", "1", { container, annotations: RELOADED }),
  ...workload("hot", "1", { container: readsConfig("hot"), annotations: RELOADED }),
  ...workload("off", "1", { container, annotations: { "reloader.stakater.com/auto": "false" } }),
  ...workload("excluded", "1", {
    container,
    annotations: { ...RELOADED, "configmaps.exclude.reloader.stakater.com/reload": "other, settings" },
  }),
  ...workload("early", "1", { container: readsConfig("late") }),
  ...workload("bare", "1", { kind: "ReplicaSet", container }),
}, async (fleet) => {
  await fleet.applyRelease("web", "c1", { ...inGit("web"), render });
  await fleet.expect({ web: "1 -" }, 20);
  const listRestarted = await trackRestarts(fleet);
  assert.deepEqual((await planEffects(fleet, configure("2"))).sort(), ["Note bare", "Note early", "Restart reloaded"]);
  const optOut = { "convoy.kumodo.io/restart-on-config-change": "false" };
  await fleet.commit(configure("2"));
  await fleet.expect({ web: "2 -" }, 20);
  assert.deepEqual(await listRestarted(), ["reloaded"]);
  await fleet.commit({ ...configure("3"), ...workload("reloaded", "1", { container, annotations: optOut }) });
  await fleet.expect({ web: "3 -" }, 20);
  assert.deepEqual(await listRestarted(), []);
});

testFleet("a step does not leave a restart to Reloader", {
  ...version("1"),
  ...workload("web", "1", { container: readsConfig("web"), annotations: RELOADED }),
}, async (fleet) => {
  await installSet(fleet, {}, { render });
  const listRestarted = await trackRestarts(fleet);
  await fleet.commit(version("2"));
  await expectVerdict(fleet, "promoted");
  assert.deepEqual(await listRestarted(), ["web"]);
});

testFleet("a Release that takes workloads over restarts those whose configuration it changes", {
  ...version("1"),
  ...file("v1", "Secret", "db", { stringData: { password: "a" } }),
  ...workload("web", "1", { container: readsConfig("web") }),
  ...workload("db", "1", { container: readsSecret("db") }),
}, async (fleet) => {
  await fleet.applyRelease("old", "c1", { ...inGit("web"), render, deletionPolicy: "Orphan" });
  await fleet.expect({ web: "1 -" }, 10);
  const listRestarted = await trackRestarts(fleet);
  await fleet.convoy.client.delete(RELEASES, { ...KEY, name: "old" });
  await fleet.convoy.client.delete(SECRETS, { namespace: "convoy-system", name: "convoy-config-digests" });
  await fleet.run(10);
  await fleet.commit(version("2"));
  await fleet.run(10);
  await fleet.applyRelease("new", "c1", { ...inGit("web"), render });
  await fleet.expect({ web: "2 -" }, 10);
  assert.deepEqual(await listRestarted(), ["web"]);
});

Deno.test("with the defaults of convoy create, an upgrade keeps a generated password and its reader", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await startFleet(stack, ["c1", "c2"], { repeatsRenders: true });
  await fleet.commit({ ...CHART, "web/templates/db.yaml": secretAndReader("db", RANDOM) });
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  await fleet.cli(..."create release web --source apps --path web --cluster c1".split(" "));
  await fleet.expect({ web: "1 -" }, 10);
  const listRestarted = await trackRestarts(fleet);
  await fleet.commit({ "web/values.yaml": "version: '2'" });
  await fleet.expect({ web: "2 -" }, 10);
  assert.deepEqual(await listRestarted(), ["web"]);
});
