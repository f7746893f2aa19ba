/** A commit removes a child, or moves it to another parent. What it moves keeps its UID, and the rest is deleted. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, GIT_REPOSITORIES, NAMESPACES, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { app, BROKEN, child, type Files, inOther, installRoot, manifest, set } from "../reporting/commit_cases.ts";

const marker = (folder: string): Files => ({ [`${folder}/marker.yaml`]: versioned(`in-${folder}`, "1") });
const FILES = {
  ...marker("hub"),
  ...marker("a"),
  ...marker("b"),
  ...child("a"),
  "a/store.yaml": versioned("store", "1"),
};
const MOVE = { "a/store.yaml": undefined, "b/store.yaml": versioned("store", "2") };
const REMOVE = { "hub/a.yaml": undefined };
const BREAK = { "b/bad.yaml": BROKEN };
const REPAIR = { "b/bad.yaml": undefined };
const key = (name: string) => ({ namespace: "default", name });
const readUid = async (fleet: SimulatedFleet, name = "store") =>
  (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, key(name))).metadata.uid;
const untilSucceeded = (fleet: SimulatedFleet) =>
  fleet.until(() => fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded(?!.*not pruned)/);

function testWithShards(title: string, files: Files, run: (fleet: SimulatedFleet) => Promise<void>): void {
  testFleet(title, files, run);
  testFleet(`${title}, with shards`, files, (fleet) => {
    fleet.convoy.killProcess("manager");
    for (const shard of [0, 1, 2]) fleet.convoy.startProcess("manager", {}, shard);
    return run(fleet);
  });
}

const RECEIVERS: Record<string, { files?: Files; hold?: string; change?: Files }> = {
  "cannot render": { change: BREAK },
  "is a sibling that cannot render": { files: child("b"), change: BREAK },
  "is pinned and cannot render": { hold: "pin b", change: BREAK },
  "its set skips": { files: set("b"), hold: "pause b-c1" },
};

for (const [verb, removal] of Object.entries({ removed: REMOVE, retired: child("a", { desiredState: "Retired" }) })) {
  for (const [title, { files, hold, change }] of Object.entries(RECEIVERS)) {
    testWithShards(`a ${verb} child waits for a receiver that ${title}`, { ...FILES, ...files }, async (fleet) => {
      if (!files) await fleet.applyRelease("b", "c1", inGit("b"));
      await installRoot(fleet);
      const uid = await readUid(fleet);
      if (hold) await fleet.cli(...hold.split(" "));
      await fleet.commit({ ...MOVE, ...removal, ...change });
      await fleet.run(150);
      assert.equal(await readUid(fleet), uid);
      if (change) await fleet.commit(REPAIR);
      if (hold) await fleet.cli(...`un${hold}`.split(" "));
      await fleet.until(async () => `${await fleet.read("store")} ${await fleet.read("in-a")}`, /^2 . - -/);
      assert.equal(await readUid(fleet), uid);
      await untilSucceeded(fleet);
    });
  }

  testWithShards(`a revert restores a ${verb} child whose receiver cannot render`, FILES, async (fleet) => {
    await fleet.applyRelease("b", "c1", inGit("b"));
    await installRoot(fleet);
    const uid = await readUid(fleet);
    await fleet.commit({ ...MOVE, ...removal, ...BREAK });
    await fleet.run(40);
    await fleet.commit({ ...FILES, ...REPAIR, "b/store.yaml": undefined });
    await fleet.run(60);
    assert.equal(await readUid(fleet), uid);
    assert.match(await fleet.describe(RELEASES, "a", "Applied"), /^Applied/);
  });

  testWithShards(`a ${verb} child ignores a neighbor that an earlier commit has broken`, FILES, async (fleet) => {
    await fleet.applyRelease("b", "c1", inGit("b"));
    await installRoot(fleet);
    await fleet.commit(BREAK);
    await fleet.commit(removal);
    await fleet.run(20);
    assert.equal(await fleet.read("store"), "- -");
  });

  const inSlow = (path: string) => ({ source: { git: { repository: "slow", path } } });
  testFleet(`a ${verb} child waits until the GitRepository of its neighbors has the commit`, {
    ...FILES,
    ...child("a", inSlow("a")),
    ...child("b", inSlow("b")),
  }, async (fleet) => {
    await fleet.apply(GIT_REPOSITORIES, "slow", { spec: { ...fleet.platform.sources.specs.git, interval: "2m" } });
    await installRoot(fleet);
    const uid = await readUid(fleet);
    await fleet.commit({
      ...MOVE,
      ...verb === "removed" ? REMOVE : child("a", { ...inSlow("a"), desiredState: "Retired" }),
    });
    await fleet.run(120);
    await fleet.expect({ store: "2 -", "in-a": "- -" });
    assert.equal(await readUid(fleet), uid);
  });
}

const TEMPLATED = { render: { substitute: { variables: { A: "1" } } } };
for (const command of ["", "pause", "pin"]) {
  testWithShards(`a child is removed as planned next to a Release with templates ${command}`.trim(), {
    ...FILES,
    ...child("b", TEMPLATED),
  }, async (fleet) => {
    await installRoot(fleet);
    if (command) await fleet.cli(command, "b");
    await fleet.run(5);
    assert.doesNotMatch(JSON.stringify(await fleet.plan(REMOVE)), /take over|take it over/);
    await fleet.commit(REMOVE);
    await fleet.run(20);
    assert.equal(await fleet.read("store"), "- -", await fleet.describe(RELEASES, "root", "Applied"));
  });
}

const parent = (name: string, cluster: string, scope = "Release"): Files => ({
  ...child(name, { cluster: { name: cluster }, hub: { scope, maxDelete: 1 } }),
  ...marker(name),
});

testWithShards("paused children that two parents remove do not wait for each other", {
  ...FILES,
  ...child("a", TEMPLATED),
  ...parent("team", "convoy-hub", "Fleet"),
  ...child("b", TEMPLATED, "team"),
}, async (fleet) => {
  await installRoot(fleet);
  for (const name of ["a", "b"]) await fleet.cli("pause", name);
  await fleet.commit({ ...REMOVE, "team/b.yaml": undefined });
  await fleet.run(120);
  await fleet.cli("unpause", "a");
  await fleet.expect({ "in-a": "- -", "in-b": "1 -" });
  await fleet.cli("unpause", "b");
  await fleet.expect({ "in-a": "- -", "in-b": "- -" });
});

testWithShards("one commit renames a child", FILES, async (fleet) => {
  await installRoot(fleet);
  const uid = await readUid(fleet);
  const revision = await fleet.commit({ ...REMOVE, ...child("new", inGit("a")) });
  assert.doesNotMatch(await fleet.output(`wait root --revision ${revision}`), /error|warning/);
  assert.equal(await readUid(fleet), uid);
  await assert.rejects(fleet.convoy.client.get(RELEASES, key("a")), /not found/);
});

const items = (name: string): Files =>
  manifest("ReleaseSet", "apps", {
    clusters: { names: ["c1"] },
    items: { list: [{ name }] },
    template: { spec: inGit("${{ item.name }}") },
    onUnmatch: "Delete",
  });
const onC1 = (name: string): Files =>
  manifest("ReleaseSet", name, { clusters: { names: ["c1"] }, template: { spec: inGit(name) } });
const inLaterWave = (files: Files): Files =>
  Object.fromEntries(
    Object.entries(files).map(([path, text]) => {
      const object = JSON.parse(text!);
      object.metadata.annotations = { "convoy.kumodo.io/wave": "1" };
      return [path, JSON.stringify(object)];
    }),
  );
/** The manifests before and after a rename. */
const RENAMES: Record<string, [Files, Files]> = {
  child: [child("a"), { ...REMOVE, ...child("new") }],
  set: [onC1("a"), { ...REMOVE, ...onC1("new") }],
  item: [{ ...REMOVE, ...items("a") }, items("new")],
};
const RENAMED_FOLDER = {
  "a/store.yaml": undefined,
  "a/marker.yaml": undefined,
  "new/store.yaml": versioned("store", "2"),
};

