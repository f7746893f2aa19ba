/** Gives the demo a drifted Release and a failing rollout to investigate. @module */
import { API_VERSION, type Release, RELEASES } from "../../shared/api/mod.ts";
import {
  collectionPath,
  createKubeClient,
  hasReason,
  type KubeClient,
  kubeconfigTransport,
} from "../../shared/kube/client/mod.ts";
import { FAILING_PATH } from "./objects.ts";
import { waitForRollout } from "../wait/rollout.ts";
import { systemClock } from "../../shared/base/runtime/mod.ts";

export const DRIFTED = "north-web";
export const FAILING = "west-search";

const NAMESPACE = "default";
const DEPLOYMENTS = { group: "apps", version: "v1", plural: "deployments", kind: "Deployment", namespaced: true };

export async function createProblems(client: KubeClient, kubeconfigs: ReadonlyMap<string, string>): Promise<void> {
  const release = {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: FAILING, namespace: NAMESPACE },
    // It has the highest cluster wave, so its failure blocks no other Release.
    spec: {
      cluster: { name: "west" },
      clusterWave: 3,
      source: { git: { repository: "apps", path: FAILING_PATH } },
      timeout: "10s",
    },
  };
  await client.apply(RELEASES, release, { fieldManager: "convoy-demo", force: true });
  const north = createKubeClient(kubeconfigTransport(kubeconfigs.get("north")!, { label: "the simulated cluster" }));
  const patch = { type: "merge" as const, body: { spec: { replicas: 7 } } };
  await north.patch(DEPLOYMENTS, { namespace: "shop", name: "web" }, patch, { fieldManager: "kubectl-edit" })
    // The user may have removed the Deployment from the repository.
    .catch((error) => hasReason(error, "NotFound") || Promise.reject(error))
    .finally(() => north.close());
}

/**
 * Undoes the drift of an earlier run, which would keep this one from becoming ready.
 * @returns a function that waits until the sync has ended, for at most the given time
 */
export async function revertDrift(client: KubeClient): Promise<(timeoutMs: number) => Promise<void>> {
  const { status } = await client.get<Release>(RELEASES, { namespace: NAMESPACE, name: DRIFTED });
  const path = `${collectionPath(RELEASES, NAMESPACE)}/${DRIFTED}/sync`;
  // The table of Releases reports any failure.
  const requested = status?.history?.some((row) => row.result === "Succeeded") &&
    await client.raw<Release>({ method: "POST", path, body: { fetch: false } }).catch(() => undefined);
  return async (timeoutMs) => {
    if (!requested) return;
    const options = { clock: systemClock, timeoutMs, timeoutMessage: "", skipsSettling: true };
    await waitForRollout(client, requested, options).catch(() => {});
  };
}
