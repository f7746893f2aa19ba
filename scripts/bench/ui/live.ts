/** Runs Convoy in its own process, with a Release of many Pods and one whose Pod writes a fast log. @module */
import { type SimClusters, startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { deployment, namespace } from "../../../tests/harness/manifests.ts";
import { System } from "../../../tests/harness/system.ts";
import { startConvoy } from "../convoy_process.ts";

export const LOG_LINES_PER_SECOND = 10_000;
export const GRAPH_OBJECTS = 2_000;
/** With its ReplicaSet and its Namespace, each Deployment makes 50 objects. */
const REPLICAS = 47;

export interface LiveSystem {
  system: System;
  /** The process of the API server and the inspect role. */
  pid: number;
  /** The number of objects in the tree of the Release `large`. */
  objects: number;
}

/**
 * Returns manifests for Namespaces named PREFIX-N, with one Deployment in each. Also returns how many live objects they
 * create, including ReplicaSets and Pods. That number is at least `objects`.
 */
export function buildTeams(prefix: string, objects: number): { manifests: string; objects: number } {
  const teams = Array.from({ length: Math.ceil(objects / (REPLICAS + 3)) }, (_, i) => `${prefix}-${i}`);
  const manifests = teams.flatMap((
    name,
  ) => [namespace(name), deployment("web", { namespace: name, replicas: REPLICAS })]);
  return { manifests: manifests.join("---\n"), objects: teams.length * (REPLICAS + 3) };
}

/**
 * Starts Convoy and a simulated cluster, and rolls out the Releases `large` and `noisy`. The test repository also gets
 * the folder `graph`, which `measureGraph` deploys later. The caller must dispose of the returned system.
 */
export async function startLiveSystem(dir: string, objects: number): Promise<LiveSystem> {
  const convoy = await startConvoy(dir);
  let sim: SimClusters | undefined;
  async function stop(): Promise<void> {
    await convoy.stop();
    await sim?.close();
  }
  try {
    sim = await startSimClusters({ names: ["c1"], delays: { ready: 0 }, logger: silentLogger });
    const system = new System(dir, convoy.client, convoy.ready, sim, await TestRepository.create(dir), stop);
    const large = buildTeams("team", objects);
    const rate = `annotations: {convoy.kumodo.io/simulated-log-rate: "${LOG_LINES_PER_SECOND}"}`;
    await system.repository.commit({
      "large/all.yaml": large.manifests,
      "graph/all.yaml": buildTeams("graph", GRAPH_OBJECTS).manifests,
      "noisy/api.yaml": deployment("api", { namespace: "default" }).replace(
        "metadata: {labels",
        `metadata: {${rate}, labels`,
      ),
    });
    await system.addCluster("c1", sim.cluster("c1").kubeconfig());
    await system.addRepository({ interval: "1h" });
    for (const name of ["large", "noisy"]) {
      await system.addRelease(name);
      await system.untilRolledOut(name, 600_000);
    }
    return { system, pid: convoy.pid, objects: large.objects };
  } catch (error) {
    await stop();
    throw error;
  }
}
