/** Warns a new installation that its clusters already run what an earlier one deployed. @module */
import { type Cluster, CLUSTERS } from "../../shared/api/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { ignoreForbidden, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { poll } from "../wait/poll.ts";
import type { ClusterKey } from "./changes.ts";

const SEARCH_MS = 15_000;
const MAX_LISTED = 5;

/**
 * Returns a warning if a Cluster reports objects in `status.untracked`. Such objects have the label that marks them as
 * deployed by Convoy, but no Release of this Convoy installation manages them.
 */
function describeDeployed(clusters: readonly Cluster[]): string | undefined {
  const used = clusters.filter(({ status }) => status?.untracked?.count);
  if (used.length === 0) return undefined;
  const lines = used.slice(0, MAX_LISTED).map((cluster) => {
    const { count, objects } = cluster.status!.untracked!;
    const releases = formatNames([...new Set(objects.map(({ release }) => release))].sort());
    return `  Cluster ${keyOf(cluster)} has ${formatCount(count, "object")} of ${releases}`;
  });
  return [
    "warning: there are objects of Releases that this hub does not have.",
    ...lines,
    "If this hub replaces a lost one, restore a backup if you have one. Otherwise, each Release that would change these",
    'objects waits until you have reviewed it with "convoy sync --rebuilt -A".',
  ].join("\n");
}

export async function findDeployed(client: KubeClient, namespace: string): Promise<string | undefined> {
  return describeDeployed((await ignoreForbidden(client.list<Cluster>(CLUSTERS, { namespace })))?.items ?? []);
}

/** Waits briefly for the search that a sync request starts. A search that takes longer gives no warning. */
export function waitForDeployed(client: KubeClient, key: ClusterKey, clock: Clock): Promise<string | undefined> {
  return poll<string | undefined>(async (signal) => {
    const cluster = await client.get<Cluster>(CLUSTERS, key, { signal });
    return cluster.status?.untracked ? { done: describeDeployed([cluster]) } : { pending: "" };
  }, { clock, timeoutMs: SEARCH_MS, timeoutMessage: "" }).catch(() => undefined);
}
