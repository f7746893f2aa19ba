/** Deploys pods that really fail, with Convoy in the test process, and checks the reported causes. @module */
import assert from "node:assert/strict";
import { eventually } from "../../support/base/mod.ts";
import type { PodCluster } from "../../support/node/pod_cluster.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, hasCondition, startSystem, targetResource } from "../../harness/system.ts";
import { TOOLS_IMAGE } from "./tools.ts";

const NAMESPACE = "e2e-failing";
const QUOTA = "e2e-quota";
const RESTRICTED = "e2e-restricted";
const EVENTS = targetResource("", "v1", "events", "Event");
const SECRET = "hunter2";
const WAIT = { timeout: 180_000, every: 500 };

interface Failure {
  kind: string;
  expected: RegExp;
  namespace?: string;
  container?: object;
  pod?: object;
  spec?: object;
}

const shell = (script: string) => ({ command: ["sh", "-c", script] });
const exit = (code: number) => shell(`echo ${SECRET} | tee /dev/termination-log; exit ${code}`);
const probe = { exec: shell(`echo ${SECRET}; exit 1`), periodSeconds: 3, timeoutSeconds: 10, failureThreshold: 1 };
const mount = (source: object) => ({
  container: { volumeMounts: [{ name: "v", mountPath: "/v" }] },
  pod: { volumes: [{ name: "v", ...source }] },
});
const absentImage = { image: "localhost/absent:1" };

const WORKLOADS: Record<string, Failure> = {
  memory: {
    kind: "Deployment",
    container: {
      ...shell("sleep 2; exec dd if=/dev/zero of=/dev/null bs=200M"),
      resources: { limits: { memory: "32Mi" } },
      readinessProbe: { tcpSocket: { port: 1 } },
    },
    // The local node's runtime reports an OOM kill only as a SIGKILL.
    expected: /container app is crashing .* exit code 137 .*(OOMKilled|out of memory \(limit 32Mi\))/,
  },
  selector: { kind: "Deployment", pod: { nodeSelector: { a: "b" } }, expected: /didn't match Pod's node affinity/ },
  image: { kind: "DaemonSet", container: absentImage, expected: /cannot pull image localhost\/absent:1/ },
  init: {
    kind: "StatefulSet",
    pod: { initContainers: [{ name: "setup", image: TOOLS_IMAGE, ...exit(3) }] },
    expected: /init container setup is crashing .* exit code 3/,
  },
  readiness: { kind: "ReplicaSet", container: { readinessProbe: probe }, expected: /failing its readiness probe/ },
  liveness: {
    kind: "Deployment",
    container: { livenessProbe: probe, readinessProbe: { tcpSocket: { port: 1 } } },
    expected: /exit code 137 .* after failing its liveness probe/,
  },
  "secret-env": {
    kind: "Deployment",
    container: { envFrom: [{ secretRef: { name: "late" } }] },
    expected: /secret "late" not found/,
  },
  "secret-volume": { kind: "Pod", ...mount({ secret: { secretName: "tls" } }), expected: /secret "tls" not found/ },
  "config-volume": { kind: "Deployment", ...mount({ configMap: { name: "c" } }), expected: /configmap "c" not found/ },
  claim: {
    kind: "StatefulSet",
    ...mount({ persistentVolumeClaim: { claimName: "data" } }),
    expected: /PersistentVolumeClaim data is not bound/,
  },
  quota: { kind: "Deployment", namespace: QUOTA, expected: /exceeded quota: none/ },
  "quota-set": { kind: "StatefulSet", namespace: QUOTA, expected: /\(FailedCreate\): exceeded quota: none/ },
  admission: { kind: "DaemonSet", namespace: RESTRICTED, expected: /\(FailedCreate\): violates PodSecurity/ },
  job: { kind: "Job", container: exit(4), expected: /BackoffLimitExceeded.* failed with exit code 4/ },
};

const HOOKS: Record<string, Failure> = {
  "failed-hook": { kind: "Job", container: exit(5), expected: /container app failed with exit code 5/ },
  "pod-hook": { kind: "Pod", container: exit(6), pod: { restartPolicy: "Never" }, expected: /exit code 6/ },
  // The Job controller deletes this Pod when it reaches `backoffLimit`. The first restart is immediate, so with a lower
  // limit the Pod could be gone before Convoy reads why it failed.
  "restarting-hook": {
    kind: "Job",
    container: exit(7),
    pod: { restartPolicy: "OnFailure" },
    spec: { backoffLimit: 3 },
    expected: /exit code 7/,
  },
  "stuck-hook": { kind: "Job", namespace: QUOTA, expected: /timed out .*exceeded quota/ },
};

