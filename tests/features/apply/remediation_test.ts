/** Tests `spec.remediation` on a virtual clock. */
import assert from "node:assert/strict";
import { evaluateRolloutWait } from "../../../shared/relations/mod.ts";
import { readMemberState } from "../../../shared/releaseset/members/member_state.ts";
import { API_VERSION, RELEASES } from "../../../shared/api/mod.ts";
import type { KubeObject, Unstructured } from "../../../shared/kube/client/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { changesOf, helmHook, job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import {
  files,
  getRelease,
  MINUTE,
  readCondition,
  requestAction,
  SPEC,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";

const EVENTS = targetResource("", "v1", "events", "Event");
const ROLLBACK = { timeout: "30s", remediation: { rollback: true } };
const web = (tag: string) => deployment("web", { image: `img:${tag}` });
const failingHook = (phase = "PreApply") => job("check", { "convoy.kumodo.io/hook": phase }, { image: "img:broken" });

async function push(simulation: Simulation, manifests: Record<string, string>, idleMs = MINUTE): Promise<void> {
  await simulation.push(files(manifests));
  await simulation.runUntilIdle(idleMs);
}

async function readImage(simulation: Simulation): Promise<string> {
  type Live = Unstructured & { spec: { template: { spec: { containers: { image: string }[] } } } };
  const live = await simulation.targetClient.get<Live>(DEPLOYMENTS, { namespace: "apps", name: "web" });
  return live.spec.template.spec.containers[0]!.image;
}

/** Returns the history as `COMMIT Action Result`. */
async function readHistory(simulation: Simulation): Promise<string[]> {
  const { history = [] } = (await getRelease(simulation)).status!;
  return history.map(({ revision, action, result }) => `${revision.at(-1)} ${action} ${result}`);
}

/** Advances the clock second by second until the condition matches. */
async function runUntil(simulation: Simulation, type: string, expected: RegExp): Promise<void> {
  for (let second = 0; second < 600 && !expected.test(await readCondition(simulation, type)); second++) {
    simulation.clock.moveTo(simulation.clock.now() + 1000);
    await simulation.settle();
  }
  assert.match(await readCondition(simulation, type), expected);
}

Deno.test("a failed rollout is retried, rolled back and never reported as a success, until the next revision", async () => {
  const spec = { timeout: "30s", remediation: { retries: 2, rollback: true }, retentionPolicy: { count: 1 } };
  await using simulation = await startWithRelease({ web: web("1") }, spec);
  const before = await getRelease(simulation);
  const abort = new AbortController();
  const seen: string[] = [];
  await simulation.push(files({ web: web("broken") }));
  await runUntil(simulation, "RolloutSucceeded", /^False/);
  const failed = await getRelease(simulation);
  assert.ok(failed.status!.remediation!.nextRetryAt);
  assert.match((evaluateRolloutWait(failed, undefined, {}) as { pending: string }).pending, /^Retry 1 of 2 /);
  const { resourceVersion = "" } = failed.metadata;
  await simulation.runUntilIdle(10 * MINUTE);

  const release = await getRelease(simulation);
  const { status } = release;
  for await (const { object } of await simulation.client.watch(RELEASES, { resourceVersion, signal: abort.signal })) {
    const { status, metadata } = object as typeof release;
    seen.push(status!.conditions!.find((c) => c.type === "RolloutSucceeded")!.status);
    if (metadata.resourceVersion === release.metadata.resourceVersion) break;
  }
  abort.abort();
  assert.ok(seen.length > 5 && !seen.includes("True"));
  assert.equal(await readImage(simulation), "img:1");
  assert.equal(release.metadata.generation, before.metadata.generation);
  assert.deepEqual(status!.history!.map((h) => [h.action, h.result === "Succeeded", h.retries, h.rollbackOf]), [
    ["Install", true, undefined, undefined],
    ["Upgrade", false, 2, undefined],
    ["Rollback", true, undefined, "main@sha1:0002"],
  ]);
  for (const type of ["Applied", "RolloutSucceeded"]) {
    assert.match(
      await readCondition(simulation, type),
      /^False RolledBack: Rolled back to main@sha1:0001, because main@sha1:0002 failed 3 times \(.*Deployment apps\/web/,
    );
  }
  assert.match(await readCondition(simulation, "Healthy"), /^True/);
  assert.match((evaluateRolloutWait(release, undefined, {}) as { failed: string }).failed, /RolledBack/);
  assert.equal(readMemberState(release).health, "Failed");
  const events = await simulation.client.list<KubeObject & { reason: string }>(EVENTS, { namespace: "default" });
  const reasons = events.items.map(({ reason }) => reason);
  for (const reason of ["RolloutRetried", "RollingBack", "RolledBack"]) assert.ok(reasons.includes(reason), reason);

  await push(simulation, { web: web("3") });
  assert.equal(await readImage(simulation), "img:3");
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True Succeeded/);
  assert.equal((await getRelease(simulation)).status!.remediation, undefined);
});

