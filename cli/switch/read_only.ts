/**
 * Refuses a switch on a read-only Cluster. If a Cluster has just been given write access, this module makes the switch
 * wait until Convoy has compared each application with its live objects.
 * @module
 */
import { type Cluster, clusterKey, CLUSTERS, getClusterRef, type Release } from "../../shared/api/mod.ts";
import {
  classifyApplication,
  comparesSource,
  formatGrantCommand,
  isReadOnly,
  readReleaseState,
  SECRET_UNREADABLE,
} from "../../shared/api/state/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { mapLimit } from "../../shared/base/runtime/mod.ts";
import { ignoreReasons, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { listChildren } from "../follow/outcome.ts";
import { poll, rereadRelease } from "../wait/poll.ts";
import type { SiteOptions } from "./sites.ts";

/** The wait for comparisons ends if none finishes for this long. The command then goes on without the missing ones. */
const STALLED_MS = 15_000;

/**
 * Returns one blocker for each read-only Cluster that the switch writes to.
 *
 * For a Release that converts an Argo CD or Flux repository, this checks the Cluster that runs Argo CD or Flux. It
 * skips that Cluster if the user has passed a context or a kubeconfig for the tool.
 */
export async function listReadOnlyBlockers(
  hub: KubeClient,
  releases: readonly Release[],
  { toolContext, toolKubeconfig }: SiteOptions,
): Promise<string[]> {
  const keys = releases.flatMap((release) => {
    const { convert } = release.spec.render;
    if (!convert) return [getClusterRef(release)];
    return toolContext || toolKubeconfig
      ? []
      : [getClusterRef({ ...release, spec: { ...release.spec, cluster: convert.cluster } })];
  });
  const blockers: string[] = [];
  for (const key of new Map(keys.map((key) => [keyOf({ metadata: key }), key])).values()) {
    const cluster = await ignoreReasons(hub.get<Cluster>(CLUSTERS, key), "NotFound", "Forbidden");
    if (!cluster || !isReadOnly(cluster)) continue;
    blockers.push(
      `Cluster ${keyOf(cluster)} is read-only. To give Convoy the role cluster-admin there, ` +
        `run "${formatGrantCommand(cluster)}".`,
    );
  }
  return blockers;
}

/**
 * Waits until each application has been compared with its cluster, or until the comparisons stall. Comparisons can be
 * missing because the Cluster has just been given write access.
 */
export async function awaitFirstComparisons(
  api: ApiConnection,
  selected: readonly Release[],
  timeoutMs: number,
): Promise<void> {
  const { client, clock } = api;
  const blockers = new Map<string, Promise<string[]>>();
  async function isDue(release: Release): Promise<boolean> {
    const state = readReleaseState(release);
    const { comparison, obstacle } = classifyApplication(state);
    if (obstacle?.reason !== SECRET_UNREADABLE) return comparesSource(state) && comparison === "Pending";
    const list = (): Promise<string[]> => listReadOnlyBlockers(client, [release], {});
    return (await blockers.getOrInsertComputed(clusterKey(release), list)).length === 0;
  }
  let last = { count: Infinity, at: 0 };
  await poll<true>(async (signal) => {
    const releases = await mapLimit(
      selected,
      async (one) =>
        one.spec.render.convert ? (await listChildren(api, one)).releases : [await rereadRelease(client, one, signal)],
    );
    const count = (await mapLimit(releases.flat(), isDue)).filter(Boolean).length;
    if (count < last.count) last = { count, at: clock.monotonic() };
    const isDone = count === 0 || clock.monotonic() - last.at >= STALLED_MS;
    return isDone ? { done: true } : { pending: `${formatCount(count, "application")} left` };
  }, { clock, timeoutMs, timeoutMessage: "The applications were not compared with their clusters" });
}
