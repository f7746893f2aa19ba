/** Starts Convoy in the hub's network namespace, and a control plane in the target's. @module */
import { join } from "node:path";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, type KubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { type ControlPlane, startControlPlane } from "../../external/kube/control_plane.ts";
import { createTestCa, eventually } from "../../support/base/mod.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { System } from "../../harness/system.ts";
import { HUB_ADDRESSES, IN_HUB, routeService } from "./network.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

export const WAIT = { timeout: 300_000, every: 500 };
export const POD_LOG = "a line from the kubelet\n";

export async function startHub(dir: string): Promise<System> {
  const kubeconfig = join(dir, "hub.kubeconfig");
  const flags = [
    "--role=all",
    "--storage=memory",
    "--log-level=error",
    "--allow-file-repositories",
    `--listen=${HUB_ADDRESSES[0]}:7443`,
    `--data-dir=${join(dir, "data")}`,
    `--kubeconfig-out=${kubeconfig}`,
  ];
  const args = [...IN_HUB.slice(1), ...await bundledConvoy(), "run", ...flags];
  const child = new Deno.Command(IN_HUB[0]!, { args, stdout: "null" }).spawn();
  const client = createKubeClient(await eventually(() => kubeconfigFileTransport(kubeconfig), WAIT));
  await eventually(() => client.list(RELEASES), WAIT);
  const sim = await startSimClusters({ names: [] });
  return new System(dir, client, { kubeconfig }, sim, await TestRepository.create(dir), async () => {
    client.close();
    child.kill("SIGKILL");
    await Promise.all([child.status, sim.close()]);
  });
}

export interface TargetSite extends AsyncDisposable {
  plane: ControlPlane;
  client: KubeClient;
}

/** The API server listens on all interfaces of the namespace, so only the firewall keeps the hub out. */
export async function startTarget(): Promise<TargetSite> {
  await using stack = new AsyncDisposableStack();
  const plane = await startControlPlane({
    apiServerFlags: ["--bind-address=0.0.0.0"],
  });
  stack.defer(() => plane.stop());
  await routeService(new URL(plane.url).port);
  const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());

  // kwok runs no containers, so this server provides their logs.
  const { cert, key } = await (await createTestCa()).server("node-0");
  stack.use(Deno.serve({ hostname: "127.0.0.1", port: 10250, cert, key, onListen() {} }, () => new Response(POD_LOG)));
  const nodes = { group: "", version: "v1", plural: "nodes", kind: "Node", namespaced: false };
  const body = { status: { addresses: [{ type: "Hostname", address: "node-0" }] } };
  await client.patch(nodes, { name: "node-0" }, { type: "merge", body }, { subresource: "status" });
  const started = stack.move();
  return { plane, client, [Symbol.asyncDispose]: () => started.disposeAsync() };
}
