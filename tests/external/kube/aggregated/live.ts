/** Tests live objects and logs through the aggregator. The target is simulated, because the host runs no containers. @module */
import assert from "node:assert/strict";
import { startSimClusters } from "../../../../apiserver/simcluster/mod.ts";
import type { LiveTree } from "../../../../shared/api/live/mod.ts";
import { API_VERSION, CLUSTERS, RELEASES, SECRETS } from "../../../../shared/api/mod.ts";
import { TransportError } from "../../../../shared/kube/client/mod.ts";
import { followLog } from "../../../harness/fixtures/followed_log.ts";
import { type Host, until } from "./host.ts";

export async function testLive({ client, create, exists, kubectl }: Host): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cluster = stack.adopt(await startSimClusters({ names: ["live"] }), (sim) => sim.close()).cluster("live");
  const key = { namespace: "default", name: "live" };
  await create(SECRETS, key, { stringData: { kubeconfig: cluster.kubeconfig() } });
  await create(CLUSTERS, key, { spec: { kubeconfigSecretRef: { name: key.name } } });
  await create(RELEASES, key, {
    spec: { cluster: { name: key.name }, source: { git: { repository: "apps", path: "live" } } },
  });
  const path = `/apis/${API_VERSION}/namespaces/default/releases/live/objects`;
  const { namespace, name } = await until("a running Pod", async () => {
    const { objects } = await client.raw<LiveTree>({ method: "GET", path });
    return objects.find(({ kind, status }) => kind === "Pod" && status === "Running");
  });
  await assert.rejects(kubectl(`get --raw ${path} --as=ann`), /cannot get resource "releases\/objects"/);

  const follow = () => followLog(cluster, client, key, { namespace, pod: name });
  const ended = await follow();
  ended.writer.write("last\n");
  ended.writer.close();
  assert.equal(await ended.readRest(), "last\n");
  const broken = await follow();
  broken.writer.abort(new Error("The node is lost"));
  await assert.rejects(broken.readRest(), TransportError);
  const left = await follow();
  left.leave();
  await left.targetClosed;

  for (const resource of [RELEASES, CLUSTERS]) {
    await client.delete(resource, key);
    await until(`the deletion of the ${resource.kind}`, async () => !await exists(resource, key.name, key.namespace));
  }
}
