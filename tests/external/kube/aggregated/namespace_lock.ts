/** Recreates a namespace while the server that stores its objects is not running. @module */
import assert from "node:assert/strict";
import { NAMESPACES, RELEASES, RENDERS } from "../../../../shared/api/mod.ts";
import { collectionPath } from "../../../../shared/kube/client/mod.ts";
import { release, withServer } from "../../../support/apiserver/server.ts";
import { type Host, until } from "./host.ts";

export async function testNamespaceLock({ plane, create, kubectl, removeNamespace }: Host): Promise<void> {
  const options = {
    storage: `sqlite:${plane.dir}/lock.db`,
    hostKubeconfig: plane.kubeconfig,
    systemNamespace: "default",
    aggregated: true,
  };
  const namespace = "reused";
  const key = { namespace, name: "app" };
  const previous = await create(NAMESPACES, { name: namespace });
  await withServer(options, async (_, as) => {
    await (await as("root", "system:masters")).create(RELEASES, release("app", namespace));
  });
  await removeNamespace(namespace);
  await create(NAMESPACES, { name: namespace });
  await kubectl(`-n ${namespace} create rolebinding tenant --clusterrole=cluster-admin --user=tenant`);
  await withServer(options, async (_, as) => {
    const tenant = await as("tenant");
    const root = await as("root", "system:masters");
    const locked = /previous namespace named "reused"/;
    await until(
      "the denial",
      () => tenant.list(RENDERS, { namespace }).then(() => false, (e) => locked.test(e.message)),
    );
    await assert.rejects(root.raw({ method: "DELETE", path: collectionPath(RELEASES, namespace) }), locked);
    await kubectl(`annotate namespace ${namespace} convoy.kumodo.io/adopt=${previous.metadata.uid}`);
    assert.equal((await until("the unlock", () => tenant.get(RELEASES, key))).metadata.deletionTimestamp, undefined);
  });
}
