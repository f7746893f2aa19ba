/** Tests charts whose charts/ folder in Git holds a different version of a dependency than Chart.yaml asks for. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { CONFIG_MAPS, type ConfigMap, RELEASES } from "../../../shared/api/mod.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { condition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually, tarGz } from "../../support/base/mod.ts";

const umbrella = (version: string) =>
  "apiVersion: v2\nname: web\nversion: 1.0.0\n" +
  `dependencies: [{name: app, version: "${version}", repository: "https://charts.invalid"}]`;
const MISMATCH = /web\/Chart.yaml: the dependency "app" must have version 2.0.0, but charts\/app-1.0.0.tgz has 1.0.0/;

async function start(version: string) {
  const system = await startVirtualSystem();
  const client = await system.cluster().client();
  const charts = `${new URL(system.repository.url).pathname}/web/charts`;
  const addArchive = async (version: string) => {
    mkdirSync(charts, { recursive: true });
    const archive = await tarGz({
      "app/Chart.yaml": `apiVersion: v2\nname: app\nversion: ${version}`,
      "app/templates/a.yaml": versioned("app", "{{ .Chart.Version }}{{ .Values.suffix }}"),
    });
    writeFileSync(`${charts}/app-${version}.tgz`, archive);
  };
  await addArchive("1.0.0");
  await system.repository.commit({ "web/Chart.yaml": umbrella(version) });
  await system.addRepository();
  const read = async () =>
    (await client.list<ConfigMap>(CONFIG_MAPS, { namespace: "default" })).items
      .find(({ metadata }) => metadata.name === "app")?.data?.["version"];
  return {
    system,
    addArchive,
    read,
    expect: (version: string) => eventually(async () => await read() === version),
    awaitWarning: () => system.until("web", ({ status }) => MISMATCH.test(String(status?.warnings)), "the warning"),
    async awaitFailure() {
      const release = await system.until("web", (r) => condition(r, "Applied")?.reason === "RenderFailed", "a failure");
      return condition(release, "Applied")!.message;
    },
    async [Symbol.asyncDispose]() {
      client.close();
      await system[Symbol.asyncDispose]();
    },
  };
}

Deno.test("a commit that raises a dependency without its archive fails until the archive follows", async () => {
  await using t = await start("1.0.0");
  await t.system.addRelease("web");
  await t.system.untilRolledOut("web");
  await t.system.repository.commit({ "web/Chart.yaml": umbrella("2.0.0"), "web/values.yaml": "app: {suffix: a}" });
  assert.match(await t.awaitFailure(), MISMATCH);
  assert.equal(await t.read(), "1.0.0");

  await t.addArchive("2.0.0");
  await t.system.repository.commit({ "web/charts/app-1.0.0.tgz": null });
  await t.expect("2.0.0a");
  await t.system.repository.commit({ "web/Chart.yaml": umbrella("^2"), "web/values.yaml": "app: {suffix: b}" });
  await t.expect("2.0.0b");
});

Deno.test("a converted application, and a Release that already runs with the mismatch, get a warning", async () => {
  await using t = await start("2.0.0");
  const patch = (render: object) =>
    t.system.client.patch(RELEASES, { namespace: NS, name: "web" }, { type: "merge", body: { spec: { render } } });
  await t.system.addRelease("web");
  assert.match(await t.awaitFailure(), MISMATCH);
  assert.equal(await t.read(), undefined);

  await patch({ argocd: { application: "web" } });
  await t.expect("1.0.0");
  await t.system.untilRolledOut("web");
  await t.awaitWarning();

  await patch({ argocd: null });
  await t.system.repository.commit({ "web/values.yaml": "app: {suffix: a}" });
  await t.expect("1.0.0a");
  await t.awaitWarning();

  await t.system.repository.commit({ "web/Chart.yaml": umbrella("3.0.0") });
  assert.match(await t.awaitFailure(), /version 3.0.0, but .* has 1.0.0/);

  // Fix the dependency, and then return to the earlier mismatch, where Chart.yaml asks for 2.0.0 and charts/ has 1.0.0.
  // The Release has deployed that combination before, so it must be accepted again.
  await t.addArchive("3.0.0");
  await t.system.repository.commit({ "web/charts/app-1.0.0.tgz": null });
  await t.expect("3.0.0a");
  await t.system.repository.git("reset", "--hard", "HEAD~2");
  await t.system.repository.commit({});
  await t.expect("1.0.0a");
});

testFleet("a cluster that joins a set gets the mismatch that its siblings run", {
  "web/Chart.yaml": umbrella("2.0.0"),
  "web/values.yaml": "app: {version: a}",
  "web/charts/app/Chart.yaml": "apiVersion: v2\nname: app\nversion: 1.0.0",
  "web/charts/app/templates/a.yaml": versioned("web", "{{ .Values.version }}"),
}, async (fleet) => {
  await fleet.applySet("web", inGit("web"), { clusters: { names: ["c1"] } });
  await fleet.expect({ web: "a -" });
  await fleet.applySet("web", inGit("web"), { clusters: { names: ["c1", "c2"] } });
  await fleet.expect({ web: "a a" });
  await fleet.commit({ "web/values.yaml": "app: {version: b}" });
  await fleet.expect({ web: "b b" });
  await fleet.commit({ "web/Chart.yaml": umbrella("3.0.0"), "web/values.yaml": "app: {version: c}" });
  await fleet.until(() => fleet.output("status releaseset/web"), /must have version 3.0.0/);
  await fleet.expect({ web: "b b" }, 60);
});

testFleet("a cluster that joins a set does not get the commit that has caused a mismatch", {
  "web/Chart.yaml": umbrella("1.0.0"),
  "web/values.yaml": "app: {version: a}",
  "web/charts/app/Chart.yaml": "apiVersion: v2\nname: app\nversion: 1.0.0",
  "web/charts/app/templates/a.yaml": versioned("web", "{{ .Values.version }}"),
}, async (fleet) => {
  await fleet.applySet("web", inGit("web"), { clusters: { names: ["c1"] } });
  await fleet.expect({ web: "a -" });
  await fleet.commit({ "web/Chart.yaml": umbrella("2.0.0"), "web/values.yaml": "app: {version: b}" });
  await fleet.until(() => fleet.output("status releaseset/web"), /must have version 2.0.0/);
  await fleet.applySet("web", inGit("web"), { clusters: { names: ["c1", "c2"] } });
  await fleet.expect({ web: "a -" }, 120);
  await fleet.commit({ "web/Chart.yaml": umbrella("1.0.0") });
  await fleet.expect({ web: "b b" });
});
