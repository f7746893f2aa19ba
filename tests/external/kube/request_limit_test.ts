/** The request limits of a Cluster, with a real kube-apiserver and kubectl. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { API_VERSION, type Cluster, CLUSTERS, EVENTS } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { createKubeClient, kubeconfigFileTransport, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { hasCondition, NS, startSystem } from "../../harness/system.ts";
import { kubectl } from "./binaries.ts";
import { startControlPlane } from "./control_plane.ts";
import { ownControlPlane } from "./suite.ts";

const FLOW_CONTROL = "/apis/flowcontrol.apiserver.k8s.io/v1";

ownControlPlane.test("Releases roll out through a priority level with one seat and no queue", async () => {
  await using stack = new AsyncDisposableStack();
  const apiServerFlags = ["--max-requests-inflight=100", "--max-mutating-requests-inflight=100"];
  const plane = stack.adopt(await startControlPlane({ controllers: false, apiServerFlags }), (plane) => plane.stop());
  const admin = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
  const create = (path: string, body: object) =>
    admin.raw<{ metadata: { uid: string } }>({ method: "POST", path, body: { metadata: { name: "tight" }, ...body } });
  await create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
    subjects: [{ kind: "User", name: "convoy" }],
  });
  const limited = { nominalConcurrencyShares: 1, borrowingLimitPercent: 0, limitResponse: { type: "Reject" } };
  await create(`${FLOW_CONTROL}/prioritylevelconfigurations`, { spec: { type: "Limited", limited } });
  const schema = await create(`${FLOW_CONTROL}/flowschemas`, {
    spec: {
      priorityLevelConfiguration: { name: "tight" },
      matchingPrecedence: 100,
      rules: [{
        subjects: [{ kind: "User", user: { name: "convoy" } }],
        resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["configmaps"], namespaces: ["default"] }],
      }],
    },
  });
  const config = parseYaml(await Deno.readTextFile(plane.kubeconfig)).value as { users: [{ user: { as: string } }] };
  config.users[0].user.as = "convoy";
  const kubeconfig = JSON.stringify(config);
  const transport = stack.adopt(kubeconfigTransport(kubeconfig, { label: "test" }), (t) => t.close());
  await eventually(async () => {
    const response = await transport.request({ method: "GET", path: "/api/v1/namespaces/default/configmaps" });
    await response.text();
    return response.status === 200 && response.headers["x-kubernetes-pf-flowschema-uid"] === schema.metadata.uid;
  }, { timeout: 60_000, every: 50, on: "the FlowSchema" });

  await using system = await startSystem({ clusters: [] });
  const names = ["a", "b", "c"];
  const manifests = (name: string) => Array.from({ length: 8 }, (_, i) => configMap(name + i, {}, "default"));
  await system.repository.commit(Object.fromEntries(names.map((n) => [`${n}/app.yaml`, manifests(n).join("---\n")])));
  await system.addRepository();
  await system.addCluster("c1", kubeconfig);
  for (const name of names) await system.addRelease(name);
  for (const name of names) {
    await system.until(name, (release) => hasCondition(release, "RolloutSucceeded", "True"), "the rollout", 180_000);
  }

  const metrics = await (await fetch(`http://${system.ready.metrics}/metrics`)).text();
  assert.match(metrics, /^convoy_kube_requests_total{server="target",verb="\w+",code="429"} [1-9]/m);
  const { items } = await system.client.list(EVENTS, { namespace: NS });
  assert.deepEqual(items.filter((event) => "reason" in event && /Failed|Unreachable/.test(`${event.reason}`)), []);
});

Deno.test("kubectl keeps the rate limit that version 0.1.0 stored, until it is patched", async () => {
  await using system = await startSystem({ clusters: [] });
  const program = await kubectl();
  const file = join(system.dir, "cluster.json");
  const key = { namespace: NS, name: "prod" };
  const spec = { kubeconfigSecretRef: { name: "prod" } };
  const manifest = { apiVersion: API_VERSION, kind: "Cluster", metadata: key, spec };
  await Deno.writeTextFile(file, JSON.stringify(manifest));
  // The creator of an object also owns the fields that defaulting added.
  const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(manifest) };
  const stored = { ...manifest, metadata: { ...key, annotations }, spec: { ...spec, qps: 50, burst: 100 } };
  await system.client.create(CLUSTERS, stored, { fieldManager: "kubectl-client-side-apply" });
  async function run(...args: string[]): Promise<unknown[]> {
    const flags = ["--kubeconfig", system.ready.kubeconfig!, "--cache-dir", join(system.dir, "cache")];
    const { success, stderr } = await new Deno.Command(program, { args: [...flags, ...args] }).output();
    assert(success, new TextDecoder().decode(stderr));
    const { spec } = await system.client.get<Cluster>(CLUSTERS, key);
    return [spec.qps, spec.burst];
  }
  for (const command of [["apply"], ["apply", "--server-side"], ["replace"]]) {
    assert.deepEqual(await run(...command, "-f", file), [50, 100], command.join(" "));
  }
  await run("patch", "clusters.convoy.kumodo.io", "prod", "--type=merge", '-p={"spec":{"qps":null,"burst":null}}');
  assert.deepEqual(await run("apply", "--server-side", "-f", file), [undefined, undefined]);
});
