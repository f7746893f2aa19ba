/** Runs several API server processes, each with its own data directory, against one etcd. @module */
import { join } from "node:path";
import { formatKubeconfig } from "../../../apiserver/startup/kubeconfig.ts";
import { createKubeClient, type KubeClient, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { ServerProcess } from "../../random/faults/server_process.ts";
import { type Etcd, type EtcdVersion, startEtcd } from "./etcd.ts";
import { freePort } from "../base/ports.ts";

/** An API server process and its clients. */
export interface ApiServerReplica {
  process: ServerProcess;
  /** An administrator client that connects only to this server. */
  admin: KubeClient;
  /** Creates a client that authenticates to this server with a bearer token. */
  withToken(token: string): KubeClient;
}

/**
 * Calls `run` with `count` servers. The first one generates the certificates and keys, which are copied to the others.
 */
export async function withServers(
  count: number,
  version: EtcdVersion,
  run: (servers: ApiServerReplica[], etcd: Etcd) => Promise<void>,
): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "convoy-servers-" });
  const etcd = await startEtcd({ version });
  const processes: ServerProcess[] = [];
  const clients: KubeClient[] = [];
  const createClient = (text: string) => {
    const client = createKubeClient(kubeconfigTransport(text, { label: "test" }));
    clients.push(client);
    return client;
  };
  const start = async (n: number): Promise<ApiServerReplica> => {
    const dataDir = join(folder, String(n));
    const port = await freePort();
    const process = new ServerProcess({ dataDir, port, storage: `etcd:${etcd.url}`, history: 20_000 });
    processes.push(process);
    if (!await process.start()) throw new Error(`Server ${n} failed to start: ${process.errors}`);
    const { ca } = await process.credentials();
    const server = `https://127.0.0.1:${port}`;
    return {
      process,
      admin: createClient(await Deno.readTextFile(join(dataDir, "kubeconfig"))),
      withToken: (token) => createClient(formatKubeconfig({ server, caPem: ca, user: "robot", credential: { token } })),
    };
  };
  try {
    const first = await start(0);
    for (let n = 1; n < count; n++) await copy(join(folder, "0", "pki"), join(folder, String(n), "pki"));
    await run([first, ...await Promise.all(Array.from({ length: count - 1 }, (_, n) => start(n + 1)))], etcd);
  } finally {
    for (const client of clients) client.close();
    await Promise.all(processes.map((p) => p.kill()));
    await etcd.stop();
    await Deno.remove(folder, { recursive: true });
  }
}

async function copy(from: string, to: string): Promise<void> {
  await Deno.mkdir(to, { recursive: true, mode: 0o700 });
  for await (const { name } of Deno.readDir(from)) await Deno.copyFile(join(from, name), join(to, name));
}
