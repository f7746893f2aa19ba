/**
 * Watches the live objects of all Releases. Releases share the watches of a cluster and kind, which stop when no
 * Release needs them. Each event is mapped to its Release through the object's owner annotation. The objects of an
 * observe-only Release need not have Convoy's owner label or annotation, so they have separate watches, and an index
 * maps them to their Releases.
 * @module
 */
import type { InventoryEntry } from "../../shared/api/mod.ts";
import { OWNER_ANNOTATION } from "../../shared/cluster/apply/mod.ts";
import { entryId, type EntryKey, isObserved, toEntryKey } from "../../shared/status/inventory/mod.ts";
import { DiscoveryError, type Resource, type Unstructured } from "../../shared/kube/client/mod.ts";
import { backoffDelay, type Clock } from "../../shared/base/runtime/mod.ts";
import { type Target, TargetError, type Targets } from "../../shared/cluster/target/mod.ts";
import { KindWatch, type Observation } from "./kind_watch.ts";

export interface LiveChange {
  /** The `namespace/name` of the Release that owns the object. */
  release: string;
  /** The {@link entryId} of the object's inventory entry. */
  entry: string;
  /** The current object, or undefined if it was deleted. */
  object: Unstructured | undefined;
  /** The previous object, or undefined if it was just added. */
  old: Unstructured | undefined;
  /** Whether the event comes from the watch's initial list, in which case the object may be unchanged. */
  initial: boolean;
}

interface LiveHandler {
  onChange(change: LiveChange): void;
  /** Called for each object that a watch sees, even if no Release has asked for that object. */
  onObject?(cluster: string, object: Unstructured | undefined, old: Unstructured | undefined): void;
  /** Called when one of the Release's watches syncs or fails, or when the reachability of its cluster changes. */
  onWatchStateChange(release: string): void;
}

type VersionedKey = EntryKey & Pick<InventoryEntry, "version" | "observedRenderRef">;

/** Gives a Release access to the watch caches of its target cluster. */
export interface ClusterView {
  target: Target;
  lookup(entry: VersionedKey): Observation;
  /** Returns the API resource for an entry's kind, or undefined if the cluster does not serve it. */
  findResource(entry: VersionedKey): Resource | undefined;
}

/**
 * The interval at which discovery is retried for a kind that the cluster does not serve. The eager interval applies
 * during a rollout, which may be creating the kind's CRD.
 */
const DISCOVERY_RETRY_MS = 60_000;
const EAGER_DISCOVERY_RETRY_MS = 1_000;

interface KindState {
  releases: Set<string>;
  /** Set if the watch is for the objects of observe-only Releases. */
  observers: ObserverIndex | undefined;
  /** Unset until discovery has found the kind. */
  watch?: KindWatch;
  /** The time of the last discovery request, in milliseconds. */
  discoveredAt: number;
  retries: number;
  isRetryScheduled?: boolean;
  discoveryError?: string | undefined;
}

interface ClusterWatches {
  target: Target;
  kinds: Map<string, KindState>;
}

export class LiveObjects {
  readonly #clusters = new Map<string, ClusterWatches>();
  /** Maps each cluster, whether or not it is reachable, to the Releases that target it. */
  readonly #releasesByCluster = new Map<string, Set<string>>();
  readonly #clusterByRelease = new Map<string, string>();
  readonly #unreachableClusters = new Set<string>();
  readonly #timers = new Set<() => void>();
  readonly #stop: () => void;
  #hub: LiveObjects | undefined;

