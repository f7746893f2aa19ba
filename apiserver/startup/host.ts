/** Connects to the host cluster, which is the Kubernetes cluster that Convoy is installed in. @module */
import { inClusterTransport, kubeconfigFileTransport, type Transport } from "../../shared/kube/client/mod.ts";

/** Uses the kubeconfig file, or else the pod's ServiceAccount. The caller closes the transport. @throws KubeconfigError */
export async function connectToHost(kubeconfig: string | undefined): Promise<Transport> {
  return kubeconfig === undefined ? inClusterTransport() : await kubeconfigFileTransport(kubeconfig);
}
