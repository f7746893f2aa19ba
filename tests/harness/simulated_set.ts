/** Runs the CLI against the ReleaseSet `web` on the simulated clusters `staging` and `prod`, in virtual time. @module */
import assert from "node:assert/strict";
import {
  API_VERSION,
  CLUSTERS,
  CONFIG_MAPS,
  type ConfigMap,
  GIT_REPOSITORIES,
  RELEASE_SETS,
  type ReleaseSet,
  SECRETS,
} from "../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient, type KubeObject, type Resource } from "../../shared/kube/client/mod.ts";
import { FullInstallation, PROCESSES } from "./full_installation.ts";
import type { Platform } from "./platform/platform.ts";
import { startSimulatedPlatform } from "./platform/simulated.ts";
import { restartAtFetches, restartingTransport } from "./restarts.ts";
import { configMap, namespace } from "./manifests.ts";
import type { CommandResult } from "./run_convoy.ts";

export const SET = { namespace: "default", name: "web" };

/** Returns a step that selects the cluster of the same name. */
export function step(name: string, fields: object = {}): object {
  return { name, clusters: { names: [name] }, ...fields };
}

export class SimulatedSet implements AsyncDisposable {
  private constructor(
    readonly platform: Platform,
    readonly convoy: FullInstallation,
    private readonly cli: (args: readonly string[]) => Promise<CommandResult>,
  ) {}

  /** Commits version 1, and creates the set. Sources are fetched only on request. */
  static async start(
    strategy: object,
    source: object = { git: { repository: "apps", path: "web" } },
  ): Promise<SimulatedSet> {
    return await SimulatedSet.startClusters(["staging", "prod"], (system) => system.applySet(strategy, source));
  }

  /** @param prepare runs before the roles start */
  static async startClusters(
    names: string[],
    prepare?: (system: SimulatedSet) => Promise<void>,
  ): Promise<SimulatedSet> {
    const platform = await startSimulatedPlatform(names, true, { hasJitter: false });
    const convoy = await FullInstallation.start(platform, restartAtFetches);
    const system = new SimulatedSet(platform, convoy, await platform.connectCli(convoy.server, restartingTransport));
    await system.push("1");
    for (const [name, { kubeconfig }] of Object.entries(platform.clusters)) {
      await system.apply(SECRETS, name, { stringData: { kubeconfig } });
      await system.apply(CLUSTERS, name, { spec: { kubeconfigSecretRef: { name } } });
    }
    await system.apply(SECRETS, "endpoint", { stringData: { url: `${platform.receiver.url}/check` } });
    await system.apply(GIT_REPOSITORIES, "apps", { spec: { ...platform.sources.specs.git, interval: "24h" } });
    await prepare?.(system);
    for (const name of PROCESSES) convoy.startProcess(name);
    return system;
  }

  get client(): KubeClient {
    return this.convoy.client;
  }

  async apply(resource: Resource, name: string, fields: object): Promise<void> {
    const object = {
      apiVersion: resource.group ? API_VERSION : "v1",
      kind: resource.kind,
      metadata: { ...SET, name },
      ...fields,
    };
    await this.client.apply(resource, object as KubeObject, { fieldManager: "user", force: true });
  }

  applySet(strategy: object, source: object = { git: { repository: "apps", path: "web" } }): Promise<void> {
    const spec = { clusters: { names: ["staging", "prod"] }, template: { spec: { source } }, strategy };
    return this.apply(RELEASE_SETS, SET.name, { spec });
  }

  /** Commits a version of the application and returns the commit. The version `broken` cannot be rendered. */
  push(version: string, files: Record<string, string> = {}): Promise<string> {
    const manifest = version === "broken" ? "kind: [" : configMap("web", { version });
    return this.platform.sources.commit({ "web/ns.yaml": namespace(), "web/web.yaml": manifest, ...files });
  }

  read(): Promise<ReleaseSet> {
    return this.client.get<ReleaseSet>(RELEASE_SETS, SET);
  }

  /** Returns the versions on staging and prod, such as `2 1`. */
  async readVersions(): Promise<string> {
    const found = Object.values(this.platform.clusters).map(({ client }) =>
      ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, { namespace: "apps", name: "web" }))
    );
    return (await Promise.all(found)).map((map) => map?.data?.["version"] ?? "none").join(" ");
  }

  async advance(seconds: number): Promise<void> {
    const { clock } = this.platform;
    const end = clock.monotonic() + seconds * 1000;
    await this.platform.settle();
    while (clock.monotonic() < end) await this.platform.advance(end - clock.monotonic());
  }

  /** Starts a command, whose words are separated by spaces. It waits only while the test advances the time. */
  begin(line: string): { result?: CommandResult } {
    const running: { result?: CommandResult } = {};
    this.cli(line.split(" ")).then((result) => running.result = result);
    return running;
  }

  /** Runs a command to its end, checks its exit code, and returns its standard error and output. */
  async run(line: string, code = 0): Promise<string> {
    const running = this.begin(line);
    await this.platform.settle();
    while (!running.result) await this.platform.advance(1000);
    const text = [running.result.err, running.result.out].filter(Boolean).join("\n");
    assert.equal(running.result.code, code, `convoy ${line}\n${text}`);
    return text;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.convoy[Symbol.asyncDispose]();
    await this.platform[Symbol.asyncDispose]();
  }
}