/** For one minute, confirms every deletion that blocks the root Release or the ReleaseSet `apps`. */
async function confirmRename(fleet: SimulatedFleet): Promise<void> {
  for (let i = 0; i < 4; i++) {
    await fleet.run(15);
    const [applied, blocked] = [
      await fleet.describe(RELEASES, "root", "Applied"),
      await fleet.describe(RELEASE_SETS, "apps", "DeletionBlocked"),
    ];
    if (applied.startsWith("PruneBlocked")) await fleet.cli("sync", "root", "--confirm-prune");
    if (blocked.startsWith("NeedsApproval")) await fleet.cli("approve", "apps", "--deletion");
  }
}

async function installGuardedRoot(fleet: SimulatedFleet): Promise<void> {
  await installRoot(fleet);
  await fleet.convoy.client.patch(RELEASES, key("root"), { type: "merge", body: { spec: { hub: { maxDelete: 0 } } } });
  await fleet.run(5);
}

for (const [kind, [before, after]] of Object.entries(RENAMES)) {
  const files = { ...FILES, ...before };
  const rename = { ...after, ...RENAMED_FOLDER, ...inLaterWave(child("b")) };
  for (
    const [verb, moved, left] of [["drops", {}, "- -"], [
      "moves",
      { "b/moved.yaml": versioned("in-a", "2") },
      "2 -",
    ]] as const
  ) {
    testWithShards(`a commit renames one ${kind}, ${verb} an object and adds a later wave`, files, async (fleet) => {
      await installGuardedRoot(fleet);
      const uids = [await readUid(fleet), await readUid(fleet, "in-a")];
      await fleet.commit({ ...rename, ...moved });
      await fleet.expect({ store: "1 -" }, 30);
      await confirmRename(fleet);
      await fleet.expect({ store: "2 -", "in-a": left, "in-b": "1 -" });
      await untilSucceeded(fleet);
      assert.equal(await readUid(fleet), uids[0]);
      if (verb === "moves") assert.equal(await readUid(fleet, "in-a"), uids[1]);
    });
  }

  testWithShards(`a revert restores a renamed ${kind} that has handed only some objects over`, files, async (fleet) => {
    await installGuardedRoot(fleet);
    const read = async () => [await readUid(fleet), await readUid(fleet, "in-a")];
    const uids = await read();
    const change = { ...rename, ...BREAK, "b/moved.yaml": versioned("in-a", "2") };
    await fleet.commit(change);
    await confirmRename(fleet);
    await fleet.expect({ store: "2 -", "in-a": "1 -" }, 10);
    await fleet.commit({ ...Object.fromEntries(Object.keys(change).map((path) => [path, undefined])), ...files });
    await confirmRename(fleet);
    await fleet.expect({ store: "1 -", "in-a": "1 -" });
    await untilSucceeded(fleet);
    assert.deepEqual(await read(), uids);
  });
}

