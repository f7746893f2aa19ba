/** The order between Releases also holds if they read one branch through two GitRepositories. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RELEASES } from "../../../shared/api/mod.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const app = (name: string, version: string) => ({ [`${name}/map.yaml`]: versioned(name, version) });
const FILES = { ...app("db", "1"), ...app("web", "1") };
const DB = { source: { git: { repository: "slow", path: "db" } } };
const C1 = { clusters: { names: ["c1"] } };

const ORDERS: Record<string, (fleet: SimulatedFleet) => Promise<void>> = {
  async "a dependent"(fleet) {
    await fleet.applyRelease("db", "c1", DB);
    await fleet.applyRelease("web-c1", "c1", { ...inGit("web"), dependsOn: [{ name: "db" }] });
  },
  async "a higher cluster wave"(fleet) {
    await fleet.applyRelease("db", "c1", DB);
    await fleet.applyRelease("web-c1", "c1", { ...inGit("web"), clusterWave: 1 });
  },
  "a dependent set": applySets,
};

async function applySets(fleet: SimulatedFleet, db: object = {}) {
  await fleet.applySet("db", DB, { ...C1, ...db });
  await fleet.applySet("web", { ...inGit("web"), dependsOn: [{ name: "db-c1" }] }, C1);
}

async function install(fleet: SimulatedFleet, apply: (fleet: SimulatedFleet) => Promise<void>) {
  await fleet.apply(GIT_REPOSITORIES, "slow", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
  await apply(fleet);
  await fleet.expect({ db: "1 -", web: "1 -" }, 40);
}

for (const [title, apply] of Object.entries(ORDERS)) {
  testFleet(`${title} waits for a commit that the other GitRepository has not fetched`, FILES, async (fleet) => {
    await install(fleet, apply);
    await fleet.commit({ ...app("db", "2"), ...app("web", "2") });
    await fleet.expect({ db: "1 -", web: "1 -" }, 45);
    assert.match(await fleet.describe(RELEASES, "web-c1", "Applied"), /convoy sync gitrepo\/slow/);
    await fleet.cli("sync", "gitrepo/slow");
    await fleet.expect({ db: "2 -", web: "2 -" });
  });

  testFleet(`${title} continues right after a fetch that changes nothing for the other`, FILES, async (fleet) => {
    await install(fleet, apply);
    await fleet.commit({ "README.md": "Notes" });
    await fleet.run(10);
    assert.match(await fleet.describe(RELEASES, "web-c1", "Applied"), /^Applied/);
    await fleet.commit(app("web", "2"));
    await fleet.run(10);
    await fleet.cli("sync", "gitrepo/slow");
    // After a restart, the next check and the next heartbeat can each be five seconds away.
    await fleet.run(RESTART_MODE ? 11 : 8);
    assert.equal(await fleet.read("web"), "2 -");
  });

  testFleet(`${title} does not wait for a paused GitRepository`, FILES, async (fleet) => {
    await install(fleet, apply);
    await fleet.cli("pause", "gitrepo/slow");
    await fleet.commit(app("web", "2"));
    await fleet.expect({ web: "2 -" });
  });
}

testFleet("a dependent set waits for the approval of a commit that was fetched much later", FILES, async (fleet) => {
  await install(fleet, async () => {
    await applySets(fleet, { strategy: { steps: [{ approval: "Required" }] } });
    await fleet.approve("db");
  });
  await fleet.commit({ ...app("db", "2"), ...app("web", "2") });
  await fleet.run(60);
  await fleet.cli("sync", "gitrepo/slow");
  await fleet.expect({ db: "1 -", web: "1 -" }, 70);
  await fleet.approve("db");
  await fleet.expect({ db: "2 -", web: "2 -" });
});
