import { type Cluster, getRateLimit } from "../../api/mod.ts";
import {
  apiVersionOf,
  createRestMapper,
  isAuthenticationError,
  type KubeClient,
  type Resource,
  type RestMapper,
  StatusError,
  TransportError,
  type Unstructured,
} from "../../kube/client/mod.ts";
import { TransientError } from "../../kube/controller/mod.ts";
import { type Logger, rfc3339, Semaphore } from "../../base/runtime/mod.ts";
import { AdaptiveLimit, INITIAL_LIMIT } from "./adaptive_limit.ts";
import { CircuitBreaker } from "./breaker.ts";
import { type Connection, type ConnectionOptions, connectToCluster, formatClusterName } from "./connection.ts";
import {
  type GroupKind,
  type ProbeResult,
  type Target,
  TargetError,
  type TargetExpiry,
  type TargetWatchHandler,
  type WatchScope,
} from "./contract.ts";
import type { ManagedFieldsPool } from "./managed_fields_pool.ts";
import { classifyError, credentialsError, guardedClient, unreachableError } from "./guarded_client.ts";
import { ClusterIdentity, type Replacement } from "./identity.ts";
import type { SecretWatch } from "./secret_watch.ts";
import { ServerClock } from "./server_clock.ts";
import { SharedWatch } from "./shared_watch.ts";
import { retryThrottled } from "./throttling.ts";

export interface TargetOptions extends ConnectionOptions {
  logger: Logger;
  /** Returns the current Cluster object, or undefined if it was deleted. */
  cluster: () => Cluster | undefined;
  secrets: SecretWatch;
  managedFields: ManagedFieldsPool;
  /** The maximum number of concurrent requests, excluding watches. @default depends on the cluster */
  maxInFlight?: number;
  /** The time that a watch stays open after its last handler is removed. @default 300_000 */
  idleMs?: number;
  /** Watch handlers are not notified of a disconnect that is shorter than this. @default 5_000 */
  lostGraceMs?: number;
  onReachable: (reachable: boolean) => void;
  /** Called when the server begins or ceases to reject the credentials. */
  onAuthenticationChange: () => void;
  /** Called with the limit on concurrent requests, initially and when it changes. */
  onLimit: (limit: number) => void;
  /** Called when the cluster was replaced or restored from a backup. */
  onReplaced: (replacement: Replacement) => void;
}

/** The maximum age of cached credentials while the Secret watch is unavailable. */
const RECHECK_MS = 30_000;
/** The time that a replaced connection has to finish its in-flight requests. */
const DRAIN_MS = 30_000;
/** Delays the report of rejected or accepted credentials, which triggers requests that could change it again. */
const AUTHENTICATION_DELAY_MS = 2_000;
/** A server with API Priority and Fairness sets this header. It then protects its other clients from Convoy. */
const FAIRNESS_HEADER = "x-kubernetes-pf-flowschema-uid";
/** Bounds on concurrent requests. Without fairness, all clients share 200 concurrent writes by default. */
const MAX_IN_FLIGHT = { fair: 128, unfair: 32 };

/** A target cluster. The instance remains valid when its underlying connection is replaced. */
export class ClusterTarget implements Target {
  readonly key: string;
  readonly client: KubeClient;
  readonly #options: TargetOptions;
  readonly #breaker: CircuitBreaker;
  readonly #mapper: RestMapper;
  readonly #identity: ClusterIdentity;
  readonly #serverClock: ServerClock;
  readonly #watches = new Map<string, { watch: SharedWatch; cancelIdle: () => void }>();
  /** Limits concurrent polls, so that many polled objects cannot fill the request queue ahead of applies. */
  readonly #polls = new Semaphore(2);
  readonly #draining = new Set<() => void>();
  #connection: Connection | undefined;
  #problem: TargetError | undefined;
  /** The Cluster generation and Secret version that produced the current connection or configuration error. */
  #loadedFrom: { generation: number | undefined; secretVersion: string | undefined; at: number } | undefined;
  #refreshing: Promise<KubeClient> | undefined;
  #hasFairness = false;
  #closed = false;
  #isRejected = false;
  #cancelAuthenticationReport: (() => void) | undefined;

