import assert from "node:assert/strict";
import { createMetrics } from "../../../shared/base/runtime/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { EVENTS } from "../../../shared/kube/controller/mod.ts";
import { hookRunAnnotations } from "../../../shared/render/pipeline/mod.ts";
import { hooksWriter } from "../../../shared/status/inventory/mod.ts";
import { createWriterDeps } from "../../../shared/status/release/mod.ts";
import {
  availableStatus,
  configMap,
  crd,
  createEnvironment,
  deployment,
  getResource,
  NS,
  type ObserverEnvironment,
} from "../../../tests/support/observer/environment.ts";
import { healthRole } from "../mod.ts";

type Manifest = { apiVersion: string; kind: string; metadata: { name: string; namespace: string } };

const web = deployment("web", "img:1", 1);
const statefulSet = { ...web, kind: "StatefulSet" };
const job = {
  ...web,
  apiVersion: "batch/v1",
  kind: "Job",
  spec: { template: { ...web.spec.template, spec: { ...web.spec.template.spec, restartPolicy: "Never" } } },
};
const unavailable = { ...availableStatus(1, 1), readyReplicas: 0, availableReplicas: 0 };
const failed = { conditions: ["FailureTarget", "Failed"].map((type) => ({ type, status: "True", reason: "Limit" })) };
const crashing = (exitCode: number, reason = "Error", state: object = { waiting: { reason: "CrashLoopBackOff" } }) => ({
  phase: "Running",
  containerStatuses: [{ name: "c", state, lastState: { terminated: { exitCode, reason, message: "hunter2" } } }],
});

async function deploy(workload: Manifest, status?: object): Promise<ObserverEnvironment> {
  const env = await createEnvironment();
  await env.createRelease("shop");
  await env.rollOut("shop", workload);
  if (status) await env.setObjectStatus(workload, status);
  env.start(healthRole);
  return env;
}

async function addChild(env: ObserverEnvironment, owner: Manifest, child: Manifest): Promise<Manifest> {
  const live = await env.target.get<Unstructured>(getResource(owner), owner.metadata);
  const { apiVersion, kind, metadata: { name, uid } } = live;
  const { labels } = (live.spec as typeof web.spec).template.metadata;
  const metadata = { ...child.metadata, labels, ownerReferences: [{ apiVersion, kind, name, uid: uid! }] };
  return await env.target.create(getResource(child), { ...child, metadata });
}

function addReplicaSet(env: ObserverEnvironment, revision: string, owner: Manifest = web): Promise<Manifest> {
  const annotations = { [`${owner === web ? "deployment.kubernetes.io" : "rollout.argoproj.io"}/revision`]: revision };
  const set = { ...web, kind: "ReplicaSet", metadata: { name: `web-${revision}`, namespace: NS, annotations } };
  return addChild(env, owner, set);
}

async function addPod(env: ObserverEnvironment, owner: Manifest, name: string, status?: object): Promise<Manifest> {
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name, namespace: NS }, spec: web.spec.template.spec };
  await addChild(env, owner, pod);
  if (status) await env.setObjectStatus(pod, status);
  return pod;
}

const entry = async (env: ObserverEnvironment) => (await env.inventory("shop")).inventory![0]!;
const reads = (env: ObserverEnvironment) => env.nonWatchRequests.filter((r) => /(pods|events|replicasets)$/.test(r));
const untilStable = (env: ObserverEnvironment) =>
  env.until("stable Pods", async () => (await entry(env)).pods?.phase === "Stable", 1_000);
const untilMessage = (env: ObserverEnvironment, pattern: RegExp) =>
  env.until(
    `${pattern}`,
    async () => pattern.test(((await entry(env)).message ?? "").replace(" (rule: built-in)", "")),
    500,
  );

async function assertUnchangedByRestart(env: ObserverEnvironment): Promise<void> {
  const before = await env.inventory("shop");
  await env.stop();
  env.start(healthRole);
  await env.advance(6_000, 250);
  assert.deepEqual(await env.inventory("shop"), before);
}

Deno.test("a crash loop of the newest revision is reported once, and cleared on recovery", async () => {
  await using env = await deploy(web, unavailable);
  const old = await addPod(env, await addReplicaSet(env, "9"), "old", crashing(1));
  const set = await addReplicaSet(env, "10");
  await untilMessage(env, /0 of 1/);
  await env.until("a search", () => reads(env).length > 1, 500);
  const pod = await addPod(env, set, "recent", crashing(137, "OOMKilled"));
  await untilMessage(env, /0 of 1 available.*; container c .*CrashLoopBackOff.* exit code 137 \(OOMKilled\)$/);

  const before = await env.inventory("shop");
  for (const state of [{ running: {} }, { terminated: { exitCode: 137, reason: "OOMKilled" } }]) {
    await env.setObjectStatus(pod, crashing(137, "OOMKilled", state));
    await env.advance(5_000, 500);
  }
  assert.deepEqual(await env.inventory("shop"), before);
  assert.deepEqual(env.events, [`Unhealthy: Deployment t1/web: ${before.inventory![0]!.cause}`]);

  await env.target.delete(getResource(old), old.metadata);
  await env.setObjectStatus(pod, { containerStatuses: [], conditions: [{ type: "Ready", status: "True" }] });
  await env.setObjectStatus(web, availableStatus(1, 1));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await untilStable(env);
  env.requests.length = 0;
  await env.advance(60_000, 5_000);
  assert.deepEqual([reads(env), (await entry(env)).cause], [[], undefined]);
});

