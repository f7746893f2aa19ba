/** Tests `spec.dependsOn` on a virtual clock. */
import assert from "node:assert/strict";
import { API_VERSION, CLUSTERS, RELEASES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { changesOf, job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, targetResource } from "../../harness/system.ts";

/** Shorter than the fallback poll, so that a wait can only end through a watch. */
const PROMPTLY = 10_000;

const workload = (name: string, tag = "1") => ({
  [`${name}/app.yaml`]: deployment(name, { image: `img:${tag}`, namespace: "default" }),
});
const after = (...names: string[]) => ({ dependsOn: names.map((name) => ({ name })) });

async function apply(simulation: Simulation, name: string, spec: object = {}): Promise<void> {
  await simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name, namespace: "default" },
    spec: { ...SPEC, source: { git: { repository: "apps", path: name } }, ...spec },
  });
  await simulation.runUntilIdle(PROMPTLY);
}

async function push(simulation: Simulation, files: Record<string, string>, idleMs = PROMPTLY): Promise<void> {
  await simulation.push(files);
  await simulation.runUntilIdle(idleMs);
}

const readApplied = (simulation: Simulation, name: string) => readCondition(simulation, "Applied", name);

Deno.test("a rollout waits for its dependencies, on any Cluster, to exist and be ready at the same commit", async () => {
  await using simulation = await Simulation.start();
  await simulation.apply(CLUSTERS, {
    apiVersion: API_VERSION,
    kind: "Cluster",
    metadata: { name: "c2", namespace: "default" },
    spec: { kubeconfigSecretRef: { name: "c1-kubeconfig" } },
  });
  await push(simulation, { ...workload("db", "broken"), ...workload("web"), ...workload("eager") });
  await apply(simulation, "web", after("db"));
  await apply(simulation, "eager", { dependsOn: [{ name: "db", until: "Applied" }] });
  assert.match(await readApplied(simulation, "web"), /^Unknown WaitingForDependency: .*db \(not found/);
  await apply(simulation, "db", { cluster: { name: "c2" } });
  assert.match(await readApplied(simulation, "eager"), /^True/);
  assert.match(await readApplied(simulation, "web"), /^Unknown WaitingForDependency: .*db \(Healthy is/);
  await push(simulation, { ...workload("db"), ...workload("web"), ...workload("eager") });
  assert.match(await readCondition(simulation, "RolloutSucceeded", "web"), /^True/);

  const hook = (name: string, phase: string) => job(name, { "convoy.kumodo.io/hook": phase });
  const next = {
    ...workload("db", "2"),
    "db/hook.yaml": hook("seed", "PostApply"),
    "web/hook.yaml": hook("migrate", "PreApply"),
  };
  const commit = () => simulation.push({ ...next, ...workload("web", "2"), ...workload("eager") });
  assert.equal(await changesOf(simulation, commit, PROMPTLY), "+seed +migrate");
  await push(simulation, { ...next, ...workload("web", "3"), ...workload("eager") });
  assert.match(await readApplied(simulation, "web"), /^True.*0004/, "the commit does not change the dependency");
});

Deno.test("dependents and higher waves do not follow a revision that is rolled back", async () => {
  await using simulation = await Simulation.start();
  await push(simulation, { ...workload("db"), ...workload("web"), ...workload("late") });
  await apply(simulation, "db", { remediation: { rollback: true } });
  await apply(simulation, "web", after("db"));
  await apply(simulation, "late", { clusterWave: 1 });
  const smoke = job("smoke", { "convoy.kumodo.io/hook": "PostApply" }, { image: "img:broken" });
  await push(simulation, {
    ...workload("db", "2"),
    "db/smoke.yaml": smoke,
    ...workload("web", "2"),
    ...workload("late", "2"),
  }, 2 * MINUTE);
  assert.match(
    await readApplied(simulation, "web"),
    /^Unknown WaitingForDependency: .*db \(Applied is False, RolledBack/,
  );
  assert.match(
    await readApplied(simulation, "late"),
    /^Unknown WaitingForClusterWave: .*db \(wave 0: Applied is False, RolledBack/,
  );
});

Deno.test("a cycle is reported with its path, causes no further writes, and ends when it is broken", async () => {
  await using simulation = await Simulation.start();
  await push(simulation, { ...workload("a"), ...workload("b"), ...workload("c") });
  await apply(simulation, "a", after("a"));
  assert.match(await readApplied(simulation, "a"), /^False DependencyCycle: .*: a -> a\./);
  await apply(simulation, "a", after("b"));
  await apply(simulation, "c", { clusterWave: 1 });
  await apply(simulation, "b", after("c"));
  assert.match(
    await readApplied(simulation, "a"),
    /^False DependencyCycle: .*: a -> b -> c -> a \(in the lower cluster wave 0\)\./,
  );
  assert.match(await readApplied(simulation, "b"), /^False DependencyCycle/);
  await simulation.runUntilIdle(2 * MINUTE);
  const { items } = await simulation.client.list(RELEASES);
  await simulation.runUntilIdle(5 * MINUTE);
  assert.deepEqual((await simulation.client.list(RELEASES)).items, items);
  assert.equal(await changesOf(simulation, () => apply(simulation, "c"), PROMPTLY), "+c +b +a");
});

Deno.test("objects move between a Release and its dependency, in both directions, without being recreated", async () => {
  await using simulation = await Simulation.start();
  const commit = (toDb: string, toWeb: string) => () =>
    simulation.push({
      ...workload("db"),
      ...workload("web"),
      "db/cm.yaml": configMap(toDb, {}, "default"),
      "web/cm.yaml": configMap(toWeb, {}, "default"),
    });
  await commit("one", "two")();
  await apply(simulation, "db");
  await apply(simulation, "web", after("db"));
  assert.equal(await changesOf(simulation, commit("two", "one")), "");
  for (const name of ["db", "web"]) assert.match(await readApplied(simulation, name), /^True .*0002 applied$/);
});

Deno.test("an observe-only dependency is met once it is healthy", async () => {
  await using simulation = await Simulation.start();
  await push(simulation, { "db/cm.yaml": configMap("db", {}, "default"), ...workload("web") });
  await apply(simulation, "db", { observeOnly: true });
  await apply(simulation, "web", after("db"));
  assert.match(await readApplied(simulation, "web"), /^Unknown WaitingForDependency: .*db \(Healthy is/);
  await simulation.targetClient.create(CONFIG_MAPS, {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "db", namespace: "default" },
  });
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readApplied(simulation, "web"), /^True/);
});

Deno.test("dependents that are also being deleted go first, and a cycle does not block deletion", async () => {
  await using simulation = await Simulation.start();
  const backup = { "web/hook.yaml": job("backup", { "convoy.kumodo.io/hook": "PreDelete" }) };
  await push(simulation, { ...workload("db"), ...workload("web"), ...backup });
  for (const isCycle of [false, true]) {
    await apply(simulation, "db");
    await apply(simulation, "web", after("db"));
    if (isCycle) await apply(simulation, "db", { clusterWave: 1 });
    const changes = await changesOf(simulation, async () => {
      for (const name of ["web", "db"]) await simulation.client.delete(RELEASES, { namespace: "default", name });
    }, PROMPTLY);
    if (!isCycle) assert.deepEqual(changes.match(/-(web|db)/g), ["-web", "-db"]);
    assert.deepEqual((await simulation.client.list(RELEASES)).items, []);
  }
});

Deno.test("a kind that a dependency has just installed is not reported as unserved from cached discovery", async () => {
  await using simulation = await Simulation.start();
  const gate = "apiVersion: demo.example/v1\nkind: Gate\nmetadata: {name: g, namespace: default}\n";
  await push(simulation, { ...workload("db"), "web/gate.yaml": gate });
  await apply(simulation, "web", after("db"));
  await simulation.applyRelease({ ...SPEC, source: { git: { repository: "apps", path: "web" } }, observeOnly: true });
  await simulation.runFor(1_000);
  await simulation.targetClient.create(
    targetResource("apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition", false),
    {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: "gates.demo.example" },
      spec: {
        group: "demo.example",
        scope: "Namespaced",
        names: { kind: "Gate", plural: "gates" },
        versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
      },
    } as Unstructured,
  );
  await apply(simulation, "db");
  const { items } = await simulation.client.list<Unstructured>(targetResource("", "v1", "events", "Event"));
  assert.deepEqual(items.filter(({ reason }) => reason === "ApplyFailed"), []);
  assert.match(await readApplied(simulation, "web"), /^True/);
});
