/** Tests health with real CRDs and controllers. The test acts as the operator of its custom objects. */
import assert from "node:assert/strict";
import { API_VERSION, HEALTH_RULES } from "../../../shared/api/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  startSystem,
  targetResource,
} from "../../harness/system.ts";
import { realCluster, simulatedPods } from "./suite.ts";

const TARGET_NS = "kube-health";
const PODS = targetResource("", "v1", "pods", "Pod");
const DATABASES = targetResource("health.example", "v1", "databases", "Database");
const SETTINGS = targetResource("health.example", "v1", "settings", "Setting");
const PROMETHEUSES = targetResource("monitoring.coreos.com", "v1", "prometheuses", "Prometheus");
const MONITORS = targetResource("monitoring.coreos.com", "v1", "servicemonitors", "ServiceMonitor");

/** Returns a CRD and one object of its kind. */
function defineKind({ group, plural, kind }: Resource, hasStatus = true): string {
  const open = "type: object, x-kubernetes-preserve-unknown-fields: true";
  const status = `status: {${open}, properties: {conditions: {type: array, items: {${open}}}}}`;
  return `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ${plural}.${group}}
spec:
  group: ${group}
  scope: Namespaced
  names: {kind: ${kind}, plural: ${plural}}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {${hasStatus ? "status: {}" : ""}}
    schema: {openAPIV3Schema: {type: object, properties: {spec: {${open}}, ${hasStatus ? status : ""}}}}
---
{apiVersion: ${group}/v1, kind: ${kind}, metadata: {name: main, namespace: ${TARGET_NS}}, spec: {replicas: 2}}
`;
}

Deno.test("health on a real control plane", async (t) => {
  await using cluster = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const key = (name = "main") => ({ namespace: TARGET_NS, name });
  const setStatus = (resource: Resource, status: object, name?: string) =>
    cluster.client.patch(resource, key(name), { type: "merge", body: { status } }, { subresource: "status" });
  const untilHealthy = (name: string, status: string, message: RegExp) =>
    system.until(
      name,
      (r) => hasCondition(r, "Healthy", status) && message.test(condition(r, "Healthy")!.message),
      `${message}`,
    );
  const stateOf = async (name: string, kind: string) =>
    (await system.inventory(name)).inventory?.find((entry) => entry.kind === kind)?.state;

  await system.addCluster("c1", cluster.kubeconfigText);
  await system.repository.commit({
    "web/ns.yaml": namespace(TARGET_NS),
    "web/web.yaml": deployment("main", { namespace: TARGET_NS }),
    "db/database.yaml": defineKind(DATABASES),
    "db/setting.yaml": defineKind(SETTINGS, false),
    "db/next.yaml": configMap("main", {}, TARGET_NS).replace(
      "metadata: {",
      '$&annotations: {convoy.kumodo.io/wave: "1"}, ',
    ),
    "monitoring/prometheus.yaml": defineKind(PROMETHEUSES),
    "monitoring/monitor.yaml": defineKind(MONITORS),
  });
  await system.addRepository();
  for (const name of ["web", "db", "monitoring"]) await system.addRelease(name);

  await t.step("a custom object without a status blocks the next wave, unless its CRD has none", async () => {
    await untilHealthy("db", "Unknown", /no controller has reported.*convoy.kumodo.io\/health/);
    await eventually(async () => await stateOf("db", "Setting") === "Healthy", { timeout: 60_000 });
    assert.equal(await stateOf("db", "Database"), "Progressing");
    await assert.rejects(cluster.client.get(CONFIG_MAPS, key()), { code: 404 });
    await setStatus(DATABASES, { conditions: [{ type: "Ready", status: "True" }] });
    await system.untilRolledOut("db");
  });

  await t.step("a failed custom object is Degraded, with its message", async () => {
    await setStatus(DATABASES, { conditions: null, phase: "Failed", message: "disk full" });
    await untilHealthy("db", "False", /disk full/);
  });

  await t.step("a HealthRule is validated, replaces the generic rule and yields to the Release's rule", async () => {
    const selector = { group: DATABASES.group, kind: DATABASES.kind };
    const apply = (spec: object) =>
      system.apply(HEALTH_RULES, {
        apiVersion: API_VERSION,
        kind: "HealthRule",
        metadata: { name: "db" },
        spec: { ...selector, ...spec },
      });
    await assert.rejects(apply({ suspended: "object." }), /spec.suspended.*boolean CEL/);
    await assert.rejects(apply({ healthy: "true", message: "1" }), /spec.message.*string CEL/);
    await apply({ progressing: "true", message: "object.status.phase" });
    await untilHealthy("db", "Unknown", /Failed \(rule: HealthRule db\)/);
    assert.match((await runConvoy(system.ready.kubeconfig!, "get", "healthrules")).out, /db +health.example +Database/);
    await system.addRelease("db", { spec: { healthRules: [{ ...selector, suspended: "true" }] } });
    await untilHealthy("db", "True", /1 suspended/);
  });

  await t.step(
    "a Prometheus is Progressing until it is available, and a ServiceMonitor does not block",
    async () => {
      const waiting = await untilHealthy("monitoring", "Unknown", /Prometheus.*no controller has reported/);
      assert.ok(!hasCondition(waiting, "RolloutSucceeded", "True"));
      const conditions = ["Available", "Reconciled"].map((type) => ({ type, status: "True" }));
      await setStatus(PROMETHEUSES, { conditions, replicas: 2, availableReplicas: 2, updatedReplicas: 2 });
      await system.untilRolledOut("monitoring");
    },
  );

  // A kubelet would overwrite the status that this step sets.
  await simulatedPods.step(
    t,
    "a paused Deployment is Suspended until its only pod crashes, and then Degraded",
    async () => {
      await system.untilRolledOut("web");
      await cluster.client.patch(DEPLOYMENTS, key(), { type: "merge", body: { spec: { paused: true } } });
      await untilHealthy("web", "True", /1 suspended/);
      const [pod] = (await cluster.client.list(PODS, { namespace: TARGET_NS })).items;
      await setStatus(PODS, { conditions: [{ type: "Ready", status: "False" }] }, pod!.metadata.name);
      await untilHealthy("web", "False", /Deployment/);
    },
  );

  await t.step("after a bad template is reverted, the cause names the StatefulSet's Pod to delete", async () => {
    const commit = (podFields: string) =>
      system.repository.commit({
        "store/set.yaml": `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store, namespace: ${TARGET_NS}}
spec:
  replicas: 2
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec: {${podFields}containers: [{name: c, image: img:1}]}
`,
      });
    await commit("");
    await system.addRelease("store");
    await system.untilRolledOut("store");
    await commit("nodeSelector: {disk: none}, ");
    await untilHealthy("store", "Unknown", /ready; pod cannot be scheduled/);
    await commit("");
    await untilHealthy("store", "Unknown", /outdated template.*kubectl delete pod store-1 -n kube-health\)/);
    await cluster.client.delete(PODS, key("store-1"));
    await system.untilRolledOut("store");
  });
});
