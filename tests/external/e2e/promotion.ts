/** Promotes a web server from a canary to production, with a check on a real Prometheus in a pod. @module */
import assert from "node:assert/strict";
import { join } from "node:path";
import { API_VERSION, RELEASE_SETS, type ReleaseSet, type StepStatus } from "../../../shared/api/mod.ts";
import { condaBin } from "../../support/programs/conda.ts";
import { type Installation, waitFor } from "./installation.ts";
import { type Tools, TOOLS_IMAGE } from "./tools.ts";

const PROMETHEUS_IMAGE = "localhost/prometheus:test";
const MONITORING = "e2e-monitoring";
/** Both are Clusters for the one node, and the namespaces of the application on it. */
const CANARY = "e2e-canary";
const PRODUCTION = "e2e-production";
const SOAK_SECONDS = 20;
const DELAY_SECONDS = 6;

/** The server is always ready. It requests its own API, and exports how many requests have failed. */
const buildServer = (version: string, status: string): string => `
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: shop
        image: ${TOOLS_IMAGE}
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 1, timeoutSeconds: 10}
        command: [sh, -ec]
        args:
        - |
          echo ${version} >index.html
          mkdir cgi-bin
          printf '#!/bin/sh\\necho "HTTP/1.0 ${status}"; echo\\n' >cgi-bin/api
          chmod +x cgi-bin/api
          httpd
          while sleep 0.3; do
            requests=$((requests + 1))
            wget -qO- http://127.0.0.1/cgi-bin/api || errors=$((errors + 1))
            printf 'requests_total %d\\nerrors_total %d\\n' $requests $((errors)) >next
            mv next metrics
          done
`;

const buildPrometheus = (target: string): string => `
apiVersion: v1
kind: Pod
metadata: {name: prometheus, labels: {app: prometheus}}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: prometheus
    image: ${PROMETHEUS_IMAGE}
    readinessProbe: {httpGet: {port: 9090, path: /-/ready}, periodSeconds: 1, timeoutSeconds: 10}
    command: [sh, -ec]
    args:
    - |
      echo '{global: {scrape_interval: 1s}, scrape_configs: [{job_name: shop, static_configs: [{targets: ["${target}:80"]}]}]}' >prometheus.yml
      exec prometheus
`;

const buildObjects = (repositoryUrl: string): object[] => [
  ...[CANARY, PRODUCTION].map((name) => ({ kind: "Cluster", metadata: { name }, spec: { inCluster: true } })),
  {
    kind: "GitRepository",
    metadata: { name: "shop" },
    spec: { url: repositoryUrl, ref: { branch: "main" }, interval: "2s" },
  },
  {
    kind: "ReleaseSet",
    metadata: { name: "shop" },
    spec: {
      clusters: { names: [CANARY, PRODUCTION] },
      variables: {},
      template: {
        spec: { source: { git: { repository: "shop" } }, render: { targetNamespace: "${{ cluster.name }}" } },
      },
      strategy: {
        onFailure: "Rollback",
        steps: [{
          name: "canary",
          clusters: { names: [CANARY] },
          soak: `${SOAK_SECONDS}s`,
          checks: [{
            name: "errors",
            prometheus: {
              service: { namespace: MONITORING, name: "prometheus", port: 9090 },
              query: "sum(rate(errors_total[4s])) / sum(rate(requests_total[4s]))",
            },
            pass: "value < 0.01",
            delay: `${DELAY_SECONDS}s`,
          }],
        }],
      },
    },
  },
];

