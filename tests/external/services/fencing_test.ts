/** Pauses and partitions sharded replicas, which run as real processes against an API server on etcd. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { ServerRequest, ServerResponse } from "../../../apiserver/generic/mod.ts";
import { BUCKETS, clusterBucket, parseBuckets, SYSTEM_NAMESPACE } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { findRoleHolder, type Lease, LEASES } from "../../../shared/kube/controller/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { startEtcd } from "../../support/storage/etcd.ts";
import { configMap } from "../../harness/manifests.ts";
import { condition, CONFIG_MAPS, NS, startSystem } from "../../harness/system.ts";
import { bundledConvoy } from "../../support/programs/convoy.ts";

/** The names and versions of the ConfigMaps of each Release. */
type Revision = Record<string, Record<string, string>>;
type Interceptor = (request: ServerRequest, handle: () => Promise<ServerResponse>) => Promise<ServerResponse>;

const until = <T>(on: string, check: () => T | Promise<T>) => eventually(check, { on, timeout: 90_000, every: 100 });

const createObjects = (prefix: string, count: number, version: string): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`${prefix}-${n}`, version]));

/** Starts two replicas, each behind its own proxy to the API server, and rolls out the first revision. */
async function startFleet(cleanup: AsyncDisposableStack, first: Revision) {
  const etcd = cleanup.adopt(await startEtcd(), (started) => started.stop());
  const flags = { role: ["apiserver,gitrepository"], storage: `etcd:${etcd.url}` };
  const system = cleanup.use(await startSystem({ flags }));
  const { url, kubeconfig } = system.ready;
  const replicas = await Promise.all(["a", "b"].map(async (name) => {
    const proxy = cleanup.adopt(await TcpProxy.start(Number(new URL(url!).port)), (started) => started.close());
    const file = join(system.dir, `${name}.kubeconfig`);
    const [program, ...args] = await bundledConvoy();
    await Deno.writeTextFile(
      file,
      (await Deno.readTextFile(kubeconfig!)).replace(url!, `https://127.0.0.1:${proxy.port}`),
    );
    args.push("run", "--role", "cluster,release,drift,health", "--sharded", "--kubeconfig", file);
    args.push("--data-dir", join(system.dir, name), "--metrics-listen", "none");
    const child = new Deno.Command(program!, { args, stdout: "null", stderr: "null" }).spawn();
    cleanup.defer(async () => {
      child.kill("SIGKILL");
      await child.status;
    });
    return { child, proxy };
  }));
  const cluster = system.cluster();
  const handle = cluster.handle.bind(cluster);
  const target = cleanup.adopt(await cluster.client(), (client) => client.close());
  let intercept: Interceptor | undefined;
  cluster.handle = (request) =>
    intercept && request.method !== "GET" ? intercept(request, () => handle(request)) : handle(request);

  /**
   * Returns the replica whose shard has the cluster c1. The result is undefined until `count` replicas hold all shard buckets
   * between them, in the Leases of both the controller manager and the observer.
   */
  async function findOwner(count: number) {
    const [shards] = await Promise.all(["controller-manager", "observer"].map(async (group) => {
      const key = { namespace: SYSTEM_NAMESPACE, name: `convoy-${group}` };
      const lease = await ignoreNotFound(system.client.get<Lease>(LEASES, key));
      const shards = ["shard-0", "shard-1"].flatMap((role) => (lease && findRoleHolder(lease, role)) ?? [])
        .map(({ identity, claim }) => ({ identity, buckets: parseBuckets(claim ?? "") ?? new Set<number>() }))
        .filter(({ buckets }) => buckets.size > 0);
      return shards.length === count && shards.reduce((n, s) => n + s.buckets.size, 0) === BUCKETS ? shards : undefined;
    })).then((groups) => groups.every(Boolean) ? groups : []);
    const owner = shards?.find(({ buckets }) => buckets.has(clusterBucket(`${NS}/c1`)));
    return replicas.find(({ child }) => owner?.identity.endsWith(`_${child.pid}`));
  }
  const commit = (revision: Revision): Promise<string> =>
    system.repository.commit(Object.fromEntries(
      Object.entries(revision).map(([release, objects]) => [
        `${release}/all.yaml`,
        Object.entries(objects).map(([name, version]) => configMap(name, { version }, NS)).join("---\n"),
      ]),
    ));
  const listObjects = async () =>
    (await target.list<Unstructured>(CONFIG_MAPS, { namespace: NS })).items
      .filter(({ metadata }) => metadata.name !== "kube-root-ca.crt");
  /** Asserts that the target and the inventories have exactly the objects of the revision. */
  async function assertDeployed(revision: Revision): Promise<void> {
    const live = (await listObjects()).map(({ metadata, data }) => [metadata.name, Object(data).version]);
    assert.deepEqual(Object.fromEntries(live), Object.assign({}, ...Object.values(revision)));
    for (const [release, objects] of Object.entries(revision)) {
      const tracked = managedEntries(await system.inventory(release)).map(({ name }) => name);
      assert.deepEqual(tracked.sort(), Object.keys(objects).sort());
    }
  }
  async function untilDeployed(revision: Revision): Promise<void> {
    const matches = () => assertDeployed(revision).then(() => true, () => false);
    await until("the revision", matches).catch(() => assertDeployed(revision));
    for (const release of Object.keys(revision)) await system.untilRolledOut(release);
  }

  await commit(first);
  await system.addRepository();
  // One prune must not wait for the other Release, whose reconcile the test blocks.
  const spec = { maxPrune: "100%", pruneHandover: "None" };
  for (const release of Object.keys(first)) await system.addRelease(release, { spec });
  const owner = (await until("two shards", () => findOwner(2)))!;
  await untilDeployed(first);
  return {
    system,
    owner,
    commit,
    listObjects,
    assertDeployed,
    untilDeployed,
    interceptWrites: (interceptor: Interceptor | undefined) => void (intercept = interceptor),
    untilOwnerIsBack: () => until("the return of the share", async () => await findOwner(2) === owner),
  };
}

