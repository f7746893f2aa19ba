/**
 * Tests that commit statuses, `convoy status --revision` and Slack notifications report a success only once the new
 * Pods have stayed up for a while.
 */
import assert from "node:assert/strict";
import { NOTIFICATIONS, SECRETS } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { installSet, version, workload } from "./pipeline.ts";

const web = (tag: string) => ({ ...version(tag[0]!), ...workload("web", tag) });

async function installRelease(fleet: SimulatedFleet): Promise<void> {
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.run(40);
}

async function notify(fleet: SimulatedFleet): Promise<void> {
  const { url } = fleet.platform.receiver;
  await fleet.apply(SECRETS, "host", { stringData: { token: "dummy", url: `${url}/slack` } });
  const secretRef = { name: "host" };
  const commitStatus = { source: { name: "apps" }, repository: "shop/apps", apiURL: url };
  await fleet.apply(NOTIFICATIONS, "github", { spec: { type: "GitHub", commitStatus, secretRef } });
  await fleet.apply(NOTIFICATIONS, "slack", {
    spec: { type: "Slack", groupWait: "1s", events: ["Failed", "Succeeded"], secretRef },
  });
  await fleet.run(2);
}

/** Returns the states that Convoy has posted to the Git host for a commit, except `pending`. */
function readResults({ platform }: SimulatedFleet, commit: string): string {
  return platform.receiver.requests.filter(({ path }) => path.endsWith(commit))
    .map(({ text }) => JSON.parse(text).state).filter((state) => state !== "pending").join(" ");
}

function listMessages({ platform }: SimulatedFleet): string[] {
  return platform.receiver.requests.filter(({ path }) => path.endsWith("/slack")).map(({ text }) => text);
}

async function readReport(fleet: SimulatedFleet, commit: string): Promise<string> {
  return JSON.parse(await fleet.output(`status --revision ${commit} -o json`)).applications[0].state;
}

testFleet("no report calls a rollout successful before its Pods have stayed up", web("1"), async (fleet) => {
  await installRelease(fleet);
  await notify(fleet);
  const read = async (commit: string) => [
    readResults(fleet, commit),
    await readReport(fleet, commit),
    listMessages(fleet).length,
  ];
  const crashing = await fleet.commit(web("2-restart-15s"));
  await fleet.expect({ web: "2 -" }, 10);
  assert.deepEqual(await read(crashing), ["", "RollingOut", 0]);
  await fleet.run(15);
  assert.deepEqual(await read(crashing), ["failure", "Failed", 1]);

  const repair = await fleet.commit(web("3"));
  await fleet.expect({ web: "3 -" }, 20);
  assert.deepEqual(await read(repair), ["", "RollingOut", 1]);
  await fleet.run(18);
  assert.deepEqual(await read(repair), ["success", "Deployed", 2]);

  const withoutPods = await fleet.commit(version("4"));
  await fleet.expect({ web: "4 -" }, 5);
  assert.deepEqual(await read(withoutPods), ["success", "Deployed", 3]);
});

testFleet(
  "a set's commit does not succeed before the Pods of its last step have stayed up",
  web("1"),
  async (fleet) => {
    await installSet(fleet);
    await notify(fleet);
    const commit = await fleet.commit(web("2"));
    await fleet.expect({ web: "2 2" }, 20);
    assert.deepEqual([readResults(fleet, commit), await readReport(fleet, commit)], ["", "RollingOut"]);
    await fleet.run(18);
    assert.deepEqual([readResults(fleet, commit), await readReport(fleet, commit)], ["success", "Deployed"]);
  },
);

testFleet("a shorter soak ends the wait for a set's Pods in every report", web("1"), async (fleet) => {
  await installSet(fleet, { soak: "1s" }, {}, { prod: { soak: "1s" } });
  await notify(fleet);
  const commit = await fleet.commit(web("2"));
  await fleet.cli("wait", "releaseset/web", "--revision", commit);
  assert.equal(await readReport(fleet, commit), "Deployed");
  await fleet.expect({ web: "2 2" }, 3);
  assert.equal(readResults(fleet, commit), "success");
});

for (const name of ["web", "worker"]) {
  testFleet(`each commit gets a result although a bot keeps updating ${name}`, web("1"), async (fleet) => {
    await installRelease(fleet);
    await notify(fleet);
    const commits = [await fleet.commit(web("2"))];
    for (let tag = 3; tag < 9; tag++) {
      await fleet.run(15);
      commits.push(await fleet.commit({ ...version(`${tag}`), ...workload(name, `${tag}`) }));
    }
    assert.deepEqual(commits.slice(0, 3).map((one) => readResults(fleet, one)), Array(3).fill("success"));
    assert.ok(listMessages(fleet).length >= 3);
    await fleet.expect({ web: "8 -" }, 40);
    assert.deepEqual(commits.map((one) => readResults(fleet, one)), commits.map(() => "success"));
  });
}

testFleet("a commit fails if its Pods crash after a later one has kept them", web("1"), async (fleet) => {
  await installRelease(fleet);
  await notify(fleet);
  const first = await fleet.commit(web("2-restart-25s"));
  await fleet.expect({ web: "2 -" }, 4);
  const second = await fleet.commit(version("3"));
  await fleet.expect({ web: "3 -" }, 40);
  assert.deepEqual([readResults(fleet, first), readResults(fleet, second)], ["failure", "failure"]);
});

testFleet("a pause while the Pods settle leaves no commit without a result", web("1"), async (fleet) => {
  await installRelease(fleet);
  await notify(fleet);
  const commit = await fleet.commit(web("2"));
  await fleet.expect({ web: "2 -" }, 10);
  await fleet.cli("pause", "web");
  const held = await fleet.commit(version("3"));
  await fleet.expect({ web: "2 -" }, 40);
  assert.deepEqual([readResults(fleet, commit), readResults(fleet, held)], ["success", ""]);
  await fleet.cli("unpause", "web");
  await fleet.expect({ web: "3 -" }, 5);
  assert.deepEqual([readResults(fleet, held), await readReport(fleet, commit)], ["success", "Deployed"]);
});
