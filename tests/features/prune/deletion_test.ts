/** Tests Release deletion, including cases where the cluster, source or inventory is missing. */
import assert from "node:assert/strict";
import { clusterRole } from "../../../controllers/cluster/mod.ts";
import { releaseRole } from "../../../controllers/release/mod.ts";
import { healthRole } from "../../../observer/health/mod.ts";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  CONFIG_MAPS,
  GIT_REPOSITORIES,
  NAMESPACES,
  RELEASE_INVENTORIES,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { hasReason, type KubeClient, type KubeObject, type Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, SelectedRoles } from "../../harness/selected_roles.ts";
import { NS } from "../../harness/hub_user.ts";

const WEB = { namespace: NS, name: "web" };

const isDeleted = (client: KubeClient, resource: Resource, key: { namespace?: string; name: string }) =>
  client.get(resource, key).then(() => false, (e) => hasReason(e, "NotFound") || Promise.reject(e));

async function start(files: Record<string, string>, spec: object = {}) {
  const fixture = await SelectedRoles.start();
  const kill = fixture.run([releaseRole, clusterRole, healthRole]);
  await fixture.push(files);
  await fixture.server.addRelease("web", { spec });
  await fixture.untilApplied("web");
  const target = await fixture.target();
  const { client } = fixture.server;
  return {
    fixture,
    kill,
    client,
    target,
    listRemaining: async () =>
      (await target.list<KubeObject>(CONFIG_MAPS, { namespace: "default" })).items.map((o) => o.metadata.name)
        .filter((n) => n !== "kube-root-ca.crt").sort(),
    deleteRelease: () => client.delete(RELEASES, WEB),
    annotate: (annotations: object) =>
      client.patch(RELEASES, WEB, { type: "merge", body: { metadata: { annotations } } }),
    untilDeleted: () =>
      eventually(() => isDeleted(client, RELEASES, WEB), { timeout: 15_000, on: "the Release to be deleted" }),
    async [Symbol.asyncDispose]() {
      target.close();
      await fixture[Symbol.asyncDispose]();
    },
  };
}

const inWave = (name: string, wave: number) =>
  configMap(name).replace("metadata: {", `metadata: {annotations: {convoy.kumodo.io/wave: "${wave}"}, `);

Deno.test("waves are deleted in reverse order, and a blocking finalizer is reported with the deletion time", async () => {
  await using t = await start({ "web/a.yaml": configMap("a"), "web/b.yaml": inWave("b", -1) });
  const a = { namespace: "default", name: "a" };
  await t.target.patch(CONFIG_MAPS, a, { type: "merge", body: { metadata: { finalizers: ["demo.example/hold"] } } });
  await t.deleteRelease();
  await t.fixture.untilApplied(
    "web",
    "Deleting",
    /ConfigMap default\/a is terminating since 20\S+Z, held by finalizer demo\.example\/hold; 1 more after that/,
  );
  assert.deepEqual(await t.listRemaining(), ["a", "b"]);
  await t.target.patch(CONFIG_MAPS, a, { type: "merge", body: { metadata: { finalizers: null } } });
  await t.untilDeleted();
  assert.deepEqual(await t.listRemaining(), []);
});

const SHOP = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n";

Deno.test("a Namespace is deleted after its contents, even if they are in a lower wave", async () => {
  const db = inWave("db", -1).replace("namespace: default", "namespace: shop");
  await using t = await start({ "web/ns.yaml": SHOP, "web/db.yaml": db });
  await t.target.patch(CONFIG_MAPS, { namespace: "shop", name: "db" }, {
    type: "merge",
    body: { metadata: { finalizers: ["demo.example/hold"] } },
  });
  await t.deleteRelease();
  await t.fixture.untilApplied("web", "Deleting", /ConfigMap shop\/db is terminating since .*; 1 more after that/);
  await t.target.patch(CONFIG_MAPS, { namespace: "shop", name: "db" }, {
    type: "merge",
    body: { metadata: { finalizers: null } },
  });
  await t.untilDeleted();
});

