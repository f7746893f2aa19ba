/** Opens the data directories that released versions wrote (see record.ts). @module */
import assert from "node:assert/strict";
import { basename, dirname, join } from "node:path";
import { type SimClusters, startSimClusters } from "../../apiserver/simcluster/mod.ts";
import { openStorage } from "../../apiserver/storage/mod.ts";
import { type RunningProcess, startProcess } from "../../cli/run/process.ts";
import { completeRunOptions } from "../../cli/run/run_options.ts";
import { silentLogger } from "../../shared/base/runtime/mod.ts";
import type { KubeClient, KubeObject } from "../../shared/kube/client/mod.ts";
import { readArchive } from "../support/sources/archive.ts";
import { startGitHttp } from "../support/sources/git_http.ts";
import { TestRepository } from "../support/sources/repository.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../harness/system.ts";
import { listObjects, STORED_KINDS } from "./state.ts";

export const FIXTURES = new URL("fixtures/", import.meta.url);
const TARGET_KINDS = [
  DEPLOYMENTS,
  CONFIG_MAPS,
  targetResource("", "v1", "pods", "Pod"),
  targetResource("", "v1", "secrets", "Secret"),
  targetResource("", "v1", "namespaces", "Namespace", false),
  targetResource("batch", "v1", "jobs", "Job"),
  targetResource("apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition", false),
];

export interface TargetObject extends KubeObject {
  data?: Record<string, string>;
  spec?: { replicas: number; template: { spec: { containers: { image: string }[] } } };
}

async function unpackFixture(name: string, dir: string): Promise<void> {
  for (const [path, bytes] of await readArchive(new URL(name, FIXTURES))) {
    await Deno.mkdir(dirname(join(dir, path)), { recursive: true });
    await Deno.writeFile(join(dir, path), bytes);
  }
  await new TestRepository(dir).git("clone", "--quiet", "--branch=main", "repository.bundle", "repository");
}

/** Points the store at this run's servers. Going through the API would change the objects' generations. */
async function rewriteAddresses(dir: string, gitUrl: string, sim: SimClusters): Promise<void> {
  const storage = await openStorage(`sqlite:${join(dir, "data/convoy.db")}`);
  for (const { key, value, revision } of (await storage.list("/")).items) {
    const rewritten = value.replaceAll(/http:\/\/127\.0\.0\.1:\d+(?=\/repository)/g, gitUrl)
      .replace(/"kubeconfig":"[^"]+"/, () => `"kubeconfig":"${btoa(sim.cluster(basename(key)).kubeconfig())}"`);
    if (rewritten !== value) await storage.update(key, rewritten, revision);
  }
  await storage.close();
}

export async function startConvoy(
  dir: string,
  role: string,
  podSettleMs?: number,
): Promise<RunningProcess & AsyncDisposable> {
  const options = completeRunOptions({
    role: [role],
    dataDir: join(dir, "data"),
    listen: "127.0.0.1:0",
    metricsListen: "none",
    issue: [],
    simclusters: "0",
    workersPerCluster: "8",
    resync: "600",
    logFormat: "text",
    logLevel: "info",
  });
  const running = await startProcess({ ...options, podSettleMs }, {
    logger: silentLogger,
    signal: new AbortController().signal,
  });
  return { ...running, [Symbol.asyncDispose]: running.stop };
}

export interface Fixture {
  dir: string;
  /** The stored objects as the released version served them. */
  recorded: Record<string, KubeObject>;
  repository: TestRepository;
  /** A client of the cluster `c1`. */
  target: KubeClient;
  /** Returns the objects on a target cluster, keyed by `KIND NAMESPACE/NAME`. */
  readTarget(cluster?: string): Promise<Record<string, TargetObject>>;
}

/** Unpacks a fixture, checks in a test step that it opens intact, and starts its Git server and clusters. */
export async function openFixture(t: Deno.TestContext, stack: AsyncDisposableStack, name: string): Promise<Fixture> {
  const dir = await Deno.makeTempDir({ prefix: "convoy-upgrade-" });
  stack.defer(() => Deno.remove(dir, { recursive: true }));
  await unpackFixture(name, dir);
  const recorded: Record<string, KubeObject> = JSON.parse(await Deno.readTextFile(join(dir, "objects.json")));

  await t.step("every stored object is served as the released version served it", async () => {
    await using server = await startConvoy(dir, "apiserver");
    assert.deepEqual(await listObjects(server.admin!, STORED_KINDS), recorded);
  });

  const git = stack.adopt(await startGitHttp(dir), (git) => git.close());
  const names = Object.values(recorded).filter(({ kind }) => kind === "Cluster").map(({ metadata }) => metadata.name);
  const sim = await startSimClusters({ names, dataDir: join(dir, "target"), delays: { ready: 0, job: 0 } });
  stack.defer(() => sim.close());
  const clients = new Map<string, KubeClient>();
  for (const name of names) {
    clients.set(
      name,
      stack.adopt(await sim.cluster(name).client(), (client) => client.close()),
    );
  }
  await rewriteAddresses(dir, git.url, sim);
  return {
    dir,
    recorded,
    repository: new TestRepository(join(dir, "repository")),
    target: clients.get("c1")!,
    async readTarget(cluster = "c1") {
      await sim.cluster(cluster).settled();
      return await listObjects(clients.get(cluster)!, TARGET_KINDS);
    },
  };
}
