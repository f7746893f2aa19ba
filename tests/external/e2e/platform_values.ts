/** An installation with the values that managed platforms need. @module */
import assert from "node:assert/strict";
import { Application } from "./application.ts";
import { Installation } from "./installation.ts";
import type { Tools } from "./tools.ts";
import { hasDefaultStorage } from "./cluster_defaults.ts";

export async function testPlatformValues(t: Deno.TestContext, tools: Tools): Promise<void> {
  const { cluster } = tools;
  await using convoy = await Installation.prepare(t, cluster, "convoy", "e2e-platform");
  await using app = new Application(tools, convoy.namespace, cluster.client);
  const storage = await hasDefaultStorage(cluster);

  await convoy.step("the aggregator reaches the API server on the node's address and the chosen port", async () => {
    await cluster.kubectl(
      `label namespace ${convoy.namespace} pod-security.kubernetes.io/enforce=privileged --overwrite`,
    );
    await convoy.helm("install", {
      ...!storage && { persistence: { enabled: false } },
      // The IDs that OpenShift would assign.
      podSecurityContext: { runAsUser: 1000680000, runAsGroup: 0, fsGroup: 1000680000 },
      apiserver: { hostNetwork: true, ports: { https: 9443, metrics: 9445 } },
      controllerManager: { ports: { metrics: 9001 } },
      observer: { ports: { inspect: 9002, metrics: 9003 } },
      namespaceLimits: [{ namespaces: ["default"], maxSources: 0 }],
    });
    assert.equal(await convoy.kubectl("get pvc -o jsonpath={..phase}"), storage ? "Bound" : "");
    const nodeIP = await convoy.kubectl("get pod convoy-apiserver-0 -o jsonpath={.status.hostIP}");
    const endpoint = await convoy.kubectl(
      "get endpointslices -l kubernetes.io/service-name=convoy-apiserver -o jsonpath={..addresses[0]}:{..port}",
    );
    assert.equal(endpoint, `${nodeIP}:9443`);
  });

  await convoy.step("a hook Job and a workload from Git run", () => app.rollOut());

  await convoy.step("namespaceLimits applies", async () => {
    const repository = {
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "GitRepository",
      metadata: { name: "extra", namespace: "default" },
      spec: { url: "https://git.invalid/apps.git", suspend: true },
    };
    await assert.rejects(cluster.kubectl("create -f -", JSON.stringify(repository)), /maxSources/);
  });
}
