/** Tests pruning and Release deletion against the finalizers, namespaces and RBAC of a real control plane. */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { hasReason, type KubeClient, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import {
  condition,
  CONFIG_MAPS,
  DEPLOYMENTS,
  hasCondition,
  NS,
  startSystem,
  type System,
  targetResource,
} from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const TARGET_NS = "prune-e2e";
const NAMESPACES = targetResource("", "v1", "namespaces", "Namespace", false);
const CLAIMS = targetResource("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");
const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const GADGETS = targetResource("prune.example", "v1", "gadgets", "Gadget");
const ROLE_BINDINGS = targetResource("rbac.authorization.k8s.io", "v1", "rolebindings", "RoleBinding");

const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.prune.example}
spec:
  group: prune.example
  scope: Namespaced
  names: {kind: Gadget, plural: gadgets, singular: gadget, listKind: GadgetList}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`;
const GADGET = `apiVersion: prune.example/v1\nkind: Gadget\nmetadata: {name: g, namespace: ${TARGET_NS}}\n`;
const CLAIM = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "data", namespace: TARGET_NS },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } }, storageClassName: "" },
};
const claimText = JSON.stringify(CLAIM);

async function isDeleted(client: KubeClient, resource: Resource, name: string): Promise<boolean> {
  const key = { name, ...(resource.namespaced ? { namespace: TARGET_NS } : {}) };
  // NotFound also covers a kind that is no longer served.
  return await client.get(resource, key).then(() => false, (e) => hasReason(e, "NotFound") || Promise.reject(e));
}

/** Waits until the message of the Release's `Applied` condition matches `text`. */
async function waitForAppliedMessage(system: System, name: string, text: RegExp): Promise<void> {
  await system.until(name, (r) => text.test(condition(r, "Applied")?.message ?? ""), String(text), 90_000);
}

Deno.test("prune and deletion on a real control plane", async (t) => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const { client } = real;
  const patch = (resource: Resource, name: string, metadata: object) =>
    client.patch(resource, { name, ...(resource.namespaced ? { namespace: TARGET_NS } : {}) }, {
      type: "merge",
      body: { metadata },
    });
  const waitForReleaseDeletion = (name: string) =>
    eventually(() => system.release(name).then(() => false, (e) => hasReason(e, "NotFound")), {
      timeout: 90_000,
      on: `Release ${name} to be deleted`,
    });
  await system.addCluster("real", real.kubeconfigText);
  await system.addRepository();

  await t.step(
    "pruning waits for a claim's finalizer and preserves a claim that was recreated in the meantime",
    async () => {
      await system.repository.commit({
        "app/ns.yaml": namespace(TARGET_NS),
        "app/crd.yaml": CRD,
        "app/gadget.yaml": GADGET,
        "app/claim.json": claimText,
        "app/app.yaml": deployment("web", { namespace: TARGET_NS }),
        "app/cfg.yaml": configMap("cfg", { a: "1" }, TARGET_NS),
      });
      await system.addRelease("app", { cluster: "real", spec: { timeout: "10m" } });
      await system.until("app", (r) => hasCondition(r, "Applied", "True"), "applied", 90_000);
      await patch(CLAIMS, "data", { finalizers: ["demo.example/backup"] });
      const { uid } = (await client.get<KubeObject>(CLAIMS, { namespace: TARGET_NS, name: "data" })).metadata;
      await system.repository.commit({
        "app/crd.yaml": null,
        "app/gadget.yaml": null,
        "app/claim.json": null,
        "app/app.yaml": null,
      });
      await waitForAppliedMessage(
        system,
        "app",
        /PersistentVolumeClaim prune-e2e\/data is terminating since \S+Z, held by finalizer demo\.example\/backup; 1 more after that/,
      );
      assert.deepEqual(
        [
          await isDeleted(client, GADGETS, "g"),
          await isDeleted(client, DEPLOYMENTS, "web"),
          await isDeleted(client, CRDS, "gadgets.prune.example"),
        ],
        [true, true, false],
      );
      await patch(CLAIMS, "data", { finalizers: null });
      await eventually(() => client.create(CLAIMS, CLAIM as KubeObject).then(() => true, () => false), {
        on: "the claim to be recreated",
        timeout: 90_000,
      });
      await waitForAppliedMessage(system, "app", /^2 objects of [^;]*$/);
      assert.ok(await isDeleted(client, CRDS, "gadgets.prune.example"));
      const recreated = await client.get<KubeObject>(CLAIMS, { namespace: TARGET_NS, name: "data" });
      assert.notEqual(recreated.metadata.uid, uid);
      assert.equal(recreated.metadata.deletionTimestamp, undefined);
    },
  );

  await t.step("an object whose CRD was deleted counts as pruned", async () => {
    await system.repository.commit({ "app/crd.yaml": CRD, "app/gadget.yaml": GADGET });
    await waitForAppliedMessage(system, "app", /^4 objects of/);
    await client.delete(CRDS, { name: "gadgets.prune.example" });
    await eventually(() => isDeleted(client, CRDS, "gadgets.prune.example"), {
      timeout: 90_000,
      on: "the CRD to be deleted",
    });
    await system.repository.commit({ "app/crd.yaml": null, "app/gadget.yaml": null });
    await waitForAppliedMessage(system, "app", /^2 objects of [^;]*$/);
  });

  await t.step("a namespace removed from the render is orphaned while it contains managed objects", async () => {
    await system.repository.commit({ "app/ns.yaml": null });
    await waitForAppliedMessage(system, "app", /^1 object of [^;]*$/);
    const live = await client.get<KubeObject>(NAMESPACES, { name: TARGET_NS });
    assert.equal(live.metadata.deletionTimestamp, undefined);
    assert.equal(live.metadata.labels?.["convoy.kumodo.io/release-uid"], undefined);
  });

  await t.step(
    "deletion does not fall back to another identity when the ServiceAccount loses its permissions",
    async () => {
      const subject = { kind: "ServiceAccount", name: "deployer", namespace: TARGET_NS };
      const binding = {
        apiVersion: "rbac.authorization.k8s.io/v1",
        kind: "RoleBinding",
        metadata: { name: "deployer", namespace: TARGET_NS },
        roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "admin" },
        subjects: [subject],
      } as KubeObject;
      await client.create(ROLE_BINDINGS, binding);
      await system.repository.commit({ "team/cfg.yaml": configMap("team", { a: "1" }, TARGET_NS) });
      await system.addRelease("team", {
        cluster: "real",
        spec: { serviceAccountName: "deployer", render: { targetNamespace: TARGET_NS } },
      });
      await system.until("team", (r) => hasCondition(r, "Applied", "True"), "applied as deployer", 90_000);
      await client.delete(ROLE_BINDINGS, { namespace: TARGET_NS, name: "deployer" });
      await eventually(async () => {
        const resourceAttributes = { namespace: TARGET_NS, verb: "delete", resource: "configmaps" };
        const { status } = await client.raw<{ status: { allowed: boolean } }>({
          method: "POST",
          path: "/apis/authorization.k8s.io/v1/subjectaccessreviews",
          body: { spec: { user: `system:serviceaccount:${TARGET_NS}:deployer`, resourceAttributes } },
        });
        return !status.allowed;
      }, { timeout: 90_000, on: "the authorizer to revoke the permission" });
      await system.client.delete(RELEASES, { namespace: NS, name: "team" });
      await waitForAppliedMessage(
        system,
        "team",
        /team cannot be deleted: .*system:serviceaccount:prune-e2e:deployer needs that permission/,
      );
      assert.equal(await isDeleted(client, CONFIG_MAPS, "team"), false);
      // Deleting the namespace must unblock the Release, although its ServiceAccount can no longer read the objects.
      await client.delete(NAMESPACES, { name: TARGET_NS });
      await eventually(() => isDeleted(client, NAMESPACES, TARGET_NS), {
        timeout: 90_000,
        on: "the namespace to be deleted",
      });
      await waitForReleaseDeletion("team");
    },
  );

  await t.step("the Applied condition reports the finalizer that blocks a terminating namespace", async () => {
    await system.repository.commit({ "app/ns.yaml": namespace(TARGET_NS) });
    await system.until(
      "app",
      (r) => hasCondition(r, "Applied", "True") && /^2 objects/.test(condition(r, "Applied")!.message),
      "the namespace to be applied again",
      90_000,
    );
    const foreign = { ...CLAIM, metadata: { ...CLAIM.metadata, finalizers: ["demo.example/backup"] } };
    await client.create(CLAIMS, foreign as KubeObject);
    await patch(NAMESPACES, TARGET_NS, { annotations: { "convoy.kumodo.io/delete-data": "Enabled" } });
    await system.client.delete(RELEASES, { namespace: NS, name: "app" });
    await waitForAppliedMessage(
      system,
      "app",
      /Namespace prune-e2e is terminating since \S+Z, held by .*demo\.example\/backup in 1 resource instances/,
    );
    await patch(CLAIMS, "data", { finalizers: null });
    await waitForReleaseDeletion("app");
    assert.ok(await isDeleted(client, NAMESPACES, TARGET_NS));
  });
});
