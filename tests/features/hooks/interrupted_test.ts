/** Tests hooks under concurrent actions and target cluster failures, on a virtual clock. */
import assert from "node:assert/strict";
import { NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { hasReason, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  files,
  getRelease,
  MINUTE,
  readCondition,
  requestAction,
  SPEC,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, targetResource } from "../../harness/system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const HOOK = "convoy.kumodo.io/hook";

const job = (
  name: string,
  annotations: Record<string, string>,
  options: { image?: string; spec?: string; in?: string } = {},
) =>
  `apiVersion: batch/v1
kind: Job
metadata: {name: ${name}, namespace: ${options.in ?? "apps"}, annotations: ${JSON.stringify(annotations)}}
spec:
  ${options.spec ?? "backoffLimit: 0"}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: "${options.image ?? "img:1"}"}]}}
`;

/** A ConfigMap whose finalizer blocks its deletion. */
const held = configMap("held", {}).replace("metadata: {", "metadata: {finalizers: [example.test/never], ");

async function removeFinalizer(simulation: Simulation): Promise<void> {
  const key = { namespace: "apps", name: "held" };
  await simulation.targetClient.patch(CONFIG_MAPS, key, { type: "merge", body: { metadata: { finalizers: null } } });
}

async function isDeleted(simulation: Simulation): Promise<boolean> {
  return await getRelease(simulation).then(() => false, (error) => {
    if (hasReason(error, "NotFound")) return true;
    throw error;
  });
}

/** Reads a condition, tolerating a Release that has been deleted. */
const readOptionalCondition = async (simulation: Simulation, type: string) =>
  await isDeleted(simulation) ? "nothing" : await readCondition(simulation, type);

/** Returns the UID of a Job, which changes each time the hook runs. */
async function getJobUid(simulation: Simulation, name: string, namespace = "apps"): Promise<string | undefined> {
  const { items } = await simulation.targetClient.list<Unstructured>(JOBS, { namespace });
  return items.find((options) => options.metadata.name === name)?.metadata.uid;
}

Deno.test("delete hooks run once per uninstall, regardless of actions requested during it", async () => {
  await using simulation = await startWithRelease({
    held,
    backup: job("backup", { [HOOK]: "PreDelete" }),
    seed: job("seed", { [HOOK]: "PreApply" }),
  });
  const seed = await getJobUid(simulation, "seed");
  await requestAction(simulation, "Retire");
  await simulation.runUntilIdle(MINUTE);
  const first = await getJobUid(simulation, "backup");
  assert.ok(first);
  for (const action of ["Retire", "Restart"]) {
    await requestAction(simulation, action);
    await simulation.runUntilIdle(MINUTE);
    assert.equal(await getJobUid(simulation, "backup"), first, `${action} reran the hook`);
    assert.match(
      await readOptionalCondition(simulation, "Applied"),
      /^Unknown Retired: .*ConfigMap apps\/held is terminating/,
    );
  }
  // Resuming a partial uninstall makes the backup outdated, so the next uninstall must repeat it.
  await requestAction(simulation, "Resume");
  await removeFinalizer(simulation);
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readOptionalCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.notEqual(await getJobUid(simulation, "seed"), seed);
  await requestAction(simulation, "Retire");
  await simulation.runUntilIdle(MINUTE);
  const second = await getJobUid(simulation, "backup");
  assert.ok(second && second !== first, "the hook did not run for the second uninstall");
  await simulation.deleteRelease();
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await getJobUid(simulation, "backup"), second, "deleting the retiring Release reran the hook");
  await removeFinalizer(simulation);
  await simulation.runUntilIdle(MINUTE);
  assert.ok(await isDeleted(simulation), await readOptionalCondition(simulation, "Applied"));
});

Deno.test("resuming a retired Release runs install hooks, even after waiting for the cluster", async () => {
  const hooks = {
    install: job("install", { "helm.sh/hook": "pre-install" }),
    upgrade: job("upgrade", { "helm.sh/hook": "pre-upgrade" }),
  };
  await using simulation = await startWithRelease({ app: configMap("app", { n: "1" }), ...hooks });
  await simulation.push(files({ app: configMap("app", { n: "2" }), ...hooks }));
  await simulation.runUntilIdle(MINUTE);
  assert.ok(await getJobUid(simulation, "upgrade"));
  await simulation.applyRelease({ ...SPEC, desiredState: "Retired" });
  await simulation.runUntilIdle(MINUTE);
  assert.deepEqual([await getJobUid(simulation, "install"), await getJobUid(simulation, "upgrade")], [
    undefined,
    undefined,
  ]);
  simulation.cluster.faults.set({ down: true });
  await simulation.runUntilIdle(10 * MINUTE);
  await simulation.applyRelease({ ...SPEC, desiredState: "Running" });
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readOptionalCondition(simulation, "Applied"), /^Unknown ClusterUnreachable/);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readOptionalCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.ok(await getJobUid(simulation, "install"), "the install hook did not run");
  assert.equal(await getJobUid(simulation, "upgrade"), undefined);
});