Deno.test("a Namespace is retained if it contains objects that a concurrently deleted Release orphans", async () => {
  await using t = await start({ "web/ns.yaml": SHOP, "data/db.yaml": configMap("db", {}, "shop") });
  await t.fixture.server.addRelease("data", { spec: { deletionPolicy: "Orphan" } });
  await t.fixture.untilApplied("data");
  await Promise.all([t.client.delete(RELEASES, { namespace: NS, name: "data" }), t.deleteRelease()]);
  await t.untilDeleted();
  const { metadata } = await t.target.get<KubeObject>(CONFIG_MAPS, { namespace: "shop", name: "db" });
  assert.equal(metadata.deletionTimestamp, undefined);
  assert.ok(t.fixture.events.some((e) => /KeptOnDeletion Did not delete Namespace shop: ConfigMap shop\/db/.test(e)));
});

Deno.test("Releases are deleted in reverse cluster wave order, ignoring Releases that are not being deleted", async () => {
  await using t = await start({
    "web/a.yaml": configMap("a"),
    "high/h.yaml": configMap("h"),
    "stays/s.yaml": configMap("s"),
  });
  await t.fixture.server.addRelease("high", { spec: { clusterWave: 1 } });
  await t.fixture.server.addRelease("stays", { spec: { clusterWave: 2 } });
  await t.fixture.untilApplied("stays");
  const h = { namespace: "default", name: "h" };
  await t.target.patch(CONFIG_MAPS, h, { type: "merge", body: { metadata: { finalizers: ["demo.example/hold"] } } });
  await t.client.delete(RELEASES, { namespace: NS, name: "high" });
  await t.fixture.untilApplied("high", "Deleting");
  await t.deleteRelease();
  await t.fixture.untilApplied(
    "web",
    "Deleting",
    /Cluster wave 0 waits for higher waves that are also being deleted: high \(wave 1\)/,
  );
  assert.deepEqual(await t.listRemaining(), ["a", "h", "s"]);
  await t.target.patch(CONFIG_MAPS, h, { type: "merge", body: { metadata: { finalizers: null } } });
  await t.untilDeleted();
  assert.deepEqual(await t.listRemaining(), ["s"]);
});

Deno.test("deleting a partly retired and then resumed Release deletes all its objects", async () => {
  await using t = await start({ "web/a.yaml": configMap("a"), "web/b.yaml": configMap("b") });
  const setFinalizers = (finalizers: string[] | null) =>
    t.target.patch(CONFIG_MAPS, { namespace: "default", name: "a" }, {
      type: "merge",
      body: { metadata: { finalizers } },
    });
  const setDesiredState = (desiredState: string) =>
    t.client.patch(RELEASES, WEB, { type: "merge", body: { spec: { desiredState } } });
  await setFinalizers(["demo.example/hold"]);
  await setDesiredState("Retired");
  await t.fixture.untilApplied("web", "Retired", /Deleting objects: ConfigMap default\/a is terminating/);
  assert.deepEqual(await t.listRemaining(), ["a"]);
  await setDesiredState("Running");
  await setFinalizers(null);
  await t.fixture.untilApplied("web");
  assert.deepEqual(await t.listRemaining(), ["a", "b"]);
  await t.deleteRelease();
  await t.untilDeleted();
  assert.deepEqual(await t.listRemaining(), []);
});

Deno.test("deletion on an unreachable cluster fails after deletionTimeout and completes with the Orphan annotation", async () => {
  await using t = await start({ "web/a.yaml": configMap("a") }, { deletionTimeout: "1s" });
  t.fixture.sim().faults.set({ down: true });
  await t.deleteRelease();
  await t.fixture.untilApplied("web", "DeletionFailed", /within 1s.*Cannot delete 1 object: .*deletion-policy=Orphan/);
  await t.annotate({ "convoy.kumodo.io/deletion-policy": "Orphan", "convoy.kumodo.io/sync-requested-at": "now" });
  await t.untilDeleted();
  assert.ok(await isDeleted(t.client, RELEASE_INVENTORIES, WEB));
  t.fixture.sim().faults.set({});
  assert.deepEqual(await t.listRemaining(), ["a"]);
});

