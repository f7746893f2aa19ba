/** A cluster goes back only through a rollback, and what was rolled back or reverted stays away. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RELEASES } from "../../../shared/api/mod.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import {
  APPROVAL,
  colleague,
  deployTwoVersions,
  type Files,
  OnCall,
  ROLLBACK,
  testIncident,
  UNPIN,
  version,
} from "./on_call.ts";

for (const [end, onChange] of [["unpin", "Queue"], ["expiry", "Restart"]]) {
  testIncident(`a superseded hotfix stays after its ${end}, and is what a rollback returns to`, {
    prod: APPROVAL,
    strategy: { onChange },
  }, async (team) => {
    await team.push(version("2"));
    const fix = await team.push(version("fix"));
    await team.run(`pin releaseset/web --step prod --revision ${fix} --wait${end === "expiry" ? " --for 30s" : ""}`);
    await team.stage(colleague("1"));
    if (end === "unpin") await team.run(UNPIN);
    assert.equal(await team.watchProd(20), "fix");
    await team.ship(version("3"));
    await team.run(ROLLBACK);
    await team.expect("3 fix");
  });
}

testIncident("the status of a failed hotfix suggests the rollback that ends it", {}, async (team) => {
  await team.run(`pin releaseset/web --step prod --revision ${await team.push(version("broken"))}`);
  await team.follow("rollback");
  await team.expect("1 1");
});

testIncident("the revert of a hotfix goes through the gates", { prod: APPROVAL }, async (team) => {
  await team.run(`pin releaseset/web --step prod --revision ${await team.push(version("fix"))} --wait`);
  await team.push(version("1"));
  await team.run(UNPIN);
  await team.expect("1 fix", 50);
  await team.follow("approve");
  await team.expect("1 1");
});

testIncident(
  "neither an expiry, a sync nor a colleague brings back what was rolled back, but an approval does",
  {},
  async (team, fleet) => {
    await team.ship(version("2"));
    await team.run(`${ROLLBACK} --for 20s`);
    await team.expectState(/^WaitingForApproval.*rolled back/);
    await team.run("sync releaseset/web");
    await team.stage(colleague("1"));
    fleet.convoy.killProcess("manager");
    fleet.convoy.startProcess("manager");
    assert.equal(await team.watchProd(40), "1");
    await team.follow("approve");
    await team.expect("2 2");
    await team.push(colleague("2"));
    await fleet.expect({ extra: "2 2" });
  },
);

testIncident("a change that was rolled back and reverted is deployed when it is merged again", {}, async (team) => {
  await team.ship(version("2"));
  await team.run("rollback releaseset/web --wait");
  await team.push(version("1"));
  await team.run(`${UNPIN} --wait`);
  await team.push(version("2"));
  await team.expect("2 2");
});

testIncident("a set without steps can approve what it has rolled back", { strategy: { steps: [] } }, async (team) => {
  await team.run(`wait releaseset/web --revision ${await team.push(version("2"))}`);
  await team.run("rollback releaseset/web --wait");
  await team.run(UNPIN);
  await team.expect("1 1", 10);
  await team.follow("approve");
  await team.expect("2 2");
});

const inOneFile = (tag: string) => ({
  "web/app.yaml": Object.values({ ...version(tag), ...colleague("1") }).join("\n---\n"),
});
const REVERTS = { "another file": [colleague("1"), version("1")], "the same file": [inOneFile("bad"), inOneFile("1")] };

for (const [title, commits] of Object.entries(REVERTS)) {
  testIncident(
    `a reverted change skips production, although a colleague has changed ${title}`,
    {},
    async (team, fleet) => {
      for (const files of [version("bad"), ...commits]) await team.push(files);
      await team.expectState(/newest revision reverts/);
      assert.equal(await team.watchProd(55), "1");
      await fleet.expect({ extra: "1 1" });
    },
  );
}

testIncident(
  "a reverted change skips production, although it was fetched with a colleague's",
  {},
  async (team, fleet) => {
    await team.push({ ...version("bad"), ...colleague("1") });
    await team.push(version("1"));
    assert.equal(await team.watchProd(90), "1");
    await fleet.expect({ extra: "1 1" });
  },
);

testIncident("a queued change that a later commit only edits is deployed", {}, async (team, fleet) => {
  await team.push(colleague("1"));
  await team.push(colleague("2"));
  await fleet.expect({ extra: "2 1" });
});

const RANDOM_CHART = {
  "web/templates/lookup.yaml": '{{ $_ := lookup "v1" "ConfigMap" "default" "salt" }}',
  "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
  "web/templates/files.yaml": '{{ range $path, $_ := .Files.Glob "*.yaml" }}\n---\n{{ $.Files.Get $path }}{{ end }}',
  "web/templates/salt.yaml":
    "{apiVersion: v1, kind: ConfigMap, metadata: {name: salt}, data: {a: a{{ randAlpha 9 }} }}",
};

for (const [kind, files] of Object.entries({ manifests: {}, "a random chart": RANDOM_CHART })) {
  for (const end of ["a fix", "a sync of its commit", "the suggested command"]) {
    testFleet(`an unpinned Release of ${kind} keeps its rollback until ${end}`, {
      ...files,
      ...version("1"),
    }, async (fleet) => {
      const team = await deployTwoVersions(fleet);
      await team.run("rollback web --wait");
      await team.run("sync web");
      assert.match(await fleet.output("unpin web --wait"), /rolled back[^]*convoy unpin web --revision/);
      const commit = await team.push({ "other/notes.txt": "unrelated" });
      for (const command of ["restart web", "sync web", "sync web --no-fetch", "pause web", "unpause web"]) {
        await team.run(command);
        await fleet.expect({ web: "1 -" }, 10);
      }
      const overview = await fleet.output("status");
      assert.equal(overview.match(/was rolled back/g)?.length, 1, overview);
      assert.doesNotMatch(overview, new RegExp(`convoy sync|${commit.slice(0, 7)}`));
      const [, suggested] = /rolled back[^]*^ +convoy (unpin web --revision \S+)/m.exec(
        await fleet.output("status web"),
      )!;
      if (end === "a fix") await team.run(`wait web --revision ${await team.push(version("3"))}`);
      else await team.run(`${end === "the suggested command" ? suggested : `sync web --revision ${commit}`} --wait`);
      await team.expect(end === "a fix" ? "3 -" : "2 -");
    });
  }
}

const SETTINGS_CHART = {
  ...RANDOM_CHART,
  "web/templates/checksum.yaml":
    '{apiVersion: v1, kind: ConfigMap, metadata: {name: sum}, data: {sum: "{{ .Files.Get "settings.yaml" | sha256sum }}"} }',
};

/** The ConfigMap `settings` has one file with two lines. */
function settings(pool: string, theme: string): Files {
  const data = { version: `pool=${pool}\ntheme=${theme}` };
  return {
    "web/settings.yaml": JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "settings" }, data }),
  };
}

