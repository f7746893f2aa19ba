/** Releases on Clusters whose credentials are limited to some namespaces, kinds or verbs. */
import assert from "node:assert/strict";
import { NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, startSystem, targetResource } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const RBAC = "rbac.authorization.k8s.io";
const ROLES = targetResource(RBAC, "v1", "roles", "Role");
const BINDINGS = targetResource(RBAC, "v1", "rolebindings", "RoleBinding");
const JOBS = targetResource("batch", "v1", "jobs", "Job");

const secondWave = (manifest: string) =>
  manifest.replace("metadata: {", 'metadata: {annotations: {convoy.kumodo.io/wave: "1"}, ');
const secret = (namespace: string) => configMap("key", {}, namespace).replace("ConfigMap", "Secret");
const hook = (phase: string, namespace: string) =>
  `apiVersion: batch/v1
kind: Job
metadata: {name: ${phase.toLowerCase()}, namespace: ${namespace}, annotations: {convoy.kumodo.io/hook: ${phase}}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: job:1}]}}}
`;

Deno.test("limited credentials on a real control plane", async (t) => {
  await using real = await realCluster();
  await using stack = new AsyncDisposableStack();
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  let commits: Promise<unknown> = system.repository.commit({ "README.md": "" }).then(() => system.addRepository());

  /** Creates two namespaces, and a Cluster whose ServiceAccount has no permissions yet. */
  async function setUp() {
    const name = `limited-${crypto.randomUUID().slice(0, 8)}`;
    const other = `${name}-other`;
    for (const namespace of [name, other]) {
      await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
    }
    const path = `/api/v1/namespaces/${name}/serviceaccounts`;
    await client.raw({ method: "POST", path, body: { metadata: { name } } });
    const { status: { token } } = await client.raw<{ status: { token: string } }>(
      { method: "POST", path: `${path}/${name}/token`, body: { spec: {} } },
    );
    const config = parseYaml(real.kubeconfigText).value as {
      users: [{ user: unknown }];
      clusters: [{ cluster: { server: string } }];
    };
    const { cluster } = config.clusters[0];
    const proxy = stack.adopt(await TcpProxy.start(Number(new URL(cluster.server).port)), (proxy) => proxy.close());
    cluster.server = `https://127.0.0.1:${proxy.port}`;
    config.users[0].user = { token };
    await system.addCluster(name, JSON.stringify(config));
    return {
      name,
      other,
      proxy,
      push: (...manifests: string[]) =>
        commits = commits.then(() => system.repository.commit({ [`${name}/app.yaml`]: manifests.join("---\n") })),
      /** Without `verbs`, grants the `admin` ClusterRole. */
      async grant(namespace: string, verbs?: string[], resources = ["*"]) {
        const base = { apiVersion: `${RBAC}/v1`, metadata: { name, namespace } };
        const options = { fieldManager: "test" };
        const role = { ...base, kind: "Role", rules: [{ apiGroups: ["*"], resources, verbs }] };
        if (verbs) await client.apply(ROLES, role, options);
        const roleRef = {
          apiGroup: RBAC,
          ...(verbs ? { kind: "Role", name } : { kind: "ClusterRole", name: "admin" }),
        };
        const subjects = [{ kind: "ServiceAccount", name, namespace: name }];
        const binding = { ...base, kind: "RoleBinding", roleRef, subjects };
        await client.apply(BINDINGS, binding, options);
      },
    };
  }

  async function testLifecycle(verbs?: string[]): Promise<void> {
    const { name, other, grant, push } = await setUp();
    const list = async (namespace: string, resource = CONFIG_MAPS) =>
      (await client.list(resource, { namespace, labelSelector: "convoy.kumodo.io/release-uid" })).items
        .map(({ metadata }) => metadata.name);
    for (const namespace of [name, other]) await grant(namespace, verbs);
    const common = [deployment("web", { namespace: name }), secret(name), configMap("first", { a: "1" }, name)];
    await push(...common, hook("PreApply", other), secondWave(configMap("old", {}, other)));
    await system.addRelease(name, { cluster: name });
    await system.untilRolledOut(name);
    assert.deepEqual([await list(other), await list(other, JOBS)], [["old"], ["preapply"]]);

    await client.patch(CONFIG_MAPS, { namespace: name, name: "first" }, { type: "merge", body: { data: { a: "2" } } });
    await system.until(name, (release) => hasCondition(release, "InSync", "False"), "drift");
    await system.addRelease(name, { cluster: name, spec: { drift: { mode: "Correct" } } });
    await system.untilRolledOut(name);

    await push(...common, configMap("new", {}, other));
    await eventually(async () => (await list(other)).join() === "new", {
      timeout: 60_000,
      every: 100,
      on: "the prune",
    });
    await system.untilRolledOut(name);

    await system.client.delete(RELEASES, { namespace: NS, name });
    const isDeleted = async () => !(await system.client.list(RELEASES)).items.some((r) => r.metadata.name === name);
    await eventually(isDeleted, { timeout: 60_000, every: 100, on: "the deletion" });
    assert.deepEqual([...await list(name), ...await list(other)], []);
  }

  async function testRevocation(): Promise<void> {
    const { name, other, grant, push, proxy } = await setUp();
    for (const namespace of [name, other]) await grant(namespace, ["*"]);
    await push(secret(name), secret(other), configMap("config", {}, other));
    await system.addRelease(name, { cluster: name });
    await system.untilRolledOut(name);

    await grant(other, ["*"], ["configmaps"]);
    // Kubernetes authorizes a watch only when it starts.
    proxy.drop();
    const release = await system.until(
      name,
      (r) =>
        hasCondition(r, "Healthy", "Unknown", "NotAssessed") && hasCondition(r, "InSync", "Unknown", "CheckFailed"),
      "the revocation",
    );
    for (const type of ["Healthy", "InSync"]) {
      assert.match(condition(release, type)!.message, new RegExp(`^1 of 3 objects.*Secret ${other}/key.*forbidden`));
    }
    await grant(other, ["*"]);
    await system.untilRolledOut(name);
  }

  const steps = {
    "an admin of two namespaces runs hooks and waves, corrects drift, prunes and deletes": () => testLifecycle(),
    "objects are polled without list and watch permissions": () => testLifecycle(["get", "create", "patch", "delete"]),
    "a revoked permission affects only its objects, until it is granted again": testRevocation,
  };
  const concurrent = { sanitizeOps: false, sanitizeResources: false, sanitizeExit: false };
  await Promise.all(Object.entries(steps).map(([name, fn]) => t.step({ name, fn, ...concurrent })));
});