Deno.test("delete hooks still run after a failed rollout that recreated an object", async () => {
  const files = (n: number) => ({
    backup: job("backup", { [HOOK]: "PreDelete" }),
    once: job("once", { "convoy.kumodo.io/recreate": "Enabled" }, { image: `img:${n}` }),
    web: deployment("web", { replicas: n }),
    held,
  });
  await using simulation = await startWithRelease(files(1));
  simulation.cluster.faults.set({
    refuse: [{ verb: "patch", resource: "deployments", code: 403, message: "may not" }],
  });
  const before = await getJobUid(simulation, "once");
  await simulation.push(
    Object.fromEntries(Object.entries({ ns: namespace(), ...files(2) }).map(([n, t]) => [`shop/${n}.yaml`, t])),
  );
  await simulation.runUntilIdle(10 * MINUTE);
  assert.notEqual(await getJobUid(simulation, "once"), before);
  assert.match(await readOptionalCondition(simulation, "Applied"), /^False ApplyFailed: .*may not/);
  await simulation.deleteRelease();
  await simulation.runUntilIdle(MINUTE);
  assert.ok(await getJobUid(simulation, "backup"), "the backup hook was skipped");
});

Deno.test("a hook that cannot start fails the rollout at its timeout, and the rollout resumes when it starts", async () => {
  await using simulation = await startWithRelease({
    app: configMap("app", {}),
    migrate: job("migrate", { [HOOK]: "PreApply" }, { in: "none" }),
    alarm: job("alarm", { [HOOK]: "OnFailure" }),
  });
  await simulation.runUntilIdle(20 * MINUTE);
  assert.match(
    await readOptionalCondition(simulation, "RolloutSucceeded"),
    /^False HookFailed: hook migrate .*namespace none, which does not exist/,
  );
  assert.ok(await getJobUid(simulation, "alarm"));
  await simulation.targetClient.create(NAMESPACES, {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: "none" },
  });
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readOptionalCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("a hook that was removed from the render keeps running until it finishes or times out", async () => {
  const shop = (n: number) => ({
    app: configMap("app", { n: `${n}` }),
    [`migrate-${n}`]: job(`migrate-${n}`, { [HOOK]: "PreApply", [`${HOOK}-timeout`]: "1h" }, {
      // A suspended Job simulates a long-running hook.
      spec: `suspend: ${n === 1}`,
    }),
  });
  await using simulation = await startWithRelease(shop(1));
  const first = await getJobUid(simulation, "migrate-1");
  await simulation.push(files(shop(2)));
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readOptionalCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.equal(await getJobUid(simulation, "migrate-1"), first, "the running hook was deleted");
  for (let i = 0; i < 2; i++) await simulation.runUntilIdle(25 * MINUTE);
  assert.equal(await getJobUid(simulation, "migrate-1"), undefined);
});

Deno.test("a mutation can fix a failing delete hook", async () => {
  await using simulation = await startWithRelease({
    app: configMap("app", {}),
    backup: job("backup", { [HOOK]: "PreDelete" }, { image: "img:broken" }),
  });
  await simulation.deleteRelease();
  await simulation.runUntilIdle(MINUTE);
  assert.match(
    await readOptionalCondition(simulation, "Applied"),
    /^False HookFailed: Nothing is deleted: hook backup/,
  );
  const jsonPatch = [{ op: "replace", path: "/spec/template/spec/containers/0/image", value: "img:2" }];
  const target = { group: "batch", kind: "Job", name: "backup" };
  await simulation.request("PUT", "mutations", { mutations: [{ name: "fix", target, jsonPatch }] });
  await simulation.runUntilIdle(MINUTE);
  assert.ok(await isDeleted(simulation), await readOptionalCondition(simulation, "Applied"));
});

Deno.test("a failed hook is retried by a sync, but not by Restart or Suspend", async () => {
  await using simulation = await startWithRelease({
    web: deployment("web"),
    migrate: job("migrate", { [HOOK]: "PreApply" }),
  });
  await simulation.push(
    files({ web: deployment("web"), migrate: job("migrate", { [HOOK]: "PreApply" }, { image: "a:broken" }) }),
  );
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readOptionalCondition(simulation, "Applied"), /^False HookFailed/);
  const failed = await getJobUid(simulation, "migrate");
  for (const action of ["Restart", "Suspend"]) {
    await requestAction(simulation, action);
    await simulation.runUntilIdle(MINUTE);
    assert.equal(await getJobUid(simulation, "migrate"), failed, `${action} reran the hook`);
  }
  await simulation.request("POST", "sync");
  await simulation.runUntilIdle(MINUTE);
  assert.notEqual(await getJobUid(simulation, "migrate"), failed);
});

