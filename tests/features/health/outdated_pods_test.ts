/** Tests rollouts of workloads whose controller does not replace Pods when the template changes. */
import assert from "node:assert/strict";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { files, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";

const PODS = { group: "", version: "v1", plural: "pods", kind: "Pod", namespaced: true };

function workload(kind: string, image: string, spec: object = {}): string {
  const labels = { app: "web" };
  const isCore = kind === "ReplicationController";
  return JSON.stringify({
    apiVersion: isCore ? "v1" : "apps/v1",
    kind,
    metadata: { name: "web", namespace: "apps" },
    spec: {
      replicas: 2,
      selector: isCore ? labels : { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: "web", image }] } },
      ...spec,
    },
  });
}

async function deploy(simulation: Simulation, web: string): Promise<string> {
  await simulation.push(files({ web }));
  await simulation.applyRelease(SPEC);
  await simulation.runFor(MINUTE / 2);
  return await readCondition(simulation, "RolloutSucceeded");
}

async function listPods(simulation: Simulation): Promise<Unstructured[]> {
  return (await simulation.targetClient.list<Unstructured>(PODS, { namespace: "apps" })).items;
}

for (const kind of ["ReplicaSet", "ReplicationController"]) {
  Deno.test(`the rollout of a ${kind} succeeds only once its Pods run the new template`, async () => {
    await using simulation = await Simulation.start({ pods: true });
    assert.match(await deploy(simulation, workload(kind, "web:1")), /^True/);
    assert.match(await deploy(simulation, workload(kind, "web:1", { replicas: 3 })), /^True/);
    assert.match(await deploy(simulation, workload(kind, "web:2")), /^Unknown .*0 of 2 updated.*delete/);
    assert.match(await readCondition(simulation, "Healthy"), /^True/);
    for (const { metadata: { name } } of await listPods(simulation)) {
      assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown/);
      await simulation.targetClient.delete(PODS, { namespace: "apps", name });
      await simulation.runFor(MINUTE / 2);
    }
    assert.equal(JSON.stringify((await listPods(simulation)).map(({ spec }) => spec)).match(/web:2/g)?.length, 2);
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);

    const group = kind === "ReplicaSet" ? "apps" : "";
    const jsonPatch = [{ op: "replace", path: "/spec/template/spec/containers/0/image", value: "web:3" }];
    await simulation.applyRelease({ ...SPEC, mutations: [{ name: "fix", target: { group, kind }, jsonPatch }] });
    await simulation.runFor(MINUTE / 2);
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown .*0 of 2 updated/);
  });
}

Deno.test("the rollout of a StatefulSet waits while its update strategy holds the new template back", async () => {
  await using simulation = await Simulation.start();
  const deployWith = (image: string, updateStrategy: object): Promise<string> =>
    deploy(simulation, workload("StatefulSet", image, { serviceName: "web", updateStrategy }));
  const partition = (partition: number): object => ({ type: "RollingUpdate", rollingUpdate: { partition } });
  assert.match(await deployWith("web:1", { type: "OnDelete" }), /^True/);
  assert.match(await deployWith("web:2", { type: "OnDelete" }), /^Unknown .*0 of 2 updated.*delete/);
  assert.match(await deployWith("web:2", partition(2)), /^Unknown .*0 of 2 updated.*lower the partition/);
  assert.match(await deployWith("web:2", partition(1)), /^True/);
});
