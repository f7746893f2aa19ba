/** Hook order, delete policies, Sync hooks and deadlines, on a virtual clock. */
import assert from "node:assert/strict";
import { RELEASE_INVENTORIES, type ReleaseInventory } from "../../../shared/api/mod.ts";
import {
  hooksWriter,
  managedEntries,
  membershipWriter,
  toMembershipEntry,
} from "../../../shared/status/inventory/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { createMetrics } from "../../../shared/base/runtime/mod.ts";
import { createWriterDeps } from "../../../shared/status/release/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { annotated, changesOf, helmHook, job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import {
  files,
  getRelease,
  inWave,
  MINUTE,
  readCondition,
  SPEC,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, targetResource } from "../../harness/system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const PRE = "pre-install,pre-upgrade";
const app = (version: number) => configMap("app", { version: `${version}` });
const map = (name: string, annotations: Record<string, string>, data = {}) =>
  annotated(configMap(name, data), annotations);
const push = (simulation: Simulation, all: Record<string, string>) =>
  changesOf(simulation, () => simulation.push(files(all)));
const sync = (wave: number, policy?: string) => ({
  "argocd.argoproj.io/hook": "Sync",
  "argocd.argoproj.io/sync-wave": `${wave}`,
  ...(policy && { "argocd.argoproj.io/hook-delete-policy": policy }),
});

