/** A revision that has passed staging can be approved while newer commits arrive. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RENDERS } from "../../../shared/api/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const tag = (version: number | string) => ({ "web/web.yaml": versioned("web", String(version)) });
const count = async (fleet: SimulatedFleet, resource: Resource) =>
  (await fleet.convoy.client.list(resource)).items.length;

async function install(fleet: SimulatedFleet): Promise<void> {
  const steps = [{ clusters: { names: ["c1"] } }, { name: "prod", clusters: { names: ["c2"] }, approval: "Required" }];
  await fleet.applySet("web", inGit("web"), { strategy: { steps, onChange: "Queue" } });
  await fleet.approve("web");
  await fleet.expect({ web: "0 0" });
}

/** Commits the change, and waits until it has passed staging. */
async function stage(fleet: SimulatedFleet, files: Record<string, string | undefined>): Promise<string> {
  const commit = await fleet.commit(files);
  await fleet.cli("wait", "releaseset/web", "--step", "1", "--revision", commit);
  return commit;
}

testFleet(
  "a tested build is approved and pinned after many commits, which add no GitRepositories",
  tag(0),
  async (fleet) => {
    await install(fleet);
    const commits = [""];
    let repositories = 0;
    for (let version = 1; version <= 24; version++) {
      commits.push(await stage(fleet, tag(version)));
      if (version === 14) repositories = await count(fleet, GIT_REPOSITORIES);
    }
    assert.equal(await count(fleet, GIT_REPOSITORIES), repositories);
    fleet.convoy.killProcess("manager");
    fleet.convoy.startProcess("manager");
    assert.match(
      await fleet.output("approve web --revision 0123456"),
      new RegExp(`up to 200 .*oldest.*${commits[1]!.slice(0, 7)}`),
    );
    await fleet.cli("approve", "web", "--revision", commits[2]!, "--wait");
    await fleet.expect({ web: "24 2" }, 10);
    await fleet.cli("pin", "releaseset/web", "--step", "prod", "--revision", commits[4]!.slice(0, 7), "--wait");
    await fleet.expect({ web: "24 4" });
    await fleet.cli("unpin", "releaseset/web");
    await fleet.cli("approve", "web", "--step", "prod", "--revision", commits[24]!, "--wait");
    await fleet.expect({ web: "24 24" }, 10);
    assert.equal((await fleet.getSet("web")).status!.archive, undefined);
    const { items } = await fleet.convoy.client.list(RENDERS);
    const owned = items.filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind === "ReleaseSet");
    assert.ok(owned.length <= 12, `${owned.length} Renders remain`);
  },
);

const RENAME = { "web/web.yaml": undefined, "web/app.yaml": versioned("web", "2") };

testFleet("an approval counts although an earlier commit looks like a revert", tag(0), async (fleet) => {
  await install(fleet);
  const commit = await stage(fleet, { "web/web.yaml": `${versioned("web", "0")}\n---\n${versioned("added", "1")}` });
  await stage(fleet, { ...RENAME, "web/app.yaml": `${RENAME["web/app.yaml"]}\n---\n${versioned("added", "1")}` });
  await fleet.cli("pause", "releaseset/web");
  await fleet.cli("approve", "web", "--step", "prod", "--revision", commit);
  // The revision that was the newest at the approval is no longer the newest.
  await fleet.run(2);
  await fleet.commit({ "web/other.yaml": versioned("other", "1") });
  await fleet.run(10);
  await fleet.cli("unpause", "releaseset/web");
  await fleet.expect({ web: "2 0", added: "1 1", other: "1 -" }, 5);
});

testFleet("an approval deploys no commit that is reverted exactly, or after the approval", tag(0), async (fleet) => {
  await install(fleet);
  const first = await stage(fleet, tag(1));
  await fleet.cli("pause", "releaseset/web");
  await fleet.commit(tag(0));
  await fleet.run(10);
  assert.match(
    await fleet.output(`approve web --step prod --revision ${first}`),
    /Nothing was approved.* was reverted by/,
  );
  await fleet.cli("unpause", "releaseset/web");
  await fleet.expect({ web: "0 0" }, 15);

  const second = await stage(fleet, tag(2));
  await fleet.cli("pause", "releaseset/web");
  await fleet.cli("approve", "web", "--step", "prod", "--revision", second);
  await fleet.run(2);
  await fleet.commit({ ...tag(0), "web/other.yaml": versioned("other", "1") });
  await fleet.run(10);
  await fleet.cli("unpause", "releaseset/web");
  await fleet.expect({ web: "0 0", other: "1 -" }, 15);
});
