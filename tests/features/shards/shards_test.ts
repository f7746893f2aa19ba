/** Tests sharded replicas on a virtual clock. All Cluster objects lead to one simulated cluster. */
import type { Role } from "../../../shared/role/mod.ts";
import assert from "node:assert/strict";
import * as api from "../../../shared/api/mod.ts";
import { sleep } from "../../../shared/base/runtime/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { findCondition, runLeaderElection, whenAborted } from "../../../shared/kube/controller/mod.ts";
import type { ConvoyProcess } from "../../harness/process.ts";
import { Simulation } from "../../harness/simulation.ts";
import { job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { readCondition } from "../../harness/simulated_release.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";

const NAMES = Array.from({ length: 12 }, (_, i) => `app${i}`);
/** Long enough for a replica to join and for buckets to move. */
const JOIN_MS = 12_000;

async function addRelease(simulation: Simulation, name: string, spec: object = {}, cluster = name): Promise<void> {
  const header = (kind: string, name: string) => ({
    apiVersion: api.API_VERSION,
    kind,
    metadata: { name, namespace: "default" },
  });
  await simulation.apply(api.CLUSTERS, {
    ...header("Cluster", cluster),
    spec: { kubeconfigSecretRef: { name: "c1-kubeconfig" } },
  });
  await simulation.apply(api.RELEASES, {
    ...header("Release", name),
    spec: { cluster: { name: cluster }, source: { git: { repository: "apps", path: name } }, ...spec },
  });
}

/** Each application has a hook, a workload, and a ConfigMap that the next version prunes. */
function applications(version: string, names = NAMES): Record<string, string> {
  return Object.fromEntries(names.flatMap((name) => [
    [`${name}/hook.yaml`, job(`${name}-hook`, { "convoy.kumodo.io/hook": "PreApply" })],
    [`${name}/app.yaml`, deployment(name, { image: `img:${version}`, namespace: "default" })],
    [`${name}/config.yaml`, configMap(`${name}-${version}`, {}, "default")],
  ]));
}

async function start(managers: number) {
  const simulation = await Simulation.start({ withoutProcesses: true });
  const replicas = Array.from({ length: managers }, () => simulation.startReplica("manager"));
  const observers = [simulation.startReplica("observer"), simulation.startReplica("observer")];
  await simulation.runFor(JOIN_MS);
  return { simulation, replicas, observers, [Symbol.asyncDispose]: () => simulation[Symbol.asyncDispose]() };
}

const bucketsOf = (replica: ConvoyProcess) => replica.shard!.buckets;

function assertOneOwner(replicas: readonly ConvoyProcess[]): number {
  const owned = replicas.filter(({ dead }) => !dead).flatMap((replica) => [...bucketsOf(replica)]);
  assert.equal(new Set(owned).size, owned.length, "two replicas work on one bucket");
  return owned.length;
}

async function assertRolledOut(simulation: Simulation, revision: number): Promise<void> {
  for (const { metadata, status } of (await simulation.client.list<api.Release>(api.RELEASES)).items) {
    assert.equal(status?.source?.revision, `main@sha1:000${revision}`, metadata.name);
    for (const type of ["Applied", "InSync", "Healthy", "RolloutSucceeded"]) {
      assert.equal(findCondition(status?.conditions, type)?.status, "True", `${metadata.name} ${type}`);
    }
  }
}

/** Returns the names of the target's objects of one resource, once for each change of this type. */
function listChanges({ target }: Simulation, plural: string, type: string): string[] {
  return target.changes.filter((change) => change.type === type && change.key.includes(`/${plural}/default/app`))
    .map(({ key }) => key.split("/").at(-1)!).sort();
}

/** Returns the name of a Cluster that this replica has. */
function findCluster(replica: ConvoyProcess): string {
  return NAMES.find((name) => bucketsOf(replica).has(api.clusterBucket(`default/${name}`)))!;
}

Deno.test("a replica caches only its share, and one that joins takes buckets without moving any other", async () => {
  await using fleet = await start(2);
  const { simulation, replicas } = fleet;
  await simulation.push(applications("1"));
  for (const name of NAMES) await addRelease(simulation, name);
  await simulation.runFor(20_000);
  await assertRolledOut(simulation, 1);

  const before = replicas.map(bucketsOf);
  replicas.push(simulation.startReplica("manager"));
  await simulation.runFor(JOIN_MS, () => assertOneOwner(replicas));
  assert.equal(assertOneOwner(replicas), api.BUCKETS);
  for (const [i, buckets] of before.entries()) assert.ok(bucketsOf(replicas[i]!).isSubsetOf(buckets));
  for (const replica of replicas) {
    const share = NAMES.filter((name) => bucketsOf(replica).has(api.clusterBucket(`default/${name}`))).sort();
    assert.ok(share.length > 0 && bucketsOf(replica).size > api.BUCKETS / 4);
    const query = { buckets: api.formatBuckets(bucketsOf(replica)) };
    for (const resource of api.BUCKETED) {
      const served = (await simulation.client.list(resource, query)).items;
      for (const objects of [served, [...replica.shard!.for(resource).list()]]) {
        assert.deepEqual(objects.map(({ metadata }) => metadata.name).filter((name) => name !== "c1").sort(), share);
      }
    }
    assert.equal(replica.shard!.listedReleases.size, share.length);
  }
  assert.deepEqual(simulation.logs.programmingErrors, []);
});

Deno.test("shares are even, and smaller for the replica that also runs the unsharded roles", async () => {
  await using simulation = await Simulation.start({ withoutProcesses: true });
  const unsharded: Role = { name: "other", group: "controller-manager", run: ({ signal }) => whenAborted(signal) };
  const replicas: ConvoyProcess[] = [];
  const settle = async (ms: number) => {
    await simulation.runFor(ms, () => assertOneOwner(replicas));
    assert.equal(assertOneOwner(replicas), api.BUCKETS);
    return replicas.filter(({ dead }) => !dead).map((replica) => bucketsOf(replica).size);
  };
  const join = async () => {
    const before = replicas.map(bucketsOf);
    replicas.push(simulation.startReplica("manager", true, [unsharded]));
    const sizes = await settle(JOIN_MS);
    for (const [i, buckets] of before.entries()) assert.ok(bucketsOf(replicas[i]!).isSubsetOf(buckets));
    return sizes;
  };
  assert.deepEqual(await join(), [256]);
  assert.deepEqual(await join(), [112, 144]);
  assert.deepEqual(await join(), [64, 96, 96]);
  replicas[0]!.die();
  assert.deepEqual((await settle(20_000)).sort(), [112, 144]);
  while (replicas.length < 10) await join();
  assert.deepEqual((await settle(0)).sort(), [0, ...Array(8).fill(32)]);
  assert.deepEqual(simulation.logs.programmingErrors, []);
});

Deno.test("replicas that join, stop and die during rollouts lose no object and run no hook twice", async () => {
  await using fleet = await start(2);
  const { simulation, replicas, observers } = fleet;
  const check = () => [replicas, observers].forEach(assertOneOwner);
  await simulation.push(applications("1"));
  for (const name of NAMES) await addRelease(simulation, name);
  await simulation.runFor(20_000, check);

  const disturbances = [
    () => [replicas.push(simulation.startReplica("manager")), observers.push(simulation.startReplica("observer"))],
    () => [replicas[0]!.terminate(), observers[0]!.terminate()],
    () => [replicas[1]!.die(), observers[1]!.die()],
  ];
  for (const [i, disturb] of disturbances.entries()) {
    await simulation.push(applications(`${i + 2}`));
    await simulation.runFor(500, check);
    disturb();
    await simulation.runFor(20_000, check);
    for (const group of [replicas, observers]) assert.equal(assertOneOwner(group), api.BUCKETS, `after step ${i}`);
    await simulation.runFor(20_000, check);
    await assertRolledOut(simulation, i + 2);
  }
  const each = (...suffixes: string[]) => NAMES.flatMap((name) => suffixes.map((s) => `${name}-${s}`)).sort();
  assert.deepEqual(listChanges(simulation, "jobs", "CREATE"), each("hook", "hook", "hook", "hook"));
  assert.deepEqual(listChanges(simulation, "configmaps", "DELETE"), each("1", "2", "3"));
  assert.deepEqual(listChanges(simulation, "deployments", "DELETE"), []);
  assert.deepEqual(simulation.logs.programmingErrors, []);
});

Deno.test("spec.dependsOn orders rollouts and deletions across shards, and a cycle is reported", async () => {
  await using fleet = await start(2);
  const { simulation } = fleet;
  const [here, there] = fleet.replicas.map(findCluster);
  const after = (name: string) => ({ dependsOn: [{ name }] });
  const readApplied = (name: string) => readCondition(simulation, "Applied", name);
  await simulation.push({ ...applications("broken", ["appdb"]), ...applications("1", ["appweb", "appbase"]) });
  await addRelease(simulation, "appweb", after("appdb"), here);
  await simulation.runFor(5_000);
  assert.match(await readApplied("appweb"), /^Unknown WaitingForDependency: .*appdb \(not found/);
  await addRelease(simulation, "appdb", {}, there);
  await simulation.runFor(10_000);
  assert.match(await readApplied("appweb"), /^Unknown WaitingForDependency: .*appdb \((Healthy|Applied) is/);
  await simulation.push(applications("1", ["appdb", "appweb", "appbase"]));
  await simulation.runFor(30_000);
  await assertRolledOut(simulation, 2);

  await addRelease(simulation, "appbase", after("appweb"), there);
  await addRelease(simulation, "appdb", { clusterWave: 1 }, there);
  await simulation.runFor(5_000);
  assert.match(await readApplied("appweb"), /DependencyCycle: .*appweb -> appdb -> appbase \(in the lower cluster/);
  await addRelease(simulation, "appbase", {}, there);
  await simulation.runFor(10_000);

  const web = { namespace: "default", name: "appweb" };
  const setFinalizers = (finalizers: string[]) =>
    simulation.targetClient.patch(DEPLOYMENTS, web, { type: "merge", body: { metadata: { finalizers } } });
  await setFinalizers(["example.test/keep"]);
  for (const name of ["appweb", "appdb"]) await simulation.client.delete(api.RELEASES, { ...web, name });
  await simulation.runFor(20_000);
  assert.match(await readApplied("appdb"), /Waiting for dependents that are also being deleted: appweb/);
  assert.deepEqual(listChanges(simulation, "deployments", "DELETE"), []);
  await setFinalizers([]);
  await simulation.runFor(30_000);
  assert.deepEqual(listChanges(simulation, "deployments", "DELETE"), ["appdb", "appweb"]);
});

Deno.test("an inventory that names no Cluster is used, and then cached by one shard only", async () => {
  await using fleet = await start(2);
  const { simulation, replicas } = fleet;
  const key = { namespace: "default", name: "app0" };
  await simulation.push(applications("1"));
  await addRelease(simulation, "app0");
  await simulation.runFor(50_000);
  for (const replica of replicas) replica.die();
  const body = { metadata: { annotations: null } };
  const old = await simulation.client.patch<api.ReleaseInventory>(api.RELEASE_INVENTORIES, key, {
    type: "merge",
    body,
  });

  const next = [simulation.startReplica("manager"), simulation.startReplica("manager")];
  await simulation.runFor(30_000);
  const { inventory, hooks } = await simulation.client.get<api.ReleaseInventory>(api.RELEASE_INVENTORIES, key);
  assert.deepEqual([inventory, hooks], [old.inventory, old.hooks]);
  assert.deepEqual(next.map(({ shard }) => shard!.for(api.RELEASE_INVENTORIES).size).sort(), [0, 1]);
});

Deno.test("shards and unsharded replicas never run a role at the same time", async () => {
  await using simulation = await Simulation.start({ withoutProcesses: true });
  const first = simulation.startReplica("manager", false);
  await simulation.runFor(JOIN_MS);
  const sharded = simulation.startReplica("manager");
  await simulation.runFor(30_000);
  assert.equal(bucketsOf(sharded).size, 0);
  assert.equal(simulation.logs.lines.filter((line) => line.includes("runs without --sharded")).length, 1);
  first.terminate();
  await simulation.runFor(JOIN_MS);
  assert.equal(bucketsOf(sharded).size, api.BUCKETS);

  const second = simulation.startReplica("manager", false);
  const isRunning = async () => /^convoy_role_running\{role="release"\} 1/m.test(await second.metrics.text());
  await simulation.runFor(30_000);
  assert.ok(!await isRunning());
  sharded.die();
  await simulation.runFor(20_000);
  assert.ok(await isRunning());
});

Deno.test("a list with a malformed buckets parameter is rejected", async () => {
  await using simulation = await Simulation.start({ withoutProcesses: true });
  await assert.rejects(
    simulation.client.list(api.RELEASES, { buckets: "xyz" }),
    /1 to 64 lowercase hexadecimal digits/,
  );
});

Deno.test("many shards keep their roles while the API server is slow, and one takes a free claim only once", async () => {
  await using simulation = await Simulation.start({ withoutProcesses: true });
  const { clock, logs } = simulation;
  const abort = new AbortController();
  const terms: string[] = [];
  const winners = new Set<string>();
  const slow = <A extends unknown[], R>(send: (...args: A) => Promise<R>) => async (...args: A) => {
    await sleep(clock, 700);
    return await send(...args);
  };
  const { get, update, patch } = simulation.client;
  const client = { ...simulation.client, get: slow(get), update: slow(update), patch: slow(patch) } as KubeClient;
  let isContested = false;
  for (let i = 0; i < 12; i++) {
    const identity = `shard-${i}`;
    void runLeaderElection({
      ...{ client, clock, logger: logs.logger, namespace: "default", name: "lease", identity, signal: abort.signal },
      choose(others) {
        const isFree = isContested && !others.values().some(({ claim }) => claim === "1");
        return new Map([[identity, isFree ? "1" : "0"]]);
      },
      onRenewed: (held) => void (held.get(identity) === "1" && winners.add(identity)),
      lead(signal) {
        terms.push(identity);
        return whenAborted(signal);
      },
    });
    await simulation.runFor(2_100);
  }
  isContested = true;
  await simulation.runFor(60_000);
  assert.deepEqual([terms.length, new Set(terms).size, winners.size], [12, 12, 1]);
  abort.abort();
});
