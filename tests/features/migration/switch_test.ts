/** Tests `convoy switch` on simulated clusters. `tests/external/switch` has the tests with the real controllers. */
import assert from "node:assert/strict";
import { APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { readRecord } from "../../../cli/switch/record.ts";
import { API_VERSION, CONFIG_MAPS, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import { AUTOMATED, CASCADE } from "../../support/switch/argocd.ts";
import { observingSpec, SimulatedArgoCd } from "../../support/switch/simulated_argocd.ts";
import { configMap } from "../../harness/manifests.ts";
import { targetResource } from "../../harness/system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const HOOK = `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: apps, annotations: {argocd.argoproj.io/hook: PreSync}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: hook}]}}}
`;

async function start(spec: object = {}): Promise<SimulatedArgoCd> {
  const argo = await SimulatedArgoCd.start();
  await argo.deploy("api");
  await argo.observe("api", spec);
  return argo;
}

async function editMap(argo: SimulatedArgoCd, version: string): Promise<void> {
  const body = { data: { version } };
  await argo.cluster.patch(CONFIG_MAPS, { namespace: "apps", name: "api" }, { type: "merge", body });
}

Deno.test("a switch, the way back and the removal continue after an interruption at every write", async () => {
  await using argo = await start({ syncPolicy: "Manual" });
  const { uid } = (await argo.readMap("api")).metadata;
  argo.onTick = async () => assert.ok((await argo.listWriters("api")).length < 2, "both tools apply");
  const assertReturned = async (): Promise<void> => {
    const { metadata, spec } = (await argo.readApplication("api"))!;
    assert.deepEqual(await argo.listWriters("api"), ["Argo CD"]);
    assert.deepEqual(spec.syncPolicy?.automated, AUTOMATED);
    assert.ok(metadata.finalizers?.includes(CASCADE));
    assert.equal(metadata.annotations?.["convoy.kumodo.io/switch"], undefined);
  };
  const interrupt = async (flags: string, writes: number): Promise<boolean> => {
    const { code, err } = await argo.execute(`switch api --yes --timeout 20${flags}`, writes);
    await argo.onTick!();
    if ((await argo.listWriters("api")).length === 0) {
      assert.match(err, /unknown wh(o|ether Argo CD) deploys.*\n.*Continue with/);
    }
    await argo.system.advance(10);
    return code !== 0;
  };
  let writes = 0;
  for (let wasInterrupted = true; wasInterrupted;) {
    writes++;
    await interrupt("", writes);
    await argo.run("switch api --back --yes");
    await assertReturned();

    wasInterrupted = await interrupt("", writes);
    await argo.run("switch api --yes");
    assert.deepEqual(await argo.listWriters("api"), ["Convoy"]);
    await interrupt(" --back", writes);
    await argo.run("switch api --yes");
    assert.deepEqual(await argo.listWriters("api"), ["Convoy"]);
    await argo.run("wait api");

    wasInterrupted = await interrupt(" --back", writes) || wasInterrupted;
    await argo.run("switch api --back --yes");
    await assertReturned();
  }
  assert.equal(writes, 5);
  assert.match(await argo.run("switch api --finish --yes", 1), /is not stopped/);
  await argo.run("switch api --yes");
  assert.match(await argo.run("switch api"), /No steps/);
  await argo.patchApplication("api", { metadata: { finalizers: [CASCADE] } });
  while (await interrupt(" --finish", 1));
  assert.equal(await argo.readApplication("api"), undefined);
  assert.equal((await argo.readMap("api")).metadata.uid, uid);
});

Deno.test("the plan names the Releases, hooks and leftover objects of an Application, and changes nothing", async () => {
  await using argo = await SimulatedArgoCd.start();
  await argo.deploy("shop", ["api", "db", "old"]);
  await argo.push({ "api/hook.yaml": HOOK });
  await argo.observe("db");
  await argo.observe("api", { dependsOn: [{ name: "db" }] });
  const before = await argo.readApplication("shop");
  argo.isRunning = false;
  const plan = await argo.run("switch api --dry-run");
  assert.match(plan, /From Argo CD's Application default\/shop to Releases default\/db, default\/api:/);
  assert.match(plan, /Release default\/api runs these hooks: Job migrate \(PreApply\)/);
  assert.match(plan, /no tool updates them: ConfigMap apps\/old\./);
  assert.match(await argo.run("switch api", 2), /pass --yes/);
  await argo.run("switch api --back --finish", 2);
  assert.deepEqual(await argo.readApplication("shop"), before);

  argo.isRunning = true;
  const { code, out } = await argo.execute("switch api --yes --reason moved -o json");
  assert.equal(code, 0);
  assert.ok(JSON.parse(out).groups[0].steps.every(({ done }: { done: boolean }) => done));
  assert.deepEqual([await argo.listWriters("shop", "api"), await argo.listWriters("shop", "db")], [["Convoy"], [
    "Convoy",
  ]]);
  assert.match(await argo.run("history api"), /moved/);

  const readHook = async (): Promise<string | undefined> =>
    (await argo.cluster.get(JOBS, { namespace: "apps", name: "migrate" })).metadata.uid;
  const first = await readHook();
  await argo.run("switch api --back --yes");
  await argo.system.advance(10);
  assert.match(await argo.run("switch api --yes"), /default\/api runs no hooks/);
  assert.equal(await readHook(), first);
});

Deno.test("the plan does not call a CRD left over if the Release updates it from crds/", async () => {
  await using argo = await SimulatedArgoCd.start();
  await argo.deploy("api");
  const { group, plural } = APPLICATIONS;
  const crd = { group: "apiextensions.k8s.io", kind: "CustomResourceDefinition", name: `${plural}.${group}` };
  const resources = [{ kind: "ConfigMap", namespace: "apps", name: "api" }, crd];
  await argo.patchApplication("api", { status: { resources } });
  await argo.push({
    "chart/Chart.yaml": "{apiVersion: v2, name: api, version: 1.0.0}",
    "chart/templates/map.yaml": configMap("api", { version: "1" }),
    "chart/crds/crd.yaml": `{apiVersion: ${crd.group}/v1, kind: ${crd.kind}, metadata: {name: ${crd.name}}}`,
  });
  await argo.observe("api", observingSpec("chart"));
  assert.match(await argo.run("switch api --dry-run"), /no tool updates them: CustomResourceDefinition/);
  await argo.observe("api", { ...observingSpec("chart"), render: { helm: { upgradeCRDs: true } } });
  assert.doesNotMatch(await argo.run("switch api --dry-run"), /no tool updates/);
});

Deno.test("status tells which Releases can switch, and a switch refuses the others", async () => {
  await using argo = await start();
  await argo.deploy("db");
  await argo.observe("db");
  await argo.push({ "db/map.yaml": configMap("db", { version: "2" }) });
  await argo.observe("new", { cluster: { name: "staging" }, source: { git: { repository: "missing" } } });
  const status = await argo.run("status");
  assert.match(status, /Release api on prod.*\n.* match the Render/);
  assert.match(status, /Release db on prod.*\n.* differs from the render/);
  assert.match(status, /Release new on staging.*\n.* not found/);
  assert.doesNotMatch(status, /changed by/);
  assert.match(await argo.run("status --state matching"), /\bapi\b/);
  assert.match(await argo.run("status --state differing"), /\bdb\b/);
  assert.match(await argo.run("switch api db --yes", 1), /Release default\/db differs from its cluster/);
  assert.match(await argo.run("switch new --yes", 1), /has not rendered anything yet/);
  assert.deepEqual(await argo.listWriters("api"), ["Argo CD"]);
});

Deno.test("a switch refuses a takeover that would be held back or would prune", async () => {
  await using argo = await start();
  const assertRefused = async (cause: RegExp): Promise<void> => {
    await argo.system.advance(10);
    assert.match(await argo.run("switch api --yes", 1), cause);
    assert.deepEqual(await argo.listWriters("api"), ["Argo CD"]);
  };
  await argo.run("pause cluster/prod --freeze --for 1h --reason sale");
  await assertRefused(/Cluster prod is frozen/);
  await argo.run("unpause cluster/prod --freeze");
  await argo.observe("api", { dependsOn: [{ name: "db" }] });
  await assertRefused(/would wait for Release db: it does not exist/);
  await argo.observe("api");
  await argo.run("pause api");
  await assertRefused(/is paused/);
  await argo.run("unpause api");
  await argo.system.advance(10);

  await argo.run("switch api --yes");
  await argo.push({ "api/extra.yaml": configMap("extra", {}) });
  assert.match(await argo.run("switch api --back --yes"), /warning: .* no tool updates them: ConfigMap apps\/extra/);
  await argo.push({ "api/extra.yaml": "" });
  await assertRefused(/would prune ConfigMap apps\/extra/);
});

Deno.test("Convoy takes over only after Argo CD has stopped, and only if the cluster still matches", async () => {
  await using argo = await start();
  argo.isRunning = false;
  assert.match(await argo.run("switch api --yes --timeout 10", 1), /has not refreshed.*\nArgo CD deploys/);
  assert.deepEqual(await argo.listWriters("api"), ["Argo CD"]);
  argo.isRunning = true;
  await argo.patchApplication("api", { operation: { sync: {} } });
  assert.match(await argo.run("switch api --yes --timeout 10", 1), /a sync is in progress/);

  argo.onTick = async () => {
    argo.onTick = undefined;
    await editMap(argo, "2");
    await argo.patchApplication("api", { operation: null });
  };
  assert.match(await argo.run("switch api --yes", 1), /done: Make Argo CD skip[^]*differs from its cluster/);
  assert.deepEqual(await argo.listWriters("api"), ["Argo CD"]);
  assert.equal((await argo.readMap("api")).data?.["version"], "2");

  await editMap(argo, "1");
  await argo.system.advance(10);
  await argo.execute("switch api --yes --timeout 5", 1);
  assert.match(await argo.run("switch api --dry-run"), /unfinished, so it is possible that neither tool updates/);
});

Deno.test("a dependency that waits for its first sync switches before its dependent", async () => {
  await using argo = await start({ dependsOn: [{ name: "db" }] });
  await argo.deploy("db");
  await argo.observe("db", { syncPolicy: "Manual" });
  await argo.execute("switch db --yes --timeout 20", 3);
  await argo.system.advance(10);
  await argo.run("switch api db --yes --timeout 30");
  assert.deepEqual(await argo.listWriters("api"), ["Convoy"]);
});

Deno.test("the way back refuses a sync that would replace a generated password or recreate objects", async () => {
  await using argo = await start();
  await argo.patchApplication("api", { spec: { ignoreDifferences: [{ kind: "Secret", jsonPointers: ["/data"] }] } });
  await argo.run("switch api --yes");
  assert.match(await argo.run("switch api --back --yes", 1), /Add RespectIgnoreDifferences=true/);
  const syncOptions = ["RespectIgnoreDifferences=true", "Replace=true", "Force=true"];
  await argo.patchApplication("api", { spec: { syncPolicy: { syncOptions } } });
  assert.match(await argo.run("switch api --back --yes", 1), /would delete and recreate/);
  assert.deepEqual(await argo.listWriters("api"), ["Convoy"]);
});

Deno.test("the way back also reads the sync options of objects, and the ignore rules in argocd-cm", async () => {
  await using argo = await start();
  await argo.run("switch api --yes");
  const annotations = "annotations: {argocd.argoproj.io/sync-options: 'Force=true, Replace=true'}";
  await argo.push({
    "api/secret.yaml": `{apiVersion: v1, kind: Secret, metadata: {name: db, namespace: apps, ${annotations}}}`,
  });
  await argo.run("sync api --wait");
  const data = { "resource.customizations.ignoreDifferences._Secret": "jsonPointers: [/data]" };
  const metadata = { namespace: "default", name: "argocd-cm" };
  await argo.cluster.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata, data });
  const output = await argo.run("switch api --back --yes", 1);
  assert.match(output, /Add RespectIgnoreDifferences=true/);
  assert.match(output, /would delete and recreate Secret apps\/db/);
  assert.deepEqual(await argo.listWriters("api"), ["Convoy"]);
});

Deno.test("a child does not switch if its parent would stall, and a parent does not return to recreate it", async () => {
  await using argo = await start();
  await argo.deploy("root");
  await argo.observe("root");
  const resources = [
    { group: "argoproj.io", kind: "Application", namespace: "default", name: "api", status: "Synced" },
    { kind: "ConfigMap", namespace: "apps", name: "root", syncWave: 1 },
  ];
  await argo.patchApplication("root", { status: { resources } });
  await argo.patchApplication("api", { status: { health: { status: "Progressing" } } });
  assert.match(await argo.run("switch api --yes", 1), /later sync waves of Application default\/root/);
  await argo.run("switch api root --yes");
  await argo.run("switch api --finish --yes");
  assert.match(await argo.run("switch root --back --yes", 1), /would create the Applications default\/api/);
  assert.deepEqual(await argo.listWriters("root"), ["Convoy"]);
});

Deno.test("a Release in Git switches and returns with the commits that the command prints", async () => {
  await using argo = await SimulatedArgoCd.start();
  await argo.deploy("api");
  const commit = (observeOnly: boolean): Promise<void> => {
    const spec = { ...observingSpec("api"), observeOnly };
    const metadata = { namespace: "default", name: "api" };
    return argo.push({ "hub/api.yaml": JSON.stringify({ apiVersion: API_VERSION, kind: "Release", metadata, spec }) });
  };
  await commit(true);
  await argo.run(
    `bootstrap --git ${(argo.system.platform.sources.specs.git as { url: string }).url} --path hub`,
  );
  await argo.system.advance(20);
  assert.match(
    await argo.run("switch api --yes", 1),
    /until you commit[^]*Set spec.observeOnly to false in Release default\/api.*\n.*"convoy switch api --back"/,
  );
  assert.deepEqual(await argo.listWriters("api"), []);
  assert.equal(readRecord((await argo.readApplication("api"))!)!.until, undefined);
  await commit(false);
  await argo.run("sync fleet --wait");
  await argo.run("switch api --yes");
  assert.deepEqual(await argo.listWriters("api"), ["Convoy"]);

  assert.match(await argo.run("switch api --back --yes", 1), /Change first:\n.*observeOnly to true/);
  await commit(true);
  await argo.run("sync fleet --wait");
  await argo.run("switch api --back --yes");
  assert.deepEqual(await argo.listWriters("api"), ["Argo CD"]);
});

Deno.test("members of a ReleaseSet switch by an override, also from an Argo CD on another cluster", async () => {
  await using argo = await SimulatedArgoCd.start();
  await argo.deploy("api");
  await argo.deploy("remote", ["api"], { name: "staging" });
  const { cluster: _, ...spec } = observingSpec("api") as { cluster: object };
  await argo.system.apply(RELEASE_SETS, "api", {
    spec: { clusters: { names: ["staging", "prod"] }, template: { spec } },
  });
  await argo.system.advance(30);
  const file = `${argo.system.platform.dir}/argocd`;
  await Deno.writeTextFile(file, argo.system.platform.clusters["prod"]!.kubeconfig);
  const readWriters = async (): Promise<string> =>
    `${await argo.listWriters("remote", "api-staging")}, ${await argo.listWriters("api", "api-prod")}`;

  assert.match(await argo.run("switch api-staging --yes", 1), /pass that cluster with --tool-context/);
  await argo.run(`switch api-staging --yes --tool-kubeconfig ${file}`);
  assert.equal(await readWriters(), "Convoy, Argo CD");
  await argo.run(`switch -l convoy.kumodo.io/release-set=api --yes --tool-kubeconfig ${file}`);
  assert.equal(await readWriters(), "Convoy, Convoy");
  const set = await argo.system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: "default", name: "api" });
  assert.deepEqual(set.spec.overrides, [{ clusters: { names: ["staging", "prod"] }, spec: { observeOnly: false } }]);
  await argo.run("switch api-prod --back --yes");
  assert.equal(await readWriters(), "Convoy, Argo CD");
});

Deno.test("Argo CD stays stopped while an override waits for its approval", async () => {
  await using argo = await SimulatedArgoCd.start();
  await argo.deploy("api");
  const { cluster: _, ...template } = observingSpec("api") as { cluster: object };
  const spec = { clusters: { names: ["prod"] }, template: { spec: template } };
  await argo.system.apply(RELEASE_SETS, "api", { spec });
  await argo.system.advance(30);
  await argo.system.apply(RELEASE_SETS, "api", { spec: { ...spec, strategy: { steps: [{ approval: "Required" }] } } });
  await argo.system.advance(10);
  for (const _run of ["writes the override", "finds it"]) {
    assert.match(await argo.run("switch api-prod --yes --timeout 5", 1), /approval.*\nNeither Argo CD nor Convoy/);
    assert.deepEqual(await argo.listWriters("api", "api-prod"), []);
  }
});

Deno.test("a set's closed window blocks a switch, and no pending override outlives the opposite direction", async () => {
  await using argo = await SimulatedArgoCd.start();
  await argo.deploy("api");
  const { cluster: _, ...spec } = observingSpec("api") as { cluster: object };
  await argo.system.apply(RELEASE_SETS, "api", { spec: { clusters: { names: ["prod"] }, template: { spec } } });
  await argo.system.advance(30);
  const key = { namespace: "default", name: "api" };
  const patchSet = async (spec: object): Promise<void> => {
    await argo.system.client.patch(RELEASE_SETS, key, { type: "merge", body: { spec } });
    await argo.system.advance(30);
  };
  const hour = (new Date().getUTCHours() + 12) % 24;
  const closed = { strategy: { windows: [{ schedule: `0 ${hour} * * *`, duration: "1m" }] } };
  const open = { strategy: { windows: null } };
  const override = (observeOnly: boolean) => ({
    overrides: [{ clusters: { names: ["prod"] }, spec: { observeOnly } }],
  });

  await patchSet(closed);
  assert.match(await argo.run("switch api-prod --yes --timeout 10", 1), /next window opens[^]*Nothing was changed/);
  // The window can also close while the command runs.
  await patchSet(override(false));
  await argo.run("switch api-prod --back --yes");
  await patchSet(open);
  assert.deepEqual(await argo.listWriters("api", "api-prod"), ["Argo CD"]);

  await argo.run("switch api-prod --yes");
  await patchSet({ ...closed, ...override(true) });
  await argo.run("switch api-prod --yes");
  await patchSet(open);
  assert.deepEqual(await argo.listWriters("api", "api-prod"), ["Convoy"]);
});

Deno.test("the way back refuses to undo a pin", async () => {
  await using argo = await start();
  await argo.run("switch api --yes");
  await argo.run("pin api --wait");
  assert.match(await argo.run("switch api --back --yes", 1), /is pinned/);
  await argo.run("unpin api --wait");
  await argo.run("switch api --back --yes");
});