Deno.test("before-hook-creation is the default of Helm hooks, except for protected and regular objects", async () => {
  const hooks = {
    a: map("default", helmHook(PRE)),
    b: map("explicit", helmHook(PRE, "before-hook-creation", -1)),
    c: map("other-policy", helmHook(PRE, "hook-failed")),
    d: map("kept", { ...helmHook(PRE), "helm.sh/resource-policy": "keep" }),
    e: map("install-only", helmHook("pre-install")),
    g: map("once", { ...helmHook(PRE), "kustomize.toolkit.fluxcd.io/ssa": "IfNotPresent" }),
    h: job("ignored", { ...helmHook(PRE), "kustomize.toolkit.fluxcd.io/ssa": "Ignore" }),
    f: map("app", helmHook("pre-upgrade", "before-hook-creation,hook-succeeded")),
  };
  await using simulation = await startWithRelease({ app: app(1), ...hooks });
  assert.equal(await push(simulation, { app: app(2), ...hooks }), "-explicit +explicit -default +default");
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("a failed phase deletes the earlier hook-succeeded objects, and a retry recreates those that Jobs need", async () => {
  await using simulation = await startWithRelease({ app: app(1) });
  simulation.cluster.faults.set({ crash: [{ kind: "Job", name: "migrate" }] });
  const failed = await push(simulation, {
    app: app(2),
    script: map("script", helmHook(PRE, "hook-succeeded", 1)),
    backup: job("backup", helmHook(PRE, "hook-succeeded", 2)),
    migrate: job("migrate", helmHook(PRE, "hook-succeeded,hook-failed", 3)),
    last: map("last", helmHook(PRE, "hook-succeeded", 4)),
  });
  assert.equal(failed, "+script +backup +migrate -migrate -backup -script");
  simulation.cluster.faults.set({});
  simulation.kill("manager");
  assert.equal(
    await changesOf(simulation, () => simulation.request("POST", "sync")),
    "+script +migrate +last -last -migrate -script",
  );
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("later hooks wait while a finalizer delays the replacement of a hook object", async () => {
  const hooks = { a: map("a", helmHook(PRE)), b: map("b", helmHook(PRE, "", 1)), c: job("c", helmHook(PRE, "", 1)) };
  await using simulation = await startWithRelease({ app: app(1), ...hooks });
  const setFinalizers = (finalizers: string[]) =>
    simulation.targetClient.patch(CONFIG_MAPS, { namespace: "apps", name: "a" }, {
      type: "merge",
      body: { metadata: { finalizers } },
    });
  await setFinalizers(["example.test/never"]);
  assert.equal(await push(simulation, { app: app(2), ...hooks }), "");
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown .*finalizers: example.test\/never/);
  assert.equal(await changesOf(simulation, () => setFinalizers([])), "-a +a -b +b -c +c");
});

Deno.test("Sync hooks run in their wave in every rollout, with their delete policy", async () => {
  const shop = (version: number, image = "img:1") => ({
    first: configMap(`first-${version}`, {}),
    ordered: map("ordered", sync(0)),
    script: map("script", sync(1, "HookSucceeded")),
    up: job("up", sync(1), { image }),
    web: inWave(deployment(`web-${version}`), 2),
    down: job("down", sync(3, "HookSucceeded")),
  });
  await using simulation = await startWithRelease(shop(1), { prune: false });
  assert.equal(await push(simulation, shop(2)), "+first-2 +script -up +up +web-2 +down -down -script");
  for (const type of ["Applied", "InSync", "Healthy", "RolloutSucceeded"]) {
    assert.match(await readCondition(simulation, type), /^True/);
  }
  simulation.kill("manager");
  assert.equal(await changesOf(simulation, () => simulation.request("POST", "sync")), "");
  assert.equal(await push(simulation, shop(3, "img:broken")), "+first-3 +script -up +up");
  for (const type of ["Applied", "RolloutSucceeded"]) {
    assert.match(await readCondition(simulation, type), /^False HookFailed: hook up \(Sync\) failed/);
  }
});

Deno.test("a Sync hook in the last wave is part of the apply, and has the wave's timeout", async () => {
  const waves = [{ wave: 1, timeout: "2m" }];
  await using simulation = await startWithRelease({ app: app(1), slow: job("slow", sync(1), { suspend: true }) }, {
    waves,
  });
  assert.match(await readCondition(simulation, "Applied"), /^Unknown Progressing: .*waiting for hook slow \(Sync\)/);
  await simulation.runUntilIdle(2 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False HookFailed: .*timed out after 120s/);
});

Deno.test("a Sync hook that version 0.1.0 listed in the inventory only runs again for the next Render", async () => {
  const shop = (image: string) => ({ up: job("up", sync(0)), web: inWave(deployment("web", { image }), 1) });
  await using simulation = await startWithRelease(shop("img:broken"), { timeout: "30s" });
  simulation.kill("manager");
  const writer = createWriterDeps({ client: simulation.client, metrics: createMetrics({ process: false }) });
  const inventory = await simulation.client.get<ReleaseInventory>(RELEASE_INVENTORIES, {
    namespace: "default",
    name: "shop",
  });
  const entries = managedEntries(inventory).map(toMembershipEntry);
  const entry = {
    ...entries[0]!,
    group: "batch",
    version: "v1",
    kind: "Job",
    namespace: "default",
    name: "up",
    wave: 0,
  };
  await membershipWriter.run({
    writer,
    release: await getRelease(simulation),
    inventory,
    entries: [...entries, entry],
  });
  await hooksWriter.run({ writer, inventory, hooks: [] });
  assert.equal(await changesOf(simulation, () => simulation.request("POST", "sync")), "");
  assert.match(await readCondition(simulation, "InSync"), /^True/);
  assert.equal(await push(simulation, shop("img:2")), "-up +up");
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("a Render that consists of a Sync hook is not empty", async () => {
  await using simulation = await Simulation.start();
  await simulation.push({ "shop/up.yaml": job("up", sync(0)) });
  assert.equal(await changesOf(simulation, () => simulation.applyRelease(SPEC)), "+up");
  for (const type of ["Applied", "InSync", "Healthy", "RolloutSucceeded"]) {
    assert.match(await readCondition(simulation, type), /^True/);
  }
});

Deno.test("changing a mutation runs no hook, even after the hook records were lost", async () => {
  const hooks = Object.fromEntries(["PreSync", "Sync", "PostSync"].map((phase) => {
    return [phase, job(phase.toLowerCase(), { "argocd.argoproj.io/hook": phase })];
  }));
  await using simulation = await startWithRelease({ web: deployment("web"), ...hooks });
  await simulation.client.delete(RELEASE_INVENTORIES, { namespace: "default", name: "shop" });
  await simulation.runUntilIdle(MINUTE);
  const target = { group: "apps", kind: "Deployment", name: "web" };
  const mutations = [{ name: "scale", target, jsonPatch: [{ op: "replace", path: "/spec/replicas", value: 3 }] }];
  assert.equal(await changesOf(simulation, () => simulation.request("PUT", "mutations", { mutations })), "");
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  const next = await push(simulation, { web: deployment("web", { image: "img:2" }), ...hooks });
  assert.equal(next, "-presync +presync -sync +sync -postsync +postsync");
});

Deno.test("a workload that needs its post-install hook times out with a hint, and succeeds with postHooks: AfterApply", async () => {
  await using simulation = await Simulation.start();
  simulation.cluster.faults.set({ crash: [{ kind: "Deployment", name: "web" }] });
  await simulation.push(files({ web: deployment("web"), init: job("init", helmHook("post-install")) }));
  assert.equal(await changesOf(simulation, () => simulation.applyRelease({ ...SPEC, timeout: "30s" })), "+web");
  assert.match(
    await readCondition(simulation, "RolloutSucceeded"),
    /^False TimedOut: .*hook init .*set spec.postHooks: AfterApply$/,
  );
  assert.equal(
    await changesOf(simulation, () => simulation.applyRelease({ ...SPEC, postHooks: "AfterApply" })),
    "+init",
  );
  const { status } = await simulation.targetClient.get<Unstructured>(JOBS, { namespace: "default", name: "init" });
  assert.partialDeepStrictEqual(status, { succeeded: 1 });
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing: .*Deployment apps\/web/);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("restarts do not extend the deadline for a hook to start", async () => {
  const migrate = job("migrate", helmHook(PRE), { namespace: "missing" });
  await using simulation = await startWithRelease({ app: app(1), migrate }, { timeout: "150s" });
  for (
    const expected of [/^Unknown Progressing/, /^False HookFailed: .*did not start within 150s/, /^False HookFailed/]
  ) {
    simulation.kill("manager");
    await simulation.runUntilIdle(MINUTE);
    assert.match(await readCondition(simulation, "RolloutSucceeded"), expected);
  }
});

Deno.test("a rollout times out although the end of a hook is never reported", async (t) => {
  await t.step("a ConfigMap hook without the health role", async () => {
    await using simulation = await startWithRelease({ app: app(1) }, { timeout: "30s" });
    simulation.kill("observer", 60 * MINUTE);
    await push(simulation, { app: app(2), hook: map("hook", helmHook(PRE)) });
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False TimedOut/);
  });
  await t.step("a Job on a cluster that becomes unreachable", async () => {
    const slow = job("slow", { ...helmHook(PRE), "convoy.kumodo.io/hook-timeout": "5m" }, { suspend: true });
    await using simulation = await startWithRelease({ app: app(1), slow }, { timeout: "30s" });
    simulation.cluster.faults.set({ down: true });
    await simulation.runUntilIdle(MINUTE);
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown/);
    await simulation.runUntilIdle(5 * MINUTE);
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False TimedOut/);
  });
});

Deno.test("post-install hooks that an unhealthy install never reached run once, with the fix", async () => {
  const hooks = { a: job("pre", helmHook("pre-install")), b: job("seed", helmHook("post-install")) };
  const version = (image: string) => ({ web: deployment("web", { image }), ...hooks });
  await using simulation = await startWithRelease(version("web:broken"));
  assert.equal(await push(simulation, version("other:broken")), "");
  assert.equal(await push(simulation, version("web:1")), "+seed");
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.equal(await push(simulation, version("web:2")), "");
});
