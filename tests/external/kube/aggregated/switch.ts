/** Switches one store from standalone to aggregated mode and back. @module */
import assert from "node:assert/strict";
import { type Cluster, CLUSTERS, CONFIG_MAPS, NAMESPACES, RELEASES } from "../../../../shared/api/mod.ts";
import type { KubeClient, KubeObject } from "../../../../shared/kube/client/mod.ts";
import { release, withServer } from "../../../support/apiserver/server.ts";
import type { Host } from "./host.ts";

export async function testSwitch({ plane, create }: Host): Promise<void> {
  const options = {
    storage: `sqlite:${plane.dir}/switch.db`,
    hostKubeconfig: plane.kubeconfig,
    systemNamespace: "default",
    localCluster: "local",
  };
  const inMode = (aggregated: boolean, run: (client: KubeClient) => Promise<void>) =>
    withServer({ ...options, aggregated }, async (server, as) => {
      await server.settled();
      await run(await as("root", "system:masters"));
    });
  const ownedBy = ({ apiVersion, kind, metadata: { name, namespace, uid } }: KubeObject) => {
    const app = release("app", namespace);
    return { ...app, metadata: { ...app.metadata, ownerReferences: [{ apiVersion, kind, name, uid: uid! }] } };
  };
  const key = (name: string) => ({ namespace: "default", name });
  await inMode(false, async (client) => {
    const app = ownedBy(
      await client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata: key("vars") }),
    );
    const render = { substitute: { variablesFrom: [{ kind: "ConfigMap", name: "vars", optional: true }] } };
    await client.create(RELEASES, { ...app, spec: { ...app.spec, render } });
  });
  await inMode(true, async (client) => {
    assert.equal((await client.get(RELEASES, key("app"))).metadata.ownerReferences, undefined);
    assert((await client.get<Cluster>(CLUSTERS, key("local"))).spec.suspend);
    await create(NAMESPACES, { name: "later" });
    await client.create(RELEASES, ownedBy(await create(CONFIG_MAPS, { namespace: "later", name: "owner" })));
  });
  await inMode(false, async (client) => {
    assert.deepEqual((await client.list(RELEASES)).items.map((r) => r.metadata.namespace), ["default", "later"]);
    await client.get(CONFIG_MAPS, key("vars"));
    await client.get(NAMESPACES, { name: "later" });
  });
}
