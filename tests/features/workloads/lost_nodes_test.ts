/**
 * Tests rollouts while a node has stopped reporting. The lost node must not cause a rollback. A rollout may succeed
 * only after at least one Pod has run the new version.
 */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { PODS } from "../../../shared/cluster/health/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { getItems, getString } from "../../../shared/base/json_fields/mod.ts";
import { addNode, setNodeLost } from "../../harness/platform/nodes.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { describeSet, expectVerdict, installSet, KEY, staging, version, workload } from "./pipeline.ts";

const SPEC = { timeout: "1m", remediation: { rollback: true } };
const agent = (tag: string, maxUnavailable = 1) =>
  workload("agent", tag, { kind: "DaemonSet", spec: { updateStrategy: { rollingUpdate: { maxUnavailable } } } });
const db = (tag: string, replicas = 3) => workload("db", tag, { kind: "StatefulSet", spec: { replicas } });
const web = (tag: string) => ({ ...version(tag[0]!), ...workload("web", tag) });
const describeRollout = (fleet: SimulatedFleet) => fleet.describe(RELEASES, "web", "RolloutSucceeded");

async function listPods(fleet: SimulatedFleet, app: string): Promise<Unstructured[]> {
  return (await staging(fleet).client.list<Unstructured>(PODS, { labelSelector: `app=${app}` })).items;
}

/** Returns the sorted image tags of the Pods. */
async function readTags(fleet: SimulatedFleet, app: string): Promise<string> {
  const pods = await listPods(fleet, app);
  return pods.map(({ spec }) => getString(getItems(spec, "containers")[0], "image").slice(4)).sort().join(" ");
}

async function readResults(fleet: SimulatedFleet): Promise<string> {
  const { status } = await fleet.convoy.client.get<Release>(RELEASES, KEY);
  return status!.history!.map(({ result }) => result).join(" ");
}

/**
 * Installs the application while node-1 is the only node, and then adds two nodes. All Pods therefore run on node-1,
 * except that a DaemonSet also gets a Pod on each new node.
 */
async function install(fleet: SimulatedFleet, isSet = false): Promise<void> {
  if (isSet) await installSet(fleet, {}, { timeout: "1m" });
  else await fleet.applyRelease("web", "c1", { ...inGit("web"), ...SPEC });
  await fleet.run(40);
  for (const name of ["node-2", "node-3"]) await addNode(staging(fleet).client, name);
  await fleet.run(10);
}

async function lose(fleet: SimulatedFleet, node: string, seconds = 40): Promise<void> {
  await setNodeLost(staging(fleet).client, node, true);
  await fleet.run(seconds);
}

async function expectWait(fleet: SimulatedFleet, line: string, code: number): Promise<string> {
  const command = fleet.begin(line);
  await fleet.until(async () => `${command.code}`, /\d/);
  assert.equal(command.code, code, command.output);
  return command.output!;
}

const APP = { ...web("1"), ...agent("1") };

testFleet(
  "a commit passes beside a DaemonSet with a Pod on a lost node, and so does a dependent",
  APP,
  async (fleet) => {
    await install(fleet);
    await lose(fleet, "node-3");
    const commit = await fleet.commit({ ...web("2"), "shop/shop.yaml": versioned("shop", "1") });
    await expectWait(fleet, `wait web --revision ${commit}`, 0);
    assert.match(await describeRollout(fleet), /^Succeeded: .*DaemonSet.*agent \(node node-3 stopped reporting\)/);
    await fleet.applyRelease("shop", "c1", { ...inGit("shop"), dependsOn: [{ name: "web" }] });
    await fleet.expect({ web: "2 -", shop: "1 -" }, 70);
    assert.equal(await readTags(fleet, "web"), "2");
  },
);

testFleet("a DaemonSet passes once the other nodes run it, also after a restart", APP, async (fleet) => {
  await install(fleet);
  await lose(fleet, "node-3");
  await expectWait(fleet, `wait web --revision ${await fleet.commit(agent("2", 2))}`, 0);
  assert.equal(await readTags(fleet, "agent"), "1 2 2");
  assert.match(await fleet.output("status web"), /node-3/);
  assert.match(await fleet.output("tree web"), /node-3/);
  fleet.convoy.killProcess("observer");
  fleet.convoy.startProcess("observer");
  await expectWait(fleet, "restart web --wait", 0);
  await fleet.run(70);
  assert.match(await readResults(fleet), /^(Succeeded ?)+$/);
  assert.equal(await readTags(fleet, "agent"), "1 2 2");
});

testFleet("a restart that a lost node blocks fails, and names the node", APP, async (fleet) => {
  await install(fleet);
  await lose(fleet, "node-3");
  const readPods = async () =>
    (await listPods(fleet, "agent")).filter(({ spec }) => getString(spec, "nodeName") !== "node-3");
  const before = await readPods();
  assert.match(await expectWait(fleet, "restart web --wait", 1), /node node-3 stopped reporting/);
  assert.deepEqual(await readPods(), before);
});

