/**
 * A workload can use both a PersistentVolumeClaim and a generated Secret, such as a database password. Convoy then
 * keeps the Secret as long as the claim exists, even after the workload is removed.
 */
import assert from "node:assert/strict";
import { NAMESPACES, RELEASES, type Render, RENDERS } from "../../../shared/api/mod.ts";
import { CLAIMS } from "../../../shared/cluster/deletion/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { type Application, testBoth, testRelease } from "../incidents/rollback_contents.ts";
import { databaseChart, LOOKED_UP, RANDOM, readDatabase, readPassword } from "../render/database_chart.ts";

const namespace = "default";
const DELETE_DATA = { "convoy.kumodo.io/delete-data": "Enabled" };

async function install(app: Application, spec: object = {}): Promise<string> {
  await app.create("web", spec);
  await app.expect("1");
  return (await readPassword(app))!;
}

function deployWith(app: Application, version: string, value: string): Promise<void> {
  return app.deploy(version, { "web/values.yaml": `version: '${version}'\n${value}: true` });
}

async function listSecrets(app: Application): Promise<string> {
  const names = ["db", "session", "supplied"].map(async (name) => await readPassword(app, name) ? [name] : []);
  return (await Promise.all(names)).flat().join();
}

async function remove({ fleet }: Application): Promise<void> {
  await fleet.convoy.client.delete(RELEASES, { namespace, name: "web" });
  await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^$/);
}

testBoth("the password survives a careless commit, and goes with its claim", databaseChart(LOOKED_UP), async (app) => {
  const password = await install(app);
  await deployWith(app, "2", "noDatabase");
  assert.deepEqual([await readDatabase(app), await listSecrets(app)], [undefined, "db"]);
  assert.match(await app.fleet.output(`status ${app.release}`), /Secret.*db.*data-db-0/);
  await app.deploy("3");
  assert.equal(await readPassword(app), password);
  await deployWith(app, "4", "noDatabase");
  await app.cluster.delete(CLAIMS, { namespace, name: "data-db-0" });
  await app.fleet.run(300);
  assert.equal(await listSecrets(app), "");
});

for (const claim of ["Template", "Plain"] as const) {
  testRelease(`${claim} claim: the password survives an uninstall`, databaseChart(RANDOM, claim), async (app) => {
    const password = await install(app);
    assert.match(await app.run("delete web --dry-run"), /Secret.*db.*data-db-0/);
    await app.run("retire web --wait");
    assert.equal(await listSecrets(app), "db");
    await app.run("resume web --wait");
    assert.equal(await readPassword(app), password);
    await remove(app);
    assert.equal(await listSecrets(app), "db");
    assert.equal(await install(app), password);
  });
}

testRelease("the password stays if its workload was removed long before", databaseChart(RANDOM), async (app) => {
  const password = await install(app);
  await deployWith(app, "2", "noWorkload");
  await deployWith(app, "3", "noWorkload");
  await deployWith(app, "4", "noDatabase");
  assert.deepEqual([await listSecrets(app), await readPassword(app)], ["db", password]);
});

/**
 * Installs the chart, and edits the annotations of its Render objects to look as if Convoy 0.5.0 had stored them. That
 * version did not record which Secrets have generated values. Returns the generated password.
 */
async function installWithoutRecords(app: Application): Promise<string> {
  const { convoy } = app.fleet;
  const password = await install(app);
  for (const { metadata } of (await convoy.client.list<Render>(RENDERS, { namespace })).items) {
    const annotations = {
      "convoy.kumodo.io/cluster-values": "[]",
      "convoy.kumodo.io/generated-secrets": null,
      "convoy.kumodo.io/values-digest": null,
    };
    await convoy.client.patch(RENDERS, metadata, { type: "merge", body: { metadata: { annotations } } });
  }
  convoy.killProcess("manager");
  convoy.startProcess("manager");
  return password;
}

testRelease("the password of a Render of an earlier version of Convoy stays", databaseChart(RANDOM), async (app) => {
  const password = await installWithoutRecords(app);
  await deployWith(app, "2", "noDatabase");
  assert.equal(await readPassword(app, "session"), undefined);
  await app.deploy("3");
  assert.equal(await readPassword(app), password);
});

testBoth("the first upgrade of such a Render keeps the password and the Pods", databaseChart(RANDOM), async (app) => {
  const before = [await installWithoutRecords(app), (await readDatabase(app))!.spec];
  await app.deploy("2");
  assert.deepEqual([await readPassword(app), (await readDatabase(app))!.spec], before);
  await app.rollBack("1");
  assert.deepEqual([await readPassword(app), (await readDatabase(app))!.spec], before);
});

testRelease("a chart of a kustomization keeps its password", {
  ...Object.fromEntries(
    Object.entries(databaseChart(RANDOM)).map(([path, text]) => [path.replace("web/", "web/charts/web/"), text]),
  ),
  "web/kustomization.yaml": "helmCharts: [{name: web, releaseName: web, valuesFile: values.yaml}]",
  "web/values.yaml": "version: '1'",
}, async (app) => {
  const password = await install(app);
  await deployWith(app, "2", "noDatabase");
  assert.equal(await listSecrets(app), "db");
  await app.deploy("3");
  assert.equal(await readPassword(app), password);
  await app.edit("Secret", "db", { password: "rotated" });
  await app.run("sync web --wait");
  assert.equal(await readPassword(app), "rotated");
});

testRelease("a Secret whose claim is gone is deleted", databaseChart(RANDOM), async (app) => {
  await install(app);
  await deployWith(app, "2", "noWorkload");
  await app.cluster.delete(CLAIMS, { namespace, name: "data-db-0" });
  await remove(app);
  assert.equal(await listSecrets(app), "");
});

