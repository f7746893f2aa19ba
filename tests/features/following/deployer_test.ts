/** Tests which tool deploys an application during a migration, and how commands and notifications report that. */
import assert from "node:assert/strict";
import { type Application, APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import {
  clusterBucket,
  CLUSTERS,
  GIT_REPOSITORIES,
  GRANTS,
  NOTIFICATIONS,
  RELEASES,
  SECRETS,
  SWITCH_RECORD,
} from "../../../shared/api/mod.ts";
import { formatPlanText } from "../../../shared/api/plan/mod.ts";
import { readDeployer } from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { STOPPED_DESTINATION } from "../../../shared/convert/argocd/destination.ts";
import { app, IGNORES_STOP, SimulatedParents, testParents } from "../../support/following/simulated_parents.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import { PROCESSES, type Tamper } from "../../harness/full_installation.ts";
import { startFleet, versioned } from "../../harness/simulated_fleet.ts";
import { Shop } from "../teams/shop.ts";

const FILES = { ...app("cart", "1"), ...app("pay", "1") };
const WITH_SETTINGS = { ...FILES, "root/settings.yaml": versioned("settings", "1") };
const CART = { namespace: "argocd", name: "cart" };

/**
 * Edits the Application `cart` as if `convoy switch` had been killed after its first write: automated sync is off, but
 * Convoy has not taken over.
 */
async function halfStop(argo: SimulatedParents, seconds?: number): Promise<void> {
  const until = seconds && rfc3339(argo.fleet.platform.clock.now() + seconds * 1000);
  const record = { releases: ["default/cart.c1"], restore: { automated: {}, finalizers: [] }, until };
  await argo.patchApplication("cart", {
    metadata: { annotations: { [SWITCH_RECORD]: JSON.stringify(record) }, finalizers: null },
    spec: { syncPolicy: { automated: null } },
  });
  await argo.fleet.run(2);
}

testParents("the deployer follows the tool's object", FILES, async (argo) => {
  const { fleet, root } = argo;
  const read = async (): Promise<object> => readDeployer(await root.get("cart.c1"));
  assert.deepEqual(await read(), { type: "Tool" });
  const { resourceVersion } = (await root.get("cart.c1")).metadata;
  await argo.patchApplication("cart", { spec: { syncPolicy: { automated: null } } });
  await fleet.run(2);
  assert.equal((await root.get("cart.c1")).metadata.resourceVersion, resourceVersion);
  await argo.patchApplication("cart", {
    metadata: { annotations: { "argocd.argoproj.io/skip-reconcile": "true" }, finalizers: null },
  });
  await fleet.run(2);
  assert.deepEqual(await read(), { type: "Tool" });
  await argo.cluster.delete(APPLICATIONS, CART);
  await fleet.run(2);
  assert.deepEqual(await read(), { type: "Tool" });

  await argo.settle();
  await halfStop(argo, 60);
  assert.deepEqual(await read(), { type: "Neither", isSwitching: true, needsAttention: false });
  await fleet.run(60);
  assert.deepEqual(await read(), { type: "Neither", isSwitching: false, needsAttention: true });
  await argo.run("switch cart.c1 --yes");
  assert.deepEqual(await read(), { type: "Convoy" });
  assert.deepEqual(readDeployer(await root.get("pay.c1")), { type: "Tool" });
});

async function notify({ fleet }: SimulatedParents): Promise<() => string[]> {
  const { url, requests } = fleet.platform.receiver;
  const stringData = { token: "dummy", url: `${url}/events`, signingKey: btoa("k".repeat(32)) };
  await fleet.apply(SECRETS, "host", { stringData });
  const commitStatus = { source: { name: "apps" }, repository: "shop/apps", apiURL: url };
  await fleet.apply(NOTIFICATIONS, "github", { spec: { type: "GitHub", commitStatus, secretRef: { name: "host" } } });
  await fleet.apply(NOTIFICATIONS, "events", { spec: { type: "Webhook", secretRef: { name: "host" } } });
  await fleet.run(5);
  return () => requests.filter(({ path }) => path.endsWith("/events")).map(({ text }) => text);
}

async function push(argo: SimulatedParents, name: string, version: string): Promise<string> {
  await argo.push(app(name, version));
  return (await argo.root.get("c1")).status!.source!.revision!.split(":")[1]!;
}

for (const [command, writer] of [["switch cart.c1", "Convoy"], ["switch cart.c1 --back", "Argo CD"]]) {
  testParents(`an application without a deployer needs attention until "${command}"`, FILES, async (argo) => {
    const { fleet } = argo;
    const shop = new Shop(fleet);
    const listEvents = await notify(argo);
    const before = await push(argo, "cart", "2");
    assert.match(await argo.run(`wait c1 --revision ${before}`), /converted; Argo CD deploys/);
    await halfStop(argo, 60);
    assert.match(await argo.run("status cart.c1"), /State: +Ready.*while their switch is in progress/s);
    assert.doesNotMatch(await fleet.output("check"), /migration/);
    await fleet.run(45);
    assert.deepEqual(listEvents(), []);

    await fleet.run(15);
    const lost = await push(argo, "cart", "3");
    const other = await push(argo, "pay", "2");
    await fleet.expect({ cart: "2 -", pay: "2 -" });
    for (const line of ["status cart.c1", "status c1", "status", `status --revision ${lost}`, "check", "wait c1"]) {
      const output = (await fleet.output(line)).replace(/\s+/g, " ");
      assert.match(
        output,
        /Neither Argo CD nor Convoy .*"convoy switch cart.c1", .*"convoy switch cart.c1 --back"/,
        output,
      );
      assert.doesNotMatch(output, /Argo CD deploys the objects, and they differ/, output);
    }
    assert.match(await fleet.output("check"), /FAILED +migration/);
    const plan = formatPlanText(await fleet.plan({ "cart/3/map.yaml": versioned("cart", "4") }));
    assert.match(plan.replace(/\s+/g, " "), /Neither Argo CD nor Convoy .*"convoy switch cart.c1"/);
    assert.doesNotMatch(plan, /another tool/i);
    await fleet.until(async () => listEvents().join(), /NoDeployer.*convoy switch cart.c1 --back/);
    for (const name of ["c1", "cart.c1"]) {
      assert.match(await argo.run(`wait ${name} --revision ${lost} --timeout 5`, 1), /Neither Argo CD nor Convoy/);
    }
    for (const commit of [before, other]) await argo.run(`wait c1 --revision ${commit} --timeout 5`);
    await shop.expectStatus(other, "success");
    await shop.expectStatus(lost, "pending: Neither Argo CD nor Convoy");

    await argo.run(`${command} --yes`);
    await argo.settle();
    await fleet.expect({ cart: "3 -" });
    assert.equal((await argo.listWriters())["cart"], writer);
    await argo.run(`wait c1 --revision ${lost} --timeout 30`);
    await shop.expectStatus(lost, "success");
    await fleet.until(async () => listEvents().at(-1)!, /"recovered":true/);
    assert.match(await argo.run("status cart.c1"), new RegExp(`State: +Ready.*Deployed by: +${writer}`, "s"));
  });
}

testParents("an interrupted finish names the commands of the root", WITH_SETTINGS, async (argo) => {
  const { fleet } = argo;
  await argo.run("switch c1 --yes");
  assert.match((await argo.execute("switch c1 --finish --yes", 1)).output, /interrupted/);
  await argo.push(app("ship", "1"));
  await fleet.run(60);
  for (const name of ["root.c1", "ship.c1"]) {
    assert.match(
      await fleet.output(`status ${name}`),
      /Neither .*"convoy switch c1 --finish", .*"convoy switch c1 --back"/,
    );
  }
  await argo.run("switch c1 --finish --yes");
  await fleet.expect({ ship: "1 -" });
  assert.doesNotMatch(await argo.run("status c1"), /neither/i);
});

testParents("complete switches, a finish and the way back raise no alert", WITH_SETTINGS, async (argo) => {
  const listEvents = await notify(argo);
  for (const command of ["c1", "c1 --finish", "c1 --back"]) {
    await argo.run(`switch ${command} --yes`);
    await argo.fleet.run(70);
  }
  assert.deepEqual(new Set(Object.values(await argo.listWriters())), new Set(["Argo CD"]));
  assert.doesNotMatch(listEvents().join(), /NoDeployer/);
});

for (const [flag, writer] of [["--finish", "Convoy"], ["--back", "Argo CD"]]) {
  testParents(`a root that has lost the record of its finish names ${flag}`, WITH_SETTINGS, async (argo) => {
    for (const command of ["c1", "c1 --finish"]) await argo.run(`switch ${command} --yes`);
    await argo.root.patchConvert({ switched: null, finished: null });
    await argo.push(app("cart", "2"));
    await argo.fleet.expect({ cart: "1 -" }, 60);
    assert.match(await argo.fleet.output("status cart.c1"), new RegExp(`Neither .*"convoy switch c1 ${flag}"`));
    await argo.run(`switch c1 ${flag} --yes`);
    await argo.settle();
    await argo.fleet.expect({ cart: "2 -" });
    assert.deepEqual(new Set(Object.values(await argo.listWriters())), new Set([writer]));
  });
}

testParents("the deployer is unknown once the tool is uninstalled, and nothing stalls", FILES, async (argo) => {
  const { fleet, cluster } = argo;
  await argo.run("switch cart.c1 --yes");
  for (const name of ["root", "cart", "pay"]) {
    await argo.patchApplication(name, { metadata: { finalizers: null } });
    await cluster.delete(APPLICATIONS, { namespace: "argocd", name });
  }
  await fleet.until(() => fleet.output("status pay.c1"), /State: +Ready.*Deployed by: +Unknown/s);
  const commit = await argo.root.push({ ...app("cart", "2"), ...app("pay", "2") });
  await fleet.expect({ cart: "2 -", pay: "1 -" });
  assert.match(
    await fleet.output(`wait c1 --revision ${commit}`),
    /converted; it is unknown whether Argo CD deploys pay.c1/,
  );
  assert.match(await fleet.output("check"), /WARNING +migration/);
  assert.match(await fleet.output("status cart.c1"), /Deployed by: +Convoy/);
});

Deno.test("credentials that may not read the tool's objects cause no error", async () => {
  await using stack = new AsyncDisposableStack();
  let denied = 0;
  const tamper: Tamper = (transport, process) => ({
    ...transport,
    request(request) {
      if (process === "user" || !request.path.includes("/applications")) return transport.request(request);
      denied++;
      return Promise.reject(failure(403, "Forbidden", "applications.argoproj.io is forbidden"));
    },
  });
  const fleet = await startFleet(stack, ["c1", "c2"], { tamper });
  await fleet.commit(FILES);
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  const argo = new SimulatedParents(fleet, { ...FILES });
  await argo.start(IGNORES_STOP);
  assert.ok(denied > 0);
  await argo.run("switch cart.c1 --yes");
  await argo.push(app("cart", "2"));
  await fleet.expect({ cart: "2 -" });
  assert.match(await argo.run("status pay.c1"), /State: +Ready.*Deployed by: +Unknown.*may not watch/s);
});

testParents("a Grant hides only the objects that it excludes, and never a gap", FILES, async (argo) => {
  const { fleet } = argo;
  const grant = async (targetNamespaces: string[]): Promise<void> => {
    const spec = { namespaces: ["default"], clusters: { names: ["c1"] }, targetNamespaces };
    await fleet.apply(GRANTS, "team", { spec });
    await fleet.run(5);
  };
  await grant(["default", "argocd"]);
  assert.match(await fleet.output("status cart.c1"), /Deployed by: +Argo CD/);
  await grant(["default"]);
  assert.match(await fleet.output("status cart.c1"), /Deployed by: +Unknown.*the Grant for Cluster c1/s);
  await halfStop(argo);
  assert.match(await fleet.output("status cart.c1"), /State: +Failing.*Neither Argo CD nor Convoy/s);
  await argo.run("switch cart.c1 --yes");
  await argo.push(app("cart", "2"));
  await fleet.expect({ cart: "2 -" });
  await assertResumeHolds(argo, "cart.c1", {});
});

/**
 * Resumes the Application `cart` by hand after it was switched to Convoy. Checks that Convoy then does not deploy the
 * next commit, and reports Argo CD as the deployer.
 */
async function assertResumeHolds(argo: SimulatedParents, release: string, spec: object): Promise<void> {
  argo.mayOverlap = true;
  argo.stuck.add("cart");
  const application = await argo.cluster.get<Application>(APPLICATIONS, { namespace: "argocd", name: "cart" });
  const invalid = application.spec.destination?.name === STOPPED_DESTINATION ? "name" : "server";
  await argo.patchApplication("cart", {
    metadata: { annotations: { "argocd.argoproj.io/skip-reconcile": null } },
    spec: { syncPolicy: { automated: {} }, destination: { [invalid]: null } },
  });
  await argo.push(app("cart", "3", spec));
  await argo.fleet.expect({ cart: "2 -" }, 10);
  assert.match(await argo.fleet.output(`status ${release}`), /Deployed by: +Argo CD.*OwnershipConflict/s);
}

testParents("the tool's Cluster can be in another shard than the application's", app("pay", "1"), async (argo) => {
  const { fleet } = argo;
  for (const name of PROCESSES) {
    fleet.convoy.processes.get(name)!.die();
    for (const shard of [0, 1]) fleet.convoy.startProcess(name, {}, shard);
  }
  await fleet.run(20);
  const shards = [...fleet.convoy.processes.values()].flatMap(({ shard }) => shard ?? []);
  const name = Array.from({ length: 50 }, (_, i) => `far${i}`).find((name) =>
    shards.every(({ buckets }) =>
      buckets.has(clusterBucket(`default/${name}`)) !== buckets.has(clusterBucket("default/c1"))
    )
  )!;
  // The simulated Argo CD deploys only to c1, so the second Cluster uses c1's kubeconfig.
  await fleet.apply(CLUSTERS, name, { spec: { kubeconfigSecretRef: { name: "c1" } } });
  const spec = { destination: { name, namespace: "default" } };
  await argo.push(app("cart", "2", spec));
  const release = Object.entries(await argo.root.listSpecs()).find(([, { cluster }]) => cluster.name === name)![0];
  await fleet.until(() => fleet.output(`status ${release}`), /Deployed by: +Argo CD/);
  await halfStop(argo);
  assert.match(await fleet.output(`status ${release}`), /State: +Failing.*Neither Argo CD nor Convoy/s);
  await argo.root.recordSwitched("Application argocd/cart");
  await fleet.until(() => fleet.output(`status ${release}`), /State: +Ready.*Deployed by: +Convoy/s);
  await assertResumeHolds(argo, release, spec);
});

for (const isConfirmed of [false, true]) {
  const release = isConfirmed ? "deleted" : "kept";
  const options = { syncPolicy: { automated: { prune: true } } };
  const remove = async (argo: SimulatedParents): Promise<void> => {
    await argo.run("switch c1 --yes");
    const body = { metadata: { annotations: { "convoy.kumodo.io/deletion-policy": "Orphan" } } };
    if (isConfirmed) {
      await argo.fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "cart.c1" }, {
        type: "merge",
        body,
      });
    }
    await argo.push({ "root/cart.yaml": undefined });
    if (isConfirmed) await argo.fleet.output("sync c1 --confirm-prune");
    await argo.settle();
    assert.equal("cart.c1" in await argo.root.listSpecs(), !isConfirmed);
  };

  testParents(
    `a stopped Application that returns to Git stays switched, with its Release ${release}`,
    FILES,
    async (argo) => {
      await remove(argo);
      await argo.push(app("cart", "1", options));
      await argo.push(app("cart", "2", options));
      await argo.fleet.expect({ cart: "2 -" });
      assert.equal((await argo.listWriters())["cart"], "Convoy");
    },
  );

  testParents(
    `an Application that Argo CD has pruned returns to Argo CD, with its Release ${release}`,
    FILES,
    async (argo) => {
      await remove(argo);
      await argo.cluster.delete(APPLICATIONS, CART);
      await argo.commit(app("cart", "2"));
      await argo.fleet.expect({ cart: "1 -" }, 30);
      await argo.settle();
      await argo.fleet.expect({ cart: "2 -" });
      assert.equal((await argo.listWriters())["cart"], "Argo CD");
    },
  );
}