Deno.test("deletion names a known outage without waiting for a request to time out, and continues afterward", async () => {
  await using t = await start({ "web/a.yaml": configMap("a") });
  await t.kill();
  // A tunnel that drops packets accepts requests and never responds.
  t.fixture.sim().faults.set({ slow: 3_600_000 });
  const c1 = { namespace: NS, name: "c1" };
  const cluster = await t.client.get<Cluster>(CLUSTERS, c1);
  const reachable = cluster.status!.conditions!.find(({ type }) => type === "Reachable")!;
  const report = (change: object) => {
    const body = { status: { conditions: [{ ...reachable, ...change }] } };
    return t.client.patch(CLUSTERS, c1, { type: "merge", body }, { subresource: "status" });
  };
  await report({ status: "False", reason: "Unreachable", message: "the proxy does not respond" });
  await t.deleteRelease();
  t.fixture.run([releaseRole]);
  await t.fixture.untilApplied("web", "ClusterUnreachable", /^Cannot delete 1 object: the proxy does not respond/);
  t.fixture.sim().faults.set({});
  await report({});
  await t.untilDeleted();
  assert.deepEqual(await t.listRemaining(), []);
});

Deno.test("deletion reports a missing Cluster or Secret and resumes when they are restored, without the source", async () => {
  await using t = await start({ "web/a.yaml": configMap("a") });
  const c1 = { namespace: NS, name: "c1" };
  await t.client.delete(GIT_REPOSITORIES, { namespace: NS, name: "apps" });
  const cluster = await t.client.get<KubeObject>(CLUSTERS, c1);
  await t.client.delete(CLUSTERS, c1);
  // Force the deletion. Convoy keeps its finalizer while Releases reference the Cluster.
  await t.client.patch(CLUSTERS, c1, { type: "merge", body: { metadata: { finalizers: null } } });
  await eventually(() => isDeleted(t.client, CLUSTERS, c1));
  await t.deleteRelease();
  await t.fixture.untilApplied("web", "ClusterNotFound", /Cannot delete 1 object: Cluster default\/c1 does not exist/);
  await t.client.delete(SECRETS, { namespace: NS, name: "c1-kubeconfig" });
  const { apiVersion, kind, spec } = cluster as KubeObject & { spec: object };
  await t.client.create(CLUSTERS, { apiVersion, kind, metadata: c1, spec } as KubeObject);
  await t.fixture.untilApplied("web", "ClusterUnreachable", /Secret default\/c1-kubeconfig does not exist/);
  await t.fixture.server.apply(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "c1-kubeconfig", namespace: NS },
    stringData: { kubeconfig: t.fixture.sim().kubeconfig() },
  });
  await t.untilDeleted();
  assert.deepEqual(await t.listRemaining(), []);
});

Deno.test("a deletion that the ServiceAccount is denied is not retried under another identity", async () => {
  await using t = await start({ "web/a.yaml": configMap("a") }, { serviceAccountName: "deployer" });
  t.fixture.sim().faults.set({
    refuse: [{ verb: "delete", resource: "configmaps", code: 403, message: "access denied" }],
  });
  await t.deleteRelease();
  await t.fixture.untilApplied(
    "web",
    "Deleting",
    /a cannot be deleted: access denied; system:serviceaccount:default:deployer needs that permission/,
  );
  assert.ok(
    t.fixture.targetLog.get("c1")!.filter((l) => l.startsWith("DELETE")).every((l) =>
      / as system:serviceaccount:/.test(l)
    ),
  );
  t.fixture.sim().faults.set({});
  // A retry may finish the deletion first.
  await t.annotate({ "convoy.kumodo.io/sync-requested-at": "now" }).catch((e) => assert.ok(hasReason(e, "NotFound")));
  await t.untilDeleted();
});

