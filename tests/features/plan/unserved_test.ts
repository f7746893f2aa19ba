/** The CLI and the controller manager against an API server from before the Plan kind. */
import assert from "node:assert/strict";
import { createPlan } from "../../../cli/plan/create_plan.ts";
import { startLoops } from "../../../cli/run/loops.ts";
import { createPlanRole } from "../../../controllers/plan/mod.ts";
import type { RunOptions } from "../../../cli/run/run_options.ts";
import { notifierRole } from "../../../controllers/notifier/mod.ts";
import {
  API_VERSION,
  type Notification,
  NOTIFICATIONS,
  requireConvoyApi,
  SYSTEM_NAMESPACE,
} from "../../../shared/api/mod.ts";
import { createMetrics, silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createKubeClient, kubeconfigFileTransport, type Transport } from "../../../shared/kube/client/mod.ts";
import { Readiness } from "../../../shared/role/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { NS, startSystem } from "../../harness/system.ts";

function hidePlans(transport: Transport): Transport {
  return requireConvoyApi({
    ...transport,
    close: () => transport.close(),
    async request(request) {
      const response = await transport.request({ ...request, path: request.path.replace("/plans", "/unserved") });
      if (request.path.split("?")[0] !== `/apis/${API_VERSION}`) return response;
      return { ...response, text: async () => (await response.text()).replaceAll('"plans', '"others') };
    },
  });
}

Deno.test("without the Plan kind, the notifier still runs and planning asks for an upgrade", async () => {
  await using system = await startSystem({ clusters: [], flags: { role: ["apiserver"] } });
  await system.addRepository();
  const transport = hidePlans(await kubeconfigFileTransport(system.ready.kubeconfig!));
  const abort = new AbortController();
  const { signal } = abort;
  const options = { dataDir: `${system.dir}/manager`, systemNamespace: SYSTEM_NAMESPACE } as RunOptions;
  const ctx = { options, signal, clock: systemClock, logger: silentLogger, metrics: createMetrics({ process: false }) };
  const readiness = new Readiness(systemClock, silentLogger);
  const loops = await startLoops([notifierRole, createPlanRole()], ctx, () => transport, readiness);
  try {
    const { metadata } = await system.apply(NOTIFICATIONS, {
      apiVersion: API_VERSION,
      kind: "Notification",
      metadata: { namespace: NS, name: "chat" },
      spec: { type: "Slack", secretRef: { name: "missing" } },
    });
    const readReady = async () =>
      (await system.client.get<Notification>(NOTIFICATIONS, metadata)).status?.conditions?.[0];
    assert.match((await eventually(readReady)).message, /Secret/);
    const request = { ref: "change", folder: system.dir, signal, printError() {} };
    await assert.rejects(
      createPlan({ client: createKubeClient(transport), namespace: NS }, "apps", request),
      /Upgrade Convoy/,
    );
  } finally {
    abort.abort();
    await loops.close();
  }
});
