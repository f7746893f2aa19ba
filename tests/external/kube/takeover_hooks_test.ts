/**
 * Tests which hooks run when Convoy starts to deploy an application that is already installed. The cases use the real
 * Helm and a real API server, which adds defaults to the existing hook Jobs.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { NAMESPACES, OWNER_LABEL } from "../../../shared/api/mod.ts";
import { startSystem, targetResource } from "../../harness/system.ts";
import { createAs, TOOLS } from "../../support/cluster/other_tools.ts";
import { run } from "../../support/node/run.ts";
import { create, installKind } from "../../support/switch/argocd.ts";
import { pinnedProgram } from "./binaries.ts";
import { realCluster } from "./suite.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const POD = { containers: [{ name: "c", image: "job:1", resources: { requests: { cpu: "0.01" } } }] };

function listObjects(namespace: string, job: string, annotations: Record<string, string>): object[] {
  const labels = { app: "web" };
  return [{
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { namespace, name: "web" },
    spec: { replicas: 0, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: POD } },
  }, {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { namespace, name: job, annotations },
    spec: { template: { spec: { ...POD, restartPolicy: "Never" } } },
  }];
}

const format = (objects: object[]): string => objects.map((object) => JSON.stringify(object)).join("\n---\n");

Deno.test("the hooks of a takeover on a real control plane", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  // Install the Application CRD before the first test step. Convoy caches API discovery for some seconds, so it would
  // miss a kind that is installed between two steps.
  await installKind(client, APPLICATIONS);
  await system.addCluster("c1", real.kubeconfigText);
  await system.repository.commit({ "README.md": "" });
  await system.addRepository();
  const createNamespace = async (): Promise<string> =>
    (await create(client, NAMESPACES, { name: `hooks-${crypto.randomUUID().slice(0, 8)}` })).metadata.name;
  /** Lets a new Release take over the installed application, and returns the number of hook Jobs that Convoy runs. */
  const takeOver = async (name: string): Promise<number> => {
    await system.addRelease(name, { spec: { render: { targetNamespace: name } } });
    await system.untilRolledOut(name);
    return (await client.list(JOBS, { namespace: name, labelSelector: OWNER_LABEL })).items.length;
  };

  for (
    const [commands, jobs] of [[["install"], 0], [["install", "upgrade"], 0], [
      ["install", "upgrade --no-hooks"],
      1,
    ]] as const
  ) {
    await t.step(`after helm ${commands.join(" and ")}, it runs ${jobs} Jobs`, async () => {
      const name = await createNamespace();
      const objects = listObjects(name, "migrate-{{ .Release.Revision }}", { "helm.sh/hook": "pre-upgrade" });
      await system.repository.commit({
        [`${name}/Chart.yaml`]: "{apiVersion: v2, name: app, version: 1.0.0}",
        [`${name}/templates/all.yaml`]: format(objects),
      });
      const flags = [name, join(system.repository.folder, name), "--kubeconfig", real.kubeconfig, "-n", name];
      for (const command of commands) await run(await pinnedProgram("helm"), [...command.split(" "), ...flags]);
      assert.equal(await takeOver(name), jobs);
    });
  }

  for (const tool of ["argocd-client-side", "argocd-server-side"] as const) {
    await t.step(`after a sync by ${tool}, it runs no Job`, async () => {
      const name = await createNamespace();
      const objects = listObjects(name, "migrate", { "argocd.argoproj.io/hook": "PreSync" });
      await system.repository.commit({ [`${name}/all.yaml`]: format(objects) });
      for (const object of objects) await createAs(TOOLS[tool], client, object as never);
      const resources = [{
        kind: "Job",
        namespace: name,
        name: "migrate",
        hookType: "PreSync",
        hookPhase: "Succeeded",
      }];
      const status = { operationState: { phase: "Succeeded", syncResult: { resources } } };
      const { metadata } = await create(client, APPLICATIONS, { namespace: name, name: "app" }, { status });
      assert.equal(await takeOver(name), 0);
      await client.delete(APPLICATIONS, metadata);
    });
  }
});
