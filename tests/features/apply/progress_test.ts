/** Tests in simulated time how fast waves advance, and how far the status may lag behind the target cluster. */
import assert from "node:assert/strict";
import { API_VERSION, type Cluster, CLUSTERS, NAMESPACES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { sleep } from "../../../shared/base/runtime/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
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
import { CONFIG_MAPS, DEPLOYMENTS } from "../../harness/system.ts";

const MAX_LAG_MS = 10_000;

/** Advances the clock until `isDone`, and returns the elapsed ms. Fails after `limitMs`. */
async function runUntil(simulation: Simulation, limitMs: number, isDone: () => Promise<boolean>): Promise<number> {
  const { clock } = simulation;
  const start = clock.now();
  for (;;) {
    await simulation.settle();
    if (await isDone()) return clock.now() - start;
    if (clock.next > start + limitMs) {
      assert.fail(`not within ${limitMs} ms: ${JSON.stringify((await getRelease(simulation)).status)}`);
    }
    clock.moveTo(clock.next);
  }
}

const shows = (simulation: Simulation, type: string, pattern: RegExp) => async () =>
  pattern.test(await readCondition(simulation, type));

/** Deployments in the waves 1 to `count`, followed by the ConfigMap `last`. */
function createWaves(count: number, version: string): Record<string, string> {
  const waves = Array.from({ length: count }, (_, i) => [`web-${i + 1}`, inWave(deployment(`web-${i + 1}`), i + 1)]);
  return { ...Object.fromEntries(waves), last: inWave(configMap("last", { version }), 100) };
}

const hasVersion = (simulation: Simulation, version: string) => async () => {
  const key = { namespace: "apps", name: "last" };
  const { data } = await simulation.targetClient.get<KubeObject & { data: { version: string } }>(CONFIG_MAPS, key);
  return data.version === version;
};

async function setImage(simulation: Simulation, name: string, image: string): Promise<void> {
  const body = { spec: { template: { spec: { containers: [{ name: "c", image }] } } } };
  await simulation.targetClient.patch(DEPLOYMENTS, { namespace: "apps", name }, { type: "merge", body });
}

/** Makes each PATCH request to the target take one second. */
function delayPatches(simulation: Simulation): void {
  const { cluster, clock, injector } = simulation;
  const handle = cluster.handle.bind(cluster);
  cluster.handle = async (request) => {
    if (request.method !== "PATCH") return await handle(request);
    // The clock only advances while no request is in flight.
    injector.inFlight--;
    await sleep(clock, 1_000);
    injector.inFlight++;
    return await handle(request);
  };
}

for (const isSync of [false, true]) {
  Deno.test(`unchanged waves do not delay a changed one${isSync ? ", even with a sync request" : ""}`, async () => {
    await using simulation = await startWithRelease(createWaves(8, "1"));
    if (isSync) simulation.kill("manager", Infinity);
    await simulation.push(files(createWaves(8, "2")));
    if (isSync) await simulation.request("POST", "sync");
    simulation.restartProcess();
    await runUntil(simulation, 300, hasVersion(simulation, "2"));
    await runUntil(simulation, 1_200, shows(simulation, "RolloutSucceeded", /^True/));
    assert.ok((await getRelease(simulation)).status!.waves!.every((wave) => wave.finishedAt));
  });
}

Deno.test("unchanged waves do not delay the success of a rollout that changes an earlier wave", async () => {
  const withFirst = (version: string) => ({ ...createWaves(8, "1"), first: configMap("first", { version }) });
  await using simulation = await startWithRelease(withFirst("1"));
  await simulation.push(files(withFirst("2")));
  await runUntil(simulation, 300, shows(simulation, "Applied", /^True.*0002/));
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("an unchanged wave that is not healthy blocks the later waves", async () => {
  await using simulation = await startWithRelease(createWaves(3, "1"));
  // The recorded health is still Healthy when the commit arrives, and the apply does not undo the change.
  simulation.kill("observer", 5_000);
  const key = { namespace: "apps", name: "web-2" };
  const setInitImage = (image: string) => {
    const body = { spec: { template: { spec: { initContainers: [{ name: "init", image }] } } } };
    return simulation.targetClient.patch(DEPLOYMENTS, key, { type: "merge", body });
  };
  await setInitImage("img:broken");
  await simulation.push(files(createWaves(3, "2")));
  await simulation.runUntilIdle(MINUTE);
  assert.ok(await hasVersion(simulation, "1")());
  assert.match(await readCondition(simulation, "Applied"), /after wave 2 wait for Deployment apps\/web-2/);
  await setInitImage("img:1");
  await runUntil(simulation, 3_000, hasVersion(simulation, "2"));
});

for (const [when, wave] of [["before an apply", 2], ["during an apply", -1]] as const) {
  Deno.test(`health that is recorded ${when} does not count if that apply changes the object`, async () => {
    const withBroken = (version: string) => ({
      ...createWaves(3, version),
      "web-2": inWave(deployment("web-2", { image: "img:broken" }), wave),
    });
    await using simulation = await startWithRelease(withBroken("1"), { timeout: "1h" });
    await setImage(simulation, "web-2", "img:fixed-by-hand");
    await simulation.runUntilIdle(MINUTE);
    assert.match(await readCondition(simulation, "Applied"), /web-2/);
    const { healthSummary } = (await getRelease(simulation)).status!;
    assert.deepEqual([healthSummary!.progressing, healthSummary!.degraded], [0, 0]);
    delayPatches(simulation);
    await simulation.push(files(withBroken("2")));
    await simulation.runUntilIdle(MINUTE);
    await assert.rejects(hasVersion(simulation, "2"), /not found/);
    assert.doesNotMatch(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  });
}

Deno.test("each changed wave takes as long as its objects, plus at most one write interval", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files(createWaves(4, "1")));
  await simulation.applyRelease(SPEC);
  // A Deployment takes 1.5 s. The Namespace and the ConfigMap are waves too.
  await runUntil(simulation, 4 * 2_100 + 1_300, shows(simulation, "RolloutSucceeded", /^True/));
});

Deno.test("a PreApply hook delays a rollout only by its own run time", async () => {
  const withHook = (version: string) => ({
    config: configMap("config", { version }),
    last: inWave(configMap("last", { version }), 1),
    hook: `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: apps, annotations: {argocd.argoproj.io/hook: PreSync}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "img:${version}"}]}}}
`,
  });
  await using simulation = await Simulation.start();
  await simulation.applyRelease(SPEC);
  for (const version of ["1", "2"]) {
    await simulation.push(files(withHook(version)));
    // The Job takes 2 s, and each of the two waves takes one write interval of the health loop.
    await runUntil(simulation, 4_500, async () => {
      const { history } = (await getRelease(simulation)).status ?? {};
      return history?.length === Number(version) && history.at(-1)!.result === "Succeeded";
    });
    await simulation.runUntilIdle(MINUTE);
  }
});

Deno.test("the progress of many Releases that roll out together is at most 10 s behind", async () => {
  await using simulation = await Simulation.start();
  const names = Array.from({ length: 45 }, (_, i) => i === 0 ? "shop" : `shop-${i}`);
  await simulation.targetClient.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "apps" } });
  await simulation.push(Object.fromEntries(names.flatMap((name) => [
    [`${name}/web.yaml`, deployment(name, { image: "img:broken" })],
    [`${name}/config.yaml`, configMap(name, {})],
  ])));
  for (const name of names) {
    const spec = { ...SPEC, source: { git: { repository: "apps", path: name } } };
    await simulation.apply(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name, namespace: "default" },
      spec,
    });
  }
  const start = simulation.clock.now();
  await runUntil(simulation, MAX_LAG_MS, async () => {
    const { items } = await simulation.client.list<Release>(RELEASES);
    return items.every(({ status }) => status?.waves?.[0]?.healthy === 1 && status.healthSummary?.progressing === 1);
  });
  await runUntil(simulation, start + MAX_LAG_MS - simulation.clock.now(), async () => {
    const { status } = await simulation.client.get<Cluster>(CLUSTERS, { namespace: "default", name: "c1" });
    return status?.releases === names.length;
  });
});

