/** End-to-end tests of probing, deleting and replacing a Cluster. */
import { join } from "node:path";
import assert from "node:assert/strict";
import { type Cluster, CLUSTERS, RELEASES } from "../../../shared/api/mod.ts";
import { hasReason } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, startSystem } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("a Cluster reports its version and ID, and its deletion waits for its Releases", async () => {
  await using system = await startVirtualSystem();
  const { client } = system;
  const key = { namespace: NS, name: "c1" };
  const waitForMessage = (type: string, text: RegExp) =>
    eventually(async () => {
      const { status } = await client.get<Cluster>(CLUSTERS, key);
      return status?.conditions?.some((c) => c.type === type && text.test(c.message)) ? status : undefined;
    }, { on: `${type}: ${text}` });
  const status = await waitForMessage("Reachable", /^Connected to Kubernetes v1\.\d+\.\d+$/);
  assert.match(status.version!, /^v1\./);
  assert(status.resources! > 40, `${status.resources} kinds`);
  assert.match(status.clusterID!, /^[-0-9a-f]{36}$/);

  await system.repository.commit({ "web/ns.yaml": namespace(), "web/c.yaml": configMap("web", { a: "1" }) });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  await client.delete(CLUSTERS, key);
  await waitForMessage(
    "Deleting",
    /^Releases still reference this Cluster: web\. Delete them first, which also deletes their objects and the data in them unless spec.deletionPolicy is Orphan$/,
  );
  await client.delete(RELEASES, { namespace: NS, name: "web" });
  await eventually(() => client.get(CLUSTERS, key).then(() => false, (e) => hasReason(e, "NotFound")), {
    timeout: 20_000,
    on: "the Cluster to be deleted",
  });
});

Deno.test("Releases are reapplied to a new cluster at the same address", async () => {
  await using system = await startSystem({ clusters: [] });
  // Simulate a rebuilt cluster by keeping its certificates and token and discarding its objects.
  const dataDir = join(system.dir, "cluster");
  let sim = await startSimClusters({ names: ["c"], dataDir });
  try {
    await system.addCluster("c", sim.cluster("c").kubeconfig());
    await system.repository.commit({ "web/ns.yaml": namespace(), "web/c.yaml": configMap("web", { a: "1" }) });
    await system.addRepository();
    await system.addRelease("web", { cluster: "c" });
    await system.untilRolledOut("web");
    const { port } = new URL(sim.url);
    await sim.close();
    for await (const file of Deno.readDir(dataDir)) {
      if (file.name.startsWith("c.sqlite")) await Deno.remove(join(dataDir, file.name));
    }
    sim = await startSimClusters({ names: ["c"], dataDir, listen: `127.0.0.1:${port}` });
    const client = await sim.cluster("c").client();
    await eventually(() => client.get(CONFIG_MAPS, { namespace: "apps", name: "web" }), {
      on: "the object on the new cluster",
    });
    client.close();
    await system.untilRolledOut("web");
  } finally {
    await sim.close();
  }
});
