/**
 * Runs Convoy's API server, its manager and observer processes and a simulated target cluster inside the test process,
 * on one virtual clock. The test acts as the user and the source controller.
 * @module
 */
import { servedKinds } from "../../apiserver/mod.ts";
import { openAdmission } from "../../apiserver/convoy/admission/mod.ts";
import { clusterRole } from "../../controllers/cluster/mod.ts";
import { releaseRole } from "../../controllers/release/mod.ts";
import { driftRole } from "../../observer/drift/mod.ts";
import { healthRole } from "../../observer/health/mod.ts";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  GIT_REPOSITORIES,
  type GitRepository,
  NAMESPACES,
  type Release,
  RELEASES,
  SECRETS,
} from "../../shared/api/mod.ts";
import {
  createKubeClient,
  type KubeClient,
  type KubeObject,
  type Resource,
  type Transport,
  TransportError,
} from "../../shared/kube/client/mod.ts";
import { type ApiHandler, createApiHandler, inProcessTransport, type UserInfo } from "../../apiserver/generic/mod.ts";
import type { Role } from "../../shared/role/mod.ts";
import { MemoryStorage, type StorageEvent } from "../../apiserver/storage/mod.ts";
import { parseJson } from "../../shared/base/json/mod.ts";
import { SimCluster } from "../../apiserver/simcluster/mod.ts";
import { RESTART_MODE, restartingClient, type StopController } from "./restarts.ts";
import { FakeArtifacts } from "../rules/environment.ts";
import { StoreRecorder } from "./store_recorder.ts";
import { VirtualClock } from "./platform/clock.ts";
import { LogRecorder } from "./log_recorder.ts";
import type { WriteDelay } from "../random/crash/delay_writes.ts";
import { ConvoyProcess, type ProcessOptions } from "./process.ts";
import { CONFIG_MAPS, HOLD_FINALIZER, NS, SECRET_VALUE, UNRELATED_OBJECTS } from "../random/crash/objects.ts";
import { InvariantChecker } from "../random/crash/invariants.ts";
import { type Fault, FaultInjector } from "../random/crash/fault_injector.ts";

