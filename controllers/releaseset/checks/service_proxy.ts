/** Calls Prometheus through the service proxy of a target cluster. @module */
import { readServiceHeaders } from "../../common/mod.ts";
import {
  checkGrantedNamespace,
  type Cluster,
  getClusterAccess,
  getServiceAccount,
  type GrantLister,
  type Release,
  type StepCheck,
} from "../../../shared/api/mod.ts";
import { impersonation } from "../../../shared/cluster/apply/mod.ts";
import { asServiceAccount, connectToCluster, TargetError } from "../../../shared/cluster/target/mod.ts";
import {
  keyOf,
  type KubeClient,
  ResponseLimitError,
  StatusError,
  TARGET_LIMITS,
  TransportError,
  UnexpectedResponseError,
} from "../../../shared/kube/client/mod.ts";
import { CheckError, REQUEST_TIMEOUT_MS } from "./probe.ts";
import { describeQueryError, MAX_RESPONSE_BYTES, MAX_RESPONSE_VALUES, type PrometheusGet } from "./prometheus_api.ts";

/** The maximum age of the credentials of a connection. */
const RELOAD_MS = 30_000;
const IDLE_MS = 120_000;

export type ServiceProxyDeps = Parameters<typeof connectToCluster>[2] & { listGrants: GrantLister };
type Service = NonNullable<NonNullable<StepCheck["prometheus"]>["service"]>;
type Connection = Awaited<ReturnType<typeof connectToCluster>>;

/** A cluster of a step, with the Release whose identity its queries use. */
export interface CheckTarget {
  cluster: Cluster;
  release: Release | undefined;
}

interface PoolEntry {
  connection: Promise<Connection>;
  generation: number | undefined;
  loadedAt: number;
  cancelIdle(): void;
}

/**
 * Has connections of its own. The shared ones cover only this process's shard, and they would take a 401 or an error
 * page from the Service for a failure of the cluster, which would stop its Releases.
 */
export class ServiceProxy {
  readonly #pool = new Map<string, PoolEntry>();

  constructor(private readonly deps: ServiceProxyDeps) {}

  connectPrometheus(service: Service, getTarget: () => CheckTarget): PrometheusGet {
    const { namespace, name, port, path: prefix = "" } = service;
    return async (path, parameters, signal) => {
      const target = getTarget();
      const identity = this.#authorize(target, namespace);
      const headers = readServiceHeaders(service.headers ?? {}, (text) => new CheckError(text));
      try {
        const client = await this.#connect(target.cluster, signal);
        const proxy = `/api/v1/namespaces/${namespace}/services/${name}:${port}/proxy`;
        return await client.raw({
          method: "GET",
          path: `${proxy}${prefix}${path}?${parameters}`,
          headers,
          signal,
          ...identity,
        });
      } catch (error) {
        const cause = describeError(error);
        throw cause ? new CheckError(`Cannot query Service ${namespace}/${name}:${port}: ${cause}`) : error;
      }
    };
  }

  close(): void {
    for (const key of this.#pool.keys()) this.#disconnect(key);
  }

  /** Returns the Release's identity. Grants are read for each request, so that a revocation takes effect. */
  #authorize({ cluster, release }: CheckTarget, namespace: string): ReturnType<typeof impersonation> {
    if (!release) {
      throw new CheckError("Cannot run the query: the cluster has no valid Release whose identity the check could use");
    }
    const { grant, denied } = getClusterAccess(this.deps.listGrants, release, cluster);
    const problem = denied ?? (grant && checkGrantedNamespace(grant, namespace));
    if (problem) throw new CheckError(`Cannot use prometheus.service: ${problem}`);
    if (cluster.spec.suspend) throw new CheckError("The Cluster is suspended: unset its spec.suspend");
    if (!grant) return impersonation(release);
    const account = getServiceAccount(grant, release);
    return account ? { impersonate: asServiceAccount(account) } : {};
  }

  async #connect(cluster: Cluster, signal: AbortSignal): Promise<KubeClient> {
    signal.throwIfAborted();
    const { clock } = this.deps;
    const { generation } = cluster.metadata;
    const key = `${keyOf(cluster)}/${cluster.metadata.uid}`;
    let entry = this.#pool.get(key);
    if (!entry || entry.generation !== generation || clock.monotonic() - entry.loadedAt >= RELOAD_MS) {
      entry?.cancelIdle();
      const connection = this.#reload(cluster, entry?.connection);
      const cancelIdle = clock.after(IDLE_MS, () => this.#disconnect(key));
      this.#pool.set(key, entry = { connection, generation, loadedAt: clock.monotonic(), cancelIdle });
    }
    return (await entry.connection).client;
  }

  async #reload(cluster: Cluster, previous: Promise<Connection> | undefined): Promise<Connection> {
    const old = await previous?.catch(() => undefined);
    let connection: Connection | undefined;
    try {
      return connection = await connectToCluster(cluster, old, { ...this.deps, requestTimeoutMs: REQUEST_TIMEOUT_MS }, {
        maxRetries: 0,
        responseLimits: { ...TARGET_LIMITS, objectBytes: MAX_RESPONSE_BYTES, values: MAX_RESPONSE_VALUES },
      });
    } finally {
      if (connection !== old) old?.client.close();
    }
  }

  #disconnect(key: string): void {
    const entry = this.#pool.get(key);
    this.#pool.delete(key);
    entry?.cancelIdle();
    entry?.connection.then(({ client }) => client.close(), () => {});
  }
}

/** The Cluster's own errors can contain its address, which a Grant does not reveal. */
function describeError(error: unknown): string | undefined {
  if (error instanceof TargetError) return "the Cluster cannot be used; see its condition Reachable";
  if (!(error instanceof StatusError || error instanceof UnexpectedResponseError)) {
    if (!(error instanceof TransportError)) return undefined;
    return error instanceof ResponseLimitError
      ? "the response is too large; aggregate the series"
      : "the cluster is unreachable, or the request timed out";
  }
  const { code } = error;
  if (code === 401) {
    return "status 401; check the Cluster's credentials, or, for a multi-tenant Prometheus, set the tenant header in service.headers";
  }
  if (code === 403) return `status ${code}; the Release's identity needs get on services/proxy`;
  if (code === 404 || code < 400) return `status ${code} without a result; check the name, port and path`;
  return describeQueryError(code) ?? `status ${code}; check that the Service has this port and a ready Pod`;
}
