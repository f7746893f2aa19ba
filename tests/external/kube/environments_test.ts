/** The objects of the guide to environments, with Kubernetes' own RBAC, garbage collector and namespace controller. */
import assert from "node:assert/strict";
import { GRANTS, NAMESPACES, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { CLAIMS } from "../../../shared/cluster/deletion/mod.ts";
import { ignoreNotFound, parseApiVersion, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { readPage, yamlExamples } from "../../support/docs/markdown.ts";
import { Environments, until } from "../../harness/fixtures/environments.ts";
import { deployment } from "../../harness/manifests.ts";
import { targetResource } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const DATABASE = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: img:1}]}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
---
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {selector: {app: db}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: seed, annotations: {convoy.kumodo.io/hook: PreApply}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {convoy.kumodo.io/hook: PreApply}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: job:1}]}}}
`;

Deno.test("the guide's ServiceAccount creates an environment, and deletes it with its claims and hooks", async () => {
  await using real = await realCluster();
  const { client } = real;
  await using envs = await Environments.start({ "deploy/web.yaml": deployment("web") });
  const { system, host } = envs;
  await system.addCluster("dev", real.kubeconfigText);
  await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "previews" } });
  const page = readPage("docs/guides/preview-pull-requests.md").replace(/https:\S+\.git/g, system.repository.url);
  const [, onTarget, grant, set] = yamlExamples(page).map((text) =>
    parseDocuments(text).map(({ value }) => value as unknown as Unstructured)
  );
  for (const object of onTarget!) {
    const { kind, apiVersion, metadata } = object;
    const resource = targetResource(
      parseApiVersion(apiVersion).group,
      "v1",
      `${kind.toLowerCase()}s`,
      kind,
      "namespace" in metadata,
    );
    await client.apply(resource, object, { fieldManager: "test" });
  }
  await system.apply(GRANTS, grant![0]!);
  await system.apply(RELEASE_SETS, set![0]!);
  const wait = async (...args: string[]): Promise<void> => {
    const { code, err } = await envs.convoy("wait", "releaseset/web", "-n", "previews", "--timeout", "120", ...args);
    assert.equal(code, 0, err);
  };
  await wait("--revision", await envs.push(42, {}));
  // The claim may stay unbound, because the test cluster needs no provisioner.
  await envs.push(42, { "deploy/db.yaml": DATABASE });
  await until("the claim", () => client.get(CLAIMS, { namespace: "web-pr-42", name: "data-db-0" }));
  host.set(42, { state: "closed" });
  await wait();
  assert.equal(await ignoreNotFound(client.get(NAMESPACES, { name: "web-pr-42" })), undefined);
});
