/** A hub whose Releases observe what a minimal imitation of Argo CD has deployed, in virtual time. @module */
import assert from "node:assert/strict";
import { type Application, APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, type ConfigMap, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import { ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { patch } from "../../harness/platform/patch.ts";
import { configMap } from "../../harness/manifests.ts";
import type { CommandResult } from "../../harness/run_convoy.ts";
import { SimulatedSet } from "../../harness/simulated_set.ts";
import { AUTOMATED, CASCADE, create, installKind, LOCAL } from "./argocd.ts";

const HOOK_FINALIZER = "pre-delete-finalizer.argocd.argoproj.io";

/** Argo CD runs on the cluster `prod`. Each application is a ConfigMap in the namespace `apps`. */
export class SimulatedArgoCd implements AsyncDisposable {
  /** Whether the imitation answers refresh requests and restores its finalizer. */
  isRunning = true;
  /** Called whenever the controllers are idle during a command. */
  onTick: (() => Promise<void>) | undefined;

  readonly #files: Record<string, string> = {};

  private constructor(readonly system: SimulatedSet, readonly cluster: KubeClient) {}

  static async start(): Promise<SimulatedArgoCd> {
    const system = await SimulatedSet.start({});
    await system.run("sync releaseset/web --wait");
    const { client } = system.platform.clusters["prod"]!;
    await installKind(client, APPLICATIONS);
    return new SimulatedArgoCd(system, client);
  }

  /** Commits a folder for each ConfigMap, and creates the ConfigMaps and their Application. */
  async deploy(
    name: string,
    maps = [name],
    destination: { server?: string; name?: string } = { server: LOCAL },
  ): Promise<void> {
    await this.push(Object.fromEntries(maps.map((map) => [`${map}/map.yaml`, configMap(map, { version: "1" })])));
    const { client } = this.system.platform.clusters[destination.name ?? "prod"]!;
    for (const map of maps) {
      const object = {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { namespace: "apps", name: map },
        data: { version: "1" },
      };
      await client.create(CONFIG_MAPS, object, { fieldManager: "argocd-controller" });
    }
    await create(this.cluster, APPLICATIONS, { namespace: "default", name, finalizers: [CASCADE, HOOK_FINALIZER] }, {
      spec: { destination, syncPolicy: { automated: AUTOMATED } },
      status: {
        sync: { status: "Synced" },
        resources: maps.map((name) => ({ kind: "ConfigMap", namespace: "apps", name })),
      },
    });
  }

  async push(files: Record<string, string>): Promise<void> {
    await this.system.push("1", Object.assign(this.#files, files));
    await this.system.run("sync gitrepo/apps --wait");
    await this.system.advance(10);
  }

  async observe(name: string, spec: object = {}): Promise<void> {
    await this.system.apply(RELEASES, name, { spec: { ...observingSpec(name), ...spec } });
    await this.system.advance(10);
  }

  readApplication(name: string): Promise<Application | undefined> {
    return ignoreNotFound(this.cluster.get<Application>(APPLICATIONS, { namespace: "default", name }));
  }

  async patchApplication(name: string, body: object): Promise<void> {
    await this.cluster.patch(APPLICATIONS, { namespace: "default", name }, { type: "merge", body });
  }

  readMap(name: string): Promise<ConfigMap> {
    return this.cluster.get<ConfigMap>(CONFIG_MAPS, { namespace: "apps", name });
  }

  /** Returns the tools that may apply the objects. */
  async listWriters(name: string, release = name): Promise<string[]> {
    const application = await this.readApplication(name);
    const { spec } = await this.system.client.get<Release>(RELEASES, { namespace: "default", name: release });
    const isSyncing = application?.spec.syncPolicy?.automated || application?.operation;
    return [...isSyncing ? ["Argo CD"] : [], ...spec.observeOnly ? [] : ["Convoy"]];
  }

  /** Runs a command, checks its exit code, and returns its standard error and output. */
  async run(line: string, code = 0): Promise<string> {
    const { err, out, code: actual } = await this.execute(line);
    assert.equal(actual, code, `convoy ${line}\n${err}\n${out}`);
    return `${err}\n${out}`;
  }

  /** Runs a command that ends after this number of writes, without seeing the response to the last one. */
  async execute(line: string, writes = Infinity): Promise<CommandResult> {
    using _ = patch(Http1Agent.prototype, "request", (send) =>
      async function (this: Http1Agent, request, ...rest) {
        if (writes === 0) throw new Error("interrupted");
        const response = await send.call(this, request, ...rest);
        if (request.method !== "GET" && !request.path.includes("dryRun") && --writes === 0) {
          throw new Error("interrupted");
        }
        return response;
      });
    const running = this.system.begin(line);
    await this.system.platform.settle();
    while (!running.result) {
      await this.onTick?.();
      if (this.isRunning) await this.#reconcile();
      await this.system.platform.advance(1000);
    }
    return running.result;
  }

  async #reconcile(): Promise<void> {
    for (const { metadata } of (await this.cluster.list(APPLICATIONS)).items) {
      if (metadata.annotations?.["argocd.argoproj.io/skip-reconcile"]) continue;
      const finalizers = [...new Set([...metadata.finalizers ?? [], HOOK_FINALIZER])];
      const annotations = { "argocd.argoproj.io/refresh": null };
      await this.patchApplication(metadata.name, { metadata: { finalizers, annotations } });
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.system[Symbol.asyncDispose]();
  }
}

export function observingSpec(path: string): object {
  return { cluster: { name: "prod" }, source: { git: { repository: "apps", path } }, observeOnly: true };
}
