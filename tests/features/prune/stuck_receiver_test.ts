/** An object that moves to a Release which cannot take it over yet keeps its UID. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, GIT_REPOSITORIES, NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import {
  addOtherRepository,
  app,
  BROKEN,
  child,
  type Files,
  inOther,
  installRoot,
  manifest,
} from "../reporting/commit_cases.ts";

const map = (name: string): string => JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name } });
const MARKERS = { "a/marker.yaml": map("a"), "b/marker.yaml": map("b") };
const DATA = versioned("data", "1");
const FILES = { ...MARKERS, ...child("a"), ...child("b"), "a/data.yaml": DATA };
const move = (text: string, folder = "b"): Files => ({ "a/data.yaml": undefined, [`${folder}/data.yaml`]: text });
const readUid = async (fleet: SimulatedFleet) =>
  (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, { namespace: "default", name: "data" })).metadata.uid;

const CHILD = child("data", { suspend: true })["hub/data.yaml"]!;

for (const [resource, text] of [[CONFIG_MAPS, map("data")], [RELEASES, CHILD]] as const) {
  testFleet(`a ${resource.kind} in a team's hub namespace waits for a receiver that cannot render`, {
    ...MARKERS,
    "a/data.yaml": text,
  }, async (fleet) => {
    const { client } = fleet.convoy;
    const namespace = "team";
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
    await fleet.apply(GIT_REPOSITORIES, "apps", {
      metadata: { namespace, name: "apps" },
      spec: { ...fleet.platform.sources.specs.git, interval: "10s" },
    });
    const { url } = fleet.platform.sources.specs.git as { url: string };
    for (const name of ["a", "b"]) {
      await fleet.cli(...`bootstrap ${name} -n team --git ${url} --branch main --path ${name} --no-wait`.split(" "));
      await client.patch(RELEASES, { namespace, name }, {
        type: "merge",
        body: { spec: { ...inGit(name), hub: { maxDelete: 1 } } },
      });
    }
    const read = async () => {
      await fleet.run(40);
      return (await client.get(resource, { namespace, name: "data" })).metadata;
    };
    const { uid } = await read();
    await fleet.commit({ ...move(text), "b/bad.yaml": BROKEN });
    assert.equal((await read()).deletionTimestamp, undefined);
    await fleet.commit({ "b/bad.yaml": undefined });
    const moved = await read();
    assert.equal(moved.uid, uid);
    assert.match(JSON.stringify(moved.annotations), /team\/b/);
  });
}

/** Makes the parent apply the manifest 20 seconds late. */
function delay(files: Files): Files {
  const [path, text] = Object.entries(files)[0]!;
  const object = JSON.parse(text!);
  object.metadata.annotations = { "convoy.kumodo.io/wave": "1" };
  const first = { ...child("first", { cluster: { name: "c2" } }, path.split("/")[0]), ...app("first", "1-start-20s") };
  return { ...first, [path]: JSON.stringify(object) };
}

/** It reaches the object's cluster last. */
const set = (spec: object, fields: object = {}, folder?: string): Files =>
  manifest("ReleaseSet", "b", {
    clusters: { names: ["c1", "c2"] },
    template: { spec },
    strategy: { steps: [{ clusters: { names: ["c2"] } }, { clusters: { selector: {} } }] },
    ...fields,
  }, folder);
const OLD = inGit("b");
const NEW = inGit("new");
const ABSENT = { "hub/b.yaml": undefined };
const PARENT = child("team", { cluster: { name: "convoy-hub" }, hub: { scope: "Fleet" } });
const TEAM = { ...ABSENT, ...PARENT };
const OVERRIDE = { overrides: [{ clusters: { names: ["c1"] }, spec: NEW }] };
const FOLLOW = { strategy: { commits: "Follow" } };

