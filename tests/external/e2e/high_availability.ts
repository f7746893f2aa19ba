/** Kills each pod of a highly available installation during a rollout, while a client writes. @module */
import assert from "node:assert/strict";
import { listShardHolders, type ShardHolder } from "../../../cli/cluster/shard_holders.ts";
import { clusterBucket, GIT_REPOSITORIES } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { type Lease, LEASES } from "../../../shared/kube/controller/mod.ts";
import { eventually } from "../../support/base/eventually.ts";
import type { Pod } from "../../support/node/pod_cluster.ts";
import { Application } from "./application.ts";
import { ETCD_MEMBERS, installEtcd } from "./example_etcd.ts";
import { Installation, waitFor } from "./installation.ts";
import type { Tools } from "./tools.ts";

const MAX_DELAY_MS = 30_000;
const LOOPS = ["controller-manager", "observer"];

/** With this role instead of cluster-admin, the test also shows that the chart's own roles are sufficient. */
const DEPLOYER_ROLE = `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: e2e-deployer, labels: {app.kubernetes.io/name: convoy, app.kubernetes.io/instance: fleet}}
rules:
- {apiGroups: ["", apps, batch], resources: [namespaces, deployments, jobs], verbs: ["*"]}
- {apiGroups: ["", apps], resources: [pods, replicasets], verbs: [get, list, watch]}`;

export async function testHighAvailability(t: Deno.TestContext, tools: Tools): Promise<void> {
  const { cluster } = tools;
  await using cleanup = new AsyncDisposableStack();
  await using convoy = await Installation.prepare(t, cluster, "fleet", "e2e-ha");
  await using app = new Application(tools, convoy.namespace, cluster.client);
  let servers: Pod[] = [];
  let baselineMs = 0;

  async function measureRollout(disruption?: () => Promise<unknown>): Promise<number> {
    await app.startRollout();
    const start = performance.now();
    await disruption?.();
    await app.finishRollout();
    return performance.now() - start;
  }

  /** Returns the shard that works on the application's Cluster, or the other one, once both have their share. */
  async function findPod(component: string, state: "owner" | "other"): Promise<Pod> {
    const pods = await convoy.readyPods(component, 2);
    const bucket = clusterBucket(`${convoy.namespace}/local`);
    let owner: ShardHolder | undefined;
    await waitFor(`two shards of the ${component}`, async () => {
      const lease = await cluster.client.get<Lease>(LEASES, {
        namespace: convoy.namespace,
        name: `convoy-${component}`,
      });
      const shards = listShardHolders(lease, component === "observer" ? "health" : "release").filter((
        { identity, buckets },
      ) => buckets.size > 0 && pods.some((pod) => identity.startsWith(pod.metadata.name)));
      owner = shards.find(({ buckets }) => buckets.has(bucket));
      return shards.length === 2 && owner !== undefined;
    });
    return pods.find((pod) => owner!.identity.startsWith(pod.metadata.name) === (state === "owner"))!;
  }

  async function losePods(...pods: Pod[]): Promise<void> {
    await using writer = new Writer(cluster.client, convoy.namespace);
    await writer.waitForWrite();
    const delayMs = Math.round(
      await measureRollout(() => Promise.all(pods.map((pod) => tools.killPod(pod)))) - baselineMs,
    );
    await writer.waitForWrite();
    const acknowledged = [...writer.acknowledged];
    const { items } = await cluster.client.list(GIT_REPOSITORIES, { namespace: convoy.namespace });
    const stored = new Set(items.map((item) => item.metadata.name));
    console.log(`delay: ${delayMs} ms, acknowledged writes: ${acknowledged.length}`);
    assert.deepEqual(acknowledged.filter((name) => !stored.has(name)), []);
    assert(delayMs < MAX_DELAY_MS, `The rollout was delayed by ${delayMs} ms`);
  }

  await convoy.step("two replicas of each process deploy a workload, with etcd over mutual TLS", async () => {
    await cluster.kubectl("create -f -", DEPLOYER_ROLE);
    await convoy.helm("install", {
      ...await installEtcd(tools, convoy.namespace, cleanup),
      localCluster: { clusterRole: "e2e-deployer" },
    });
    servers = await convoy.readyPods("apiserver", 2);
    baselineMs = await measureRollout();
    assert.equal(await convoy.kubectl("get pdb -o jsonpath={..disruptionsAllowed}"), "1 1 1");
  });

  for (const index of [0, 1]) {
    await convoy.step(`losing API server ${index + 1}`, async () => {
      await losePods(servers[index]!);
      await convoy.readyPods("apiserver", 2);
    });
  }

  for (const name of ETCD_MEMBERS) {
    await convoy.step(`losing ${name}`, async () => {
      await losePods(JSON.parse(await cluster.kubectl(`-n convoy-etcd get pod ${name} -o json`)));
      await cluster.kubectl(`-n convoy-etcd wait pod/${name} --for=create`);
      await cluster.kubectl(`-n convoy-etcd wait pod/${name} --for=condition=Ready --timeout=2m`);
    });
  }

  for (const component of LOOPS) {
    await convoy.step(
      `losing the ${component} that has the Cluster`,
      async () => losePods(await findPod(component, "owner")),
    );
  }

  await convoy.step("losing both other shards", async () => {
    await losePods(...await Promise.all(LOOPS.map((component) => findPod(component, "other"))));
  });

  await convoy.step("no failover produced a warning about the Release", async () => {
    assert.equal(await convoy.kubectl("get events --field-selector=involvedObject.kind=Release,type=Warning"), "");
  });

  await convoy.step("deleting Convoy's own namespace finishes and leaves the workload running", async () => {
    const before = await app.containers();
    await cluster.kubectl(`delete namespace ${convoy.namespace} --timeout=2m`);
    assert.deepEqual(await app.containers(), before);
  });
}

/** Creates objects until it is disposed, and records the name from each successful response. */
class Writer implements AsyncDisposable {
  readonly acknowledged: string[] = [];
  readonly #finished: Promise<unknown>;
  #stopped = false;

  constructor(client: KubeClient, namespace: string) {
    this.#finished = eventually(async () => {
      if (this.#stopped) return true;
      const { metadata } = await client.create(GIT_REPOSITORIES, {
        apiVersion: "convoy.kumodo.io/v1alpha1",
        kind: "GitRepository",
        metadata: { namespace, name: crypto.randomUUID() },
        spec: { url: "https://git.invalid/unused", suspend: true },
      });
      this.acknowledged.push(metadata.name);
    }, { timeout: Infinity, every: 50 });
  }

  async waitForWrite(): Promise<void> {
    const count = this.acknowledged.length;
    await waitFor("an acknowledged write", () => this.acknowledged.length > count);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped = true;
    await this.#finished;
  }
}