for (const tag of ["broken", "2-crash-8s"]) {
  testFleet(`the DaemonSet ${tag} is rolled back although a node is lost`, APP, async (fleet) => {
    await install(fleet);
    await lose(fleet, "node-3");
    await expectWait(fleet, `wait web --revision ${await fleet.commit(agent(tag, 2))}`, 1);
    await fleet.until(() => readResults(fleet), /^Succeeded (TimedOut|Failed) Succeeded$/);
    assert.equal(await readTags(fleet, "agent"), "1 1 1");
  });
}

for (const [name, files, node] of [["agent", agent, "node-3"], ["db", db, "node-1"]] as const) {
  testFleet(`the blocked update of ${name} waits for the node`, { ...version("1"), ...files("1") }, async (fleet) => {
    await install(fleet);
    await lose(fleet, node);
    const commit = await fleet.commit({ ...version("2"), ...files("2") });
    assert.match(await expectWait(fleet, `wait web --revision ${commit} --timeout 100`, 1), new RegExp(node));
    assert.deepEqual([await readResults(fleet), await readTags(fleet, name)], ["Succeeded Progressing", "1 1 1"]);
    assert.match(await fleet.output("status web"), new RegExp(node));
    assert.match(await fleet.output("tree web"), new RegExp(node));
    await setNodeLost(staging(fleet).client, node, false);
    await expectWait(fleet, `wait web --revision ${commit}`, 0);
    assert.deepEqual([await readResults(fleet), await readTags(fleet, name)], ["Succeeded Succeeded", "2 2 2"]);
  });

  testFleet(`a set neither promotes nor rolls back ${name}`, { ...version("1"), ...files("1") }, async (fleet) => {
    await install(fleet, true);
    await lose(fleet, node);
    await fleet.commit({ ...version("2"), ...files("2") });
    await fleet.expect({ web: "2 1" }, 150);
    assert.match(await describeSet(fleet), new RegExp(`lost node on c1: .*${node}`));
    await setNodeLost(staging(fleet).client, node, false);
    await expectVerdict(fleet, "promoted");
    assert.equal(await readTags(fleet, name), "2 2 2");
  });
}

testFleet("a bad Deployment beside a blocked DaemonSet is rolled back", APP, async (fleet) => {
  await install(fleet);
  await lose(fleet, "node-3");
  await fleet.commit({ ...version("2"), ...workload("web", "broken"), ...agent("2") });
  await fleet.until(() => readResults(fleet), /^Succeeded TimedOut Succeeded$/);
  assert.equal(await fleet.read("web"), "1 -");
});

testFleet("a set promotes a DaemonSet that runs on the other nodes", APP, async (fleet) => {
  await install(fleet, true);
  await lose(fleet, "node-3");
  await fleet.commit({ ...version("2"), ...agent("2", 2) });
  assert.ok(await expectVerdict(fleet, "promoted") >= 30);
  assert.equal(await readTags(fleet, "agent"), "1 2 2");
});

for (const isSet of [false, true]) {
  const title = isSet ? "a set" : "a Release";
  testFleet(`${title} passes beside a database on a lost node`, { ...web("1"), ...db("1", 1) }, async (fleet) => {
    await install(fleet, isSet);
    await lose(fleet, "node-1");
    const commit = await fleet.commit(web("2"));
    await expectWait(fleet, `wait ${isSet ? "releaseset/" : ""}web --revision ${commit}`, 0);
    await fleet.expect({ web: isSet ? "2 2" : "2 -" }, 70);
  });

  testFleet(`${title} waits for a Deployment whose node is lost while it starts`, web("1"), async (fleet) => {
    await install(fleet, isSet);
    await fleet.commit(web("2-start-20s"));
    await fleet.until(() => readTags(fleet, "web"), /2-start/);
    const node = getString(
      (await listPods(fleet, "web")).find((pod) => /2-start/.test(JSON.stringify(pod)))!.spec,
      "nodeName",
    );
    await lose(fleet, node, 150);
    assert.equal(await fleet.read("web"), isSet ? "2 1" : "2 -");
    await setNodeLost(staging(fleet).client, node, false);
    await fleet.expect({ web: isSet ? "2 2" : "2 -" }, 70);
  });
}

testFleet(
  "a worker that has always ended itself is promoted when its node is lost",
  agent("1-recycle-120s"),
  async (fleet) => {
    await fleet.commit(version("1"));
    await installSet(fleet, { soak: "300s" }, { timeout: "1m" });
    for (const name of ["node-2", "node-3"]) await addNode(staging(fleet).client, name);
    await fleet.run(200);
    await fleet.commit({ ...version("2"), ...agent("2-recycle-120s") });
    await fleet.expect({ web: "2 1" }, 60);
    await lose(fleet, "node-3");
    await expectVerdict(fleet, "promoted");
  },
);
