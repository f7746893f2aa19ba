/**
 * If a workload uses a database, Convoy does not delete the workload's generated Secrets, such as encryption keys,
 * while the database's PersistentVolumeClaim exists.
 */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { CLAIMS } from "../../../shared/cluster/deletion/mod.ts";
import { type Application, testRelease } from "../incidents/rollback_contents.ts";
import { databaseChart, RANDOM, readPassword } from "../render/database_chart.ts";

const namespace = "default";
const CLIENTS = ["sharing", "copying", "calling"];

/** A Deployment with a generated Secret of the same name. */
const client = (name: string, data: string, env: string) => `
---
{apiVersion: v1, kind: Secret, metadata: {name: ${name}}, stringData: {password: "{{ randAlphaNum 24 }}", ${data} }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      imagePullSecrets: [{name: registry}]
      containers: [{name: app, image: "app:1", envFrom: [{secretRef: {name: ${name}}}], env: [${env}]}]
`;

const files = databaseChart(RANDOM);
files["web/templates/db.yaml"] = files["web/templates/db.yaml"]!
  .replace("      containers:", "      imagePullSecrets: [{name: registry}]\n$&");
files["web/templates/secret.yaml"] = files["web/templates/secret.yaml"]!.replace(
  /{{ end }}$/,
  [
    "---\n{apiVersion: v1, kind: Service, metadata: {name: sql}, spec: {selector: {app: db}, ports: [{port: 5432}]}}",
    client("sharing", "", "{name: A, valueFrom: {secretKeyRef: {name: supplied, key: password}}}"),
    client("copying", 'url: "app:{{ $password }}@proxy"', ""),
    client("calling", "", "{name: HOST, value: 'sql.default.svc:5432'}"),
    client("unrelated", "", "{name: HOST, value: sql-elsewhere}"),
    "{{ end }}",
  ].join(""),
);

function readPasswords(app: Application, names: string[]): Promise<(string | undefined)[]> {
  return Promise.all(names.map((name) => readPassword(app, name)));
}

testRelease("a client's keys survive a careless commit and an uninstall, and go with the claim", files, async (app) => {
  const install = () => app.create("web").then(() => app.expect("1"));
  const removeDatabase = (version: string) =>
    app.deploy(version, { "web/values.yaml": `version: '${version}'\nnoDatabase: true` });
  await install();
  const passwords = await readPasswords(app, CLIENTS);
  assert.ok(passwords.every(Boolean));
  const check = async () =>
    assert.deepEqual(
      await readPasswords(app, [...CLIENTS, "unrelated", "supplied"]),
      [...passwords, undefined, undefined],
    );

  await removeDatabase("2");
  await check();
  await app.deploy("1");
  await app.fleet.convoy.client.delete(RELEASES, { namespace, name: "web" });
  await app.fleet.until(() => app.fleet.describe(RELEASES, "web", "Applied"), /^$/);
  await check();
  await install();
  assert.deepEqual(await readPasswords(app, CLIENTS), passwords);

  await removeDatabase("3");
  await app.cluster.delete(CLAIMS, { namespace, name: "data-db-0" });
  await app.fleet.run(300);
  assert.deepEqual(await readPasswords(app, CLIENTS), [undefined, undefined, undefined]);
});
