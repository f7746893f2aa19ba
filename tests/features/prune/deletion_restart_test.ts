/** Pruning and deletion have the same outcome whether or not the controller restarts. */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { condition, CONFIG_MAPS, NS } from "../../harness/system.ts";

const SPEC = { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "shop" } } };
const FILES = { "shop/ns.yaml": namespace(), "shop/cfg.yaml": configMap("cfg", {}) };
const FORBIDDEN = { refuse: [{ resource: "configmaps", code: 403 as const }] };
const IDLE_MS = 40_000;

const releases = async (simulation: Simulation) => (await simulation.client.list<Release>(RELEASES)).items;

async function install(simulation: Simulation): Promise<void> {
  await simulation.push(FILES);
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(IDLE_MS);
}

Deno.test("after a restart, an object whose every apply was forbidden does not block the deletion", async () => {
  await using simulation = await Simulation.start();
  simulation.cluster.faults.set(FORBIDDEN);
  await install(simulation);
  assert.equal(condition((await releases(simulation))[0]!, "Applied")?.reason, "ApplyFailed");
  simulation.kill("manager");
  await simulation.deleteRelease();
  await simulation.runUntilIdle(IDLE_MS);
  assert.deepEqual(await releases(simulation), []);
});

Deno.test("an applied object that has become unreadable blocks the deletion", async () => {
  await using simulation = await Simulation.start();
  await install(simulation);
  simulation.cluster.faults.set(FORBIDDEN);
  simulation.kill("observer");
  await simulation.push({ ...FILES, "shop/cfg.yaml": configMap("cfg", { changed: "yes" }) });
  await simulation.runUntilIdle(IDLE_MS);
  simulation.kill("manager");
  await simulation.deleteRelease();
  await simulation.runUntilIdle(IDLE_MS);
  assert.match(
    condition((await releases(simulation))[0]!, "Applied")!.message,
    /ConfigMap apps\/cfg cannot be deleted/,
  );
});

Deno.test("a Release that is renamed during a long controller outage hands its objects over", async () => {
  await using simulation = await Simulation.start();
  await install(simulation);
  const live = async () =>
    (await simulation.targetClient.get(CONFIG_MAPS, { namespace: "apps", name: "cfg" })).metadata;
  const { uid } = await live();
  simulation.kill("manager", 180_000);
  await simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "store", namespace: NS },
    spec: SPEC,
  });
  await simulation.deleteRelease();
  await simulation.runUntilIdle(200_000);
  assert.equal((await live()).uid, uid);
  assert.equal((await live()).annotations?.["convoy.kumodo.io/release"], `${NS}/store`);
});

/** Installs `shop`, and replaces it with a Release whose repository has not been fetched after ten minutes. */
async function replaceWithUnfetched(simulation: Simulation, suspend: boolean): Promise<void> {
  await install(simulation);
  const object = { apiVersion: API_VERSION, metadata: { name: "store", namespace: NS } };
  const url = "https://example.test/store.git";
  await simulation.apply(GIT_REPOSITORIES, { ...object, kind: "GitRepository", spec: { url, suspend } });
  const source = { git: { repository: "store", path: "shop" } };
  await simulation.apply(RELEASES, { ...object, kind: "Release", spec: { ...SPEC, source } });
  await simulation.deleteRelease();
  await simulation.runFor(600_000);
}

Deno.test("an uninstall waits for a possible successor, however long Convoy takes to get to it", async () => {
  await using simulation = await Simulation.start();
  await replaceWithUnfetched(simulation, false);
  const key = { namespace: "apps", name: "cfg" };
  const { uid } = (await simulation.targetClient.get(CONFIG_MAPS, key)).metadata;
  await simulation.push(FILES, "store");
  await simulation.runUntilIdle(IDLE_MS);
  const { metadata } = await simulation.targetClient.get(CONFIG_MAPS, key);
  assert.deepEqual([metadata.uid, metadata.annotations?.["convoy.kumodo.io/release"]], [uid, `${NS}/store`]);
  assert.equal((await releases(simulation)).length, 1);
});

Deno.test("a new Release whose source is suspended does not block an uninstall", async () => {
  await using simulation = await Simulation.start();
  await replaceWithUnfetched(simulation, true);
  assert.deepEqual((await releases(simulation)).map(({ metadata }) => metadata.name), ["store"]);
  await assert.rejects(simulation.targetClient.get(CONFIG_MAPS, { namespace: "apps", name: "cfg" }), /not found/);
});

for (const suspend of [false, true]) {
  const title = suspend ? "does not wait for a suspended" : "waits for a slow";
  Deno.test(`an uninstall ${title} Release that generates the values of a possible successor`, async () => {
    await using simulation = await Simulation.start();
    await install(simulation);
    const object = (kind: string, name: string, spec: object) => ({
      apiVersion: API_VERSION,
      kind,
      metadata: { name, namespace: NS },
      spec,
    });
    const generate = (repository: string) =>
      simulation.apply(RELEASES, object("Release", "base", { ...SPEC, source: { git: { repository, path: "base" } } }));
    await simulation.push({ ...FILES, "base/cfg.yaml": configMap("base", {}) });
    await generate("apps");
    await simulation.runUntilIdle(IDLE_MS);
    const url = "https://example.test/slow.git";
    await simulation.apply(GIT_REPOSITORIES, object("GitRepository", "slow", { url, suspend }));
    await generate("slow");
    const valuesFrom = [{ kind: "ConfigMap", name: "values", clusterNamespace: "apps", generatedBy: "base" }];
    await simulation.apply(RELEASES, object("Release", "store", { ...SPEC, render: { helm: { valuesFrom } } }));
    await simulation.deleteRelease();
    await simulation.runFor(600_000);
    const { items } = await simulation.targetClient.list(CONFIG_MAPS, { namespace: "apps" });
    assert.equal(condition((await releases(simulation)).at(-1)!, "Applied")?.reason, "WaitingForDependency");
    assert.equal(items.some(({ metadata }) => metadata.name === "cfg"), !suspend);
  });
}
