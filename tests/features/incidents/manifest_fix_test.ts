/** A chart from a registry has its values in its manifest, so its fix is a commit that only its parent reads. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, HELM_REGISTRIES } from "../../../shared/api/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { BROKEN, installRoot, manifest } from "../reporting/commit_cases.ts";
import { colleague, deployTwoVersions, OnCall, version } from "./on_call.ts";

const CHART = {
  "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
  "templates/config.yaml": versioned("web", "{{ .Values.tag }}"),
  "templates/app.yaml": deployment("web", { image: "web:v{{ .Values.tag }}", namespace: "default" }),
};

function define(kind: string, tag: string) {
  const source = { chart: { registry: "charts", name: "web", version: "1.0.0" } };
  const spec = { source, render: { helm: { values: { tag } } } };
  return kind === "Release"
    ? manifest(kind, "web", { cluster: { name: "c1" }, ...spec })
    : manifest(kind, "web", { clusters: { names: ["c1"] }, template: { spec } });
}

/** Version 2 has been rolled back, and Convoy does not poll Git during the test. */
function testRolledBack(
  title: string,
  kind: string,
  run: (team: OnCall, fleet: SimulatedFleet, target: string) => Promise<void>,
) {
  const target = `${kind.toLowerCase()}/web`;
  testFleet(
    `${kind}: ${title}`,
    define(kind, "1"),
    async (fleet) => {
      const team = new OnCall(fleet);
      const { sources } = fleet.platform;
      await sources.publishChart("web", "1.0.0", CHART);
      await fleet.apply(HELM_REGISTRIES, "charts", { spec: sources.specs.chart });
      await installRoot(fleet);
      await team.expect("1 -", 60);
      await team.push(define(kind, "2"));
      await team.expect("2 -", 60);
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...sources.specs.git, interval: "1h" } });
      assert.match(await team.run(`rollback ${target} --wait`), /Versions: +web:v2.* -> web:v1/);
      await run(team, fleet, target);
    },
    undefined,
    true,
  );
}

for (const kind of ["Release", "ReleaseSet"]) {
  const flags: Record<string, (fix: string) => string> = {
    "its commit": (fix) => ` --revision ${fix}`,
    "nothing": () => "",
  };
  if (kind === "Release") flags["the chart's version"] = () => " --revision 1.0.0";
  for (const [name, flag] of Object.entries(flags)) {
    testRolledBack(
      `a fix in the manifest is deployed if the unpin names ${name}`,
      kind,
      async (team, fleet, target) => {
        const command = fleet.begin(`unpin ${target}${flag(await fleet.commit(define(kind, "3")))}`);
        const seen = new Set();
        for (let i = 0; i < 15; i++) {
          await fleet.run(1);
          seen.add(await fleet.read("web"));
        }
        assert.match(command.output!, /will be deployed/);
        assert.doesNotMatch(command.output!, /warning|error|rolled back/);
        assert.deepEqual([...seen].filter((one) => one !== "1 -"), ["3 -"]);
        await team.run(`rollback ${target} --wait`);
        await team.expect("1 -");
      },
    );
  }
}

for (const kind of ["Release", "ReleaseSet"]) {
  testRolledBack(
    "a commit that its parent cannot render keeps a healthy version",
    kind,
    async (team, fleet, target) => {
      await team.run(`unpin ${target} --revision ${await fleet.commit(define(kind, "3"))} --wait`);
      await fleet.commit({ "hub/apps.yaml": BROKEN });
      assert.match(await fleet.output("sync root --wait"), /RenderFailed/);
      let output = "";
      for (let i = 0; i < 2; i++) {
        output = await fleet.output(`rollback ${target}`);
        assert.match(output, /error: .*parent could not fetch or render/);
        await team.expect("3 -", 3);
        assert.doesNotMatch(await team.run(`get ${target} -o json`), /"pins?": /);
      }
      await team.run(`${/"convoy (rollback \S+ --revision \S+)"/.exec(output)![1]} --wait`);
      await team.expect("1 -");
    },
  );

  testRolledBack("a failed version goes back despite an error in its manifest", kind, async (team, fleet, target) => {
    await team.run(`unpin ${target} --revision ${await fleet.commit(define(kind, "broken"))}`);
    await team.expect("broken -");
    await fleet.commit({ "hub/web.yaml": BROKEN });
    assert.match(await fleet.output("sync root --wait"), /RenderFailed/);
    await team.run(`rollback ${target} --wait`);
    await team.expect("1 -");
  });
}

testRolledBack("a fix that its parent cannot apply is refused", "Release", async (team, fleet) => {
  const fix = await fleet.commit({ ...define("Release", "3"), "hub/other.yaml": BROKEN });
  assert.match(await fleet.output(`unpin web --revision ${fix}`), /error: .*Release "root" .*RenderFailed/);
  assert.match(await fleet.output("unpin web --revision 1.0.0"), /error: .*Release "root" .*RenderFailed/);
  await team.expect("1 -", 10);
});

testRolledBack(
  "naming what was rolled back says so, and the history tells the versions apart",
  "Release",
  async (team) => {
    assert.match(
      await team.run("unpin web --revision 1.0.0 --wait"),
      /warning: .*that were rolled back, and this deploys them again/,
    );
    await team.expect("2 -");
    assert.deepEqual((await team.run("history web")).match(/web:v\d|sha256-/g), [
      "sha256-",
      "web:v2",
      "web:v1",
      "web:v2",
    ]);
  },
);

testFleet("a rollback does not list the commit of another team at which a pin ended", version("1"), async (fleet) => {
  const team = await deployTwoVersions(fleet);
  await team.run("rollback web --wait");
  const fix = await team.push(version("3"));
  const other = await team.push(colleague("1", "other"));
  await team.run(`unpin web --revision ${fix} --wait`);
  await team.run(`wait web --revision ${await team.push(version("4"))}`);
  const output = await team.run(
    `pin web --revision ${(await team.run("history web -o json")).match(/sha256-\w+/)![0]}`,
  );
  assert.match(output, new RegExp(fix.slice(0, 7)));
  assert.doesNotMatch(output, new RegExp(other.slice(0, 7)));
});
