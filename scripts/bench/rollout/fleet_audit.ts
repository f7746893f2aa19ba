/** Compares the objects on the clusters of the part `real-fleet` with the applications and the inventories. @module */
import { RELEASE_INVENTORIES, type ReleaseInventory } from "../../../shared/api/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import { NAMESPACE } from "./apps.ts";
import { FLEET_RESOURCES } from "./fleet_apps.ts";
import type { BenchTargets } from "./targets.ts";

/**
 * Counts the expected objects that a cluster lacks, and the objects on a cluster that none of its inventories lists.
 * @param expected `KIND/NAME` of the objects that each cluster must have
 */
export async function auditFleet(
  hub: KubeClient,
  targets: BenchTargets,
  expected: readonly string[],
): Promise<{ missing: number; untracked: number }> {
  const { items } = await hub.list<ReleaseInventory>(RELEASE_INVENTORIES);
  const counts = { missing: 0, untracked: 0 };
  for (const cluster of targets.kubeconfigs.keys()) {
    const client = await targets.connect(cluster);
    const live = await listAppObjects(client).finally(() => client.close());
    // An inventory has the name of its Release, which ends with the name of the cluster.
    const tracked = items.filter(({ metadata }) => metadata.name!.endsWith(`-${cluster}`))
      .flatMap(({ inventory = [] }) => inventory)
      .filter(({ renderRef, namespace }) => renderRef && namespace === NAMESPACE)
      .map(({ kind, name }) => `${kind}/${name}`);
    counts.missing += new Set(expected).difference(live).size;
    counts.untracked += live.difference(new Set(tracked)).size;
  }
  return counts;
}

/** Omits the ServiceAccount and the ConfigMap that Kubernetes creates in each namespace. */
async function listAppObjects(client: KubeClient): Promise<Set<string>> {
  const keys = new Set<string>();
  for (const resource of FLEET_RESOURCES) {
    const { items } = await client.list<KubeObject>(resource, { namespace: NAMESPACE });
    for (const { metadata } of items) {
      if (metadata.name!.startsWith("app-")) keys.add(`${resource.kind}/${metadata.name}`);
    }
  }
  return keys;
}
