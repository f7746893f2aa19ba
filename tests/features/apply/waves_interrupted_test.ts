/** Tests waves under concurrent changes and target cluster failures, on a virtual clock. */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES, type GitRepository, RELEASES } from "../../../shared/api/mod.ts";
import { hasReason, type KubeObject, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { getRelease, inWave, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";

const EVENTS = targetResource("", "v1", "events", "Event");

const files = (all: Record<string, string>, folder = "shop") =>
  Object.fromEntries(Object.entries(all).map(([n, text]) => [`${folder}/${n}.yaml`, text]));
async function applyLowerRelease(simulation: Simulation, spec: object = {}): Promise<void> {
  await simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "low", namespace: "default" },
    spec: { ...SPEC, source: { git: { repository: "apps", path: "low" } }, ...spec },
  });
}

interface Live {
  spec: { replicas: number; template: { spec: { containers: { image: string }[] } } };
}

async function readLiveSpec(simulation: Simulation, name = "web"): Promise<Live["spec"]> {
  return (await simulation.targetClient.get<Unstructured & Live>(DEPLOYMENTS, { namespace: "apps", name })).spec;
}

const readImage = async (simulation: Simulation, name?: string) =>
  (await readLiveSpec(simulation, name)).template.spec.containers[0]!.image;

async function configMapExists(simulation: Simulation, name: string): Promise<boolean> {
  try {
    await simulation.targetClient.get(CONFIG_MAPS, { namespace: "apps", name });
    return true;
  } catch (error) {
    if (hasReason(error, "NotFound")) return false;
    throw error;
  }
}

Deno.test("a higher cluster wave starts only after the lower wave has rolled out the same commit", async () => {
  await using simulation = await Simulation.start();
  const buildFiles = (db: string, web: string) => ({
    ...files({ ns: namespace(), db: deployment("db", { image: db }) }, "low"),
    ...files({ web: deployment("web", { image: web }) }),
  });
  await simulation.push(buildFiles("db:1", "web:1"));
  await applyLowerRelease(simulation);
  await simulation.applyRelease({ ...SPEC, clusterWave: 1 });
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readImage(simulation), "web:1");
  await simulation.push(buildFiles("db:broken", "web:2"));
  await simulation.runUntilIdle(20 * MINUTE);
  assert.equal(await readImage(simulation), "web:1");
  assert.match(await readCondition(simulation, "Applied"), /WaitingForClusterWave: .*low/);
  for (const [db, web] of [["db:3", "web:3"], ["db:3", "web:4"]] as const) {
    await simulation.push(buildFiles(db, web));
    await simulation.runUntilIdle(MINUTE);
    assert.equal(await readImage(simulation), web);
  }
});

Deno.test("a commit that waits for a lower cluster wave blocks neither the current rollout nor lifecycle actions", async () => {
  await using simulation = await Simulation.start();
  const buildFiles = (db: string, web: string, after: string) => ({
    ...files({ ns: namespace(), db: deployment("db", { image: db }) }, "low"),
    ...files({ web: deployment("web", { image: web }), after: inWave(configMap(after, {}), 1) }),
  });
  await simulation.push(buildFiles("db:1", "web:1", "one"));
  await applyLowerRelease(simulation);
  await simulation.applyRelease({ ...SPEC, clusterWave: 1, timeout: "2h" });
  await simulation.runUntilIdle(MINUTE);
  simulation.cluster.faults.set({ crash: [{ name: "web" }] });
  await simulation.push(buildFiles("db:1", "web:2", "two"));
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readImage(simulation), "web:2");
  assert.equal(await configMapExists(simulation, "two"), false);
  await simulation.push(buildFiles("db:broken", "web:3", "three"));
  await simulation.runUntilIdle(20 * MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /WaitingForClusterWave: .*low/);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await configMapExists(simulation, "two"), true);
  assert.equal(await readImage(simulation), "web:2");
  await simulation.request("POST", "lifecycle", { action: "Suspend" });
  await simulation.runUntilIdle(MINUTE);
  assert.equal((await readLiveSpec(simulation)).replicas, 0);
});

