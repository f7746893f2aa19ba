/**
 * Tests commits that remove a ReleaseSet from Git. Its Releases are uninstalled only after
 * `convoy sync --confirm-prune`. Another Release can take over their objects, for example when the set is renamed.
 * Convoy must not recreate those objects.
 */
import assert from "node:assert/strict";
import {
  CONFIG_MAPS,
  GIT_REPOSITORIES,
  PRUNE_CONFIRMED,
  pruneToken,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import type { Tamper } from "../../harness/full_installation.ts";
import { inGit, type SimulatedFleet, startFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { BROKEN, canary, child, type Files, installRoot, manifest, PASSED } from "../reporting/commit_cases.ts";

const key = (name: string) => ({ namespace: "default", name });
const set = (name: string, spec: object = {}, template: object = {}, folder = "hub"): Files =>
  manifest("ReleaseSet", name, {
    clusters: { names: ["c1", "c2"] },
    template: { spec: { ...inGit("web"), ...template } },
    ...spec,
  }, folder);
const on = (...names: string[]) => ({ clusters: { names } });
const APPROVAL = { strategy: canary({}, { approval: "Required" }) };
const FILES = { "hub/marker.yaml": versioned("marker", "1"), "web/map.yaml": versioned("web", "1"), ...set("web") };
const REMOVE = { "hub/web.yaml": undefined };

const readUids = (fleet: SimulatedFleet) =>
  Promise.all(
    Object.values(fleet.platform.clusters).map(async ({ client }) =>
      (await client.get(CONFIG_MAPS, key("web"))).metadata.uid
    ),
  );
const listReleases = async (fleet: SimulatedFleet) =>
  (await fleet.convoy.client.list(RELEASES, {})).items.map(({ metadata }) => metadata.name)
    .filter((name) => name !== "root").join(" ");
const readApplied = (fleet: SimulatedFleet) => fleet.describe(RELEASES, "root", "Applied");
const untilBlocked = (fleet: SimulatedFleet) => fleet.until(() => readApplied(fleet), /^PruneBlocked/);
const untilPruned = (fleet: SimulatedFleet) => fleet.until(() => readApplied(fleet), /^Applied(?!.*(deleted|removed))/);

async function confirm(fleet: SimulatedFleet): Promise<void> {
  await untilBlocked(fleet);
  await fleet.cli("sync", "root", "--confirm-prune");
}

/**
 * Waits until exactly `releases` exist besides the root Release. Then checks that a new commit updates the ConfigMap
 * `web` on both clusters, and that those ConfigMaps still have the UIDs `uids`.
 */
async function expectContinued(fleet: SimulatedFleet, uids: unknown, releases: string): Promise<void> {
  await fleet.until(() => listReleases(fleet), new RegExp(`^${releases}$`));
  await untilPruned(fleet);
  await fleet.commit({ "web/map.yaml": versioned("web", "2") });
  await fleet.expect({ web: "2 2" });
  assert.deepEqual(await readUids(fleet), uids);
}

const CLAIM = JSON.stringify({
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: key("data"),
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
});

testFleet("the removal of a set needs a confirmation, which uninstalls the Releases that it lists", {
  ...FILES,
  "web/claim.yaml": CLAIM,
}, async (fleet) => {
  const { client } = fleet.convoy;
  await installRoot(fleet);
  await client.patch(RELEASES, key("root"), { type: "merge", body: { spec: { hub: { maxDelete: "100%" } } } });
  const listed = /ReleaseSet default\/web uninstalls 2 Releases: web-c1, web-c2/;
  const { releases } = await fleet.plan(REMOVE);
  assert.deepEqual(releases.map(({ name, action }) => `${name} ${action}`), [
    "root Update",
    "web-c1 Uninstall",
    "web-c2 Uninstall",
  ]);
  assert.match(releases[0]!.holds!.join(), listed);
  assert.deepEqual(releases[1]!.consequences.map(({ type, object }) => `${type} ${object?.name}`).sort(), [
    "Delete web",
    "Keep data",
  ]);

  const revision = await fleet.commit(REMOVE);
  assert.match(await fleet.output(`wait root --revision ${revision}`), listed);
  await fleet.expect({ web: "1 1", c: "- -" }, 30);
  assert.match(await fleet.output("status root"), listed);
  assert.match(await fleet.output("sync root --dry-run"), /web-c1: is deleted with ReleaseSet web, and uninstalled/);
  assert.match(await fleet.output("sync root --confirm-prune --dry-run"), listed);
  assert.equal(await listReleases(fleet), "web-c1 web-c2");

  const output = await fleet.output("sync root --confirm-prune --wait");
  assert.match(output, listed);
  assert.doesNotMatch(output, /error|warning/);
  assert.equal(await fleet.read("web"), "- -");
  assert.equal(await listReleases(fleet), "");
  assert.match(await fleet.output(`wait root --revision ${revision}`), PASSED);
  const claims = { ...CONFIG_MAPS, kind: "PersistentVolumeClaim", plural: "persistentvolumeclaims" };
  assert.ok(await fleet.platform.clusters["c1"]!.client.get(claims, key("data")));
  await fleet.run(10);
  assert.deepEqual((await client.list(GIT_REPOSITORIES, { labelSelector: RELEASE_SET })).items, []);
});

testFleet(
  "deleting a set with kubectl leaves its Releases, also while its removal is blocked",
  FILES,
  async (fleet) => {
    await installRoot(fleet);
    await fleet.commit(REMOVE);
    await untilBlocked(fleet);
    await fleet.convoy.client.delete(RELEASE_SETS, key("web"));
    // Ignore the result of this command. It fails if the Release `root` has already noticed the deletion of the
    // ReleaseSet, because no prune is then left to confirm.
    await fleet.output("sync root --confirm-prune");
    await untilPruned(fleet);
    await fleet.expect({ web: "1 1" }, 30);
    assert.equal(await listReleases(fleet), "web-c1 web-c2");
    assert.match(await fleet.output("status"), /ReleaseSet web no longer exists. Its Releases keep running/);
  },
);

testFleet("a confirmation that has not listed the Releases of a set uninstalls nothing", FILES, async (fleet) => {
  const { client } = fleet.convoy;
  await installRoot(fleet);
  await fleet.commit(REMOVE);
  await untilBlocked(fleet);
  // Confirm the prune as Convoy 0.5.0 did. That version's annotation does not list the ReleaseSet's Releases, so Convoy
  // must not uninstall them.
  const annotations = { [PRUNE_CONFIRMED]: pruneToken((await client.get<Release>(RELEASES, key("root"))).status!) };
  await client.patch(RELEASES, key("root"), { type: "merge", body: { metadata: { annotations } } });
  await fleet.cli("sync", "root");
  await fleet.expect({ web: "1 1" }, 30);
  assert.match(await readApplied(fleet), /^PruneBlocked/);
});

const RENAME = { ...REMOVE, ...set("shop") };
const onCluster = (name: string, cluster: string) => child(name, { ...inGit("web"), cluster: { name: cluster } });
/**
 * Each case has the commits that replace the ReleaseSet `web`, and the Releases that deploy its ConfigMap afterward.
 */
const REPLACEMENTS: Record<string, [Files[], string]> = {
  "is renamed": [[RENAME], "shop-c1 shop-c2"],
  "is renamed, first adding the new one": [[set("shop"), REMOVE], "shop-c1 shop-c2"],
  "is renamed, first removing the old one": [[REMOVE, set("shop")], "shop-c1 shop-c2"],
  "is renamed while another object is removed": [
    [{ ...RENAME, "hub/marker.yaml": undefined }],
    "shop-c1 shop-c2",
  ],
  "is split": [[{ ...REMOVE, ...set("eu", on("c1")), ...set("us", on("c2")) }], "eu-c1 us-c2"],
  "is replaced with Releases": [[{ ...REMOVE, ...onCluster("eu", "c1"), ...onCluster("us", "c2") }], "eu us"],
};

for (const [title, [commits, releases]] of Object.entries(REPLACEMENTS)) {
  testFleet(`no object is recreated if a set ${title}`, FILES, async (fleet) => {
    await installRoot(fleet);
    const uids = await readUids(fleet);
    if (commits.length === 1) {
      const planned = (await fleet.plan(commits[0]!)).releases.filter(({ name }) => name !== "root");
      assert.doesNotMatch(JSON.stringify(planned), /"(Reject|Delete)"/);
    }
    for (const files of commits) {
      await fleet.commit(files);
      await fleet.run(30);
    }
    await untilBlocked(fleet);
    const output = await fleet.output("sync root --confirm-prune --wait");
    if (commits.length === 1) assert.doesNotMatch(output, /error/);
    await expectContinued(fleet, uids, releases);
  });
}

testFleet("Releases of the same names replace a set", FILES, async (fleet) => {
  await installRoot(fleet);
  const uids = await readUids(fleet);
  await fleet.commit({ ...REMOVE, ...onCluster("web-c1", "c1"), ...onCluster("web-c2", "c2") });
  await fleet.until(() => readApplied(fleet), /kubectl annotate/);
  const body = { metadata: { annotations: { "convoy.kumodo.io/release": "default/root" } } };
  for (const name of ["web-c1", "web-c2"]) {
    await fleet.convoy.client.patch(RELEASES, key(name), { type: "merge", body });
  }
  await fleet.cli("sync", "root");
  await expectContinued(fleet, uids, "web-c1 web-c2");
});

for (const end of ["is approved", "is reverted", "is approved, with shards"]) {
  testFleet(`a renamed set keeps production running until the rename ${end}`, FILES, async (fleet) => {
    if (end.endsWith("shards")) {
      fleet.convoy.killProcess("manager");
      for (const shard of [0, 1, 2]) fleet.convoy.startProcess("manager", {}, shard);
    }
    await installRoot(fleet);
    const uids = await readUids(fleet);
    await fleet.commit({ ...REMOVE, ...set("shop", APPROVAL) });
    await confirm(fleet);
    await fleet.run(200);
    assert.equal(await listReleases(fleet), "shop-c1 web-c2");
    // An unrelated commit starts a new rollout of the Release `root`. The earlier `--confirm-prune` must stay valid.
    const revision = await fleet.commit({ "hub/marker.yaml": versioned("marker", "2") });
    assert.match(await fleet.output(`wait root --revision ${revision}`), PASSED);
    if (end === "is reverted") {
      await fleet.commit({ ...set("web"), "hub/shop.yaml": undefined });
      await confirm(fleet);
      return await expectContinued(fleet, uids, "web-c1 web-c2");
    }
    await fleet.approve("shop");
    await fleet.until(() => fleet.describe(RELEASE_SETS, "shop", "RolloutSucceeded"), /^Succeeded/);
    assert.doesNotMatch(await fleet.output("history shop-c2"), /Failed/);
    await fleet.commit(set("shop"));
    await expectContinued(fleet, uids, "shop-c1 shop-c2");
  });
}

testFleet("a renamed set waits for its successor that cannot render", FILES, async (fleet) => {
  await installRoot(fleet);
  const uids = await readUids(fleet);
  await fleet.commit({ ...RENAME, "web/bad.yaml": BROKEN });
  await confirm(fleet);
  await fleet.run(200);
  assert.deepEqual(await readUids(fleet), uids);
  await fleet.commit({ "web/bad.yaml": undefined });
  await expectContinued(fleet, uids, "shop-c1 shop-c2");
});

const TEAM = {
  ...child("team", { cluster: { name: "convoy-hub" }, hub: { scope: "Fleet", maxDelete: 1 } }),
  "team/marker.yaml": versioned("team", "1"),
};
const MOVED = set("web", {}, {}, "team");
/**
 * Each case has the commits that move the ReleaseSet's manifest from the Release `root` to the Release `team`. It may
 * also name a Release that stays paused until after the last commit.
 */
const MOVES: Record<string, [Files[], string?]> = {
  "in one commit": [[{ ...REMOVE, ...MOVED }]],
  "before that one has read the commit": [[{ ...REMOVE, ...MOVED }], "team"],
  "that gets it first": [[MOVED, REMOVE]],
  "that gets it last": [[REMOVE, MOVED]],
};

for (const [title, [commits, paused]] of Object.entries(MOVES)) {
  testFleet(`a set moves to another parent ${title}, without a confirmation`, { ...FILES, ...TEAM }, async (fleet) => {
    await installRoot(fleet);
    const uids = await readUids(fleet);
    const { uid } = (await fleet.getSet("web")).metadata;
    if (commits.length === 1) assert.doesNotMatch(JSON.stringify(await fleet.plan(commits[0]!)), /ninstall/);
    if (paused) await fleet.cli("pause", paused);
    for (const files of commits) {
      await fleet.commit(files);
      await fleet.run(30);
    }
    if (paused) await fleet.cli("unpause", paused);
    await fleet.run(40);
    await expectContinued(fleet, uids, "team web-c1 web-c2");
    const { metadata } = await fleet.getSet("web");
    assert.deepEqual([metadata.uid, metadata.annotations!["convoy.kumodo.io/release"]], [uid, "default/team"]);
  });
}

testFleet("Orphan in the template keeps the objects of a Release that it has not reached", FILES, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit(set("web", APPROVAL, { deletionPolicy: "Orphan" }));
  await fleet.run(40);
  assert.equal((await fleet.convoy.client.get<Release>(RELEASES, key("web-c2"))).spec.deletionPolicy, "Delete");
  const planned = (await fleet.plan(REMOVE)).releases.filter(({ name }) => name !== "root");
  assert.deepEqual(planned.flatMap(({ consequences }) => consequences.map(({ type }) => type)), ["Keep", "Keep"]);
  await fleet.commit(REMOVE);
  await untilBlocked(fleet);
  assert.match(await readApplied(fleet), /deletes 2 Releases whose objects stay/);
  await confirm(fleet);
  await fleet.until(() => listReleases(fleet), /^$/);
  await fleet.expect({ web: "1 1" }, 10);
});

testFleet("a Release that the removed set no longer selects stays", FILES, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit(set("web", on("c1")));
  await fleet.run(20);
  await fleet.commit(REMOVE);
  await confirm(fleet);
  await fleet.expect({ web: "- 1" }, 30);
  assert.equal(await listReleases(fleet), "web-c2");
  await untilPruned(fleet);
  assert.match(await fleet.describe(RELEASES, "web-c2", "Applied"), /^Applied/);
});

