/** An installation with its own endpoint, used as the chart's notes describe. @module */
import assert from "node:assert/strict";
import { join } from "node:path";
import { createKubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { Application } from "./application.ts";
import { Installation } from "./installation.ts";
import { testTakeover } from "./takeover.ts";
import type { Tools } from "./tools.ts";
import { hasDefaultStorage, hasDns } from "./cluster_defaults.ts";

export async function testStandalone(t: Deno.TestContext, tools: Tools): Promise<void> {
  const { cluster } = tools;
  await using convoy = await Installation.prepare(t, cluster, "hub", "e2e-standalone");

  const [dns, storage] = await Promise.all([hasDns(cluster), hasDefaultStorage(cluster)]);
  const choices = `${dns ? "cluster DNS" : "a fixed address"} and ${storage ? "a provisioned" : "no"} volume`;

  await convoy.step(`the chart installs without an APIService, with ${choices}`, async () => {
    // Kubernetes allocates the lowest Service addresses last.
    const firstIP = await cluster.kubectl("-n default get service kubernetes -o jsonpath={.spec.clusterIP}");
    await convoy.helm("install", {
      mode: "standalone",
      ...!storage && { persistence: { enabled: false } },
      ...!dns && { apiserver: { service: { clusterIP: firstIP.replace(/1$/, "9") } } },
    });
    assert.equal(await convoy.kubectl("get pvc -o jsonpath={..phase}"), storage ? "Bound" : "");
    assert.doesNotMatch(await cluster.kubectl("get apiservices -o name"), /convoy/);
  });

  await convoy.step(
    "the administrator's kubeconfig deploys and takes over workloads through a forwarded port",
    async () => {
      await using forward = await convoy.forward("hub-convoy-apiserver", ":443");
      const kubeconfig = join(cluster.dir, "standalone.kubeconfig");
      const encoded = await convoy.kubectl("get secret hub-convoy-admin-kubeconfig -o jsonpath={.data.kubeconfig}");
      await Deno.writeTextFile(kubeconfig, atob(encoded));
      await cluster.kubectl([
        `--kubeconfig=${kubeconfig}`,
        "config",
        "set-cluster",
        "convoy",
        `--server=https://${forward.address}`,
      ]);

      const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
      await using app = new Application(tools, convoy.namespace, client);
      await Promise.all([app.rollOut(), testTakeover(tools, convoy.namespace, client)]).finally(() => client.close());
    },
  );
}
