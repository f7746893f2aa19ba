/** Tests `convoy delete`, `cluster list` and `cluster remove` against what remains on the hub and on the target. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { runCommandLine } from "../../../cli/program.ts";
import { API_VERSION, CLUSTERS, GRANTS, NAMESPACES, RELEASES, type Secret, SECRETS } from "../../../shared/api/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { SET, SimulatedSet, step } from "../../harness/simulated_set.ts";
import { CONFIG_MAPS, NS, startSystem, targetResource } from "../../harness/system.ts";

const KEPT = configMap("kept", {}, "shop").replace("{name", "{annotations: {helm.sh/resource-policy: keep}, name");
const SHOP = { "shop/ns.yaml": namespace("shop"), "shop/a.yaml": configMap("a", {}, "shop"), "shop/kept.yaml": KEPT };

async function listNames(client: KubeClient, resource: Resource, options: object = {}): Promise<string[]> {
  return (await client.list(resource, options)).items.map(({ metadata }) => metadata.name);
}

Deno.test("delete says what it uninstalls and keeps, and respects sets, freezes and the users of a source", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging"), step("prod")] });
  const { client } = system.platform.clusters["prod"]!;
  const readShop = async (): Promise<string[]> =>
    (await listNames(client, CONFIG_MAPS, { namespace: "shop" })).filter((name) => !name.startsWith("kube-"));
  await system.push("1", SHOP);
  await system.run("sync releaseset/web --wait");
  await system.apply(RELEASES, "shop", {
    spec: { cluster: { name: "prod" }, source: { git: { repository: "apps", path: "shop" } } },
  });
  await system.run("wait shop");

  const plan =
    /Deletes 1 object:\n +ConfigMap shop\/a\n +Keeps 2 objects:\n +ConfigMap shop\/kept: .*keep\n +Namespace shop: /;
  assert.match(await system.run("delete shop --dry-run"), plan);
  assert.match(await system.run("delete shop", 2), /nothing was deleted: pass --yes/);
  assert.match(await system.run("delete web --yes", 2), /"kubectl delete releasesets.convoy.kumodo.io\/web[ "]/);
  assert.match(await system.run("delete shop web-prod --yes", 1), /ReleaseSet web manages it/);
  assert.match(await system.run("delete shop gitrepo/apps --yes", 1), /it is used by .*ReleaseSet default\/web/);
  assert.match(
    await system.run("cluster remove prod --yes", 1),
    /Releases default\/shop, default\/web-prod; ReleaseSet/,
  );
  await system.run("pause cluster/prod --freeze --for 1h --reason sale");
  await system.advance(5);
  assert.match(await system.run("delete shop --yes", 1), /Cluster prod is frozen/);
  await system.run("unpause cluster/prod --freeze --wait");
  assert.equal((await system.client.get(RELEASES, { ...SET, name: "shop" })).metadata.deletionTimestamp, undefined);

  await system.run("pause cluster/prod");
  await system.advance(5);
  assert.match(await system.run("delete shop --yes"), /release "shop" is being deleted$/);
  assert.match(await system.run("delete shop --yes --wait", 1), /is terminating, but cannot be deleted: Suspended/);
  assert.deepEqual(await readShop(), ["a", "kept"]);
  await system.run("unpause cluster/prod --wait");
  assert.deepEqual(await readShop(), ["kept"]);

  const { url } = system.platform.sources.specs.git as { url: string };
  const created = await system.run(`create release shop --cluster prod --git ${url} --branch other`);
  const [, source] = /gitrepository "(\S+)" created/.exec(created)!;
  assert.match(
    await system.run(`delete gitrepo/${source} shop --yes --wait`),
    /"shop" deleted\n[^]*gitrepository "\S+" deleted$/,
  );
  await system.run("create release shop --cluster prod --source apps --path shop --wait");
  assert.match(
    await system.run("delete shop --yes --wait"),
    /"shop" deleted\nStill on Cluster prod:\n +ConfigMap shop\/kept/,
  );
  assert.deepEqual([await readShop(), await listNames(system.client, RELEASES)], [["kept"], [
    "web-prod",
    "web-staging",
  ]]);
});

Deno.test("cluster remove deletes what cluster add has created, unless something still uses it", async () => {
  await using system = await startSystem();
  const { client } = system;
  const file = join(system.dir, "target.kubeconfig");
  await Deno.writeTextFile(file, system.cluster("c1").kubeconfig());
  const convoy = (line: string): Promise<CommandResult> => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  const run = async (line: string, code = 0): Promise<string> => {
    const result = await convoy(`cluster ${line} --target-kubeconfig ${file}`);
    assert.equal(result.code, code, result.err);
    return `${result.err}\n${result.out}`;
  };
  const create = (resource: Resource, namespace: string, name: string, fields: object): Promise<KubeObject> => {
    const apiVersion = resource.group ? API_VERSION : "v1";
    return client.create(resource, { apiVersion, kind: resource.kind, metadata: { namespace, name }, ...fields });
  };
  const access = [
    targetResource("", "v1", "serviceaccounts", "ServiceAccount"),
    targetResource("rbac.authorization.k8s.io", "v1", "clusterrolebindings", "ClusterRoleBinding", false),
    SECRETS,
  ];
  const target = await system.cluster("c1").client();
  const countAccess = async (name: string): Promise<number> => {
    const options = { labelSelector: `convoy.kumodo.io/cluster=${name}` };
    const lists = access.map((resource) => listNames(target, resource, options));
    return (await Promise.all([...lists, listNames(client, SECRETS, options)])).flat().length;
  };
  for (const name of ["a", "b"]) await run(`add c1 --name ${name}`);
  assert.match((await convoy("cluster list")).out, /^NAME .*\na .*\nb .*\nc1 /);
  // A simulated cluster has only one token, so these Clusters would count as users of every credential.
  for (const name of ["b", "c1"]) await client.delete(CLUSTERS, { namespace: NS, name });
  await eventually(async () => (await listNames(client, CLUSTERS)).length === 1);

  await create(NAMESPACES, "", "team", {});
  await create(GRANTS, NS, "team", {
    spec: { namespaces: ["team"], clusters: { names: ["a"] }, targetNamespaces: ["*"] },
  });
  await create(RELEASES, "team", "web", {
    spec: { cluster: { namespace: NS, name: "a" }, source: { git: { repository: "apps" } } },
  });
  assert.match(await run("remove a --yes", 1), /it is used by Release team\/web/);
  assert.equal((await convoy("delete web -n team --yes --wait")).code, 0);

  assert.match(await run("remove a --dry-run"), /target: ServiceAccount convoy-system\/convoy.default.a\n/);
  const declined = { print() {}, printError() {}, confirm: () => Promise.resolve(false), version: {} as never };
  const args = ["cluster", "remove", "a", "--target-kubeconfig", file, "--kubeconfig", system.ready.kubeconfig!];
  assert.equal(await runCommandLine(args, declined), 1);
  assert.deepEqual([await listNames(client, CLUSTERS), await countAccess("a")], [["a"], 4]);

  const { data } = await client.get<Secret>(SECRETS, { namespace: NS, name: "a-kubeconfig" });
  await create(SECRETS, "team", "copy", { data });
  await create(CLUSTERS, "team", "copy", { spec: { kubeconfigSecretRef: { name: "copy" } } });
  assert.match(await run("remove a --yes"), /kept: .*because Cluster team\/copy may use them/);
  assert.match(await run("remove copy -n team --yes"), /kept: Secret team\/copy .* did not create/);
  assert.equal(await countAccess("a"), 4);
  await run("remove a --yes");
  assert.deepEqual([await listNames(client, CLUSTERS), await countAccess("a"), await countAccess("b")], [
    [],
    0,
    4,
  ]);
  assert.match(await run("remove a --yes", 1), /not found/);
});