async function testPause(): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const revision = (version: string, count = 40): Revision => ({
    small: createObjects("small", 1, version),
    app: createObjects("app", count, version),
  });
  const fleet = await startFleet(cleanup, revision("1"));
  const { system, owner } = fleet;

  const cut = Promise.withResolvers<void>();
  cleanup.defer(cut.resolve);

  // The small apply finishes, and the write that reports it waits in the proxy. The large one is paused halfway, and its
  // responses wait in the replica's socket.
  let isSmallApplying = false;
  let largeWrites = 0;
  fleet.interceptWrites((request, handle) => {
    if (request.path.includes("/small-")) {
      isSmallApplying = true;
      return cut.promise.then(handle);
    }
    owner.proxy.mode = "hold";
    cut.resolve();
    if (++largeWrites === 25) {
      owner.child.kill("SIGSTOP");
      fleet.interceptWrites(undefined);
    }
    return handle();
  });
  await fleet.commit({ ...revision("1"), small: revision("2").small! });
  await until("the small apply", () => isSmallApplying);
  await fleet.commit(revision("2", 45));
  await until("the large apply", () => largeWrites === 25);
  await fleet.commit(revision("3"));
  await until("the takeover", async () => (await fleet.listObjects()).some(({ data }) => Object(data).version === "3"));
  await fleet.untilDeployed(revision("3"));

  // The observer may still report on the newest revision, so its fields are omitted.
  const readRelease = async (name: string) => {
    const release = await system.release(name);
    const { history, renders } = release.status!;
    const conditions = ["Applied", "RolloutSucceeded"].map((type) => condition(release, type));
    const entries = managedEntries(await system.inventory(name)).map(({ name, renderRef }) => [name, renderRef]);
    return { history, renders, conditions, entries };
  };
  const readState = () => Promise.all([fleet.listObjects(), readRelease("small"), readRelease("app")]);
  const before = await readState();
  const staleWrites: string[] = [];
  fleet.interceptWrites(({ path, body }, handle) => {
    const text = body instanceof Uint8Array ? new TextDecoder().decode(body) : body;
    if (!text?.includes('"version":"3"')) staleWrites.push(path);
    return handle();
  });
  owner.proxy.mode = "pass";
  owner.child.kill("SIGCONT");
  await fleet.untilOwnerIsBack();
  assert.deepEqual(staleWrites, []);
  assert.deepEqual(await readState(), before);
  await fleet.commit(revision("4", 1));
  await fleet.untilDeployed(revision("4", 1));
}

async function testPartition(): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const first = { short: createObjects("short", 2, "1"), long: createObjects("long", 40, "1") };
  const fleet = await startFleet(cleanup, first);
  const { owner } = fleet;
  const cut = Promise.withResolvers<void>();
  const reverted = Promise.withResolvers<void>();
  cleanup.defer(() => [cut, reverted].forEach(({ resolve }) => resolve()));

  // The short prune finishes during the partition, and its inventory write waits in the proxy. The long prune is still
  // running when the term ends. Its first delete reaches the target only after the revert.
  let isShortPruning = false;
  let late: { name: string; response: Promise<ServerResponse> } | undefined;
  fleet.interceptWrites(async (request, handle) => {
    const name = request.path.split("/").at(-1)!;
    if (request.method !== "DELETE") return await handle();
    if (name.startsWith("short")) {
      isShortPruning = true;
      return await cut.promise.then(handle);
    }
    if (late) return await handle().finally(() => reverted.promise);
    delete request.signal;
    late = { name, response: reverted.promise.then(handle) };
    return await late.response;
  });
  await fleet.commit({ short: { "short-0": "1", "short-extra": "2" } });
  await until("the short prune", () => isShortPruning);
  await fleet.commit({ long: { "long-extra": "2" } });
  await until("the long prune", () => late);
  owner.proxy.mode = "hold";
  cut.resolve();
  await until(
    "deletions",
    async () => !(await fleet.listObjects()).some(({ metadata }) => metadata.name === "short-1"),
  );
  fleet.interceptWrites(undefined);

  const revert = { ...first, long: { ...first.long, [late!.name]: "3" } };
  await fleet.commit(revert);
  await fleet.untilDeployed(revert);
  const before = await fleet.listObjects();
  reverted.resolve();
  assert.equal((await late!.response).status, 409);
  owner.proxy.mode = "pass";
  await fleet.untilOwnerIsBack();
  assert.deepEqual(await fleet.listObjects(), before);
  await fleet.assertDeployed(revert);
}

Deno.test("a replica that has lost its shard changes nothing", async (t) => {
  // Both cases mostly wait for a Lease to expire, so they run concurrently.
  const concurrent = { sanitizeOps: false, sanitizeResources: false, sanitizeExit: false };
  await Promise.all([
    t.step({ name: "after a pause in the middle of a rollout", fn: testPause, ...concurrent }),
    t.step({ name: "after a partition from the API during a prune", fn: testPartition, ...concurrent }),
  ]);
});
