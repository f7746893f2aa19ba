/** Tests waves, pins, mutations and lifecycle actions with real controllers. The steps share one control plane. */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import type { KubeClient, Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  NS,
  startSystem,
  type System,
  targetResource,
} from "../../harness/system.ts";
import { findNodeName, realCluster } from "./suite.ts";

const TARGET_NS = "kube-rollout";
const NODES = targetResource("", "v1", "nodes", "Node", false);
const PODS = targetResource("", "v1", "pods", "Pod");
const CLAIMS = targetResource("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");
const AUTOSCALERS = targetResource("autoscaling", "v2", "horizontalpodautoscalers", "HorizontalPodAutoscaler");
const TIMEOUT_MS = 180_000;

const inWave = (text: string, wave: number) =>
  text.replace("metadata: {", `metadata: {annotations: {convoy.kumodo.io/wave: "${wave}"}, `);
/** `podFields` make the Pod unschedulable. Only then is the deadline short, because a real Pod may start slowly. */
const web = (options: { image?: string; podFields?: string } = {}) =>
  deployment("web", { namespace: TARGET_NS, ...options }).replace(
    "  replicas: 1\n",
    `  progressDeadlineSeconds: ${options.podFields ? 10 : 600}\n`,
  )
    .replace("spec: {containers", `spec: {${options.podFields ?? ""}containers`);

const INITIAL_FILES = {
  "app/space.yaml": inWave(namespace(TARGET_NS), -3),
  "app/kind.yaml": `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gauges.rollout.example, annotations: {convoy.kumodo.io/wave: "-3"}}
spec:
  group: rollout.example
  scope: Namespaced
  names: {kind: Gauge, plural: gauges, singular: gauge, listKind: GaugeList}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: kube-rollout, annotations: {convoy.kumodo.io/wave: "-3"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: kube-rollout, annotations: {convoy.kumodo.io/wave: "-3"}}
spec: {storageClassName: kube-rollout, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /var/lib/convoy-test}}
`,
  // The claim is not bound until a pod in the next wave uses it.
  "app/claim.yaml": `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: ${TARGET_NS}}
spec: {storageClassName: kube-rollout, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: rollout.example/v1
kind: Gauge
metadata: {name: g, namespace: ${TARGET_NS}}
spec: {max: 1}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: ${TARGET_NS}}
spec: {ttlSecondsAfterFinished: 0, template: {spec: {restartPolicy: Never, containers: [{name: c, image: job:1}]}}}
`.replaceAll("metadata: {", `metadata: {annotations: {convoy.kumodo.io/wave: "-1"}, `),
  "app/db.yaml": `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: ${TARGET_NS}}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers: [{name: c, image: img:1, volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`,
  "app/web.yaml": web(),
  "app/after.yaml": inWave(configMap("after", { n: "1" }, TARGET_NS), 5),
};

type HistoryEntry = NonNullable<NonNullable<Release["status"]>["history"]>[number];
const results = (r: Release) => (r.status?.history ?? []).map((h: HistoryEntry) => h.result);

async function callSubresource(
  system: System,
  method: "POST" | "PUT" | "DELETE",
  subresource: string,
  body?: object,
): Promise<void> {
  const path = `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/app/${subresource}`;
  await system.client.raw({ method, path, ...(body ? { body } : {}) });
}

async function runAction(system: System, action: string): Promise<string> {
  await callSubresource(system, "POST", "lifecycle", { action, id: crypto.randomUUID() });
  const { id } = (await system.release("app")).spec.lifecycle!;
  const done = await system.until(
    "app",
    (r) => r.status?.lifecycle?.id === id && !hasCondition(r, "LifecycleSucceeded", "Unknown"),
    `${action} ended`,
    TIMEOUT_MS,
  );
  const { status, message } = condition(done, "LifecycleSucceeded")!;
  return `${status} ${message}`;
}

/** Returns the UIDs of a workload's pods, excluding terminating pods. */
async function listPodUids(client: KubeClient, app: string): Promise<string[]> {
  const { items } = await client.list<Unstructured>(PODS, { namespace: TARGET_NS, labelSelector: `app=${app}` });
  return items.filter((p) => !p.metadata.deletionTimestamp).map((p) => p.metadata.uid!);
}

