/** The tree and the logs follow owner references through the objects that an operator creates. */
import assert from "node:assert/strict";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { describeFailure, listPaths, LiveReads } from "../../harness/fixtures/live_reads.ts";
import { deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, NS, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";

const getResource = (kind: string) => targetResource("example.com", "v1", `${kind.toLowerCase()}s`, kind);
const createCustom = (kind: string, name: string) => ({
  apiVersion: "example.com/v1",
  kind,
  metadata: { name, namespace: NS },
});

function createDefinition(kind: string): object {
  const { group, plural } = getResource(kind);
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }];
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
  };
}

Deno.test("the tree has the Pods below an operator's own custom resources, and no others", async () => {
  await using system = await startVirtualSystem();
  const objects = [createDefinition("Database"), createDefinition("Shard"), createCustom("Database", "db")];
  await system.repository.commit({ "db/db.yaml": objects.map((object) => JSON.stringify(object)).join("\n---\n") });
  await system.addRepository();
  await system.addRelease("db");
  await system.untilRolledOut("db");
  using stack = new DisposableStack();
  const client = stack.adopt(await system.cluster().client(), (client) => client.close());
  function create(object: Unstructured, ...owners: Unstructured[]): Promise<Unstructured> {
    const ownerReferences = owners.map(({ apiVersion, kind, metadata: { name, uid } }) => ({
      apiVersion,
      kind,
      name,
      uid: uid!,
    }));
    const resource = object.kind === "Deployment" ? DEPLOYMENTS : getResource(object.kind);
    return client.create<Unstructured>(resource, { ...object, metadata: { ...object.metadata, ownerReferences } });
  }
  const createWorkload = (name: string, owner: Unstructured) =>
    create(
      parseYaml(deployment(name, { namespace: NS, image: "db:crash-1s" })).value as unknown as Unstructured,
      owner,
    );
  const root = await client.get<Unstructured>(getResource("Database"), { namespace: NS, name: "db" });
  const replica = await create(createCustom("Database", "replica"), root);
  await createWorkload("own", await create(createCustom("Shard", "own"), replica));
  await createWorkload("foreign", await create(createCustom("Shard", "foreign")));

  const convoy = (...args: string[]) => runConvoy(system.ready.kubeconfig!, ...args);
  const out = await eventually(async () => {
    const { out } = await convoy("tree", "db");
    return /CrashLoopBackOff/.test(out) && out;
  }, { timeout: 60_000, every: 2000, on: "the crashing Pod" });
  assert.match(String(out), /Shard.*own[^]*Pod.*own-.*CrashLoopBackOff.*exit/);
  const reads = new LiveReads(system.client, NS, "db");
  const paths = listPaths(await reads.tree());
  assert.deepEqual([paths.length, paths.at(-1)], [6, "Database/db > Database > Shard > Deployment > ReplicaSet > Pod"]);
  const logs = await convoy("logs", "db");
  assert.equal(logs.code, 0, logs.err);
  assert.equal((await reads.object("Deployment.apps", NS, "own")).live?.["kind"], "Deployment");
  assert.match(await describeFailure(reads.object("Deployment.apps", NS, "foreign")), /^404/);
  assert.match(await describeFailure(reads.object("Shard.example.com", NS, "own")), /^404/);
});
