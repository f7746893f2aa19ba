/** Promotes a worker without a probe together with its database, and stops a bad value of a ConfigMap. @module */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { startSystem } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import type { PodCluster } from "../../support/node/pod_cluster.ts";
import { TOOLS_IMAGE } from "./tools.ts";

/** Both are Clusters for the one node, and the namespaces of the application on it. */
const [STAGING, PROD] = ["e2e-worker-staging", "e2e-worker-prod"] as const;
const WAIT = { timeout: 300_000, every: 1_000 };

function listFiles(startSeconds: number, mode: string): Record<string, string> {
  const workload = (kind: string, name: string, script: string, fields: object) => {
    const labels = { app: name };
    const container = { name, image: TOOLS_IMAGE, command: ["sh", "-ec", `${script} # ${startSeconds}`], ...fields };
    const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 1, containers: [container] } };
    return { apiVersion: "apps/v1", kind, metadata: { name }, spec: { selector: { matchLabels: labels }, template } };
  };
  const connect = startSeconds > 0 ? "timeout 2 wget -qO- http://$DB_SERVICE_HOST/hostname" : "true";
  const objects = [
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "settings" }, data: { MODE: mode } },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "db" },
      spec: { selector: { app: "db" }, ports: [{ port: 80 }] },
    },
    workload("StatefulSet", "db", `sleep ${startSeconds}; mkdir /www; hostname >/www/hostname; exec httpd -f -h /www`, {
      readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1, timeoutSeconds: 10 },
    }),
    workload("Deployment", "worker", `sleep 3; [ $MODE = good ]; ${connect}; exec sleep 9999`, {
      envFrom: [{ configMapRef: { name: "settings" } }],
    }),
  ];
  return { "all.yaml": objects.map((object) => JSON.stringify(object)).join("\n---\n") };
}

export async function testRoughStarts(t: Deno.TestContext, { cluster }: { cluster: PodCluster }): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () =>
    void await cluster.kubectl(`delete namespace ${STAGING} ${PROD} --ignore-not-found --wait=false`)
  );
  await using system = await startSystem({ hasRealSettling: true });
  const wait = (commit: string) =>
    runConvoy(system.ready.kubeconfig!, "wait", "releaseset/shop", "--revision", commit, "--timeout", "400");
  const readWorkers = (namespace: string, path: string) =>
    cluster.kubectl(`-n ${namespace} get pods -l app=worker -o jsonpath={.items[*].${path}}`);
  const names = [STAGING, PROD];
  for (const name of names) await system.addCluster(name, await Deno.readTextFile(cluster.node.kubeconfig));
  const first = await system.repository.commit(listFiles(0, "good"));
  await system.addRepository();
  const render = { targetNamespace: "${{ cluster.name }}" };
  const apply = (soak?: string) =>
    system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "shop", namespace: "default" },
      spec: {
        clusters: { names },
        variables: {},
        template: { spec: { source: { git: { repository: "apps" } }, render, createNamespace: {} } },
        strategy: { onFailure: "Rollback", steps: [{ clusters: { names: [STAGING] }, soak }, { soak: "1s" }] },
      },
    });
  await apply("1s");
  assert.partialDeepStrictEqual(await wait(first), { code: 0 });
  await apply();

  await t.step("a bad value in a ConfigMap is stopped on staging and rolled back", async () => {
    const uid = await readWorkers(PROD, "metadata.uid");
    assert.match((await wait(await system.repository.commit(listFiles(0, "bad")))).err, /error: .*exit code 1/);
    const readMode = () =>
      cluster.kubectl(["-n", STAGING, "exec", "deployment/worker", "--", "sh", "-c", "echo $MODE"]);
    await eventually(async () => await readMode() === "good", WAIT);
    assert.equal(await readWorkers(PROD, "metadata.uid"), uid);
  });

  await t.step("a worker that exits until its database is up is promoted", async () => {
    const uid = await readWorkers(PROD, "metadata.uid");
    await system.repository.commit(listFiles(20, "good"));
    await eventually(async () => await readWorkers(PROD, "metadata.uid") !== uid, WAIT);
    assert.ok(Number(await readWorkers(STAGING, "status.containerStatuses[0].restartCount")) > 0);
  });
}
