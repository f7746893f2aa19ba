/** Delete hooks run when the application is uninstalled, not whenever a Release ends. */
import assert from "node:assert/strict";
import { API_VERSION, HELM_REGISTRIES, OCI_REGISTRIES, RELEASES } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry } from "../../support/base/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { annotated, changesOf, helmHook, job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import {
  files,
  MINUTE,
  readCondition,
  requestAction,
  SPEC,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const app = configMap("app", {}, "default");
const HOOKS = { wipe: job("wipe", helmHook("pre-delete")), bye: job("bye", helmHook("post-delete")) };
const migrate = job("migrate", helmHook("pre-install,pre-upgrade"));

const addRelease = (simulation: Simulation, name: string, spec: object = {}) =>
  simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name, namespace: NS },
    spec: { ...SPEC, ...spec },
  });
const remove = (simulation: Simulation, name: string) => simulation.client.delete(RELEASES, { namespace: NS, name });
const releases = async (client: KubeClient) => (await client.list(RELEASES)).items.map((r) => r.metadata.name).join();

const RENAMES: Record<string, (simulation: Simulation) => Promise<unknown>> = {
  "the new Release is reconciled first": async (simulation) => {
    assert.equal(await changesOf(simulation, () => addRelease(simulation, "new")), "");
    assert.match(
      await readCondition(simulation, "Applied", "new"),
      /^False OwnershipConflict: .*belongs to Release default\/shop/,
    );
    simulation.kill("manager");
    await simulation.deleteRelease();
  },
  "both changes are made during a long controller outage": async (simulation) => {
    simulation.kill("manager", 3 * MINUTE);
    await simulation.deleteRelease();
    await addRelease(simulation, "new");
    await simulation.runUntilIdle(3 * MINUTE);
  },
  "the new Release is suspended": async (simulation) => {
    await addRelease(simulation, "new", { suspend: true });
    assert.equal(await changesOf(simulation, () => simulation.deleteRelease()), "");
    await addRelease(simulation, "new");
  },
  "the old Release is retired first": async (simulation) => {
    await addRelease(simulation, "new");
    await changesOf(simulation, () => requestAction(simulation, "Retire"));
    await simulation.deleteRelease();
  },
};

for (const [name, rename] of Object.entries(RENAMES)) {
  Deno.test(`renaming a Release runs no delete hook when ${name}`, async () => {
    await using simulation = await startWithRelease({ app, migrate, ...HOOKS });
    assert.equal(await changesOf(simulation, () => rename(simulation)), "-migrate +migrate");
    assert.equal(await releases(simulation.client), "new");
    assert.match(await readCondition(simulation, "RolloutSucceeded", "new"), /^True/);
    assert.match(await changesOf(simulation, () => remove(simulation, "new")), /^\+wipe -app \+bye /);
  });
}

Deno.test("a successor that takes the workloads continues the application, also across a restart", async () => {
  const held = configMap("held", {}).replace("metadata: {", "metadata: {finalizers: [example.test/never], ");
  const web = deployment("web");
  const shop = { app, held, web, ...HOOKS };
  await using simulation = await startWithRelease(shop);
  await simulation.push({ ...files(shop), ...files({ web }, "new") });
  await addRelease(simulation, "new", { source: { git: { repository: "apps", path: "new" } } });
  assert.equal(await changesOf(simulation, () => simulation.deleteRelease()), "-app");
  simulation.kill("manager");
  const patch = { type: "merge", body: { metadata: { finalizers: null } } } as const;
  assert.equal(
    await changesOf(
      simulation,
      () => simulation.targetClient.patch(CONFIG_MAPS, { namespace: "apps", name: "held" }, patch),
    ),
    "-held",
  );
  assert.equal(await releases(simulation.client), "new");
});

Deno.test("moving one object to another Release, or keeping objects, is still an uninstall", async () => {
  const keep = { "helm.sh/resource-policy": "keep" };
  const moved = configMap("moved", {});
  const shop = { moved, app: annotated(app, keep), ...HOOKS };
  await using simulation = await startWithRelease(shop);
  await simulation.push({ ...files(shop), ...files({ moved }, "other") });
  await addRelease(simulation, "other", { source: { git: { repository: "apps", path: "other" } } });
  assert.equal(await changesOf(simulation, () => simulation.deleteRelease()), "+wipe +bye -bye -wipe");
  assert.match(await readCondition(simulation, "RolloutSucceeded", "other"), /^True/);
});

Deno.test("an uninstall waits for a successor that cannot render, until pruneHandover is None", async () => {
  await using simulation = await startWithRelease({ app, ...HOOKS });
  await changesOf(simulation, () => simulation.push(files({ app: "invalid: [" })));
  await addRelease(simulation, "new");
  assert.equal(await changesOf(simulation, () => simulation.deleteRelease(), 5 * MINUTE), "");
  assert.match(await readCondition(simulation, "Applied"), /default\/new may take over objects.*pruneHandover: None/);
  assert.match(
    await changesOf(simulation, () => simulation.applyRelease({ ...SPEC, pruneHandover: "None" })),
    /^\+wipe -app \+bye /,
  );
});

