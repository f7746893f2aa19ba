/** `createNamespace.deletionPolicy: Delete` deletes a namespace that the Release created and that nothing protects. */
import assert from "node:assert/strict";
import { API_VERSION, type Cluster, CLUSTERS, NAMESPACES, RELEASES } from "../../../shared/api/mod.ts";
import { CLAIMS } from "../../../shared/cluster/deletion/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { until } from "../../harness/fixtures/environments.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const VOLUMES = targetResource("", "v1", "persistentvolumes", "PersistentVolume", false);
const KEEP = { "convoy.kumodo.io/prune": "Disabled" };
const STORAGE = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}";
const DATABASE = `
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: ${STORAGE}}
---
{apiVersion: v1, kind: Secret, metadata: {name: seed, annotations: {convoy.kumodo.io/hook: PreApply}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: db}]}}
  volumeClaimTemplates: [{metadata: {name: log}, spec: ${STORAGE}}]
`;

async function start(): Promise<System> {
  const system = await startVirtualSystem();
  await system.repository.commit({
    "db/db.yaml": DATABASE,
    "web/map.yaml": configMap("web", {}),
    "ns/ns.yaml": namespace("own"),
  });
  await system.addRepository();
  return system;
}

/** Installs the Release NAMESPACE-PATH. */
async function install(system: System, targetNamespace: string, path = "db", spec: object = {}): Promise<void> {
  const defaults = {
    render: { targetNamespace, overrideNamespace: true },
    createNamespace: { deletionPolicy: "Delete" },
  };
  await system.addRelease(`${targetNamespace}-${path}`, { path, spec: { ...defaults, ...spec } });
  await system.untilRolledOut(`${targetNamespace}-${path}`);
}

async function remove(system: System, ...names: string[]): Promise<void> {
  for (const name of names) await system.client.delete(RELEASES, { namespace: NS, name });
  for (const name of names) {
    await until(`the deletion of ${name}`, async () => !await ignoreNotFound(system.release(name)));
  }
}

async function exists(system: System, name: string): Promise<boolean> {
  return await ignoreNotFound((await system.cluster().client()).get(NAMESPACES, { name })) !== undefined;
}

Deno.test("namespace deletion: the last Release deletes it with its claims, hook objects and unmanaged objects", async () => {
  await using system = await start();
  await install(system, "one", "db", { createNamespace: {} });
  await install(system, "one");
  const metadata = { name: "manual", namespace: "one" };
  await (await system.cluster().client()).create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata });
  const { out } = await runConvoy(system.ready.kubeconfig!, "delete", "one-db", "--dry-run");
  assert.match(out, /Deletes Namespace one with everything in it/);
  assert.doesNotMatch(out, /Keeps/);
  await remove(system, "one-db");

  for (const name of ["together", "apart"]) for (const path of ["db", "web"]) await install(system, name, path);
  await remove(system, "together-db", "together-web", "apart-db");
  assert.ok(await (await system.cluster().client()).get(CONFIG_MAPS, { namespace: "apart", name: "web" }));
  await install(system, "own", "ns");
  await remove(system, "apart-web", "own-ns");
  for (const name of ["one", "together", "apart", "own"]) assert.equal(await exists(system, name), false, name);
});

Deno.test("namespace deletion: a namespace stays with its data if it is foreign, in use or protected", async () => {
  await using system = await start();
  const client = await system.cluster().client();
  const protect = { type: "merge", body: { metadata: { annotations: KEEP } } } as const;
  const annotations = {
    "convoy.kumodo.io/created-by": "default/copied-db",
    "convoy.kumodo.io/deletion-policy": "Delete",
  };
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "copied", annotations } });
  const cases: Record<string, [RegExp, (name: string) => unknown]> = {
    copied: [/not recorded as its creator/, () => {}],
    marked: [/annotated convoy.kumodo.io\/prune/, (name) => client.patch(NAMESPACES, { name }, protect)],
    claim: [/claim\/data, annotated/, (namespace) => client.patch(CLAIMS, { namespace, name: "data" }, protect)],
    volume: [/would be reclaimed/, async (namespace) => {
      const metadata = { name: "disk", annotations: KEEP };
      const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } }, volumeName: "disk" };
      const volume = {
        apiVersion: "v1",
        kind: VOLUMES.kind,
        metadata,
        spec: { persistentVolumeReclaimPolicy: "Delete" },
      };
      const claim = { apiVersion: "v1", kind: CLAIMS.kind, metadata: { name: "disk", namespace }, spec };
      await client.create(VOLUMES, volume);
      await client.create(CLAIMS, claim);
    }],
    orphan: [/ConfigMap orphan\/web would be deleted/, async (name) => {
      await install(system, name, "web", { deletionPolicy: "Orphan" });
      await remove(system, "orphan-web");
    }],
    used: [/Release team\/other still uses it/, async (targetNamespace) => {
      await system.addCluster("alias", system.cluster().kubeconfig());
      await until(
        "the probe",
        async () => (await system.client.list<Cluster>(CLUSTERS)).items.every((c) => c.status?.clusterID),
      );
      await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
      await system.apply(RELEASES, {
        apiVersion: API_VERSION,
        kind: "Release",
        metadata: { name: "other", namespace: "team" },
        spec: {
          cluster: { name: "alias", namespace: NS },
          source: { git: { repository: "x" } },
          render: { targetNamespace },
        },
      });
    }],
  };
  for (const [name, [reason, prepare]] of Object.entries(cases)) {
    await install(system, name);
    await prepare(name);
    const convoy = async (...args: string[]) => (await runConvoy(system.ready.kubeconfig!, ...args)).out;
    const pattern = new RegExp(`Namespace ${name}: .*${reason.source}`);
    assert.match(await convoy("delete", `${name}-db`, "--dry-run"), pattern);
    await remove(system, `${name}-db`);
    await until(`the event for ${name}`, async () => pattern.test(await convoy("events", `${name}-db`)));
    assert.equal((await client.get(CLAIMS, { namespace: name, name: "data" })).metadata.deletionTimestamp, undefined);
  }
});

Deno.test("namespace deletion: it follows only the deletion of a Release that still asks for it", async () => {
  await using system = await start();
  for (const name of ["withdrawn", "orphaned", "retired"]) await install(system, name);
  await install(system, "withdrawn", "web");
  await install(system, "withdrawn", "db", { createNamespace: {} });
  await install(system, "orphaned", "db", { deletionPolicy: "Orphan" });
  await remove(system, "withdrawn-db", "withdrawn-web", "orphaned-db");
  assert.equal((await runConvoy(system.ready.kubeconfig!, "retire", "retired-db", "--yes", "--wait")).code, 0);
  for (const name of ["withdrawn", "orphaned", "retired"]) assert.ok(await exists(system, name), name);
  await remove(system, "retired-db");
  assert.equal(await exists(system, "retired"), false);
});
