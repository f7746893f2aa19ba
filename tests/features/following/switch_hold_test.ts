/**
 * If a user has stopped an application's deployments on the cluster but not in Git, for example by turning off
 * automated sync, `convoy switch` must not make Convoy resume them.
 */
import assert from "node:assert/strict";
import { app, testParents } from "../../support/following/simulated_parents.ts";
import { AUTOMATED } from "../../support/switch/argocd.ts";

const SKIP = "argocd.argoproj.io/skip-reconcile";
const setAutomated = (automated: object | null): object => ({ spec: { syncPolicy: { automated } } });

testParents("an Application that is held on the cluster is not switched", app("cart", "1"), async (argo) => {
  for (const automated of [{ enabled: false }, null]) {
    await argo.patchApplication("cart", setAutomated(automated));
    assert.match(
      await argo.run("switch cart.c1 --yes", 1),
      /Automated sync of .*cart is off on the cluster but on in Git/,
    );
    assert.deepEqual(argo.writes, []);
  }
  await argo.push(app("cart", "2"));
  await argo.fleet.expect({ cart: "1 -" });
  await argo.patchApplication("cart", setAutomated(AUTOMATED));
  await argo.settle();

  await argo.patchApplication("cart", { metadata: { annotations: { [SKIP]: "true" } } });
  assert.match(await argo.run("switch cart.c1 --yes", 1), /skip-reconcile on the cluster but not in Git/);
  await argo.patchApplication("cart", { metadata: { annotations: { [SKIP]: null } } });

  await argo.patchApplication("cart", setAutomated({ prune: false }));
  assert.match(await argo.run("switch cart.c1 --dry-run"), /has prune off on the cluster but on in Git/);

  // An interrupted `convoy switch` can leave the Application partly or fully stopped. The next `convoy switch` must not
  // mistake that for a user's edit.
  for (const writes of [1, 2]) await argo.execute("switch cart.c1 --yes --timeout 5", writes);
  await argo.run("switch cart.c1 --yes");
  await argo.push(app("cart", "3"));
  await argo.fleet.expect({ cart: "3 -" });
});

testParents("manual sync in Git is no hold", app("cart", "1"), async (argo) => {
  await argo.push(app("cart", "1", { syncPolicy: {} }));
  await argo.patchApplication("cart", setAutomated(null));
  await argo.run("switch cart.c1 --yes");
  assert.equal((await argo.listWriters())["cart"], "Convoy");
});
