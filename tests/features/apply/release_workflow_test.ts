/** End-to-end tests of the basic Release workflow and the four conditions. */
import assert from "node:assert/strict";
import {
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { hasReason, type KubeObject, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  NS,
  startSystem,
  type System,
} from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const WEB = {
  "web/ns.yaml": namespace(),
  "web/app.yaml": deployment("web"),
  "web/config.yaml": configMap("cfg", { a: "1" }),
};
const web = { namespace: "apps", name: "web" };
const cfg = { namespace: "apps", name: "cfg" };

async function deployWeb(system: System): Promise<Release> {
  await system.repository.commit(WEB);
  await system.addRepository();
  await system.addRelease("web");
  return await system.untilRolledOut("web");
}

Deno.test("a Release from Git becomes Applied, InSync, Healthy and RolloutSucceeded, with labeled objects in its inventory", async () => {
  await using system = await startSystem();
  const release = await deployWeb(system);
  const target = await system.cluster().client();
  const live = await target.get<KubeObject>(DEPLOYMENTS, web);
  assert.equal(live.metadata.labels?.["convoy.kumodo.io/release-uid"], release.metadata.uid);
  assert.equal(live.metadata.annotations?.["convoy.kumodo.io/release"], `${NS}/web`);
  const { inventory = [] } = await system.inventory("web");
  assert.deepEqual(
    inventory.map((e) =>
      [e.kind, e.namespace, e.name, e.state, e.drift?.state, e.renderRef === release.status?.renderRef].join(" ")
    )
      .sort(),
    [
      "ConfigMap apps cfg Healthy InSync true",
      "Deployment apps web Healthy InSync true",
      "Namespace  apps Healthy InSync true",
    ],
  );
  assert.equal(release.status?.conditions?.some((c) => c.type === "Ready"), false);
  target.close();
});

Deno.test("a manual edit sets only InSync to False, is recorded in the inventory and is reverted by a sync", async () => {
  await using system = await startSystem();
  const before = await deployWeb(system);
  const target = await system.cluster().client();
  await target.patch(CONFIG_MAPS, cfg, { type: "merge", body: { data: { a: "2" } } });
  const drifted = await system.until("web", (r) => hasCondition(r, "InSync", "False", "Drifted"), "InSync=False");
  assert.match(condition(drifted, "InSync")!.message, /ConfigMap.*cfg/);
  assert.deepEqual(condition(drifted, "Applied"), condition(before, "Applied"));
  assert.deepEqual(condition(drifted, "Healthy"), condition(before, "Healthy"));
  const entry = (await system.inventory("web")).inventory?.find((e) => e.name === "cfg");
  assert.deepEqual(entry?.drift?.fields, ["/data/a"]);
  await system.client.raw({
    method: "POST",
    path: `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/web/sync`,
    body: {},
  });
  const after = await system.untilRolledOut("web");
  assert.notEqual(after.metadata.annotations?.[SYNC_REQUESTED_AT], undefined);
  assert.deepEqual((await target.get<Unstructured>(CONFIG_MAPS, cfg)).data, { a: "1" });
  target.close();
});

Deno.test("a Deployment that fails later sets Healthy to False and changes no other condition", async () => {
  await using system = await startVirtualSystem({ delays: { progressDeadline: 30 } });
  const before = await deployWeb(system);
  await eventually(async () => {
    const { inventory } = await system.client.get<ReleaseInventory>(RELEASE_INVENTORIES, before.metadata);
    return inventory?.some(({ pods }) => pods?.phase === "Stable");
  }, { timeout: 60_000, every: 1_000, on: "the Pods have stayed up" });
  system.cluster().faults.set({ crash: [{ kind: "Deployment", name: "web" }] });
  const broken = await system.until("web", (r) => hasCondition(r, "Healthy", "False", "Degraded"), "Healthy=False");
  for (const type of ["Applied", "InSync", "RolloutSucceeded"]) {
    assert.deepEqual(condition(broken, type), condition(before, type), type);
  }
  assert.equal(broken.status?.healthSummary?.degraded, 1);
  // The controller counts the healthy objects of a wave from the inventory, and changes nothing else.
  const counted = await system.until(
    "web",
    (r) => r.status?.waves?.[0]?.healthy === 2,
    "two of three healthy in the wave",
  );
  assert.deepEqual({ ...counted.status?.waves?.[0], healthy: 3 }, before.status?.waves?.[0]);
});

Deno.test("a pushed commit is rolled out, and objects removed from the repository are pruned", async () => {
  await using system = await startSystem();
  const before = await deployWeb(system);
  const commit = await system.repository.commit({
    "web/config.yaml": null,
    "web/app.yaml": deployment("web", { image: "img:2" }),
    "web/more.yaml": configMap("more", { x: "y" }),
  });
  const after = await system.until(
    "web",
    (r) =>
      r.status?.source?.revision.endsWith(commit) === true && hasCondition(r, "RolloutSucceeded", "True") &&
      hasCondition(r, "InSync", "True"),
    "the new commit rolled out",
  );
  assert.notEqual(after.status?.renderRef, before.status?.renderRef);
  const target = await system.cluster().client();
  await assert.rejects(target.get(CONFIG_MAPS, cfg), (e) => hasReason(e, "NotFound"));
  assert.deepEqual((await target.get<Unstructured>(CONFIG_MAPS, { ...cfg, name: "more" })).data, { x: "y" });
  await eventually(async () => (await system.inventory("web")).inventory?.length === 3, { on: "three entries" });
  target.close();
});

Deno.test("a manually deleted object is reported as Missing and is recreated in mode Correct", async () => {
  await using system = await startSystem();
  await deployWeb(system);
  const target = await system.cluster().client();
  await target.delete(CONFIG_MAPS, cfg);
  await system.until(
    "web",
    (r) => hasCondition(r, "InSync", "False") && hasCondition(r, "Healthy", "False"),
    "InSync and Healthy False",
  );
  const entry = (await system.inventory("web")).inventory?.find((e) => e.name === "cfg");
  assert.deepEqual([entry?.state, entry?.drift?.state], ["Missing", "Missing"]);
  await system.addRelease("web", { spec: { drift: { mode: "Correct" } } });
  await system.untilRolledOut("web");
  assert.deepEqual((await target.get<Unstructured>(CONFIG_MAPS, cfg)).data, { a: "1" });
  // Later drift is corrected automatically.
  await target.patch(CONFIG_MAPS, cfg, { type: "merge", body: { data: { a: "9" } } });
  await eventually(async () => {
    const { data } = await target.get<Unstructured>(CONFIG_MAPS, cfg);
    return (data as Record<string, string>).a === "1";
  }, { on: "the edit corrected" });
  await system.untilRolledOut("web");
  target.close();
});

Deno.test("deleting a Release deletes its objects, then its inventory, then the Release", async () => {
  await using system = await startSystem();
  await deployWeb(system);
  await system.client.delete(RELEASES, { namespace: NS, name: "web" });
  await eventually(async () => {
    const [r, i] = await Promise.allSettled([system.release("web"), system.inventory("web")]);
    return [r, i].every((x) => x.status === "rejected" && hasReason(x.reason, "NotFound"));
  }, { on: "Release and inventory to be deleted" });
  const target = await system.cluster().client();
  await eventually(
    async () => {
      const all = await Promise.allSettled([target.get(DEPLOYMENTS, web), target.get(CONFIG_MAPS, cfg)]);
      return all.every((x) => x.status === "rejected" && hasReason(x.reason, "NotFound"));
    },
    { on: "the objects to be deleted" },
  );
  target.close();
});

Deno.test("deleting a Release with deletionPolicy Orphan leaves its objects", async () => {
  await using system = await startSystem();
  await deployWeb(system);
  await system.addRelease("web", { spec: { deletionPolicy: "Orphan" } });
  await system.client.delete(RELEASES, { namespace: NS, name: "web" });
  await eventually(
    () => system.release("web").then(() => false, (e) => hasReason(e, "NotFound")),
    { on: "the Release to be deleted" },
  );
  const target = await system.cluster().client();
  assert.equal((await target.get<KubeObject>(DEPLOYMENTS, web)).metadata.name, "web");
  await assert.rejects(
    system.client.get(RELEASE_INVENTORIES, { namespace: NS, name: "web" }),
    (e) => hasReason(e, "NotFound"),
  );
  target.close();
});
