/** Runs Convoy on a platform: the real API server with its RBAC, a controller manager and an observer. @module */
import { join } from "node:path";
import { inProcessTransport } from "../../apiserver/generic/mod.ts";
import { resolveIdentity, type RunningApiServer, startApiServer } from "../../apiserver/mod.ts";
import type { Storage, StorageEvent } from "../../apiserver/storage/mod.ts";
import { clusterRole } from "../../controllers/cluster/mod.ts";
import { notifierRole } from "../../controllers/notifier/mod.ts";
import { releaseRole } from "../../controllers/release/mod.ts";
import { releaseSetRole } from "../../controllers/releaseset/mod.ts";
import { driftRole } from "../../observer/drift/mod.ts";
import { healthRole } from "../../observer/health/mod.ts";
import { createInspectRole } from "../../observer/inspect/mod.ts";
import { SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { HostAllowlist, HostPolicy, parseHostRule } from "../../shared/base/net/mod.ts";
import { createKubeClient, type KubeClient, type Transport } from "../../shared/kube/client/mod.ts";
import { ArtifactRecovery, DiskArtifactStore } from "../../shared/render/artifact/mod.ts";
import { type LocalInspector, NamespaceLimits, type Role, type RoleOptions } from "../../shared/role/mod.ts";
import { LogRecorder } from "./log_recorder.ts";
import { Installation } from "./installation.ts";
import { Link } from "./platform/link.ts";
import type { Platform, Sources } from "./platform/platform.ts";
import { restartingClient } from "./restarts.ts";

export const PROCESSES = ["manager", "observer"] as const;
export type ProcessName = typeof PROCESSES[number];
/** The user of the teams that own the Releases. */
export const EDITOR = "editor";
/** The user of another team. */
export const OUTSIDER = "outsider";

/** Changes the requests of a process or a user, or their responses. `side` is `hub` or the name of a cluster. */
export type Tamper = (transport: Transport, process: ProcessName | "user", side: string) => Transport;

type ConvoyPlatform = Omit<Platform, "sources"> & { sources: Pick<Sources, "roles"> };

export class FullInstallation extends Installation implements AsyncDisposable {
  readonly client: KubeClient;
  /** A connection with the role `view`. */
  readonly viewer: Transport;
  /** A connection with the role `edit` in the namespaces of the Releases. */
  readonly editor: Transport;
  /** A connection with the role `edit` in a namespace of another team. */
  readonly outsider: Transport;
  /** The networks from the processes to `hub` and to each cluster. */
  readonly links: Record<string, Link>;
  /** The value of `--workers` for processes that start from now on. */
  workers: number | undefined;
  /** With 0, even the few Releases of a test defer the commits that do not affect them. */
  maxUndeferredReleases: number | undefined;
  /** Whether processes that start from now on give a lost artifact time to return, as those of `convoy run` do. */
  awaitsArtifacts = false;

  private constructor(
    private readonly platform: ConvoyPlatform,
    readonly server: RunningApiServer,
    readonly storage: Storage,
    logs: LogRecorder,
    private readonly tamper: Tamper,
    private readonly localInspector: LocalInspector,
    /** A test can replace its methods to change the limits. */
    readonly namespaceLimits: NamespaceLimits,
  ) {
    super(
      platform,
      (process) => connectAs(server, process.startsWith("manager") ? "controller-manager" : "observer"),
      logs,
    );
    const { clock, clusters, noteActivity } = platform;
    this.client = restartingClient(createKubeClient(connectAs(server, "admin"), { clock }));
    const connectUser = (name: string): Transport =>
      inProcessTransport(server.handler, { name, groups: ["system:authenticated"] });
    this.viewer = tamper(connectAs(server, "view"), "user", "hub");
    this.editor = tamper(connectUser(EDITOR), "user", "hub");
    this.outsider = tamper(connectUser(OUTSIDER), "user", "hub");
    this.links = Object.fromEntries(
      ["hub", ...Object.keys(clusters)].map((name) => [name, new Link(clock, noteActivity)]),
    );
  }

  /** Starts only the API server. */
  static async start(
    platform: ConvoyPlatform,
    tamper: Tamper = (transport) => transport,
    namespaceLimits = NamespaceLimits.parse("[]"),
  ): Promise<FullInstallation> {
    const logs = new LogRecorder();
    const storage = Promise.withResolvers<Storage>();
    const localInspector: LocalInspector = {};
    const server = await startApiServer({
      clock: platform.clock,
      storage: platform.storage ?? "memory",
      logger: logs.logger,
      monitorObserver: true,
      localInspector,
      namespaceLimits,
      wrapStorage(opened) {
        storage.resolve(opened);
        return opened;
      },
    });
    return new FullInstallation(platform, server, await storage.promise, logs, tamper, localInspector, namespaceLimits);
  }

  /** Sets `sourceHosts` for every namespace. By default it allows the simulated servers. */
  limitHosts(hosts: readonly string[] = ["*.invalid"]): void {
    const rules = hosts.map((host) => parseHostRule(host)!);
    const resolve = (host: string): Promise<never> => Promise.reject(new Error(`A simulation cannot resolve ${host}`));
    this.namespaceLimits.getHostPolicy = (namespace) => new HostPolicy(namespace, rules, resolve);
  }

  async watchStorage(onEvent: (event: StorageEvent) => void): Promise<void> {
    await this.storage.watch("/", await this.storage.currentRevision(), onEvent);
  }

  /** Does nothing if the process is running. With `shard`, it is one of several sharded replicas. */
  startProcess(name: ProcessName, roleOptions: Partial<RoleOptions> = {}, shard?: number, omitted?: Role): void {
    const id = shard === undefined ? name : `${name}-${shard}`;
    if (this.processes.get(id)?.dead === false) return;
    const { clock, sources, receiver, dir } = this.platform;
    const dataDir = join(dir, name);
    this.launch(id, {
      ...shard !== undefined && { election: { namespace: SYSTEM_NAMESPACE, isSharded: true } },
      roles: name === "manager"
        ? [clusterRole, ...sources.roles, releaseRole, releaseSetRole, notifierRole].filter((role) => role !== omitted)
        : [driftRole, healthRole, createInspectRole()],
      artifacts: new DiskArtifactStore(dataDir, {
        clock,
        ...this.awaitsArtifacts && { recovery: new ArtifactRecovery(clock) },
      }),
      heartbeatNamespace: SYSTEM_NAMESPACE,
      roleOptions: {
        dataDir,
        workers: this.workers,
        maxUndeferredReleases: this.maxUndeferredReleases,
        notificationHosts: new HostAllowlist([receiver.url]),
        allowFileProtocol: true,
        localInspector: this.localInspector,
        namespaceLimits: this.namespaceLimits,
        ...roleOptions,
      },
      intercept: (inner, side, process) => this.tamper(this.links[side]!.wrap(inner, process), name, side),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.killAll();
    this.client.close();
    await this.server.close();
  }
}

function connectAs(server: RunningApiServer, identity: string): Transport {
  const { user, groups } = resolveIdentity(identity);
  return inProcessTransport(server.handler, { name: user, groups: [...groups, "system:authenticated"] });
}
