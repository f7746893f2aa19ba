/** Tests lifecycle actions and mutations under concurrent changes and target failures, on a virtual clock. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASES } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  files,
  getRelease,
  inWave,
  MINUTE,
  readCondition,
  requestAction,
  SPEC,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");

async function readReplicas(simulation: Simulation, name = "web"): Promise<unknown> {
  const live = await simulation.targetClient.get<Unstructured>(DEPLOYMENTS, { namespace: "apps", name });
  return (live.spec as { replicas?: number }).replicas;
}

Deno.test("Resume uses a replica count that was committed during the suspension", async () => {
  await using simulation = await startWithRelease({ web: deployment("web", { replicas: 3 }) });
  await requestAction(simulation, "Suspend");
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readReplicas(simulation), 0);
  await simulation.push(files({ web: deployment("web", { replicas: 0 }) }));
  await simulation.runUntilIdle(MINUTE);
  await requestAction(simulation, "Resume");
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readReplicas(simulation), 0);
  assert.match(await readCondition(simulation, "InSync"), /^True/);
});

Deno.test("a Render rolled out only while suspended is neither a success nor a rollback target", async () => {
  await using simulation = await startWithRelease({ web: deployment("web", { image: "img:6" }) });
  const results = async () => (await getRelease(simulation)).status!.history!.map((h) => h.result);
  const push = async (image: string) => {
    await simulation.push(files({ web: deployment("web", { image }) }));
    await simulation.runUntilIdle(MINUTE);
  };
  const readImage = async () => {
    const live = await simulation.targetClient.get<Unstructured>(DEPLOYMENTS, { namespace: "apps", name: "web" });
    return (live.spec as { template: { spec: { containers: { image: string }[] } } }).template.spec.containers[0]!
      .image;
  };
  await requestAction(simulation, "Suspend");
  await simulation.runUntilIdle(MINUTE);
  assert.deepEqual(await results(), ["Succeeded"]);
  await push("img:broken");
  await push("img:7");
  assert.deepEqual(await results(), ["Succeeded", "Suspended", "Suspended"]);
  // Setting spec.desiredState directly has the same effect as the Resume action.
  await simulation.applyRelease({ ...SPEC, desiredState: "Running" });
  await simulation.runUntilIdle(MINUTE);
  assert.deepEqual(await results(), ["Succeeded", "Suspended", "Suspended", "Succeeded"]);
  await requestAction(simulation, "Rollback");
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readImage(), "img:6");
});

Deno.test("suspending a failed rollout does not mark it as succeeded", async () => {
  await using simulation = await startWithRelease({ web: deployment("web", { image: "img:6" }) });
  await simulation.push(files({ web: deployment("web", { image: "img:broken" }) }));
  await simulation.runUntilIdle(10 * MINUTE);
  await requestAction(simulation, "Suspend");
  await simulation.runUntilIdle(MINUTE);
  const { history } = (await getRelease(simulation)).status!;
  assert.deepEqual(history!.map((h) => h.result), ["Succeeded", "Failed", "Suspended"]);
  await requestAction(simulation, "Resume");
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False/);
});

Deno.test("a Namespace from a later wave is applied before the first object that needs it", async () => {
  await using simulation = await Simulation.start();
  await simulation.push({
    "shop/ns.yaml": namespace("apps"),
    "shop/early.yaml": inWave(configMap("early", {}), -1),
  });
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^True Applied: 2 objects/);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("Suspend and Resume restore an autoscaler's replica count that spec.drift.ignore covers", async () => {
  const ignore = [{ kind: "Deployment", paths: ["/spec/replicas"] }];
  await using simulation = await startWithRelease({ web: deployment("web", { replicas: 2 }) }, {
    drift: { mode: "Correct", ignore },
  });
  const key = { namespace: "apps", name: "web" };
  const scaled = { type: "merge", body: { spec: { replicas: 7 } } } as const;
  await simulation.targetClient.patch(DEPLOYMENTS, key, scaled, { fieldManager: "autoscaler" });
  for (const [action, replicas] of [["Suspend", 0], ["Resume", 7]] as const) {
    await requestAction(simulation, action);
    await simulation.runUntilIdle(10 * MINUTE);
    assert.equal(await readReplicas(simulation), replicas);
    assert.match(await readCondition(simulation, "InSync"), /^True/);
  }
});

Deno.test("a wave's timeout keeps running while the controller is down", async () => {
  await using simulation = await startWithRelease({ cfg: configMap("cfg", {}) }, {
    timeout: "1h",
    waves: [{ wave: 0, timeout: "2m" }],
  });
  await simulation.push(
    files({ web: deployment("web", { image: "a:broken" }), after: inWave(configMap("after", {}), 1) }),
  );
  await simulation.runUntilIdle(10_000);
  const { startedAt } = (await getRelease(simulation)).status!.history!.at(-1)!;
  simulation.kill("manager", 110_000);
  await simulation.runUntilIdle(3 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False TimedOut: Wave 0 timed out after 2m/);
  const last = (await getRelease(simulation)).status!.history!.at(-1)!;
  assert.deepEqual([last.startedAt, last.result], [startedAt, "TimedOut"]);
  assert.ok(Date.parse(last.finishedAt!) - Date.parse(startedAt) <= 2 * MINUTE + 5_000);
});

Deno.test("before the first rollout, RolloutSucceeded reports the current cause from Applied", async () => {
  await using simulation = await Simulation.start();
  await simulation.push({ "other/a.yaml": configMap("a", {}) });
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(MINUTE);
  await simulation.push(files({ web: "a: [" }));
  await simulation.runUntilIdle(10 * MINUTE);
  const [applied, rollout] = [
    await readCondition(simulation, "Applied"),
    await readCondition(simulation, "RolloutSucceeded"),
  ];
  const cause = applied.replace("False RenderFailed: ", "");
  assert.equal(rollout, `Unknown Progressing: No rollout has started: ${cause}`);
});

Deno.test("a terminating Release on an unreachable cluster clears its stale drift and health status", async () => {
  await using simulation = await startWithRelease({ web: deployment("web") });
  assert.match(await readCondition(simulation, "InSync"), /^True/);
  simulation.cluster.faults.set({ down: true });
  await simulation.deleteRelease();
  // Stop between two deletion attempts.
  await simulation.runUntilIdle(20_000);
  assert.match(await readCondition(simulation, "Applied"), /^Unknown ClusterUnreachable/);
  assert.match(await readCondition(simulation, "InSync"), /^Unknown NotChecked: .*being deleted/);
  assert.match(await readCondition(simulation, "Healthy"), /^Unknown NotAssessed: .*being deleted/);
  assert.equal((await getRelease(simulation)).status!.healthSummary!.healthy, 0);
});

Deno.test("an ownership conflict over a Namespace explains how to share it", async () => {
  await using simulation = await Simulation.start();
  await simulation.push({ ...files({}), ...files({ b: configMap("b", {}) }, "other") });
  await simulation.applyRelease(SPEC);
  await simulation.runUntilIdle(MINUTE);
  const source = { git: { repository: "apps", path: "other" } };
  const metadata = { name: "other", namespace: "default" };
  await simulation.apply(RELEASES, { apiVersion: API_VERSION, kind: "Release", metadata, spec: { ...SPEC, source } });
  await simulation.runUntilIdle(MINUTE);
  assert.match(
    await readCondition(simulation, "Applied", "other"),
    /^False OwnershipConflict: .*Namespace apps belongs to Release default\/shop: .* separate Release with a lower spec\.clusterWave/,
  );
});

Deno.test("an action fails after spec.timeout if the cluster is unreachable or spec.suspend is set", async () => {
  await using simulation = await startWithRelease({ web: deployment("web") });
  simulation.cluster.faults.set({ down: true });
  await requestAction(simulation, "Restart");
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^Unknown Progressing: Restart: .*c1/);
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(
    await readCondition(simulation, "LifecycleSucceeded"),
    /^False Failed: Restart: timed out after 5m: .*c1/,
  );
  simulation.cluster.faults.set({});
  await simulation.applyRelease({ ...SPEC, suspend: true });
  await requestAction(simulation, "Restart");
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^False Failed: .*spec\.suspend is true/);
});

Deno.test("a blocked Retire times out with the cause, and Restart fails immediately on a retired Release", async () => {
  const held = configMap("held", {}).replace("metadata: {", "metadata: {finalizers: [example.test/never], ");
  await using simulation = await startWithRelease({ held });
  await requestAction(simulation, "Retire");
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^Unknown Progressing: Retire: .*held/);
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(
    await readCondition(simulation, "LifecycleSucceeded"),
    /^False Failed: Retire: timed out after 5m: .*held/,
  );
  await requestAction(simulation, "Restart");
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^False Failed: Restart: .*resume it first/);
  await requestAction(simulation, "Retire");
  const key = { namespace: "apps", name: "held" };
  await simulation.targetClient.patch(CONFIG_MAPS, key, { type: "merge", body: { metadata: { finalizers: null } } });
  await simulation.runUntilIdle(10 * MINUTE);
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^True Succeeded: Retire: /);
});

Deno.test("Suspend reports a denied request and succeeds once the target allows it", async () => {
  await using simulation = await startWithRelease({ web: deployment("web", { replicas: 2 }) });
  simulation.cluster.faults.set({
    refuse: [{ verb: "patch", resource: "deployments", code: 403, message: "may not" }],
  });
  await requestAction(simulation, "Suspend");
  await simulation.runUntilIdle(MINUTE);
  assert.match(
    await readCondition(simulation, "Applied"),
    /^False ApplyFailed: .*Deployment apps\/web.*cannot save its replica count: may not/,
  );
  assert.match(await readCondition(simulation, "LifecycleSucceeded"), /^False Failed: Suspend: .*may not/);
  simulation.cluster.faults.set({});
  await simulation.runUntilIdle(10 * MINUTE);
  assert.equal(await readCondition(simulation, "LifecycleSucceeded"), "True Succeeded: Suspend: 1 workload stopped");
  await requestAction(simulation, "Resume");
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readReplicas(simulation), 2);
});

Deno.test("Suspend succeeds despite a failed rollout and a failed Job", async () => {
  const job = `apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: apps}
spec: {backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: c, image: "a:broken"}]}}}
`;
  await using simulation = await startWithRelease({ web: deployment("web", { image: "a:broken" }), job });
  await simulation.runUntilIdle(20 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False/);
  await requestAction(simulation, "Suspend");
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readCondition(simulation, "LifecycleSucceeded"), "True Succeeded: Suspend: 1 workload stopped");
  assert.equal(await readReplicas(simulation), 0);
});

Deno.test("a render failure stays reported and does not block a mutation, Restart or Suspend", async () => {
  await using simulation = await startWithRelease({
    web: deployment("web", { replicas: 2 }),
    after: inWave(configMap("after", {}), 1),
  });
  await simulation.push(files({ web: "a: [" }));
  await simulation.runUntilIdle(MINUTE);
  const target = { group: "apps", kind: "Deployment" };
  const expiresAt = new Date(simulation.clock.now() + 2 * MINUTE).toISOString();
  const mutations = [{ name: "m", target, mergePatch: { spec: { replicas: 5 } }, expiresAt }];
  await simulation.request("PUT", "mutations", { mutations });
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readReplicas(simulation), 5);
  await simulation.runUntilIdle(5 * MINUTE);
  assert.equal(await readReplicas(simulation), 2);
  for (const [action, message] of [["Restart", "1 workload restarted"], ["Suspend", "1 workload stopped"]]) {
    await requestAction(simulation, action!);
    await simulation.runUntilIdle(MINUTE);
    assert.equal(await readCondition(simulation, "LifecycleSucceeded"), `True Succeeded: ${action}: ${message}`);
    assert.match(await readCondition(simulation, "Applied"), /^False RenderFailed/);
  }
  const { lastTransitionTime } = findCondition((await getRelease(simulation)).status?.conditions, "Applied")!;
  assert.ok(Date.parse(lastTransitionTime) < simulation.clock.now() - 7 * MINUTE, "Applied stayed False throughout");
  assert.equal(await readReplicas(simulation), 0);
  const { status } = await getRelease(simulation);
  // The install, the mutation and its expiry.
  assert.deepEqual(status!.history!.map(({ revision }) => revision), Array(3).fill("main@sha1:0001"));
  assert.equal(status!.source!.revision, "main@sha1:0001");
});

Deno.test("Restart lists workloads as skipped if a template change would not replace their pods", async () => {
  const db = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: apps}
spec:
  serviceName: db
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: a}]}}
`;
  const paused = deployment("halt").replace("spec:\n", "spec:\n  paused: true\n");
  await using simulation = await startWithRelease({
    web: deployment("web"),
    none: deployment("none", { replicas: 0 }),
    db,
    paused,
  });
  await requestAction(simulation, "Restart");
  await simulation.runUntilIdle(MINUTE);
  const message = await readCondition(simulation, "LifecycleSucceeded");
  assert.match(message, /^True Succeeded: Restart: 1 workload restarted; skipped: /);
  for (const part of [/db \(its update strategy is OnDelete/, /halt \(paused\)/, /none \(it has no pods\)/]) {
    assert.match(message, part);
  }
  await requestAction(simulation, "Suspend");
  await requestAction(simulation, "Restart");
  await simulation.runUntilIdle(MINUTE);
  assert.match(
    await readCondition(simulation, "LifecycleSucceeded"),
    /^False Failed: Restart: no workload was restarted/,
  );
});

Deno.test("the apply error for a mutated object names the mutation", async () => {
  await using simulation = await startWithRelease({ web: deployment("web") });
  const target = { group: "apps", kind: "Deployment" };
  const mergePatch = { spec: { template: { metadata: { labels: { app: "x" } } } } };
  await simulation.request("PUT", "mutations", { mutations: [{ name: "relabel", target, mergePatch }] });
  await simulation.runUntilIdle(MINUTE);
  assert.match(
    await readCondition(simulation, "Applied"),
    /Deployment apps\/web failed: .*selector.*\(changed by spec\.mutations: relabel\)/,
  );
});

Deno.test("an object that is deleted during a rollout is recreated, and the rollout continues", async () => {
  const after = inWave(configMap("after", {}), 1);
  await using simulation = await startWithRelease({ web: deployment("web", { image: "a:broken" }), after });
  await simulation.targetClient.delete(DEPLOYMENTS, { namespace: "apps", name: "web" });
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readReplicas(simulation), 1);
  // A revision with a working image completes the rollout.
  await simulation.push(files({ web: deployment("web", { image: "a:1" }), after }));
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
});

Deno.test("a deleted Job completes its wave only if it had finished, and is not rerun", async () => {
  const job = `apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: apps}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "a:1"}]}}}
`;
  const after = inWave(configMap("after", {}), 1);
  const key = { namespace: "apps", name: "once" };
  for (const ended of [true, false]) {
    await using simulation = await Simulation.start();
    await simulation.push(files({ job, after }));
    await simulation.applyRelease(SPEC);
    while (!await simulation.targetClient.get(JOBS, key).catch(() => undefined)) await simulation.runUntilIdle(100);
    // Like the TTL controller, delete the Job before Convoy can read its final status.
    if (ended) {
      const conditions = [{ type: "Complete", status: "True", lastTransitionTime: "2026-01-01T00:00:01Z" }];
      const status = { conditions, succeeded: 1 };
      await simulation.targetClient.patch(JOBS, key, { type: "merge", body: { status } }, { subresource: "status" });
    }
    await simulation.targetClient.delete(JOBS, key, { propagationPolicy: "Foreground" });
    await simulation.runUntilIdle(10 * MINUTE);
    assert.match(
      await readCondition(simulation, "RolloutSucceeded"),
      ended ? /^True/ : /^False TimedOut: .*Job apps\/once/,
    );
    await assert.rejects(simulation.targetClient.get(JOBS, key));
  }
});

Deno.test("a finished Job that its TTL removed is not rerun by a sync, Restart or Resume", async () => {
  const job = `apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: apps}
spec: {ttlSecondsAfterFinished: 60, template: {spec: {restartPolicy: Never, containers: [{name: c, image: "a:1"}]}}}
`;
  const key = { namespace: "apps", name: "once" };
  const after = inWave(configMap("after", {}), 1);
  await using simulation = await startWithRelease({ job, web: deployment("web"), after });
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^True/);
  await simulation.targetClient.delete(JOBS, key);
  await simulation.runUntilIdle(MINUTE);
  await simulation.request("POST", "sync");
  for (const action of ["Restart", "Suspend", "Resume"]) {
    await simulation.runUntilIdle(MINUTE);
    await requestAction(simulation, action);
  }
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readCondition(simulation, "LifecycleSucceeded"), "True Succeeded: Resume: 1 workload healthy");
  await assert.rejects(simulation.targetClient.get(JOBS, key));
  assert.match(await readCondition(simulation, "InSync"), /^True/);
  // A revision that changes the Job runs it again.
  await simulation.push(files({ job: job.replace("a:1", "a:2"), web: deployment("web"), after }));
  await simulation.runUntilIdle(MINUTE);
  await simulation.targetClient.get(JOBS, key);
});

Deno.test("a health report from before a change does not complete a wave, even after a controller restart", async () => {
  const shop = (n: number) =>
    files({ web: deployment("web", { image: `a:${n}` }), after: inWave(configMap("after", { n: `${n}` }), 1) });
  await using simulation = await startWithRelease({});
  await simulation.push(shop(1));
  await simulation.runUntilIdle(MINUTE);
  simulation.kill("observer", 24 * 60 * MINUTE);
  await simulation.push(shop(2));
  await simulation.runUntilIdle(MINUTE);
  // Pin a Render that was last assessed as healthy but now fails.
  simulation.cluster.faults.set({ crash: [{ name: "web" }] });
  await simulation.request("PUT", "pin", { revision: "main@sha1:0002" });
  await simulation.runUntilIdle(MINUTE);
  simulation.kill("manager");
  await simulation.runUntilIdle(2 * MINUTE);
  assert.match(
    await readCondition(simulation, "RolloutSucceeded"),
    /^Unknown Progressing: .*wait for Deployment apps\/web/,
  );
  await simulation.runUntilIdle(20 * MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^False TimedOut/);
});

Deno.test("an unhealthy lower cluster wave blocks Resume, but not a mutation or Suspend", async () => {
  await using simulation = await Simulation.start();
  const buildFiles = (image: string, n = 1) => ({
    ...files({ db: deployment("db", { image }) }, "low"),
    "shop/web.yaml": deployment("web", { image: `web:${n}` }),
  });
  await simulation.push(buildFiles("db:1"));
  await simulation.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name: "low", namespace: "default" },
    spec: { ...SPEC, source: { git: { repository: "apps", path: "low" } } },
  });
  await simulation.applyRelease({ ...SPEC, clusterWave: 1 });
  await simulation.runUntilIdle(MINUTE);
  await simulation.push(buildFiles("db:broken"));
  await simulation.runUntilIdle(20 * MINUTE);
  const target = { group: "apps", kind: "Deployment" };
  await simulation.request("PUT", "mutations", {
    mutations: [{ name: "m", target, mergePatch: { spec: { replicas: 3 } } }],
  });
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readReplicas(simulation), 3);
  // The workload is counted as healthy again outside a rollout, so higher cluster waves can proceed.
  assert.deepEqual((await getRelease(simulation)).status!.waves!.map((w) => [w.objects, w.healthy]), [[1, 1]]);
  await requestAction(simulation, "Suspend");
  await simulation.runUntilIdle(MINUTE);
  assert.equal(await readReplicas(simulation), 0);
  await requestAction(simulation, "Resume");
  await simulation.runUntilIdle(MINUTE);
  assert.match(
    await readCondition(simulation, "Applied"),
    /^Unknown WaitingForClusterWave: .*low \(wave 0: Healthy is False, Degraded\)/,
  );
  assert.equal(await readReplicas(simulation), 0);
  await simulation.push(buildFiles("db:2", 2));
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^True/);
  assert.equal(await readReplicas(simulation), 3);
});

Deno.test("Resume waits for the workloads of a lower cluster wave, but not for its pending change", async () => {
  await using simulation = await Simulation.start();
  const push = (n: number) =>
    simulation.push({
      ...files({ db: deployment("db", { image: `db:${n}` }) }, "low"),
      "shop/web.yaml": deployment("web", { image: `web:${n}` }),
    });
  async function applyLow(spec: object) {
    await simulation.apply(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: "low", namespace: "default" },
      spec: { ...SPEC, source: { git: { repository: "apps", path: "low" } }, ...spec },
    });
    await simulation.runUntilIdle(MINUTE);
  }
  async function request(action: "Suspend" | "Resume") {
    await requestAction(simulation, action);
    await simulation.runUntilIdle(MINUTE);
    return await readReplicas(simulation);
  }
  await push(1);
  await simulation.applyRelease({ ...SPEC, clusterWave: 1 });
  await applyLow({});
  const { renderRef } = (await getRelease(simulation)).status!;
  await applyLow({ syncPolicy: "Manual" });
  await push(2);
  assert.deepEqual([await request("Suspend"), await request("Resume")], [0, 1]);

  await applyLow({ syncPolicy: "Manual", desiredState: "Suspended" });
  assert.deepEqual([await request("Suspend"), await request("Resume")], [0, 0]);
  await applyLow({ syncPolicy: "Manual" });
  assert.equal(await readReplicas(simulation), 1);
  // The Release's new commit still waits, because the Release `low`, in a lower cluster wave, has not deployed it.
  assert.match(await readCondition(simulation, "Applied"), /^Unknown WaitingForClusterWave/);
  assert.equal((await getRelease(simulation)).status!.renderRef, renderRef);
});

Deno.test("status.next reports the pinned Render while a Release is suspended and pinned", async () => {
  await using simulation = await startWithRelease({ cfg: configMap("cfg", { n: "1" }) });
  const first = (await getRelease(simulation)).status!.renderRef;
  await simulation.push(files({ cfg: configMap("cfg", { n: "2" }) }));
  await simulation.runUntilIdle(MINUTE);
  await simulation.applyRelease({ ...SPEC, suspend: true });
  await requestAction(simulation, "Rollback");
  await simulation.runUntilIdle(MINUTE);
  assert.equal((await getRelease(simulation)).status!.next?.renderRef, first);
  await simulation.applyRelease({ ...SPEC, suspend: false });
  await simulation.runUntilIdle(MINUTE);
  assert.equal((await getRelease(simulation)).status!.renderRef, first);
  const { data } = await simulation.targetClient.get<Unstructured>(CONFIG_MAPS, { namespace: "apps", name: "cfg" });
  assert.deepEqual(data, { n: "1" });
});
