/** Simulated clusters that count how often each object is created and deleted. @module */
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { createKubeClient, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { job } from "../../../tests/support/release/hooks.ts";
import { appFiles, appName, NAMESPACE, OBJECTS } from "../rollout/apps.ts";

/** One application in this many has a PreApply hook. */
const HOOK_INTERVAL = 5;
const APPLICATION_KEY = new RegExp(`/(deployments|serviceaccounts|services|ingresses|jobs)/${NAMESPACE}/app-`);

export interface Fleet extends AsyncDisposable {
  kubeconfigs: [name: string, kubeconfig: string][];
  files: Record<string, string>;
  /** Compares what was written to the clusters with one complete installation. */
  audit(): { missing: number; deleted: number; repeatedHooks: number };
}

export async function startFleet(clusters: number, perCluster: number): Promise<Fleet> {
  const counts = { created: 0, deleted: 0, repeatedHooks: 0 };
  const createStorage = () => {
    const storage = new MemoryStorage({});
    const seen = new Set<string>();
    void storage.watch("/", 1, ({ type, key }) => {
      if (type === "UPDATE" || !APPLICATION_KEY.test(key)) return;
      if (type === "DELETE") counts.deleted++;
      else if (!seen.has(key)) counts.created++;
      else if (key.includes("/jobs/")) counts.repeatedHooks++;
      seen.add(key);
    });
    return storage;
  };
  const delays = { ready: 50, job: 50 };
  const sim = await startSimClusters({ count: clusters, children: false, delays, createStorage });
  const kubeconfigs = [...sim.clusters.values()].map((c): [string, string] => [c.name, c.kubeconfig()]);
  for (const [label, kubeconfig] of kubeconfigs) {
    const client = createKubeClient(kubeconfigTransport(kubeconfig, { label }));
    const body = { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } };
    await client.raw({ method: "POST", path: "/api/v1/namespaces", body }).finally(client.close);
  }
  const hooks = Array.from({ length: Math.ceil(perCluster / HOOK_INTERVAL) }, (_, i) => appName(i * HOOK_INTERVAL))
    .map((app) => [`${app}/hook.yaml`, job(app, { "convoy.kumodo.io/hook": "PreApply" }, { namespace: NAMESPACE })]);
  return {
    kubeconfigs,
    files: { ...appFiles(perCluster), ...Object.fromEntries(hooks) },
    audit: () => ({ ...counts, missing: clusters * (perCluster * OBJECTS + hooks.length) - counts.created }),
    [Symbol.asyncDispose]: () => sim.close(),
  };
}
