/**
 * Runs Convoy's API server, its manager and observer processes and a simulated target cluster inside the test process,
 * on one virtual clock. The test acts as the user and the source controller.
 * @module
 */
import { openAdmission } from "../../apiserver/convoy/admission/mod.ts";
import { clusterRole } from "../../controllers/cluster/mod.ts";
import { releaseRole } from "../../controllers/release/mod.ts";
import { driftRole } from "../../observer/drift/mod.ts";
import { healthRole } from "../../observer/health/mod.ts";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  FETCH_REQUESTED_AT,
  type Release,
  RELEASES,
} from "../../shared/api/mod.ts";
import { createKubeClient, type KubeClient, type KubeObject, type Resource } from "../../shared/kube/client/mod.ts";
import type { Role } from "../../shared/role/mod.ts";
import { MemoryStorage, type StorageEvent } from "../../apiserver/storage/mod.ts";
import { parseJson } from "../../shared/base/json/mod.ts";
import { SimCluster } from "../../apiserver/simcluster/cluster.ts";
import { RESTART_MODE, restartingClient, type StopController } from "./restarts.ts";
import { BareHub } from "./bare_hub.ts";
import type { FakeArtifacts } from "./fake_artifacts.ts";
import { Installation, type LaunchOptions } from "./installation.ts";
import { connectSimCluster } from "./platform/sim_cluster.ts";
import { StoreRecorder } from "./store_recorder.ts";
import { VirtualClock } from "./platform/clock.ts";
import { LogRecorder } from "./log_recorder.ts";
import { delayWrites, type WriteDelay } from "../random/crash/delay_writes.ts";
import type { ConvoyProcess } from "./process.ts";
import { CONFIG_MAPS, HOLD_FINALIZER, NS, SECRET_VALUE, UNRELATED_OBJECTS } from "../random/crash/objects.ts";
import { InvariantChecker } from "../random/crash/invariants.ts";
import { type Fault, FaultInjector } from "../random/crash/fault_injector.ts";

/** The default delay before a killed process restarts. */
const RESTART_MS = 2_000;
/** The delay before the simulated controller removes its finalizer. */
const FINALIZER_DELAY_MS = 4_000;
const HISTORY = { history: { count: 100_000 } };

/** The roles of the two processes. */
const ROLES: Readonly<Record<string, readonly Role[]>> = {
  manager: [clusterRole, releaseRole],
  observer: [driftRole, healthRole],
};

export interface SimulationOptions {
  fault?: Fault;
  /** Whether the target creates pods for workloads. */
  pods?: boolean;
  /** Called before any object is created or any process starts. */
  onStart?(simulation: Simulation): void;
  /** This option and `neverLists` enable deliberate bugs. See `injected_bugs.ts`. */
  writeDelay?: WriteDelay;
  neverLists?: boolean;
  /** Starts no process. The test starts them with `startReplica`. */
  withoutProcesses?: boolean;
  /** Runs the observer's roles in the manager's process, where they share its watches. */
  inOneProcess?: boolean;
  /** Sends and requires heartbeats. They are never idle, so use {@link Simulation.runFor}. */
  withHeartbeats?: boolean;
  /** Admits writes as a real server does, which records their users. Every user has every permission. */
  withAdmission?: boolean;
}

export class Simulation {
  readonly clock = new VirtualClock();
  readonly injector: FaultInjector;
  readonly logs = new LogRecorder();
  readonly artifacts: FakeArtifacts;
  readonly convoy: StoreRecorder;
  target: StoreRecorder;
  /** The user's client for Convoy's API server. */
  readonly client: KubeClient;
  readonly targetClient: KubeClient;
  readonly invariants = new InvariantChecker(SECRET_VALUE, () => this.injector.phase);
  readonly #hub: BareHub;
  #admission: Awaited<ReturnType<typeof openAdmission>> | undefined;
  /** The target cluster. */
  cluster: SimCluster;
  readonly #installation: Installation;
  readonly #cleaned = new Set<string>();
  /** The last stored form of each Cluster, without the result of its search for untracked objects. */
  readonly #clusters = new Map<string, string>();
  #scanWrites = 0;
  #downMs = RESTART_MS;
  #closed = false;
  /** The killed processes that wait for an explicit restart, by name, with the function that restarts each. */
  readonly #stopped = new Map<string, () => void>();

