/** Reconciles a Cluster by managing its finalizer, probing its connection and writing its status. @module */
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  type ClusterStatus,
  FINALIZER,
  type GrantLister,
  listClusterGrants,
  type Release,
  RELEASES,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { type Action, type EventRecorder, findCondition } from "../../shared/kube/controller/mod.ts";
import { hasReason, type Informer, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { formatObjectRef } from "../../shared/status/inventory/mod.ts";
import type { WriteThroughCache } from "../../shared/status/release/mod.ts";
import { TargetError, type Targets } from "../../shared/cluster/target/mod.ts";
import { computeStatus, expiryWarningTime, type Probe } from "./status.ts";
import { updateStatus } from "../common/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";

/** Probe interval for a reachable cluster. It can be long, because watches detect outages between probes. */
export const PROBE_MS = 600_000;
/** Probe interval for an unreachable cluster. The circuit breaker detects a recovery between probes. */
export const RETRY_MS = 60_000;
/** Minimum interval between status writes that only change the Release count. */
const COUNT_INTERVAL_MS = 5_000;

/** Name of the index that maps a Cluster's key to the Releases that reference it. */
export const BY_CLUSTER = "cluster-of-release";

export interface ClusterReconcilerDeps {
  client: KubeClient;
  targets: Targets;
  events: EventRecorder;
  clock: Clock;
  writeCache: WriteThroughCache;
  clusters: Informer<Cluster>;
  releases: Informer<Release>;
  listGrants: GrantLister;
  /** Called with true after a successful probe, and with false when the Cluster is suspended or deleted. */
  onActiveChange?(cluster: Cluster, active: boolean): void;
  /** Returns the result of the last search for untracked objects. */
  getUntracked?(cluster: Cluster): ClusterStatus["untracked"];
  /** Returns a number in [0, 1) that is used to jitter the probe interval. @default Math.random */
  random?: () => number;
}

export class ClusterReconciler {
  /** The monotonic time of each Cluster's next probe, with the generation and UID that were last probed. */
  readonly #probes = new Map<string, { due: number; generation: number | undefined; uid: string | undefined }>();
  /** The monotonic time of each Cluster's last status write. */
  readonly #lastWrites = new Map<string, number>();

  constructor(private readonly deps: ClusterReconcilerDeps) {}

  /** Makes the next reconcile probe the cluster, because its connection may have changed. */
  probeNext(key: string): void {
    this.#probes.delete(key);
  }

  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const { client, clock, writeCache, clusters, releases } = this.deps;
    const cached = clusters.get(key);
    if (!cached) {
      this.#probes.delete(key);
      this.#lastWrites.delete(key);
      return { await: "change" };
    }
    let cluster = writeCache.newest(cached);
    // A namespace without a Grant must not be able to block the deletion.
    const mayUse = ({ metadata: { namespace = "" } }: Release): boolean =>
      namespace === cluster.metadata.namespace ||
      listClusterGrants(this.deps.listGrants, namespace, cluster).length > 0;
    let referencing = releases.byIndex(BY_CLUSTER, key).filter(mayUse);
    // Confirm with the server, because the cache may be stale and a Release needs its Cluster to delete its objects.
    if (cluster.metadata.deletionTimestamp && referencing.length === 0) {
      referencing = (await listReleases(cluster, client, signal)).filter(mayUse);
    }
    if (cluster.metadata.deletionTimestamp && referencing.length === 0) {
      this.deps.onActiveChange?.(cluster, false);
      await setFinalizer(cluster, false, client, signal);
      return { await: "change" };
    }
    if (!cluster.metadata.deletionTimestamp && !cluster.metadata.finalizers?.includes(FINALIZER)) {
      cluster = await setFinalizer(cluster, true, client, signal);
      writeCache.record(cluster);
    }
    const request = cluster.metadata.annotations?.[SYNC_REQUESTED_AT];
    if (request && request !== cluster.status?.handledSyncRequest) this.probeNext(key);
    const scheduled = this.#probes.get(key);
    const due = scheduled?.generation === cluster.metadata.generation && scheduled?.uid === cluster.metadata.uid
      ? scheduled!.due
      : -Infinity;
    const probe = clock.monotonic() >= due ? await this.#probe(cluster) : undefined;
    if (probe) this.#schedule(key, cluster, probe.reachable);
    const deletion = cluster.metadata.deletionTimestamp ? formatDeletionMessage(referencing) : undefined;
    const expiry = this.deps.targets.getExpiry(key);
    const now = clock.now();
    const elapsed = clock.monotonic();
    const countAt = (this.#lastWrites.get(key) ?? -Infinity) + COUNT_INTERVAL_MS;
    const updateCount = probe !== undefined || deletion !== undefined || elapsed >= countAt;
    const status = computeStatus(cluster, {
      releases: updateCount ? referencing.length : cluster.status?.releases ?? 0,
      untracked: this.deps.getUntracked?.(cluster),
      ...(probe ? { probe } : {}),
      ...(deletion ? { deletion } : {}),
      ...(expiry && now >= expiryWarningTime(expiry) ? { expiring: expiry } : {}),
    }, now);
    const written = await updateStatus(client, CLUSTERS, cluster, status, signal).catch((error) => {
      // The probe result was not stored, so the next reconcile must probe again.
      if (probe) this.#probes.delete(key);
      throw error;
    });
    if (written !== cluster) {
      writeCache.record(written);
      this.#lastWrites.set(key, elapsed);
    }
    this.#emitEvents(cluster, written);
    const deadlines = [
      ...expiry ? [expiryWarningTime(expiry), expiry.notAfter] : [],
      ...cluster.spec.freeze ? [Date.parse(cluster.spec.freeze.expiresAt)] : [],
    ];
    const next = [
      // The entry is missing if the connection changed during this reconcile, which makes another probe due.
      this.#probes.get(key)?.due ?? elapsed,
      ...deadlines.filter((at) => at > now).map((at) => elapsed + at - now),
      written.status?.releases === referencing.length ? Infinity : countAt,
    ];
    return { after: Math.max(1000, Math.min(...next) - clock.monotonic()) };
  }

  async #probe(cluster: Cluster): Promise<Probe> {
    try {
      const found = await this.deps.targets.probe(cluster);
      this.deps.onActiveChange?.(cluster, true);
      return { reachable: true, ...found };
    } catch (error) {
      if (!(error instanceof TargetError)) throw error;
      const reason = error.problem ?? (error.reason === "Suspended" ? "Suspended" : "Unreachable");
      if (reason === "Suspended") this.deps.onActiveChange?.(cluster, false);
      return { reachable: false, reason, message: error.message };
    }
  }

  #schedule(key: string, cluster: Cluster, reachable: boolean): void {
    const jitter = 0.9 + 0.2 * (this.deps.random ?? Math.random)();
    const due = this.deps.clock.monotonic() + (reachable ? PROBE_MS : RETRY_MS) * jitter;
    this.#probes.set(key, { due, generation: cluster.metadata.generation, uid: cluster.metadata.uid });
  }

  #emitEvents(before: Cluster, after: Cluster): void {
    const oldId = before.status?.clusterID;
    const newId = after.status?.clusterID;
    if (oldId !== undefined && oldId !== newId) {
      const text = `The cluster was replaced: the UID of namespace kube-system changed from ${oldId} to ${newId}`;
      this.deps.events.event(after, "Warning", "ClusterReplaced", text);
    }
    const untracked = describeNewUntracked(before.status?.untracked, after.status?.untracked);
    if (untracked) this.deps.events.event(after, "Warning", "UntrackedObjects", untracked);
    const [wasFrozen, frozen] = [before, after].map(({ status }) => findCondition(status?.conditions, "Frozen"));
    if (wasFrozen?.message !== frozen?.message) {
      this.deps.events.event(
        after,
        "Normal",
        frozen ? "Frozen" : "FreezeEnded",
        frozen?.message ?? "The freeze has ended",
      );
    }
    for (const type of ["Reachable", "Deleting", "CredentialsExpiring", "InClusterUnapproved"]) {
      const old = findCondition(before.status?.conditions, type);
      const current = findCondition(after.status?.conditions, type);
      if (!current || (old?.status === current.status && old.reason === current.reason)) continue;
      const isNormal = current.status === "True" && ["Reachable", "Deleting"].includes(type);
      this.deps.events.event(after, isNormal ? "Normal" : "Warning", current.reason, current.message);
    }
  }
}

