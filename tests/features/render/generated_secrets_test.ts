/**
 * Tests which random values of a chart survive an upgrade with default settings. Passwords are kept, whereas
 * certificates and a random Pod annotation are generated again.
 */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { CONFIG_MAPS, type ConfigMap, NAMESPACES, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { CRDS } from "../../../shared/cluster/deletion/reader.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { type Application, CHART, testBoth, testRelease } from "../incidents/rollback_contents.ts";
import { databaseChart, LOOKED_UP, RANDOM, readDatabase, readPassword, STATEFUL_SETS } from "./database_chart.ts";

const namespace = "default";
const RENEWED = {
  "web/templates/tls.yaml": `{{ $ca := genCA "ca" 365 }}
{{ $cert := genSignedCert "web" nil (list "a.example") 365 $ca }}
apiVersion: v1
kind: Secret
metadata: {name: tls}
data: {crt: {{ b64enc $cert.Cert }}, key: {{ b64enc $cert.Key }}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: trust}
data: {caBundle: {{ b64enc $ca.Cert }}}`,
  "web/templates/worker.yaml": `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: worker}
spec:
  serviceName: worker
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}, annotations: {rollme: {{ randAlphaNum 5 | quote }}}}
    spec: {containers: [{name: worker, image: "worker:1"}]}`,
};

async function readState(app: Application): Promise<Record<string, unknown>> {
  const worker = await app.cluster.get<Unstructured>(STATEFUL_SETS, { namespace, name: "worker" });
  const trust = await app.cluster.get<ConfigMap>(CONFIG_MAPS, { namespace, name: "trust" });
  const { crt, key } = (await app.readSecret("tls"))!;
  assert.ok(new X509Certificate(crt!).verify(new X509Certificate(atob(trust.data!["caBundle"]!)).publicKey));
  return {
    password: await readPassword(app),
    database: (await readDatabase(app))!.spec,
    worker: worker.spec,
    crt,
    key,
  };
}

async function listChanges(app: Application, change: () => Promise<unknown>): Promise<string[]> {
  const before = await readState(app);
  await change();
  const after = await readState(app);
  return Object.keys(before).filter((name) => JSON.stringify(before[name]) !== JSON.stringify(after[name]));
}

async function countRollouts({ fleet, release }: Application): Promise<number> {
  return (await fleet.convoy.client.get<Release>(RELEASES, { namespace, name: release })).status!.history!.length;
}

testBoth("an upgrade keeps a password and renews a certificate, and a README starts no rollout", {
  ...databaseChart(RANDOM),
  ...RENEWED,
}, async (app) => {
  const { fleet } = app;
  await app.create("web");
  await app.expect("1");
  const renewed = ["worker", "crt", "key"];
  assert.deepEqual(await listChanges(app, () => app.deploy("2")), renewed);
  const commit = (files: Record<string, string>) => async () =>
    await app.run(`wait ${app.target} --revision ${await fleet.commit(files)}`);
  assert.deepEqual(await listChanges(app, commit({ "web/README.md": "A chart" })), []);
  assert.equal(await countRollouts(app), 2);
  assert.deepEqual(await listChanges(app, () => app.rollBack("1")), renewed);
});

testRelease("a new host name, value or chart version alone is an upgrade, as the plan says", {
  ...databaseChart(RANDOM),
  ...RENEWED,
}, async (app) => {
  const { fleet } = app;
  await app.create("web");
  await app.expect("1");
  const predict = async (files: Record<string, string>): Promise<string[]> =>
    (await fleet.plan(files)).releases.flatMap(({ consequences }) => consequences)
      .filter(({ type }) => type !== "Image").map(({ type, object }) => `${type} ${object?.name}`).sort();
  assert.deepEqual(await predict({ "web/README.md": "A chart" }), []);
  assert.deepEqual(await predict({ "web/values.yaml": "version: '2'" }), ["Restart web", "Restart worker"]);
  const version = { "web/Chart.yaml": CHART["web/Chart.yaml"].replace("1.0.0", "1.0.1") };
  assert.deepEqual(await predict(version), ["Restart worker"]);
  const value = { "web/values.yaml": "version: '1'\nunused: true" };
  assert.deepEqual(await predict(value), ["Restart worker"]);
  const host = { "web/templates/tls.yaml": RENEWED["web/templates/tls.yaml"].replace("a.example", "b.example") };
  for (const files of [version, value, host]) {
    const commit = async () => await app.run(`wait web --revision ${await fleet.commit(files)}`);
    assert.deepEqual(await listChanges(app, commit), ["worker", "crt", "key"]);
  }
  assert.equal(new X509Certificate((await app.readSecret("tls"))!["crt"]!).subjectAltName, "DNS:b.example");
});

testBoth(
  "the first upgrade of a chart that looks up its password restarts no database",
  databaseChart(LOOKED_UP),
  async (app) => {
    await app.create("web");
    await app.expect("1");
    const { spec } = (await readDatabase(app))!;
    for (const version of ["2", "3"]) {
      await app.deploy(version);
      assert.deepEqual((await readDatabase(app))!.spec, spec);
    }
    const secret = databaseChart(LOOKED_UP)["web/templates/secret.yaml"]!.replace("from-git", "changed");
    await app.deploy("4", { "web/templates/secret.yaml": secret });
    assert.notDeepEqual((await readDatabase(app))!.spec, spec);
  },
);

testRelease(
  "a rollout that waits keeps its Render when Convoy restarts",
  { ...databaseChart(RANDOM), ...RENEWED },
  async (app) => {
    const { fleet, fleet: { convoy } } = app;
    const readNext = async () =>
      `${(await convoy.client.get<Release>(RELEASES, { namespace, name: "web" })).status?.next?.renderRef}`;
    await app.create("web");
    await app.expect("1");
    await app.run("pause web");
    await fleet.commit({ "web/values.yaml": "version: '2'" });
    await fleet.until(readNext, /^sha256/);
    const next = await readNext();
    convoy.killProcess("manager");
    convoy.startProcess("manager");
    await fleet.run(60);
    assert.equal(await readNext(), next);
  },
);

testRelease("a new CRD that the chart tests for changes no password", {
  ...databaseChart(RANDOM),
  "web/templates/monitor.yaml": `apiVersion: v1
kind: ConfigMap
metadata: {name: monitor}
data: {version: "{{ .Capabilities.APIVersions.Has "example.com/v1" }}"}`,
}, async (app) => {
  await app.create("web", { interval: "30s" });
  await app.expect("1");
  const before = [await readPassword(app), (await readDatabase(app))!.spec];
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }];
  await app.cluster.create(CRDS, {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: CRDS.kind,
    metadata: { name: "monitors.example.com" },
    spec: { group: "example.com", scope: "Namespaced", names: { kind: "Monitor", plural: "monitors" }, versions },
  } as Unstructured);
  await app.fleet.run(600);
  await app.fleet.expect({ monitor: "true -" });
  assert.deepEqual([await readPassword(app), (await readDatabase(app))!.spec], before);
});