  private constructor(private readonly options: SimulationOptions) {
    const { clock } = this;
    this.injector = new FaultInjector(options.fault, clock, options.neverLists);
    const phase = () => this.injector.phase;
    this.convoy = new StoreRecorder(new MemoryStorage({ ...HISTORY, clock }), phase);
    this.target = new StoreRecorder(new MemoryStorage({ ...HISTORY, clock }), phase);
    this.#hub = new BareHub({
      user: "user",
      stopController: this.#stopManager,
      storage: this.convoy.storage,
      clock,
      ...options.withAdmission && { admit: (...write) => this.#admission!.admit(...write) },
    });
    this.cluster = this.#createCluster();
    this.client = this.#hub.client;
    this.artifacts = this.#hub.artifacts;
    const c1 = { kubeconfig: "c1", connect: () => connectSimCluster(() => this.cluster) };
    this.targetClient = restartingClient(createKubeClient(c1.connect(), { clock }), this.#stopManager);
    this.#installation = new Installation({ clock, clusters: { c1 } }, (name) => this.#hub.connect(name), this.logs);
  }

  #createCluster(): SimCluster {
    const { clock, options } = this;
    return new SimCluster({
      name: "c1",
      storage: this.target.storage,
      clock,
      logger: this.logs.logger,
      delays: { ready: 1500, job: 2000, bind: 300, address: 800 },
      children: options.pods ?? false,
      nodes: options.pods ? 1 : 0,
      kubeconfig: () => "c1",
    });
  }

  /** Puts a new, empty cluster at the target's address. */
  async replaceCluster(): Promise<void> {
    await this.cluster.close();
    this.target = new StoreRecorder(new MemoryStorage({ ...HISTORY, clock: this.clock }), () => this.injector.phase);
    this.cluster = this.#createCluster();
    await this.target.start(() => {});
  }

  readonly #stopManager: StopController = async () => {
    if (this.#installation.processes.get("manager")?.dead !== false) return () => {};
    this.kill("manager", Infinity);
    return () => {
      this.restartProcess("manager");
      return RESTART_MODE === "before" ? this.settle() : undefined;
    };
  };

  /** Creates a simulation, registers the target cluster and starts both processes. */
  static async start(options: SimulationOptions = {}): Promise<Simulation> {
    const simulation = new Simulation(options);
    options.onStart?.(simulation);
    if (options.withAdmission) {
      const { convoy: { storage }, clock, logs: { logger } } = simulation;
      simulation.#admission = await openAdmission({ storage, clock, logger });
    }
    await simulation.convoy.start((event) => {
      simulation.invariants.onConvoy(event);
      simulation.#countScanWrite(event);
    });
    await simulation.target.start((event) => {
      simulation.invariants.onTarget(event);
      simulation.#scheduleFinalizerRemoval(event);
    });
    await simulation.#hub.createNamespace();
    await simulation.#hub.addCluster("c1", "c1");
    for (const object of UNRELATED_OBJECTS) {
      await simulation.targetClient.create(CONFIG_MAPS, object, { fieldManager: "other-manager" });
    }
    if (options.inOneProcess) simulation.#startProcess("manager", { roles: Object.values(ROLES).flat() });
    else if (!options.withoutProcesses) { for (const name of Object.keys(ROLES)) simulation.#startProcess(name); }
    return simulation;
  }

  /** Starts a process with leader election, which is not restarted. Its Lease is never idle, so use {@link runFor} with it. */
  startReplica(kind: "manager" | "observer", isSharded = true, otherRoles: Role[] = []): ConvoyProcess {
    const name = `${kind}-${this.#installation.processes.size}`;
    const roles = [...ROLES[kind]!, ...otherRoles];
    this.#startProcess(name, { roles, election: { namespace: NS, isSharded }, onKilled() {} });
    return this.#installation.processes.get(name)!;
  }

  #startProcess(name: string, overrides?: Partial<LaunchOptions>): void {
    if (this.#closed) return;
    const { clock, injector, artifacts, options } = this;
    this.#installation.launch(name, {
      roles: ROLES[name]!,
      artifacts,
      // A short resync interval forces reconciles while the caches are stale.
      resyncMs: options.fault?.kind === "stale" ? 5_000 : 600_000,
      intercept(inner, side, process) {
        const transport = injector.transport(name, side === "hub" ? "convoy" : "the target", inner, process);
        return options.writeDelay ? delayWrites(transport, process.clock, options.writeDelay) : transport;
      },
      ...(options.withHeartbeats ? { heartbeatNamespace: NS } : {}),
      onKilled: () => {
        if (this.#downMs === Infinity || options.fault?.kind === "away") {
          this.#stopped.set(name, () => this.#startProcess(name, overrides));
        } else clock.after(this.#downMs, () => this.#startProcess(name, overrides));
      },
      ...overrides,
    });
  }

  /** Kills a process and restarts it after `ms`. */
  kill(name: "manager" | "observer", ms = RESTART_MS): void {
    this.#downMs = ms;
    this.#installation.processes.get(name)!.die();
    this.#downMs = RESTART_MS;
  }

  /** Moves the wall clock of a running process. A negative value sets it back. */
  shiftWallClock(name: "manager" | "observer", ms: number): void {
    this.#installation.processes.get(name)!.shiftWallClock(ms);
  }

  /** Simulates a controller on the target cluster that removes the test finalizer from terminating objects. */
  #scheduleFinalizerRemoval({ key, value }: StorageEvent): void {
    if (!value.includes(HOLD_FINALIZER)) return;
    const { metadata } = parseJson(value) as unknown as KubeObject;
    if (!metadata.deletionTimestamp || !metadata.finalizers?.length || this.#cleaned.has(metadata.uid!)) return;
    this.#cleaned.add(metadata.uid!);
    const objectKey = { namespace: metadata.namespace!, name: metadata.name };
    if (!key.startsWith("/core/configmaps/")) throw new Error(`${key} is not a ConfigMap`);
    this.clock.after(FINALIZER_DELAY_MS, () => {
      this.targetClient.patch(CONFIG_MAPS, objectKey, { type: "merge", body: { metadata: { finalizers: null } } });
    });
  }

  /** The search for untracked objects runs at a random time, so its write must not extend {@link runUntilIdle}. */
  #countScanWrite({ key, value }: StorageEvent): void {
    if (!key.startsWith(`/${CLUSTERS.group}/${CLUSTERS.plural}/`)) return;
    const { metadata: { annotations, deletionTimestamp }, spec, status } = JSON.parse(value) as Cluster;
    const rest = JSON.stringify([annotations, deletionTimestamp, spec, { ...status, untracked: undefined }]);
    if (this.#clusters.get(key) === rest) this.#scanWrites++;
    this.#clusters.set(key, rest);
  }

  /** Whether a killed process is waiting for an explicit restart. */
  get hasStoppedProcess(): boolean {
    return this.#stopped.size > 0;
  }

  /** Restarts the named process, or all that are waiting. */
  restartProcess(only?: string): void {
    for (const [name, start] of [...this.#stopped]) {
      if ((only ?? name) === name && this.#stopped.delete(name)) start();
    }
  }

  /** Waits until all components are idle, without advancing the clock. */
  async settle(): Promise<void> {
    const { injector: tap } = this;
    for (let idleTurns = 0, seen = -1; idleTurns < 3;) {
      await new Promise((resolve) => setImmediate(resolve));
      const activity = tap.activity + this.convoy.writes + this.target.writes;
      if (tap.inFlight === 0 && activity === seen) idleTurns++;
      else idleTurns = 0;
      seen = activity;
    }
  }

  /**
   * Advances the clock until no write has occurred for `idleMs`.
   * @throws Error if writes continue for an hour of virtual time.
   */
  async runUntilIdle(idleMs: number): Promise<void> {
    const { clock } = this;
    const end = clock.now() + 3_600_000;
    for (let since = clock.now(), seen = -1;;) {
      await this.settle();
      const writes = this.convoy.writes + this.target.writes - this.#scanWrites;
      if (writes !== seen) since = clock.now();
      seen = writes;
      if (clock.now() - since >= idleMs) return;
      if (clock.now() > end) throw new Error("Writes did not stop within an hour of virtual time");
      clock.moveTo(Math.min(clock.next, since + idleMs));
    }
  }

  /** Advances the clock by `ms`, and calls `check` whenever all components are idle. */
  async runFor(ms: number, check?: () => void): Promise<void> {
    for (const end = this.clock.now() + ms;; this.clock.moveTo(Math.min(this.clock.next, end))) {
      await this.settle();
      check?.();
      if (this.clock.now() >= end) return;
    }
  }

  /** Applies an object as the user. */
  async apply<T extends KubeObject>(resource: Resource, object: object): Promise<T> {
    return await this.#hub.apply<T>(resource, object);
  }

  /** Publishes a new revision in the status of a GitRepository. */
  async push(files: Record<string, string>, name = "apps"): Promise<void> {
    await this.#hub.push(files, name);
  }

  /** Creates or updates the Release `shop`. */
  async applyRelease(spec: object): Promise<Release> {
    return await this.apply<Release>(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: "shop", namespace: NS },
      spec,
    });
  }

  /** Sends a request to a subresource of the Release `shop`. */
  async request(method: "POST" | "PUT" | "DELETE", subresource: string, body?: object): Promise<void> {
    const path = `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/shop/${subresource}`;
    // The simulation has no source controller to handle a fetch request.
    if (subresource === "sync") body = { fetch: false, ...body };
    await this.client.raw({ method, path, ...(body ? { body } : {}) });
    if (method !== "DELETE" || !subresource.startsWith("pin")) return;
    const metadata = { annotations: { [FETCH_REQUESTED_AT]: null } };
    await this.client.patch(RELEASES, { namespace: NS, name: "shop" }, { type: "merge", body: { metadata } });
  }

  async deleteRelease(): Promise<void> {
    await this.client.delete(RELEASES, { namespace: NS, name: "shop" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#installation.killAll();
    this.targetClient.close();
    await this.#admission?.close();
    await this.cluster.close();
    await this.#hub[Symbol.asyncDispose]();
  }
}
