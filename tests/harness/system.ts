/**
 * Runs `convoy run --role=all` in the test process, in real time and over sockets, with simulated clusters and a Git
 * repository. It is for tests of flags, transports and outside programs. Other scenarios use `virtual_system.ts`.
 * @module
 */
import { join, relative } from "node:path";
import { startProcess } from "../../cli/run/process.ts";
import { completeRunOptions, type RunFlags } from "../../cli/run/run_options.ts";
import { API_VERSION, GIT_REPOSITORIES, type GitRepository } from "../../shared/api/mod.ts";
import type { KubeClient, Resource } from "../../shared/kube/client/mod.ts";
import { type Clock, type Logger, silentLogger, systemClock } from "../../shared/base/runtime/mod.ts";
import { eventually } from "../support/base/mod.ts";
import type { Delays } from "../../apiserver/simcluster/types.ts";
import type { SimCluster } from "../../apiserver/simcluster/cluster.ts";
import { type SimClusters, startSimClusters } from "../../apiserver/simcluster/mod.ts";
import { TestRepository } from "../support/sources/repository.ts";
import { HubUser, NS } from "./hub_user.ts";
import { useQuickGit } from "./quick_git.ts";
import { RESTART_MODE, restartingClient, withRestart } from "./restarts.ts";
import { getWaitLimit } from "../support/base/test_time.ts";

export interface SystemOptions {
  /** @default ["c1"] */
  clusters?: string[];
  delays?: Partial<Delays>;
  /** The version that the clusters report. */
  kubeVersion?: string | undefined;
  flags?: Partial<RunFlags>;
  /** The entries of the file of `--namespace-limits`. */
  namespaceLimits?: object[];
  logger?: Logger;
  clock?: Clock;
  /**
   * If true, commands such as `convoy wait` succeed only after new Pods have stayed up for 30 seconds, as in
   * production. Otherwise the Pods must stay up for only `SHORT_SETTLE_MS`.
   */
  hasRealSettling?: boolean;
}

export { condition, hasCondition, NS } from "./hub_user.ts";

export const SHORT_DELAYS: Delays = { ready: 20, job: 20, bind: 5, address: 5 };

/** How long new Pods must stay up in tests. With the default, each wait for a rollout would take 30 real seconds. */
export const SHORT_SETTLE_MS = 200;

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
      delays: { ...SHORT_DELAYS, ...options.delays },
      kubeVersion: options.kubeVersion,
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
    const podSettleMs = options.hasRealSettling ? undefined : SHORT_SETTLE_MS;
    const running = await startProcess({ ...runOptions, podSettleMs }, {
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

export class System extends HubUser {
  readonly #stop: () => Promise<void>;
  constructor(
    readonly dir: string,
    client: KubeClient,
    readonly ready: { url?: string; kubeconfig?: string; metrics?: string },
    readonly sim: Pick<SimClusters, "cluster" | "clusters">,
    readonly repository: TestRepository,
    stop: () => Promise<void>,
  ) {
    super(client);
    useQuickGit(dir);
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
    await eventually(isFetched, { timeout: getWaitLimit(60_000), every: 50, on: `the fetch of ${commit}` });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stop();
  }

  cluster(name = "c1"): SimCluster {
    return this.sim.cluster(name);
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
}