  /**
   * @param source `Inventory` to watch the objects that Releases list in their ReleaseInventory, or `Foreign` to watch
   * another tool's own resources, such as Argo CD Applications
   */
  constructor(
    readonly targets: Targets,
    readonly clock: Clock,
    readonly handler: LiveHandler,
    private readonly source: "Inventory" | "Foreign" = "Inventory",
  ) {
    this.#stop = targets.onChange((cluster, reachable, removed) => {
      if (reachable || removed) this.#unreachableClusters.delete(cluster);
      else this.#unreachableClusters.add(cluster);
      for (const release of this.#releasesByCluster.get(cluster) ?? []) handler.onWatchStateChange(release);
    });
  }

  /** The watches on Convoy's own API server, which a Release with `spec.hub` uses in addition to those of its cluster. */
  get hub(): LiveObjects {
    return this.#hub ??= new LiveObjects(this.targets, this.clock, this.handler);
  }

  /**
   * Sets the kinds that a Release watches to those of `entries`. Sends no request if the kinds are unchanged.
   * @param eager Whether to retry discovery quickly, because a rollout may be creating CRDs.
   * @throws TargetError if the cluster does not exist, is suspended or is unreachable.
   */
  async attach(
    release: string,
    namespace: string,
    name: string,
    entries: readonly VersionedKey[],
    eager: boolean,
  ): Promise<ClusterView> {
    const key = `${namespace}/${name}`;
    if (this.#clusterByRelease.get(release) !== key) {
      this.detach(release);
      this.#clusterByRelease.set(release, key);
      this.#releasesByCluster.set(key, (this.#releasesByCluster.get(key) ?? new Set<string>()).add(release));
    }
    const target = await this.targets.get(namespace, name);
    if (this.#unreachableClusters.has(key)) {
      throw new TargetError("ClusterUnreachable", `Cluster ${name} is unreachable`);
    }
    const cluster = this.#getWatches(key, target);
    const requested = Map.groupBy(entries, kindId);
    for (const [id, ofKind] of requested) await this.#subscribe(cluster, id, ofKind[0]!, release, eager);
    for (const [id, ofKind] of requested) {
      cluster.kinds.get(id)?.observers?.set(release, ofKind);
      cluster.kinds.get(id)?.watch?.follow(release, ofKind);
    }
    for (const id of cluster.kinds.keys()) if (!requested.has(id)) this.#unsubscribe(cluster, id, release);
    if (requested.keys().some((id) => cluster.kinds.get(id)?.watch?.isDisconnected(release))) {
      throw new TargetError("ClusterUnreachable", `Cluster ${name} is unreachable`);
    }
    return {
      target,
      lookup: (entry) => lookup(cluster, entry),
      findResource: (entry) => cluster.kinds.get(kindId(entry))?.watch?.resource,
    };
  }

  /** Unsubscribes a Release and stops the watches that no other Release uses. */
  detach(release: string): void {
    this.#hub?.detach(release);
    const requested = this.#clusterByRelease.get(release);
    if (requested === undefined) return;
    this.#clusterByRelease.delete(release);
    const releases = this.#releasesByCluster.get(requested);
    releases?.delete(release);
    if (releases?.size === 0) this.#releasesByCluster.delete(requested);
    const cluster = this.#clusters.get(requested);
    if (!cluster) return;
    for (const id of cluster.kinds.keys()) this.#unsubscribe(cluster, id, release);
    if (cluster.kinds.size === 0) this.#clusters.delete(requested);
  }

  close(): void {
    this.#hub?.close();
    this.#stop();
    for (const cancel of this.#timers) cancel();
    for (const cluster of this.#clusters.values()) for (const kind of cluster.kinds.values()) kind.watch?.stop();
    this.#clusters.clear();
    this.#releasesByCluster.clear();
    this.#clusterByRelease.clear();
  }

  /** Returns the watches of a cluster. Existing watches are discarded if the connection was replaced. */
  #getWatches(key: string, target: Target): ClusterWatches {
    const existing = this.#clusters.get(key);
    if (existing?.target === target) return existing;
    for (const kind of existing?.kinds.values() ?? []) kind.watch?.stop();
    const cluster: ClusterWatches = { target, kinds: new Map() };
    this.#clusters.set(key, cluster);
    // Enqueue the cluster's Releases so that they recreate their watches.
    for (const release of this.#releasesByCluster.get(key) ?? []) {
      if (existing) this.handler.onWatchStateChange(release);
    }
    return cluster;
  }

  async #subscribe(
    cluster: ClusterWatches,
    id: string,
    entry: VersionedKey,
    release: string,
    eager: boolean,
  ): Promise<void> {
    let kind = cluster.kinds.get(id);
    const now = this.clock.monotonic();
    if (!kind) {
      const observers = this.source === "Foreign" || isObserved(entry) ? new ObserverIndex() : undefined;
      cluster.kinds.set(id, kind = { releases: new Set(), observers, discoveredAt: -Infinity, retries: 0 });
    }
    kind.releases.add(release);
    if (kind.watch || now - kind.discoveredAt < (eager ? EAGER_DISCOVERY_RETRY_MS : DISCOVERY_RETRY_MS)) return;
    const { group, kind: name, version } = entry;
    const { target } = cluster;
    let resource: Resource | undefined;
    let discoveryError: string | undefined;
    try {
      resource = (version ? await target.resourceFor({ group, kind: name, version }) : undefined) ??
        await target.resourceFor({ group, kind: name });
    } catch (error) {
      // An unavailable aggregated API must not affect objects of other kinds.
      if (!(error instanceof DiscoveryError)) throw error;
      discoveryError = error.message;
    }
    kind.discoveredAt = now;
    kind.discoveryError = discoveryError;
    if (!resource) this.#retryDiscovery(kind);
    // During discovery, another reconcile may have started the watch, or all Releases may have detached.
    if (!resource || kind.watch || cluster.kinds.get(id) !== kind) return;
    const { observers } = kind;
    kind.watch = new KindWatch(target, resource, this.clock, {
      onChange: (object, old, initial) => {
        this.handler.onObject?.(target.key, object, old);
        const latest = object ?? old!;
        const entry = entryId(toEntryKey(latest));
        for (const release of observers?.get(entry) ?? [getOwner(latest) ?? (old && getOwner(old))]) {
          if (release) this.handler.onChange({ release, entry, object, old, initial });
        }
      },
      onWatchStateChange: (release) => this.handler.onWatchStateChange(release),
    }, this.source === "Foreign" ? "Foreign" : observers ? "Observed" : "Owned");
    // The other Releases attached before the watch existed. Enqueue them, so that they start to follow their objects.
    for (const other of kind.releases) if (other !== release) this.handler.onWatchStateChange(other);
  }

  /**
   * Enqueues the Releases of a kind that discovery did not find, with backoff. No event announces that a cluster has
   * started to serve a kind, so their reconciles must repeat the discovery.
   */
  #retryDiscovery(kind: KindState): void {
    if (kind.isRetryScheduled) return;
    kind.isRetryScheduled = true;
    this.#schedule(backoffDelay(kind.retries++, { minMs: 5_000, maxMs: DISCOVERY_RETRY_MS, jitter: 0 }), () => {
      kind.isRetryScheduled = false;
      kind.discoveredAt = -Infinity;
      if (!kind.watch) kind.releases.forEach((release) => this.handler.onWatchStateChange(release));
    });
  }

  #schedule(ms: number, callback: () => unknown): void {
    const cancel = this.clock.after(ms, () => {
      this.#timers.delete(cancel);
      callback();
    });
    this.#timers.add(cancel);
  }

  #unsubscribe(cluster: ClusterWatches, id: string, release: string): void {
    const kind = cluster.kinds.get(id);
    if (!kind?.releases.delete(release)) return;
    kind.observers?.set(release, []);
    kind.watch?.follow(release, []);
    if (kind.releases.size === 0) cluster.kinds.delete(id);
  }
}

