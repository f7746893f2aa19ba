/** A user names the fix that ends a rollback. `rollback_table_test.ts` has the kinds of changes. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { inGit, testFleet } from "../../harness/simulated_fleet.ts";
import { APPROVAL, colleague, deployTwoVersions, ROLLBACK, testIncident, UNPIN, version } from "./on_call.ts";

for (const isNamed of [true, false]) {
  const kind = isNamed ? "a named" : "an unnamed";
  const unpin = (command: string, fix: string): string => isNamed ? `${command} --revision ${fix}` : command;

  testIncident(`${kind} fix that is bad too can be rolled back`, {}, async (team) => {
    await team.ship(version("2"));
    await team.run(ROLLBACK);
    await team.run(unpin(`${UNPIN} --wait`, await team.stage(version("3"))));
    await team.expect("3 3");
    await team.run(ROLLBACK);
    await team.run(UNPIN);
    await team.expect("3 1", 20);
  });

  testFleet(`${kind} fix of a Release that is bad too can be rolled back`, version("1"), async (fleet) => {
    const team = await deployTwoVersions(fleet);
    await team.run("rollback web --wait");
    await team.run(unpin("unpin web --wait", await team.push(version("3"))));
    assert.equal(await fleet.read("web"), "3 -");
    await team.run("rollback web --wait");
    await team.run("unpin web");
    await team.expect("1 -", 10);
  });

  testIncident(`${kind} fix discards an approval from during the pin`, { prod: APPROVAL }, async (team, fleet) => {
    await team.ship(version("2"));
    await team.run(ROLLBACK);
    const approve = `approve web --step prod --revision ${await team.stage(colleague("1"))}`;
    assert.match(await team.run(approve), /warning: .*still has the changes that were rolled back/);
    const fix = await fleet.commit(version("3"));
    await team.run(unpin(UNPIN, fix));
    assert.equal(await team.watchProd(60), "1");
    assert.doesNotMatch(await fleet.output(approve), /approved by/);
    assert.doesNotMatch(await team.run(`approve web --step prod --revision ${fix} --wait`), /rolled back/);
    await team.expect("3 3");
  });
}

testIncident("production keeps advancing after an unpin while commits outpace the soak", {}, async (team, fleet) => {
  await team.ship(version("2"));
  await team.run(ROLLBACK);
  await team.push(version("3"));
  await team.run(UNPIN);
  const seen = new Set<string>();
  for (let tag = 4; tag < 20; tag++) {
    await team.push(version(`${tag}`));
    seen.add((await fleet.read("web")).split(" ")[1]!);
  }
  // Each restart lengthens the soak period.
  assert.ok(seen.size >= (RESTART_MODE ? 2 : 3) && !seen.has("2"), [...seen].join());
});

testIncident("a named fix is deployed while a later commit fails on staging", {}, async (team, fleet) => {
  await team.ship(version("2"));
  await team.run(ROLLBACK);
  const fix = await team.stage(colleague("fix"));
  await team.push(version("broken"));
  await team.run(`${UNPIN} --revision ${fix} --wait`);
  assert.match(await fleet.read("extra"), / fix$/);
});

testIncident("an unpin warns if it deploys an approval of what was rolled back", { prod: APPROVAL }, async (team) => {
  await team.ship(version("2"));
  await team.run(ROLLBACK);
  await team.run(`approve web --step prod --revision ${await team.stage(colleague("1"))}`);
  assert.match(await team.run(UNPIN), /warning: .*rolled back. It is approved, so it will be deployed/);
  await team.expect("2 2");
});

testIncident("a fix is named after the pin has ended, and not by an older commit", {}, async (team, fleet) => {
  const older = await team.ship(colleague("1"));
  await team.ship(version("2"));
  await team.run(`${ROLLBACK} --for 20s`);
  assert.match(await fleet.output("status releaseset/web"), /convoy unpin releaseset\/web --step prod --revision FIX/);
  await team.stage(colleague("2"));
  await team.expectState(/^WaitingForApproval.*rolled back/);
  assert.match(await team.run("approve web --dry-run"), /warning: .*still has the changes that were rolled back/);
  assert.match(await fleet.output(`${UNPIN} --revision ${older}`), /error: .*cannot be its fix/);
  assert.match(await fleet.output(`${UNPIN} --revision 0123456789`), /error: .*has no revision/);
  await team.expect("2 1", 5);
  await team.follow("unpin");
  await fleet.expect({ web: "2 2", extra: "2 2" });
});

testIncident("naming the rolled-back revision deploys it to all steps again", {}, async (team, fleet) => {
  const bad = await team.ship(version("2"));
  await team.run("rollback releaseset/web --wait");
  await team.run(`${UNPIN} --revision ${bad} --wait`);
  assert.equal(await fleet.read("web"), "2 2");
  await team.run("rollback releaseset/web --wait");
  await team.run(UNPIN);
  await team.expect("1 1", 10);
});

testIncident("a fix that was fetched together with a later commit can be named", {}, async (team, fleet) => {
  await team.ship(version("2"));
  await team.run(ROLLBACK);
  const fix = await fleet.commit(colleague("fix"));
  await fleet.commit(colleague("later"));
  await team.run(`${UNPIN} --revision ${fix} --wait`);
  assert.equal(await fleet.read("extra"), "later later");
});

testIncident("a discarded revision does not hold staging for a step that soaks there", {}, async (team, fleet) => {
  const steps = ["c1", "c2", "c1"].map((name) => ({ clusters: { names: [name] }, soak: "2s" }));
  await fleet.applySet("web", inGit("web"), { strategy: { steps, onChange: "Queue" } });
  await team.run(`wait releaseset/web --revision ${await team.push(version("2"))}`);
  await team.run("rollback releaseset/web --step 2 --wait");
  await fleet.commit(version("3"));
  await team.expect("3 1");
  await team.run(`${UNPIN} --revision ${await fleet.commit(version("4"))}`);
  assert.equal(await team.watchProd(40), "1 4");
  assert.match(await fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded"), /^Succeeded/);
});

for (const [reply, expected] of Object.entries({ yes: "2", no: "1" })) {
  const listed = /Commits since the rollback:\n +(\w{7})[^\n]*\n(?! )/;
  testIncident(`a terminal asks for the fix of a set, and gets ${reply}`, {}, async (team, fleet) => {
    await team.ship(version("2"));
    await team.run(ROLLBACK);
    const fix = await fleet.commit(colleague("fix"));
    assert.equal(listed.exec(await fleet.output(UNPIN, reply === "yes"))?.[1], fix.slice(0, 7));
    await fleet.run(60);
    await team.expect(`2 ${expected}`);
  });

  testFleet(`a terminal asks for the fix of a Release, and gets ${reply}`, version("1"), async (fleet) => {
    const team = await deployTwoVersions(fleet);
    await team.run("rollback web --wait");
    const fix = await fleet.commit(colleague("fix"));
    assert.equal(listed.exec(await fleet.output("unpin web", reply === "yes"))?.[1], fix.slice(0, 7));
    await team.expect(`${expected} -`, 10);
  });
}

testFleet("a Release fetches its fix, refuses an older commit and keeps manual sync", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  const older = await team.push(colleague("1"));
  await team.run(`wait web --revision ${await team.push(version("3"))}`);
  await team.run("rollback web --wait");
  await fleet.applyRelease("web", "c1", { ...inGit("web"), syncPolicy: "Manual" });
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
  await team.run("unpin web");
  assert.match(await fleet.output(`unpin web --revision ${older}`), /error: .*is older than/);
  assert.match(await fleet.output("unpin web --revision 0123456789"), /error: .*no such revision/);
  const fix = await fleet.commit(colleague("fix"));
  await fleet.commit(colleague("later"));
  assert.match(await team.run(`unpin web --revision ${fix}`), /will be deployed after a sync/);
  await team.expect("2 -", 10);
  await team.run("sync web --wait");
  await fleet.expect({ web: "3 -", extra: "later -" });
});

testFleet("a revert can be named as the fix of a Release", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.run("rollback web --wait");
  await team.run(`unpin web --revision ${await fleet.commit(version("1"))} --wait`);
  await team.run(`wait web --revision ${await team.push(version("2"))}`);
  await team.expect("2 -");
});

testIncident("a revert can be named as the fix of a set", {}, async (team, fleet) => {
  await team.ship(version("2"));
  await team.run(ROLLBACK);
  await team.run(`${UNPIN} --revision ${await fleet.commit(version("1"))} --wait`);
  await team.expect("1 1");
  await team.push(version("2"));
  await team.expect("2 2");
});
