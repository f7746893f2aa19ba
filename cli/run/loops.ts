/** Starts the loop roles of a process, with the clients and caches that they share. @module */
import { requireConvoyApi } from "../../shared/api/mod.ts";
import {
  ArtifactRecovery,
  cacheAccessKey,
  createArtifactHandler,
  DiskArtifactStore,
} from "../../shared/render/artifact/mod.ts";
import { createEventRecorder, type Lease, LEASES, type StoppableRecorder } from "../../shared/kube/controller/mod.ts";
import {
  createInformerFactory,
  dropManagedFields,
  ignoreNotFound,
  inClusterTransport,
  type InformerFactory,
  type InformerFactoryOptions,
  type KubeClient,
  kubeconfigFileTransport,
  type Transport,
} from "../../shared/kube/client/mod.ts";
import {
  API_CONNECTION,
  API_MAX_IN_FLIGHT,
  API_TIMEOUT_MS,
  type BaseContext,
  createApiClient,
  type Readiness,
  type Role,
  runRoles,
  separateLeases,
  type ServerEndpoints,
  ShardCaches,
} from "../../shared/role/mod.ts";
import { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import { createTargets } from "../../shared/cluster/target/mod.ts";
import type { RunOptions } from "./run_options.ts";

export interface RunningLoops {
  serveArtifact: ReturnType<typeof createArtifactHandler>;
  /** Resolves when the loops have stopped, after the context's signal has aborted. */
  close(): Promise<void>;
}

/** Connects to the API server of another process, with `--kubeconfig` or the pod's ServiceAccount. */
async function connectRemote(
  { options: { kubeconfig }, clock, logger, metrics }: BaseContext<RunOptions>,
): Promise<Transport> {
  const settings = { ...API_CONNECTION, clock, logger, metrics };
  const connect = async () =>
    kubeconfig ? await kubeconfigFileTransport(kubeconfig, settings) : inClusterTransport(settings);
  return requireConvoyApi(separateLeases(await connect(), await connect()));
}

/** Starts the loop roles. Each group connects to the API server under its own identity. */
export async function startLoops(
  roles: readonly Role[],
  ctx: BaseContext<RunOptions>,
  connectLocal: ServerEndpoints["connect"],
  readiness: Readiness,
): Promise<RunningLoops> {
  const { options, logger, clock, metrics, signal } = ctx;
  const groups: { members: Role[]; client: KubeClient; events: StoppableRecorder }[] = [];
  for (const [group, members] of Map.groupBy(roles, (role) => role.group)) {
    const client = connectLocal
      ? createApiClient(connectLocal(group), { metrics, clock })
      : createApiClient(await connectRemote(ctx), {
        metrics,
        clock,
        requestTimeoutMs: API_TIMEOUT_MS,
        maxInFlight: API_MAX_IN_FLIGHT,
      });
    const reporter = { component: `convoy-${group}`, instance: options.identity };
    groups.push({ members, client, events: createEventRecorder({ client, clock, logger, metrics, ...reporter }) });
  }
  // All roles share the informers and, unless they are sharded, the target connections. Both use the first group's client.
  const shared = { client: groups[0]!.client, clock, logger, signal, metrics };
  const informerOptions: InformerFactoryOptions = {
    ...shared,
    resyncMs: options.resyncMs,
    readiness,
    optionsFor: () => ({
      // No role reads managedFields from the cache, and they make up half of an object's size.
      dropManagedFields: true,
      transform: dropManagedFields,
      backoff: { maxMs: 1_500 },
      ...(connectLocal ? {} : { idleMs: API_TIMEOUT_MS }),
    }),
  };
  const informers = createInformerFactory(informerOptions);
  // Targets outlive the loops. A reconcile that finishes during shutdown would otherwise report its cluster as unreachable.
  const closed = new AbortController();
  const { allowExecPlugins, credentialPlugins } = options;
  const targetOptions = {
    client: shared.client,
    clock,
    logger,
    signal: closed.signal,
    allowExecPlugins,
    credentialPlugins,
  };
  const connectTargets = (informers: InformerFactory) => createTargets({ ...targetOptions, informers, metrics });
  // `connectAll` connects to the Clusters of all shards. Its connections report no metrics, because a Cluster's metrics
  // must come only from the shard that owns the Cluster.
  const connectAll = () => createTargets({ ...targetOptions, informers });
  const sharedTargets = options.sharded ? undefined : connectTargets(informers);
  const shards: ShardCaches[] = [];
  if (options.allowExecPlugins) {
    logger.info("Anyone who can write a kubeconfig Secret can run any program as this process", {
      warning: "--allow-exec-plugins is unsafe; replace it with an allowlist in --credential-plugins",
    });
  }
  const accessKey = cacheAccessKey(shared.client, () => clock.monotonic(), options.systemNamespace);
  const artifacts = new DiskArtifactStore(options.dataDir, {
    accessKey,
    clock,
    signal,
    recovery: new ArtifactRecovery(clock),
  });
  const heartbeats = new HeartbeatMonitor({
    ...shared,
    readLease: (name) =>
      ignoreNotFound(shared.client.get<Lease>(LEASES, { namespace: options.systemNamespace, name }, { signal })),
    listLeases: async (label, value) =>
      (await shared.client.list<Lease>(LEASES, {
        namespace: options.systemNamespace,
        labelSelector: `${label}=${value}`,
        signal,
      })).items,
  });
  // A standby also follows the heartbeats, so that it can act as soon as it leads.
  const monitoring = roles.some(({ group }) => group === "controller-manager") && heartbeats.run(signal);
  const election = options.leaderElect ? { leaderElect: { namespace: options.systemNamespace } } : {};
  const running = Promise.all(
    groups.map(({ members, client, events }) => {
      const shardable = options.sharded ? members.find((role) => role.shardable) : undefined;
      const shard = shardable && new ShardCaches(shardable.group, informers, informerOptions, connectAll);
      if (shard) shards.push(shard);
      const targets = sharedTargets ?? connectTargets(shard ?? informers);
      const roleContext = { ...ctx, client, events, informers, targets, artifacts, heartbeats };
      return runRoles(members, roleContext, { ...election, readiness, shard });
    }),
  );
  return {
    serveArtifact: createArtifactHandler(artifacts, accessKey),
    async close() {
      await Promise.all([running, monitoring]);
      await Promise.all(groups.map(({ events }) => events.stop()));
      await Promise.all([informers, ...shards].map(({ done }) => done));
      closed.abort();
      for (const { client } of groups) client.close();
    },
  };
}
