/** The drivers for ReleaseSets restart both controllers at each kind of change, but only in a restart mode. */
import assert from "node:assert/strict";
import { countStarts, RESTART_MODE } from "../../harness/restarts.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { SimulatedSet } from "../../harness/simulated_set.ts";

async function assertRestarts(change: () => Promise<unknown>) {
  const roles = ["release", "releaseset"];
  const before = roles.map(countStarts);
  await change();
  assert.deepEqual(roles.filter((role, i) => countStarts(role) > before[i]!), RESTART_MODE ? roles : []);
}

testFleet("testFleet follows the restart mode", { "web/web.yaml": versioned("web", "1") }, async (fleet) => {
  await fleet.run(5);
  await assertRestarts(() => fleet.applySet("web", inGit("web")));
  await fleet.expect({ web: "1 1" });
  await assertRestarts(async () => {
    await fleet.commit({ "web/web.yaml": versioned("web", "2") });
    await fleet.expect({ web: "2 2" });
  });
  await assertRestarts(() => fleet.cli("pause", "releaseset/web"));
});

Deno.test("SimulatedSet follows the restart mode", async () => {
  await using system = await SimulatedSet.start({});
  await system.run("wait releaseset/web");
  await assertRestarts(() => system.applySet({ maxUnavailable: 2 }));
  await system.push("2");
  await assertRestarts(() => system.run("sync releaseset/web --wait"));
  assert.equal(await system.readVersions(), "2 2");
});