const withItems = (items: object, folder?: string): Files =>
  manifest("ReleaseSet", "apps", {
    clusters: { names: ["c1"] },
    items,
    template: { spec: inGit("${{ item.name }}") },
    onUnmatch: "Delete",
    deletionDelay: "1s",
  }, folder);
const BOTH = { list: [{ name: "a" }, { name: "kept" }] };
const KEPT = { list: [{ name: "kept" }] };
/**
 * A child Release that needs 20 s to start. The parent Release applies its later waves only after that. The ReleaseSet
 * therefore notices that `a` is removed before those waves are applied.
 */
const SLOW_WAVE = { ...child("slow"), ...app("slow", "1-start-20s") };
/** The manifests before and after removing the application `a` from a ReleaseSet's `items`. */
const REMOVALS: Record<string, [Files, Files]> = {
  "a listed item": [withItems(BOTH), withItems(KEPT)],
  "an item's directory": [withItems({ git: { repository: "apps", directories: ["a", "kept"] } }), SLOW_WAVE],
  "an item below another parent": [
    { ...parent("team", "c1", "Fleet"), ...withItems(BOTH, "team") },
    { ...withItems(KEPT, "team"), ...SLOW_WAVE },
  ],
};

for (const [kind, [before, after]] of Object.entries(REMOVALS)) {
  for (const moves of [true, false]) {
    testWithShards(`a commit removes ${kind} and adds a later wave that ${moves ? "takes" : "lacks"} its object`, {
      ...FILES,
      ...REMOVE,
      ...marker("kept"),
      ...before,
    }, async (fleet) => {
      await installRoot(fleet);
      const uid = await readUid(fleet);
      const removal = { ...after, "a/store.yaml": undefined, "a/marker.yaml": undefined };
      await fleet.commit({ ...removal, ...moves && MOVE, ...inLaterWave(moves ? child("b") : child("b", TEMPLATED)) });
      await confirmRename(fleet);
      await fleet.expect({ store: moves ? "2 -" : "- -", "in-a": "- -", "in-b": "1 -" });
      await untilSucceeded(fleet);
      if (moves) assert.equal(await readUid(fleet), uid);
    });
  }
}

