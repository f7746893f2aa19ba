/** Tests the deletion guard against an in-process API server without controllers. */
import assert from "node:assert/strict";
import { getResource, object, release, TestTarget } from "../../../tests/support/cluster/apply.ts";
import { createRestMapper, failure, type Unstructured } from "../../kube/client/mod.ts";
import { systemClock } from "../../base/runtime/mod.ts";
import { type DeleteOptions, type DeletionCause, DeletionGuard, type DeletionScope, findKeepMarker } from "./mod.ts";
import { podReferences } from "./pods.ts";
import { CRDS } from "./reader.ts";
import { NAMESPACES } from "../../api/mod.ts";

const DELETE_DATA = { annotations: { "convoy.kumodo.io/delete-data": "Enabled" } };
const KEEP = { annotations: { "helm.sh/resource-policy": "keep" } };
const STORAGE = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };

const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: Unstructured) => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
});
const claim = (name: string, metadata = {}, volumeName = `pv-${name}`) =>
  object("v1", "PersistentVolumeClaim", name, { spec: { ...STORAGE, volumeName } }, metadata);
const volume = (name: string, policy: string, metadata = {}) =>
  object("v1", "PersistentVolume", `pv-${name}`, {
    spec: {
      accessModes: ["ReadWriteOnce"],
      capacity: { storage: "1Gi" },
      hostPath: { path: "/data" },
      persistentVolumeReclaimPolicy: policy,
      claimRef: { name, namespace: "t1" },
    },
  }, { ...metadata, namespace: undefined });
const configMap = (name: string, metadata = {}) => object("v1", "ConfigMap", name, {}, metadata);
const thing = (name: string, metadata = {}) => object("demo.example/v1", "Thing", name, {}, metadata);
const pod = (name: string, uses: string, metadata = {}) =>
  object("v1", "Pod", name, {
    spec: { containers: [{ name: "c", image: "i", envFrom: [{ configMapRef: { name: uses } }] }] },
  }, metadata);

async function start() {
  const t = await TestTarget.start();
  await t.define("Thing");
  const mapper = createRestMapper(t.client, { clock: systemClock });
  Object.assign(t.target, {
    resourceFor: mapper.resourceFor,
    confirmDiscovery: mapper.confirm,
    invalidateDiscovery: mapper.invalidate,
    capabilities: async () => ({ apiVersions: await mapper.apiVersions() }),
  });
  const guard = (scope: Partial<DeletionScope> = {}) =>
    new DeletionGuard({ target: t.target, release: release(), cause: "prune", ...scope });
  return Object.assign(t, {
    guard,
    create: (o: Unstructured) => t.client.create({ ...getResource(o), namespaced: Boolean(o.metadata.namespace) }, o),
    async verdict(live: Unstructured, options: Partial<DeletionScope> & DeleteOptions = {}) {
      const denial = await guard(options).check(live, options);
      return denial ? `${denial.kind}: ${denial.reason}` : "allowed";
    },
    failLists(code: number, plural = "") {
      t.before = ({ path }) => {
        if (path.includes(`${plural}?limit`)) throw failure(code, "", `cannot list ${plural}`);
      };
    },
  });
}

Deno.test("findKeepMarker() honors each marker for the causes that its tool documents", () => {
  const all: DeletionCause[] = ["prune", "uninstall", "recreate", "hook"];
  const causes = (metadata: object) => all.filter((cause) => findKeepMarker(configMap("c", metadata), cause));
  for (const section of ["labels", "annotations"]) {
    assert.deepEqual(causes({ [section]: { "kustomize.toolkit.fluxcd.io/prune": "Disabled" } }), [
      "prune",
      "uninstall",
    ]);
    assert.deepEqual(causes({ [section]: { "kustomize.toolkit.fluxcd.io/reconcile": "disabled" } }), all);
    assert.deepEqual(causes({ [section]: { "kustomize.toolkit.fluxcd.io/ssa": "Ignore" } }), all);
    assert.deepEqual(causes({ [section]: { "kustomize.toolkit.fluxcd.io/ssa": "Merge" } }), []);
  }
  const argo = (value: string) => causes({ annotations: { "argocd.argoproj.io/sync-options": value } });
  assert.deepEqual(argo("Validate=false, Prune=false"), ["prune"]);
  assert.deepEqual(argo("Prune=confirm,Delete=confirm"), ["prune", "uninstall"]);
  assert.deepEqual(argo("Delete=false"), ["uninstall"]);
  assert.deepEqual(argo("PruneLast=true,NoPrune=false"), []);
  assert.deepEqual(causes(KEEP), all);
  assert.deepEqual(causes({ annotations: { "convoy.kumodo.io/prune": "disabeld" } }), all);
  assert.deepEqual(causes({ annotations: { ...KEEP.annotations, "convoy.kumodo.io/prune": "Enabled" } }), []);
});