const ADMIN: UserInfo = { name: "user", groups: ["system:masters"] };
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
  readonly artifacts = new FakeArtifacts();
  readonly convoy: StoreRecorder;
  target: StoreRecorder;
  /** The user's client for Convoy's API server. */
  readonly client: KubeClient;
  readonly targetClient: KubeClient;
  readonly invariants = new InvariantChecker(SECRET_VALUE, () => this.injector.phase);
  readonly #api;
  #admission: Awaited<ReturnType<typeof openAdmission>> | undefined;
  /** The target cluster. */
  cluster: SimCluster;
  readonly #processes = new Map<string, ConvoyProcess>();
  readonly #cleaned = new Set<string>();
  /** The last stored form of each Cluster, without the result of its search for untracked objects. */
  readonly #clusters = new Map<string, string>();
  #scanWrites = 0;
  #revision = 0;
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
    this.#api = createApiHandler({
      kinds: servedKinds(),
      storage: this.convoy.storage,
      clock,
      ...options.withAdmission && { admit: (...write) => this.#admission!.admit(...write) },
    });
    this.cluster = this.#createCluster();
    const stop = this.#stopManager;
    this.client = restartingClient(createKubeClient(inProcessTransport(this.#api, ADMIN), { clock }), stop);
    this.targetClient = restartingClient(createKubeClient(this.#connectTarget(), { clock }), stop);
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
    if (this.#processes.get("manager")?.dead !== false) return () => {};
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
    await simulation.client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: NS } });
    await simulation.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "c1-kubeconfig", namespace: NS },
      stringData: { kubeconfig: "c1" },
    });
    await simulation.apply<Cluster>(CLUSTERS, {
      apiVersion: API_VERSION,
      kind: "Cluster",
      metadata: { name: "c1", namespace: NS },
      spec: { kubeconfigSecretRef: { name: "c1-kubeconfig" } },
    });
    for (const object of UNRELATED_OBJECTS) {
      await simulation.targetClient.create(CONFIG_MAPS, object, { fieldManager: "other-manager" });
    }
    if (options.inOneProcess) simulation.#startProcess("manager", { roles: Object.values(ROLES).flat() });
    else if (!options.withoutProcesses) { for (const name of Object.keys(ROLES)) simulation.#startProcess(name); }
    return simulation;
  }

  /** Starts a process with leader election, which is not restarted. Its Lease is never idle, so use {@link runFor} with it. */
  startReplica(kind: "manager" | "observer", isSharded = true, otherRoles: Role[] = []): ConvoyProcess {
    const name = `${kind}-${this.#processes.size}`;
    const roles = [...ROLES[kind]!, ...otherRoles];
    this.#startProcess(name, { roles, election: { namespace: NS, isSharded }, onKilled() {} });
    return this.#processes.get(name)!;
  }

  #startProcess(name: string, overrides?: Partial<ProcessOptions>): void {
    if (this.#closed) return;
    const { clock, injector: tap, artifacts, options } = this;
    const process = new ConvoyProcess({
      name,
      roles: ROLES[name]!,
      clock,
      injector: tap,
      artifacts,
      logger: this.logs.logger,
      // A short resync interval forces reconciles while the caches are stale.
      resyncMs: options.fault?.kind === "stale" ? 5_000 : 600_000,
      connect: () => inProcessTransport(this.#api, { name, groups: ["system:masters"] }),
      connectTarget: () => this.#connectTarget(),
      ...(options.writeDelay ? { writeDelay: options.writeDelay } : {}),
      ...(options.withHeartbeats ? { heartbeatNamespace: NS } : {}),
      onKilled: () => {
        if (this.#downMs === Infinity || options.fault?.kind === "away") {
          this.#stopped.set(name, () => this.#startProcess(name, overrides));
        } else clock.after(this.#downMs, () => this.#startProcess(name, overrides));
      },
      ...overrides,
    });
    this.#processes.set(name, process);
  }

  /** Kills a process and restarts it after `ms`. */
  kill(name: "manager" | "observer", ms = RESTART_MS): void {
    this.#downMs = ms;
    this.#processes.get(name)!.die();
    this.#downMs = RESTART_MS;
  }

  /** Moves the wall clock of a running process. A negative value sets it back. */
  shiftWallClock(name: "manager" | "observer", ms: number): void {
    this.#processes.get(name)!.shiftWallClock(ms);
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

  #connectTarget(): Transport {
    const handle: ApiHandler["handle"] = async (request) => {
      const as = request.headers["impersonate-user"];
      const user = as ? { name: as, groups: ["system:authenticated"] } : ADMIN;
      try {
        return await this.cluster.handle({ ...request, user });
      } catch (error) {
        throw new TransportError(`Cannot reach the target: ${(error as Error).message}`);
      }
    };
    return inProcessTransport({ handle, close: () => Promise.resolve() }, ADMIN);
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
    return await this.client.apply<T>(resource, object as KubeObject, { fieldManager: "user", force: true });
  }

  /** Publishes a new revision in the status of the GitRepository `apps`. */
  async push(files: Record<string, string>): Promise<void> {
    const digest = this.artifacts.add(files);
    const revision = `main@sha1:${String(++this.#revision).padStart(4, "0")}`;
    const source = await this.apply<GitRepository>(GIT_REPOSITORIES, {
      apiVersion: API_VERSION,
      kind: "GitRepository",
      metadata: { name: "apps", namespace: NS },
      spec: { url: "https://example.test/apps.git" },
    });
    const { generation } = source.metadata;
    const lastUpdateTime = "2026-01-01T00:00:00Z";
    const ready = { type: "Ready", status: "True", reason: "Fetched", message: revision };
    await this.client.update(GIT_REPOSITORIES, {
      ...source,
      status: {
        artifact: { digest, revision, lastUpdateTime },
        observedGeneration: generation,
        conditions: [{ ...ready, observedGeneration: generation, lastTransitionTime: lastUpdateTime }],
      },
    } as GitRepository, { subresource: "status" });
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
  }

  async deleteRelease(): Promise<void> {
    await this.client.delete(RELEASES, { namespace: NS, name: "shop" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    for (const process of this.#processes.values()) process.die();
    this.client.close();
    this.targetClient.close();
    await this.#api.close();
    await this.#admission?.close();
    await this.cluster.close();
    await this.convoy.storage.close();
  }
}
