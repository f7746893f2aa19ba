/** Tests that only a revision's own faults count against it. */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { PODS } from "../../../shared/cluster/health/mod.ts";
import { PROCESSES } from "../../harness/full_installation.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { describeSet, expectVerdict, file, installSet, KEY, staging, version, workload } from "./pipeline.ts";

const web = (tag: string) => ({ ...version(tag[0]!), ...workload("web", tag) });
const withWorker = (tag: string) => ({ ...web("1"), ...workload("worker", tag) });
const crashWorker = (fleet: SimulatedFleet) => staging(fleet).sim.faults.set({ crash: [{ name: "worker" }] });
const describeRollout = (fleet: SimulatedFleet) => fleet.describe(RELEASES, "web", "RolloutSucceeded");

async function installRelease(fleet: SimulatedFleet, spec: object = {}): Promise<void> {
  await fleet.applyRelease("web", "c1", { ...inGit("web"), remediation: { rollback: true }, ...spec });
  await fleet.run(45);
}

for (
  const [name, tag, soak, verdict] of [
    ["exits twice at its start", "2-crash-2s-2x", undefined, "promoted"],
    ["gives up with 0 after every start", "2-recycle-40s", "130s", "rolled back"],
    ["gives up with 0, once within a short soak,", "2-recycle-40s", "60s", "rolled back"],
    ["ends itself once", "2-recycle-40s-1x", "60s", "promoted"],
    ["keeps exiting with 0 at its start", "2-recycle-5s", undefined, "rolled back"],
    ["keeps crashing, with a short soak,", "2-crash-8s", "12s", "rolled back"],
    ["runs out of memory once", "2-restart-20s-1x", "60s", "rolled back"],
    ["crashes once after a stable run", "2-crash-45s-1x", "60s", "rolled back"],
  ] as const
) {
  testFleet(`a version that ${name} is ${verdict}`, web("1"), async (fleet) => {
    await installSet(fleet, { soak });
    await fleet.commit(web(tag));
    const seconds = await expectVerdict(fleet, verdict);
    if (verdict === "promoted") assert.ok(seconds > 50, `after ${seconds}s`);
  });
}

testFleet("a changed worker that has always ended itself is promoted", web("1-recycle-120s"), async (fleet) => {
  await installSet(fleet, { soak: "300s" });
  await fleet.run(130);
  for (const name of PROCESSES) fleet.convoy.killProcess(name);
  for (const name of PROCESSES) fleet.convoy.startProcess(name);
  await fleet.commit(web("2-recycle-120s"));
  const seconds = await expectVerdict(fleet, "promoted");
  assert.ok(seconds < 340, `after ${seconds}s`);
});

testFleet("the exits of a version that was rolled back do not excuse the next one", web("1"), async (fleet) => {
  await installSet(fleet, { soak: "100s" });
  for (const tag of ["2-recycle-40s", "2-recycle-41s"]) {
    await fleet.commit(web(tag));
    await expectVerdict(fleet, "rolled back");
    await fleet.run(40);
  }
});

testFleet("a first installation may end itself", web("1-recycle-40s"), async (fleet) => {
  await fleet.applySet("web", inGit("web"), { strategy: { steps: [{ clusters: { names: ["c1"] }, soak: "100s" }] } });
  await fleet.expect({ web: "1 -" }, 90);
  await fleet.expect({ web: "1 1" });
});

testFleet("Pods that are deleted or scaled away have not ended themselves", web("1"), async (fleet) => {
  await installSet(fleet, { soak: "200s" });
  await fleet.commit(web("2"));
  const { client } = staging(fleet);
  for (const replicas of [3, 2, 1]) {
    await fleet.expect({ web: "2 1" }, 45);
    await client.patch(DEPLOYMENTS, KEY, { type: "merge", body: { spec: { replicas } } }, { subresource: "scale" });
    await client.delete(PODS, (await client.list(PODS, { namespace: "default" })).items[0]!.metadata);
  }
  await expectVerdict(fleet, "promoted");
});