Deno.test("a bound claim is deleted only with explicit permission, whatever the cause", async () => {
  await using t = await start();
  const bound = await t.create(claim("a"));
  for (const cause of ["prune", "uninstall", "recreate", "hook"] as const) {
    assert.match(await t.verdict(bound, { cause }), /^hold: it stores data .*permanently destroy/);
    assert.equal((await t.guard({ cause }).delete(getResource(bound), bound)).kind, "hold");
  }
  assert.equal((await t.live(bound)).metadata.deletionTimestamp, undefined);
  assert.equal(await t.verdict(bound, { cause: "recreate", requested: true }), "allowed");
  assert.equal(await t.verdict(await t.create(claim("unbound", {}, ""))), "allowed");
  const expendable = await t.create(claim("b", DELETE_DATA));
  assert.equal(await t.verdict(expendable), "allowed");
  await t.create(volume("b", "Delete", KEEP));
  assert.match(await t.verdict(expendable), /^hold: PersistentVolume pv-b, annotated .* would be reclaimed/);
});

Deno.test("a volume is deleted only if it is unclaimed and its storage is retained or expendable", async () => {
  await using t = await start();
  assert.match(await t.verdict(await t.create(volume("a", "Delete"))), /^hold: it stores data/);
  assert.equal(await t.verdict(await t.create(volume("b", "Delete", DELETE_DATA))), "allowed");
  const retained = await t.create(volume("c", "Retain"));
  assert.equal(await t.verdict(retained), "allowed");
  await t.create(claim("c"));
  assert.equal(await t.verdict(retained), "hold: PersistentVolumeClaim t1/c is bound to it");
});

Deno.test("claims protect their direct and indirect owners, except for ephemeral volumes", async () => {
  await using t = await start();
  const database = await t.create(thing("db"));
  const shard = await t.create(configMap("shard", ownedBy(database)));
  await t.create(claim("scratch", ownedBy(await t.create(pod("p", "x", ownedBy(database))))));
  assert.equal(await t.verdict(database), "allowed");
  await t.create(claim("data", ownedBy(shard)));
  const crd = await t.client.get<Unstructured>(CRDS, { name: "things.demo.example" });
  for (const owner of [shard, database, crd]) {
    const verdict = await t.verdict(owner, { requested: true, isAlsoDeleted: (o) => o.kind === "Thing" });
    assert.match(verdict, /^hold: its dependent PersistentVolumeClaim t1\/data would be deleted with it/);
  }
  await t.edit(database, { metadata: DELETE_DATA });
  assert.equal(await t.verdict(await t.live(database)), "allowed");
});

Deno.test("an owner of a namespace is protected by the contents of that namespace", async () => {
  await using t = await start();
  const tenant = await t.create(
    object("rbac.authorization.k8s.io/v1", "ClusterRole", "r", {}, { namespace: undefined }),
  );
  await t.client.patch(NAMESPACES, { name: "t1" }, { type: "merge", body: { metadata: ownedBy(tenant) } });
  assert.equal(await t.verdict(tenant), "allowed");
  await t.create(claim("data"));
  assert.match(await t.verdict(tenant), /^hold: its dependent Namespace t1 .*PersistentVolumeClaim t1\/data/);
});

Deno.test("a custom resource protects its CRD unless it is about to be garbage collected", async () => {
  await using t = await start();
  const crd = await t.client.get<Unstructured>(CRDS, { name: "things.demo.example" });
  const retained =
    (kind: string) => () => [{ key: { group: "demo.example", kind, namespace: "a", name: "x" }, release: "fleet/b" }];
  assert.match(await t.verdict(crd, { retained: retained("Thing") }), /^keep: Thing\S+ a\/x of Release fleet\/b/);
  assert.equal(await t.verdict(crd, { retained: retained("Other") }), "allowed");
  const owner = await t.create(configMap("owner"));
  await t.create(thing("theirs", ownedBy(owner)));
  const annotated = { ...crd, metadata: { ...crd.metadata, ...DELETE_DATA } };
  assert.equal(await t.verdict(annotated), "keep: Thing.demo.example t1/theirs would be deleted with it");
  await t.client.delete(getResource(owner), owner.metadata);
  assert.equal(await t.verdict(crd), "allowed");
});