Deno.test("a failing probe counts as starting until it has used up its time", async () => {
  await using env = await deploy(statefulSet, unavailable);
  const containers = [{ name: "c", image: "img:1", readinessProbe: { tcpSocket: { port: 80 } } }];
  const manifest = { apiVersion: "v1", kind: "Pod", metadata: { name: "web-0", namespace: NS }, spec: { containers } };
  const pod = await addChild(env, statefulSet, manifest);
  const state = { running: { startedAt: new Date(env.clock.now()).toISOString() } };
  await env.setObjectStatus(manifest, { phase: "Running", containerStatuses: [{ name: "c", state }] });
  const involvedObject = { ...pod.metadata, kind: "Pod", fieldPath: "spec.containers{c}" };
  const event = { ...manifest, kind: "Event", spec: undefined, involvedObject, message: "Readiness probe failed: 503" };
  await env.target.create(EVENTS, event);
  await untilMessage(env, /is failing its readiness probe/);
  assert.equal((await entry(env)).isStarting, true);
  await assertUnchangedByRestart(env);
  await env.advance(40_000, 2_000);
  const { cause, isStarting } = await entry(env);
  assert.deepEqual([cause, isStarting], ["container c is failing its readiness probe", undefined]);
});

Deno.test("the scheduler is quoted, even if the Pod is on a later page of a large workload", async () => {
  await using env = await deploy(statefulSet, unavailable);
  for (let i = 0; i < 200; i++) await addPod(env, statefulSet, `a-${i}`);
  const message = "0/3 nodes are available: 3 Insufficient cpu. preemption: 0/3 nodes are available.";
  const conditions = [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message }];
  await addPod(env, statefulSet, "z", { conditions });
  await untilMessage(env, /0\/3 nodes are available: 3 Insufficient cpu$/);
  env.requests.length = 0;
  await env.until("more searches", () => reads(env).length > 2, 1_000);
  for (const { path } of env.requests.filter((r) => r.path.includes("/pods"))) {
    assert.match(path, /metadata.name(=|%3D)z/);
  }
});

Deno.test("an Argo Rollout reports the Pods of its newest ReplicaSet", async () => {
  await using env = await createEnvironment();
  const definition = crd("Rollout", { type: "object", "x-kubernetes-preserve-unknown-fields": true });
  definition.spec.group = "argoproj.io";
  definition.metadata.name = "rollouts.argoproj.io";
  await env.addCrd(definition);
  await env.createRelease("shop", { healthRules: [{ group: "argoproj.io", kind: "Rollout", healthy: "false" }] });
  const rollout = { ...web, apiVersion: "argoproj.io/v1", kind: "Rollout" };
  await env.rollOut("shop", rollout);
  for (const n of [1, 2]) await addPod(env, await addReplicaSet(env, `${n}`, rollout), `pod-${n}`, crashing(n));
  env.start(healthRole);
  await untilMessage(env, /exit code 2/);
});

Deno.test("an admission error is not quoted if the Release renders Secret data", async () => {
  await using env = await createEnvironment();
  await env.createRelease(
    "shop",
    { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "s" }] } } } as never,
  );
  await env.rollOut("shop", web);
  const message = 'admission webhook "policy" denied the request: PASSWORD is hunter2';
  const conditions = [{ type: "ReplicaFailure", status: "True", reason: "FailedCreate", message }];
  await env.setObjectStatus(web, { ...unavailable, conditions });
  env.start(healthRole);
  assert.match(await env.until("the cause", async () => (await entry(env)).cause, 500), /admission webhook "policy"/);
  assert.doesNotMatch(JSON.stringify([await entry(env), await env.get("shop"), env.events]), /hunter2/);
});

Deno.test("Degraded and its cause survive a restart, but do not apply to a recreated workload", async () => {
  await using env = await deploy(statefulSet, availableStatus(1, 1));
  await env.untilCondition("shop", "Healthy", "True/Healthy");
  await untilStable(env);
  assert.deepEqual(reads(env), Array(4).fill("GET /api/v1/namespaces/t1/pods"));
  await addPod(env, statefulSet, "web-0", crashing(2));
  await env.setObjectStatus(statefulSet, unavailable);
  await untilMessage(env, /exit code 2/);
  assert.equal((await entry(env)).state, "Degraded");
  await assertUnchangedByRestart(env);

  await env.target.delete(getResource(statefulSet), web.metadata);
  await env.apply("shop", statefulSet);
  await env.setObjectStatus(statefulSet, unavailable);
  assert.doesNotMatch(await env.untilCondition("shop", "Healthy", "Unknown/Progressing"), /exit code/);
});