/** The files before the commit, and those that the commit changes along with the move. */
const NEW_SPECS: Record<string, [Files, Files]> = {
  "a paused Release": [{}, delay(child("b", NEW))],
  "a paused Release of another parent": [{ ...TEAM, ...child("b", {}, "team") }, delay(child("b", NEW, "team"))],
  "a new child of another parent": [
    { ...TEAM, ...child("old", { cluster: { name: "c2" }, ...OLD }, "team") },
    delay(child("b", NEW, "team")),
  ],
  "the child of a new parent": [ABSENT, { ...delay(PARENT), ...child("b", NEW, "team") }],
  "a Release of another repository": [child("b", inOther("b")), delay(child("b", NEW))],
  "a set": [set(OLD), set(NEW)],
  "a set whose old folder is removed": [set(OLD), { ...set(NEW), "b/marker.yaml": undefined }],
  "a set in a later wave": [set(OLD), { ...delay(set(NEW)), "b/marker.yaml": undefined }],
  "a set of another parent": [{ ...TEAM, ...set(OLD, {}, "team") }, {
    ...delay(set(NEW, {}, "team")),
    "b/marker.yaml": undefined,
  }],
  "a set of another repository": [set(inOther("b")), delay(set(NEW))],
  "a set that follows commits": [set(OLD, FOLLOW), delay(set(NEW, FOLLOW))],
  "a set with an override": [set(OLD), delay(set(OLD, OVERRIDE))],
  "a set that gains the cluster": [set(OLD, { clusters: { names: ["c2"] } }), delay(set(NEW))],
  "a new set with an override": [ABSENT, delay(set(OLD, OVERRIDE))],
  "a new set with an expression": [ABSENT, delay(set({ ...NEW, render: { targetNamespace: "${{ cluster.name }}" } }))],
};

for (const [title, [before, after]] of Object.entries(NEW_SPECS)) {
  testFleet(`an object waits for the new folder of ${title}`, { ...FILES, ...before }, async (fleet) => {
    await addOtherRepository(fleet, MARKERS);
    await installRoot(fleet);
    const uid = await readUid(fleet);
    if (title.includes("paused")) await fleet.cli("pause", "b");
    await fleet.commit({ ...move(versioned("data", "2"), "new"), ...app("new", "1-start-10s"), ...after });
    await fleet.run(60);
    if (title.includes("paused")) await fleet.cli("unpause", "b");
    await fleet.until(
      async () => `${await fleet.read("data")} ${await fleet.describe(RELEASES, "root", "RolloutSucceeded")}`,
      /^2/,
    );
    assert.equal(await readUid(fleet), uid);
  });
}

const ELSEWHERE = { clusters: { names: ["c2"] } };
const UNRELATED: Record<string, [Files, Files]> = {
  "after a Release gets a folder without it": [child("b", inOther("b")), child("b", NEW)],
  "after another parent adds a child without it": [{ ...TEAM, ...child("b", {}, "team") }, child("new", {}, "team")],
  "before a set of another cluster gets a new folder": [set(OLD, ELSEWHERE), set(NEW, { ...ELSEWHERE, ...OVERRIDE })],
  "before a set of another repository gets a new folder": [set(inOther("b")), set(inOther("a"))],
};

for (const [title, [before, after]] of Object.entries(UNRELATED)) {
  testFleet(`an object is deleted as planned ${title}`, { ...FILES, ...before }, async (fleet) => {
    await addOtherRepository(fleet, MARKERS);
    await installRoot(fleet);
    const change = {
      ...delay(after),
      ...app("first", "1-start-45s"),
      "new/marker.yaml": map("new"),
      "a/data.yaml": undefined,
    };
    const { consequences } = (await fleet.plan(change)).releases.find(({ name }) => name === "a")!;
    assert.deepEqual(consequences.map(({ type }) => type), ["Delete"]);
    await fleet.commit(change);
    await fleet.run(30);
    const expected = title.startsWith("before") ? "- -" : "1 -";
    assert.equal(await fleet.read("data"), expected, await fleet.describe(RELEASES, "a", "Applied"));
    await fleet.until(() => fleet.read("data"), /^- -$/);
  });
}

testFleet(
  "a plan accepts the repair of a receiver, and rejects an object that its owner keeps",
  FILES,
  async (fleet) => {
    await installRoot(fleet);
    const uid = await readUid(fleet);
    assert.match(JSON.stringify((await fleet.plan({ "b/data.yaml": DATA })).releases), /Reject/);
    await fleet.commit({ ...move(DATA), "b/bad.yaml": BROKEN });
    await fleet.run(20);
    const repair = { "b/bad.yaml": undefined };
    const report = await fleet.plan(repair);
    assert.doesNotMatch(JSON.stringify(report.releases), /Reject/);
    assert.deepEqual(report.notChecked.map(({ cause }) => cause), ["Limitation"]);
    await fleet.commit(repair);
    await fleet.until(() => fleet.describe(RELEASES, "b", "Applied"), /^Applied/);
    assert.equal(await readUid(fleet), uid);
  },
);

const WITH_CHILD = { ...PARENT, ...child("web", { cluster: { name: "c2" } }, "team"), ...app("web", "1") };
const NEIGHBORS: Record<string, [Files, string?]> = {
  "has no children": [{ ...child("team", { hub: {} }), "team/marker.yaml": map("team") }],
  "is idle": [WITH_CHILD],
  "is paused": [WITH_CHILD, "pause"],
  "is pinned": [WITH_CHILD, "pin"],
};