const TEAM = parent("team", "c1");
const OPS = parent("ops", "c2", "Fleet");
/** The parents before the commit, the folders that the child moves between, and what else the commit changes. */
const PARENTS: Record<string, [Files, string, string, Files?]> = {
  "from the root to a parent on a cluster": [TEAM, "hub", "team"],
  "from the root to a new parent": [{}, "hub", "team", TEAM],
  "from a parent on a cluster to the root": [TEAM, "team", "hub"],
  "between parents on two clusters": [{ ...TEAM, ...OPS }, "ops", "team"],
  "to a new parent on another cluster": [OPS, "ops", "team", TEAM],
  "to a parent that cannot render": [{ ...TEAM, ...OPS }, "ops", "team", { "team/bad.yaml": BROKEN }],
};

for (const [title, [files, from, to, more = {}]] of Object.entries(PARENTS)) {
  testWithShards(
    `a child moves ${title}`,
    { ...FILES, ...REMOVE, ...files, ...child("a", {}, from) },
    async (fleet) => {
      await installRoot(fleet);
      const read = async () => (await fleet.convoy.client.get(RELEASES, key("a"))).metadata;
      const uids = [(await read()).uid, await readUid(fleet)];
      const change = { [`${from}/a.yaml`]: undefined, ...child("a", {}, to), ...more };
      const isBroken = "team/bad.yaml" in more;
      if (!isBroken) {
        assert.doesNotMatch(JSON.stringify(await fleet.plan(change)), /"(Reject|Delete|Uninstall)|may be secret/);
      }
      let revision = await fleet.commit(change);
      if (isBroken) {
        await fleet.run(60);
        revision = await fleet.commit({ "team/bad.yaml": undefined });
      }
      assert.doesNotMatch(await fleet.output(`wait root --revision ${revision}`), /error/);
      await fleet.run(40);
      const { uid, annotations } = await read();
      assert.deepEqual([uid, await readUid(fleet)], uids);
      assert.equal(annotations!["convoy.kumodo.io/release"], `default/${to === "hub" ? "root" : to}`);
    },
  );
}

testWithShards("a broken parent of another cluster holds nothing that it cannot own", {
  ...FILES,
  ...REMOVE,
  ...TEAM,
  ...child("a", {}, "team"),
  "team/old.yaml": versioned("old", "1"),
  ...manifest("Release", "b", { ...inGit("b"), ...TEMPLATED, cluster: { name: "c2" }, hub: {} }),
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit({ ...BREAK, "team/a.yaml": undefined, "team/old.yaml": undefined });
  await fleet.expect({ store: "- -", old: "- -" });
});

testFleet("held deletions count toward spec.maxPrune, and moves do not", {
  ...FILES,
  "a/old.yaml": versioned("old", "1"),
}, async (fleet) => {
  await fleet.applyRelease("a", "c1", { ...inGit("a"), maxPrune: 1 });
  await fleet.applyRelease("b", "c1", inGit("b"));
  await fleet.expect({ store: "1 -", "in-b": "1 -" });
  const uid = await readUid(fleet);
  await fleet.commit({ ...MOVE, ...BREAK, "a/old.yaml": undefined });
  await fleet.run(40);
  assert.equal(await fleet.read("old"), "1 -");
  assert.match(await fleet.describe(RELEASES, "a", "Applied"), /^Applied/);
  await fleet.commit({ ...REPAIR, "b/store.yaml": undefined });
  await fleet.until(() => fleet.describe(RELEASES, "a", "Applied"), /^PruneBlocked.*would delete 2/);
  await fleet.commit(MOVE);
  await fleet.expect({ store: "2 -", old: "- -" });
  assert.equal(await readUid(fleet), uid);
});

const giverSet = (names: string[], strategy: object = {}): Files =>
  manifest("ReleaseSet", "a", {
    clusters: { names },
    template: { spec: inGit("a") },
    strategy,
    onUnmatch: "Delete",
    deletionDelay: "1s",
    maxDelete: 1,
  });
const SLOW = { steps: [{ clusters: { names: ["c2"] }, soak: "40s" }, { clusters: { names: ["c1"] } }] };
/** The giver, and what the commit changes about it. */
const LATE_GIVERS: Record<string, [Files, Files]> = {
  "a set that reaches the cluster last": [giverSet(["c1", "c2"], SLOW), {}],
  "a set that has left the cluster": [giverSet(["c1", "c2"]), giverSet(["c2"])],
};

for (const [title, [files, change]] of Object.entries(LATE_GIVERS)) {
  for (const reverts of [true, false]) {
    const outcome = reverts ? "keeps it after a revert" : "deletes it once the receiver renders without it";
    testFleet(`${title} holds an object, and ${outcome}`, { ...FILES, ...files }, async (fleet) => {
      await fleet.applyRelease("b", "c1", inGit("b"));
      await installRoot(fleet);
      await fleet.expect({ store: "1 1" });
      const uid = await readUid(fleet);
      await fleet.commit({ ...MOVE, ...change, ...BREAK });
      await fleet.run(120);
      assert.equal(await readUid(fleet), uid);
      await fleet.commit({ ...reverts && { ...FILES, ...files }, ...REPAIR, "b/store.yaml": undefined });
      await fleet.run(120);
      if (reverts) assert.equal(await readUid(fleet), uid);
      else assert.equal(await fleet.read("store"), "- -");
    });
  }
}

const SERVICE_ACCOUNTS = { ...CONFIG_MAPS, kind: "ServiceAccount", plural: "serviceaccounts" };
const inTeam = (apiVersion: string, kind: string): string =>
  JSON.stringify({ apiVersion, kind, metadata: { namespace: "team", name: "store" } });

testWithShards("a parent in a team's namespace takes over a ConfigMap from the root, but keeps no ServiceAccount", {
  ...marker("hub"),
  "team/marker.yaml": inTeam("v1", "Secret"),
  "hub/map.yaml": inTeam("v1", "ConfigMap"),
  "hub/account.yaml": inTeam("v1", "ServiceAccount"),
}, async (fleet) => {
  const { client } = fleet.convoy;
  const stored = { namespace: "team", name: "store" };
  const { url } = fleet.platform.sources.specs.git as { url: string };
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  await fleet.cli(...`bootstrap team -n team --git ${url} --branch main --path team --no-wait`.split(" "));
  await installRoot(fleet);
  const { uid } = (await client.get(CONFIG_MAPS, stored)).metadata;
  await client.get(SERVICE_ACCOUNTS, stored);
  await fleet.commit({
    "hub/map.yaml": undefined,
    "hub/account.yaml": undefined,
    "team/map.yaml": inTeam("v1", "ConfigMap"),
    "team/account.yaml": inTeam("v1", "ServiceAccount"),
  });
  await fleet.run(120);
  const { metadata } = await client.get(CONFIG_MAPS, stored);
  assert.deepEqual([metadata.uid, metadata.annotations!["convoy.kumodo.io/release"]], [uid, "team/team"]);
  await assert.rejects(client.get(SERVICE_ACCOUNTS, stored), /not found/);
});

for (const [waiter, removal] of Object.entries({ root: REMOVE, a: child("a", { desiredState: "Retired" }) })) {
  testFleet(
    `a plan and the status of ${waiter} name the broken neighbor that holds an uninstall`,
    FILES,
    async (fleet) => {
      await fleet.applyRelease("b", "c1", { ...inGit("b"), ...TEMPLATED });
      await installRoot(fleet);
      await fleet.commit(BREAK);
      await fleet.run(20);
      const hold = /default\/b may take over its objects \(it reports RenderFailed/;
      assert.match(JSON.stringify(await fleet.plan(removal)), hold);
      await fleet.commit(removal);
      await fleet.expect({ store: "1 -" }, 40);
      assert.match(await fleet.output(`status ${waiter}`), hold);
      await fleet.convoy.client.patch(RELEASES, key("a"), { type: "merge", body: { spec: { pruneHandover: "None" } } });
      await fleet.expect({ store: "- -" });
    },
  );
}

const RETIRE = child("a", { desiredState: "Retired" });
const TYPOS = { path: inGit("bb"), repository: { source: { git: { repository: "aps", path: "b" } } } };
for (const [field, typo] of Object.entries(TYPOS)) {
  for (const [title, removal] of Object.entries({ stays: {}, "is removed": REMOVE, "is retired": RETIRE })) {
    testFleet(
      `a child that ${title} waits for a receiver with a mistyped ${field}, whose repair has a good plan`,
      FILES,
      async (fleet) => {
        await installRoot(fleet);
        const uid = await readUid(fleet);
        await fleet.commit({ ...MOVE, ...removal, ...child("b", typo) });
        await fleet.run(150);
        assert.equal(await readUid(fleet), uid);
        assert.doesNotMatch(JSON.stringify((await fleet.plan(child("b"))).releases), /Reject/);
        await fleet.commit(child("b"));
        await fleet.expect({ store: "2 -" });
        assert.equal(await readUid(fleet), uid);
      },
    );
  }
}

testFleet("a Release with a mistyped repository and other files holds nothing", FILES, async (fleet) => {
  await installRoot(fleet);
  await fleet.applyRelease("b", "c1", TYPOS.repository);
  await fleet.applyRelease("c", "c1", inOther("elsewhere"));
  await fleet.commit({ "a/store.yaml": undefined });
  await fleet.expect({ store: "- -" });
});

for (const cluster of ["c1", "convoy-hub"]) {
  const renamed = child("new", { ...inGit("team"), cluster: { name: cluster }, hub: { scope: "Fleet" } });
  for (const [owner, change] of Object.entries({ root: { "team/a.yaml": undefined, ...child("a") }, new: renamed })) {
    testFleet(`a removed parent on ${cluster} hands its child over to the ${owner} parent`, {
      ...FILES,
      ...REMOVE,
      ...parent("team", cluster, "Fleet"),
      ...child("a", {}, "team"),
    }, async (fleet) => {
      await installRoot(fleet);
      const uid = await readUid(fleet);
      const revision = await fleet.commit({ "hub/team.yaml": undefined, ...change });
      assert.doesNotMatch(await fleet.output(`wait root --revision ${revision}`), /error/);
      const { annotations } = (await fleet.convoy.client.get(RELEASES, key("a"))).metadata;
      assert.deepEqual([annotations!["convoy.kumodo.io/release"], await readUid(fleet)], [`default/${owner}`, uid]);
    });
  }
}

const UNFINISHED: Record<string, [Files, Files]> = {
  retirement: [{}, RETIRE],
  "deletion by a set": [giverSet(["c1", "c2"]), giverSet(["c2"])],
};
for (const [title, [files, change]] of Object.entries(UNFINISHED)) {
  testFleet(`a wait for the root warns of an unfinished ${title}`, { ...FILES, ...files }, async (fleet) => {
    await fleet.applyRelease("b", "c1", inGit("b"));
    await installRoot(fleet);
    const revision = await fleet.commit({ ...MOVE, ...BREAK, ...change });
    await fleet.run(40);
    assert.match(
      await fleet.output(`wait root --revision ${revision}`),
      /warning: .* still waits: .*default\/b may take/,
    );
  });
}

testWithShards("a removed parent does not wait for the children that wait for it", {
  ...FILES,
  ...REMOVE,
  ...parent("team", "c1", "Fleet"),
  ...child("a", TEMPLATED, "team"),
  "team/b.yaml": set("b")["hub/b.yaml"],
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit({ "hub/team.yaml": undefined });
  await fleet.expect({ "in-team": "- -", "in-a": "1 -", "in-b": "1 1" });
  await untilSucceeded(fleet);
});

testFleet("a removed parent is uninstalled although the commit also removes the files of its child", {
  ...FILES,
  ...REMOVE,
  ...TEAM,
  ...child("a", {}, "team"),
}, async (fleet) => {
  await installRoot(fleet);
  const paths = ["hub/team", "team/marker", "team/a", "a/store", "a/marker"];
  await fleet.commit(Object.fromEntries(paths.map((path) => [`${path}.yaml`, undefined])));
  await fleet.expect({ "in-team": "- -", "in-a": "1 -" });
});

for (const moves of [false, true]) {
  testFleet(`two sets remove items, ${moves ? "and an object moves to the slower one" : "with opposite steps"}`, {
    "a/x/store.yaml": versioned("store", "1"),
    ...Object.fromEntries(
      ["a/x", "a/y", "b/x", "b/y"].map((path) => [`${path}/map.yaml`, versioned(path.replace("/", ""), "1")]),
    ),
  }, async (fleet) => {
    for (const [name, names] of Object.entries({ a: moves ? ["c2", "c1"] : ["c1", "c2"], b: ["c2", "c1"] })) {
      await fleet.apply(RELEASE_SETS, name, {
        spec: {
          clusters: { names },
          items: { git: { repository: "apps", directories: [`${name}/*`] } },
          template: { spec: inGit("${{ item.path }}") },
          strategy: {
            steps: names.map((one) => ({ clusters: { names: [one] }, ...moves && name === "b" && { soak: "15s" } })),
          },
          onUnmatch: "Delete",
          deletionDelay: "1s",
          maxDelete: 2,
        },
      });
    }
    await fleet.expect({ ax: "1 1", bx: "1 1" }, 20);
    const uid = await readUid(fleet);
    await fleet.commit({
      "a/x/map.yaml": undefined,
      "a/x/store.yaml": undefined,
      "b/x/map.yaml": undefined,
      ...moves && { "b/y/store.yaml": versioned("store", "2") },
      "a/y/map.yaml": versioned("ay", "2"),
      "b/y/map.yaml": versioned("by", "2"),
    });
    await fleet.expect({ store: moves ? "2 2" : "- -", bx: "- -", ay: "2 2", by: "2 2" });
    if (moves) assert.equal(await readUid(fleet), uid);
  });
}

for (const onChange of ["Restart", "Queue"]) {
  testFleet(`a set with ${onChange} keeps an object whose move is reverted during its rollout`, {
    ...FILES,
    ...giverSet(["c1", "c2"], { ...SLOW, onChange }),
  }, async (fleet) => {
    await fleet.applyRelease("b", "c1", inGit("b"));
    await installRoot(fleet);
    await fleet.expect({ store: "1 1" });
    const uid = await readUid(fleet);
    await fleet.commit(MOVE);
    await fleet.run(15);
    await fleet.commit({ "a/store.yaml": FILES["a/store.yaml"], "b/store.yaml": undefined });
    await fleet.run(150);
    assert.equal(await readUid(fleet), uid);
  });
}

for (const restores of [true, false]) {
  testFleet(`a set ${restores ? "keeps" : "deletes"} an object while two later revisions are queued`, {
    ...FILES,
    ...giverSet(["c1", "c2"], { ...SLOW, onChange: "Queue" }),
  }, async (fleet) => {
    await fleet.applyRelease("b", "c1", inGit("b"));
    await installRoot(fleet);
    await fleet.expect({ store: "1 1" });
    const uid = await readUid(fleet);
    const version = (text: string) => ({ "a/marker.yaml": versioned("in-a", text) });
    await fleet.commit({ ...MOVE, ...version("2") });
    await fleet.run(15);
    await fleet.commit(version("3"));
    await fleet.run(10);
    await fleet.commit({
      // In the same file, it would be a revert, and the step would skip the queued revision.
      ...restores && { "a/restored.yaml": FILES["a/store.yaml"] },
      "b/store.yaml": undefined,
      ...version("4"),
    });
    await fleet.expect({ "in-a": "2 4", store: restores ? "1 1" : "- -" }, 3);
    await fleet.expect({ "in-a": "4 4" });
    if (restores) assert.equal(await readUid(fleet), uid);
  });
}

for (const [title, removal] of Object.entries({ stays: {}, "is removed": REMOVE })) {
  testFleet(`a child that ${title} waits for a receiver whose folder was renamed`, FILES, async (fleet) => {
    await fleet.applyRelease("b", "c1", inGit("b"));
    await installRoot(fleet);
    const uid = await readUid(fleet);
    const renamed = { "b/marker.yaml": undefined, "new/store.yaml": MOVE["b/store.yaml"] };
    await fleet.commit({ "a/store.yaml": undefined, ...renamed, ...removal });
    await fleet.run(40);
    await fleet.applyRelease("b", "c1", inGit("new"));
    await fleet.expect({ store: "2 -" });
    assert.equal(await readUid(fleet), uid);
  });
}

testFleet("a neighbor whose folder was removed does not hold an object that no file names", FILES, async (fleet) => {
  await fleet.applyRelease("b", "c1", inGit("b"));
  await installRoot(fleet);
  await fleet.commit({ "b/marker.yaml": undefined });
  await fleet.commit({ "a/store.yaml": undefined });
  await fleet.expect({ store: "- -" });
});

const FOLLOWS = { strategy: { commits: "Follow" } };

testFleet("a removed item that its set keeps holds nothing", {
  ...FILES,
  "items/x/map.yaml": versioned("x", "1"),
  "items/y/map.yaml": versioned("y", "1"),
}, async (fleet) => {
  const items = { git: { repository: "apps", directories: ["items/*"] } };
  await fleet.applySet("b", inGit("${{ item.path }}"), { items, ...FOLLOWS });
  await installRoot(fleet);
  await fleet.commit({ "a/store.yaml": undefined, "items/x/map.yaml": undefined });
  await fleet.expect({ store: "- -", x: "1 1" });
});

testFleet("a removed child waits for a receiver that its set keeps on an unmatched cluster", FILES, async (fleet) => {
  await fleet.applySet("b", inGit("b"), FOLLOWS);
  await installRoot(fleet);
  await fleet.applySet("b", inGit("b"), { ...FOLLOWS, clusters: { names: ["c2"] } });
  const uid = await readUid(fleet);
  await fleet.commit({ ...MOVE, ...REMOVE, ...BREAK });
  await fleet.run(40);
  await fleet.commit(REPAIR);
  await fleet.expect({ store: "2 2", "in-a": "- -" });
  assert.equal(await readUid(fleet), uid);
});

const OWN_CHILD = { ...FILES, ...parent("a", "c1"), ...child("b", {}, "a") };

for (const reverts of [true, false]) {
  const title = `a removed parent moves an object to its broken child, and the commit is ${
    reverts ? "reverted" : "repaired"
  }`;
  testWithShards(title, OWN_CHILD, async (fleet) => {
    await installRoot(fleet);
    const uid = await readUid(fleet);
    await fleet.commit({ ...MOVE, ...REMOVE, ...BREAK });
    await fleet.run(40);
    await fleet.commit({ ...REPAIR, ...reverts && { ...OWN_CHILD, "b/store.yaml": undefined } });
    await fleet.run(40);
    assert.equal(await readUid(fleet), uid);
    if (!reverts) return await fleet.expect({ store: "2 -", "in-a": "- -" });
    await untilSucceeded(fleet);
    assert.match(await fleet.describe(RELEASES, "a", "Applied"), /^Applied/);
    assert.equal(await readUid(fleet), uid);
  });
}

testFleet("a user's deletion of a nested parent uninstalls it", OWN_CHILD, async (fleet) => {
  await installRoot(fleet);
  await fleet.cli("pause", "root");
  await fleet.convoy.client.delete(RELEASES, key("a"));
  await fleet.expect({ store: "- -" });
});

testFleet("a rollback of the root uninstalls a new nested parent", {
  ...OWN_CHILD,
  ...REMOVE,
  ...child("c", inGit("c")),
  ...marker("c"),
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit(parent("a", "c1"));
  await fleet.expect({ store: "1 -" }, 20);
  await fleet.cli("rollback", "root");
  await fleet.expect({ store: "- -" });
});

testFleet("the Releases of a deleted set hold nothing without their folder, and still prune", {
  ...FILES,
  "b/map.yaml": versioned("${NAME}", "1"),
}, async (fleet) => {
  const named = (NAME: string) => ({ render: { substitute: { variables: { NAME } } } });
  await fleet.applySet("b", { ...inGit("b"), ...named("old") });
  await installRoot(fleet);
  await fleet.convoy.client.delete(RELEASE_SETS, key("b"));
  await fleet.run(10);
  await fleet.commit({ "a/store.yaml": undefined, "b/map.yaml": undefined, "b/marker.yaml": undefined });
  await fleet.expect({ store: "- -" });
  await fleet.convoy.client.patch(RELEASES, key("b-c1"), { type: "merge", body: { spec: named("new") } });
  await fleet.expect({ old: "- 1", new: "1 -" });
});

testFleet("a removed parent waits for its child whose folder was renamed", OWN_CHILD, async (fleet) => {
  await installRoot(fleet);
  const uid = await readUid(fleet);
  const renamed = { "b/marker.yaml": undefined, "new/store.yaml": MOVE["b/store.yaml"] };
  await fleet.commit({ "a/store.yaml": undefined, ...renamed, ...REMOVE });
  await fleet.run(40);
  await fleet.applyRelease("b", "c1", inGit("new"));
  await fleet.expect({ store: "2 -", "in-a": "- -" });
  assert.equal(await readUid(fleet), uid);
});
