/**
 * Tests that `convoy status` lists one entry for each root cause, such as a paused Cluster, however many Releases it
 * affects. The messages come from the real controllers.
 */
import assert from "node:assert/strict";
import { deployment } from "../../harness/manifests.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";

const NAMES = ["api", "db", "web", "cart", "pay"];

function version(tag: number, names = NAMES): Record<string, string> {
  return Object.fromEntries(
    names.map((name) => [`${name}/app.yaml`, deployment(name, { image: `${name}:${tag}`, namespace: "default" })]),
  );
}

/** Deploys the Releases `api`, `db` and `web` to c1, and two ReleaseSets to c1 and c2. `web` depends on `db`. */
async function install(fleet: SimulatedFleet): Promise<void> {
  for (const name of ["api", "db"]) await fleet.applyRelease(name, "c1", inGit(name));
  await fleet.applyRelease("web", "c1", { ...inGit("web"), dependsOn: [{ name: "db" }] });
  for (const name of ["cart", "pay"]) await fleet.applySet(name, inGit(name));
  await expectEntries(fleet);
}

/** Waits until `convoy status` lists exactly the problems whose headings are `expected`, and returns its output. */
async function expectEntries(fleet: SimulatedFleet, ...expected: string[]): Promise<string> {
  const read = async (): Promise<string> => (await fleet.output("status")).match(/^\w+: .*/gm)?.join("\n") ?? "";
  await fleet.until(read, new RegExp(`^${RegExp.escape(expected.join("\n"))}$`));
  return await fleet.output("status");
}

testFleet("a paused, frozen or unreachable Cluster is one entry", version(1), async (fleet) => {
  await install(fleet);
  await fleet.cli("pause", "cluster/c1");
  await fleet.commit(version(2));
  await fleet.run(40);
  const paused = await expectEntries(fleet, "Paused: Cluster c1 (Suspended)");
  assert.match(paused, /It affects 5 Releases: .*\n {2}Next: convoy unpause cluster\/c1/);
  await fleet.cli("unpause", "cluster/c1");
  await expectEntries(fleet);

  await fleet.cli("pause", "cluster/c1", "--freeze", "--for", "2h", "--reason", "sale");
  await fleet.commit(version(3));
  await fleet.run(40);
  assert.match(await expectEntries(fleet, "Frozen: Cluster c1 (Paused)"), /sale.*\n.*5 Releases and 2 ReleaseSets/);
  await fleet.cli("unpause", "cluster/c1", "--freeze");
  await expectEntries(fleet);

  for (const name of ["c1", "c2"]) fleet.convoy.links[name]!.setFault("down");
  await fleet.run(60);
  await fleet.commit(version(4));
  await fleet.run(20);
  const down = await expectEntries(fleet, "Failing: 2 Clusters (Unreachable)");
  assert.match(down, /cannot be reached: the connection is refused\n {2}It affects 7 Releases and 2 ReleaseSets/);
  const { problems } = JSON.parse(await fleet.output("status -o json"));
  assert.ok(problems.some((one: Record<string, unknown>) => one["reason"] === "ClusterUnreachable" && one["isEffect"]));
});

testFleet("an outage of Git is one entry, and hides no crash", version(1), async (fleet) => {
  await install(fleet);
  fleet.platform.clusters["c1"]!.crash!(["db"]);
  await fleet.commit(version(2, ["db", "web"]));
  await fleet.run(15);
  assert.match(await expectEntries(fleet, "Waiting: Release db on c1 (Progressing)"), /crashing.*\n.*for it: web$/m);

  fleet.platform.sources.setDown!(true);
  const git = "Failing: GitRepository apps (FetchFailed)";
  assert.match(
    await expectEntries(fleet, git, "Waiting: Release db on c1 (Progressing)"),
    /It affects 3 Releases[^]*default\/db.*crashing/,
  );
  await fleet.run(300);
  await expectEntries(fleet, git, "Failing: Release db on c1 (TimedOut)");

  fleet.convoy.killProcess("manager");
  await fleet.run(35);
  assert.match(await fleet.output("status"), /Release db on c1.*\n.*crashing/);
  fleet.convoy.killProcess("observer");
  const stopped = await expectEntries(fleet, git, "Stale: 7 Releases on 2 clusters");
  assert.match(stopped, /GitRepository apps.*\n.*\n {2}This is the last result/);
});

testFleet("without the controller manager, its results are stale", version(1), async (fleet) => {
  await install(fleet);
  const expectCurrent = async (seconds: number): Promise<void> => {
    for (let i = 0; i < seconds; i += 5) {
      await fleet.run(5);
      assert.doesNotMatch(await fleet.output("get releases") + await fleet.output("get clusters"), /stale/i);
    }
  };
  fleet.convoy.killProcess("manager");
  await expectCurrent(15);
  fleet.convoy.startProcess("manager");
  await expectCurrent(40);
  // Run two controller managers that divide the Clusters between them. When one is killed and its Lease expires, the
  // other takes over its Clusters.
  fleet.convoy.killProcess("manager");
  for (const shard of [0, 1]) fleet.convoy.startProcess("manager", {}, shard);
  await expectCurrent(40);
  fleet.convoy.killProcess("manager-0");
  await expectCurrent(45);

  fleet.convoy.killProcess("manager-1");
  await fleet.run(35);
  const report = await expectEntries(fleet, "Stale: 7 Releases on 2 clusters");
  assert.equal(report.match(/the controller manager has no recent heartbeat/g)?.length, 1, report);
  assert.match(await fleet.output("get releases"), /^api +c1 +Stale +Stale +True +True +Stale /m);
  assert.match(await fleet.output("get releasesets"), /^cart .* Stale +Succeeded,Stale /m);
  assert.match(await fleet.output("get clusters"), /^c1 +Stale /m);
  assert.match(await fleet.output("get gitrepositories"), /^apps +\S+ +Stale /m);
  assert.match(await fleet.output("status api"), /^State: +Stale$/m);
  assert.match(await fleet.output("status cluster/c1"), /controller manager has no recent heartbeat/);
  assert.match(await fleet.output("status cart"), /controller manager has no recent heartbeat/);

  fleet.convoy.startProcess("manager", {}, 0);
  await expectEntries(fleet);
  await expectCurrent(5);
});
