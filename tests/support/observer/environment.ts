/**
 * An in-process environment for the drift and health tests, with Convoy's API server, a target API server and a fake
 * clock. The test takes the place of the Release controller and of the target cluster's controllers.
 * @module
 */
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  NAMESPACES,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSpec,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { kindDefinitions } from "../../../apiserver/convoy/mod.ts";
import { applyObject, desiredObject, resolveObjectNamespace } from "../../../shared/cluster/apply/mod.ts";
import { builtinKinds } from "../../../apiserver/builtin/mod.ts";
import {
  entryId,
  managedEntries,
  type ManagedEntry,
  type MembershipEntry,
  membershipWriter,
} from "../../../shared/status/inventory/mod.ts";
import {
  createKubeClient,
  type KubeClient,
  parseApiVersion,
  type Transport,
  TransportError,
  type Unstructured,
} from "../../../shared/kube/client/mod.ts";
import { createApiHandler, inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { putRender } from "../../../shared/render/pipeline/mod.ts";
import { createMetrics } from "../../../shared/base/runtime/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import type { Role } from "../../../shared/role/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { createWriterDeps } from "../../../shared/status/release/mod.ts";
import type { Target } from "../../../shared/cluster/target/mod.ts";
import { BareHub } from "../../harness/bare_hub.ts";
import { Installation } from "../../harness/installation.ts";
import type { ConvoyProcess } from "../../harness/process.ts";
import { eventually } from "../base/mod.ts";
import { errorResponse, getKey, getResource, getWave, NS, setApplied } from "./fixtures.ts";

export { availableStatus, configMap, crd, custom, deployment, getResource, NS } from "./fixtures.ts";

const ADMIN = { name: "admin", groups: ["system:masters"] };
const CORE = new Set(["/Namespace", "/Secret", "/ConfigMap", "/Event", "coordination.k8s.io/Lease"]);

/** A request that was sent to the target cluster. */
export interface RecordedRequest {
  method: string;
  path: string;
  watch: boolean;
}

/** The environment of one test. Declare it with `await using` to shut it down. */
export class ObserverEnvironment {
  /** The Secret data that new Renders record as looked up by their chart. */
  lookedUpSecrets: string[] | undefined;
  readonly clock = new FakeClock();
  /** The requests sent to the target cluster. Tests may clear this list. */
  readonly requests: RecordedRequest[] = [];
  /** The recorded events, each formatted as `Reason: message`. */
  readonly events: string[] = [];
  #down = false;
  #frozen = false;
  /** Intercepts requests to the target cluster. If it returns an error, the request fails with that error. */
  rejectRequest:
    | ((request: { method: string; path: string }) => { code: number; message: string } | undefined)
    | undefined;
  /** It validates only against the schemas, so that a test can store what an older version has accepted. */
  readonly #hub = new BareHub({
    clock: this.clock,
    kinds: [...builtinKinds(({ group, kind }) => CORE.has(`${group}/${kind}`)), ...kindDefinitions()],
  });
  readonly #targetStore = new MemoryStorage();
  readonly #cluster;
  readonly #transports = new Set<Transport>();
  readonly client: KubeClient;
  readonly target: KubeClient;
  readonly #process: ConvoyProcess;
  readonly #roles: Promise<void>[] = [];
  #runs = new AbortController();
  readonly #writer;

  constructor() {
    const { clock } = this;
    this.#cluster = createApiHandler({
      kinds: builtinKinds(),
      storage: this.#targetStore,
      clock,
      serveCrds: true,
    });
    this.target = createKubeClient(inProcessTransport(this.#cluster, ADMIN), { clock });
    const c1 = { kubeconfig: "x", connect: () => this.#connect() };
    const installation = new Installation({ clock, clusters: { c1 } }, (name) => this.#hub.connect(name));
    this.#process = installation.launch("observer", {
      roles: [],
      artifacts: this.#hub.artifacts,
      events: { event: (_about, _type, reason, message) => void this.events.push(`${reason}: ${message}`) },
      roleOptions: { workers: 4 },
    });
    this.client = this.#process.context.client;
    this.#writer = createWriterDeps({ client: this.client, metrics: createMetrics({ process: false }) });
  }

  /** Creates the namespaces, the Cluster and its kubeconfig Secret. */
  async setUp(): Promise<void> {
    for (const client of [this.client, this.target]) {
      await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: NS } });
    }
    const secret: Secret = {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "c1", namespace: NS },
      data: { kubeconfig: btoa("x") },
    };
    await this.client.create(SECRETS, secret);
    await this.client.create<Cluster>(CLUSTERS, {
      apiVersion: API_VERSION,
      kind: "Cluster",
      metadata: { name: "c1", namespace: NS },
      spec: { kubeconfigSecretRef: { name: "c1" } },
    } as Cluster);
  }

  /** Starts the roles, which run until {@link stop} is called. */
  start(...roles: Role[]): void {
    const { signal } = this.#runs;
    this.#roles.push(...roles.map((role) => role.run({ ...this.#process.context, signal })));
  }

  /** Stops the roles and waits for them to exit. Their process keeps its caches. */
  async stop(): Promise<void> {
    this.#runs.abort();
    this.#runs = new AbortController();
    await Promise.all(this.#roles.splice(0));
  }

  /** Creates a Release with a default cluster and source. */
  async createRelease(name: string, spec: Partial<ReleaseSpec> = {}): Promise<Release> {
    return await this.client.create<Release>(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name, namespace: NS },
      spec: { cluster: { name: "c1" }, source: { git: { repository: "r", path: "." } }, ...spec } as ReleaseSpec,
    });
  }

  /** Starts a rollout by storing the Render, the status and the inventory. Returns the renderRef. */
  async startRollout(name: string, ...objects: object[]): Promise<string> {
    const release = await this.get(name);
    const { renderRef, size } = await putRender(
      this.client,
      release,
      "main@1",
      objects as Unstructured[],
      { lookedUpSecrets: this.lookedUpSecrets },
    );
    await this.status(name, (status) => {
      status.renders = [...(status.renders ?? []).filter((r) => r.renderRef !== renderRef), {
        renderRef,
        revision: "main@1",
        time: "2026-01-01T00:00:00Z",
        size,
        objects: objects.length,
        rollout: (status.renders?.length ?? 0) + 1,
      }];
      status.waves = [];
      setApplied(status, "Unknown", "Progressing");
    });
    const old = await this.inventory(name).catch(() => undefined);
    const entries = (objects as Unstructured[]).map((object): MembershipEntry => {
      const { group, version } = parseApiVersion(object.apiVersion);
      const namespace = resolveObjectNamespace(object, release, { namespaced: object.kind !== "Namespace" });
      return {
        group,
        kind: object.kind,
        namespace,
        name: object.metadata.name,
        version,
        renderRef,
        wave: getWave(object),
      };
    });
    const desiredIds = new Set(entries.map(entryId));
    const stale = managedEntries(old).filter((m) => !desiredIds.has(entryId(m))).map((
      m: ManagedEntry,
    ): MembershipEntry => ({
      group: m.group,
      kind: m.kind,
      namespace: m.namespace,
      name: m.name,
      version: m.version ?? "",
      renderRef: m.renderRef,
      wave: m.wave ?? 0,
    }));
    await membershipWriter.run({ writer: this.#writer, release, inventory: old, entries: [...entries, ...stale] });
    return renderRef;
  }

  /** Applies the objects to the target cluster without updating the Release's status. */
  async apply(name: string, ...objects: object[]): Promise<void> {
    const release = await this.get(name);
    const target = { client: this.target } as unknown as Target;
    for (const object of objects as Unstructured[]) {
      const resource = getResource(object);
      const outcome = await applyObject(target, resource, desiredObject(object, release, resource), release);
      if (outcome.kind === "conflict") throw new Error(`conflict with ${outcome.owner}`);
    }
  }

  /** Records in the Release's status that the Render is fully applied. */
  async markApplied(name: string, renderRef: string): Promise<void> {
    await this.status(name, (status) => {
      status.renderRef = renderRef;
      setApplied(status, "True", "Applied");
    });
  }

  /** Simulates a complete rollout of the objects and returns the renderRef. */
  async rollOut(name: string, ...objects: object[]): Promise<string> {
    const ref = await this.startRollout(name, ...objects);
    await this.apply(name, ...objects);
    await this.markApplied(name, ref);
    return ref;
  }

  /** Updates the status fields that the Release controller owns. */
  async status(name: string, change: (status: NonNullable<Release["status"]>) => void): Promise<void> {
    const status: NonNullable<Release["status"]> = structuredClone((await this.get(name)).status ?? {});
    change(status);
    const { conditions, healthSummary: _, ...rest } = status;
    await this.client.patch(RELEASES, { namespace: NS, name }, {
      type: "apply",
      force: true,
      body: {
        apiVersion: API_VERSION,
        kind: "Release",
        metadata: { name, namespace: NS },
        status: { ...rest, conditions: (conditions ?? []).filter((c) => c.type === "Applied") },
      },
    }, { fieldManager: "convoy-release-controller", subresource: "status" });
  }

  /** Reads a Release from the API server. */
  get(name: string): Promise<Release> {
    return this.client.get<Release>(RELEASES, { namespace: NS, name });
  }

  /** Reads a ReleaseInventory from the API server. */
  inventory(name: string): Promise<ReleaseInventory> {
    return this.client.get<ReleaseInventory>(RELEASE_INVENTORIES, { namespace: NS, name });
  }

  /** Returns a Release condition as `Status/Reason`, together with its message. */
  async condition(name: string, type: string): Promise<{ text: string; message: string } | undefined> {
    const c = findCondition((await this.get(name)).status?.conditions, type);
    return c && { text: `${c.status}/${c.reason}`, message: c.message };
  }

  /** Returns the inventory entry for an object given as `Kind/name`. */
  async entry(name: string, object: string) {
    const inventory = await this.inventory(name);
    return inventory.inventory?.find((e) => `${e.kind}/${e.name}` === object);
  }

  /** Advances the clock until `condition` returns a truthy value, by at most one minute. */
  async until<T>(description: string, condition: () => T | Promise<T>, stepMs = 100): Promise<NonNullable<T>> {
    return await eventually(async () => {
      await this.advance(stepMs);
      return await condition();
    }, { on: description, timeout: 60_000, every: 0, clock: this.clock });
  }

  /** Waits for a condition of the Release, given as `Status/Reason`. */
  async untilCondition(name: string, type: string, text: string): Promise<string> {
    const found = await this.until(`${type} ${text} of ${name}`, async () => {
      const c = await this.condition(name, type);
      if (c?.text !== text) throw new Error(`the condition is ${c?.text}: ${c?.message}`);
      return c;
    });
    return found.message;
  }

  /** Advances the clock in small steps and lets pending tasks run after each. */
  async advance(ms: number, step = 100): Promise<void> {
    for (let stale = ms; stale > 0; stale -= step) {
      await this.clock.advance(Math.min(step, stale));
      for (let i = 0; i < 3; i++) await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Simulates a manual edit of an object on the target cluster. */
  async edit(
    object: { apiVersion: string; kind: string; metadata: { name: string } },
    patch: object,
    fieldManager = "edit",
  ): Promise<void> {
    await this.target.patch(getResource(object), getKey(object), { type: "merge", body: patch }, { fieldManager });
  }

  /** Updates an object's status, as a controller on the target cluster would. */
  async setObjectStatus(
    object: { apiVersion: string; kind: string; metadata: { name: string } },
    status: object,
  ): Promise<void> {
    await this.target.patch(getResource(object), getKey(object), { type: "merge", body: { status } }, {
      fieldManager: "kcm",
      subresource: "status",
    });
  }

  /** Creates a CRD on the target cluster and waits until it is served. */
  async addCrd(crd: { apiVersion: string; kind: string; metadata: { name: string } }): Promise<void> {
    await this.target.create(getResource(crd), crd);
    await this.#cluster.settled();
  }

  /** Starts or ends a simulated outage of the target cluster. */
  set down(down: boolean) {
    this.#down = down;
    if (down) this.endWatches();
  }

  /** Closes the open watches, which the client then opens again. */
  endWatches(): void {
    for (const transport of this.#transports) transport.close();
    this.#transports.clear();
  }

  /** Drops all further watch events from the target cluster. Other requests still succeed. */
  freezeWatches(): void {
    this.#frozen = true;
  }

  /** Delivers watch events again. The dropped events are not replayed. */
  resumeWatches(): void {
    this.#frozen = false;
  }

  /** The requests to the target cluster other than watches, each formatted as `METHOD path`. */
  get nonWatchRequests(): string[] {
    return this.requests.filter((r) => !r.watch).map((r) => `${r.method} ${r.path.split("?")[0]}`);
  }

  #connect(): Transport {
    let inner: Transport | undefined;
    const current = () => {
      if (this.#down) throw new TransportError("Cannot reach the test's target: it is down");
      if (!inner || !this.#transports.has(inner)) {
        this.#transports.add(inner = inProcessTransport(this.#cluster, ADMIN));
      }
      return inner;
    };
    return {
      server: "the test's target",
      request: async (request) => {
        this.requests.push({
          method: request.method,
          path: request.path,
          watch: /[?&]watch=(true|1)/.test(request.path),
        });
        const transport = current();
        const rejection = this.rejectRequest?.(request);
        if (rejection) return errorResponse(rejection.code, rejection.message);
        const response = await transport.request(request);
        if (!/[?&]watch=(true|1)/.test(request.path)) return response;
        return { ...response, lines: () => this.#dropWhileFrozen(response.lines()) };
      },
      close: () => inner?.close(),
    } as Transport;
  }

  async *#dropWhileFrozen(lines: AsyncIterable<string>): AsyncGenerator<string> {
    for await (const line of lines) if (!this.#frozen) yield line;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    this.#process.die();
    this.target.close();
    await this.#hub[Symbol.asyncDispose]();
    await this.#cluster.close();
    await this.#targetStore.close();
  }
}

/** Creates a test environment with one target cluster. */
export async function createEnvironment(): Promise<ObserverEnvironment> {
  const env = new ObserverEnvironment();
  await env.setUp();
  return env;
}
