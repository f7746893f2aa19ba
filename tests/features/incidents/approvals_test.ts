/** An approval covers what was reviewed, once. A step has its own windows, and says if it gets nothing. */
import assert from "node:assert/strict";
import { inGit } from "../../harness/simulated_fleet.ts";
import { deployment } from "../../harness/manifests.ts";
import { APPROVAL, colleague, testIncident, version } from "./on_call.ts";

const QUICK = { staging: { soak: "1s" }, prod: APPROVAL };
const FOLDERS = {
  ...QUICK,
  files: { ...version("1", "c1"), ...version("1", "c2") },
  template: inGit("${{ cluster.name }}"),
};
/** The clock starts at midnight. */
const from = (minute: number) => [{ schedule: `${minute} 0 * * *`, duration: "1h" }];

for (const again of ["merged again", "retried"]) {
  testIncident(
    `a change that failed in production needs another approval when it is ${again}`,
    FOLDERS,
    async (team) => {
      await team.push(version("broken", "c2"));
      await team.follow("approve");
      await team.expectState(/^RolledBack/);
      if (again === "retried") await team.run("sync releaseset/web");
      else for (const tag of ["1", "broken"]) await team.push(version(tag, "c2"));
      await team.expectState(/^WaitingForApproval/);
      assert.equal(await team.watchProd(10), "1");
      await team.follow("approve");
      await team.expect("1 broken");
    },
  );
}

testIncident("a skip does not cover a change that is merged again", {}, async (team) => {
  await team.push(version("2"));
  await team.run("approve web --step staging --skip --reason urgent");
  await team.expect("2 2");
  await team.ship(version("1"));
  await team.push(version("2"));
  assert.equal(await team.watchProd(15), "1");
});

testIncident("the command that a wait suggests approves only its revision", QUICK, async (team, fleet) => {
  await team.stage(version("2"));
  const [, command] = /run "convoy (approve .*?)"/.exec(await fleet.output("wait releaseset/web --timeout 3"))!;
  await team.stage(version("3"));
  await team.run(command!);
  await team.expect("3 2", 15);
});

testIncident(
  "a terminal shows the changes and asks if several revisions wait, and a script fails",
  QUICK,
  async (team, fleet) => {
    await team.stage(version("2"));
    assert.match(await fleet.output("approve web --wait", false), /approved by/);
    for (const tag of ["3", "4"]) await team.stage(version(tag));
    assert.match(await fleet.output("approve web", false), /\+.*web:4[^]*Approve revision \w+\?[^]*canceled/);
    await team.expect("4 2", 5);
    await fleet.output("approve web", true);
    await team.expect("4 4");
    for (const tag of ["5", "6"]) await team.stage(version(tag));
    const refusal = await fleet.output("approve web --wait");
    assert.match(refusal, /error: Cannot approve .* 2 revisions wait/);
    await assert.rejects(team.run("approve web --step prod"));
    assert.equal(await team.watchProd(5), "4");
    await team.run(/run "convoy (approve .*?)"/.exec(refusal)![1]!);
    await team.expect("6 6");
  },
);

for (const onChange of ["Queue", "Restart"]) {
  testIncident(`with ${onChange}, commits for staging void neither a review nor an approval`, {
    ...FOLDERS,
    strategy: { onChange },
    prod: { ...APPROVAL, windows: from(5) },
  }, async (team) => {
    const reviewed = await team.stage({ ...version("2", "c1"), ...version("2", "c2") });
    for (let i = 0; i < 22; i++) await team.push(colleague(`${i}`, "c1"));
    assert.match(await team.run(`approve web --revision ${reviewed} --step prod`), /web:2|1 -> 2|1 → 2/);
    await team.stage(colleague("last", "c1"));
    await team.expectState(/^WaitingForWindow/);
    await team.expect("2 2");
    await team.stage(version("3", "c2"));
    await team.expect("2 2", 10);
  });
}

testIncident("a review does not cover a later revision with other content", {
  ...QUICK,
  strategy: { onChange: "Restart" },
}, async (team, fleet) => {
  const reviewed = await team.stage(version("2"));
  await team.stage(colleague("1"));
  assert.match(await fleet.output(`approve web --revision ${reviewed}`), /^error: .*review it/m);
});

testIncident("a step's windows replace those of the set", {
  staging: { windows: [] },
  prod: { windows: from(2) },
  strategy: { windows: [{ schedule: "0 0 * * *", duration: "20s" }] },
}, async (team, fleet) => {
  await fleet.run(20);
  assert.match(JSON.stringify(await fleet.plan(version("2"))), /time windows/);
  await team.stage(version("2"));
  await team.expectState(/^WaitingForWindow: No window in spec.strategy.steps\[1\].windows/);
  await team.expect("2 1");
  await team.expect("2 2");
  const strategy = { steps: [{ windows: [{ schedule: "nightly", duration: "1h" }] }] };
  await assert.rejects(fleet.applySet("web", inGit("web"), { strategy }), /steps\[0\].windows\[0\]/);
});

testIncident(
  "a set says that frequent commits keep everything from production",
  { strategy: { onChange: "Restart" } },
  async (team) => {
    for (let i = 2; i <= 9; i++) {
      await team.push(version(`${i}`));
      if (i === 3) assert.doesNotMatch(await team.run("status releaseset/web"), /superseded/);
    }
    await team.expectState(/7 revisions in a row were superseded before they reached step 2 \(prod\).*onChange: Queue/);
    await team.expectState(/^Succeeded: Rolled out to 2 clusters$/);
  },
);

testIncident("one workload that crashes during the soak stops the step, although the other objects are healthy", {
  staging: { soak: "60s" },
}, async (team) => {
  await team.push({
    ...version("2"),
    "web/worker.yaml": deployment("worker", { image: "worker:1-crash-45s", namespace: "default" }),
  });
  await team.expectState(/^RolledBack/);
  await team.expect("1 1");
});

testIncident("the status of a paused set says who paused it and why", {}, async (team) => {
  await team.run("pause web --reason incident-42");
  await team.push(version("2"));
  for (const command of ["status", "status web"]) {
    assert.match(await team.run(command), /paused by \S+ \(incident-42\)/);
  }
});

testIncident("a step says that its stopped cluster lacks the step's revision", {}, async (team) => {
  await team.run("suspend web-c1 --wait");
  await team.push(version("2"));
  await team.expect("1 1", 10);
  const status = await team.run("status web");
  assert.match(status, /^1 staging .* \(1 behind\) /m);
  assert.match(status, /Behind: .*web-c1/);
});
