/**
 * Runs all Convoy roles in the test process, with in-memory storage, simulated clusters and a Git repository.
 * @module
 */
import { join, relative } from "node:path";
import { startProcess } from "../../cli/run/process.ts";
import { completeRunOptions, type RunFlags } from "../../cli/run/run_options.ts";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  SECRETS,
} from "../../shared/api/mod.ts";
import type { Condition, KubeClient, KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { type Clock, type Logger, silentLogger, systemClock } from "../../shared/base/runtime/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { type Delays, type SimCluster, type SimClusters, startSimClusters } from "../../apiserver/simcluster/mod.ts";
import { TestRepository } from "../support/sources/repository.ts";
import { RESTART_MODE, restartingClient, withRestart } from "./restarts.ts";

export interface SystemOptions {
  /** @default ["c1"] */
  clusters?: string[];
  delays?: Partial<Delays>;
  flags?: Partial<RunFlags>;
  /** The entries of the file of `--namespace-limits`. */
  namespaceLimits?: object[];
  logger?: Logger;
  clock?: Clock;
}

/** Namespace of Convoy's objects in tests. */
export const NS = "default";

export const targetResource = (
  group: string,
  version: string,
  plural: string,
  kind: string,
  namespaced = true,
): Resource => ({
  group,
  version,
  plural,
  kind,
  namespaced,
});
export const DEPLOYMENTS = targetResource("apps", "v1", "deployments", "Deployment");
export const CONFIG_MAPS = targetResource("", "v1", "configmaps", "ConfigMap");

/** Starts Convoy and its target clusters. Use `await using` to stop them. */
export async function startSystem(options: SystemOptions = {}): Promise<System> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-system-" });
  const abort = new AbortController();
  const logger = options.logger ?? silentLogger;
  let sim: SimClusters | undefined;
  try {
    sim = await startSimClusters({
      names: options.clusters ?? ["c1"],
      delays: { ready: 20, job: 20, bind: 5, address: 5, ...options.delays },
      logger,
    });
    const limitsFile = join(dir, "namespace-limits.yaml");
    if (options.namespaceLimits) await Deno.writeTextFile(limitsFile, JSON.stringify(options.namespaceLimits));
    const runOptions = completeRunOptions({
      role: ["all"],
      storage: "memory",
      listen: "127.0.0.1:0",
      issue: [],
      // A relative path exposes bugs with subprocesses, such as git, that use another working directory.
      dataDir: relative(Deno.cwd(), join(dir, "data")),
      metricsListen: "127.0.0.1:0",
      simclusters: "0",
      workersPerCluster: "2",
      resync: "600",
      allowFileRepositories: true,
      logFormat: "text",
      logLevel: "info",
      ...options.namespaceLimits && { namespaceLimits: limitsFile },
      ...options.flags,
    });
    const running = await startProcess(runOptions, {
      logger,
      signal: abort.signal,
      clock: options.clock ?? systemClock,
    });
    const system = new System(
      dir,
      restartingClient(running.admin!),
      running.ready,
      sim,
      await TestRepository.create(dir),
      async () => {
        await running.stop();
        await sim!.close();
        await Deno.remove(dir, { recursive: true });
      },
    );
    for (const cluster of sim.clusters.values()) await system.addCluster(cluster.name, cluster.kubeconfig());
    return system;
  } catch (error) {
    abort.abort();
    await sim?.close();
    throw error;
  }
}

export class System {
  readonly #stop: () => Promise<void>;
  constructor(
    readonly dir: string,
    readonly client: KubeClient,
    readonly ready: { url?: string; kubeconfig?: string; metrics?: string },
    readonly sim: SimClusters,
    readonly repository: TestRepository,
    stop: () => Promise<void>,
  ) {
    this.#stop = stop;
    const commit = repository.commit.bind(repository);
    repository.commit = (...args) =>
      withRestart(async () => {
        const head = await commit(...args);
        if (RESTART_MODE === "down" && (await repository.git("branch", "--show-current")).trim() === "main") {
          await this.#untilFetched(head);
        }
        return head;
      });
  }

