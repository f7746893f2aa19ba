/**
 * Measures the memory, storage writes and target requests of an idle Convoy with 200 Releases on 20 clusters. Convoy
 * runs in a child process. The simulated clusters run in this process, which counts their requests.
 * @module
 */
import { API_VERSION, CLUSTERS, GIT_REPOSITORIES, type Release, RELEASES, SECRETS } from "../../shared/api/mod.ts";
import { allConditionsTrue } from "../../cli/demo/live_table.ts";
import type { KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { systemClock } from "../../shared/base/runtime/mod.ts";
import { startSimClusters } from "../../apiserver/simcluster/mod.ts";
import { configMap, deployment, namespace } from "../../tests/harness/manifests.ts";
import { TestRepository } from "../../tests/support/sources/repository.ts";
import { type ConvoyProcess, readRss, startConvoy, wait, waitUntilStable } from "./convoy_process.ts";

const CLUSTER_COUNT = 20;
const PER_CLUSTER = 10;
const WINDOW_MS = 60_000;

/** Rolls out the Releases, observes the steady state for `windowMs`, and prints the results. */
export async function benchSteadyState(print: (line: string) => void, windowMs = WINDOW_MS): Promise<void> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-bench-" });
  const sim = await startSimClusters({
    names: Array.from({ length: CLUSTER_COUNT }, (_, i) => `c${i}`),
    clock: systemClock,
    children: false,
    delays: { ready: 50 },
  });
  const requests = { watch: 0, other: 0 };
  for (const cluster of sim.clusters.values()) {
    const handle = cluster.handle.bind(cluster);
    cluster.handle = (request) => {
      requests[/[?&]watch=(1|true)/.test(request.path) ? "watch" : "other"]++;
      return handle(request);
    };
  }
  const repository = await TestRepository.create(dir);
  await repository.commit(Object.fromEntries(
    Array.from({ length: PER_CLUSTER }, (_, i) => [
      [`app${i}/ns.yaml`, i === 0 ? namespace("apps") : ""],
      [`app${i}/deployment.yaml`, deployment(`app${i}`)],
      [`app${i}/config.yaml`, configMap(`app${i}`, { n: String(i) })],
    ]).flat().filter(([, text]) => text !== "") as [string, string][],
  ));
  let convoy: ConvoyProcess | undefined;
  try {
    convoy = await startConvoy(dir, undefined, {});
    const { client, metrics, ready } = convoy;
    const countWrites = async () => {
      const samples = await metrics();
      return samples.sum("convoy_storage_writes_total") - samples.sum("convoy_observer_heartbeats_total");
    };
    const apply = (r: Resource, object: unknown) =>
      client.apply<KubeObject>(r, object as KubeObject, { fieldManager: "bench", force: true });
    const object = (kind: string, name: string, spec: unknown) => ({
      apiVersion: API_VERSION,
      kind,
      metadata: { name, namespace: "default" },
      spec,
    });
    await apply(GIT_REPOSITORIES, object("GitRepository", "apps", { url: repository.url, interval: "10s" }));
    for (const cluster of sim.clusters.values()) {
      await apply(SECRETS, {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: cluster.name, namespace: "default" },
        stringData: { kubeconfig: cluster.kubeconfig() },
      });
      await apply(CLUSTERS, object("Cluster", cluster.name, { kubeconfigSecretRef: { name: cluster.name } }));
    }
    const started = performance.now();
    for (const cluster of sim.clusters.keys()) {
      for (let i = 0; i < PER_CLUSTER; i++) {
        await apply(
          RELEASES,
          object("Release", `app${i}-${cluster}`, {
            cluster: { name: cluster },
            clusterWave: i === 0 ? 0 : 1,
            source: { git: { repository: "apps", path: `app${i}` } },
          }),
        );
      }
    }
    const total = CLUSTER_COUNT * PER_CLUSTER;
    await poll(
      async () => {
        const { items } = await client.list<Release>(RELEASES, { namespace: "default" });
        return items.filter(allConditionsTrue).length === total;
      },
      300_000,
      `${total} Releases to become ready`,
    );
    print(
      `${total} Releases on ${CLUSTER_COUNT} clusters ready after ${
        ((performance.now() - started) / 1000).toFixed(1)
      } s`,
    );
    // The steady state starts after the rollout's last health updates and events.
    await waitUntilStable(countWrites, 15_000);
    const before = { writes: await countWrites(), ...requests };
    await wait(windowMs);
    const after = { writes: await countWrites(), ...requests };
    print(
      `steady state, ${windowMs / 1000} s: ${after.writes - before.writes} writes to the store, ` +
        `${after.other - before.other} requests to targets other than watches, ${
          after.watch - before.watch
        } watches opened`,
    );
    print(`memory of --role=all: ${(await readRss(ready.pid as number)).toFixed(0)} MiB resident (goal: under 250 MB)`);
  } finally {
    await convoy?.stop();
    await sim.close();
    await Deno.remove(dir, { recursive: true });
  }
}

async function poll(ready: () => Promise<boolean>, ms: number, description: string): Promise<void> {
  for (const end = performance.now() + ms; performance.now() < end; await wait(250)) if (await ready()) return;
  throw new Error(`Timed out after ${ms / 1000}s waiting for ${description}`);
}