  constructor(key: string, options: TargetOptions) {
    this.key = key;
    this.#options = options;
    this.#serverClock = new ServerClock(options.clock);
    this.#breaker = new CircuitBreaker({
      clock: options.clock,
      probe: () => this.#ping(),
      onChange: (closed) => {
        if (!closed) limit.rejectWaiting(unreachableError(this.name, this.#breaker.lastError));
        options.onReachable(closed);
      },
    });
    const limit = new AdaptiveLimit({
      clock: options.clock,
      max: () => options.maxInFlight ?? this.#getMaxInFlight(),
      onChange: (limit) => this.#closed || options.onLimit(limit),
    });
    options.onLimit(INITIAL_LIMIT);
    this.client = guardedClient({
      name: this.name,
      breaker: this.#breaker,
      limit,
      clock: options.clock,
      current: () => this.current(),
      reloadCredentials: (client) => this.#reloadCredentials(client),
      describeCredentials: () => this.#describeCredentials(),
      onAuthentication: (isRejected) => this.#recordAuthentication(isRejected),
      onDiscoveryChanged: () => this.#mapper.invalidate(),
    });
    this.#mapper = createRestMapper(this.client, { clock: options.clock });
    this.#identity = new ClusterIdentity(this.client, (replacement) => {
      // Open watches hold the state of the previous cluster, so disconnect to restart them.
      this.disconnect();
      this.#mapper.invalidate();
      options.onReplaced(replacement);
    });
  }

  serverTime(): number | undefined {
    return this.#serverClock.now();
  }

  get name(): string {
    return formatClusterName(this.key);
  }
  /** False while the circuit breaker is open or the Cluster is misconfigured. */
  get reachable(): boolean {
    return !this.#breaker.open && this.#problem === undefined;
  }
  /** Whether the server rejected the credentials of the last request. */
  get isRejected(): boolean {
    return this.#isRejected;
  }
  get ignoreRules(): Target["ignoreRules"] {
    return this.#options.cluster()?.spec.drift?.ignore;
  }
  get epoch(): number {
    return this.#identity.epoch;
  }
  get expiry(): TargetExpiry | undefined {
    return this.#connection?.expiry;
  }
  usesSecret(secretKey: string): boolean {
    const cluster = this.#options.cluster();
    const name = cluster?.spec.kubeconfigSecretRef?.name;
    return name !== undefined && secretKey === `${cluster!.metadata.namespace}/${name}`;
  }

  async identify(): Promise<string | undefined> {
    await this.#identity.check();
    return this.#identity.id;
  }
  resourceFor(groupKind: GroupKind): Promise<Resource | undefined> {
    return this.#mapper.resourceFor(groupKind);
  }
  async capabilities(): Promise<{ kubeVersion: string; apiVersions: string[] }> {
    const [version, apiVersions] = await Promise.all([
      this.client.raw<{ gitVersion: string }>({ method: "GET", path: "/version" }),
      this.#mapper.apiVersions(),
    ]);
    return { kubeVersion: version.gitVersion, apiVersions };
  }
  confirmDiscovery(group?: string): Promise<void> {
    return this.#mapper.confirm(group);
  }
  invalidateDiscovery(): void {
    this.#mapper.invalidate();
  }

  watch(resource: Resource, handler: TargetWatchHandler, scope: WatchScope = {}): () => void {
    const id = watchId(resource, scope);
    let entry = this.#watches.get(id);
    if (!entry) {
      const { clock, logger, lostGraceMs = 5_000 } = this.#options;
      const watch = new SharedWatch({
        client: this.client,
        resource,
        scope,
        polls: this.#polls,
        breaker: this.#breaker,
        clock,
        logger,
        name: this.name,
        lostGraceMs,
        identity: this.#identity,
        managedFields: this.#options.managedFields,
      });
      this.#watches.set(id, entry = { watch, cancelIdle: () => {} });
    }
    entry.cancelIdle();
    const { watch } = entry;
    const remove = watch.add(handler);
    let removed = false;
    return () => {
      if (removed) return;
      removed = true;
      remove();
      const current = this.#watches.get(id);
      if (current?.watch !== watch || watch.handlers > 0) return;
      // An idle watch costs nothing, but polling sends requests.
      const idleMs = scope.name ? 0 : this.#options.idleMs ?? 300_000;
      current.cancelIdle = this.#options.clock.after(idleMs, () => {
        this.#watches.delete(id);
        watch.stop();
      });
    };
  }

  cached(resource: Resource, key: string, scope: WatchScope = {}): Unstructured | undefined {
    const entry = this.#watches.get(watchId(resource, scope));
    if (!entry) throw new TargetError("ClusterUnreachable", `${this.name}: ${resource.plural} are not watched`);
    return entry.watch.get(key);
  }

  /** Returns the client, reconnecting first if the Cluster or its Secret changed. @throws TargetError */
  current(): Promise<KubeClient> {
    const cluster = this.#options.cluster();
    if (!cluster || this.#closed) {
      return Promise.reject(new TargetError("ClusterNotFound", `${this.name} does not exist`));
    }
    if (cluster.spec.suspend) {
      return Promise.reject(new TargetError("Suspended", `${this.name} is suspended; unset spec.suspend to use it`));
    }
    if (this.#isFresh(cluster)) {
      return this.#problem ? Promise.reject(this.#problem) : Promise.resolve(this.#connection!.client);
    }
    return this.refresh(cluster);
  }

  #getMaxInFlight(): number {
    // Requests wait for a fixed rate limit inside their slots, so more slots would only lengthen that wait.
    const qps = getRateLimit(this.#options.cluster()?.spec)?.qps ?? Infinity;
    return Math.min(MAX_IN_FLIGHT[this.#hasFairness ? "fair" : "unfair"], Math.max(INITIAL_LIMIT, qps / 5));
  }

  async #reloadCredentials(rejected: KubeClient): Promise<KubeClient | undefined> {
    this.#loadedFrom = undefined;
    const client = await this.current();
    return client === rejected ? undefined : client;
  }

  #recordAuthentication(isRejected: boolean): void {
    if (isRejected === this.#isRejected || this.#closed) return;
    this.#isRejected = isRejected;
    this.#cancelAuthenticationReport ??= this.#options.clock.after(AUTHENTICATION_DELAY_MS, () => {
      this.#cancelAuthenticationReport = undefined;
      this.#options.onAuthenticationChange();
    });
  }

  #describeCredentials(): string {
    const { label = "", expiry } = this.#connection ?? {};
    const expired = expiry && expiry.notAfter <= this.#options.clock.now()
      ? `, whose ${expiry.type} expired at ${rfc3339(expiry.notAfter)}`
      : "";
    return `${label.startsWith("Secret") ? "the kubeconfig in " : ""}${label}${expired}`;
  }

  #isFresh(cluster: Cluster): boolean {
    if (!this.#loadedFrom || this.#loadedFrom.generation !== cluster.metadata.generation) return false;
    const version = this.#secretVersion(cluster);
    if (version !== undefined) return version === this.#loadedFrom.secretVersion;
    return this.#options.clock.monotonic() - this.#loadedFrom.at < RECHECK_MS;
  }

  #secretVersion(cluster: Cluster): string | undefined {
    const name = cluster.spec.kubeconfigSecretRef?.name;
    return name ? this.#options.secrets.getVersion(cluster.metadata.namespace ?? "", name) : "";
  }

  /** Reads the Secret, and replaces the connection if the settings or credentials changed. @throws TargetError */
  refresh(cluster: Cluster): Promise<KubeClient> {
    this.#refreshing ??= this.#refresh(cluster).finally(() => this.#refreshing = undefined);
    return this.#refreshing;
  }

  async #refresh(cluster: Cluster): Promise<KubeClient> {
    // Record the version before reading the Secret, so that a concurrent change triggers another read.
    const secretVersion = this.#secretVersion(cluster);
    const loadedFrom = { generation: cluster.metadata.generation, secretVersion, at: this.#options.clock.monotonic() };
    let connection: Connection;
    try {
      connection = await connectToCluster(cluster, this.#connection, this.#options, {
        callerRetriesThrottled: true,
        onResponse: (headers) => {
          this.#hasFairness ||= FAIRNESS_HEADER in headers;
          this.#serverClock.observe(headers.date);
        },
      });
    } catch (error) {
      if (error instanceof TargetError) {
        this.#loadedFrom = loadedFrom;
        // Deleting a namespace can remove the Secret first. Keep the connection so that Releases can still clean up.
        if (error.problem === "SecretNotFound" && cluster.metadata.deletionTimestamp && this.#connection) {
          this.#problem = undefined;
          return this.#connection.client;
        }
        this.#problem = error;
        throw error;
      }
      // Convoy's own API server is unavailable, so continue with the existing connection.
      if (this.#connection) return this.#connection.client;
      if (error instanceof TransientError) throw error;
      const detail = error instanceof Error ? error.message : String(error);
      throw new TargetError("ClusterUnreachable", `${this.name} cannot be used: failed to read kubeconfig: ${detail}`, {
        cause: error,
      });
    }
    if (this.#closed) {
      connection.client.close();
      throw new TargetError("ClusterNotFound", `${this.name} does not exist`);
    }
    const recovered = this.#problem !== undefined;
    this.#loadedFrom = loadedFrom;
    this.#problem = undefined;
    if (connection !== this.#connection) {
      if (this.#connection) {
        this.#drain(this.#connection.client);
        this.#identity.invalidate();
      }
      this.#connection = connection;
      this.#hasFairness = false;
      this.#mapper.invalidate();
    }
    if (recovered) this.#options.onReachable(!this.#breaker.open);
    return connection.client;
  }

  /** Closes the connection and interrupts its watches. The next request reconnects. */
  disconnect(): void {
    this.#connection?.client.close();
    this.#connection = undefined;
    this.#loadedFrom = undefined;
  }

  /** Closes a replaced connection after a grace period. Its watches then move to the new connection. */
  #drain(client: KubeClient): void {
    const end = () => {
      cancel();
      this.#draining.delete(end);
      client.close();
    };
    const cancel = this.#options.clock.after(DRAIN_MS, end);
    this.#draining.add(end);
  }

  /** Reloads the Secret and tests the connection, even if the circuit breaker is open. @throws TargetError */
  async probe(cluster: Cluster): Promise<ProbeResult> {
    const client = await this.refresh(cluster);
    const guard = { name: this.name, breaker: this.#breaker, describeCredentials: () => this.#describeCredentials() };
    try {
      const version = await retryThrottled(
        { name: this.name, clock: this.#options.clock },
        () => client.raw<{ gitVersion: string }>({ method: "GET", path: "/version" }),
      );
      this.#breaker.recordSuccess();
      this.#mapper.invalidate();
      const resources = await this.#mapper.resources();
      this.#identity.invalidate();
      await this.#identity.check();
      this.#recordAuthentication(false);
      const { id } = this.#identity;
      return {
        version: version.gitVersion,
        resources: resources.length,
        ...(id === undefined ? {} : { id }),
      };
    } catch (error) {
      const classified = classifyError(guard, error);
      if (classified instanceof TargetError) throw classified;
      if (isAuthenticationError(error)) {
        this.#recordAuthentication(true);
        throw credentialsError(guard, error);
      }
      const detail = error instanceof Error ? error.message : String(error);
      throw new TargetError("ClusterUnreachable", `${this.name} cannot be used: ${detail}`, { cause: error });
    }
  }

  /** Probes for the circuit breaker. Any response below 500 from the API server itself counts as reachable. */
  async #ping(): Promise<void> {
    const cluster = this.#options.cluster();
    if (!cluster || cluster.spec.suspend) throw new Error("the Cluster is suspended or deleted");
    const client = await this.refresh(cluster);
    try {
      await client.raw({ method: "GET", path: "/version" });
    } catch (error) {
      const isReachable = error instanceof StatusError && error.code < 500;
      if (!isReachable) throw error instanceof TransportError ? error : new Error(String(error), { cause: error });
    }
  }

  /** Permanently stops all watches and closes all connections. */
  close(reason: TargetError): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#breaker.stop();
    this.#cancelAuthenticationReport?.();
    for (const { watch, cancelIdle } of this.#watches.values()) {
      cancelIdle();
      watch.stop(reason);
    }
    this.#watches.clear();
    for (const end of [...this.#draining]) end();
    this.#connection?.client.close();
  }
}

function watchId(resource: Resource, { namespace = "", name = "", unlabeled = false }: WatchScope): string {
  return `${apiVersionOf(resource)}/${resource.plural}/${namespace}/${name}/${unlabeled}`;
}