testParents("a refused rollback and the history name the commits that changed an application", FILES, async (argo) => {
  const changes = [await push(argo, "cart", "2")];
  const other = await push(argo, "pay", "2");
  await argo.commit(app("cart", "3"));
  await push(argo, "pay", "3");
  changes.push((await argo.root.get("cart.c1")).status!.next!.changedBy!.revision.split(":")[1]!);
  changes.push(await push(argo, "cart", "4"));
  const [first, second, last] = changes.map((commit) => commit.slice(0, 7));
  const advice =
    `Argo CD deploys the objects. Revert the commit that last changed them, ${last}.*"convoy switch cart.c1"`;
  assert.match(await argo.run("rollback cart.c1", 1), new RegExp(advice));
  const body = { spec: { lifecycle: { action: "Rollback", id: "1" } } };
  await assert.rejects(
    argo.fleet.convoy.client.patch(RELEASES, { namespace: "default", name: "cart.c1" }, { type: "merge", body }),
    new RegExp(advice),
  );
  const history = await argo.run("history cart.c1");
  assert.match(history, new RegExp(`^Observed .*${first}.*\\nObserved .*${second}.*\\nObserved .*${last}`, "m"));
  assert.doesNotMatch(history, new RegExp(other.slice(0, 7)));
  await argo.fleet.expect({ cart: "4 -" });
});
