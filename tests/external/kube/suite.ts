/** Provides the Kubernetes cluster that a test of the kube suite runs against. @module */
import { createKubeClient, type KubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { startControlPlane } from "./control_plane.ts";

/** A connection to a Kubernetes cluster. Disposing it stops the control plane if the test started one. */
export interface RealCluster {
  kubeconfig: string;
  /** Text of the kubeconfig file. */
  kubeconfigText: string;
  client: KubeClient;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Connects to the cluster in `KUBECONFIG`, or starts a control plane if the variable is unset. */
export async function realCluster(): Promise<RealCluster> {
  const external = Deno.env.get("KUBECONFIG");
  const started = external ? undefined : await startControlPlane();
  const kubeconfig = external ?? started!.kubeconfig;
  const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
  return {
    kubeconfig,
    kubeconfigText: await Deno.readTextFile(kubeconfig),
    client,
    async [Symbol.asyncDispose]() {
      client.close();
      await started?.stop();
    },
  };
}