testFleet("the removal of a set that only observes needs no confirmation", {
  ...FILES,
  ...set("web", {}, { observeOnly: true }),
}, async (fleet) => {
  for (const { client } of Object.values(fleet.platform.clusters)) {
    await client.create(CONFIG_MAPS, JSON.parse(versioned("web", "1")));
  }
  await installRoot(fleet);
  await fleet.convoy.client.patch(RELEASES, key("root"), { type: "merge", body: { spec: { hub: { maxDelete: 0 } } } });
  const revision = await fleet.commit(REMOVE);
  assert.match(await fleet.output(`wait root --revision ${revision}`), PASSED);
  assert.equal(await listReleases(fleet), "");
  assert.equal(await fleet.read("web"), "1 1");
});

testFleet("the status says at once that unpausing a removed set's Release uninstalls it", FILES, async (fleet) => {
  await installRoot(fleet);
  await fleet.run(30);
  await fleet.cli("pause", "release/web-c1");
  await fleet.commit(REMOVE);
  await confirm(fleet);
  await fleet.run(1);
  assert.match(await fleet.output("status"), /^Paused: Release web-c1 .*\n.*The uninstall waits/m);
});

testFleet("a claim that stays is not listed as to be deleted", { ...FILES, "web/claim.yaml": CLAIM }, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit({ "web/claim.yaml": undefined });
  await fleet.until(() => fleet.describe(RELEASES, "web-c1", "Applied"), /applied; not deleted: PersistentVolumeClaim/);
  assert.doesNotMatch(await fleet.output("status web-c1"), /to be deleted/);
});

