/** Runs Convoy on a platform: the real API server with its RBAC, a controller manager and an observer. @module */
import { join } from "node:path";
import { inProcessTransport } from "../../apiserver/generic/mod.ts";
import { resolveIdentity, type RunningApiServer, startApiServer } from "../../apiserver/mod.ts";
import type { Storage, StorageEvent } from "../../apiserver/storage/mod.ts";
import { clusterRole } from "../../controllers/cluster/mod.ts";
import { notifierRole } from "../../controllers/notifier/mod.ts";
import { createInstallRenderer, previewRollout, releaseRole } from "../../controllers/release/mod.ts";
import { createReleaseSetRole } from "../../controllers/releaseset/mod.ts";
import { driftRole } from "../../observer/drift/mod.ts";
import { healthRole } from "../../observer/health/mod.ts";
import { createInspectHandler, createInspectRole } from "../../observer/inspect/mod.ts";
import { SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { HostAllowlist, HostPolicy, parseHostRule } from "../../shared/base/net/mod.ts";
import { createKubeClient, type KubeClient, type Transport } from "../../shared/kube/client/mod.ts";
import { DiskArtifactStore } from "../../shared/render/artifact/mod.ts";
import { type LocalInspector, NamespaceLimits } from "../../shared/role/mod.ts";
import { LogRecorder } from "./log_recorder.ts";
import { ConvoyProcess } from "./process.ts";
import { Link } from "./platform/link.ts";
import type { Platform } from "./platform/platform.ts";

export const PROCESSES = ["manager", "observer"] as const;
export type ProcessName = typeof PROCESSES[number];
/** The user of the teams that own the Releases. */
export const EDITOR = "editor";
/** The user of another team. */
export const OUTSIDER = "outsider";

/** Changes the requests of a process or a user, or their responses. `side` is `hub` or the name of a cluster. */
export type Tamper = (transport: Transport, process: ProcessName | "user", side: string) => Transport;

export class Installation implements AsyncDisposable {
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
  readonly #processes = new Map<ProcessName, ConvoyProcess>();

  private constructor(
    private readonly platform: Platform,
    readonly server: RunningApiServer,
    readonly storage: Storage,
    readonly logs: LogRecorder,
    private readonly tamper: Tamper,
    private readonly localInspector: LocalInspector,
    /** A test can replace its methods to change the limits. */
    readonly namespaceLimits: NamespaceLimits,
  ) {
    const { clock, clusters, noteActivity } = platform;
    this.client = createKubeClient(this.#connect("admin"), { clock });
    const connectUser = (name: string): Transport =>
      inProcessTransport(server.handler, { name, groups: ["system:authenticated"] });
    this.viewer = tamper(this.#connect("view"), "user", "hub");
    this.editor = tamper(connectUser(EDITOR), "user", "hub");
    this.outsider = tamper(connectUser(OUTSIDER), "user", "hub");
    this.links = Object.fromEntries(
      ["hub", ...Object.keys(clusters)].map((name) => [name, new Link(clock, noteActivity)]),
    );
  }

  /** Starts only the API server. */
  static async start(
    platform: Platform,
    tamper: Tamper = (transport) => transport,
    namespaceLimits = NamespaceLimits.parse("[]"),
  ): Promise<Installation> {
    const logs = new LogRecorder();
    const storage = Promise.withResolvers<Storage>();
    const localInspector: LocalInspector = {};
    const server = await startApiServer({
      clock: platform.clock,
      logger: logs.logger,
      monitorObserver: true,
      localInspector,
      namespaceLimits,
      wrapStorage(opened) {
        storage.resolve(opened);
        return opened;
      },
    });
    return new Installation(platform, server, await storage.promise, logs, tamper, localInspector, namespaceLimits);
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

  #connect(identity: string): Transport {
    const { user, groups } = resolveIdentity(identity);
    return inProcessTransport(this.server.handler, { name: user, groups: [...groups, "system:authenticated"] });
  }

  /** Does nothing if the process is running. */
  startProcess(name: ProcessName): void {
    if (this.#processes.get(name)?.dead === false) return;
    const { clock, clusters, sources, receiver, dir } = this.platform;
    const dataDir = join(dir, name);
    const life = { dead: false };
    const connect = (side: string, inner: Transport) => this.tamper(this.links[side]!.wrap(inner, life), name, side);
    const process = new ConvoyProcess({
      name,
      roles: name === "manager"
        ? [clusterRole, ...sources.roles, releaseRole, createReleaseSetRole(createInstallRenderer), notifierRole]
        : [driftRole, healthRole, createInspectRole((ctx) => createInspectHandler(ctx, previewRollout))],
      clock,
      logger: this.logs.logger,
      injector: { transport: (_process, _side, inner) => inner },
      artifacts: new DiskArtifactStore(dataDir, { clock }),
      resyncMs: 600_000,
      heartbeatNamespace: SYSTEM_NAMESPACE,
      roleOptions: {
        dataDir,
        workers: this.workers,
        notificationHosts: new HostAllowlist([receiver.url]),
        allowFileProtocol: true,
        localInspector: this.localInspector,
        namespaceLimits: this.namespaceLimits,
      },
      connect: () => connect("hub", this.#connect(name === "manager" ? "controller-manager" : "observer")),
      connectTarget(text) {
        const [side, cluster] = Object.entries(clusters).find(([, { kubeconfig }]) => kubeconfig === text)!;
        return connect(side, cluster.connect());
      },
      onKilled: () => life.dead = true,
    });
    this.#processes.set(name, process);
  }

  killProcess(name: ProcessName): void {
    this.#processes.get(name)?.die();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of PROCESSES) this.killProcess(name);
    this.client.close();
    await this.server.close();
  }
}