const BAD_CHANGES: Record<string, { bad: Files; other: Files; fix: Files }> = {
  "a line of a file": { bad: settings("b", "a"), other: settings("b", "b"), fix: settings("c", "b") },
  "a deletion": { bad: { "web/extra.yaml": undefined }, other: version("2"), fix: colleague("2") },
};

for (const [change, { bad, other, fix }] of Object.entries(BAD_CHANGES)) {
  testFleet(`a colleague's commit does not bring back ${change} that a Release has rolled back`, {
    ...SETTINGS_CHART,
    ...version("1"),
    ...colleague("1"),
    ...settings("a", "a"),
  }, async (fleet) => {
    const team = new OnCall(fleet);
    const before = { web: "1 -", extra: "1 -", settings: "pool=a\ntheme=a -" };
    await fleet.applyRelease("web", "c1", inGit("web"));
    await team.run("wait web");
    await team.run(`wait web --revision ${await team.push(bad)}`);
    await team.run("rollback web --wait");
    await team.push(other);
    assert.match(await fleet.output("unpin web --wait"), /not be deployed[^]*error: .*was rolled back/);
    await fleet.expect(before, 10);
    assert.match(JSON.stringify(await fleet.plan({ "web/new.yaml": versioned("new", "1") })), /was rolled back/);
    assert.doesNotMatch(JSON.stringify(await fleet.plan(fix)), /was rolled back/);
    await team.push({ "web/new.yaml": versioned("new", "1") });
    await fleet.expect({ ...before, new: "- -" }, 10);
    await team.run(`wait web --revision ${await team.push(fix)}`);
    await fleet.expect({ new: "1 -" });
  });
}

for (const isUnpinnedFirst of [true, false]) {
  const order = isUnpinnedFirst ? "after" : "before";
  testFleet(`a Release deploys a change again that was reverted ${order} its unpin`, version("1"), async (fleet) => {
    const team = await deployTwoVersions(fleet);
    await team.run("rollback web --wait");
    if (isUnpinnedFirst) await team.run("unpin web");
    const revert = await team.push(version("1"));
    if (!isUnpinnedFirst) await team.run("unpin web");
    await team.run(`wait web --revision ${revert}`);
    await team.run(`wait web --revision ${await team.push({ ...version("2"), ...colleague("fix") })}`);
    await fleet.expect({ web: "2 -", extra: "fix -" });
  });
}

