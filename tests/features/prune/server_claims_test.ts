/**
 * Tests that an application's chart-generated Secret is not deleted while a database that the application uses still
 * has a PersistentVolumeClaim. The database is not part of the application's Release.
 */
import assert from "node:assert/strict";
import { CONFIG_MAPS, NAMESPACES, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { CLAIMS } from "../../../shared/cluster/deletion/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { Environments, until } from "../../harness/fixtures/environments.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { type Application, CHART, testRelease } from "../incidents/rollback_contents.ts";
import { readPassword } from "../render/database_chart.ts";

const namespace = "default";

/**
 * Maps the name of each database client to the environment variable that links it to a database. Each client has a
 * Deployment and a chart-generated Secret with that name.
 */
const CLIENTS = {
  calling: "{name: HOST, value: 'sql:5432'}",
  remote: "{name: HOST, value: 'postgres://far.storage.svc:5432/app'}",
  sharing: "{name: A, valueFrom: {secretKeyRef: {name: login, key: password}}}",
  configured: "{name: A, valueFrom: {configMapKeyRef: {name: address, key: host}}}",
  operated: "{name: A, valueFrom: {secretKeyRef: {name: operated-app, key: password}}}",
};
const OTHERS = { unrelated: "{name: HOST, value: 'sql-elsewhere far example.com sql://host/volume'}" };

const client = ([name, env]: [string, string]) => `
apiVersion: v1
kind: Secret
metadata: {name: ${name}}
stringData:
  password: "{{ randAlphaNum 24 }}"
  {{ if not .Values.noKey }}key: "{{ randAlphaNum 24 }}"{{ end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec: {containers: [{name: app, image: "app:1", envFrom: [{secretRef: {name: ${name}}}], env: [${env}]}]}
`;

const CLAIM_SPEC = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
const database = (name: string, service: string, namespace: string) => `
{apiVersion: v1, kind: Secret, metadata: {name: login, namespace: ${namespace}}, stringData: {password: from-git}}
---
apiVersion: v1
kind: Service
metadata: {name: ${service}, namespace: ${namespace}}
spec: {selector: {app: ${name}}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ${name}, namespace: ${namespace}}
spec:
  serviceName: ${service}
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      containers:
        - {name: db, image: "db:1", envFrom: [{secretRef: {name: login}}], volumeMounts: [{name: data, mountPath: /data}]}
  volumeClaimTemplates: [{metadata: {name: data}, spec: ${JSON.stringify(CLAIM_SPEC)}}]
`;

const FILES = {
  ...CHART,
  "web/templates/clients.yaml": Object.entries({ ...CLIENTS, ...OTHERS }).map(client).join("---"),
  "near/db.yaml": database("db", "sql", namespace),
  "far/db.yaml": database("far", "far", "storage"),
};

async function installDatabases(app: Application): Promise<void> {
  const { cluster } = app;
  const create = (resource: typeof SECRETS, metadata: { name: string }, body: object = {}) =>
    cluster.create<Unstructured>(resource, {
      apiVersion: "v1",
      kind: resource.kind,
      metadata: { namespace, ...metadata },
      ...body,
    });
  await cluster.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "storage" } });
  const { metadata: { uid } } = await create(CONFIG_MAPS, { name: "address" }, { data: { host: "sql" } });
  // The ConfigMap `address` also stands in for the custom resource of a database operator. In that role, it owns a
  // Secret and a PersistentVolumeClaim.
  const owned = { ownerReferences: [{ apiVersion: "v1", kind: "ConfigMap", name: "address", uid }] };
  await create(SECRETS, { name: "operated-app", ...owned }, { stringData: { password: "by-operator" } });
  await create(CLAIMS, { name: "volume", ...owned }, { spec: { ...CLAIM_SPEC, volumeName: "pv" } });
  for (const name of ["near", "far"]) await app.create(name).then(() => app.run(`wait ${name}`));
}

async function remove({ fleet }: Application, name: string): Promise<void> {
  await fleet.convoy.client.delete(RELEASES, { namespace, name });
  await fleet.until(() => fleet.describe(RELEASES, name, "Applied"), /^$/);
}

async function readPasswords(app: Application): Promise<Record<string, string>> {
  const names = Object.keys({ ...CLIENTS, ...OTHERS });
  const entries = await Promise.all(names.map(async (name) => [name, await readPassword(app, name)]));
  return Object.fromEntries(entries.filter(([, password]) => password));
}

testRelease("a client's key survives an uninstall, unless its data may be deleted", FILES, async (app) => {
  const install = (spec = {}) => app.create("web", spec).then(() => app.expect("1"));
  await installDatabases(app);
  await install();
  const { unrelated, ...passwords } = await readPasswords(app);
  assert.ok(unrelated);
  const claim = await app.cluster.get(CLAIMS, { namespace: "storage", name: "data-far-0" });
  const volume = getField(claim, "spec", "volumeName");
  await app.deploy("2", { "web/values.yaml": "version: '2'\nnoKey: true" });
  const { items } = await app.cluster.list(SECRETS, { namespace });
  const owners = items.filter(({ metadata }) => metadata.name.endsWith("removed-keys"))
    .map(({ metadata }) =>
      `${metadata.name.split(".")[0]} ${metadata.ownerReferences!.map(({ name }) => name).sort()}`
    );
  assert.deepEqual(owners, [
    "calling data-db-0",
    "configured data-db-0",
    "operated volume",
    `remote ${volume}`,
    "sharing data-db-0",
  ]);
  await app.deploy("1");
  await remove(app, "web");
  assert.deepEqual(await readPasswords(app), passwords);

  await install();
  assert.partialDeepStrictEqual(await readPasswords(app), passwords);
  // Uninstall the database `far` first. Its remaining PersistentVolumeClaim must be enough to keep its client's Secret.
  await remove(app, "far");
  await app.fleet.run(10);
  await remove(app, "web");
  assert.deepEqual(await readPasswords(app), passwords);

  await install({ render: { commonAnnotations: { "convoy.kumodo.io/delete-data": "Enabled" } } });
  await remove(app, "web");
  assert.deepEqual(await readPasswords(app), {});
});

Deno.test("a shared database keeps no Secret of a pull request's environment", async () => {
  const chart = {
    "web/Chart.yaml": CHART["web/Chart.yaml"],
    "web/templates/secret.yaml":
      '{apiVersion: v1, kind: Secret, metadata: {name: "{{ .Release.Name }}"}, stringData: {url: "{{ randAlpha 9 }}@sql"}}',
  };
  await using envs = await Environments.start(chart, startVirtualSystem);
  const { system, host } = envs;
  const cluster = await system.cluster().client();
  const metadata = { namespace, name: "data-sql-0" };
  const spec = { ...CLAIM_SPEC, volumeName: "pv" };
  await cluster.create(CLAIMS, { apiVersion: "v1", kind: CLAIMS.kind, metadata, spec });
  const listSecrets = async () => (await cluster.list(SECRETS, { namespace })).items.map((one) => one.metadata.name);
  const render = { targetNamespace: namespace, overrideNamespace: true };
  await envs.applySet({ render, createNamespace: undefined });
  await envs.push(1, { "README.md": "A change" });
  const release = await system.addRelease("web", { spec: { render } });
  await until("both Secrets", async () => (await listSecrets()).length === 2);
  host.set(1, { state: "closed" });
  await system.client.delete(RELEASES, release.metadata);
  await until("no Release", async () => (await system.client.list(RELEASES)).items.length === 0);
  assert.deepEqual(await listSecrets(), ["web"]);
});
