/** Tests ownership conflicts with a Release that no longer exists. */
import assert from "node:assert/strict";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import { NAMESPACES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { CONFIG_MAPS } from "../../random/crash/objects.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap } from "../../harness/manifests.ts";
import { files, getRelease, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";

const KEY = { namespace: "apps", name: "settings" };

/** Starts a simulation whose Release `shop` renders a ConfigMap that has the owner label of a deleted Release. */
async function startWithFormerOwner(): Promise<Simulation> {
  const simulation = await Simulation.start();
  const owner = { labels: { [OWNER_LABEL]: "deleted" }, annotations: { [OWNER_ANNOTATION]: "default/former" } };
  const { targetClient } = simulation;
  await targetClient.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: KEY.namespace } });
  await targetClient.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata: { ...KEY, ...owner } });
  await simulation.push(files({ settings: configMap(KEY.name, { color: "red" }) }));
  return simulation;
}

async function readData(simulation: Simulation): Promise<unknown> {
  return (await simulation.targetClient.get<Unstructured>(CONFIG_MAPS, KEY))["data"];
}

Deno.test("an owner that hands an object over and is deleted just after the read causes no conflict", async () => {
  await using simulation = await startWithFormerOwner();
  const { cluster } = simulation;
  // A write of `targetClient` can restart the controller first, which would then read the object before the handover.
  const formerOwner = await cluster.client();
  const handle = cluster.handle;
  cluster.handle = async (request) => {
    const response = await handle.call(cluster, request);
    if (request.method !== "GET" || !request.path.includes("/configmaps/settings")) return response;
    cluster.handle = handle;
    const { uid = "" } = (await getRelease(simulation)).metadata;
    const metadata = { labels: { [OWNER_LABEL]: uid }, annotations: { [OWNER_ANNOTATION]: "default/shop" } };
    await formerOwner.patch(CONFIG_MAPS, KEY, { type: "merge", body: { metadata } });
    return response;
  };
  await simulation.applyRelease(SPEC);
  for (let seconds = 0; seconds < 15; seconds++) {
    await simulation.runFor(1000);
    assert.doesNotMatch(await readCondition(simulation, "Applied"), /OwnershipConflict/);
    assert.doesNotMatch(await readCondition(simulation, "RolloutSucceeded"), /^False/);
  }
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.deepEqual(await readData(simulation), { color: "red" });
});

Deno.test("an object that keeps the owner label of a deleted Release is a conflict", async () => {
  await using simulation = await startWithFormerOwner();
  await simulation.applyRelease(SPEC);
  await simulation.runFor(MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^False OwnershipConflict.*Release default\/former/);
  assert.equal(await readData(simulation), undefined);
});
