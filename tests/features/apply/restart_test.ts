/** Restarts and outages change neither what is applied nor what is reported. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { files, getRelease, MINUTE, readCondition, startWithRelease } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";

const CONFIG = { namespace: "apps", name: "config" };
const config = (a: string) => configMap("config", { a });
const liveConfig = async (simulation: Simulation) =>
  (await simulation.targetClient.get<Unstructured>(CONFIG_MAPS, CONFIG)).data;
const job = (image: string) =>
  "apiVersion: batch/v1\nkind: Job\nmetadata: {name: once, namespace: apps}\nspec:\n  ttlSecondsAfterFinished: 5\n" +
  `  template: {spec: {restartPolicy: Never, containers: [{name: c, image: "${image}"}]}}\n`;
const jobRuns = (simulation: Simulation) =>
  [...simulation.target.names.values()].filter((name) => /jobs.*once/.test(name)).length;
const scaleTo = (replicas: number) => [{
  name: "scale",
  target: { group: "apps", kind: "Deployment" },
  mergePatch: { spec: { replicas } },
}];

async function patchSpec(simulation: Simulation, spec: object): Promise<void> {
  await simulation.client.patch(RELEASES, { namespace: "default", name: "shop" }, { type: "merge", body: { spec } });
  await simulation.runUntilIdle(MINUTE);
}

async function push(simulation: Simulation, all: Record<string, string>): Promise<void> {
  await simulation.push(files(all));
  await simulation.runUntilIdle(MINUTE);
}

/** The simulator has no TTL controller. */
async function expireJob(simulation: Simulation): Promise<void> {
  await simulation.targetClient.delete(targetResource("batch", "v1", "jobs", "Job"), {
    namespace: "apps",
    name: "once",
  }, {
    propagationPolicy: "Background",
  });
  await simulation.runUntilIdle(MINUTE);
}

async function outage(simulation: Simulation, ms: number): Promise<void> {
  simulation.cluster.faults.set({ down: true });
  await simulation.runUntilIdle(ms);
  assert.match(await readCondition(simulation, "Applied"), /^Unknown ClusterUnreachable/);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(3 * MINUTE);
}

Deno.test("a cluster that is replaced while the controller is down gets a full install", async () => {
  const hook = configMap("seed", { a: "1" }).replace(
    "metadata: {",
    "metadata: {annotations: {helm.sh/hook: pre-install}, ",
  );
  await using simulation = await startWithRelease({ config: config("1"), job: job("a"), hook });
  await push(simulation, { config: config("2"), job: job("a"), hook });
  simulation.kill("manager", MINUTE);
  simulation.kill("observer", 2 * MINUTE);
  await simulation.replaceCluster();
  await simulation.runUntilIdle(3 * MINUTE);
  assert.deepEqual(await liveConfig(simulation), { a: "2" });
  await simulation.targetClient.get(CONFIG_MAPS, { ...CONFIG, name: "seed" });
  assert.equal(jobRuns(simulation), 1);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("after a restart, a mutation is applied to the last good Render", async () => {
  await using simulation = await startWithRelease({ web: deployment("web") });
  simulation.kill("manager");
  await push(simulation, { web: "a: [" });
  await patchSpec(simulation, { mutations: scaleTo(4) });
  const { spec } = await simulation.targetClient.get<Unstructured>(DEPLOYMENTS, { namespace: "apps", name: "web" });
  assert.equal((spec as { replicas: number }).replicas, 4);
  assert.match(await readCondition(simulation, "Applied"), /^False RenderFailed/);
});

Deno.test("in mode Report, a manual edit survives outages, broken commits and restarts until a sync", async () => {
  await using simulation = await startWithRelease({ config: config("1") }, { interval: "2m" });
  await simulation.request("POST", "sync");
  await simulation.runUntilIdle(MINUTE);
  await simulation.targetClient.patch(CONFIG_MAPS, CONFIG, { type: "merge", body: { data: { a: "edited" } } });
  await simulation.runUntilIdle(MINUTE);
  simulation.kill("observer");
  await outage(simulation, 6 * MINUTE);
  await push(simulation, { config: "a: [" });
  simulation.kill("manager");
  await push(simulation, { config: config("1") });
  assert.deepEqual(await liveConfig(simulation), { a: "edited" });
  assert.match(await readCondition(simulation, "InSync"), /^False/);
  assert.match(await readCondition(simulation, "Applied"), /^True/);

  // The request outlasts an outage and a restart.
  simulation.cluster.faults.set({ down: true });
  await simulation.request("POST", "sync");
  await simulation.runUntilIdle(MINUTE);
  simulation.kill("manager");
  await outage(simulation, MINUTE);
  assert.deepEqual(await liveConfig(simulation), { a: "1" });
});

Deno.test("a finished Job that its TTL removed runs again only when its manifest changes", async () => {
  await using simulation = await startWithRelease({ config: config("1"), job: job("a") });
  await expireJob(simulation);
  await push(simulation, { config: config("2"), job: job("a") });
  simulation.kill("observer");
  await outage(simulation, 6 * MINUTE);
  simulation.kill("manager");
  await push(simulation, { config: config("3"), job: job("a") });
  assert.equal(jobRuns(simulation), 1);
  for (const type of ["Applied", "InSync", "Healthy", "RolloutSucceeded"]) {
    assert.match(await readCondition(simulation, type), /^True/);
  }
  await push(simulation, { config: config("3"), job: job("b") });
  assert.equal(jobRuns(simulation), 2);
});

Deno.test("a mutation that starts broken pods fails a rollout that succeeded at 0 replicas", async () => {
  await using simulation = await startWithRelease({ web: deployment("web", { image: "web:broken", replicas: 0 }) });
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  // The health loop's last report is from before the mutation.
  simulation.kill("observer", 3 * MINUTE);
  await patchSpec(simulation, { mutations: scaleTo(4) });
  simulation.kill("manager");
  await simulation.runUntilIdle(6 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False/);
  await patchSpec(simulation, { mutations: null });
  assert.deepEqual((await getRelease(simulation)).status?.history?.map((row) => row.result), [
    "Succeeded",
    "Failed",
    "Succeeded",
  ]);
});

Deno.test("RolloutSucceeded waits until pruned objects are deleted", async () => {
  const held = config("1").replace("metadata: {", "metadata: {finalizers: [demo.example/wait], ");
  await using simulation = await startWithRelease({ config: held });
  await push(simulation, {});
  assert.match(
    await readCondition(simulation, "RolloutSucceeded"),
    /^Unknown .*pruning: ConfigMap apps\/config .*demo.example\/wait/,
  );
  await simulation.targetClient.patch(CONFIG_MAPS, CONFIG, { type: "merge", body: { metadata: { finalizers: null } } });
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("a Release that waits for a lower cluster wave does not reclaim an object that it handed over", async () => {
  await using simulation = await startWithRelease({ config: config("1") }, { clusterWave: 1 });
  await simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "base", namespace: "default" },
    spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "base" } } },
  });
  await simulation.push({
    ...files({}),
    "base/config.yaml": config("2"),
    "base/web.yaml": deployment("web", { image: "web:broken" }),
  });
  await simulation.runUntilIdle(MINUTE);
  simulation.kill("manager");
  await simulation.runUntilIdle(6 * MINUTE);
  const { writes } = simulation.convoy;
  await simulation.runUntilIdle(2 * MINUTE);
  assert.equal(simulation.convoy.writes, writes);
  assert.match(await readCondition(simulation, "Applied"), /WaitingForClusterWave/);
  assert.deepEqual(await liveConfig(simulation), { a: "2" });
});