Deno.test("a non-numeric wave fails before the rollout starts, and the running workloads can still be suspended", async () => {
  await using simulation = await Simulation.start();
  const shop = (image: string, wave: number | string) =>
    files({ ns: namespace(), web: inWave(deployment("web", { image }), wave) });
  await simulation.push(shop("web:1", 1));
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(MINUTE);
  await simulation.push(shop("web:2", "one"));
  await simulation.runUntilIdle(MINUTE);
  assert.match(
    await readCondition(simulation, "Applied"),
    /^False RenderFailed: .*wave of Deployment apps\/web .*not "one"/,
  );
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.deepEqual((await getRelease(simulation)).status!.history!.map((h) => h.result), ["Succeeded"]);
  await simulation.request("POST", "lifecycle", { action: "Suspend" });
  await simulation.runUntilIdle(MINUTE);
  assert.equal((await readLiveSpec(simulation)).replicas, 0);
});

Deno.test("a wave's timeout does not start when its Namespace is applied early", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files({
    ns: namespace(),
    first: inWave(deployment("first"), -1),
    web: deployment("web"),
  }));
  simulation.cluster.faults.set({ crash: [{ name: "first" }] });
  await simulation.applyRelease({ ...SPEC, timeout: "1h", waves: [{ wave: 0, timeout: "2m" }] });
  await simulation.runUntilIdle(5 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing/);
  const { waves } = (await getRelease(simulation)).status!;
  assert.deepEqual(waves!.map((w) => [w.wave, w.startedAt !== undefined]), [[-1, true], [0, false]]);
});

