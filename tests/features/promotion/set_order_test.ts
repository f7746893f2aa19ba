/** `dependsOn`, cluster waves and handovers between the Releases of sets, and between them and plain Releases. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const CANARY = { clusters: { names: ["c1"] } };
const APPROVAL = { steps: [CANARY, { approval: "Required" }] };
const AFTER_DB = { dependsOn: [{ name: "db-${{ cluster.name }}" }] };
/** Makes the names in a directory unpredictable. */
const TEMPLATED = { render: { substitute: { variables: { unused: "" } } } };

const at = (version: string, ...apps: string[]): Record<string, string> =>
  Object.fromEntries(apps.map((app) => [`${app}/app.yaml`, versioned(app, version)]));

async function installDb(fleet: SimulatedFleet, strategy: object = {}, template: object = {}): Promise<void> {
  await fleet.applySet("db", { ...inGit("db"), ...template }, { strategy: { ...APPROVAL, ...strategy } });
  await fleet.approve("db");
}

const APPS = ["db", "web", "wave", "plain", "follow"];

testFleet("a set's upgrade precedes sets and Releases that come after it", at("1", ...APPS), async (fleet) => {
  await fleet.applySet("db", inGit("db"), { strategy: APPROVAL });
  await fleet.applySet("wave", { ...inGit("wave"), clusterWave: 1 });
  await fleet.expect({ db: "1 -", wave: "1 -" }, 5);
  await fleet.approve("db");
  await fleet.applySet("web", { ...inGit("web"), ...AFTER_DB });
  await fleet.applySet("follow", { ...inGit("follow"), ...AFTER_DB }, { strategy: { commits: "Follow" } });
  await fleet.applyRelease("plain", "c2", { ...inGit("plain"), dependsOn: [{ name: "db-c2" }] });
  await fleet.expect({ db: "1 1", web: "1 1", wave: "1 1", plain: "- 1", follow: "1 1" });

  await fleet.commit(at("2", ...APPS));
  await fleet.expect({ db: "2 1", web: "2 1", wave: "2 1", plain: "- 1", follow: "2 1" }, 10);
  assert.match(await fleet.describe(RELEASES, "web-c2", "Applied"), /db-c2 \(ReleaseSet db has not updated it to/);
  await fleet.approve("db");
  await fleet.expect({ db: "2 2", web: "2 2", wave: "2 2", plain: "- 2", follow: "2 2" });

  await fleet.commit(at("3", ...APPS.slice(1)));
  await fleet.expect({ db: "2 2", web: "3 3", wave: "3 3", plain: "- 3", follow: "3 3" });
});

testFleet("edits of two templates are ordered", { ...at("${v}", "db", "web") }, async (fleet) => {
  const render = (v: string) => ({ render: { substitute: { variables: { v: `v${v}` } } } });
  await installDb(fleet, {}, render("1"));
  await fleet.applySet("web", { ...inGit("web"), ...AFTER_DB, ...render("1") });
  await fleet.expect({ db: "v1 v1", web: "v1 v1" }, 5);
  await fleet.applySet("db", { ...inGit("db"), ...render("2") }, { strategy: APPROVAL });
  await fleet.applySet("web", { ...inGit("web"), ...AFTER_DB, ...render("2") });
  await fleet.expect({ db: "v2 v1", web: "v2 v1" }, 10);
  await fleet.approve("db");
  await fleet.expect({ db: "v2 v2", web: "v2 v2" });
});

testFleet("a change of another item does not hold a dependent back", at("1", "a", "b", "web"), async (fleet) => {
  const items = { list: [{ name: "a" }, { name: "b" }] };
  await fleet.applySet("db", inGit("${{ item.name }}"), { items, strategy: APPROVAL });
  await fleet.applySet("web", { ...inGit("web"), dependsOn: [{ name: "db-a-${{ cluster.name }}" }] });
  await fleet.approve("db");
  await fleet.expect({ web: "1 1" });
  await fleet.commit(at("2", "b", "web"));
  await fleet.expect({ b: "2 1", web: "2 2" });
});

testFleet(
  "a queued revision needs its own commit of the dependency, or a later one",
  at("1", "db", "web"),
  async (fleet) => {
    await installDb(fleet, { onChange: "Queue" });
    await fleet.applySet("web", { ...inGit("web"), ...AFTER_DB }, { strategy: { ...APPROVAL, onChange: "Queue" } });
    await fleet.approve("web");
    await fleet.expect({ db: "1 1", web: "1 1" }, 5);
    const revisions: Record<string, string> = {};
    for (const version of ["2", "3", "4", "5"]) {
      await fleet.commit(at(version, "db", "web"));
      await fleet.expect({ db: `${version} 1`, web: `${version} 1` }, 5);
      for (const name of ["db", "web"]) revisions[name + version] = (await fleet.getSet(name)).status!.revision!;
    }
    await fleet.approve("web", revisions["web2"]);
    await fleet.expect({ web: "5 1" }, 10);
    await fleet.approve("db", revisions["db3"]);
    await fleet.expect({ db: "5 3", web: "5 2" }, 5);
    await fleet.approve("web", revisions["web3"]);
    await fleet.expect({ db: "5 3", web: "5 3" }, 5);
    await fleet.approve("web", revisions["web4"]);
    await fleet.expect({ db: "5 3", web: "5 3" }, 10);
  },
);

testFleet(
  "a dependency that is rolled back is behind, and a pin does not wait",
  at("1", "db", "web"),
  async (fleet) => {
    const web = { ...inGit("web"), ...AFTER_DB };
    const pin = (step: number, revision: string) => ({ pins: [{ step, revision, reason: "test" }] });
    await fleet.applySet("db", inGit("db"));
    await fleet.applySet("web", web, { strategy: APPROVAL });
    await fleet.approve("web");
    await fleet.expect({ db: "1 1", web: "1 1" }, 5);
    const first = (await fleet.getSet("db")).status!.revision!;
    await fleet.commit(at("2", "db", "web"));
    await fleet.expect({ db: "2 2", web: "2 1" }, 5);
    await fleet.applySet("db", inGit("db"), pin(1, first));
    await fleet.expect({ db: "1 1" }, 5);
    await fleet.approve("web");
    await fleet.expect({ web: "2 1" }, 10);

    await fleet.commit(at("3", "web"));
    await fleet.expect({ web: "2 1" }, 10);
    await fleet.applySet("web", web, { strategy: APPROVAL, ...pin(2, (await fleet.getSet("web")).status!.revision!) });
    await fleet.expect({ db: "1 1", web: "2 3" });
  },
);

testFleet("a set waits for a plain Release that has not read the commit", at("1", "db", "web"), async (fleet) => {
  await fleet.applyRelease("db", "c2", { ...inGit("db"), syncPolicy: "Manual" });
  await fleet.applySet("web", { ...inGit("web"), dependsOn: [{ name: "db" }] });
  await fleet.run(3);
  await fleet.cli("sync", "db");
  await fleet.expect({ db: "- 1", web: "1 1" });
  await fleet.commit(at("2", "db", "web"));
  await fleet.expect({ db: "- 1", web: "1 1" }, 15);
  await fleet.cli("sync", "db");
  await fleet.expect({ db: "- 2", web: "2 2" });
});

testFleet("sets whose steps wait for each other say so", at("1", "db", "web"), async (fleet) => {
  const apply = (name: string, canary: string, other: string) =>
    fleet.applySet(name, inGit(name), {
      strategy: { steps: [{ clusters: { names: [canary] } }] },
      overrides: [{ clusters: { names: [canary] }, spec: { dependsOn: [{ name: `${other}-${canary}` }] } }],
    });
  const describe = () => fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded");
  await apply("db", "c1", "web");
  await apply("web", "c2", "db");
  await fleet.until(describe, /wait for each other.*web-c2 -> db-c2 -> db-c1 -> web-c1 -> web-c2/);

  await fleet.applySet("db", inGit("db"));
  await fleet.until(describe, /^Succeeded/);
  await apply("db", "c1", "web");
  await fleet.run(10);
  await fleet.commit(at("2", "db", "web"));
  await fleet.until(describe, /wait for each other.*web-c2 -> db-c2 -> db-c1 -> web-c1 -> web-c2/);
});

const EXTRA = { "web/extra.yaml": versioned("extra", "web"), ...at("1", "db", "web") };

testFleet(
  "a prune does not wait for a set that the commit leaves unchanged, or that is ahead",
  EXTRA,
  async (fleet) => {
    await installDb(fleet, {}, TEMPLATED);
    await fleet.applySet("web", inGit("web"), { strategy: APPROVAL });
    await fleet.applyRelease("plain", "c2", { ...inGit("plain"), ...TEMPLATED });
    await fleet.commit(at("1", "plain"));
    await fleet.approve("web");
    await fleet.expect({ db: "1 1", extra: "web web" }, 5);
    await fleet.commit({ "web/extra.yaml": undefined });
    await fleet.expect({ extra: "- web" });
    await fleet.commit(at("2", "db", "plain"));
    await fleet.expect({ db: "2 1", plain: "- 2" });
    await fleet.approve("web");
    await fleet.expect({ db: "2 1", extra: "- -" });
  },
);

for (const target of ["items/a", "items/new"]) {
  testFleet(`an object that moves to ${target} of a set waits for its step`, {
    ...EXTRA,
    "items/a/app.yaml": versioned("a", "1"),
  }, async (fleet) => {
    const items = { git: { repository: "apps", directories: ["items/*"] } };
    await fleet.applySet("db", { ...inGit("${{ item.path }}"), ...TEMPLATED }, { items, strategy: APPROVAL });
    await fleet.applyRelease("web", "c2", inGit("web"));
    await fleet.approve("db");
    await fleet.expect({ a: "1 1", extra: "- web" }, 5);
    await fleet.commit({ "web/extra.yaml": undefined, [`${target}/extra.yaml`]: versioned("extra", "db") });
    await fleet.expect({ extra: "db web" }, 15);
    await fleet.approve("db");
    await fleet.expect({ extra: "db db" });
  });
}

/** The files and the template both name the version, so a mixed Render shows in the ConfigMap. */
function underParent(version: string, strategy: object): Record<string, string> {
  const template = { spec: { ...inGit("web"), render: { substitute: { variables: { spec: `s${version}` } } } } };
  const spec = { clusters: { names: ["c1", "c2"] }, template, strategy: { commits: "Follow", ...strategy } };
  return {
    "web/app.yaml": versioned("web", `f${version}\${spec}`),
    "hub/web.yaml": JSON.stringify({ apiVersion: API_VERSION, kind: "ReleaseSet", metadata: { name: "web" }, spec }),
  };
}

for (const onChange of ["Restart", "Queue"]) {
  const at = (version: string) => underParent(version, { ...APPROVAL, onChange });
  testFleet(`with commits: Follow and ${onChange}, a commit waits for its template`, at("1"), async (fleet) => {
    const { url } = fleet.platform.sources.specs.git as { url: string };
    await fleet.cli("bootstrap", "root", "--git", url, "--branch", "main", "--path", "hub", "--no-wait");
    await fleet.expect({ web: "f1s1 -" });
    await fleet.approve("web");
    await fleet.expect({ web: "f1s1 f1s1" }, 3);
    await fleet.commit(at("2"));
    await fleet.expect({ web: "f2s2 f1s1" }, 10);
    await fleet.commit(at("3"));
    await fleet.expect({ web: "f3s3 f1s1" }, 3);
    await fleet.approve("web");
    await fleet.expect({ web: "f3s3 f3s3" }, 3);
    await fleet.commit({ "web/app.yaml": at("4")["web/app.yaml"] });
    await fleet.expect({ web: "f4s3 f4s3" });
  });
}

testFleet("Releases that wait for their template keep to maxUnavailable", underParent("1", {}), async (fleet) => {
  const { url } = fleet.platform.sources.specs.git as { url: string };
  await fleet.cli("bootstrap", "root", "--git", url, "--branch", "main", "--path", "hub", "--no-wait");
  await fleet.expect({ web: "f1s1 f1s1" }, 3);
  const broken = deployment("broken", { image: "img:1", namespace: "default" });
  fleet.platform.clusters["c1"]!.crash!(["broken"]);
  await fleet.commit({ ...underParent("2", { maxUnavailable: 1 }), "web/broken.yaml": broken });
  await fleet.expect({ web: "f2s2 f1s1" }, 10);
});

const withItem = (version: string) => ({
  "web/app.yaml": versioned("web", `f${version}\${spec}`),
  "items/web.yaml": `spec: s${version}`,
});

testFleet("with commits: Follow, a commit waits for the item file that it changes", withItem("1"), async (fleet) => {
  const template = { ...inGit("web"), render: { substitute: { variables: { spec: "${{ item.data.spec }}" } } } };
  const items = { git: { repository: "apps", files: ["items/*.yaml"] } };
  await fleet.applySet("web", template, { items, strategy: { commits: "Follow", ...APPROVAL } });
  await fleet.expect({ web: "f1s1 -" });
  await fleet.approve("web");
  await fleet.expect({ web: "f1s1 f1s1" }, 3);
  await fleet.commit(withItem("2"));
  await fleet.expect({ web: "f2s2 f1s1" }, 10);
  await fleet.approve("web");
  await fleet.expect({ web: "f2s2 f2s2" }, 3);
  await fleet.commit({ "web/app.yaml": withItem("3")["web/app.yaml"] });
  await fleet.expect({ web: "f3s2 f3s2" });
});