testRelease("delete-data leaves nothing behind", databaseChart(RANDOM, "Plain"), async (app) => {
  await install(app);
  const body = { metadata: { annotations: DELETE_DATA } };
  await app.cluster.patch(CLAIMS, { namespace, name: "data-db-0" }, { type: "merge", body });
  assert.doesNotMatch(await app.run("delete web --dry-run"), /Secret.*db.*data-db-0/);
  await remove(app);
  assert.deepEqual([await listSecrets(app), (await app.cluster.list(CLAIMS, { namespace })).items], ["", []]);
  await install(app, { render: { commonAnnotations: DELETE_DATA } });
  await deployWith(app, "2", "noDatabase");
  assert.equal(await listSecrets(app), "");
});

testRelease(
  "delete-data on every object keeps the password of a claim that stays",
  databaseChart(RANDOM),
  async (app) => {
    const spec = { render: { commonAnnotations: DELETE_DATA } };
    const password = await install(app, spec);
    await deployWith(app, "2", "noDatabase");
    assert.equal(await listSecrets(app), "db");
    assert.doesNotMatch(await app.run("status web"), /annotate it/);
    await app.deploy("1");
    await remove(app);
    await app.cluster.get(CLAIMS, { namespace, name: "data-db-0" });
    assert.equal(await install(app, spec), password);
  },
);

function editChart(path: string, text: string, replacement: string): Record<string, string> {
  const files = databaseChart(RANDOM);
  return { ...files, [path]: files[path]!.replace(text, replacement) };
}

testRelease(
  "delete-data on every object deletes the password with the claims that the StatefulSet owns",
  editChart(
    "web/templates/db.yaml",
    "  serviceName:",
    "  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}\n$&",
  ),
  async (app) => {
    await install(app, { render: { commonAnnotations: DELETE_DATA } });
    // Make the StatefulSet the claim's owner by hand, because the simulated StatefulSet controller ignores
    // `persistentVolumeClaimRetentionPolicy`.
    const { apiVersion, kind, metadata: { name, uid } } = (await readDatabase(app))!;
    const body = { metadata: { ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] } };
    await app.cluster.patch(CLAIMS, { namespace, name: "data-db-0" }, { type: "merge", body });
    await remove(app);
    await app.fleet.run(10);
    assert.deepEqual([await listSecrets(app), (await app.cluster.list(CLAIMS, { namespace })).items], ["", []]);
  },
);

testRelease(
  "delete-data on the Secret alone deletes it",
  editChart("web/templates/secret.yaml", "{name: db}", `{name: db, annotations: ${JSON.stringify(DELETE_DATA)} }`),
  async (app) => {
    await install(app);
    await deployWith(app, "2", "noDatabase");
    assert.equal(await listSecrets(app), "");
  },
);

testRelease("a disposable namespace is deleted with its password", databaseChart(RANDOM), async (app) => {
  await app.create("web", { render: { targetNamespace: "preview" }, createNamespace: { deletionPolicy: "Delete" } });
  await app.run("wait web");
  await remove(app);
  assert.equal(await ignoreNotFound(app.cluster.get(NAMESPACES, { name: "preview" })), undefined);
});

for (const [source, expression] of Object.entries({ "looks up": LOOKED_UP, "generates": RANDOM })) {
  testRelease(`a password that the chart ${source} returns to a Secret that has lost its key`, {
    ...databaseChart(expression),
    "web/templates/secret.yaml": `apiVersion: v1
kind: Secret
metadata: {name: db}
stringData:
  user: web
  {{ if not .Values.noDatabase }}password: "{{ ${expression} }}"{{ end }}
---
{apiVersion: v1, kind: Secret, metadata: {name: supplied}}`,
  }, async (app) => {
    const password = await install(app);
    for (let version = 2; version < 16; version++) await deployWith(app, `${version}`, "noDatabase");
    assert.deepEqual(await app.readSecret("db"), { user: "web" });
    await app.deploy("16");
    assert.equal(await readPassword(app), password);
  });
}

for (const hook of ["pre-install", "pre-install,pre-upgrade"]) {
  const files = databaseChart(RANDOM);
  const path = "web/templates/secret.yaml";
  files[path] = files[path]!.replace("{name: db}", `{name: db, annotations: {helm.sh/hook: "${hook}"}}`);
  testRelease(`the password of a ${hook} hook survives a careless commit and an uninstall`, files, async (app) => {
    const password = await install(app);
    const steps = [
      () => app.deploy("2"),
      () => deployWith(app, "3", "noDatabase"),
      () => app.deploy("1"),
      () => remove(app),
      () => install(app),
    ];
    for (const step of steps) {
      await step();
      assert.equal(await readPassword(app), password);
    }
  });
}

testRelease("a Secret that has stayed does not turn the next install into an upgrade", {
  ...databaseChart(LOOKED_UP),
  "web/templates/secret.yaml": databaseChart(LOOKED_UP)["web/templates/secret.yaml"]!
    .replace("{name: db}", "{name: db, labels: {app.kubernetes.io/instance: web}}"),
  "web/templates/installs.yaml":
    '{apiVersion: v1, kind: ConfigMap, metadata: {name: installs}, data: {version: "{{ .Release.IsInstall }}"}}',
}, async (app) => {
  const password = await install(app);
  await remove(app);
  assert.equal(await install(app), password);
  await app.fleet.expect({ installs: "true -" });
  await app.run("retire web --wait");
  await app.run("resume web --wait");
  await app.fleet.expect({ installs: "true -" });
  assert.equal(await readPassword(app), password);
});
