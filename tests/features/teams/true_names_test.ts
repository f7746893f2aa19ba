/**
 * Tests which commit Convoy shows as the version of a ReleaseSet's step, such as staging. It must be a commit that
 * changed the application and has reached that step.
 */
import assert from "node:assert/strict";
import { getRevision, listSetVersions, summarizeRevision } from "../../../shared/api/state/mod.ts";
import { inGit, type SimulatedFleet } from "../../harness/simulated_fleet.ts";
import { APPROVAL, type OnCall, ROLLBACK, testIncident, UNPIN, version } from "../incidents/on_call.ts";
import { folder, inOwnNamespace, testShop } from "./shop.ts";

const short = (commit: string): string => commit.slice(0, 7);

/**
 * Returns the three newest versions of a ReleaseSet, each as its short commit and the numbers of the steps that run it.
 */
async function listVersions(fleet: SimulatedFleet, name: string): Promise<string[]> {
  const set = await fleet.getSet(name);
  return listSetVersions(set).slice(0, 3).map(({ revision, place, steps }) =>
    `${summarizeRevision(set, revision.revision, place).version} ${steps.map(({ step }) => step)}`
  );
}

testShop("a commit is not blamed for a new application whose path does not exist yet", {}, async (shop, fleet) => {
  const [unrelated] = await shop.push(folder("cart", "2"));
  await fleet.applySet("news", inOwnNamespace("news"));
  await fleet.applyRelease("blog", "c1", inOwnNamespace("blog"));
  await fleet.run(30);
  const list = async (commit: string | undefined): Promise<string> =>
    (await shop.run(`status --revision ${commit}`)).match(/^\w+: \w+/gm)!.sort().join(", ");
  assert.equal(await list(unrelated), "cart: Deployed");
  for (const name of ["releaseset/news", "blog"]) {
    assert.match(await fleet.output(`wait ${name} --revision ${unrelated}`), /^error: .*not exist/m);
  }
  const [between] = await shop.push(folder("pay", "2"));
  await fleet.run(30);
  const [own] = await shop.push({ ...folder("news", "1"), ...folder("blog", "1") });
  await shop.run(`wait releaseset/news --revision ${own}`);
  assert.equal(await list(unrelated), "cart: Deployed");
  assert.equal(await list(own), "blog: Deployed, news: Deployed");
  await shop.expectStatus(unrelated, "success");
  assert.equal(await list(between), "pay: Deployed");

  assert.deepEqual(await listVersions(fleet, "news"), [`${short(own!)} 1`]);
  await shop.push(folder("pay", "3"));
  await fleet.until(() => shop.run("status blog"), /^Unchanged up to: /m);
  assert.match(await shop.run("status blog"), RegExp(`^Revision: +main@sha1:${own}$`, "m"));
  assert.match(await shop.run("get releases blog -o wide"), RegExp(`sha1:${short(own!)}`));
  assert.doesNotMatch(JSON.parse(await shop.run("status blog -o json")).revision, RegExp(own!));
});

/** Checks that the CLI shows `commits[i]` as the version of the ReleaseSet's step i + 1, and of that step's Release. */
async function expectNames(team: OnCall, ...commits: string[]): Promise<void> {
  const steps = await team.run("status releaseset/web");
  const releases = await team.run("get releases -o wide");
  for (const [index, commit] of commits.map(short).entries()) {
    assert.match(steps, RegExp(`^${index + 1} .* ${commit}$`, "m"));
    assert.match(releases, RegExp(`^web-c${index + 1} .*sha1:${commit}`, "m"));
  }
}

const GATED = { staging: { soak: "2s" }, prod: APPROVAL };

testIncident("a step and its Release have one name in every order of a revert", GATED, async (team, fleet) => {
  const first = await team.ship(version("2"));
  // The change fails in staging, and never reaches production.
  await team.push(version("broken"));
  await fleet.run(40);
  await team.push(version("2"));
  await team.expectState(/^Succeeded/);
  await expectNames(team, first, first);
  assert.match(
    await team.run("rollback releaseset/web --step prod --dry-run"),
    RegExp(`changes from \\w+ \\(${short(first)}\\) to .*\\n.*\\n +Undoes: +${short(first)}\\n(?! +\\w{7}\\n)`),
  );

  // Ship version 3, and then revert it in staging only. Production returns to version 2 through a rollback.
  const bad = await team.ship(version("3"));
  await team.stage(version("2"));
  await expectNames(team, first, bad);
  assert.match(await team.run(ROLLBACK), RegExp(`to \\w+ \\(${short(first)}\\)\\n.*\\n +Undoes: +${short(bad)}\\n`));
  assert.match(await team.run("status releaseset/web"), RegExp(`Pin: +\\w+ \\(${short(first)}\\)`));
  await team.run(UNPIN);
  await team.expectState(/^Succeeded/);
  await expectNames(team, first, first);
  await team.expect("2 2");
});

testIncident(
  "a step that first gets a version through a revert has the name of its Release",
  GATED,
  async (team, fleet) => {
    const staged = await team.stage(version("2"));
    const third = await team.stage(version("3"));
    const revert = await team.ship(version("2"));
    await expectNames(team, staged, staged);
    assert.deepEqual(await listVersions(fleet, "web"), [
      `${short(revert)} `,
      `${short(third)} `,
      `${short(staged)} 1,2`,
    ]);
  },
);

testIncident("a revert names a version that the set no longer retains", GATED, async (team, fleet) => {
  await team.ship(version("2"));
  const id = (await fleet.getSet("web")).status!.revision;
  for (let tag = 3; getRevision(await fleet.getSet("web"), id)?.renderRef; tag++) await team.ship(version(`${tag}`));
  const revert = await team.ship(version("2"));
  await expectNames(team, revert, revert);
});

const FOLDERS = {
  ...GATED,
  files: { ...version("1", "web/c1"), ...version("1", "web/c2") },
  template: inGit("web/${{ cluster.name }}"),
};

testIncident("a commit to another step's folder does not rename a step", FOLDERS, async (team) => {
  const both = await team.ship({ ...version("2", "web/c1"), ...version("2", "web/c2") });
  const staging = await team.stage(version("3", "web/c1"));
  await team.expectState(/^Succeeded/);
  await expectNames(team, staging, both);
  const prod = await team.ship(version("3", "web/c2"));
  await expectNames(team, staging, prod);
  await team.expect("3 3");
  // The rollback returns production to the ReleaseSet revision that the commit `staging` created. That commit did not
  // change production's folder, so the CLI must show the earlier commit `both` as the version.
  assert.match(await team.run(ROLLBACK), RegExp(`from \\w+ \\(${short(prod)}\\) to \\w+ \\(${short(both)}\\)`));
  assert.match(await team.run("status releaseset/web"), RegExp(`Pin: +\\w+ \\(${short(both)}\\)`));
  await team.expect("3 2");
  await expectNames(team, staging, both);
});