/** Adds steps to the test of an installation in aggregated mode. */
export async function testPromotion(convoy: Installation, tools: Tools): Promise<void> {
  const { cluster } = tools;
  const namespaces = [MONITORING, CANARY, PRODUCTION];
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () =>
    void await cluster.kubectl(`delete namespace ${namespaces.join(" ")} --ignore-not-found --wait=false`)
  );

  const commit = (version: string, status: string): Promise<string> =>
    tools.shell(
      `git init -q -b main /git/shop; cd /git/shop; cat >shop.yaml; git add .
      git -c user.name=test -c user.email=test@convoy.invalid commit -qm ${version}`,
      buildServer(version, status),
    );
  const getAddress = (namespace: string): Promise<string> =>
    cluster.kubectl(`-n ${namespace} get service shop -o jsonpath={.spec.clusterIP}`);
  async function waitUntilServed(namespace: string, version: string): Promise<void> {
    const request = `timeout 5 wget -qO- http://${await getAddress(namespace)}`;
    await waitFor(`${version} in ${namespace}`, async () => await tools.shell(request) === version);
  }
  /** Each change of the Deployment raises its generation, so this also detects one that was reverted. */
  const countProductionUpdates = async (): Promise<number> =>
    Number(await cluster.kubectl(`-n ${PRODUCTION} get deployment shop -o jsonpath={.metadata.generation}`)) - 1;
  const waitForCanary = (on: string, predicate: (step: StepStatus) => unknown): Promise<StepStatus> =>
    waitFor(`the canary ${on}`, async () => {
      const { status } = await cluster.client.get<ReleaseSet>(RELEASE_SETS, {
        namespace: convoy.namespace,
        name: "shop",
      });
      assert(predicate(status!.steps![0]!), JSON.stringify(status));
      return status!.steps![0];
    });
  async function startPrometheus(): Promise<void> {
    await cluster.kubectl(`-n ${MONITORING} create -f -`, buildPrometheus(await getAddress(CANARY)));
  }
  async function restartConvoy(): Promise<void> {
    await convoy.kubectl("delete pod -l app.kubernetes.io/component=controller-manager --timeout=2m");
    await convoy.readyPods("controller-manager");
  }

  await convoy.step("a version without errors passes the check and reaches production", async () => {
    await cluster.loadBusyboxImage(PROMETHEUS_IMAGE, { prometheus: join(await condaBin("prometheus"), "prometheus") });
    for (const namespace of namespaces) {
      const service = namespace === MONITORING ? "prometheus --tcp=9090" : "shop --tcp=80";
      await cluster.kubectl(`create namespace ${namespace}`);
      await cluster.kubectl(`-n ${namespace} create service clusterip ${service}`);
    }
    await cluster.kubectl(`-n ${MONITORING} wait serviceaccount/default --for=create`);
    await startPrometheus();
    await commit("v1", "200 OK");
    const items = buildObjects(`http://${tools.address}/cgi-bin/git/shop`).map((o) => ({
      apiVersion: API_VERSION,
      ...o,
    }));
    await convoy.kubectl("create -f -", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    await waitUntilServed(PRODUCTION, "v1");
  });

  await convoy.step(
    "a ready version with errors is rolled back, although Convoy restarts during its soak",
    async () => {
      await commit("v2", "500 Internal Server Error");
      await waitUntilServed(CANARY, "v2");
      await waitForCanary("to soak", ({ state }) => state === "Soaking" || state === "RolledBack");
      await restartConvoy();
      await waitForCanary("to be rolled back", ({ state }) => state === "RolledBack");
      await waitUntilServed(CANARY, "v1");
      assert.match(await convoy.kubectl("get releaseset shop -o jsonpath={.status.history}"), /does not satisfy/);
      assert.equal(await countProductionUpdates(), 0);
    },
  );

  await convoy.step("without Prometheus nothing is promoted or rolled back, also after a restart", async () => {
    await commit("v3", "200 OK");
    await waitForCanary("to have a sample", ({ state, checks }) => state === "Soaking" && checks?.[0]?.worstValue);
    await cluster.kubectl(`-n ${MONITORING} delete pod prometheus`);
    await waitForCanary("to report the outage", ({ checks }) => checks?.[0]?.state === "Error");
    await restartConvoy();
    await waitForCanary("to wait only for the check", ({ reason }) => reason === "WaitingForChecks");
    await waitUntilServed(CANARY, "v3");
    assert.equal(await countProductionUpdates(), 0);
  });

  await convoy.step(
    "with an empty Prometheus, the version is promoted only after a full period of samples",
    async () => {
      const startedAt = performance.now();
      await startPrometheus();
      await waitForCanary("to report the gap", ({ checks }) => checks?.[0]?.state === "NoData");
      await waitFor("an update of production", countProductionUpdates);
      assert(performance.now() - startedAt >= (SOAK_SECONDS - DELAY_SECONDS) * 1000);
      await waitUntilServed(PRODUCTION, "v3");
      assert.equal(await countProductionUpdates(), 1);
    },
  );
}