Deno.test("foreground deletion, which Argo CD uses, runs delete hooks", async () => {
  await using simulation = await startWithRelease({
    app: configMap("app", {}),
    held,
    backup: job("backup", { [HOOK]: "PreDelete" }),
  });
  simulation.kill("manager");
  await simulation.client.delete(RELEASES, { namespace: "default", name: "shop" }, { propagationPolicy: "Foreground" });
  await simulation.runUntilIdle(MINUTE);
  assert.ok(await getJobUid(simulation, "backup"), "the backup hook was skipped");
});

Deno.test("a sync immediately retries a delete hook that could not start", async () => {
  await using simulation = await startWithRelease({
    app: configMap("app", {}),
    backup: job("backup", { [HOOK]: "PreDelete" }),
  });
  const unmanaged = { apiVersion: "batch/v1", kind: "Job", metadata: { name: "backup", namespace: "apps" } };
  const spec = { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] } } };
  await simulation.targetClient.create(JOBS, { ...unmanaged, spec });
  await simulation.deleteRelease();
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(
    await readOptionalCondition(simulation, "Applied"),
    /^False HookFailed: .*already exists and was not created by a hook/,
  );
  await simulation.targetClient.delete(JOBS, { namespace: "apps", name: "backup" });
  await simulation.request("POST", "sync");
  await simulation.runUntilIdle(20_000);
  assert.ok(await isDeleted(simulation), await readOptionalCondition(simulation, "Applied"));
});

Deno.test("PostApply hooks are deferred while workloads are suspended", async () => {
  await using simulation = await startWithRelease({ web: deployment("web") });
  await requestAction(simulation, "Suspend");
  await simulation.runUntilIdle(MINUTE);
  await simulation.push(
    files({ web: deployment("web", { image: "img:2" }), check: job("check", { [HOOK]: "PostApply" }) }),
  );
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readOptionalCondition(simulation, "Applied"), /^True/);
  assert.equal(await getJobUid(simulation, "check"), undefined);
  await requestAction(simulation, "Resume");
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readOptionalCondition(simulation, "RolloutSucceeded"), /^True/);
  const check = await getJobUid(simulation, "check");
  assert.ok(check);
  for (const action of ["Suspend", "Resume"]) {
    await requestAction(simulation, action);
    await simulation.runUntilIdle(MINUTE);
  }
  assert.equal(await getJobUid(simulation, "check"), check);
});

Deno.test("each hook runs exactly once if the controller crashes during Retire, Resume or deletion", async () => {
  const hooks = { before: "PreApply", after: "PostApply", backup: "PreDelete", bye: "PostDelete" };
  const all = Object.entries(hooks).map(([name, phase]) => [name, job(name, { [HOOK]: phase }, { in: "default" })]);
  for (const ms of [150, 900, 2400, 4300]) {
    await using simulation = await startWithRelease({ app: configMap("app", {}), ...Object.fromEntries(all) });
    const creations = new Map(Object.keys(hooks).map((name) => [name, 0]));
    const abort = new AbortController();
    for (const name of ["before", "after"]) assert.ok(await getJobUid(simulation, name, "default"));
    const events = await simulation.targetClient.watch<Unstructured>(JOBS, { signal: abort.signal });
    const counting = (async () => {
      for await (const { type, object } of events) {
        const { name } = (object as Unstructured).metadata;
        if (type === "ADDED") creations.set(name, creations.get(name)! + 1);
      }
    })().catch(() => {});
    // Discard the watch's initial events for existing Jobs.
    await simulation.settle();
    for (const name of creations.keys()) creations.set(name, 0);
    const steps: [() => Promise<void>, number[]][] = [
      [() => requestAction(simulation, "Retire"), [0, 0, 1, 1]],
      [() => requestAction(simulation, "Resume"), [1, 1, 1, 1]],
      [() => simulation.deleteRelease(), [1, 1, 2, 2]],
    ];
    for (const [step, runs] of steps) {
      await step();
      simulation.clock.after(ms, () => simulation.kill("manager"));
      await simulation.runUntilIdle(MINUTE);
      assert.deepEqual([...creations.values()], runs, `killed after ${ms} ms`);
    }
    assert.ok(await isDeleted(simulation));
    abort.abort();
    await counting;
  }
});