Deno.test("a duplicate Release that never owned the objects runs no hook", async () => {
  await using simulation = await startWithRelease({ app, migrate, ...HOOKS });
  assert.equal(await changesOf(simulation, () => addRelease(simulation, "copy")), "");
  assert.equal(await changesOf(simulation, () => remove(simulation, "copy")), "");
  assert.equal(await releases(simulation.client), "shop");
});

Deno.test("deleting a Release whose takeover failed runs no delete hook", async () => {
  await using simulation = await Simulation.start();
  await simulation.targetClient.create(CONFIG_MAPS, {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "app", namespace: NS },
  });
  await simulation.push(files({ app, migrate: migrate.replace("img:1", "img:broken"), ...HOOKS }));
  assert.equal(await changesOf(simulation, () => simulation.applyRelease(SPEC)), "+migrate");
  assert.equal(await changesOf(simulation, () => simulation.deleteRelease()), "-migrate");
  assert.equal(await releases(simulation.client), "");
});

Deno.test("a first install that failed is uninstalled with its delete hooks", async () => {
  const failures = [
    [migrate.replace("img:1", "img:broken"), /^\+wipe \+bye /],
    [deployment("invalid", { replicas: -1 }), /^\+wipe -app \+bye /],
  ] as const;
  for (const [broken, expected] of failures) {
    await using simulation = await startWithRelease({ app, broken, ...HOOKS });
    assert.match(await readCondition(simulation, "Applied"), /^False/);
    assert.match(await changesOf(simulation, () => simulation.deleteRelease()), expected);
    assert.equal(await releases(simulation.client), "");
  }
});

Deno.test("a hook that could not be created and may not be read does not block the deletion", async () => {
  await using simulation = await startWithRelease({ app });
  const forbid = (...verbs: string[]) =>
    simulation.cluster.faults.set({
      refuse: verbs.map((verb) => ({ verb, resource: "jobs", code: 403, message: "no Jobs" })),
    });
  forbid("patch");
  await changesOf(simulation, () => simulation.push(files({ app, migrate })));
  forbid("patch", "get");
  await changesOf(simulation, () => simulation.request("POST", "sync"));
  assert.match(await readCondition(simulation, "Applied"), /^False HookFailed: .*no Jobs/);
  assert.equal(await changesOf(simulation, () => simulation.deleteRelease()), "-app");
  assert.equal(await releases(simulation.client), "");
});

Deno.test("a renamed chart or OCI Release waits for its successor's source and runs no delete hook", async () => {
  await using charts = await ChartRepository.start();
  await using oci = await FakeRegistry.start();
  const name = '"{{ .Release.Name }}"';
  const templates = {
    "templates/app.yaml": configMap(name, {}, "default"),
    // The annotation keeps the Job as evidence if it runs.
    "templates/wipe.yaml": job(name, { ...helmHook("pre-delete,post-delete"), "helm.sh/resource-policy": "keep" }),
  };
  await charts.add("web", "1.0.0", templates);
  await oci.pushFiles("web", "v1", { ...templates, "Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n" });
  await using system = await startVirtualSystem();
  using stack = new DisposableStack();
  const target = stack.adopt(await system.cluster().client(), (client) => client.close());
  const sources = [
    ["chart", HELM_REGISTRIES, { url: charts.url }, { name: "web", version: "1.0.0" }],
    ["oci", OCI_REGISTRIES, { url: oci.url, insecure: true }, { repository: "web", tag: "v1" }],
  ] as const;
  await Promise.all(sources.map(async ([type, resource, spec, reference]) => {
    const old = `${type}-old`;
    const renamed = `${type}-new`;
    const addRegistry = (name: string) =>
      system.apply(resource, { apiVersion: API_VERSION, kind: resource.kind, metadata: { name, namespace: NS }, spec });
    const add = (name: string) =>
      system.addRelease(name, {
        spec: { source: { [type]: { registry: name, ...reference } }, render: { helm: { releaseName: type } } },
      });
    const uid = async () => (await target.get(CONFIG_MAPS, { namespace: "default", name: type })).metadata.uid;
    await addRegistry(old);
    await add(old);
    await system.untilRolledOut(old, 60_000);
    const before = await uid();
    await add(renamed);
    await system.until(renamed, (r) => hasCondition(r, "Applied", "False", "SourceFailed"), "no registry");
    await system.client.delete(RELEASES, { namespace: NS, name: old });
    await system.until(old, (r) => condition(r, "Applied")!.message.includes(renamed), "waiting for the successor");
    await addRegistry(renamed);
    await system.untilRolledOut(renamed, 60_000);
    await eventually(async () => !(await releases(system.client)).includes(old), {
      on: "the deletion",
      timeout: 60_000,
    });
    assert.equal(await uid(), before);
  }));
  assert.deepEqual((await target.list(JOBS)).items, []);
});
