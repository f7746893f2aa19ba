/** The live objects of a Release on a real control plane, whose RBAC limits the Release's ServiceAccount. */
import assert from "node:assert/strict";
import { NAMESPACES } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { describeFailure, listPaths, LiveReads } from "../../harness/fixtures/live_reads.ts";
import { deployment } from "../../harness/manifests.ts";
import { DEPLOYMENTS, NS, startSystem, targetResource } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const RBAC = "rbac.authorization.k8s.io";
const ROLES = targetResource(RBAC, "v1", "roles", "Role");
const BINDINGS = targetResource(RBAC, "v1", "rolebindings", "RoleBinding");
const WAIT = { timeout: 60_000, every: 100 };

Deno.test("live objects are read as the Release's ServiceAccount on a real control plane", async () => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  const namespace = `live-${crypto.randomUUID().slice(0, 8)}`;
  const base = { apiVersion: `${RBAC}/v1`, metadata: { namespace, name: "deployer" } };
  function allow(resources: string[]): Promise<unknown> {
    const role = { ...base, kind: "Role", rules: [{ apiGroups: ["*"], resources, verbs: ["*"] }] };
    return client.apply(ROLES, role, { fieldManager: "test" });
  }
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
  await allow(["deployments"]);
  const roleRef = { apiGroup: RBAC, kind: "Role", name: "deployer" };
  const binding = { ...base, kind: "RoleBinding", roleRef, subjects: [{ kind: "ServiceAccount", ...base.metadata }] };
  await client.apply(BINDINGS, binding, { fieldManager: "test" });
  await system.addCluster("real", real.kubeconfigText);
  await system.repository.commit({
    "web/a.yaml": deployment("web", { namespace }),
    "bank/a.yaml": deployment("bank", { namespace }),
  });
  await system.addRepository();
  const spec = { serviceAccountName: "deployer", render: { targetNamespace: namespace } };
  await system.addRelease("web", { cluster: "real", spec });
  await system.addRelease("bank", { cluster: "real" });
  await Promise.all(["web", "bank"].map((name) => system.untilRolledOut(name)));
  const web = new LiveReads(system.client, NS, "web");
  const bank = new LiveReads(system.client, NS, "bank");

  const { unreadable } = await web.tree();
  assert.deepEqual(unreadable.map(({ kind }) => kind), ["Pod", "ReplicaSet"]);
  assert.match(unreadable[0]!.message, /deployer" cannot list resource "pods"/);

  await allow(["deployments", "replicasets", "pods", "events"]);
  const pod = await eventually(async () => {
    const tree = await web.tree();
    assert.deepEqual(listPaths(tree), [
      "Deployment/web",
      "Deployment/web > ReplicaSet",
      "Deployment/web > ReplicaSet > Pod",
    ]);
    return tree.objects.at(-1)!.name;
  }, WAIT);
  assert.match(await describeFailure(web.text("log", { namespace, pod })), /^403 .*cannot get resource "pods\/log"/);
  const other = (await bank.tree()).objects.find(({ kind }) => kind === "Pod")!.name;
  assert.match(
    await describeFailure(web.text("log", { namespace, pod: other })),
    /^404 .*does not belong to Release web/,
  );
  assert.match(await describeFailure(web.object("Pod", namespace, other)), /^404 /);

  await client.patch(DEPLOYMENTS, { namespace, name: "web" }, { type: "merge", body: { spec: { replicas: 2 } } });
  const fields = [{ path: "/spec/replicas", from: 1, to: 2 }];
  await eventually(async () => {
    const { difference, events } = await web.object("Deployment.apps", namespace, "web");
    assert.deepEqual([difference?.fields, (await web.diff()).objects[0]?.fields], [fields, fields]);
    assert.match(events[0]!.message, /^Scaled up replica set web-\S+ from 1 to 2/);
    return true;
  }, WAIT);
});
