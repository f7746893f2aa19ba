/** Backs up and restores through the aggregator. The store must be unused, and is left unused. @module */
import assert from "node:assert/strict";
import {
  CLUSTERS,
  CONFIG_MAPS,
  HEALTH_RULES,
  NAMESPACES,
  RELEASE_INVENTORIES,
  RELEASES,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import type { KubeObject } from "../../../../shared/kube/client/mod.ts";
import { release } from "../../../support/apiserver/server.ts";
import { runConvoy } from "../../../harness/run_convoy.ts";
import { type Host, until } from "./host.ts";

const ownedBy = ({ apiVersion, kind, metadata: { name, uid = "" } }: KubeObject) => [{ apiVersion, kind, name, uid }];

export async function testBackup(host: Host): Promise<void> {
  const { client, create, exists, plane } = host;
  const key = { namespace: "saved", name: "web" };
  const convoy = (command: string, ...flags: string[]) =>
    runConvoy(plane.kubeconfig, command, `${plane.dir}/backup`, ...flags);
  await create(NAMESPACES, { name: "saved" });
  await create(SECRETS, key);
  await create(CLUSTERS, key, { spec: { kubeconfigSecretRef: { name: "web" } } });
  const rule = await create(HEALTH_RULES, { name: "pods" }, { spec: { kind: "Pod", healthy: "true" } });
  const owner = await create(CONFIG_MAPS, key);
  const variablesFrom = ["web", "never-created"].map((name) => ({ kind: "ConfigMap", name, optional: true }));
  const web = await create(RELEASES, { ...key, ownerReferences: ownedBy(owner) }, {
    spec: { ...release("web").spec, render: { substitute: { variablesFrom } } },
  });
  await create(RELEASE_INVENTORIES, { ...key, ownerReferences: ownedBy(web) });
  assert.match((await convoy("backup")).err, /secrets saved\/web/);
  assert.doesNotMatch(await Deno.readTextFile(`${plane.dir}/backup`), /never-created|convoy-retained/);

  for (const resource of [RELEASES, CONFIG_MAPS, CLUSTERS, SECRETS]) await client.delete(resource, key);
  await client.delete(HEALTH_RULES, rule.metadata);
  await until("garbage collection", async () => !await exists(RELEASE_INVENTORIES, "web", "saved"));
  await host.removeNamespace("saved");
  assert.match((await convoy("restore")).err, /do not exist.*secrets saved\/web/s);
  assert.match(
    (await convoy("restore", "--ignore-missing")).err,
    /namespaces saved\nCreate them with "kubectl create namespace"/,
  );
  await create(NAMESPACES, { name: "saved" });
  assert.match((await convoy("restore", "--ignore-missing")).err, /optional input, ConfigMap web/);
  await create(CONFIG_MAPS, key);
  assert.equal((await convoy("restore", "--ignore-missing")).err, "");
  const { uid, ownerReferences } = (await client.get(RELEASES, key)).metadata;
  assert.deepEqual([uid, ownerReferences], [web.metadata.uid, []]);
  assert(await exists(RELEASE_INVENTORIES, "web", "saved"));
  assert.equal((await client.get(HEALTH_RULES, rule.metadata)).metadata.uid, rule.metadata.uid);
  await client.delete(HEALTH_RULES, rule.metadata);
  // These deletions would be rejected if the new namespace were locked.
  for (const resource of [RELEASES, CLUSTERS]) await client.delete(resource, key);
}