/** Returns an event message if an object is untracked that was not before. */
function describeNewUntracked(
  old: ClusterStatus["untracked"],
  current: ClusterStatus["untracked"],
): string | undefined {
  const known = new Set(old?.objects.map(formatObjectRef));
  const names = current?.objects.map(formatObjectRef) ?? [];
  if (!current || current.count <= (old?.count ?? 0) && names.every((name) => known.has(name))) return undefined;
  return `Found ${formatCount(current.count, "object")} with Convoy's owner label but in no inventory` +
    `${current.count === 1 ? ":" : ", including"} ${
      names.find((name) => !known.has(name)) ?? names[0]
    }. See status.untracked`;
}

/** Lists the Releases that reference the Cluster from the API server, bypassing the cache. */
async function listReleases(cluster: Cluster, client: KubeClient, signal: AbortSignal): Promise<Release[]> {
  const fieldSelector = `spec.cluster.name=${cluster.metadata.name}`;
  const { items } = await client.list<Release>(RELEASES, { fieldSelector, signal });
  return items.filter((release) => clusterKey(release) === keyOf(cluster));
}

function formatDeletionMessage(referencing: readonly Release[]): string {
  const text = formatNames(referencing.map((r) => r.spec.cluster.namespace ? keyOf(r) : r.metadata.name).sort());
  return referencing.every((r) => r.metadata.deletionTimestamp)
    ? `Waiting for terminating Releases: ${text}`
    : `Releases still reference this Cluster: ${text}. Delete them first, which also deletes their objects and the data in them unless spec.deletionPolicy is Orphan`;
}

/** Adds or removes the finalizer by updating the full object. Removal ignores a NotFound error. */
async function setFinalizer(
  cluster: Cluster,
  present: boolean,
  client: KubeClient,
  signal: AbortSignal,
): Promise<Cluster> {
  const others = cluster.metadata.finalizers?.filter((f) => f !== FINALIZER) ?? [];
  const finalizers = present ? [...others, FINALIZER] : others;
  const body = { ...cluster, metadata: { ...cluster.metadata, finalizers } };
  try {
    return await client.update<Cluster>(CLUSTERS, body, { signal });
  } catch (error) {
    if (!present && hasReason(error, "NotFound")) return cluster;
    throw error;
  }
}
