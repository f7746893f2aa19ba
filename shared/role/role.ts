/** Defines roles, the units of work that `convoy run --role` selects, and the contexts they run with. @module */
import type { Cluster, Release } from "../api/mod.ts";
import type { Informer, InformerFactory, KubeClient, Transport } from "../kube/client/mod.ts";
import type { HostAllowlist } from "../base/net/mod.ts";
import type { PluginAllowlist } from "../base/programs/mod.ts";
import type { Clock, Logger, Metrics } from "../base/runtime/mod.ts";
import type { Targets } from "../cluster/target/mod.ts";
import type { ArtifactStore } from "../render/artifact/mod.ts";
import type { EventRecorder } from "../kube/controller/mod.ts";
import type { HeartbeatMonitor } from "../status/heartbeat/mod.ts";
import type { LocalInspector } from "./inspect/contract.ts";
import type { NamespaceLimits } from "./namespace_limits.ts";

/** The public endpoints of Slack, Teams Workflows, GitHub and GitLab. */
export const DEFAULT_NOTIFICATION_HOSTS: readonly string[] = [
  "hooks.slack.com",
  "*.environment.api.powerplatform.com",
  "*.logic.azure.com",
  "api.github.com",
  "gitlab.com",
];

/** Process options that apply to every loop role. */
export interface RoleOptions {
  /** Directory for artifacts and other files of this process. */
  dataDir: string;
  /** Namespace of the Leases and of Convoy's own Secrets. @default "convoy-system" */
  systemNamespace?: string;
  /** Whether the process is a shard. `targets` then reaches only the Clusters of that shard. */
  sharded?: boolean;
  /** Resync period of informers. */
  resyncMs: number;
  /** Strict limit on concurrent reconciles per loop. When unset, each loop uses its own default. */
  workers?: number | undefined;
  /** Maximum number of concurrent reconciles per loop and target cluster. */
  workersPerCluster?: number | undefined;
  /** Identity of the process in Leases and Events, in the form `HOST_RANDOM_PID`. */
  identity: string;
  /** Up to this many Releases of a repository record a commit at once, even if it does not affect them. @default 10 */
  maxUndeferredReleases?: number | undefined;
  /** Minimum interval between two health status writes for one Release. */
  healthWriteMs: number;
  /**
   * How long Pods must stay up after a rollout or a crash before the health loop counts them as stable. Tests that run
   * on the real clock shorten it.
   * @default 30 seconds
   */
  podSettleMs?: number | undefined;
  /** Time in which the periodic drift sweep checks every object once. */
  driftSweepMs: number;
  /** The exec plugins and Docker credential helpers that Secrets may run. */
  credentialPlugins?: PluginAllowlist;
  /** Quotas and host limits. @default none */
  namespaceLimits?: NamespaceLimits;
  /** Whether kubeconfigs may run any program as an exec plugin. @default false */
  allowExecPlugins: boolean;
  /** The hosts that Notifications may call. Defaults to the public endpoints of the supported services. */
  notificationHosts?: HostAllowlist;
  /** The address of the web UI, for links. */
  uiUrl?: string;
  /** Base URL at which other processes can fetch `/artifacts/`, such as `http://10.0.0.7:9090`. Unset if not served. */
  artifactUrl?: string;
  /** The host at which other processes reach this one, with brackets if it is an IPv6 address. */
  advertiseAddress?: string;
  /** `HOST:PORT` on which the `inspect` role serves the API servers of other processes. Unset if there are none. */
  inspectListen?: string;
  /** Connects the `inspect` role to the API server of this process. */
  localInspector?: LocalInspector;
  /** Whether a GitRepository may use a `file://` URL, as the demo and tests do. @default false */
  allowFileProtocol?: boolean;
}

/** The dependencies that every role receives. */
export interface BaseContext<Options> {
  options: Options;
  clock: Clock;
  logger: Logger;
  metrics: Metrics;
  /** Aborts when the role must stop. */
  signal: AbortSignal;
}

/** The context of a loop role, which adds access to the API server and the target clusters. */
export interface RoleContext extends BaseContext<RoleOptions> {
  client: KubeClient;
  informers: InformerFactory;
  targets: Targets;
  artifacts: ArtifactStore;
  events: EventRecorder;
  /** Every process sets this. A role that a test runs without it neither sends nor requires heartbeats. */
  heartbeats?: HeartbeatMonitor;
  /** Set if the role runs sharded. `informers` then has only the shard's Clusters, Releases and inventories. */
  shard?: Shard;
}

/** The part of the Clusters that this process works on. */
export interface Shard {
  /** A number from 0 that no other running shard of the group has. It does not change while a role runs. */
  readonly index: number;
  /** The buckets of the Clusters in the informers. */
  readonly buckets: ReadonlySet<number>;
  /** Calls the handler after the informers have gained or lost buckets. Returns a function that removes it. */
  onChange(handler: () => void): () => void;
  /** The shard's Releases, and terminating Releases of other shards that a deletion may have to wait for. */
  readonly listedReleases: Informer<Release>;
  /**
   * Returns all Clusters and the connections to them, including the Clusters that other replicas (shards) handle.
   * Argo CD or Flux can run on one cluster and deploy to another, so its objects may be on a cluster of another shard.
   * The first call starts to cache all Clusters.
   */
  reachAllClusters(signal: AbortSignal): Promise<ClusterReach>;
}

/** Clusters, and the connections to them. */
export interface ClusterReach {
  clusters: Informer<Cluster>;
  targets: Targets;
}

/** A role that runs control loops against the API server. It is restarted if it crashes. */
export interface Role {
  name: string;
  /** The roles of a group share one API identity and, with leader election, one Lease. */
  group: "controller-manager" | "observer";
  /**
   * Whether the role's work on a Cluster is independent of other Clusters, so that `--sharded` can divide it. A shard may
   * omit an `optional` role, which can then run unsharded in another process.
   */
  shardable?: boolean | "optional";
  /** Resolves after `ctx.signal` has aborted and all work has finished. */
  run(ctx: RoleContext): Promise<void>;
}

/** The endpoints that a server role offers once it is ready. */
export interface ServerEndpoints {
  /** Fields to add to the JSON line that the process prints when it is ready. */
  readyFields: Record<string, unknown>;
  /** Rejects if the server cannot currently handle requests. */
  checkReady?(): Promise<void>;
  /** Opens an in-process connection to Convoy's API as a role group or as `admin`. */
  connect?(identity: string): Transport;
}

interface ServerContext<Options> extends BaseContext<Options> {
  /** Aborts when the shutdown begins. The server must keep serving until `signal` aborts. */
  draining: AbortSignal;
  /** Reports that the server accepts requests. The process waits for this before it starts the next role. */
  ready(endpoints: ServerEndpoints): void;
}

/** A role that serves requests. Servers start before the loops and stop after them. A startup error is fatal. */
export interface ServerRole<Options> {
  name: string;
  /** Excludes the role from `--role=all`. */
  optIn?: boolean;
  /** Calls `ctx.ready`, then resolves after `ctx.signal` has aborted and the server has closed. */
  run(ctx: ServerContext<Options>): Promise<void>;
}
