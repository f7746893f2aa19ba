/** Tests conflicts between stale and new objects that the one-node test control plane cannot produce. */
import assert from "node:assert/strict";
import type { ClusterReader } from "../../../../shared/cluster/deletion/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { findValueHolders } from "../../../../shared/release/changes/rejections.ts";
import { findWorkloadBlockers } from "./workloads.ts";

function object(kind: string, name: string, spec: object, status: object = {}): Unstructured {
  const metadata = { name, namespace: "apps", uid: name, labels: { app: "web" } };
  return { apiVersion: "v1", kind, metadata, spec, status } as Unstructured;
}

Deno.test("findValueHolders() blames a stale Ingress only if removing it resolves the webhook's denial", async () => {
  const ingress = (name: string, host = "shop.example") => object("Ingress", name, { rules: [{ host }] });
  const holders = async (denial: string, otherError?: string) => {
    const message = `admission webhook "validate.example" denied the request: ${denial}`;
    const dryRun = (trial: Unstructured) =>
      Promise.resolve(JSON.stringify(trial).includes('"shop.example"') ? message : otherError);
    const stale = [ingress("old"), ingress("host", "unrelated.example")];
    return (await findValueHolders(ingress("new"), message, stale, dryRun)).map(({ metadata }) => metadata.name);
  };
  const taken = 'host "shop.example" and path "/api/v1" is already defined in ingress';
  assert.deepEqual(await holders(`${taken} apps/old`), ["old"]);
  assert.deepEqual(await holders("the host must be unique"), ["old"]);
  assert.deepEqual(await holders(`${taken} other-team/old`), []);
  assert.deepEqual(await holders(`${taken} apps/old`, "annotation is invalid"), []);
});

Deno.test("findWorkloadBlockers() requires a pending pod that waits for what an old pod holds", async () => {
  const volumes = [{ persistentVolumeClaim: { claimName: "data" } }];
  const old = object("Pod", "old", { volumes, nodeName: "a" }, { phase: "Running" });
  const isBlocked = async (spec: object, status: object = {}, mode = "ReadWriteOnce") => {
    const pod = object("Pod", "new", spec, { phase: "Pending", ...status });
    const reader = {
      list: () => Promise.resolve([old, pod]),
      get: () => Promise.resolve(object("PersistentVolumeClaim", "data", { accessModes: [mode] })),
      descendsFrom: () => Promise.resolve(false),
    } as unknown as ClusterReader;
    return (await findWorkloadBlockers(undefined as never, pod, [old], reader)).includes(old);
  };
  const unschedulable = (message: string) => ({ conditions: [{ reason: "Unschedulable", message }] });
  assert.equal(await isBlocked({ volumes, nodeName: "b" }), true);
  assert.equal(await isBlocked({ volumes, nodeName: "a" }), false);
  assert.equal(await isBlocked({ volumes, nodeName: "b" }, {}, "ReadWriteMany"), false);
  assert.equal(await isBlocked({ volumes, nodeName: "b" }, { podIP: "192.0.2.1" }), false);
  assert.equal(await isBlocked({ volumes }, unschedulable("1 Insufficient cpu")), false);
  for (const app of ["web", "other"]) {
    const terms = [{ labelSelector: { matchExpressions: [{ key: "app", operator: "In", values: [app] }] } }];
    const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } };
    assert.equal(await isBlocked({ affinity }, unschedulable("didn't match pod anti-affinity rules")), app === "web");
  }
});