Deno.test("a new health message is at most 10 s behind, however long the rollout has waited", async () => {
  await using simulation = await startWithRelease({ web: deployment("web", { image: "img:broken" }) }, {
    timeout: "1h",
  });
  await simulation.runUntilIdle(2 * MINUTE);
  for (const replicas of [7, 8, 9]) {
    const key = { namespace: "apps", name: "web" };
    const pattern = new RegExp(`of ${replicas} `);
    await simulation.targetClient.patch(DEPLOYMENTS, key, { type: "merge", body: { spec: { replicas } } });
    await runUntil(simulation, MAX_LAG_MS, shows(simulation, "RolloutSucceeded", pattern));
    assert.match(await readCondition(simulation, "Healthy"), pattern);
  }
});

Deno.test("the end of a slow deletion is at most 10 s behind", async () => {
  const key = { namespace: "apps", name: "old" };
  const setFinalizers = (simulation: Simulation, finalizers: string[]) =>
    simulation.targetClient.patch(CONFIG_MAPS, key, { type: "merge", body: { metadata: { finalizers } } });
  await using simulation = await startWithRelease({ old: configMap("old", {}) });
  await setFinalizers(simulation, ["example.com/slow"]);
  await simulation.push(files({}));
  await simulation.runUntilIdle(35_000);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /Waiting for pruning/);
  await setFinalizers(simulation, []);
  await runUntil(simulation, MAX_LAG_MS / 2, shows(simulation, "RolloutSucceeded", /^True/));
});

Deno.test("a long apply reports its progress", async () => {
  await using simulation = await startWithRelease({});
  delayPatches(simulation);
  const names = Array.from({ length: 240 }, (_, i) => `config-${i}`);
  await simulation.push(files(Object.fromEntries(names.map((name) => [name, configMap(name, {})]))));
  await runUntil(simulation, MAX_LAG_MS, shows(simulation, "Applied", /^Unknown Progressing: \d+ of 241 objects/));
  const first = await readCondition(simulation, "Applied");
  await runUntil(simulation, MAX_LAG_MS, async () => await readCondition(simulation, "Applied") !== first);
});

Deno.test("the health loop resumes as soon as the Cluster is reachable again", async () => {
  await using simulation = await startWithRelease({ last: configMap("last", { version: "1" }) });
  simulation.cluster.faults.set({ down: true });
  await simulation.runUntilIdle(3 * MINUTE);
  assert.match(await readCondition(simulation, "Healthy"), /ClusterUnreachable/);
  simulation.cluster.faults.set({ down: false });
  // A new process probes immediately, while the observer is still in its backoff.
  simulation.kill("manager", 0);
  await runUntil(simulation, 1_500, shows(simulation, "Healthy", /^True/));
});
