/**
 * When a Secret or one of its keys is removed and later added again, it gets its last generated value instead of a new
 * one. This holds even if the application has no PersistentVolumeClaim.
 */
import assert from "node:assert/strict";
import { RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { CLAIMS } from "../../../shared/cluster/deletion/mod.ts";
import { type Application, CHART, testBoth, testRelease } from "../incidents/rollback_contents.ts";
import { databaseChart, LOOKED_UP, RANDOM, readDatabase, readPassword } from "../render/database_chart.ts";

const namespace = "default";
/** As in Bitnami's charts, an upgrade fails if the lookup finds no password. */
const REQUIRED = 'dig "data" "password" "" (lookup "v1" "Secret" .Release.Namespace "db") | b64dec | ' +
  'default (ternary (randAlphaNum 16) "" .Release.IsInstall) | required "provide the current password"';
const SHORT_HISTORY = { retentionPolicy: { count: 2 } };

function withSecret(expression: string, annotations = "{}"): Record<string, string> {
  return {
    "web/templates/secret.yaml": `{{ if not .Values.noSecret }}
apiVersion: v1
kind: Secret
metadata: {name: db, annotations: ${annotations}}
stringData:
  user: web
  {{ if not .Values.noKey }}password: "{{ ${expression} }}"
  token: from-git{{ end }}
{{ end }}
---
{apiVersion: v1, kind: Secret, metadata: {name: supplied}}`,
  };
}

function deployWith(app: Application, version: number, ...values: string[]): Promise<void> {
  const lines = [`version: '${version}'`, ...values.map((value) => `${value}: true`)];
  return app.deploy(`${version}`, { "web/values.yaml": lines.join("\n") });
}

async function install(app: Application, version: string): Promise<string | undefined> {
  await app.create("web", SHORT_HISTORY);
  await app.expect(version);
  return await readPassword(app);
}

async function listSecrets({ cluster }: Application): Promise<string[]> {
  return (await cluster.list(SECRETS, { namespace })).items.map(({ metadata }) => metadata.name);
}

async function remove({ fleet }: Application, deletionPolicy = "Delete"): Promise<void> {
  const key = { namespace, name: "web" };
  await fleet.convoy.client.patch(RELEASES, key, { type: "merge", body: { spec: { deletionPolicy } } });
  await fleet.convoy.client.delete(RELEASES, key);
  await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^$/);
}

for (const [source, expression] of Object.entries({ generates: RANDOM, requires: REQUIRED })) {
  const test = expression === RANDOM ? testBoth : testRelease;
  test(`a pruned password that the chart ${source} returns`, { ...CHART, ...withSecret(expression) }, async (app) => {
    const password = await install(app, "1");
    for (const version of [2, 3, 4, 5]) await deployWith(app, version, "noSecret");
    assert.deepEqual(await listSecrets(app), ["supplied"]);
    await deployWith(app, 6);
    assert.equal(await readPassword(app), password);

    await app.edit("Secret", "db", { password: "rotated" });
    await deployWith(app, 7);
    await deployWith(app, 8, "noSecret");
    await deployWith(app, 9);
    assert.equal(await readPassword(app), "rotated");
  });
}

testRelease("a pin of an older Render gets the last password", { ...CHART, ...withSecret(LOOKED_UP) }, async (app) => {
  await app.create("web");
  await app.expect("1");
  const revision = await app.fleet.commit({ "web/values.yaml": "version: '2'" });
  await app.expect("2");
  await app.edit("Secret", "db", { password: "rotated" });
  await deployWith(app, 3);
  await deployWith(app, 4, "noSecret");
  await app.run(`pin web --revision ${revision} --wait`);
  assert.equal(await readPassword(app), "rotated");
});

