/** Tests that a pause also delays the uninstall of a deleted Release. */
import assert from "node:assert/strict";
import { API_VERSION, CONFIG_MAPS, NAMESPACES, type Release, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { child, type Files, installRoot, manifest, PASSED, set } from "../reporting/commit_cases.ts";

const app = (name: string, version = "1"): Files => ({ [`${name}/map.yaml`]: versioned(name, version) });
const FILES = { ...app("web"), ...app("api") };
const key = (name: string) => ({ namespace: "default", name });
const exists = async (fleet: SimulatedFleet, name: string) =>
  String(await ignoreNotFound(fleet.convoy.client.get(RELEASES, key(name))) !== undefined);
const untilGone = (fleet: SimulatedFleet, name: string) => fleet.until(() => exists(fleet, name), /false/);

async function installPaused(fleet: SimulatedFleet, name: string, spec: object = {}): Promise<void> {
  await fleet.apply(RELEASES, name, {
    metadata: { ...key(name), labels: { team: "shop" } },
    spec: { cluster: { name: "c1" }, ...inGit(name), ...spec },
  });
  await fleet.until(() => fleet.describe(RELEASES, name, "Applied"), /^(Applied|ObserveOnly)/);
  await fleet.cli("pause", name);
}

testFleet("a paused Release is deleted at once if that uninstalls nothing", {
  ...FILES,
  ...app("db"),
  ...app("seen"),
}, async (fleet) => {
  const { client } = fleet.convoy;
  await installPaused(fleet, "web");
  await installPaused(fleet, "api", { deletionPolicy: "Orphan" });
  await installPaused(fleet, "seen", { observeOnly: true });
  await fleet.applyRelease("new", "c1", { ...inGit("db"), suspend: true });
  await fleet.until(() => fleet.describe(RELEASES, "new", "Applied"), /^Suspended/);
  await client.delete(RELEASES, key("web"), { propagationPolicy: "Orphan" });
  await fleet.cli("delete", "api", "seen", "new", "--yes");
  await fleet.run(2);
  for (const name of ["web", "api", "seen", "new"]) assert.equal(await exists(fleet, name), "false", name);
  await fleet.expect({ web: "1 -", api: "1 -" });
});

testFleet("the uninstall of a paused Release waits for an unpause that names it", FILES, async (fleet) => {
  await installPaused(fleet, "web", { deletionTimeout: "1m" });
  await installPaused(fleet, "api");
  assert.match(await fleet.output("delete web --yes"), /Cannot delete.*paused.*convoy unpause web.*--cascade=orphan/);
  assert.equal((await fleet.convoy.client.get(RELEASES, key("web"))).metadata.deletionTimestamp, undefined);

  await fleet.convoy.client.delete(RELEASES, key("web"));
  await fleet.commit(app("api", "2"));
  await fleet.expect({ web: "1 -", api: "1 -" }, 90);
  assert.match(await fleet.describe(RELEASES, "web", "Applied"), /^Suspended.*convoy unpause web.*--cascade=orphan/);
  const status = await fleet.output("status web");
  assert.match(status, /convoy unpause web\s+uninstall/);
  assert.doesNotMatch(status, /continue applying/);

  assert.match(await fleet.output("unpause -l team=shop"), /error: release "web".*uninstall.*convoy unpause web/);
  assert.match(await fleet.output("unpause web --dry-run"), /Deletes 1 object:\s+ConfigMap default\/web/);
  await fleet.expect({ web: "1 -", api: "2 -" }, 10);
  assert.match(await fleet.output("unpause web --wait"), /release "web" unpaused, uninstalled and deleted/);
  assert.equal(await fleet.read("web"), "- -");
});

testFleet("a paused Release that waits for its uninstall can still be orphaned", FILES, async (fleet) => {
  await installPaused(fleet, "web");
  await fleet.convoy.client.delete(RELEASES, key("web"));
  await fleet.run(1);
  assert.doesNotMatch(await fleet.output("status"), /Stale|spec has changed/);
  await fleet.run(10);
  await fleet.convoy.client.delete(RELEASES, key("web"), { propagationPolicy: "Orphan" });
  await fleet.run(2);
  assert.equal(await exists(fleet, "web"), "false");
  assert.equal(await fleet.read("web"), "1 -");
});

const LATER_WAVE = JSON.stringify({
  apiVersion: API_VERSION,
  kind: "Release",
  metadata: { name: "api", annotations: { "convoy.kumodo.io/wave": "1" } },
  spec: { cluster: { name: "c1" }, ...inGit("api2") },
});

for (const by of ["a commit", "a user", "a commit that is then reverted"]) {
  testFleet(`a parent keeps deploying while a paused child waits that ${by} has deleted`, {
    ...FILES,
    ...child("web"),
    ...child("api"),
    "hub/old.yaml": versioned("old", "1"),
  }, async (fleet) => {
    await installRoot(fleet);
    await fleet.cli("pause", "web");
    if (by === "a user") await fleet.convoy.client.delete(RELEASES, key("web"));
    else {
      assert.match(JSON.stringify(await fleet.plan({ "hub/web.yaml": undefined })), /uninstall waits.*paused/);
      const removal = await fleet.commit({ "hub/web.yaml": undefined });
      assert.match(await fleet.output(`wait root --revision ${removal} --timeout 60`), /convoy unpause web/);
    }
    if (by.endsWith("reverted")) await fleet.commit(child("web"));
    await fleet.run(20);
    const revision = await fleet.commit({
      "api2/map.yaml": versioned("api", "2"),
      "hub/api.yaml": LATER_WAVE,
      "hub/old.yaml": undefined,
    });
    assert.match(await fleet.output(`wait root --revision ${revision}`), PASSED);
    await fleet.expect({ web: "1 -", api: "2 -" });
    await assert.rejects(fleet.convoy.client.get(CONFIG_MAPS, key("old")), /not found/);
    if (by === "a commit") {
      await fleet.cli("unpause", "web");
      await fleet.expect({ web: "- -" });
      return await fleet.until(() => fleet.describe(RELEASES, "root", "Applied"), /^Applied(?!.*(deleted|removed))/);
    }
    if (by === "a user") {
      await fleet.convoy.client.delete(RELEASES, key("web"), { propagationPolicy: "Orphan" });
      await untilGone(fleet, "web");
      await fleet.cli("sync", "root");
    } else await fleet.cli("unpause", "web");
    await fleet.commit(app("web", "2"));
    await fleet.expect({ web: "2 -" });
  });
}

testFleet(
  "a set keeps deploying while the paused Release of a cluster that has left it waits",
  FILES,
  async (fleet) => {
    const deletes = { onUnmatch: "Delete", deletionDelay: "1s", maxDelete: 1 };
    await fleet.applySet("web", inGit("web"), deletes);
    await fleet.expect({ web: "1 1" });
    await fleet.cli("pause", "web-c2");
    await fleet.applySet("web", inGit("web"), { ...deletes, clusters: { names: ["c1"] } });
    await fleet.run(20);
    await fleet.commit(app("web", "2"));
    await fleet.expect({ web: "2 1" });
    await fleet.until(() => fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded"), /^Succeeded/);
    await fleet.cli("unpause", "web-c2");
    await untilGone(fleet, "web-c2");
    assert.equal(await fleet.read("web"), "2 -");
  },
);

/** Each case has the commit that removes the paused Release, the commit that restores it, and the Release's name. */
const REMOVALS: Record<string, [Files, Files, string]> = {
  "its manifest": [{ "hub/web.yaml": undefined }, child("web"), "web"],
  "its set": [{ "hub/web.yaml": undefined }, set("web"), "web-c1"],
  "its cluster": [selecting("c2"), selecting("c1", "c2"), "web-c1"],
};

function selecting(...names: string[]): Files {
  const deletes = { onUnmatch: "Delete", deletionDelay: "1s", maxDelete: 1 };
  return manifest("ReleaseSet", "web", { clusters: { names }, template: { spec: inGit("web") }, ...deletes });
}

for (const [title, [removal, original, name]] of Object.entries(REMOVALS)) {
  const files = { ...FILES, ...original, "hub/marker.yaml": versioned("marker", "1") };
  const readUids = async ({ convoy, platform }: SimulatedFleet) => [
    (await convoy.client.get(RELEASES, key(name))).metadata.uid,
    (await platform.clusters["c1"]!.client.get(CONFIG_MAPS, key("web"))).metadata.uid,
  ];
  const remove = async (fleet: SimulatedFleet) => {
    await fleet.commit(removal);
    await fleet.until(() => fleet.describe(RELEASES, "root", "Applied"), /^PruneBlocked/);
    await fleet.cli("sync", "root", "--confirm-prune");
    await fleet.run(15);
    assert.match(await fleet.output(`status ${name}`), /The uninstall waits.*convoy unpause \S+\s+uninstall/s);
    assert.match(await fleet.output("unpause -l team=shop"), /error: .*would uninstall it/);
  };

  testFleet(`a revert keeps a paused Release after the confirmed removal of ${title}`, files, async (fleet) => {
    const { client } = fleet.convoy;
    await installRoot(fleet);
    await client.patch(RELEASES, key("root"), { type: "merge", body: { spec: { hub: { maxDelete: 0 } } } });
    await client.patch(RELEASES, key(name), { type: "merge", body: { metadata: { labels: { team: "shop" } } } });
    await fleet.cli("pause", `release/${name}`);
    const uids = await readUids(fleet);
    await remove(fleet);

    assert.doesNotMatch(JSON.stringify(await fleet.plan(original)), /being deleted/);
    await fleet.commit({ ...original, ...app("web", "2") });
    await fleet.run(20);
    assert.equal((await client.get<Release>(RELEASES, key(name))).spec.suspend, true);
    assert.match(await fleet.read("web"), /^1 /);
    assert.doesNotMatch(await fleet.output("status"), /uninstall|deleted/);
    assert.doesNotMatch(await fleet.output("unpause -l team=shop --wait"), /error|uninstall/);
    await fleet.until(() => fleet.read("web"), /^2 /);
    assert.deepEqual(await readUids(fleet), uids);

    // Remove the Release a second time, which needs a new `--confirm-prune`. The new confirmation must stay valid after
    // later commits.
    await client.patch(RELEASES, key(name), { type: "merge", body: { metadata: { labels: { team: "shop" } } } });
    await fleet.cli("pause", `release/${name}`);
    await remove(fleet);
    const revision = await fleet.commit({ "hub/marker.yaml": versioned("marker", "2") });
    assert.match(await fleet.output(`wait root --revision ${revision}`), PASSED);
    await fleet.run(120);
    assert.match(await fleet.output(`unpause ${name} --wait --timeout 10`), /unpaused, uninstalled and deleted/);
    assert.match(await fleet.read("web"), /^- /);
  });
}

testFleet("the deletion of a hub namespace names the paused Release that it waits for", {
  ...FILES,
}, async (fleet) => {
  const { client } = fleet.convoy;
  const create = (apiVersion: string, kind: string, plural: string, name: string, body: object) =>
    client.raw({
      method: "POST",
      path: `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}/namespaces/team/${plural}`,
      body: { apiVersion, kind, metadata: { name }, ...body },
    });
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  await create("v1", "Secret", "secrets", "c1", {
    stringData: { kubeconfig: fleet.platform.clusters["c1"]!.kubeconfig },
  });
  await create(API_VERSION, "Cluster", "clusters", "c1", { spec: { kubeconfigSecretRef: { name: "c1" } } });
  await create(API_VERSION, "GitRepository", "gitrepositories", "apps", { spec: fleet.platform.sources.specs.git });
  for (const name of ["web", "api"]) {
    await create(API_VERSION, "Release", "releases", name, { spec: { cluster: { name: "c1" }, ...inGit(name) } });
  }
  await fleet.expect({ web: "1 -", api: "1 -" });
  await fleet.cli("pause", "web", "-n", "team");
  await client.delete(NAMESPACES, { name: "team" });
  await fleet.expect({ web: "1 -", api: "- -" }, 10);
  const read = async () => JSON.stringify(await ignoreNotFound(client.get(NAMESPACES, { name: "team" })) ?? "gone");
  assert.match(await read(), /"Some resources are remaining: Release web"/);
  await fleet.cli("unpause", "web", "-n", "team");
  await fleet.until(read, /^"gone"$/);
  assert.equal(await fleet.read("web"), "- -");
});