testFleet("a pause holds the removal of a set, and then that of its Release", FILES, async (fleet) => {
  await installRoot(fleet);
  await fleet.cli("pause", "releaseset/web", "release/web-c2");
  await fleet.commit(REMOVE);
  await fleet.until(() => readApplied(fleet), /^Applied.*convoy unpause releaseset\/web/);
  await fleet.cli("unpause", "releaseset/web");
  await confirm(fleet);
  await fleet.expect({ web: "- 1" }, 30);
  assert.match(await readApplied(fleet), /^Applied.*convoy unpause web-c2/);
  assert.match(await fleet.describe(RELEASES, "root", "RolloutSucceeded"), /^Succeeded/);
  assert.doesNotMatch(await fleet.output("status"), /keep running/);
  await fleet.cli("unpause", "web-c2");
  await fleet.expect({ web: "- -" });
  await untilPruned(fleet);
});

Deno.test("a confirmation waits through a neighbor's pending preview, and names the paused Release", async () => {
  await using stack = new AsyncDisposableStack();
  let losesPreviews = false;
  const tamper: Tamper = (inner) => ({
    close: () => inner.close(),
    request: (request) =>
      losesPreviews && request.method !== "GET" && /"setRevision":/.test(request.body ?? "")
        ? Promise.reject(failure(503, "ServiceUnavailable", "busy"))
        : inner.request(request),
  });
  const fleet = await startFleet(stack, ["c1", "c2"], {
    tamper,
    async prepare(fleet) {
      await fleet.commit({ ...FILES, ...set("api", {}, inGit("api")), "api/map.yaml": versioned("api", "1") });
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    },
  });
  await installRoot(fleet);
  await fleet.cli("pause", "release/web-c1");
  losesPreviews = true;
  // The new file of `api` contains the word `web`, which is also the name of the removed set's ConfigMap. Only a render
  // can show that `api` does not take over that ConfigMap. The render cannot be saved while `losesPreviews` is set, so
  // the uninstall waits.
  await fleet.commit({ ...REMOVE, ...set("api", APPROVAL, inGit("api")), "api/map.yaml": versioned("api", "web") });
  await untilBlocked(fleet);
  await fleet.run(20);
  const sync = fleet.begin("sync root --confirm-prune --wait");
  await fleet.expect({ web: "1 1" }, 10);
  assert.equal(sync.output, undefined);
  assert.match(await readApplied(fleet), /web-c2 waits because Release default\/api-c2 may take over/);
  assert.doesNotMatch(await readApplied(fleet), /pruneHandover|approve|ReleaseSet/);

  losesPreviews = false;
  await fleet.until(() => Promise.resolve(sync.output ?? ""), /./);
  assert.equal(await fleet.read("web"), "1 -");
  assert.equal(sync.code, 0, sync.output);
  assert.equal(sync.output!.match(/^warning: .*convoy unpause web-c1/gm)?.length, 1, sync.output);
  assert.doesNotMatch(sync.output!, /pruneHandover|waits for its Releases/);
});

