/** A proxy in front of the target cluster answers requests itself. */
import assert from "node:assert/strict";
import type { ServerRequest } from "../../../apiserver/generic/mod.ts";
import { type Cluster, CLUSTERS, RELEASES } from "../../../shared/api/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import type { Simulation } from "../../harness/simulation.ts";
import { PROXY_RESPONSES, PROXY_UNAUTHORIZED, type ProxyResponse } from "../../support/cluster/proxy_responses.ts";
import { job } from "../../support/release/hooks.ts";
import { configMap } from "../../harness/manifests.ts";
import { files, MINUTE, readCondition, startWithRelease } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, targetResource } from "../../harness/system.ts";

const NO_ROUTE = PROXY_RESPONSES["Go's 404 page"];
const JOBS = targetResource("batch", "v1", "jobs", "Job");
const MAPS = { a: configMap("a", { k: "1" }), b: configMap("b", { k: "1" }) };

/** Answers the selected requests with `response` until the returned function is called. */
function intercept(
  { cluster }: Simulation,
  response: ProxyResponse,
  isSelected: (request: ServerRequest) => boolean = () => true,
): () => void {
  const { handle } = cluster;
  cluster.handle = (request) =>
    isSelected(request) ? Promise.resolve(structuredClone(response)) : handle.call(cluster, request);
  return () => void (cluster.handle = handle);
}

async function endWatches(simulation: Simulation): Promise<void> {
  simulation.cluster.faults.set({ down: true });
  await simulation.settle();
  simulation.cluster.faults.set({});
}

async function readReachable({ client }: Simulation): Promise<string> {
  const { status } = await client.get<Cluster>(CLUSTERS, { namespace: "default", name: "c1" });
  const found = findCondition(status?.conditions, "Reachable")!;
  return `${found.status} ${found.reason}: ${found.message}`;
}

async function listMaps({ cluster }: Simulation): Promise<string[]> {
  const client = await cluster.client();
  const { items } = await client.list(CONFIG_MAPS, { namespace: "apps" }).finally(() => client.close());
  return items.map(({ metadata }) => metadata.name).filter((name) => name in MAPS);
}

async function assertAllTrue(simulation: Simulation, label = ""): Promise<void> {
  assert.match(await readReachable(simulation), /^True/, label);
  for (const type of ["Applied", "RolloutSucceeded", "Healthy", "InSync"]) {
    assert.match(await readCondition(simulation, type), /^True/, `${label} ${type}`);
  }
}

Deno.test("a Release stays until its objects are deleted, whichever requests a proxy answers", async () => {
  let count = 0;
  const selections = [() => true, ({ method }: ServerRequest) => method === "DELETE", () => count++ % 2 === 0];
  for (const isSelected of selections) {
    await using simulation = await startWithRelease(MAPS);
    const restore = intercept(simulation, NO_ROUTE, isSelected);
    await simulation.deleteRelease();
    await simulation.runFor(MINUTE);
    const { items } = await simulation.client.list(RELEASES);
    assert(
      items.length === 1 || (await listMaps(simulation)).length === 0,
      "the Release is gone, but its objects are not",
    );
    restore();
    await simulation.runFor(90_000);
    assert.deepEqual([(await simulation.client.list(RELEASES)).items, await listMaps(simulation)], [[], []]);
  }
});

Deno.test("an object is pruned after a proxy has answered the first attempts", async () => {
  for (const name of ["an empty 200", "a 404 Status about a gateway's Cluster"] as const) {
    await using simulation = await startWithRelease(MAPS);
    const restore = intercept(simulation, PROXY_RESPONSES[name], ({ path }) => path.includes("/configmaps/b"));
    await simulation.push(files({ a: MAPS.a }));
    await simulation.runFor(20_000);
    assert.match(await readCondition(simulation, "Applied"), /ClusterUnreachable/, name);
    restore();
    await simulation.runFor(MINUTE);
    assert.deepEqual(await listMaps(simulation), ["a"], name);
    await assertAllTrue(simulation, name);
  }
});

Deno.test("a hook that runs while the proxy has no route finishes, and the rollout succeeds", async () => {
  await using simulation = await startWithRelease(MAPS);
  await simulation.push(files({ ...MAPS, hook: job("migrate", { "convoy.kumodo.io/hook": "PreApply" }) }));
  await simulation.runFor(1_000);
  const { items: [started] } = await simulation.targetClient.list(JOBS);
  assert(started);
  const restore = intercept(simulation, NO_ROUTE);
  await endWatches(simulation);
  await simulation.runFor(30_000);
  assert.doesNotMatch(await readCondition(simulation, "RolloutSucceeded"), /^(True|False HookFailed)/);
  restore();
  await simulation.runFor(MINUTE);
  await assertAllTrue(simulation);
  assert.deepEqual((await simulation.targetClient.list(JOBS)).items.map((j) => j.metadata.uid), [started.metadata.uid]);
});

Deno.test("watches that end at a proxy report an unreachable cluster, change nothing and recover", async () => {
  await using simulation = await startWithRelease(MAPS, { drift: { mode: "Correct" } });
  const { writes } = simulation.target;
  for (const [name, response] of Object.entries({ ...PROXY_RESPONSES, "a 401 page": PROXY_UNAUTHORIZED })) {
    const restore = intercept(simulation, response);
    await endWatches(simulation);
    await simulation.runFor(20_000);
    assert.match(await readReachable(simulation), /^False/, name);
    for (const type of ["Healthy", "InSync"]) {
      assert.match(await readCondition(simulation, type), /^Unknown ClusterUnreachable/, `${name} ${type}`);
    }
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/, name);
    restore();
    await simulation.runFor(45_000);
    await assertAllTrue(simulation, name);
  }
  assert.equal(simulation.target.writes, writes);
});

Deno.test("a drift check that a proxy answers reports nothing as missing, and is repeated", async () => {
  await using simulation = await startWithRelease(MAPS);
  const restore = intercept(
    simulation,
    NO_ROUTE,
    ({ headers }) => headers["content-type"] !== "application/merge-patch+json",
  );
  const patch = { type: "merge", body: { data: { k: "changed" } } } as const;
  await simulation.targetClient.patch(CONFIG_MAPS, { namespace: "apps", name: "a" }, patch);
  await simulation.runFor(5_000);
  assert.match(await readCondition(simulation, "InSync"), /^Unknown ClusterUnreachable/);
  restore();
  await simulation.runFor(35_000);
  assert.match(await readCondition(simulation, "InSync"), /^False .*ConfigMap apps\/a/);
  assert.doesNotMatch(await readCondition(simulation, "InSync"), /missing/);
});

Deno.test("rejected credentials are reported on the Cluster without waiting for its next probe", async () => {
  await using simulation = await startWithRelease(MAPS);
  const restore = intercept(simulation, PROXY_UNAUTHORIZED);
  await simulation.push(files({ a: MAPS.a }));
  await simulation.runFor(5_000);
  const message =
    /rejected the credentials \(401 Unauthorized\); renew the kubeconfig in Secret default\/c1-kubeconfig/;
  assert.match(await readReachable(simulation), /^False CredentialsRefused/);
  assert.match(await readReachable(simulation), message);
  assert.match(await readCondition(simulation, "Applied"), message);
  restore();
  await simulation.runFor(70_000);
  await assertAllTrue(simulation);
});