testRelease(
  "keepGenerated: false replaces the password, and a rollback restores it",
  databaseChart(RANDOM),
  async (app) => {
    await app.create("web", { render: { helm: { keepGenerated: false } } });
    await app.expect("1");
    const first = await readPassword(app);
    await app.deploy("2");
    assert.notEqual(await readPassword(app), first);
    await app.rollBack("1");
    assert.equal(await readPassword(app), first);
  },
);

testBoth(
  "a rollback restores a generated password that a commit has replaced",
  databaseChart(`.Values.password | default (${RANDOM})`),
  async (app) => {
    await app.create("web");
    await app.expect("1");
    const first = await readPassword(app);
    await app.deploy("2", { "web/values.yaml": "version: '2'\npassword: careless" });
    assert.equal(await readPassword(app), "careless");
    await app.rollBack("1");
    assert.equal(await readPassword(app), first);
  },
);

testRelease(
  "a chart with Argo CD's settings keeps its lookups",
  databaseChart('(lookup "v1" "ConfigMap" "default" "web").kind | default "none"'),
  async (app) => {
    await app.create("web", { render: { argocd: { application: "web" } } });
    await app.expect("1");
    await app.deploy("2");
    assert.equal(await readPassword(app), "ConfigMap");
  },
);

for (const [source, password] of Object.entries({ "looks up": LOOKED_UP, "generates": RANDOM })) {
  testRelease(
    `nothing overwrites a rotated password that the chart ${source}`,
    databaseChart(password),
    async (app) => {
      const { fleet } = app;
      const rotate = async (text: string, reapply: () => Promise<unknown>): Promise<void> => {
        await app.edit("Secret", "db", { password: text });
        await app.edit("Secret", "supplied", { password: "edited" });
        await reapply();
        await fleet.until(async () => `${await readPassword(app, "supplied")}`, /from-git/);
        await fleet.run(30);
        assert.equal(await readPassword(app), text);
        assert.match(await fleet.describe(RELEASES, "web", "InSync"), /^InSync/);
      };
      await app.create("web");
      await app.expect("1");
      await rotate("before-a-sync", () => app.run("sync web --wait"));
      const retried = await fleet.commit({ "web/values.yaml": "version: '2'" });
      await app.expect("2");
      await app.rollBack("1");
      await rotate("before-a-retry", async () => {
        await app.run("unpin web");
        await app.run(`sync web --revision ${retried}`);
        await fleet.expect({ web: "2 -" });
      });
      await fleet.commit({ "web/templates/broken.yaml": "{{ broken" });
      await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^RenderFailed/);
      await rotate("with-a-broken-commit", () => fleet.output("sync web"));
      await app.deploy("3", { "web/templates/broken.yaml": undefined });
      await app.create("web", { drift: { mode: "Correct" } });
      await fleet.run(10);
      await rotate("with-drift-correction", () => fleet.run(30));
    },
  );

  testRelease(
    `a rollout that waits or fails leaves a rotated password that the chart ${source}`,
    databaseChart(password),
    async (app) => {
      const { fleet } = app;
      await app.create("web");
      await app.expect("1");
      await app.run("pause web");
      const late = "{apiVersion: v1, kind: ConfigMap, metadata: {name: late, namespace: late}}";
      await fleet.commit({ "web/values.yaml": "version: '2'", "web/templates/late.yaml": late });
      await fleet.run(30);
      await app.edit("Secret", "db", { password: "while-paused" });
      await app.run("unpause web");
      await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /late.*does not exist/);
      assert.equal(await readPassword(app), "while-paused");
      await app.edit("Secret", "db", { password: "while-failing" });
      await app.cluster.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "late" } });
      await app.expect("2");
      await app.run("restart web");
      await fleet.run(30);
      assert.equal(await readPassword(app), "while-failing");
    },
  );

  testBoth(
    `the rollback of a careless commit leaves a rotated password that the chart ${source}`,
    databaseChart(password),
    async (app) => {
      await app.create("web");
      await app.expect("1");
      await app.edit("Secret", "db", { password: "rotated" });
      await app.deploy("2", { "web/values.yaml": "version: '2'\nnoDatabase: true" });
      await app.rollBack("1");
      assert.equal(await readPassword(app), "rotated");
    },
  );
}

testRelease("a sync copies the new password of another application's Secret", {
  ...databaseChart('(lookup "v1" "Secret" "default" "other").data.password | b64dec'),
}, async (app) => {
  const stringData = { password: "first" };
  await app.cluster.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace, name: "other" },
    stringData,
  });
  await app.create("web");
  await app.expect("1");
  await app.edit("Secret", "other", { password: "second" });
  await app.run("sync web --wait");
  assert.equal(await readPassword(app), "second");
  await app.edit("Secret", "other", { password: "third" });
  await app.deploy("2");
  assert.equal(await readPassword(app), "third");
});
