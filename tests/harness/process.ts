/** A simulated Convoy process. Killing it discards its connections, timers and in-memory state. @module */
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import { createEventRecorder, type Lease, LEASES } from "../../shared/kube/controller/mod.ts";
import { createInformerFactory, createKubeClient, hasReason, type Transport } from "../../shared/kube/client/mod.ts";
import { type Clock, createMetrics, type Logger } from "../../shared/base/runtime/mod.ts";
import { type Role, type RoleContext, type RoleOptions, runRoles, ShardCaches } from "../../shared/role/mod.ts";
import { createTargets } from "../../shared/cluster/target/mod.ts";
import { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import { ProcessClock } from "./platform/clock.ts";
import { delayWrites, type WriteDelay } from "../random/crash/delay_writes.ts";
import type { FaultInjector } from "../random/crash/fault_injector.ts";

export interface ProcessOptions {
  name: string;
  roles: readonly Role[];
  clock: Clock;
  logger: Logger;
  injector: Pick<FaultInjector, "transport">;
  /** Replaces defaults of the options that the roles receive. */
  roleOptions?: Partial<RoleOptions>;
  artifacts: ArtifactStore;
  /** The informer resync interval. */
  resyncMs: number;
  /** Connects to Convoy's API server. */
  connect(): Transport;
  connectTarget(kubeconfig: string): Transport;
  /** Writes that the process treats as complete before sending them. @default none */
  writeDelay?: WriteDelay;
  /** Takes part in the leader election in this namespace, optionally as a shard. */
  election?: { namespace: string; isSharded: boolean };
  /** Sends and follows heartbeats in this namespace. */
  heartbeatNamespace?: string;
  onKilled(): void;
}

export class ConvoyProcess {
  readonly #abort = new AbortController();
  readonly #clock: ProcessClock;
  readonly #transports: Transport[] = [];
  readonly #stop = new AbortController();
  readonly #running: Promise<void>;
  readonly shard: ShardCaches | undefined;
  readonly metrics = createMetrics({ process: false });
  dead = false;

  constructor(private readonly options: ProcessOptions) {
    const clock = this.#clock = new ProcessClock(options.clock);
    const { logger, election } = options;
    const { metrics } = this;
    const { signal } = this.#abort;
    const client = createKubeClient(this.#intercept("convoy", options.connect()), { clock });
    const group = options.roles[0]!.group;
    const informerOptions = { client, clock, logger, signal, freeze: true, resyncMs: options.resyncMs };
    const informers = createInformerFactory(informerOptions);
    this.shard = election?.isSharded ? new ShardCaches(group, informers, informerOptions) : undefined;
    const targets = createTargets({
      client,
      informers: this.shard ?? informers,
      clock,
      logger,
      signal,
      connect: (kubeconfig) => this.#intercept("the target", options.connectTarget(kubeconfig)),
    });
    const events = createEventRecorder({ client, clock, logger, component: `convoy-${group}`, instance: options.name });
    const context: RoleContext = {
      client,
      informers,
      targets,
      artifacts: options.artifacts,
      events,
      clock,
      logger,
      metrics,
      signal: AbortSignal.any([signal, this.#stop.signal]),
      options: {
        dataDir: "",
        resyncMs: options.resyncMs,
        workersPerCluster: 2,
        identity: options.name,
        healthWriteMs: 1000,
        driftSweepMs: 600_000,
        allowExecPlugins: false,
        ...options.roleOptions,
      },
    };
    const namespace = options.heartbeatNamespace;
    if (namespace) {
      context.options.systemNamespace = namespace;
      context.heartbeats = new HeartbeatMonitor({
        clock,
        logger,
        metrics,
        readLease: (name) =>
          client.get<Lease>(LEASES, { namespace, name })
            .catch((error) => hasReason(error, "NotFound") ? undefined : Promise.reject(error)),
        listLeases: async (label, value) =>
          (await client.list<Lease>(LEASES, { namespace, labelSelector: `${label}=${value}` })).items,
      });
      context.heartbeats.run(signal);
    }
    this.#running = runRoles(options.roles, context, election ? { leaderElect: election, shard: this.shard } : {});
  }

  /** Moves only the wall clock of this process. A negative value sets it back. */
  shiftWallClock(ms: number): void {
    this.#clock.shiftWallClock(ms);
  }

  /** Simulates SIGTERM. */
  terminate(): void {
    this.#stop.abort();
    this.#running.then(() => this.die());
  }

  /** Simulates SIGKILL. The process sends no further requests and receives no further responses. */
  die(): void {
    if (this.dead) return;
    this.dead = true;
    this.#clock.kill();
    // The abort only frees resources in the test process. The roles are already disconnected.
    this.#abort.abort(new DOMException("The process was killed", "AbortError"));
    for (const transport of this.#transports) transport.close();
    this.options.onKilled();
  }

  #intercept(side: string, inner: Transport): Transport {
    this.#transports.push(inner);
    const { injector: tap, name, writeDelay } = this.options;
    const intercepted = tap.transport(name, side, inner, this);
    return writeDelay ? delayWrites(intercepted, this.#clock, writeDelay) : intercepted;
  }
}
