/** What the gates of the Release controller hold back and what they let through, on a virtual clock. */
import assert from "node:assert/strict";
import { API_VERSION, CLUSTERS, RELEASES } from "../../../shared/api/mod.ts";
import { readReleaseState, summarizeRelease } from "../../../shared/api/state/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { getRelease, MINUTE, readCondition, requestAction, SPEC } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, DEPLOYMENTS } from "../../harness/system.ts";

const KEY = { namespace: "default", name: "shop" };

const commit = (version: string, database = "img:1") => ({
  "shop/config.yaml": configMap("shop", { version }, "default"),
  "shop/web.yaml": deployment("shop", { namespace: "default" }),
  "db/db.yaml": deployment("db", { image: database, namespace: "default" }),
});

async function run(simulation: Simulation, change: Promise<unknown>): Promise<void> {
  await change;
  await simulation.runUntilIdle(MINUTE);
}

const readVersion = async ({ targetClient }: Simulation) =>
  Object((await ignoreNotFound(targetClient.get<Unstructured>(CONFIG_MAPS, KEY)))?.data).version;

const applyDatabase = (simulation: Simulation, spec: object = {}) =>
  simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "db", namespace: "default" },
    spec: { ...SPEC, source: { git: { repository: "apps", path: "db" } }, ...spec },
  });

/** Rolls out the versions 1 and 2 of `shop`, next to the Release `db`. */
async function start(spec: object = {}): Promise<Simulation> {
  const simulation = await Simulation.start();
  await simulation.push(commit("1"));
  await applyDatabase(simulation);
  await run(simulation, simulation.applyRelease({ ...SPEC, ...spec }));
  await run(simulation, simulation.push(commit("2")));
  assert.equal(await readVersion(simulation), "2");
  return simulation;
}

const dependsOn = [{ name: "db" }];
const ORDERINGS = {
  "an unhealthy dependency": [{ dependsOn }, {}],
  "an unhealthy lower cluster wave": [{ clusterWave: 1 }, {}],
  "a dependency cycle": [{ dependsOn }, { dependsOn: [{ name: "shop" }] }],
};

for (const [obstacle, [own, other]] of Object.entries(ORDERINGS)) {
  Deno.test(`a hotfix, a rollback and a pin do not wait for ${obstacle}`, async () => {
    await using simulation = await start(own);
    const second = (await getRelease(simulation)).status!.renderRef;
    await run(simulation, simulation.push(commit("3", "img:broken")));
    await run(simulation, applyDatabase(simulation, other));
    assert.equal(await readVersion(simulation), "2");

    const hotfix = { name: "fix", target: { kind: "ConfigMap" }, mergePatch: { data: { version: "fixed" } } };
    await run(simulation, simulation.request("PUT", "mutations", { mutations: [hotfix] }));
    assert.equal(await readVersion(simulation), "fixed");
    await run(simulation, simulation.request("DELETE", "mutations"));

    await run(simulation, requestAction(simulation, "Rollback"));
    assert.equal(await readVersion(simulation), "1");
    assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^True/);
    await run(simulation, simulation.request("PUT", "pin", { renderRef: second }));
    assert.equal(await readVersion(simulation), "2");

    await run(simulation, simulation.request("DELETE", "pin"));
    assert.equal(await readVersion(simulation), "2", "the source's Render waits again");
  });
}

Deno.test("a pinned Release that is installed again waits for its dependencies", async () => {
  await using simulation = await start({ dependsOn });
  await run(simulation, requestAction(simulation, "Retire"));
  await run(simulation, simulation.push(commit("2", "img:broken")));
  const { renderRef } = (await getRelease(simulation)).status!.renders![0]!;
  await simulation.request("PUT", "pin", { renderRef });
  await run(simulation, requestAction(simulation, "Resume"));
  assert.equal(await readVersion(simulation), undefined);
  assert.match(await readCondition(simulation, "Applied"), /WaitingForDependency/);
});

