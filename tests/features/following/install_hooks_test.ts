/**
 * Argo CD runs a chart's install hooks in every sync. So does a Release that was converted from an Argo CD Application.
 */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { CONFIG_MAPS, GIT_REPOSITORIES, SECRETS } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { keepHookJobs } from "../../../shared/convert/follow/hook_jobs.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, startFleet, versioned } from "../../harness/simulated_fleet.ts";
import { workload } from "../../support/builtin/simcluster.ts";
import { FollowingRoot } from "../../support/following/root.ts";
import { application, REPO_URL } from "../../support/import/argocd.ts";

const JOBS = { group: "batch", version: "v1", plural: "jobs", kind: "Job", namespaced: true };
const namespace = "default";
const annotations = { "helm.sh/hook": "pre-install" };
const TAG = "{{ .Values.tag }}";
const asHook = (object: JsonObject): string =>
  JSON.stringify({ ...object, metadata: { ...object.metadata as object, annotations } });
const LOGIN = { apiVersion: "v1", kind: "Secret", metadata: { name: "login", namespace, annotations } };
const CHART = {
  "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
  "web/values.yaml": "tag: 1",
  "web/templates/web.yaml": versioned("web", TAG),
  "web/templates/settings.yaml": asHook(JSON.parse(versioned("settings", TAG))),
  "web/templates/setup.yaml": asHook(workload("Job", "setup", {}, `setup:${TAG}`)),
  "web/templates/login.yaml": asHook({
    ...LOGIN,
    stringData: { tag: TAG, password: "{{ randAlphaNum 16 }}", key: "{{ (genCA `ca` 1).Key | b64enc }}" },
  }),
};

function testChart(name: string, run: (fleet: SimulatedFleet) => Promise<void>): void {
  Deno.test(name, async () => {
    await using stack = new AsyncDisposableStack();
    const prepare = async (fleet: SimulatedFleet): Promise<void> => {
      await fleet.commit(CHART);
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    };
    await run(await startFleet(stack, ["c1"], { prepare, repeatsRenders: true, usesRegistries: true }));
  });
}

async function read({ platform }: SimulatedFleet): Promise<{ job: string | undefined; login: object }> {
  const { client } = platform.clusters["c1"]!;
  const job = await ignoreNotFound(client.get(JOBS, { namespace, name: "setup" }));
  const { metadata: { uid }, data } = await client.get<Unstructured>(SECRETS, { namespace, name: "login" });
  return { job: /setup:\d/.exec(JSON.stringify(job))?.[0], login: { uid, ...data as object } };
}

testChart("after a switch, install hooks follow Git and keep their generated values", async (fleet) => {
  const data = { tag: btoa("1"), password: btoa("generatedEarlier"), key: btoa("a2V5") };
  await fleet.platform.clusters["c1"]!.client.create(SECRETS, { ...LOGIN, data }, {
    fieldManager: "argocd-controller",
  });
  await fleet.platform.clusters["c1"]!.client.create(CONFIG_MAPS, JSON.parse(versioned("web", "1")), {
    fieldManager: "argocd-controller",
  });
  const { login } = await read(fleet);
  const entry = application("web", {}, {
    destination: { name: "in-cluster", namespace },
    syncPolicy: { automated: {} },
  });
  const root = await FollowingRoot.create(fleet, { tool: "ArgoCD", url: REPO_URL, objects: [entry], files: {} });
  await root.recordSwitched("Application argocd/web");
  await fleet.expect({ web: "1" });
  await root.push({ "web/values.yaml": "tag: 2" });
  await fleet.expect({ web: "2", settings: "2" }, 10);
  assert.deepEqual(await read(fleet), { job: "setup:2", login: { ...login, tag: btoa("2") } });
  assert.doesNotMatch(await fleet.output("status web.c1"), /install hooks/);

  await fleet.cli("rollback", "web.c1");
  await fleet.expect({ web: "1", settings: "1" }, 10);
  assert.deepEqual(await read(fleet), { job: "setup:2", login });
});

for (const keepGenerated of [true, undefined, false]) {
  testChart(`an earlier import names its install Jobs, with keepGenerated ${keepGenerated}`, async (fleet) => {
    const render = { argocd: { application: "web" }, helm: { keepGenerated } };
    await fleet.applyRelease("web", "c1", { ...inGit("web"), render });
    await fleet.expect({ web: "1" }, 10);
    const { login } = await read(fleet);
    await fleet.commit({ "web/values.yaml": "tag: 2" });
    await fleet.expect({ web: "2", settings: "2" }, 10);
    assert.deepEqual(await read(fleet), { job: "setup:1", login: { ...login, tag: btoa("2") } });
    assert.match(await fleet.output("status web"), /do not run the install hooks Job setup, which .*runAllHooks: true/);
  });
}

testChart("only the certificates of an install hook are not renewed", async (fleet) => {
  const certificate = (name: string, metadata: string) =>
    `{{ $ca := genCA "ca" 9 }}{{ $cert := genSignedCert "web" nil nil 9 $ca }}
{apiVersion: v1, kind: Secret, metadata: {name: ${name}, ${metadata} }, data: {crt: {{ b64enc $cert.Cert }} }}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}}, data: {crt: {{ b64enc $ca.Cert }} }}`;
  const { client } = fleet.platform.clusters["c1"]!;
  async function readCertificate(name: string): Promise<string> {
    const [leaf, ca] = await Promise.all([SECRETS, CONFIG_MAPS].map(async (resource) => {
      const { data } = await client.get<Unstructured>(resource, { namespace, name });
      return new X509Certificate(atob((data as { crt: string }).crt));
    }));
    assert.ok(leaf!.verify(ca!.publicKey), name);
    return leaf!.fingerprint;
  }
  await fleet.commit({
    "web/templates/a.yaml": certificate("renewed", ""),
    "web/templates/b.yaml": certificate("kept", `annotations: ${JSON.stringify(annotations)}`),
    "web/templates/c.yaml": certificate("also-renewed", ""),
    "web/templates/rollme.yaml": versioned("rollme", "{{ randAlphaNum 8 }}"),
  });
  const names = ["renewed", "kept", "also-renewed", "rollme"];
  const readRandom = async () => (await client.get<Unstructured>(CONFIG_MAPS, { namespace, name: "rollme" })).data;
  const readAll = () => Promise.all([...names.slice(0, -1).map(readCertificate), readRandom().then(JSON.stringify)]);
  await fleet.run(10);
  await fleet.applyRelease("web", "c1", { ...inGit("web"), render: { argocd: { application: "web" } } });
  await fleet.cli("wait", "web");
  const before = await readAll();
  await fleet.cli("wait", "web", "--revision", await fleet.commit({ "web/values.yaml": "tag: 2" }));
  const after = await readAll();
  assert.deepEqual(names.filter((_, at) => before[at] === after[at]), ["kept"]);
});

Deno.test("an application that was switched without its install Jobs gets them once it observes", () => {
  const runs = (observeOnly: boolean, last?: JsonObject): boolean => {
    const spec = { observeOnly, render: { argocd: { runAllHooks: true } } };
    keepHookJobs(spec, last);
    return spec.render.argocd.runAllHooks === true;
  };
  const earlier = { observeOnly: false, render: { argocd: {} } };
  assert.equal(runs(false, earlier), false);
  assert.equal(runs(true, earlier), true);
  assert.equal(runs(false, { ...earlier, observeOnly: true }), true);
  assert.equal(runs(false, { ...earlier, render: { argocd: { runAllHooks: true } } }), true);
  assert.equal(runs(false), true);
});