const secret = (key: string): Files => ({
  "web/secret.yaml": JSON.stringify({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "db" },
    stringData: { key },
  }),
});

testFleet("a plan does not confirm a guess of a rolled-back password", {
  ...version("1"),
  ...secret("first-password"),
}, async (fleet) => {
  const team = new OnCall(fleet);
  await fleet.applyRelease("web", "c1", inGit("web"));
  await team.run("wait web");
  await team.run(`wait web --revision ${await team.push(secret("second-password"))}`);
  await team.run("rollback web --wait");
  await team.run("unpin web");
  await fleet.run(5);
  assert.match(await team.run("status web"), /was rolled back/);
  const plan = JSON.stringify(await fleet.plan(colleague("1")));
  assert.match(plan, /extra/);
  assert.doesNotMatch(plan, /was rolled back/);
});

testFleet("the end of a Release's rollback fetches a fix that has just been pushed", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
  await team.run("rollback web --wait");
  await fleet.run(10);
  await fleet.commit(version("3"));
  await team.run("unpin web --wait");
  assert.equal(await fleet.read("web"), "3 -");
});

testFleet("a fix that keeps the rolled-back image is deployed by a sync that names it", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.run("rollback web --wait");
  await team.run("unpin web");
  const fix = await team.push(colleague("1"));
  await fleet.expect({ web: "1 -" }, 10);
  await team.run(`sync web --revision ${fix} --wait`);
  await fleet.expect({ web: "2 -", extra: "1 -" });
  await team.run(`wait web --revision ${await team.push(colleague("2"))}`);
});

testIncident("a rollback right after an update has started undoes only that update", {}, async (team, fleet) => {
  await team.run(`wait releaseset/web --revision ${await team.push(version("2"))}`);
  await team.push(version("3"));
  const readGeneration = async () =>
    (await fleet.convoy.client.get(RELEASES, { namespace: "default", name: "web-c2" })).metadata.generation;
  const generation = await readGeneration();
  // The steps are shorter than the delay of the set's next reconcile.
  for (let i = 0; i < 2000 && await readGeneration() === generation; i++) await fleet.platform.advance(100);
  assert.notEqual(await readGeneration(), generation);
  await team.run(ROLLBACK);
  await team.expect("3 2");
});

testIncident("a Release keeps its own rollback after a rollback of its set", {}, async (team) => {
  await team.push(version("2"));
  await team.expect("2 2");
  await team.push(version("3"));
  await team.expect("3 3");
  await team.run(ROLLBACK);
  await team.run("rollback web-c2 --wait");
  await team.run("unpin web-c2");
  assert.match(await team.fleet.output("wait web-c2 --timeout 30"), /rolled back/);
  await team.expect("3 1");
});

testFleet("the end of a Release's pin asks before it deploys what the pin replaced", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.run("pin web --revision previous --wait");
  assert.match(await fleet.output("unpin web", false), /rolled back[^]*canceled/);
  await team.push(version("3"));
  await team.expect("1 -");
  assert.doesNotMatch(await fleet.output("unpin web", false), /rolled back/);
  await team.expect("3 -");
});

testIncident("a hotfix that was fetched together with a colleague's commit leads to the revision with both", {
  prod: APPROVAL,
}, async (team, fleet) => {
  const fix = await fleet.commit(version("fix"));
  await fleet.commit(colleague("1"));
  const pin = "pin releaseset/web --step prod --wait";
  const [, flag] = /repeat the command with (.*)/.exec(await fleet.output(`${pin} --revision ${fix}`))!;
  await team.run(`${pin} ${flag}`);
  await team.expect("fix fix");
});

testFleet("the history does not credit a fix to an earlier unpin", version("1"), async (fleet) => {
  const team = new OnCall(fleet);
  await fleet.applyRelease("web", "c1", inGit("web"));
  await team.run("wait web");
  await team.push(version("2"));
  await team.run("rollback web --wait");
  await team.run("unpin web");
  await fleet.run(5);
  await team.run(`wait web --revision ${await team.push(version("3"))}`);
  assert.match(await team.run("history web"), /Rollback.*\n.*Unpin.*\n.*NewRevision/);
});