Deno.test("a failed Job keeps its cause after its Pod and the Job itself are deleted", async () => {
  await using env = await deploy(job);
  const pod = await addPod(env, job, "run", crashing(4));
  await env.setObjectStatus(job, failed);
  await untilMessage(env, /exit code 4/);
  for (const object of [pod, job]) {
    await env.target.delete(getResource(object), object.metadata);
    await assertUnchangedByRestart(env);
  }
});

Deno.test("a hook keeps its cause if its Pod is deleted and it fails while the observer is down", async () => {
  await using env = await deploy(configMap("config", {}));
  const run = "2026-01-01T00:00:00Z";
  const phase = "PreApply";
  const renderRef = (await entry(env)).renderRef!;
  await env.apply("shop", { ...job, metadata: { ...job.metadata, annotations: hookRunAnnotations({ phase, run }) } });
  await hooksWriter.run({
    writer: createWriterDeps({ client: env.client, metrics: createMetrics({ process: false }) }),
    inventory: await env.inventory("shop"),
    hooks: [{ ...job.metadata, phase, group: "batch", kind: "Job", renderRef, run, startedAt: run }],
  });
  const pod = await addPod(env, job, "run", crashing(5));
  const hook = async () => (await env.inventory("shop")).hooks![0]!;
  await env.until("the cause", async () => (await hook()).cause, 500);
  await env.stop();
  await env.target.delete(getResource(pod), pod.metadata);
  await env.setObjectStatus(job, failed);
  env.start(healthRole);
  await env.until("the failure", async () => (await hook()).state === "Failed");
  assert.match((await hook()).message!, /Limit.*exit code 5/);
});

Deno.test("the state is reported while Pods cannot be read", async () => {
  await using env = await deploy(statefulSet, unavailable);
  await addPod(env, statefulSet, "web-0", crashing(2));
  for (const [code, expected] of [[500, /0 of 1[^;]*$/], [403, /credentials to list pods/]] as const) {
    env.requests.length = 0;
    env.rejectRequest = ({ path }) => path.includes("/pods") ? { code, message: "no" } : undefined;
    await env.until("a search", () => reads(env).length > 0, 500);
    await untilMessage(env, expected);
    assert.equal((await entry(env)).state, "Progressing");
  }
  env.rejectRequest = undefined;
  await untilMessage(env, /exit code 2/);
});

Deno.test("searches on a cluster are rate limited", async () => {
  await using env = await deploy(configMap("config", {}));
  await env.rollOut("shop", ...Array.from({ length: 80 }, (_, i) => deployment(`web-${i}`, "img:1")));
  const start = env.clock.now();
  await env.until("a search per workload", () => reads(env).length >= 80, 500);
  assert(reads(env).length <= 50 + 5 * (env.clock.now() - start) / 1000);
});

const pulling = {
  phase: "Pending",
  containerStatuses: [{ name: "c", state: { waiting: { reason: "ErrImagePull" } } }],
};

/** Deploys a StatefulSet whose only Pod cannot pull its image and has this revision. The template has the revision `good`. */
async function deployStuckPod(
  revision: string,
  spec: object = {},
): Promise<{ env: ObserverEnvironment; pod: Manifest }> {
  const manifest = { ...statefulSet, spec: { ...statefulSet.spec, ...spec } };
  const env = await deploy(manifest, { ...unavailable, currentRevision: "first", updateRevision: "good" });
  const pod = await addPod(env, statefulSet, "web-0", pulling);
  await env.edit(pod, { metadata: { labels: { "controller-revision-hash": revision } } });
  await untilMessage(env, /cannot pull/);
  return { env, pod };
}

Deno.test("a StatefulSet's failing Pod with an outdated template is named, with the command that deletes it", async () => {
  const stuck = await deployStuckPod("bad");
  await using env = stuck.env;
  assert.equal(
    (await entry(env)).cause,
    "pod web-0 has an outdated template and must be deleted (on the target cluster, run kubectl delete pod web-0 -n t1); " +
      "container c cannot pull image img:1 (ImagePullBackOff)",
  );
  await env.edit(stuck.pod, { metadata: { labels: { "controller-revision-hash": "good" } } });
  await untilMessage(env, /^0 of 1 ready; container c cannot pull image img:1 \(ImagePullBackOff\)$/);
});

Deno.test("deleting a Pod is advised only if its replacement gets another template", async () => {
  const partitioned = { updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 1 } } };
  const cases: [revision: string, spec: object, isAdvised: boolean][] = [
    ["first", partitioned, false],
    ["bad", partitioned, true],
    ["first", { updateStrategy: { type: "OnDelete" } }, true],
  ];
  for (const [revision, spec, isAdvised] of cases) {
    await using env = (await deployStuckPod(revision, spec)).env;
    assert.equal((await entry(env)).cause!.includes("kubectl delete pod web-0"), isAdvised, JSON.stringify(spec));
  }
});