Deno.test("a sync or a longer timeout tries a rolled-back revision again, and nothing else does", async () => {
  await using simulation = await startWithRelease({ web: web("1") }, ROLLBACK);
  const second = { web: web("2"), hook: failingHook() };
  const mutation = { mergePatch: { spec: { replicas: 2 } } };
  await push(simulation, second);
  const mutations = [{ name: "more", target: { group: "apps", kind: "Deployment" }, ...mutation }];
  for (
    const change of [
      () => simulation.push({ ...files(second), "other/a.yaml": configMap("a", {}) }),
      async () => simulation.kill("manager"),
      () => requestAction(simulation, "Restart"),
      () => simulation.request("PUT", "mutations", { mutations }),
      () => requestAction(simulation, "Suspend"),
      () => requestAction(simulation, "Resume"),
    ]
  ) {
    assert.doesNotMatch(await changesOf(simulation, change), /\+check/, `${change}`);
    assert.match(await readCondition(simulation, "Applied"), /^False RolledBack/, `${change}`);
  }
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^True/);
  for (
    const change of [
      () => simulation.request("POST", "sync"),
      () => simulation.applyRelease({ ...SPEC, ...ROLLBACK, timeout: "40s" }),
    ]
  ) {
    assert.equal((await changesOf(simulation, change)).match(/\+check/g)?.length, 1);
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False RolledBack/);
  }
  await push(simulation, { web: "not: a manifest" });
  assert.match(await readCondition(simulation, "Applied"), /^False RenderFailed/);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False RolledBack/);
  await push(simulation, { web: web("1") });
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/, "a revert needs no rollout");
  assert.match(await readCondition(simulation, "Applied"), /^True/);
});

Deno.test("a failed install is retried with backoff and stays installed, and a retry can succeed", async () => {
  await using simulation = await Simulation.start();
  await simulation.push(files({ web: web("1"), hook: failingHook("PostApply") }));
  const install = () => simulation.applyRelease({ ...SPEC, remediation: { retries: 2, rollback: true } });
  assert.equal(await changesOf(simulation, install, 20 * MINUTE), "+web +check -check +check -check +check");
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False HookFailed/);

  await simulation.applyRelease({ ...SPEC, remediation: { retries: -1 } });
  const delays: number[] = [];
  for (let i = 0; i < 2; i++) {
    await runUntil(simulation, "RolloutSucceeded", /^Unknown/);
    await runUntil(simulation, "RolloutSucceeded", /^False/);
    const { remediation, history } = (await getRelease(simulation)).status!;
    delays.push(Date.parse(remediation!.nextRetryAt!) - Date.parse(history!.at(-1)!.finishedAt!));
  }
  assert.deepEqual(delays, [40_000, 80_000]);

  simulation.cluster.faults.set({ crash: [{ name: "once" }] });
  await simulation.push(files({ web: web("1"), hook: job("once", { "convoy.kumodo.io/hook": "PreApply" }) }));
  await runUntil(simulation, "RolloutSucceeded", /^False HookFailed: hook once/);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(MINUTE);
  assert.equal((await getRelease(simulation)).status!.history!.at(-1)!.retries, 1);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  assert.equal((await getRelease(simulation)).status!.remediation, undefined);
});

Deno.test("a rollback waits for OnFailure hooks, and one that fails is not repeated", async () => {
  const undo = job("undo", helmHook("pre-rollback"), { image: "img:broken" });
  await using simulation = await startWithRelease({ web: web("1"), undo }, { remediation: { rollback: true } });
  const slow = job("report", { "convoy.kumodo.io/hook": "OnFailure" }, { suspend: true });
  await push(simulation, { web: web("2"), hook: failingHook(), slow });
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False HookFailed/);
  const changes = await changesOf(simulation, async () => {}, 20 * MINUTE);
  assert.deepEqual(changes.match(/\+\w+/g), ["+undo"]);
  assert.match(
    await readCondition(simulation, "Applied"),
    /^False RollbackFailed: .*and so did the rollback.*hook undo/,
  );
  assert.deepEqual(await readHistory(simulation), [
    "1 Install Succeeded",
    "2 Upgrade HookFailed",
    "1 Rollback HookFailed",
  ]);
});

