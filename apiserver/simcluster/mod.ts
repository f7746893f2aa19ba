/**
 * Serves the Kubernetes API of up to hundreds of simulated target clusters from one process. Workloads become ready
 * after a delay, and faults can be injected.
 * @module
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import {
  type Clock,
  type Logger,
  parseListenAddress,
  silentLogger,
  systemClock,
} from "../../shared/base/runtime/mod.ts";
import { generateCertificates, loadCertificates, serveHttps, writeFileAtomic } from "../serving/mod.ts";
import type { Storage } from "../storage/mod.ts";
import { SimCluster } from "./cluster.ts";
import { ClusterRouter, deriveClusterToken, hostAuthenticator } from "./router.ts";
import { formatSimKubeconfig } from "./kubeconfig.ts";
import { DEFAULT_DELAYS, type Delays, type ImpersonationRule } from "./types.ts";
import { whenAborted } from "../../shared/kube/controller/mod.ts";
import type { ServerRole } from "../../shared/role/mod.ts";

/** Options of {@link startSimClusters}. Set either `names` or `count`. */
interface SimClustersOptions {
  names?: readonly string[];
  /** Number of clusters, named `sim-001`, `sim-002` and so on. @default 1 */
  count?: number;
  /** Listen address as `HOST:PORT`. Port 0 selects a free port. @default "127.0.0.1:0" */
  listen?: string;
  /** Directory for certificates, the admin token and one SQLite file per cluster. If unset, nothing is persisted. */
  dataDir?: string;
  /** Supplies the storage of each cluster, so that the caller can write to it directly. */
  createStorage?: () => Storage;
  clock?: Clock;
  logger?: Logger;
  delays?: Partial<Delays>;
  /** The version that the clusters report, such as `v1.38.0`. It does not change their APIs. */
  kubeVersion?: string | undefined;
  /** The admin token, which is valid for `/control` and all clusters. @default a random token, stored in `dataDir` */
  token?: string;
  /** Whether workloads get ReplicaSets, Pods and claims. @default true */
  children?: boolean;
  nodes?: number;
  /** Permissions of impersonated users. If unset, they may do everything. */
  impersonation?: ImpersonationRule[];
}

export interface SimClusters {
  /** Base URL of the server. Each cluster is served under `/clusters/NAME`. */
  url: string;
  /** The PEM CA certificate that signed the server's certificate. */
  caPem: string;
  /** The admin token, which is valid for `/control` and all clusters. */
  token: string;
  clusters: ReadonlyMap<string, SimCluster>;
  /** Returns the cluster with the given name. @throws Error if it does not exist */
  cluster(name: string): SimCluster;
  close(): Promise<void>;
}

export interface SimClusterRoleOptions {
  dataDir: string;
  simclusters: number;
}

/** Serves the clusters `sim-1` to `sim-N` and writes their kubeconfigs to the data directory. */
export const simClusterRole: ServerRole<SimClusterRoleOptions> = {
  name: "simcluster",
  optIn: true,
  async run({ options, clock, logger, signal, ready }) {
    const names = Array.from({ length: options.simclusters }, (_, i) => `sim-${i + 1}`);
    const server = await startSimClusters({ names, clock, logger, dataDir: join(options.dataDir, "clusters") });
    try {
      const simclusters: Record<string, string> = {};
      for (const [name, cluster] of server.clusters) {
        simclusters[name] = join(options.dataDir, `${name}.kubeconfig`);
        await Deno.writeTextFile(simclusters[name], cluster.kubeconfig(), { mode: 0o600 });
      }
      ready({ readyFields: { simclusters } });
      await whenAborted(signal);
    } finally {
      await server.close();
    }
  },
};

