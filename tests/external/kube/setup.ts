/** The test runner's hooks for the kube suite. @module */
import { podClusterSkipReason } from "../../support/node/pod_cluster.ts";
import { installPrograms } from "../../support/programs/install.ts";
import { SUPPLIED_CLUSTER } from "./control_plane.ts";
import { IS_CLUSTER_SUPPLIED, provideCluster, WORKER_KUBECONFIG } from "./suite.ts";

export async function prepare(files: readonly string[]): Promise<void> {
  const problem = IS_CLUSTER_SUPPLIED && podClusterSkipReason();
  if (problem) throw new Error(`Cannot run real Pods: ${problem}. Unset CONVOY_REAL_PODS, or use test:kind`);
  await (IS_CLUSTER_SUPPLIED ? installPrograms("kube-supplied") : installPrograms("kube", files));
}

/** Provides the cluster that `realCluster()` returns in the worker's files. */
export async function startWorker(): Promise<{ env: Record<string, string> } & AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const env = { [WORKER_KUBECONFIG]: await provideCluster(stack), [SUPPLIED_CLUSTER]: IS_CLUSTER_SUPPLIED ? "1" : "" };
  return Object.assign(stack.move(), { env });
}
