/** Drift correction backs off per object and keeps the order of waves. Mode Report corrects nothing. */
import assert from "node:assert/strict";
import { statusResponse } from "../../../apiserver/generic/codec/responses.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  type GitRepository,
  RELEASE_INVENTORIES,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import {
  files,
  getRelease,
  inWave,
  MINUTE,
  readCondition,
  SPEC,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";

const CORRECT = { drift: { mode: "Correct" } };
const SHOP = { namespace: "default", name: "shop" };
const key = (name: string) => ({ namespace: "apps", name });
const config = (name: string) => configMap(name, { a: "1" });

async function read({ targetClient }: Simulation, name: string): Promise<string | undefined> {
  const { items } = await targetClient.list<Unstructured & { data: { a: string } }>(CONFIG_MAPS, { namespace: "apps" });
  return items.find(({ metadata }) => metadata.name === name)?.data.a;
}

function edit({ targetClient }: Simulation, name: string, fields: object = {}): Promise<unknown> {
  const body = { data: { a: "edited" }, ...fields };
  return targetClient.patch(CONFIG_MAPS, key(name), { type: "merge", body }, { fieldManager: "other-operator" });
}

function remove({ targetClient }: Simulation, name: string): Promise<unknown> {
  return targetClient.delete(CONFIG_MAPS, key(name));
}

async function advance(simulation: Simulation, ms: number): Promise<void> {
  const { clock } = simulation;
  const end = clock.now() + ms;
  for (await simulation.settle(); clock.now() < end; await simulation.settle()) clock.moveTo(Math.min(clock.next, end));
}

for (
  const [verb, revert, message] of [
    [
      "changes",
      edit,
      /apps\/contested \(corrected repeatedly, then other-operator changed \/data\/a; .*spec\.drift\.ignore/,
    ],
    ["deletes", remove, /apps\/contested \(corrected repeatedly, then deleted;/],
  ] as const
) {
  Deno.test(`correction backs off for the one object that another manager ${verb}`, async () => {
    const manifests = { contested: config("contested"), other: inWave(config("other"), 1) };
    await using simulation = await startWithRelease(manifests, { ...CORRECT, interval: "10s" });
    const countCorrections = async (ms: number) => {
      let count = 0;
      for (let elapsed = 0; elapsed < ms; elapsed += 2_000) {
        await advance(simulation, 2_000);
        if (await read(simulation, "contested") !== "1") continue;
        count++;
        await revert(simulation, "contested");
      }
      return count;
    };
    await revert(simulation, "contested");
    assert.equal(await countCorrections(12_000), 3);
    assert.equal(await countCorrections(48_000), 2);
    assert.match(await readCondition(simulation, "InSync"), message);
    const { items } = await simulation.client.list<Unstructured>(targetResource("", "v1", "events", "Event"));
    assert.match(String(items.find((e) => e.type === "Warning" && e.reason === "CorrectionBackOff")?.message), message);

    assert.equal(await countCorrections(12_000), 1);
    simulation.kill("manager");
    await simulation.applyRelease({ ...SPEC, ...CORRECT, interval: "5s" });
    await revert(simulation, "other");
    assert.equal(await countCorrections(30_000), 0);
    assert.equal(await read(simulation, "other"), "1");

    if (revert === edit) await simulation.request("POST", "sync");
    else await simulation.push(files({ ...manifests, added: config("added") }));
    assert.ok(await countCorrections(14_000) >= 3);

    await simulation.runUntilIdle(MINUTE);
    simulation.clock.moveTo(simulation.clock.now() + 15 * MINUTE);
    await revert(simulation, "contested");
    await simulation.runUntilIdle(MINUTE);
    assert.deepEqual((await getRelease(simulation)).status?.corrections?.map(({ count }) => count), [1]);
  });
}

Deno.test("an object that cannot be corrected does not block the correction of others", async () => {
  const manifests = { stuck: config("stuck"), peer: config("peer"), later: inWave(config("later"), 1) };
  await using simulation = await startWithRelease(manifests, CORRECT);
  await edit(simulation, "stuck", { metadata: { finalizers: ["demo.example/wait"] } });
  await remove(simulation, "stuck");
  await advance(simulation, 10_000);
  await edit(simulation, "stuck");
  await advance(simulation, 10_000);
  assert.match(await readCondition(simulation, "Applied"), /apps\/stuck waits for its predecessor/);
  await edit(simulation, "peer");
  await remove(simulation, "later");
  await advance(simulation, 5_000);
  assert.deepEqual([await read(simulation, "peer"), await read(simulation, "later")], ["1", "1"]);
});

Deno.test("a deleted object waits until the recreated objects of earlier waves are healthy", async () => {
  await using simulation = await startWithRelease({ db: deployment("db"), app: inWave(config("app"), 1) }, CORRECT);
  await simulation.targetClient.delete(DEPLOYMENTS, key("db"));
  await remove(simulation, "app");
  await advance(simulation, 1_000);
  assert.match(await readCondition(simulation, "Applied"), /apps\/app waits for Deployment apps\/db to be healthy/);
  simulation.kill("manager", 0);
  await advance(simulation, 400);
  assert.equal(await read(simulation, "app"), undefined);
  await advance(simulation, 10_000);
  assert.equal(await read(simulation, "app"), "1");
  assert.match(await readCondition(simulation, "Applied"), /^True/);
});

Deno.test("in mode Report, an unchecked edit survives intervals, spec changes, new credentials and a lost inventory", async () => {
  await using simulation = await Simulation.start();
  const { client } = simulation;
  const expectEdit = async (after: string) => {
    await advance(simulation, 30_000);
    assert.equal(await read(simulation, "config"), "edited", after);
  };
  simulation.kill("observer", 2 * MINUTE);
  await simulation.push(files({ config: config("config") }));
  await simulation.applyRelease({ ...SPEC, interval: "10s" });
  await advance(simulation, 5_000);
  await edit(simulation, "config");
  await expectEdit("the interval");
  await advance(simulation, 2 * MINUTE);
  const ignore = [{ paths: ["/data/b"] }];
  for (const spec of [{ timeout: "9m" }, { suspend: true }, { suspend: false }, { drift: { ignore } }]) {
    await client.patch(RELEASES, SHOP, { type: "merge", body: { spec } });
    await expectEdit(JSON.stringify(spec));
  }
  const body = { stringData: { kubeconfig: "c1\n# rotated" } };
  await client.patch(SECRETS, { ...SHOP, name: "c1-kubeconfig" }, { type: "merge", body });
  await expectEdit("new credentials");
  const { status, ...repository } = await client.get<GitRepository>(GIT_REPOSITORIES, { ...SHOP, name: "apps" });
  const snapshot = await client.create(GIT_REPOSITORIES, { ...repository, metadata: { ...SHOP, name: "snapshot" } });
  status!.artifact!.revision = "sha1:0001";
  await client.update(GIT_REPOSITORIES, { ...snapshot, status }, { subresource: "status" });
  await client.patch(RELEASES, SHOP, {
    type: "merge",
    body: { spec: { source: { git: { repository: "snapshot" } } } },
  });
  await expectEdit("a ReleaseSet's pin of the source");
  simulation.kill("manager");
  await client.delete(RELEASE_INVENTORIES, SHOP);
  await expectEdit("a lost inventory");
  assert.match(await readCondition(simulation, "InSync"), /^False Drifted/);
  assert.match(await readCondition(simulation, "Applied"), /^True/);
});

Deno.test("without an observer, mode Correct reapplies neither Jobs nor objects exempt from drift detection", async () => {
  await using simulation = await Simulation.start();
  const jobs = targetResource("batch", "v1", "jobs", "Job");
  const job = "apiVersion: batch/v1\nkind: Job\nmetadata: {name: once, namespace: apps}\n" +
    "spec: {ttlSecondsAfterFinished: 1, template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}\n";
  simulation.kill("observer", 10 * MINUTE);
  await simulation.push(files({ job, plain: config("plain"), exempt: config("exempt") }));
  await simulation.applyRelease({ ...SPEC, ...CORRECT, interval: "10s" });
  await advance(simulation, 5_000);
  await simulation.targetClient.delete(jobs, key("once"), { propagationPolicy: "Background" });
  await edit(simulation, "plain");
  await edit(simulation, "exempt", {
    metadata: { annotations: { "helm.toolkit.fluxcd.io/driftDetection": "disabled" } },
  });
  await advance(simulation, 30_000);
  assert.deepEqual([await read(simulation, "plain"), await read(simulation, "exempt")], ["1", "edited"]);
  assert.deepEqual((await simulation.targetClient.list(jobs)).items, []);
});

Deno.test("the periodic namespace check reports a server error only if it persists", async () => {
  await using simulation = await startWithRelease({ config: config("config") }, {
    ...CORRECT,
    interval: "30s",
    createNamespace: {},
    render: { targetNamespace: "extra" },
  });
  const { cluster } = simulation;
  const handle = cluster.handle.bind(cluster);
  let failures = 0;
  cluster.handle = async (request) => {
    if (!/namespaces\/extra(\?|$)/.test(request.path)) return handle(request);
    failures++;
    return statusResponse(failure(500, "InternalError", "etcdserver: request timed out"));
  };
  await advance(simulation, 40_000);
  assert.ok(failures > 0);
  assert.match(await readCondition(simulation, "Applied"), /^True/);
  await advance(simulation, 3 * MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^False ApplyFailed/);
});

for (const [change, expected] of [["moved", 4], ["protected from pruning", 4], ["pruned", 1]] as const) {
  Deno.test(`the replica count is ${expected} after the autoscaler is ${change}`, async () => {
    const hpa = JSON.stringify({
      apiVersion: "autoscaling/v2",
      kind: "HorizontalPodAutoscaler",
      metadata: {
        ...key("web"),
        annotations: change === "protected from pruning" ? { "convoy.kumodo.io/prune": "Disabled" } : {},
      },
      spec: { scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" }, maxReplicas: 5 },
    });
    await using simulation = await Simulation.start();
    const common = { ...files({ web: deployment("web") }), "peer/config.yaml": config("peer") };
    await simulation.push({ ...common, "shop/hpa.yaml": hpa });
    await simulation.applyRelease(SPEC);
    const spec = { ...SPEC, clusterWave: 1, source: { git: { repository: "apps", path: "peer" } } };
    await simulation.apply(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { ...SHOP, name: "peer" },
      spec,
    });
    await simulation.runUntilIdle(MINUTE);
    await simulation.targetClient.patch(DEPLOYMENTS, key("web"), { type: "merge", body: { spec: { replicas: 4 } } }, {
      fieldManager: "kube-controller-manager",
    });
    await simulation.push({ ...common, ...change === "moved" && { "peer/hpa.yaml": hpa } });
    await simulation.runUntilIdle(MINUTE);
    const web = await simulation.targetClient.get<Unstructured & { spec: { replicas: number } }>(
      DEPLOYMENTS,
      key("web"),
    );
    assert.equal(web.spec.replicas, expected);
    for (const name of ["shop", "peer"]) {
      assert.match(await readCondition(simulation, "RolloutSucceeded", name), /^True/);
    }
  });
}