const SOURCES = {
  "generates": withSecret(RANDOM),
  "requires": withSecret(REQUIRED),
  "generates in a hook": withSecret(RANDOM, '{helm.sh/hook: "pre-install,pre-upgrade"}'),
};
for (const [source, secret] of Object.entries(SOURCES)) {
  testRelease(`a removed key that the chart ${source} outlives its Release`, {
    ...databaseChart(RANDOM),
    ...secret,
  }, async (app) => {
    const password = (await install(app, "1"))!;
    await deployWith(app, 3, "noKey");
    assert.deepEqual(await app.readSecret("db"), { user: "web" });
    assert.deepEqual(await app.readSecret("db.convoy-removed-keys"), { password });
    const { spec } = (await readDatabase(app))!;
    await deployWith(app, 4, "noKey");
    assert.deepEqual((await readDatabase(app))!.spec, spec);
    assert.match(await app.fleet.describe(RELEASES, "web", "InSync"), /^InSync/);
    const output = await app.run("status web") + await app.run("diff web");
    assert.ok(!output.includes(password) && !output.includes(btoa(password)));

    await deployWith(app, 5, "noSecret", "noDatabase");
    await remove(app);
    assert.equal(await install(app, "5"), undefined);
    await deployWith(app, 6);
    assert.equal(await readPassword(app), password);
    assert.deepEqual(await listSecrets(app), ["db", "supplied"]);
  });
}

testRelease("a key that a new Release removes is kept, and goes with its claim", {
  ...databaseChart(RANDOM),
  ...withSecret(RANDOM),
}, async (app) => {
  const password = await install(app, "1");
  await remove(app, "Orphan");
  await app.fleet.commit({ "web/values.yaml": "version: '2'\nnoKey: true" });
  await app.fleet.run(10);
  assert.equal(await install(app, "2"), undefined);
  assert.equal(await readPassword(app, "db.convoy-removed-keys"), password);
  await remove(app);
  await app.cluster.delete(CLAIMS, { namespace, name: "data-db-0" });
  await app.fleet.run(10);
  assert.deepEqual(await listSecrets(app), []);
});

for (const [source, expression] of Object.entries({ generates: RANDOM, "looks up": LOOKED_UP })) {
  const files = databaseChart(`.Values.password | default (${expression})`);
  const test = expression === RANDOM ? testRelease : testBoth;
  test(`a password that the chart ${source} returns unless a supplied one has worked`, files, async (app) => {
    const supply = (version: string) => ({ "web/values.yaml": `version: '${version}'\npassword: supplied-${version}` });
    await app.create("web");
    await app.expect("1");
    const password = await readPassword(app);
    const { spec } = (await readDatabase(app))!;
    await app.fleet.commit(supply("broken"));
    await app.fleet.until(() => app.fleet.describe(RELEASES, app.release, "RolloutSucceeded"), /^(Failed|TimedOut)/);
    assert.equal(await readPassword(app), "supplied-broken");
    const failed = (await readDatabase(app))!.spec;
    assert.notDeepEqual(failed, spec);
    await app.deploy("1");
    await app.fleet.run(40);
    assert.equal(await readPassword(app), password);
    assert.notDeepEqual((await readDatabase(app))!.spec, failed);

    await app.deploy("2", supply("2"));
    assert.match(await app.run(`rollback ${app.target} --dry-run`), /stay as they are on the cluster: session \(/);
    await app.deploy("3");
    assert.equal(await readPassword(app), "supplied-2");
  });
}

testRelease(
  "a generated password that a supplied one has replaced can be restored after its Render has expired",
  databaseChart(`.Values.password | default (${RANDOM})`),
  async (app) => {
    const revision = await app.fleet.commit({ "README.md": "The last commit with the generated password" });
    const password = await install(app, "1");
    await app.deploy("2", { "web/values.yaml": "version: '2'\npassword: supplied" });
    for (const version of [3, 4, 5, 6]) await deployWith(app, version);
    assert.equal(await readPassword(app), "supplied");
    const output = await app.run(`render web --revision ${revision}`);
    assert.ok(output.includes(password!) || output.includes(btoa(password!)));
  },
);

testRelease("a sync of a failed rollout does not take its renewed certificate for a supplied one", {
  ...CHART,
  ...withSecret('(genCA "web" 365).Cert | b64enc'),
  "web/templates/lookup.yaml": '{{ $_ := lookup "v1" "Secret" .Release.Namespace "other" }}',
}, async (app) => {
  await app.create("web", { render: { helm: { keepGenerated: true } } });
  await app.expect("1");
  const first = await readPassword(app);
  await app.create("web", { render: { helm: { values: { version: "broken" } } } });
  await app.fleet.until(() => app.fleet.describe(RELEASES, "web", "RolloutSucceeded"), /^(Failed|TimedOut)/);
  const renewed = await readPassword(app);
  assert.notEqual(renewed, first);
  await app.run("sync web");
  await app.fleet.run(10);
  assert.equal(await readPassword(app), renewed);
});