for (const [title, files, releases] of [["removal", REMOVE, ""], ["rename", RENAME, "shop-c1 shop-c2"]] as const) {
  Deno.test(`the ${title} of a set survives a crash after each of its writes`, async () => {
    await using stack = new AsyncDisposableStack();
    let writes: Set<string> | undefined = undefined;
    const tamper: Tamper = (inner, process) => ({
      close: () => inner.close(),
      async request(request) {
        const response = await inner.request(request);
        const write = `${request.method} ${request.path.split("?")[0]}`;
        if (process === "manager" && /^(?!GET).*\/(root|web[-\w]*)$/.test(write) && writes?.has(write) === false) {
          writes.add(write);
          fleet.convoy.killProcess("manager");
        }
        return response;
      },
    });
    const fleet = await startFleet(stack, ["c1", "c2"], {
      tamper,
      async prepare(fleet) {
        await fleet.commit(FILES);
        await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
      },
    });
    await installRoot(fleet);
    const uids = await readUids(fleet);
    await fleet.commit(files);
    await untilBlocked(fleet);
    writes = new Set();
    await fleet.cli("sync", "root", "--confirm-prune");
    await fleet.until(async () => {
      fleet.convoy.startProcess("manager");
      return `${await listReleases(fleet)};${await readApplied(fleet)}`;
    }, new RegExp(`^${releases};Applied(?!.*(deleted|removed))`));
    assert.match([...writes].join(), /DELETE \S+\/releasesets\/web,.*DELETE \S+\/releases\/web-c2/);
    if (releases) assert.deepEqual(await readUids(fleet), uids);
    else assert.equal(await fleet.read("web"), "- -");
  });
}

