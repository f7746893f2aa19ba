/**
 * A Secret with generated values is removed from Git, but Convoy leaves it on the cluster. Tests the plan of a later
 * commit that adds the Secret again.
 */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { inGit } from "../../harness/simulated_fleet.ts";
import { type Application, testRelease } from "../incidents/rollback_contents.ts";
import { databaseChart, LOOKED_UP, RANDOM, readPassword } from "../render/database_chart.ts";
import { installRoot } from "../reporting/commit_cases.ts";

const REVERT = { "web/values.yaml": "version: '1'" };
const KEPT =
  /it is still on the cluster, and keeps its generated values except for renewed certificates","object":{[^}]*"name":"db"/;
/** As in Bitnami's charts, an upgrade fails if the lookup finds no password. */
const REQUIRED = 'dig "data" "password" "" (lookup "v1" "Secret" .Release.Namespace "db") | b64dec | ' +
  'default (ternary (randAlphaNum 16) "" .Release.IsInstall) | required "provide the current password"';

function chart(password: string, fields = "", user = "user: web, "): Record<string, string> {
  const files = databaseChart(password, password === LOOKED_UP ? "Plain" : "Template");
  const path = "web/templates/secret.yaml";
  const secret = `metadata: {name: db, labels: {app: db}}\n${fields}\nstringData: {${user}`;
  return { ...files, [path]: files[path]!.replace("metadata: {name: db}\nstringData: {", secret) };
}

async function plan(app: Application, change: Record<string, string>): Promise<string> {
  const { releases, notChecked } = await app.fleet.plan(change);
  return JSON.stringify({ releases, notChecked });
}

function assertComplete(report: string, password: string): void {
  assert.match(report, /"notChecked":\[\]/);
  assert.doesNotMatch(report, /Reject|Recreate/);
  assert.match(report, KEPT);
  assert.ok(!report.includes(password) && !report.includes(btoa(password)));
}

async function removeDatabase(app: Application): Promise<string> {
  await app.create("web").then(() => app.expect("1"));
  await app.deploy("2", { "web/values.yaml": "version: '2'\nnoDatabase: true" });
  return (await readPassword(app))!;
}

for (const [source, expression] of Object.entries({ generates: RANDOM, "looks up": LOOKED_UP, requires: REQUIRED })) {
  testRelease(`a plan checks the return of a password that the chart ${source}`, chart(expression), async (app) => {
    const { fleet } = app;
    const password = await removeDatabase(app);
    assertComplete(await plan(app, REVERT), password);

    await app.deploy("1");
    await fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "web" });
    await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^$/);
    await fleet.commit({ "hub/a.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}" });
    await installRoot(fleet);
    const spec = { ...inGit("web"), cluster: { name: "c1" } };
    const release = { apiVersion: "convoy.kumodo.io/v1alpha1", kind: "Release", metadata: { name: "web" }, spec };
    const change = { "hub/web.yaml": JSON.stringify(release) };
    assertComplete(await plan(app, change), password);
    await app.deploy("1", change);
    assert.equal(await readPassword(app), password);
  });
}

const IMMUTABLE = "immutable: true";

testRelease("a plan confirms no guess of a kept Secret", chart(RANDOM, IMMUTABLE, ""), async (app) => {
  const password = await removeDatabase(app);
  assertComplete(await plan(app, REVERT), password);
  // The plan must not tell a right guess of the password from a wrong one. The second template tries to pass the guess
  // off as a generated value: it chooses between the guess and a random value.
  for (const template of ['"GUESS"', 'ternary "GUESS" (randAlphaNum 16) (eq (randAlpha 9) (randAlpha 9))']) {
    const reports: string[] = [];
    for (const guess of [password, "0123456789abcdef"]) {
      const report = await plan(app, { ...chart(template.replace("GUESS", guess), IMMUTABLE, ""), ...REVERT });
      reports.push(report.replaceAll(guess, "GUESS"));
    }
    assert.equal(reports[0], reports[1]);
    if (template === '"GUESS"') assert.match(reports[0]!, /edits data\.password, whose live value may be secret/);
  }
});