Deno.test("a CRD is applied early if an earlier wave contains an object of its kind", async () => {
  await using simulation = await Simulation.start();
  const crd = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: lamps.demo.example}
spec:
  group: demo.example
  scope: Namespaced
  names: {plural: lamps, singular: lamp, kind: Lamp, listKind: LampList}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`;
  const lamp = `apiVersion: demo.example/v1
kind: Lamp
metadata: {name: l, namespace: apps}
`;
  await simulation.push(files({ ns: namespace(), crd, lamp: inWave(lamp, -1) }));
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("an empty lower cluster wave does not block higher waves", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files({ ns: namespace(), web: deployment("web") }));
  await applyLowerRelease(simulation, { allowEmpty: true });
  await simulation.applyRelease({ ...SPEC, clusterWave: 1 });
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "Applied", "low"), /^True/);
  assert.match(await readCondition(simulation, "Applied"), /^True/);
});

Deno.test("a rollout that was suspended for longer than its timeout does not time out on resuming", async () => {
  await using simulation = await Simulation.start();
  const slow = "spec:\n  progressDeadlineSeconds: 7200\n";
  await simulation.push(
    files({ ns: namespace(), web: deployment("web", { image: "web:broken" }).replace("spec:\n", slow) }),
  );
  const spec = { ...SPEC, timeout: "10m" };
  await simulation.applyRelease(spec);
  await simulation.runUntilIdle(MINUTE);
  await simulation.applyRelease({ ...spec, suspend: true });
  await simulation.runUntilIdle(15 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown/);
  await simulation.applyRelease({ ...spec, suspend: false });
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing/);
  await simulation.runUntilIdle(15 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False TimedOut/);
  assert.deepEqual((await getRelease(simulation)).status!.history!.map((h) => h.result), ["Superseded", "TimedOut"]);
});

Deno.test("a failed rollout remains failed after a controller restart", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files({
    ns: namespace(),
    web: deployment("web", { image: "web:broken" }).replace("spec:\n", "spec:\n  progressDeadlineSeconds: 60\n"),
    after: inWave(configMap("after", {}), 1),
  }));
  await simulation.applyRelease({ ...SPEC, timeout: "1h" });
  await simulation.runUntilIdle(5 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False Failed: .*degraded/);
  simulation.kill("manager");
  await simulation.runUntilIdle(5 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False Failed: .*degraded/);
});

Deno.test("an unchanged, already degraded object fails a rollout only at the timeout, even across a restart", async () => {
  await using simulation = await Simulation.start();
  const old = deployment("old", { image: "old:broken" }).replace("spec:\n", "spec:\n  progressDeadlineSeconds: 60\n");
  const shop = (a: string) => files({ ns: namespace(), old, cfg: configMap("cfg", { a }) });
  await simulation.push(shop("1"));
  await simulation.applyRelease({ ...SPEC, timeout: "20m" });
  await simulation.runUntilIdle(5 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False Failed/);
  await simulation.push(shop("2"));
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing: .*Degraded/);
  simulation.kill("manager");
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing: .*Degraded/);
  await simulation.runUntilIdle(25 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False TimedOut/);
});

Deno.test("transient target errors do not fail a rollout, but persistent errors do", async () => {
  await using simulation = await Simulation.start();
  const shop = (image: string) => files({ ns: namespace(), web: deployment("web", { image }) });
  await simulation.push(shop("web:1"));
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(MINUTE);
  const message = "etcdserver: connection refused";
  const refuse = { verb: "patch", resource: "deployments", code: 500, message } as const;
  const failures = async () => {
    const { items } = await simulation.client.list<KubeObject & { reason: string }>(EVENTS);
    return items.filter((e) => e.reason === "RolloutFailed").length;
  };
  simulation.cluster.faults.set({ refuse: [{ ...refuse, times: 3 }] });
  await simulation.push(shop("web:2"));
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.equal(await failures(), 0);
  simulation.cluster.faults.set({ refuse: [refuse] });
  await simulation.push(shop("web:3"));
  await simulation.runUntilIdle(5 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False Failed: .*connection refused/);
  assert.equal(await failures(), 1);
});

Deno.test("drift is corrected while the next commit fails to render", async () => {
  await using simulation = await Simulation.start();
  const good = files({ ns: namespace(), cfg: configMap("cfg", { a: "1" }) });
  await simulation.push(good);
  await simulation.applyRelease({ ...SPEC, drift: { mode: "Correct" } });
  await simulation.runUntilIdle(MINUTE);
  await simulation.push({ ...good, "shop/bad.yaml": "kind: {" });
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^False RenderFailed/);
  await simulation.targetClient.delete(CONFIG_MAPS, { namespace: "apps", name: "cfg" });
  await simulation.runUntilIdle(2 * MINUTE);
  assert.equal(await configMapExists(simulation, "cfg"), true);
  assert.match(await readCondition(simulation, "InSync"), /^True/);
});

Deno.test("a healthy rollout succeeds while the next commit fails to render", async () => {
  await using simulation = await Simulation.start();
  const shop = (image: string) => files({ ns: namespace(), web: deployment("web", { image }) });
  simulation.cluster.faults.set({ crash: [{ name: "web" }] });
  await simulation.push(shop("web:1"));
  await simulation.applyRelease({ ...SPEC, timeout: "20m" });
  await simulation.runUntilIdle(MINUTE);
  await simulation.push({ "shop/bad.yaml": "kind: {" });
  await simulation.runUntilIdle(MINUTE);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(25 * MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^False RenderFailed/);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("Suspend takes effect while the source has no artifact", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files({ ns: namespace(), web: deployment("web") }));
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(MINUTE);
  const key = { namespace: "default", name: "apps" };
  const source = await simulation.client.get<GitRepository>(GIT_REPOSITORIES, key);
  await simulation.client.update(GIT_REPOSITORIES, { ...source, status: {} } as GitRepository, {
    subresource: "status",
  });
  await simulation.request("POST", "lifecycle", { action: "Suspend" });
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^Unknown Progressing: Waiting for GitRepository/);
  assert.equal((await readLiveSpec(simulation)).replicas, 0);
});

Deno.test("a deletion blocked by an unreachable cluster reports the cause once", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files({ ns: namespace(), web: deployment("web") }));
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(MINUTE);
  simulation.cluster.faults.set({ down: true });
  await simulation.deleteRelease();
  await simulation.runUntilIdle(20 * MINUTE);
  assert.match(
    await readCondition(simulation, "Applied"),
    /^Unknown ClusterUnreachable: Cannot delete 2 objects: .* is down\. To keep the remaining objects/,
  );
});