testFleet(
  "a set that returns before the confirmation loses nothing, and must be confirmed again",
  FILES,
  async (fleet) => {
    await installRoot(fleet);
    const uids = await readUids(fleet);
    await fleet.commit(REMOVE);
    await untilBlocked(fleet);
    await fleet.commit(set("web"));
    await expectContinued(fleet, uids, "web-c1 web-c2");
    await fleet.commit(REMOVE);
    await confirm(fleet);
    await fleet.expect({ web: "- -" });
    await untilPruned(fleet);
    await fleet.commit(set("web"));
    await fleet.expect({ web: "2 2" });
    await fleet.commit(REMOVE);
    await untilBlocked(fleet);
    await fleet.expect({ web: "2 2" }, 30);
  },
);

testFleet("a set is removed with its files, while a sibling is broken and a cluster is unreachable", {
  ...FILES,
  ...child("api"),
  "api/map.yaml": versioned("api", "1"),
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit({ "api/map.yaml": BROKEN });
  fleet.convoy.links["c2"]!.setFault("down");
  await fleet.run(30);
  await fleet.commit({ ...REMOVE, "web/map.yaml": undefined });
  await confirm(fleet);
  await fleet.expect({ web: "- 1" });
  await fleet.commit({ "api/map.yaml": versioned("api", "2"), ...child("db"), "db/map.yaml": versioned("db", "1") });
  await fleet.expect({ api: "2 -", db: "1 -" });
  fleet.convoy.links["c2"]!.setFault(undefined);
  await fleet.expect({ web: "- -" });
  await untilPruned(fleet);
});

testFleet("the Release of an item that the removed set no longer has stays", {
  ...FILES,
  "apps/a/map.yaml": versioned("a", "1"),
  "apps/b/map.yaml": versioned("b", "1"),
  "apps/c/map.yaml": versioned("c", "1"),
  ...set("web", { items: { list: [{ name: "a" }, { name: "b" }, { name: "c" }] } }, inGit("apps/${{ item.name }}")),
}, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit(set("web", { items: { list: [{ name: "a" }, { name: "c" }] } }, inGit("apps/${{ item.name }}")));
  await fleet.run(20);
  await fleet.commit(REMOVE);
  await confirm(fleet);
  await fleet.expect({ a: "- -", b: "1 1" }, 30);
  await untilPruned(fleet);
});
