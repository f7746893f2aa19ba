/**
 * Tests how a ReleaseSet's status names a version: by the commit that changed the application, and not by a later,
 * unrelated one. The status must also say how many clusters run each version.
 */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { describeDeployed, listSteps, nameCommits } from "../../../shared/api/state/mod.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const web = (version: string): Record<string, string> => ({ "web/map.yaml": versioned("web", version) });

testFleet("a rollout that stops halfway names both versions, and no other application's commit", {}, async (fleet) => {
  async function change(version: string): Promise<string> {
    const commit = await fleet.commit(web(version));
    await fleet.commit({ "other/map.yaml": versioned("other", version) });
    await fleet.run(10);
    return commit.slice(0, 7);
  }
  const readApplied = (cluster: string): Promise<string> => fleet.describe(RELEASES, `web-${cluster}`, "Applied");
  async function expectDeployed(text: string): Promise<void> {
    await fleet.until(async () => {
      const set = await fleet.getSet("web");
      return describeDeployed(set, listSteps(set)[0]!) ?? "";
    }, new RegExp(`^${text}$`));
  }
  // Let Convoy fetch the repository first. It knows which files a commit changes only for commits after that fetch.
  await fleet.run(10);
  const first = await change("1");
  await fleet.applySet("web", { ...inGit("web"), syncPolicy: "Manual" }, { strategy: { maxUnavailable: "100%" } });
  await fleet.until(() => readApplied("c2"), /^WaitingForSync/);
  await fleet.cli("sync", "web-c1");
  await fleet.until(() => readApplied("c1"), new RegExp(`1 object of \\S*:${first}\\w+ applied`));
  await expectDeployed(`${first} on 1 of 2 clusters`);
  await fleet.cli("sync", "web-c2");
  await expectDeployed("");

  // After this commit, both Releases get the new spec, but wait for a manual sync. The status must not count their
  // clusters as running the new version.
  const second = await change("2");
  await expectDeployed(`${second} on 0 of 2 clusters, ${first} on 2`);
  await fleet.until(() => readApplied("c2"), /^WaitingForSync/);
  assert.match(
    nameCommits(await fleet.getSet("web"), await readApplied("c2")),
    new RegExp(`of \\S*:${second}\\w+ waits`),
  );
  await fleet.cli("sync", "web-c1");
  await fleet.expect({ web: "2 1" });
  await expectDeployed(`${second} on 1 of 2 clusters, ${first} on 1`);

  const third = await change("3");
  await expectDeployed(`${third} on 0 of 2 clusters, ${second} on 1, ${first} on 1`);
  await fleet.cli("pause", "web-c2");
  await fleet.until(() => readApplied("c2"), new RegExp(`last applied revision: \\S*:${first}`));
  await fleet.cli("unpause", "web-c2");
  await fleet.run(5);
  for (const name of ["web-c1", "web-c2"]) await fleet.cli("sync", name);
  await fleet.expect({ web: "3 3" });
  await expectDeployed("");
});