Deno.test("a namespace is protected by unmanaged objects, but not by generated ones", async () => {
  await using t = await start();
  const namespace = await t.client.get<Unstructured>(NAMESPACES, { name: "t1" });
  const expendable = { ...namespace, metadata: { ...namespace.metadata, ...DELETE_DATA } };
  await t.create(configMap("kube-root-ca.crt"));
  await t.create(object("coordination.k8s.io/v1", "Lease", "leader"));
  assert.equal(await t.verdict(namespace), "allowed");
  const creator = release({ createNamespace: {}, render: { type: "Auto", targetNamespace: "t1" } });
  assert.match(await t.verdict(namespace, { release: creator }), /^keep: .*spec.createNamespace/);
  await t.define("Late");
  await t.create(object("demo.example/v1", "Late", "x"));
  assert.equal(await t.verdict(namespace), "keep: Late.demo.example t1/x would be deleted with it");
  await t.create(claim("data"));
  assert.match(await t.verdict(namespace, { isAlsoDeleted: () => true }), /^keep: PersistentVolumeClaim t1\/data/);
  assert.equal(await t.verdict(expendable), "allowed");
  await t.apply(configMap("other"), release({}, "other"));
  assert.match(await t.verdict(expendable), /^keep: ConfigMap t1\/other of Release fleet\/other/);
});

Deno.test("a running pod protects the objects that it uses and their owners", async () => {
  await using t = await start();
  const generator = await t.create(thing("generator"));
  const config = await t.create(configMap("cfg", ownedBy(generator)));
  const user = await t.create(pod("p", "cfg"));
  assert.equal(await t.verdict(config), "hold: Pod t1/p uses it");
  assert.equal(await t.verdict(generator), "hold: Pod t1/p uses its dependent ConfigMap t1/cfg");
  assert.match(await t.verdict(config, { isAlsoDeleted: () => true }), /^wait: /);
  assert.equal(await t.verdict(config, { cause: "recreate" }), "allowed");
  await t.edit(user, { status: { phase: "Succeeded" } }, "kubelet", "status");
  assert.equal(await t.verdict(config), "allowed");
});

Deno.test("podReferences() finds every way to refer to an object", () => {
  const spec = {
    serviceAccountName: "a",
    imagePullSecrets: [{ name: "a" }],
    volumes: [
      { secret: { secretName: "b" } },
      { configMap: { name: "a" } },
      { projected: { sources: [{ secret: { name: "c" } }, { configMap: { name: "b" } }] } },
      { csi: { nodePublishSecretRef: { name: "d" } } },
      { persistentVolumeClaim: { claimName: "a" } },
    ],
    initContainers: [{ envFrom: [{ secretRef: { name: "e" } }] }],
    containers: [{
      env: [{ valueFrom: { secretKeyRef: { name: "f" } } }, { valueFrom: { configMapKeyRef: { name: "c" } } }],
    }],
  };
  assert.deepEqual([...podReferences(object("v1", "Pod", "p", { spec }))].sort(), [
    ...[..."abc"].map((name) => `ConfigMap/${name}`),
    "PersistentVolumeClaim/a",
    ...[..."abcdef"].map((name) => `Secret/${name}`),
    "ServiceAccount/a",
  ]);
});

Deno.test("a failed read deletes nothing, and a forbidden read blocks only deletions that could destroy data", async () => {
  await using t = await start();
  const config = await t.create(configMap("cfg"));
  const database = await t.create(thing("db"));
  t.failLists(500);
  await assert.rejects(t.guard().delete(getResource(config), config), /cannot list/);
  t.failLists(403);
  const crd = await t.client.get<Unstructured>(CRDS, { name: "things.demo.example" });
  for (const live of [database, crd, await t.client.get<Unstructured>(NAMESPACES, { name: "t1" })]) {
    assert.match(await t.verdict(live), /^hold: cannot check what would be deleted with it: cannot list/);
  }
  assert.equal(await t.verdict(await t.create(thing("cache", DELETE_DATA))), "allowed");
  assert.deepEqual(await t.guard().delete(getResource(config), config), { kind: "deleted" });
});

Deno.test("one guard lists each kind once for a batch of objects", async () => {
  await using t = await start();
  const guard = t.guard();
  for (const name of "abcde") await guard.check(await t.create(configMap(name)));
  assert.equal(t.requests.length, 2);
});
