/** `kubectl delete --cascade=orphan` leaves an application running. */
import assert from "node:assert/strict";
import {
  CONFIG_MAPS,
  FINALIZER,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
  RENDERS,
} from "../../../shared/api/mod.ts";
import { ignoreNotFound, type Resource } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { child, installRoot, set } from "../reporting/commit_cases.ts";

const ORPHAN = { propagationPolicy: "Orphan" } as const;
const FILES = { "web/app.yaml": versioned("web", "1"), "api/app.yaml": versioned("api", "1") };
const key = (name: string) => ({ namespace: "default", name });
const readLive = async (fleet: SimulatedFleet, name: string) =>
  (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, key(name))).metadata;
const listNames = async (fleet: SimulatedFleet, resource: Resource) =>
  (await fleet.convoy.client.list(resource)).items.map(({ metadata }) => metadata.name).join();

testFleet("orphan propagation keeps the objects of a Release, even if the controller is down", FILES, async (fleet) => {
  const { convoy } = fleet;
  for (const name of ["web", "api"]) await fleet.applyRelease(name, "c1", inGit(name));
  await fleet.expect({ web: "1 -", api: "1 -" });
  const { renderRef } = (await convoy.client.get<Release>(RELEASES, key("web"))).status!;
  assert.match(await listNames(fleet, RENDERS), new RegExp(renderRef!));
  convoy.killProcess("manager");
  await convoy.client.delete(RELEASES, key("api"), { ...ORPHAN, dryRun: true });
  await convoy.client.delete(RELEASES, key("web"), ORPHAN);
  await fleet.run(5);
  for (const name of ["web", "api"]) {
    await convoy.client.delete(RELEASES, key(name), { propagationPolicy: "Background" });
  }
  convoy.startProcess("manager");
  await fleet.until(() => listNames(fleet, RELEASES), /^$/);
  await fleet.expect({ web: "1 -", api: "- -" }, 5);
  assert.doesNotMatch(JSON.stringify((await readLive(fleet, "web")).labels ?? {}), /release-uid/);
  // Renders can contain Secret data, and nothing else would delete them.
  assert.doesNotMatch(await listNames(fleet, RENDERS), new RegExp(renderRef!));
  assert.equal(await listNames(fleet, RELEASE_INVENTORIES), "");
});

testFleet("orphan propagation keeps the objects of a child, of a set's Release, of a set and of a parent", {
  ...FILES,
  ...child("web"),
  ...set("api"),
}, async (fleet) => {
  const { client } = fleet.convoy;
  await installRoot(fleet);
  const readUids = async () => [(await readLive(fleet, "web")).uid, (await readLive(fleet, "api")).uid];
  const uids = await readUids();
  for (const name of ["web", "api-c1"]) {
    const read = async () => (await ignoreNotFound(client.get(RELEASES, key(name))))?.metadata.uid ?? "";
    const uid = await read();
    await client.delete(RELEASES, key(name), ORPHAN);
    await fleet.run(5);
    await fleet.cli("sync", "root");
    await fleet.until(read, new RegExp(`^(?!${uid}).`));
  }
  await fleet.commit({ "web/app.yaml": versioned("web", "2"), "api/app.yaml": versioned("api", "2") });
  await fleet.expect({ web: "2 -", api: "2 2" });
  assert.deepEqual(await readUids(), uids);
  // The policy was that of one deletion.
  assert.doesNotMatch(JSON.stringify((await client.list(RELEASES)).items), /deletion-policy/);
  await client.delete(RELEASES, key("root"), ORPHAN);
  await client.delete(RELEASE_SETS, key("api"), ORPHAN);
  await fleet.expect({ web: "2 -", api: "2 2" }, 20);
  assert.deepEqual([await listNames(fleet, RELEASES), await listNames(fleet, RELEASE_SETS)], ["api-c1,api-c2,web", ""]);
});

testFleet(
  "on CRDs, the objects stay although the garbage collector has removed its finalizer",
  FILES,
  async (fleet) => {
    const { convoy, convoy: { client } } = fleet;
    await fleet.applyRelease("web", "c1", inGit("web"));
    await fleet.expect({ web: "1 -" }, 5);
    convoy.killProcess("manager");
    // This is all that remains of the request once Kubernetes' garbage collector has processed it.
    await client.delete(RELEASES, key("web"));
    await client.patch(RELEASE_INVENTORIES, key("web"), {
      type: "merge",
      body: { metadata: { ownerReferences: null } },
    });
    assert.deepEqual((await client.get(RELEASES, key("web"))).metadata.finalizers, [FINALIZER]);
    convoy.startProcess("manager");
    await fleet.until(() => listNames(fleet, RELEASES), /^$/);
    assert.equal(await fleet.read("web"), "1 -");
  },
);
