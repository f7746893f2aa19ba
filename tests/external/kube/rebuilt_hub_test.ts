/**
 * Tests a new Convoy installation that replaces one whose data was lost. It must compare Git with the live objects,
 * although a real API server has added defaults to them.
 */
import assert from "node:assert/strict";
import { NAMESPACES, SECRETS } from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, hasCondition, startSystem, type System } from "../../harness/system.ts";
import { create } from "../../support/switch/argocd.ts";
import { realCluster } from "./suite.ts";

const chart = (name: string, image: string): Record<string, string> => ({
  [`${name}/Chart.yaml`]: "{apiVersion: v2, name: app, version: 1.0.0}",
  [`${name}/templates/all.yaml`]: `
{apiVersion: v1, kind: Secret, metadata: {name: ${name}}, stringData: {password: "{{ randAlphaNum 16 }}"}}
---
{apiVersion: v1, kind: Service, metadata: {name: ${name}}, spec: {selector: {app: ${name}}, ports: [{port: 80}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}}
spec:
  replicas: 0
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      containers:
        - {name: c, image: "${image}", envFrom: [{secretRef: {name: ${name}}}], resources: {requests: {cpu: 0.01}}}
`,
});

Deno.test("a rebuilt hub on a real control plane changes only what was confirmed", async () => {
  await using real = await realCluster();
  const { client } = real;
  const namespace = `rebuilt-${crypto.randomUUID().slice(0, 8)}`;
  await create(client, NAMESPACES, { name: namespace });
  const deploy = async (system: System): Promise<void> => {
    await system.addCluster("c1", real.kubeconfigText);
    await system.addRepository();
    for (const name of ["same", "held"]) {
      await system.addRelease(name, { spec: { render: { targetNamespace: namespace } } });
    }
  };
  const read = (): Promise<unknown[][]> =>
    Promise.all(["same", "held"].map(async (name) => [
      (await client.get<Unstructured>(DEPLOYMENTS, { namespace, name })).spec,
      (await client.get<Unstructured>(SECRETS, { namespace, name })).data,
    ]));
  {
    await using lost = await startSystem({ clusters: [] });
    await lost.repository.commit({ ...chart("same", "app:1"), ...chart("held", "app:1") });
    await deploy(lost);
    for (const name of ["same", "held"]) await lost.untilRolledOut(name);
  }
  const before = await read();

  await using system = await startSystem({ clusters: [] });
  await system.repository.commit({ ...chart("same", "app:1"), ...chart("held", "app:2") });
  await deploy(system);
  await system.untilRolledOut("same");
  await system.until("held", (held) => hasCondition(held, "Applied", "Unknown", "WaitingForSync"), "a wait");
  assert.deepEqual(await read(), before);

  const { code, err } = await runConvoy(system.ready.kubeconfig!, "sync", "--rebuilt", "--yes", "--wait");
  assert.equal(code, 0, err);
  assert.match(err, /and change Deployment \S+\/held\n/);
  const after = await read();
  assert.match(JSON.stringify(after[1]![0]), /app:2/);
  assert.deepEqual([after[0], after[1]![1]], [before[0], before[1]![1]]);
});