Deno.test("a rollback prunes what the failed rollout created, except claims, Secrets and adopted objects", async () => {
  await using simulation = await startWithRelease({ web: web("1") }, ROLLBACK);
  const existing = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "adopted", namespace: "apps" } };
  await simulation.targetClient.create(CONFIG_MAPS, existing);
  await simulation.runUntilIdle(MINUTE);
  const from = simulation.target.changes.length;
  await push(simulation, {
    web: web("broken"),
    adopted: configMap("adopted", { a: "1" }),
    added: configMap("added", {}),
    secret: "{apiVersion: v1, kind: Secret, metadata: {name: password, namespace: apps}}",
    claim: `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: apps},
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`,
  });
  const deleted = simulation.target.changes.slice(from).filter(({ type }) => type === "DELETE");
  assert.deepEqual(deleted.map(({ key }) => key), ["/core/configmaps/apps/added"]);
  assert.match(
    await readCondition(simulation, "Applied"),
    /^False RolledBack.*adopted: it existed before the failed rollout/,
  );
});

Deno.test("a rollback leaves an object with the Release that it moved to", async () => {
  await using simulation = await Simulation.start();
  const moving = configMap("moving", {});
  const other = { "other/a.yaml": configMap("a", {}, "default") };
  await simulation.push({ ...files({ web: web("1"), moving }), ...other });
  await simulation.applyRelease({ ...SPEC, ...ROLLBACK });
  await simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "other", namespace: "default" },
    spec: { ...SPEC, source: { git: { repository: "apps", path: "other" } } },
  });
  await simulation.runUntilIdle(MINUTE);
  const move = () => simulation.push({ ...files({ web: web("broken") }), ...other, "other/moving.yaml": moving });
  assert.equal(await changesOf(simulation, move), "");
  assert.match(await readCondition(simulation, "Applied"), /^False RolledBack/);
  assert.match(await readCondition(simulation, "Applied", "other"), /^True/);
});

Deno.test("a rollout that times out while its cluster is unreachable is not rolled back", async () => {
  await using simulation = await startWithRelease({ web: web("1") }, ROLLBACK);
  const slow = job("migrate", { "convoy.kumodo.io/hook": "PreApply" });
  await simulation.push(files({ web: web("2"), slow }));
  await runUntil(simulation, "RolloutSucceeded", /^Unknown/);
  simulation.cluster.faults.set({ down: true });
  await runUntil(simulation, "RolloutSucceeded", /^False/);
  await simulation.runUntilIdle(2 * MINUTE);
  // The health loop reconnects with a random delay. Stopping it makes it later than the timeout in every run.
  simulation.kill("observer", 2 * MINUTE);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(5 * MINUTE);
  assert.deepEqual(await readHistory(simulation), ["1 Install Succeeded", "2 Upgrade Succeeded"]);
});

Deno.test("a failure that a mutation or a pin causes is not rolled back, and convoy rollback pins the restored Render", async () => {
  await using simulation = await startWithRelease({ web: web("1") }, ROLLBACK);
  await push(simulation, { web: web("2") });
  const jsonPatch = [{ op: "replace", path: "/spec/template/spec/containers/0/image", value: "img:broken" }];
  const mutations = [{ name: "bad", target: { group: "apps", kind: "Deployment" }, jsonPatch }];
  await changesOf(simulation, () => simulation.request("PUT", "mutations", { mutations }));
  assert.match((await readHistory(simulation)).at(-1)!, /^2 Upgrade (Failed|TimedOut)/);
  await changesOf(simulation, () => simulation.request("DELETE", "mutations"));

  await push(simulation, { web: web("broken") });
  await changesOf(simulation, () => requestAction(simulation, "Rollback"));
  assert.equal(await readImage(simulation), "img:2");
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^True/);
  await changesOf(simulation, () => simulation.request("PUT", "pin", { revision: "main@sha1:0003" }), 5 * MINUTE);
  assert.equal(await readImage(simulation), "img:broken");
});

Deno.test("a claim that a rollback leaves behind does not count for health or drift, even without earlier results", async () => {
  await using simulation = await startWithRelease({ web: web("1") }, ROLLBACK);
  await push(simulation, {
    web: web("broken"),
    claim: `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: apps},
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`,
  });
  await push(simulation, { web: web("1"), check: failingHook("PostApply") });
  for (const observeOnly of [true, false]) {
    await simulation.applyRelease({ ...SPEC, ...ROLLBACK, observeOnly });
    await simulation.runUntilIdle(MINUTE);
  }
  assert.match(await readCondition(simulation, "Applied"), /^False RolledBack/);
  assert.match(await readCondition(simulation, "Healthy"), /^True Healthy.* 2 objects healthy/);
  assert.match(await readCondition(simulation, "InSync"), /^True InSync.* 2 objects match/);
});