Deno.test("rollouts, pins, mutations and lifecycle actions on a real control plane", async (t) => {
  await using real = await realCluster({ changes: "nodes" });
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  const name = await findNodeName(client);
  const labelNode = (value: string | null) =>
    client.patch(NODES, { name }, { type: "merge", body: { metadata: { labels: { "kube-rollout": value } } } });
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () => void await labelNode(null));
  const get = (resource: Resource, name: string) => client.get<Unstructured>(resource, { namespace: TARGET_NS, name });
  const replicas = async () => ((await get(DEPLOYMENTS, "web")).spec as { replicas?: number }).replicas;
  const readLastWaveData = async () => (await get(CONFIG_MAPS, "after")).data as { n: string };
  const waitForRollout = (commit: string, result: HistoryEntry["result"]) =>
    system.until(
      "app",
      (r) => r.status?.history?.at(-1)?.revision.endsWith(commit) === true && results(r).at(-1) === result,
      `${result}`,
      TIMEOUT_MS,
    );
  await system.addCluster("real", real.kubeconfigText);
  await system.addRepository();

  await t.step(
    "each wave starts when the previous one is healthy, and a WaitForFirstConsumer claim does not block it",
    async () => {
      const commit = await system.repository.commit(INITIAL_FILES);
      await system.addRelease("app", { cluster: "real", spec: { timeout: "5m" } });
      const { status } = await waitForRollout(commit, "Succeeded");
      const waves = status!.waves!;
      assert.deepEqual(waves.map((w) => [w.wave, w.objects, w.healthy]), [[-3, 4, 4], [-1, 3, 3], [0, 2, 2], [
        5,
        1,
        1,
      ]]);
      waves.forEach((w, i) => assert.ok(i === 0 || w.startedAt! >= waves[i - 1]!.finishedAt!));
      assert.equal(((await get(CLAIMS, "data")).status as { phase: string }).phase, "Bound");
    },
  );

  await t.step(
    "an unschedulable workload blocks the next wave, and its stale failure does not fail the next revision",
    async () => {
      const stuck = await system.repository.commit({
        "app/web.yaml": web({ podFields: "nodeSelector: {kube-rollout: here}, " }),
        "app/after.yaml": inWave(configMap("after", { n: "2" }, TARGET_NS), 5),
      });
      const { status } = await waitForRollout(stuck, "Failed");
      assert.match(status!.history!.at(-1)!.message!, /Deployment kube-rollout\/web .*ProgressDeadlineExceeded/);
      assert.deepEqual(await readLastWaveData(), { n: "1" });
      const good = await system.repository.commit({ "app/web.yaml": web({ image: "img:3" }) });
      const done = await waitForRollout(good, "Succeeded");
      assert.deepEqual(results(done), ["Succeeded", "Failed", "Succeeded"]);
      assert.deepEqual(await readLastWaveData(), { n: "2" });
      const events = await system.client.list<Unstructured & { reason: string; count: number }>(
        targetResource("", "v1", "events", "Event"),
        { namespace: NS },
      );
      assert.equal(events.items.filter((e) => e.reason === "RolloutFailed").reduce((n, e) => n + e.count, 0), 1);
    },
  );

  await t.step("a rollout waits for an unchanged workload that was already degraded", async () => {
    await waitForRollout(
      await system.repository.commit({ "app/web.yaml": web({ podFields: "nodeSelector: {kube-rollout: here}, " }) }),
      "Failed",
    );
    const fix = await system.repository.commit({ "app/cfg.yaml": inWave(configMap("cfg", { a: "1" }, TARGET_NS), -1) });
    await eventually(async () => (await get(CONFIG_MAPS, "cfg")).data !== undefined, {
      timeout: TIMEOUT_MS,
      on: "cfg",
    });
    const progressing = await system.until("app", (r) => results(r).length === 5, "the rollout to start", TIMEOUT_MS);
    assert.equal(results(progressing).at(-1), "Progressing");
    await labelNode("here");
    await waitForRollout(fix, "Succeeded");
  });

  await t.step("a mutation applies on top of a pinned revision and is reverted when it expires", async () => {
    const first = (await system.release("app")).status!.history![0]!.revision;
    await callSubresource(system, "PUT", "pin", { revision: first, reason: "calm" });
    await system.until(
      "app",
      (r) => results(r).length === 6 && results(r).at(-1) === "Succeeded",
      "pinned",
      TIMEOUT_MS,
    );
    assert.deepEqual(await readLastWaveData(), { n: "1" });
    const mutation = {
      name: "hot",
      target: { kind: "ConfigMap", name: "after" },
      mergePatch: { data: { hot: "fix" } },
    };
    const mutateFor = (ms: number) =>
      callSubresource(system, "PUT", "mutations", {
        mutations: [{ ...mutation, expiresAt: new Date(Date.now() + ms).toISOString() }],
      });
    await mutateFor(3_600_000);
    await system.until(
      "app",
      (r) => r.status?.mutations?.[0]?.objects === 1 && hasCondition(r, "Applied", "True"),
      "mutated",
      TIMEOUT_MS,
    );
    assert.deepEqual(await readLastWaveData(), { n: "1", hot: "fix" });
    await mutateFor(8_000);
    await system.until(
      "app",
      (r) =>
        r.status?.mutations === undefined && hasCondition(r, "Applied", "True") && hasCondition(r, "InSync", "True"),
      "the mutation to expire",
      TIMEOUT_MS,
    );
    assert.deepEqual(await readLastWaveData(), { n: "1" });
    await callSubresource(system, "DELETE", "pin");
    await system.until(
      "app",
      // The mutation and its expiry have entries of their own.
      (r) => results(r).length === 9 && results(r).at(-1) === "Succeeded",
      "unpinned",
      TIMEOUT_MS,
    );
    assert.deepEqual(await readLastWaveData(), { n: "2" });
  });

  await t.step("Restart replaces the pods of every workload", async () => {
    const before = [await listPodUids(client, "web"), await listPodUids(client, "db")];
    assert.equal(await runAction(system, "Restart"), "True Restart: 2 workloads restarted");
    const restarted = [await listPodUids(client, "web"), await listPodUids(client, "db")];
    assert.deepEqual(restarted.map((p) => p.length), [1, 1]);
    for (const [i, pods] of restarted.entries()) assert.ok(!before[i]!.includes(pods[0]!));
    assert.ok(hasCondition(await system.untilRolledOut("app", TIMEOUT_MS), "InSync", "True"));
  });

  await t.step(
    "Suspend holds an autoscaled workload at 0 replicas, and Resume restores the autoscaler's replica count",
    async () => {
      await client.create(AUTOSCALERS, {
        apiVersion: "autoscaling/v2",
        kind: "HorizontalPodAutoscaler",
        metadata: { name: "web", namespace: TARGET_NS },
        spec: {
          scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" },
          minReplicas: 3,
          maxReplicas: 5,
          metrics: [{
            type: "Resource",
            resource: { name: "cpu", target: { type: "Utilization", averageUtilization: 50 } },
          }],
        },
      } as Unstructured);
      await eventually(async () => await replicas() === 3, { timeout: TIMEOUT_MS, on: "scaled by the autoscaler" });
      assert.equal(await runAction(system, "Suspend"), "True Suspend: 2 workloads stopped");
      await eventually(async () => {
        const { conditions = [] } = (await get(AUTOSCALERS, "web")).status as { conditions?: { reason: string }[] };
        return conditions.some((c) => c.reason === "ScalingDisabled");
      }, { timeout: TIMEOUT_MS, on: "the autoscaler to report ScalingDisabled" });
      assert.deepEqual([await replicas(), await listPodUids(client, "web"), await listPodUids(client, "db")], [
        0,
        [],
        [],
      ]);
      assert.ok(hasCondition(await system.untilRolledOut("app", TIMEOUT_MS), "InSync", "True"));
      assert.equal(await runAction(system, "Resume"), "True Resume: 2 workloads healthy");
      assert.deepEqual([await replicas(), (await listPodUids(client, "web")).length], [3, 3]);
      await system.untilRolledOut("app", TIMEOUT_MS);
    },
  );

  await t.step("a failing workload is healthy once suspended, and Retire deletes it", async () => {
    await labelNode(null);
    await waitForRollout(
      await system.repository.commit({ "app/web.yaml": web({ podFields: "nodeSelector: {kube-rollout: none}, " }) }),
      "Failed",
    );
    assert.equal(await runAction(system, "Suspend"), "True Suspend: 2 workloads stopped");
    await system.untilRolledOut("app", TIMEOUT_MS);
    assert.match(await runAction(system, "Retire"), /^True Retire: /);
    await assert.rejects(get(DEPLOYMENTS, "web"));
    await system.client.delete(RELEASES, { namespace: NS, name: "app" });
    await eventually(() => system.release("app").then(() => false, () => true), {
      timeout: TIMEOUT_MS,
      on: "the Release to be deleted",
    });
  });
});
