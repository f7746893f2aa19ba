/** One namespace's slow work does not block another namespace. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  CLUSTERS,
  GIT_REPOSITORIES,
  NAMESPACES,
  type Release,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { hasRolledOut, readReleaseState, showConditions } from "../../../shared/api/state/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { startHangingServer } from "../../support/sources/hanging_server.ts";
import { SLOW_CHART } from "../../support/sources/slow_chart.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { condition, hasCondition, startSystem, type System } from "../../harness/system.ts";

const namespace = "slow-team";
const SLOW_SOURCE = { git: { repository: "apps", path: "slow" } };
const FILES = {
  ...SLOW_CHART,
  "web/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}\n",
  // The lookup and the generated value make this chart need several runs of the engine.
  "web/templates/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\n" +
    'data: {a: "{{ randAlpha 8 }}{{ len (lookup "v1" "ConfigMap" "default" "other") }}"}\n',
};
// A restart would cancel the work that these tests observe.
const options = { ignore: !!RESTART_MODE };
const TIMEOUT = { timeout: 120_000, every: 100 };

function create(system: System, resource: Resource, name: string, body: object): Promise<unknown> {
  const apiVersion = resource.group ? API_VERSION : "v1";
  return system.apply(resource, { apiVersion, kind: resource.kind, metadata: { namespace, name }, ...body });
}

async function addSlowTeam(system: System, clusters: string[]): Promise<void> {
  await system.repository.commit(FILES);
  await system.addRepository();
  await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
  await create(system, GIT_REPOSITORIES, "apps", { spec: { url: system.repository.url, ref: { branch: "main" } } });
  for (const name of clusters) {
    await create(system, SECRETS, name, { stringData: { kubeconfig: system.cluster().kubeconfig() } });
    await create(system, CLUSTERS, name, { spec: { kubeconfigSecretRef: { name } } });
  }
}

async function listReasons(system: System, type: string): Promise<(string | undefined)[]> {
  const { items } = await system.client.list<Release>(RELEASES, { namespace });
  return items.map((release) => condition(release, type)?.reason);
}

function createSlowRelease(system: System, name: string): Promise<unknown> {
  return create(system, RELEASES, name, { spec: { cluster: { name: "c0" }, source: SLOW_SOURCE } });
}

Deno.test("slow charts say why they wait, block no other team and stop when deleted", options, async () => {
  await using system = await startSystem();
  const names = Array.from({ length: 12 }, (_, i) => `c${i}`);
  await addSlowTeam(system, names);
  // The name of the cluster makes the jobs differ, so that they share no run.
  const template = { spec: { source: SLOW_SOURCE, render: { helm: { values: { cluster: "${{ cluster.name }}" } } } } };
  await create(system, RELEASE_SETS, "slow", {
    spec: { clusters: { names }, variables: {}, template, strategy: { maxUnavailable: "100%" } },
  });
  await eventually(async () => (await listReasons(system, "Delayed")).length === 12, { ...TIMEOUT, on: "12 Releases" });
  // A Cluster has two workers, so the last of these Releases waits for one.
  for (const name of "xy") await createSlowRelease(system, name);
  await eventually(async () => {
    const reasons = new Set(await listReasons(system, "Delayed"));
    return [...reasons].sort().join() === "SlowRender,WaitingForEngine,WaitingForWorker";
  }, { ...TIMEOUT, on: "every Release says why it waits" });

  await system.addRelease("web");
  assert.equal(condition(await system.untilRolledOut("web"), "Delayed"), undefined);
  const failed = (await listReasons(system, "Applied")).filter((reason) => reason === "RenderFailed").length;
  assert.ok(failed <= 2, `${failed} charts reached the time limit before the other team's rollout`);

  await system.client.delete(RELEASE_SETS, { namespace, name: "slow" });
  // Deleting a set deletes no Release.
  for (const name of ["x", "y", ...names.map((cluster) => `slow-${cluster}`)]) {
    await system.client.delete(RELEASES, { namespace, name });
  }
  // Without cancellation, the remaining runs would take 180 seconds.
  await eventually(async () => (await listReasons(system, "Applied")).length === 0, { ...TIMEOUT, on: "the deletion" });
});

Deno.test("a delayed spec does not count as handled, and the report ends with the wait", options, async () => {
  await using system = await startSystem({ flags: { workers: "1" } });
  await addSlowTeam(system, ["c0"]);
  await system.addRelease("web");
  const before = await system.untilRolledOut("web");
  await createSlowRelease(system, "x");
  await eventually(async () => (await listReasons(system, "Delayed"))[0], { ...TIMEOUT, on: "the worker is busy" });

  await system.addRelease("web", { spec: { timeout: "7m" } });
  const delayed = await system.until("web", (r) => hasCondition(r, "Delayed", "True", "WaitingForWorker"), "the delay");
  assert.deepEqual(condition(delayed, "Applied"), condition(before, "Applied"));
  assert.equal(delayed.status!.observedGeneration, before.metadata.generation);
  const state = readReleaseState(delayed);
  assert.equal(state.conditions.RolloutSucceeded.current, undefined);
  assert.match(showConditions(state).at(-1)!.message, /^Waiting for a worker/);

  await system.client.delete(RELEASES, { namespace, name: "x" });
  const after = await system.until("web", (r) => hasRolledOut(readReleaseState(r)), "the rollout");
  assert.equal(condition(after, "Delayed"), undefined);
});

for (const [pool, flags] of Object.entries({ default: {}, fixed: { workers: "3" } })) {
  Deno.test(`hanging fetches block no other team and end when deleted, with ${pool} workers`, options, async () => {
    await using system = await startSystem({ flags });
    using server = await startHangingServer();
    await addSlowTeam(system, []);
    await system.addRelease("web");
    await system.untilRolledOut("web");
    const names = Array.from({ length: 60 }, (_, i) => `r${i}`);
    for (const name of names) {
      await create(system, GIT_REPOSITORIES, name, { spec: { url: server.url, timeout: "1h" } });
    }
    await eventually(() => server.sockets.size >= (pool === "fixed" ? 2 : 7), { ...TIMEOUT, on: "the fetches hang" });

    const commit = await system.repository.commit({ "web/values.yaml": "a: 1" });
    await system.addRepository({ timeout: "59s" });
    await system.until("web", ({ status }) => !!status?.source?.revision.includes(commit), "the new commit");

    for (const name of names) await system.client.delete(GIT_REPOSITORIES, { namespace, name });
    await eventually(() => server.sockets.size === 0, { ...TIMEOUT, on: "the fetches end" });
  });
}