for (const [tag, result] of [["2-crash-8s-4x", "2 -"], ["2-crash-8s", "1 -"]] as const) {
  const database = (tag: string) => workload("db", tag, { kind: "StatefulSet" });
  testFleet(
    `the exits of ${tag} count once its database is ready`,
    { ...web("1"), ...database("1") },
    async (fleet) => {
      await installRelease(fleet);
      const wait = fleet.begin(
        `wait web --revision ${await fleet.commit({ ...web(tag), ...database("2-start-70s") })}`,
      );
      await fleet.expect({ web: "2 -" }, 75);
      await fleet.expect({ web: result }, 60);
      assert.equal(wait.code, result === "2 -" ? 0 : 1, wait.output);
    },
  );
}

for (const tag of ["recycle-90s", "restart-90s", "crash-90s"]) {
  testFleet(`an unchanged worker with ${tag} stops nothing`, withWorker(tag), async (fleet) => {
    await installSet(fleet, { soak: "200s" });
    await fleet.run(50);
    await fleet.commit(web("2"));
    await expectVerdict(fleet, "promoted");
    await fleet.until(() => describeSet(fleet), /^Succeeded/);
    if (tag !== "recycle-90s") assert.match(await describeSet(fleet), /Deployment default\/worker/);
  });
}

testFleet(
  "next to a worker that was down before, a bad version stops and a good one passes",
  withWorker("1"),
  async (fleet) => {
    await installSet(fleet);
    crashWorker(fleet);
    await fleet.run(60);
    await fleet.commit(web("2-crash-8s"));
    await expectVerdict(fleet, "rolled back");
    await fleet.run(45);
    const commit = await fleet.commit(web("2"));
    await expectVerdict(fleet, "promoted");
    assert.doesNotMatch(await fleet.output(`wait releaseset/web --revision ${commit}`), /error/);
    assert.match(await fleet.describe(RELEASES, "web-c1", "Healthy"), /^Degraded.*worker/);
  },
);

testFleet("a single Release names a worker that was down before", withWorker("1"), async (fleet) => {
  await installRelease(fleet);
  crashWorker(fleet);
  await fleet.run(60);
  const wait = fleet.begin(`wait web --revision ${await fleet.commit(web("2"))}`);
  await fleet.expect({ web: "2 -" }, 40);
  assert.match(await describeRollout(fleet), /^Succeeded.*worker/);
  assert.equal(wait.code, 0, wait.output);
  assert.match(await fleet.output("wait web"), /error: .*is not healthy/);
});

testFleet("an unchanged worker that starts to crash stops this commit and the next", withWorker("1"), async (fleet) => {
  await installSet(fleet, { soak: "60s" });
  await fleet.commit(web("2"));
  await fleet.expect({ web: "2 1" }, 10);
  crashWorker(fleet);
  await expectVerdict(fleet, "rolled back");
  await fleet.run(60);
  await fleet.commit(web("3"));
  await fleet.run(120);
  assert.match(await fleet.read("web"), / 1$/);
});

testFleet("a later commit does not make an untested workload an unchanged one", web("1"), async (fleet) => {
  await installSet(fleet, { soak: "80s" });
  await fleet.commit(web("3-restart-90s-1x"));
  await fleet.expect({ web: "3 1" }, 45);
  await fleet.commit(version("2"));
  await expectVerdict(fleet, "rolled back");
});

testFleet("a crash during a soak counts although Convoy was down", web("1"), async (fleet) => {
  await installSet(fleet, { soak: "100s" });
  await fleet.commit(web("2-restart-90s-1x"));
  await fleet.expect({ web: "2 1" }, 70);
  for (const name of PROCESSES) fleet.convoy.killProcess(name);
  await fleet.run(160);
  for (const name of PROCESSES) fleet.convoy.startProcess(name);
  await expectVerdict(fleet, "rolled back");
});

