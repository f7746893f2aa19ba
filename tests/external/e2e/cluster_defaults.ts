/** Detects the add-ons that the chart's default values rely on. kind has them, and the local node does not. @module */
import type { PodCluster } from "../../support/node/pod_cluster.ts";

export async function hasDns(cluster: PodCluster): Promise<boolean> {
  return await cluster.kubectl("-n kube-system get services -l k8s-app=kube-dns -o name") !== "";
}

/** Whether a claim without a class should get a volume. A broken provisioner counts, so that the scenario fails. */
export async function hasDefaultStorage(cluster: Pick<PodCluster, "kubectl">): Promise<boolean> {
  const isDefault = String.raw`@.metadata.annotations.storageclass\.kubernetes\.io/is-default-class=="true"`;
  const provisioner = await cluster.kubectl(`get storageclasses -o jsonpath={.items[?(${isDefault})].provisioner}`);
  // kind creates a default class even if its node image has no provisioner.
  if (provisioner === "" || provisioner === "kubernetes.io/host-path") return false;
  if (provisioner !== "rancher.io/local-path") return true;
  return (await cluster.kubectl("get deployments -A -o name")).includes("local-path-provisioner");
}
