/**
 * Tests that a ReleaseSet promotes a Pod template only after a Pod has run it. Here staging has zero replicas.
 * Production has Pods, because its replica count is set outside Git, for example by an autoscaler.
 */
import assert from "node:assert/strict";
import { CLUSTERS } from "../../../shared/api/mod.ts";
import { type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { describeSet, installSet, KEY, version, workload } from "./pipeline.ts";

const web = (tag: string, replicas: number) => ({ ...version(tag), ...workload("web", tag, { spec: { replicas } }) });
const BY_PATH = { drift: { ignore: [{ kind: "Deployment", paths: ["/spec/replicas"] }] } };
const BY_MANAGER = { drift: { ignore: [{ fieldManagers: ["kubectl"] }] } };

async function scale(fleet: SimulatedFleet, cluster: string, replicas: number, fieldManager = "kubectl") {
  const patch = { type: "merge", body: { spec: { replicas } } } as const;
  await fleet.platform.clusters[cluster]!.client.patch(DEPLOYMENTS, KEY, patch, { fieldManager, subresource: "scale" });
  await fleet.run(5);
}

for (
  const [cause, release, cluster, manager] of [
    ["the Release ignores", BY_PATH, {}, "kubectl"],
    ["the Cluster ignores", {}, BY_PATH, "kubectl"],
    ["an ignored manager has set", BY_MANAGER, {}, "kubectl"],
    ["an autoscaler outside the Release has set", {}, {}, "custom-autoscaler"],
  ] as const
) {
  testFleet(`a count that ${cause} keeps an untested template from production`, web("1", 0), async (fleet) => {
    await fleet.apply(CLUSTERS, "c2", { spec: { kubeconfigSecretRef: { name: "c2" }, ...cluster } });
    await installSet(fleet, {}, release);
    await scale(fleet, "c2", 2, manager);
    await fleet.commit(web("2", 0));
    await fleet.expect({ web: "2 1" }, 45);
    assert.match(await describeSet(fleet), /has run no Pod on c1, which proves nothing for c2/);
    await scale(fleet, "c2", 0, manager);
    await fleet.expect({ web: "2 2" });
  });
}

testFleet("a workload whose ignored count is zero on every cluster is promoted", web("1", 2), async (fleet) => {
  await installSet(fleet, {}, BY_PATH);
  for (const cluster of ["c1", "c2"]) await scale(fleet, cluster, 0);
  await fleet.commit(web("2", 2));
  await fleet.expect({ web: "2 2" });
});

testFleet("a commit that scales a workload to zero everywhere is promoted", web("1", 2), async (fleet) => {
  await installSet(fleet);
  await fleet.commit(web("2", 0));
  await fleet.expect({ web: "2 2" });
});