  /** Waits for the GitRepositories that poll `main` every second. */
  async #untilFetched(commit: string): Promise<void> {
    const isBehind = ({ spec, status }: GitRepository) =>
      spec.interval === "1s" && spec.url === this.repository.url && spec.ref?.branch === "main" && !spec.suspend &&
      !status?.conditions?.some((c) => c.status === "False") && !status?.artifact?.revision.endsWith(commit);
    const isFetched = async () => !(await this.client.list<GitRepository>(GIT_REPOSITORIES)).items.some(isBehind);
    await eventually(isFetched, { timeout: 60_000, every: 50, on: `the fetch of ${commit}` });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
  }

  cluster(name = "c1"): SimCluster {
    return this.sim.cluster(name);
  }

  /** Applies an object as a user. */
  async apply<T extends KubeObject>(resource: Resource, object: object): Promise<T> {
    return await this.client.apply<T>(resource, object as KubeObject, { fieldManager: "test", force: true });
  }

  /** Creates a Cluster and its kubeconfig Secret. */
  async addCluster(name: string, kubeconfig: string): Promise<Cluster> {
    await this.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: `${name}-kubeconfig`, namespace: NS },
      stringData: { kubeconfig },
    });
    return await this.apply<Cluster>(CLUSTERS, {
      apiVersion: API_VERSION,
      kind: "Cluster",
      metadata: { name, namespace: NS },
      spec: { kubeconfigSecretRef: { name: `${name}-kubeconfig` } },
    });
  }

  /** Applies a GitRepository that points to the test repository. */
  async addRepository(spec: Partial<GitRepository["spec"]> = {}, name = "apps"): Promise<GitRepository> {
    return await this.apply<GitRepository>(GIT_REPOSITORIES, {
      apiVersion: API_VERSION,
      kind: "GitRepository",
      metadata: { name, namespace: NS },
      spec: { url: this.repository.url, ref: { branch: "main" }, interval: "1s", ...spec },
    });
  }

  /** Applies a Release for a directory of the test repository. */
  async addRelease(name: string, options: { cluster?: string; path?: string; spec?: object } = {}): Promise<Release> {
    return await this.apply<Release>(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name, namespace: NS },
      spec: {
        cluster: { name: options.cluster ?? "c1" },
        source: { git: { repository: "apps", path: options.path ?? name } },
        ...options.spec,
      },
    });
  }

  async release(name: string): Promise<Release> {
    return await this.client.get<Release>(RELEASES, { namespace: NS, name });
  }

  async inventory(name: string): Promise<ReleaseInventory> {
    return await this.client.get<ReleaseInventory>(RELEASE_INVENTORIES, { namespace: NS, name });
  }

  /** Waits until the Release satisfies the predicate. The timeout error includes its conditions. */
  async until(name: string, predicate: (release: Release) => boolean, on: string, timeout = 60_000): Promise<Release> {
    let last: Release | undefined;
    return await eventually(async () => {
      last = await this.release(name);
      return predicate(last) ? last : undefined;
    }, { timeout, every: 20, on: `release ${name}: ${on}` }).catch((error) => {
      const seen = (last?.status?.conditions ?? []).map((c) => `${c.type}=${c.status} ${c.reason}: ${c.message}`).join(
        "\n  ",
      );
      throw new Error(`${error.message}\n  ${seen}`);
    });
  }

  /** Waits until all four conditions are True and the current generation has been observed. */
  async untilRolledOut(name: string, timeout?: number): Promise<Release> {
    return await this.until(
      name,
      (release) => CONDITION_TYPES.every((s) => hasCondition(release, s, "True")) && isObserved(release),
      "all four conditions True",
      timeout,
    );
  }
}

const CONDITION_TYPES = ["Applied", "InSync", "Healthy", "RolloutSucceeded"];

export function condition(release: Release, type: string): Condition | undefined {
  return release.status?.conditions?.find((c) => c.type === type);
}

/** Whether a condition has the given status and, if specified, the given reason. */
export function hasCondition(release: Release, type: string, status: string, reason?: string): boolean {
  const found = condition(release, type);
  return found?.status === status && (reason === undefined || found.reason === reason);
}

const isObserved = (release: Release) => release.status?.observedGeneration === release.metadata.generation;