/** Starts simulated clusters behind one TLS server. @throws Error if the address or data directory cannot be used */
export async function startSimClusters(options: SimClustersOptions): Promise<SimClusters> {
  const clock = options.clock ?? systemClock;
  const logger = options.logger ?? silentLogger;
  const { host: hostname, port } = parseListenAddress(options.listen ?? "127.0.0.1:0");
  const hosts = [...new Set([hostname, "127.0.0.1", "localhost"])];
  const { dataDir } = options;
  if (dataDir) await mkdir(dataDir, { recursive: true, mode: 0o700 });
  // TLS validates certificates against real time, even when the clusters use a fake clock.
  const certificates = dataDir
    ? await loadCertificates(join(dataDir, "tls"), hosts, systemClock)
    : await generateCertificates(hosts, systemClock);
  const token = options.token ?? (dataDir ? await loadOrCreateToken(join(dataDir, "admin.token")) : randomToken());
  let url = "";
  const clusters = new Map<string, SimCluster>();
  for (const name of resolveNames(options)) {
    const clusterToken = deriveClusterToken(token, name);
    clusters.set(
      name,
      new SimCluster({
        name,
        ...(dataDir ? { file: join(dataDir, `${name}.sqlite`) } : {}),
        ...(options.createStorage ? { storage: options.createStorage() } : {}),
        clock,
        logger: logger.with({ cluster: name }),
        delays: { ...DEFAULT_DELAYS, ...options.delays },
        kubeVersion: options.kubeVersion,
        children: options.children ?? true,
        nodes: options.nodes ?? 2,
        token: clusterToken,
        ...(options.impersonation ? { impersonation: options.impersonation } : {}),
        kubeconfig: () =>
          formatSimKubeconfig({
            name,
            server: `${url}/clusters/${name}`,
            caPem: certificates.caPem,
            token: clusterToken,
          }),
      }),
    );
  }
  const host = new ClusterRouter(clusters);
  const server = await serveHttps({
    handler: host,
    authenticator: hostAuthenticator(token, clusters),
    // An administrator may impersonate any user. The impersonation rules then limit that user's permissions.
    authorizer: { authorize: (user) => Promise.resolve({ allowed: user.groups.includes("system:masters") }) },
    server: certificates.server,
    clientCaPem: certificates.caPem,
    hostname,
    port,
    allowsAnonymous: (path) => /^\/(healthz|livez|readyz)$/.test(path) || isPublicClusterPath(path),
    logger,
  });
  url = server.url;
  return {
    url,
    caPem: certificates.caPem,
    token,
    clusters,
    cluster(name) {
      const found = clusters.get(name);
      if (!found) {
        throw new Error(
          `Cannot find the simulated cluster "${name}": the clusters are ${[...clusters.keys()].join(", ")}`,
        );
      }
      return found;
    },
    async close() {
      // Closing the clusters first ends their watches, so the server has no open requests to wait for.
      await host.close();
      await server.close(500);
    },
  };
}

/** Reports whether the path is a cluster's health or version endpoint, which needs no credentials. */
function isPublicClusterPath(path: string): boolean {
  return /^\/clusters\/[^/]+\/(version|healthz|livez|readyz)$/.test(path);
}

function resolveNames(options: SimClustersOptions): string[] {
  const names = options.names
    ? [...options.names]
    : Array.from({ length: options.count ?? 1 }, (_, i) => `sim-${String(i + 1).padStart(3, "0")}`);
  for (const name of names) {
    if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name)) {
      throw new Error(
        `Cannot start the simulated cluster "${name}": the name must be a DNS label (up to 63 of a-z, 0-9 and -)`,
      );
    }
  }
  if (new Set(names).size !== names.length) {
    throw new Error("Cannot start simulated clusters: a cluster name is listed twice");
  }
  return names;
}

function randomToken(): string {
  return crypto.getRandomValues(new Uint8Array(24)).toBase64({ alphabet: "base64url" });
}

async function loadOrCreateToken(file: string): Promise<string> {
  try {
    const stored = (await Deno.readTextFile(file)).trim();
    if (stored) return stored;
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) {
      throw new Error(`Cannot read the token file ${file}: ${(error as Error).message}`, { cause: error });
    }
  }
  const token = randomToken();
  await writeFileAtomic(file, `${token}\n`);
  return token;
}
