/** What happens to staging while changes roll out there. None of it is a verdict on them. @module */
import type { SimCluster } from "../../../apiserver/simcluster/cluster.ts";
import { PODS } from "../../../shared/cluster/health/mod.ts";
import type { TargetCluster } from "../../harness/platform/platform.ts";
import type { SimulatedFleet } from "../../harness/simulated_fleet.ts";

/** Starts before the last merge of a shift. The result runs once that is fetched. */
export type Disturbance = (fleet: SimulatedFleet) => () => Promise<void>;

const staging = (fleet: SimulatedFleet) => fleet.platform.clusters["staging"] as TargetCluster & { sim: SimCluster };

export const drainNodes: Disturbance = (fleet) => async () => {
  const { client } = staging(fleet);
  for (const { metadata } of (await client.list(PODS)).items) await client.delete(PODS, metadata);
};

export const stopWebhook: Disturbance = (fleet) => {
  const { faults } = staging(fleet).sim;
  const message = 'Internal error occurred: failed calling webhook "check.example.com": no endpoints available';
  faults.update({ refuse: [{ verb: "patch", resource: "deployments", message }] });
  return async () => {
    await fleet.run(70);
    faults.update({ refuse: [] });
  };
};