function manifest(name: string, failure: Failure, annotations = {}): string {
  const { kind, namespace = NAMESPACE } = failure;
  const metadata = { name, namespace, annotations };
  const labels = { app: name };
  const pod = {
    terminationGracePeriodSeconds: 1,
    restartPolicy: kind === "Job" ? "Never" : "Always",
    containers: [{ name: "app", image: TOOLS_IMAGE, ...failure.container }],
    ...failure.pod,
  };
  if (kind === "Pod") return JSON.stringify({ apiVersion: "v1", kind, metadata, spec: pod });
  const spec = {
    ...(kind === "Job" ? { backoffLimit: 0 } : { selector: { matchLabels: labels } }),
    template: { metadata: { labels }, spec: pod },
    ...failure.spec,
  };
  return JSON.stringify({ apiVersion: kind === "Job" ? "batch/v1" : "apps/v1", kind, metadata, spec });
}

const PREREQUISITES = `
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: ${NAMESPACE}}}
- {apiVersion: v1, kind: Namespace, metadata: {name: ${QUOTA}}}
- apiVersion: v1
  kind: Namespace
  metadata: {name: ${RESTRICTED}, labels: {pod-security.kubernetes.io/enforce: restricted}}
- {apiVersion: v1, kind: ResourceQuota, metadata: {name: none, namespace: ${QUOTA}}, spec: {hard: {pods: "0"}}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data, namespace: ${NAMESPACE}}
  spec: {storageClassName: absent, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`;

export async function testFailingPods(t: Deno.TestContext, { cluster }: { cluster: PodCluster }): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  await cluster.kubectl("create -f -", PREREQUISITES);
  cleanup.defer(async () => void await cluster.kubectl("delete --wait=false -f -", PREREQUISITES));
  await cluster.kubectl(`-n ${QUOTA} wait resourcequota/none --for=jsonpath={.status.used.pods}=0`);
  await using system = await startSystem();
  await system.addCluster("node", await Deno.readTextFile(cluster.node.kubeconfig));

  const files: Record<string, string> = {};
  const failures = Object.entries({ ...WORKLOADS, ...HOOKS });
  const hook = { "helm.sh/hook": "pre-install", "helm.sh/hook-delete-policy": "hook-failed" };
  for (const [name, failure] of failures) {
    files[`${name}/workload.yaml`] = manifest(name, failure, name in HOOKS ? hook : {});
    // A later wave makes the rollout wait in the middle of the apply.
    const annotations = { "convoy.kumodo.io/wave": name === "image" ? "1" : "0" };
    const metadata = { name, namespace: NAMESPACE, annotations };
    files[`${name}/config.yaml`] = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata });
  }
  await system.repository.commit(files);
  await system.addRepository({ interval: "1h" });
  for (const [name] of failures) {
    const timeout = name in WORKLOADS ? "5s" : name === "stuck-hook" ? "20s" : "5m";
    await system.addRelease(name, { cluster: "node", spec: { timeout } });
  }

  async function checkReports(name: string, { expected }: Failure): Promise<boolean> {
    const release = await system.release(name);
    const inventory = await system.inventory(name);
    assert.match(condition(release, "RolloutSucceeded")!.message, expected);
    assert(hasCondition(release, "RolloutSucceeded", "False"));
    if (name in WORKLOADS) assert.match(condition(release, "Healthy")!.message, expected);
    const { cause } = [...inventory.inventory!, ...inventory.hooks ?? []].find((record) => record.cause)!;
    const events = await system.client.list(EVENTS, { fieldSelector: `involvedObject.name=${name}` });
    assert(JSON.stringify(events).includes(JSON.stringify(cause).slice(1, -1)), `no event reports ${cause}`);
    assert(!JSON.stringify([release, inventory, events]).includes(SECRET), "container output is quoted");
    assert.match((await runConvoy(system.ready.kubeconfig!, "wait", name)).err, expected);
    return true;
  }

  await t.step("a cause is cleared when the workload recovers", async () => {
    await eventually(() => checkReports("secret-env", WORKLOADS["secret-env"]!), WAIT);
    await cluster.kubectl(`-n ${NAMESPACE} create secret generic late`);
    await system.untilRolledOut("secret-env", WAIT.timeout);
    assert.doesNotMatch(JSON.stringify((await system.inventory("secret-env")).inventory), /cause"|not found/);
  });
  await t.step("the inventory, conditions, events and convoy wait report each cause", async () => {
    const results = await Promise.allSettled(
      failures.filter(([name]) => name !== "secret-env")
        .map(([name, failure]) => eventually(() => checkReports(name, failure), { ...WAIT, on: name })),
    );
    assert.deepEqual(results.flatMap((result) => result.status === "rejected" ? result.reason.message : []), []);
  });
  await t.step("convoy logs prints the output of a failed container", async () => {
    // This Job is no hook and never restarts its container, so its Pod and log remain.
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, "logs", "job", "--tail", "5");
    assert.equal(code, 0, err);
    assert(out.includes(SECRET), out);
  });
}
