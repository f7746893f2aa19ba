/**
 * With `RespectIgnoreDifferences=true`, the sync of an Argo CD app of apps can overwrite a child Application's status
 * with an old copy. Checks that `convoy switch` copes with that.
 */
import assert from "node:assert/strict";
import { type Application, APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import { patch } from "../../harness/platform/patch.ts";
import { app, type SimulatedParents, testParents } from "../../support/following/simulated_parents.ts";

const RUNNING = { phase: "Running", startedAt: "2020-01-01T00:00:00Z" };
const ENDED = { ...RUNNING, finishedAt: "2020-01-01T00:00:01Z" };

function readCart({ cluster }: SimulatedParents): Promise<Application> {
  return cluster.get<Application>(APPLICATIONS, { namespace: "argocd", name: "cart" });
}

testParents("a sync without a request is over", { ...app("cart", "1"), ...app("pay", "1") }, async (argo) => {
  await argo.patchApplication("cart", { status: { operationState: ENDED } });
  await argo.patchApplication("pay", { status: { operationState: RUNNING } });
  await argo.run("switch c1 --yes --timeout 30");
  await argo.push(app("cart", "2"));
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", cart: "Convoy", pay: "Convoy" });
  await argo.fleet.expect({ cart: "2 -" });

  // `switch --back` succeeds even if the status of the sync that it triggers is overwritten too.
  argo.onTick = async () => {
    if (!(await readCart(argo)).spec.syncPolicy?.automated) return;
    await argo.patchApplication("cart", { status: { operationState: { startedAt: "2020-01-02T00:00:00Z" } } });
  };
  await argo.run("switch c1 --back --yes --timeout 30");
  assert.equal((await argo.listWriters())["cart"], "Argo CD");
});

testParents("Convoy does not take over during a sync", app("cart", "1"), async (argo) => {
  const syncs = [
    { operation: { sync: {} }, status: { operationState: RUNNING } },
    // This sync is still in progress despite `finishedAt`, which Argo CD also sets while it waits for a retry.
    { operation: { sync: {} }, status: { operationState: ENDED } },
  ];
  for (const sync of syncs) {
    await argo.patchApplication("cart", sync);
    assert.match(await argo.run("switch cart.c1 --yes --timeout 10", 1), /a sync is in progress/);
    assert.equal((await argo.root.get("cart.c1")).spec.observeOnly, true);
  }
});

testParents("the way back does not rely on a comparison from before the switch", app("cart", "1"), async (argo) => {
  await argo.run("switch cart.c1 --yes");
  await argo.fleet.run(5);
  const { status } = await readCart(argo);
  const extra = { kind: "ConfigMap", namespace: "default", name: "extra", requiresPruning: true };
  const message = "application destination can't have both name and server defined: stopped-by-convoy-switch";
  const answers = [
    status,
    { conditions: [{ type: "InvalidSpecError", message }] },
    { reconciledAt: "2100-01-01T00:00:00Z", resources: [extra], conditions: null },
  ];
  argo.stuck.add("cart");
  argo.onTick = async () => {
    if (!(await readCart(argo)).metadata.annotations?.["argocd.argoproj.io/refresh"]) return;
    const metadata = { annotations: { "argocd.argoproj.io/refresh": null } };
    await argo.patchApplication("cart", { metadata, status: answers.shift() });
  };
  assert.match(await argo.run("switch cart.c1 --back --yes --timeout 30", 1), /would prune ConfigMap default\/extra/);
  assert.equal((await argo.listWriters())["cart"], "Convoy");
});

/**
 * Simulates a slow sync of the app of apps. The sync reads the Application `cart` while `convoy switch` has stopped it.
 * A few seconds after `cart` gets automated sync back, the slow sync restores the stopped spec.
 */
async function copyStop(argo: SimulatedParents): Promise<void> {
  const { destination } = (await readCart(argo)).spec;
  await argo.patchApplication("root", { operation: { sync: {} }, status: { operationState: RUNNING } });
  let seconds = 0;
  argo.onTick = async () => {
    if (!(await readCart(argo)).spec.syncPolicy?.automated || ++seconds < 8) return;
    argo.onTick = undefined;
    await argo.patchApplication("cart", { spec: { destination, syncPolicy: { automated: null } } });
    await argo.patchApplication("root", { operation: null });
  };
}

testParents(
  "the way back and an undo outlast a parent's sync that has copied the stop",
  app("cart", "1"),
  async (argo) => {
    const { spec } = await readCart(argo);
    await argo.run("switch cart.c1 --yes");
    await copyStop(argo);
    await argo.run("switch cart.c1 --back --yes");
    assert.equal(argo.onTick, undefined);
    assert.deepEqual((await readCart(argo)).spec, spec);

    await argo.patchApplication("cart", { operation: { sync: {} } });
    argo.onTick = async () => {
      if (!(await readCart(argo)).spec.syncPolicy?.automated) await copyStop(argo);
    };
    assert.match(await argo.run("switch cart.c1 --yes --timeout 10", 1), /Argo CD deploys/);
    assert.equal(argo.onTick, undefined);
    assert.deepEqual((await readCart(argo)).spec, spec);
  },
);

testParents("a stop outlasts a parent's sync that has copied automated sync", app("cart", "1"), async (argo) => {
  const { syncPolicy } = (await readCart(argo)).spec;
  let hasReverted = false;
  using _ = patch(Http1Agent.prototype, "request", (send) =>
    async function (this: Http1Agent, request, ...rest) {
      const response = await send.call(this, request, ...rest);
      if (!hasReverted && String(request.body).includes('skip-reconcile":"true"')) {
        hasReverted = true;
        await argo.patchApplication("cart", { spec: { syncPolicy } });
      }
      return response;
    });
  await argo.run("switch cart.c1 --yes");
  assert.ok(hasReverted);
  assert.equal((await readCart(argo)).spec.syncPolicy?.automated, undefined);
  assert.equal((await argo.listWriters())["cart"], "Convoy");
});

testParents("a parent whose sync never ends does not hold the way back", app("cart", "1"), async (argo) => {
  const { spec } = await readCart(argo);
  await argo.run("switch cart.c1 --yes");
  const { destination } = (await readCart(argo)).spec;
  await argo.patchApplication("root", { operation: { sync: {} }, status: { operationState: RUNNING } });
  await argo.run("switch cart.c1 --back --yes");
  assert.deepEqual((await readCart(argo)).spec, spec);

  // If the parent's sync finally ends and writes the stopped spec back, `convoy status` names a command that resumes
  // the Application.
  await argo.patchApplication("root", { operation: null });
  await argo.patchApplication("cart", { spec: { destination } });
  await argo.settle();
  assert.match(await argo.run("status cart.c1"), /Neither Argo CD nor Convoy[^]*convoy switch cart\.c1 --back/);
  await argo.run("switch cart.c1 --back --yes");
  assert.deepEqual((await readCart(argo)).spec, spec);
  await argo.settle();
  assert.doesNotMatch(await argo.run("status cart.c1"), /Neither/);
});