function lookup(cluster: ClusterWatches, entry: VersionedKey): Observation {
  const kind = cluster.kinds.get(kindId(entry));
  if (kind?.watch) return kind.watch.lookup(entry);
  return kind?.discoveryError ? { kind: "unwatchable", message: kind.discoveryError } : { kind: "unserved" };
}

function kindId(entry: VersionedKey): string {
  return `${entry.group}|${entry.kind}|${entry.version ?? ""}|${isObserved(entry)}`;
}

function getOwner(object: Unstructured): string | undefined {
  return object.metadata.annotations?.[OWNER_ANNOTATION];
}

/** Finds the observe-only Releases of an object, which has no owner label that would name them. */
class ObserverIndex {
  readonly #idsByRelease = new Map<string, string[]>();
  readonly #releasesById = new Map<string, Set<string>>();

  /** Replaces the objects that a Release observes. */
  set(release: string, entries: readonly EntryKey[]): void {
    for (const id of this.#idsByRelease.get(release) ?? []) {
      const releases = this.#releasesById.get(id);
      if (releases?.delete(release) && releases.size === 0) this.#releasesById.delete(id);
    }
    const ids = entries.map(entryId);
    for (const id of ids) this.#releasesById.set(id, (this.#releasesById.get(id) ?? new Set<string>()).add(release));
    if (ids.length > 0) this.#idsByRelease.set(release, ids);
    else this.#idsByRelease.delete(release);
  }

  get(id: string): Iterable<string> {
    return this.#releasesById.get(id) ?? [];
  }
}
