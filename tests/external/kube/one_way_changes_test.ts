/**
 * Tests rollbacks of changes that a real control plane refuses to undo. A simulated cluster would allow undoing them.
 */
import assert from "node:assert/strict";
import { getField, getItems } from "../../../shared/base/json_fields/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { RECREATE, storageApp } from "../../harness/fixtures/one_way_changes.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, startSystem, targetResource } from "../../harness/system.ts";
import { realCluster, simulatedPods } from "./suite.ts";

const NAME = "one-way";
const CLAIMS = targetResource("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");
const STATEFUL_SETS = targetResource("apps", "v1", "statefulsets", "StatefulSet");
const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);

const STORAGE = [
  {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name: NAME },
    provisioner: "kubernetes.io/no-provisioner",
    allowVolumeExpansion: true,
  },
  ...["a", "b"].map((suffix) => ({
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name: `${NAME}-${suffix}` },
    spec: {
      storageClassName: NAME,
      capacity: { storage: "1Gi" },
      accessModes: ["ReadWriteOnce"],
      hostPath: { path: `/var/lib/${NAME}-${suffix}` },
    },
  })),
];

/** Returns a CRD with these versions. The last one is the storage version. */
function definition(versions: string[]): object {
  const spec = { type: "object", properties: { size: { type: "integer" } } };
  const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `dials.${NAME}.example` },
    spec: {
      group: `${NAME}.example`,
      scope: "Namespaced",
      names: { kind: "Dial", plural: "dials" },
      versions: versions.map((name) => ({ name, served: true, storage: name === versions.at(-1), schema })),
    },
  };
}

function files(image: string, storage: string, versions: string[], annotations = {}): Record<string, string> {
  const dial = {
    apiVersion: `${NAME}.example/v1`,
    kind: "Dial",
    metadata: { name: "d" },
    spec: { size: 1, override: null },
  };
  return {
    ...storageApp(image, storage, { annotations, storageClass: NAME }),
    "web/others.yaml": [...STORAGE, definition(versions), dial].map((object) => JSON.stringify(object)).join("\n---\n"),
  };
}

simulatedPods.test("a rollback and a revert keep enlarged claims and a CRD's stored version", async () => {
  await using real = await realCluster();
  await using system = await startSystem({ clusters: [] });
  const get = (resource: Resource, name: string) =>
    real.client.get<Unstructured>(resource, { name, ...resource.namespaced && { namespace: NAME } });
  const convoy = async (...args: string[]): Promise<string> => {
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...args);
    assert.equal(code, 0, out + err);
    return out + err;
  };
  const deploy = async (content: Record<string, string>) => {
    await system.repository.commit(content);
    await convoy("sync", "web", "--wait");
  };
  const read = async () => {
    const workloads = [await get(DEPLOYMENTS, "web"), await get(STATEFUL_SETS, "db")];
    const claims = [await get(CLAIMS, "files"), await get(CLAIMS, "data-db-0")];
    return {
      images: workloads.map(({ spec }) => getItems(spec, "template", "spec", "containers")[0]!.image),
      claims: claims.map(({ metadata, spec }) => [metadata.uid, getField(spec, "resources", "requests", "storage")]),
      versions: getItems((await get(CRDS, `dials.${NAME}.example`)).spec, "versions").map(({ name }) => name),
    };
  };
  await system.repository.commit(files("app:1", "1Gi", ["v1"]));
  await system.addCluster("real", real.kubeconfigText);
  await system.addRepository();
  await system.addRelease("web", { cluster: "real", spec: { render: { targetNamespace: NAME }, createNamespace: {} } });
  await system.untilRolledOut("web", 180_000);

  const body = { spec: { resources: { requests: { storage: "9Gi" } } } };
  await real.client.patch(CLAIMS, { namespace: NAME, name: "data-db-0" }, { type: "merge", body });
  await deploy(files("app:2", "9Gi", ["v1", "v2"], RECREATE));
  const enlarged = await read();
  assert.deepEqual([enlarged.claims.map(([, size]) => size), enlarged.versions], [["9Gi", "9Gi"], ["v1", "v2"]]);

  const fields = ["/spec/resources/requests/storage", "/spec/volumeClaimTemplates", "/spec/versions"];
  for (const flag of ["--dry-run", "--wait"]) {
    const output = await convoy("rollback", "web", flag);
    for (const field of fields) assert.match(output, new RegExp(`keeps the live value of .*${field}`));
  }
  assert.deepEqual(await read(), { ...enlarged, images: ["app:1", "app:1"] });
  await system.untilRolledOut("web");

  await convoy("unpin", "web", "--wait", "--revision", await system.repository.commit(files("app:1", "1Gi", ["v1"])));
  await deploy(files("app:3", "1Gi", ["v1"]));
  await system.untilRolledOut("web");
  assert.deepEqual(await read(), { ...enlarged, images: ["app:3", "app:3"] });
});