Deno.test("an action that was undone before it ran is not reported as succeeded", async () => {
  await using simulation = await start();
  const whilePaused = async (action: string, undo: () => Promise<unknown>) => {
    await run(simulation, simulation.applyRelease({ ...SPEC, suspend: true }));
    await run(simulation, requestAction(simulation, action));
    await undo();
    await run(simulation, simulation.applyRelease(SPEC));
    assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^False Failed/, action);
  };
  await whilePaused("Rollback", () => simulation.request("DELETE", "pin"));
  assert.equal(await readVersion(simulation), "2");
  const body = { spec: { desiredState: "Running" } };
  await whilePaused("Suspend", () => simulation.client.patch(RELEASES, KEY, { type: "merge", body }));
  assert.equal(Object((await simulation.targetClient.get<Unstructured>(DEPLOYMENTS, KEY)).spec).replicas, 1);

  const readState = async () => summarizeRelease(readReleaseState(await getRelease(simulation))).overall;
  assert.equal(await readState(), "Failing");
  await run(simulation, simulation.push(commit("3")));
  assert.equal(await readState(), "Ready", "a later rollout supersedes the failed action");
});

Deno.test("RolloutSucceeded does not claim a spec or a revision that is blocked", async () => {
  await using simulation = await start();
  const { generation } = (await getRelease(simulation)).metadata;
  const source = { git: { repository: "apps", path: "typo" } };
  await run(simulation, simulation.applyRelease({ ...SPEC, source }));
  const condition = findCondition((await getRelease(simulation)).status?.conditions, "RolloutSucceeded")!;
  assert.equal(condition.observedGeneration, generation, "kubectl wait must not take it for the new spec");
  assert.match(condition.message, /main@sha1:0002/);
});

Deno.test("an approval during an outage covers the Render that waited, not one from a later spec", async () => {
  await using simulation = await start();
  const spec = { ...SPEC, syncPolicy: "Manual" };
  const unreviewed = { "other/config.yaml": configMap("shop", { version: "unreviewed" }, "default") };
  const setCluster = (name: string) =>
    simulation.client.patch(CLUSTERS, { ...KEY, name: "c1" }, {
      type: "merge",
      body: { spec: { kubeconfigSecretRef: { name } } },
    });
  await run(simulation, simulation.applyRelease(spec));
  await run(simulation, simulation.push({ ...commit("3"), ...unreviewed }));
  await setCluster("missing");
  await simulation.runFor(MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /ClusterUnreachable/);
  await simulation.request("POST", "sync");
  await simulation.runFor(MINUTE);
  await simulation.applyRelease({ ...spec, source: { git: { repository: "apps", path: "other" } } });
  await run(simulation, setCluster("c1-kubeconfig"));
  assert.equal(await readVersion(simulation), "2");
  assert.match(await readCondition(simulation, "Applied"), /WaitingForSync/);
});

Deno.test("rollout settings without effect are reported until they are corrected", async () => {
  const waves = [{ wave: 0, timeout: "1m" }, { wave: 3, timeout: "1m" }];
  await using simulation = await start({ waves, prune: false, maxPrune: 1 });
  const readWarnings = async () => (await getRelease(simulation)).status?.warnings?.map((text) => text.split(",")[0]);
  assert.deepEqual(await readWarnings(), ["spec.waves has no effect for wave 3", "spec.maxPrune has no effect"]);
  await run(simulation, simulation.applyRelease(SPEC));
  assert.equal(await readWarnings(), undefined);
});

Deno.test("a rollout that finishes behind a blocked spec does not claim that spec", async () => {
  await using simulation = await start();
  await simulation.push({
    ...commit("3"),
    "shop/web.yaml": deployment("shop", { image: "img:2", namespace: "default" }),
  });
  await simulation.runFor(500);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown/);
  await run(simulation, simulation.applyRelease({ ...SPEC, source: { git: { repository: "apps", path: "typo" } } }));
  const { metadata, status } = await getRelease(simulation);
  const condition = findCondition(status?.conditions, "RolloutSucceeded")!;
  assert.equal(condition.status, "True");
  assert.ok(condition.observedGeneration! < metadata.generation!);
});