for (const [title, [files, command]] of Object.entries(NEIGHBORS)) {
  testFleet(`an object is deleted while another parent ${title}`, { ...FILES, ...files }, async (fleet) => {
    await installRoot(fleet);
    if (command) await fleet.cli(command, "team");
    const revision = await fleet.commit({ "a/data.yaml": undefined, "team/added.yaml": map("added") });
    assert.doesNotMatch(await fleet.output(`wait a --revision ${revision}`), /error|warning/);
    assert.equal(await fleet.read("data"), "- -");
  });
}

for (const [kind, build] of Object.entries({ Release: (spec: object) => child("b", spec), set })) {
  testFleet(`an object waits for a new ${kind} whose manifest is invalid`, { ...FILES, ...ABSENT }, async (fleet) => {
    await installRoot(fleet);
    const uid = await readUid(fleet);
    await fleet.commit({ ...move(versioned("data", "2")), ...build({ ...OLD, prune: "yes" }) });
    await fleet.run(30);
    await fleet.commit(build(OLD));
    await fleet.until(() => fleet.read("data"), /^2/);
    assert.equal(await readUid(fleet), uid);
  });
}

const BELOW_TEAM = {
  ...ABSENT,
  "hub/a.yaml": undefined,
  ...child("team", { cluster: { name: "convoy-hub" }, hub: { scope: "Fleet", maxDelete: 1 } }),
  ...child("a", {}, "team"),
  "team/marker.yaml": map("team"),
};
const RETIRED = child("a", { desiredState: "Retired" });
const giverSet = (names: string[]): Files =>
  manifest("ReleaseSet", "a", {
    clusters: { names },
    template: { spec: inGit("a") },
    onUnmatch: "Delete",
    deletionDelay: "1s",
    maxDelete: 1,
  });
const UNINSTALLS: Record<string, [Files, Files]> = {
  "removed": [BELOW_TEAM, { "team/a.yaml": undefined, ...delay(child("b")) }],
  "retired": [ABSENT, { ...RETIRED, ...delay(child("b")) }],
  "retired in favor of a set": [ABSENT, { ...RETIRED, ...set(OLD), ...app("b", "1-start-20s") }],
  "removed in favor of a set": [BELOW_TEAM, { "team/a.yaml": undefined, ...set(OLD), ...app("b", "1-start-20s") }],
  "removed before a set changes": [
    { ...BELOW_TEAM, ...set(OLD) },
    { "team/a.yaml": undefined, ...delay(set({ ...OLD, timeout: "6m" })) },
  ],
  "removed from its set": [{ ...ABSENT, ...giverSet(["c1", "c2"]) }, { ...giverSet(["c2"]), ...delay(child("b")) }],
};

for (const [title, [before, after]] of Object.entries(UNINSTALLS)) {
  for (const moves of [true, false]) {
    testFleet(`a Release that is ${title} ${moves ? "hands over" : "deletes"} its object once a late child exists`, {
      ...FILES,
      ...before,
    }, async (fleet) => {
      await installRoot(fleet);
      const uid = await readUid(fleet);
      await fleet.commit({ ...moves && move(versioned("data", "2")), ...after });
      await fleet.until(() => fleet.read("data"), moves ? /^2/ : /^-/);
      if (moves) assert.equal(await readUid(fleet), uid);
      await fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
    });
  }
}

testFleet(
  "a user retires a Release while its paused parent has a new child",
  { ...FILES, ...ABSENT },
  async (fleet) => {
    await installRoot(fleet);
    await fleet.cli("pause", "root");
    await fleet.commit(child("b"));
    await fleet.run(10);
    await fleet.cli("retire", "a", "--yes");
    await fleet.expect({ data: "- -" });
  },
);

testFleet("a held removal counts toward the parent's limit", {
  ...FILES,
  ...child("b", { cluster: { name: "c2" } }),
  ...child("team", { hub: {} }),
  "team/marker.yaml": map("team"),
  ...child("old", {}, "team"),
  ...app("old", "1"),
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.cli("pause", "team");
  await fleet.commit({ ...ABSENT, "hub/a.yaml": undefined, ...child("web", {}, "team"), ...app("web", "1") });
  await fleet.run(60);
  assert.match(await fleet.describe(RELEASES, "root", "Applied"), /^PruneBlocked.*would delete 2 objects/);
  assert.notEqual(await fleet.describe(RELEASES, "b", "Applied"), "");
});