Deno.test("deletion finds objects by their owner label if the inventory is missing", async () => {
  await using t = await start({ "web/a.yaml": configMap("a"), "web/b.yaml": configMap("b") });
  t.kill();
  await t.client.delete(RELEASE_INVENTORIES, WEB);
  await t.deleteRelease();
  t.fixture.run();
  await t.untilDeleted();
  assert.deepEqual(await t.listRemaining(), []);
  assert.ok(
    t.fixture.events.some((e) => /InventoryLost The inventory was missing: 2 objects found/.test(e)),
    t.fixture.events.join("\n"),
  );
});

Deno.test("a terminating Cluster remains usable for cleanup after its Secret is deleted", async () => {
  await using t = await start({ "web/a.yaml": configMap("a") });
  await t.client.delete(CLUSTERS, { namespace: NS, name: "c1" });
  await t.client.delete(SECRETS, { namespace: NS, name: "c1-kubeconfig" });
  await t.deleteRelease();
  await t.untilDeleted();
  assert.deepEqual(await t.listRemaining(), []);
});

Deno.test("deleting a Convoy namespace first deletes the objects that its Releases applied", async () => {
  await using t = await start({ "web/a.yaml": configMap("a") });
  const { server } = t.fixture;
  const namespace = "team";
  const inTeam = (name: string) => ({ name, namespace });
  await t.client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
  const { status } = await t.client.get<KubeObject & { status: object }>(GIT_REPOSITORIES, {
    namespace: NS,
    name: "apps",
  });
  await server.apply(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: inTeam("c1"),
    stringData: { kubeconfig: t.fixture.sim().kubeconfig() },
  });
  await server.apply(CLUSTERS, {
    apiVersion: API_VERSION,
    kind: "Cluster",
    metadata: inTeam("c1"),
    spec: { kubeconfigSecretRef: { name: "c1" } },
  });
  const source = await server.apply<KubeObject>(GIT_REPOSITORIES, {
    apiVersion: API_VERSION,
    kind: "GitRepository",
    metadata: inTeam("apps"),
    spec: { url: "https://example.test/apps.git" },
  });
  await t.client.update(GIT_REPOSITORIES, { ...source, status } as KubeObject, { subresource: "status" });
  await server.apply(RELEASES, {
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: inTeam("shop"),
    spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "shop" } } },
  });
  const revision = { "web/a.yaml": configMap("a"), "shop/s.yaml": configMap("s") };
  const digest = t.fixture.server.artifacts.add(revision);
  const artifact = { digest, revision: "main@sha1:0009", lastUpdateTime: "2026-01-01T00:00:00Z" };
  const latest = await t.client.get<KubeObject>(GIT_REPOSITORIES, inTeam("apps"));
  await t.client.update(GIT_REPOSITORIES, { ...latest, status: { ...status, artifact } } as KubeObject, {
    subresource: "status",
  });
  await eventually(async () => (await t.listRemaining()).includes("s"), { timeout: 10_000, on: "shop applied" });
  await t.client.delete(NAMESPACES, { name: namespace });
  await eventually(() => isDeleted(t.client, NAMESPACES, { name: namespace }), {
    timeout: 20_000,
    on: "the namespace to be deleted",
  })
    .catch(async (error) => {
      const shop = await t.client.get<KubeObject>(RELEASES, inTeam("shop")).catch(String);
      throw new Error([error.message, JSON.stringify(shop), ...t.fixture.events].join("\n"));
    });
  assert.deepEqual(await t.listRemaining(), ["a"]);
});

Deno.test("built-in namespaces are retained and do not block deletion", async () => {
  const names = ["kube-system", "kube-node-lease"];
  const manifest = (name: string) =>
    `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${name}, labels: {level: "x"}}\n`;
  await using t = await start({ "web/a.yaml": configMap("a"), "web/ns.yaml": names.map(manifest).join("---\n") });
  await t.deleteRelease();
  await t.untilDeleted();
  for (const name of names) {
    const { metadata } = await t.target.get<KubeObject>(NAMESPACES, { name });
    assert.deepEqual([metadata.deletionTimestamp, Object.keys(metadata.annotations ?? {})], [undefined, []], name);
  }
});
