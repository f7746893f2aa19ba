/** Tests how a Release reports objects whose status no health rule recognizes. */
import assert from "node:assert/strict";
import type { Simulation } from "../../harness/simulation.ts";
import { configMap } from "../../harness/manifests.ts";
import { getRelease, inWave, MINUTE, readCondition, startWithRelease } from "../../harness/simulated_release.ts";

const LAMPS = { group: "demo.example", version: "v1", plural: "lamps", kind: "Lamp", namespaced: true };
const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: lamps.demo.example}
spec:
  group: demo.example
  scope: Namespaced
  names: {kind: Lamp, plural: lamps}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`;
const LAMP = "apiVersion: demo.example/v1\nkind: Lamp\nmetadata: {name: desk, namespace: apps}\n";

async function setStatus(simulation: Simulation, status: object): Promise<void> {
  const patch = { type: "merge", body: { status } } as const;
  await simulation.targetClient.patch(LAMPS, { namespace: "apps", name: "desk" }, patch, { subresource: "status" });
  await simulation.runUntilIdle(MINUTE / 4);
}

Deno.test("an unrecognized status is counted as unverified, and does not block the rollout", async () => {
  await using simulation = await startWithRelease({ crd: CRD, lamp: LAMP, later: inWave(configMap("later", {}), 1) });
  const readSummary = async () => (await getRelease(simulation)).status!.healthSummary!;
  await setStatus(simulation, { bulbs: { lit: true, ready: 1, total: 2 } });
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown/);
  assert.match(await readCondition(simulation, "Healthy"), /^Unknown .*status.bulbs.ready is 1 of 2/);

  await setStatus(simulation, { bulbs: { ready: null, total: null } });
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.equal(
    await readCondition(simulation, "Healthy"),
    "True Healthy: 3 objects healthy, 1 unverified because no health rule recognizes the status: Lamp apps/desk",
  );
  assert.deepEqual(await readSummary(), {
    healthy: 4,
    unverified: 1,
    progressing: 0,
    degraded: 0,
    suspended: 0,
    missing: 0,
    unknown: 0,
  });

  await setStatus(simulation, { phase: "Ready" });
  assert.equal(await readCondition(simulation, "Healthy"), "True Healthy: 4 objects healthy");
  assert.equal((await readSummary()).unverified, undefined);
});