testFleet("a soak does not count the time without a ready Pod", web("1"), async (fleet) => {
  await installSet(fleet, { soak: "100s" });
  await fleet.commit(web("2-start-79s"));
  await fleet.until(() => describeSet(fleet), /^Soaking/);
  await fleet.run(13);
  const { client } = staging(fleet);
  await client.delete(PODS, (await client.list(PODS, { namespace: "default" })).items[0]!.metadata);
  const seconds = await expectVerdict(fleet, "promoted");
  assert.ok(seconds >= 160 && seconds < 179, `after ${seconds}s`);
});

testFleet("the first batch uses up maxUnavailable until its Pods have stayed up", web("1"), async (fleet) => {
  await fleet.applySet("web", inGit("web"), { strategy: { maxUnavailable: 1 } });
  await fleet.expect({ web: "1 1" }, 40);
  await fleet.commit(web("2-crash-20s"));
  await fleet.expect({ web: "2 1" }, 10);
  assert.match(await describeSet(fleet), /stayed up/);
  await fleet.expect({ web: "2 1" }, 100);
  await fleet.commit(web("3"));
  await fleet.expect({ web: "3 1" }, 20);
  await fleet.run(20);
  assert.equal(await fleet.read("web"), "3 3");
});

const OUTAGE = 'Internal error occurred: failed calling webhook "check.example.com": no endpoints available';
for (const [message, seconds] of [[OUTAGE, 200], ["etcdserver: leader changed", 10]] as const) {
  testFleet(`a rollout and its wait outlast "${message}"`, web("1"), async (fleet) => {
    await installRelease(fleet);
    staging(fleet).sim.faults.set({ refuse: [{ verb: "write", resource: "configmaps", message }] });
    const wait = fleet.begin(`wait web --revision ${await fleet.commit(web("2"))}`);
    await fleet.run(seconds);
    assert.doesNotMatch(await fleet.output("status"), /is not deployed/);
    staging(fleet).sim.faults.set({});
    // The duration varies: Convoy retries the apply after a random backoff, and the new Pods must then stay up.
    while (wait.code === undefined) await fleet.run(5);
    assert.deepEqual([await fleet.read("web"), wait.code], ["2 -", 0], wait.output);
  });
}

testFleet("a denial fails at once, and the revision is partly applied", web("1"), async (fleet) => {
  await installRelease(fleet, { remediation: undefined });
  const message = 'admission webhook "check.example.com" denied the request: no';
  staging(fleet).sim.faults.set({ refuse: [{ verb: "write", resource: "configmaps", code: 403, message }] });
  await fleet.commit(web("2"));
  await fleet.run(10);
  assert.match(await describeRollout(fleet), /^Failed/);
  assert.match(await fleet.output("status"), /is partly applied/);
});

testFleet("a test whose Pod is lost runs again, and one that fails does not", web("1"), async (fleet) => {
  await installRelease(fleet, { render: { helm: { runTests: true } } });
  const spec = { restartPolicy: "Never", containers: [{ name: "test", image: "test:1" }] };
  await fleet.commit({ ...web("2"), ...file("v1", "Pod", "web", { spec }, { "helm.sh/hook": "test" }) });
  const { client } = staging(fleet);
  const end = (status: object) =>
    client.patch(PODS, KEY, { type: "merge", body: { status } }, { subresource: "status" });
  const uids = new Set();
  for (
    const act of [
      () => client.delete(PODS, KEY),
      () => end({ phase: "Failed", reason: "Evicted" }),
      () => end({ phase: "Failed" }),
    ]
  ) {
    await fleet.expect({ web: "2 -" }, 15);
    uids.add((await client.get(PODS, KEY)).metadata.uid);
    await act();
  }
  await fleet.expect({ web: "1 -" });
  assert.equal(uids.size, 3);
});
