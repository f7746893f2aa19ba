/** A following root next to an imitation of Argo CD whose app of apps heals itself, in virtual time. @module */
import assert from "node:assert/strict";
import { type Application, APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, type ConfigMap, NAMESPACES } from "../../../shared/api/mod.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { patch } from "../../harness/platform/patch.ts";
import { type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { application, REPO_URL } from "../import/argocd.ts";
import { AUTOMATED, CASCADE, create, installKind, LOCAL } from "../switch/argocd.ts";
import { type Files, FollowingRoot } from "./root.ts";

const SKIP = "argocd.argoproj.io/skip-reconcile";
const REFRESH = "argocd.argoproj.io/refresh";
const DESTINATION = { server: LOCAL, namespace: "default" };
const AUTOMATED_POINTER = "/spec/syncPolicy/automated";
/**
 * Matches a patch with which `convoy switch` only extends its deadline, `until`, in the annotation
 * `convoy.kumodo.io/switch`. `execute` does not count such patches toward its limit on writes.
 */
const RENEWAL =
  /^\{"metadata":\{"resourceVersion":"\d+","annotations":\{"convoy.kumodo.io\/switch":"(\\.|[^"])*"\}\}\}$/;

/** The edit with which a parent leaves the stop of its children alone. */
export const IGNORES_STOP = {
  ignoreDifferences: [{
    group: "argoproj.io",
    kind: "Application",
    jsonPointers: [AUTOMATED_POINTER, "/metadata/finalizers", "/spec/destination/name"],
  }],
  syncPolicy: { automated: AUTOMATED, syncOptions: ["RespectIgnoreDifferences=true"] },
};

/** The files of an application with one ConfigMap. Its version is in its Application's spec, as the folder to deploy. */
export function app(name: string, version: string, spec: object = {}): Files {
  const fields = { destination: DESTINATION, syncPolicy: { automated: AUTOMATED }, ...spec };
  const manifest = application(name, { path: `${name}/${version}` }, fields, { finalizers: [CASCADE] });
  return { [`root/${name}.yaml`]: JSON.stringify(manifest), [`${name}/${version}/map.yaml`]: versioned(name, version) };
}

/** The Application `root` applies the folder `root`. Each Application applies the Applications and ConfigMaps in its folder, from JSON. */
export class SimulatedParents {
  /** Called before each round of the imitation during a command. */
  onTick: (() => Promise<void>) | undefined;
  /** The Applications that the imitation never refreshes. */
  readonly stuck = new Set<string>();
  /** Lets the specs of both tools say that they deploy an application. */
  mayOverlap = false;
  /** The paths that the last command has written to. */
  writes: string[] = [];
  root!: FollowingRoot;
  readonly cluster: KubeClient;
  readonly #uids = new Map<string, string>();

  constructor(readonly fleet: SimulatedFleet, private readonly files: Files) {
    this.cluster = fleet.platform.clusters["c1"]!.client;
  }

  async start(rootSpec: object): Promise<void> {
    await installKind(this.cluster, APPLICATIONS);
    await create(this.cluster, NAMESPACES, { name: "argocd" });
    const entry = application("root", {}, {
      destination: DESTINATION,
      syncPolicy: { automated: AUTOMATED },
      ...rootSpec,
    });
    await this.cluster.create(APPLICATIONS, entry as Application);
    await this.reconcile();
    this.root = await FollowingRoot.create(this.fleet, { tool: "ArgoCD", url: REPO_URL, objects: [entry], files: {} });
  }

  /** Commits, without waiting for either tool. */
  async commit(changes: Files): Promise<void> {
    Object.assign(this.files, changes);
    await this.fleet.commit(changes);
  }

  /** Commits, and lets both tools deploy. */
  async push(changes: Files): Promise<void> {
    await this.commit(changes);
    await this.settle();
  }

  async settle(): Promise<void> {
    for (let round = 0; round < 4; round++) {
      await this.reconcile();
      await this.fleet.run(5);
    }
  }

  /** Runs a command, checks its exit code, and returns its output. */
  async run(line: string, code = 0): Promise<string> {
    const result = await this.execute(line);
    assert.equal(result.code, code, `convoy ${line}\n${result.output}`);
    return result.output;
  }

  /** Runs a command that ends after this number of writes, without seeing the response to the last one. */
  async execute(line: string, limit = Infinity): Promise<{ code: number; output: string }> {
    const writes: string[] = this.writes = [];
    using _ = patch(Http1Agent.prototype, "request", (send) =>
      async function (this: Http1Agent, request, ...rest) {
        const isWrite = request.method !== "GET" && !request.path.includes("dryRun") &&
          !RENEWAL.test(String(request.body));
        if (writes.length >= limit) throw new Error("interrupted");
        const isLast = isWrite && writes.push(request.path.split("?")[0]!) === limit;
        const response = await send.call(this, request, ...rest);
        if (isLast) throw new Error("interrupted");
        return response;
      });
    const command = this.fleet.begin(line);
    await this.fleet.platform.settle();
    while (command.output === undefined) {
      await this.onTick?.();
      await this.reconcile();
      // After `limit` writes, all requests of the command fail. It then only waits for its timeouts, so time can
      // advance in larger steps.
      await this.fleet.run(writes.length >= limit ? 15 : 1);
    }
    return { code: command.code!, output: command.output };
  }

  /** Returns the tools that deploy each application, such as `{cart: "Convoy"}`. Fails if that is both. */
  async listWriters(): Promise<Record<string, string>> {
    const writers: Record<string, string> = {};
    for (const { metadata, spec } of await this.#list()) {
      writers[metadata.name] = spec.syncPolicy?.automated && !metadata.annotations?.[SKIP] ? "Argo CD" : "none";
    }
    for (const { convertedFrom, observeOnly } of Object.values(await this.root?.listSpecs() ?? {})) {
      const { name } = convertedFrom!;
      assert.ok(observeOnly || this.mayOverlap || writers[name] !== "Argo CD", `both tools deploy ${name}`);
      writers[name] = observeOnly ? writers[name] ?? "none" : "Convoy";
    }
    return writers;
  }

  patchApplication(name: string, body: object): Promise<Application> {
    return this.cluster.patch(APPLICATIONS, { namespace: "argocd", name }, { type: "merge", body });
  }

  /** Refreshes and syncs each Application. Fails if both tools deploy one, or if a ConfigMap has been deleted. */
  async reconcile(): Promise<void> {
    const names = new Set(["root"]);
    for (const name of names) {
      await this.sync(name);
      for (const { metadata } of await this.#list()) names.add(metadata.name);
    }
    await this.listWriters();
    const { items } = await this.cluster.list(CONFIG_MAPS, { namespace: "default" });
    const uids = new Map(items.map(({ metadata }) => [metadata.name, metadata.uid!]));
    for (const [name, uid] of this.#uids) assert.equal(uids.get(name), uid, `ConfigMap ${name} was deleted`);
    for (const [name, uid] of uids) this.#uids.set(name, uid);
  }

  async #list(): Promise<Application[]> {
    return (await this.cluster.list<Application>(APPLICATIONS)).items;
  }

  /** @param isRunning whether the sync has started before automated sync was turned off */
  async sync(name: string, isRunning = false): Promise<void> {
    const parent = await this.cluster.get<Application>(APPLICATIONS, { namespace: "argocd", name });
    if (parent.metadata.annotations?.[SKIP] || this.stuck.has(name)) return;
    if (isRunning) parent.spec.syncPolicy = { automated: AUTOMATED };
    const resources: object[] = [];
    for (const [path, text] of Object.entries(this.files)) {
      if (!text || !path.startsWith(`${parent.spec.source!.path}/`)) continue;
      const desired: Application & ConfigMap = JSON.parse(text);
      if (desired.kind !== APPLICATIONS.kind && desired.kind !== CONFIG_MAPS.kind) continue;
      const isSynced = await this.#apply(parent, desired);
      const { kind, metadata: { namespace, name } } = desired;
      const group = kind === APPLICATIONS.kind ? APPLICATIONS.group : undefined;
      resources.push({ group, kind, namespace, name, status: isSynced ? "Synced" : "OutOfSync" });
    }
    const status = JSON.stringify(resources).includes("OutOfSync") ? "OutOfSync" : "Synced";
    const reconciledAt = new Date(this.fleet.platform.clock.now()).toISOString();
    await this.patchApplication(name, {
      metadata: { annotations: { [REFRESH]: null } },
      status: { resources, sync: { status }, ...parent.metadata.annotations?.[REFRESH] && { reconciledAt } },
    });
  }

  /** Returns whether the object matches afterwards. Like `kubectl apply`, it keeps the fields that Git never had. */
  async #apply({ spec }: Application, desired: Application & ConfigMap): Promise<boolean> {
    const resource = desired.kind === APPLICATIONS.kind ? APPLICATIONS : CONFIG_MAPS;
    const live = await ignoreNotFound(this.cluster.get<Application & ConfigMap>(resource, desired.metadata));
    if (live && desired.spec && JSON.stringify(spec.ignoreDifferences ?? []).includes(AUTOMATED_POINTER)) {
      delete desired.metadata.finalizers;
      delete desired.spec.syncPolicy?.automated;
    }
    if (live && contains(live, desired)) return true;
    if (!spec.syncPolicy?.automated) return false;
    const options = { fieldManager: "argocd-controller" };
    if (live) await this.cluster.patch(resource, desired.metadata, { type: "merge", body: desired }, options);
    else await this.cluster.create(resource, desired, options);
    return true;
  }
}

function contains(live: unknown, desired: unknown): boolean {
  if (typeof desired !== "object" || desired === null) return live === desired;
  return Object.entries(desired).every(([key, value]) => contains(Object(live)[key], value));
}

/** Registers a test with the root `c1`. */
export function testParents(
  name: string,
  files: Files,
  run: (argo: SimulatedParents) => Promise<void>,
  rootSpec: object = IGNORES_STOP,
): void {
  testFleet(name, files, async (fleet) => {
    const argo = new SimulatedParents(fleet, { ...files });
    await argo.start(rootSpec);
    await run(argo);
  });
}
