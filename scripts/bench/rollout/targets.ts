/** Starts the benchmark's target clusters in separate processes, so their CPU time is measured separately. @module */
import { join } from "node:path";
import {
  createKubeClient,
  httpTransport,
  type KubeClient,
  kubeconfigFileTransport,
} from "../../../shared/kube/client/mod.ts";
import {
  type ControlPlane,
  type ControlPlaneOptions,
  readState,
  startControlPlane,
} from "../../../tests/external/kube/control_plane.ts";
import { readUsage, startMeasured } from "../convoy_process.ts";
import { NAMESPACE } from "./apps.ts";

export interface BenchTargets {
  /** Kubeconfigs by cluster name. */
  kubeconfigs: Map<string, string>;
  /** Returns an administrator's client for a cluster. The caller closes it. */
  connect(name: string): Promise<KubeClient>;
  /** Returns the CPU time that the clusters' processes have used, in seconds. */
  cpu(): Promise<number>;
  /** Makes clusters unreachable. Half of them reject connections, and the others never respond. */
  kill(names: readonly string[]): Promise<void>;
  stop(): Promise<void>;
}

export interface RealTargets extends BenchTargets {
  /** Returns the size of the largest etcd database. */
  etcdMiB(): Promise<number>;
}

export function realTarget(): Promise<BenchTargets> {
  return realTargets(["real"]);
}

/** Starts one control plane for each name. */
export async function realTargets(names: readonly string[], options?: ControlPlaneOptions): Promise<RealTargets> {
  await using cleanup = new AsyncDisposableStack();
  const planes = new Map<string, ControlPlane>();
  const kubeconfigs = new Map<string, string>();
  const pids: number[] = [];
  const connect = async (name: string): Promise<KubeClient> =>
    createKubeClient(await kubeconfigFileTransport(planes.get(name)!.kubeconfig));
  for (const name of names) {
    const plane = cleanup.adopt(await startControlPlane(options), (started) => started.stop());
    planes.set(name, plane);
    kubeconfigs.set(name, await Deno.readTextFile(plane.kubeconfig));
    pids.push(...(await readState(plane.dir))!.programs.map(({ pid }) => pid));
    const client = await connect(name);
    await createNamespace(client).finally(() => client.close());
  }
  const owned = cleanup.move();
  return {
    kubeconfigs,
    connect,
    cpu: async () => (await Promise.all(pids.map(readUsage))).reduce((sum, usage) => sum + usage.cpu, 0),
    async etcdMiB() {
      const files = await Promise.all(
        planes.values().map(({ dir }) => Deno.stat(join(dir, "etcd-data/member/snap/db"))),
      );
      return Math.max(...files.map(({ size }) => size)) / 2 ** 20;
    },
    kill: () => Promise.reject(new Error("Only simulated clusters can be made unreachable")),
    stop: () => owned.disposeAsync(),
  };
}

/** Starts simulated clusters in a child process. */
export async function simulatedTargets(count: number): Promise<BenchTargets> {
  const script = join(import.meta.dirname!, "sim_process.ts");
  const child = await startMeasured([Deno.execPath(), "run", "-A", "--quiet", script, String(count)]);
  const { url, caPem, token, kubeconfigs } = child.ready as {
    url: string;
    caPem: string;
    token: string;
    kubeconfigs: Record<string, string>;
  };
  const createClient = (path: string) =>
    createKubeClient(httpTransport({
      server: url + path,
      tls: { ca: caPem },
      credentials: { get: () => Promise.resolve({ authorization: `Bearer ${token}` }), invalidate: () => false },
    }));
  const control = createClient("");
  try {
    for (const name of Object.keys(kubeconfigs)) {
      const client = createClient(`/clusters/${name}`);
      await createNamespace(client);
      client.close();
    }
  } catch (error) {
    await child.stop();
    throw error;
  }
  return {
    kubeconfigs: new Map(Object.entries(kubeconfigs)),
    connect: async (name) => createClient(`/clusters/${name}`),
    cpu: async () => (await readUsage(child.pid)).cpu,
    async kill(names) {
      for (const [i, cluster] of names.entries()) {
        const faults = i % 2 ? { slow: 3_600_000 } : { down: true };
        await control.raw({ method: "POST", path: "/control/faults", body: { cluster, faults } });
      }
    },
    async stop() {
      control.close();
      await child.stop();
    },
  };
}

async function createNamespace(client: KubeClient): Promise<void> {
  const body = { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } };
  await client.raw({ method: "POST", path: "/api/v1/namespaces", body });
}
