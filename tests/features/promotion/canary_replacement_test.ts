/** A canary that has received a revision is not replaced by a cluster that waits for an approval. */
import { CLUSTERS, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";

for (const [state, soak] of Object.entries({ WaitingForApproval: undefined, Soaking: "5m" })) {
  testFleet(`pausing the Cluster of a canary in the state ${state} deploys to no other cluster`, {
    "web/web.yaml": versioned("web", "1"),
  }, async (fleet) => {
    const steps = [{ name: "canary", upTo: 1, soak }, { name: "production", approval: "Required" }];
    await fleet.applySet("web", inGit("web"), { strategy: { steps } });
    await fleet.until(() => fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded"), new RegExp(`^${state}`));

    await fleet.apply(CLUSTERS, "c1", { spec: { kubeconfigSecretRef: { name: "c1" }, suspend: true } });
    await fleet.expect({ web: "1 -" }, 60);
  });
}
