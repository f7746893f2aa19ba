/** Gathers a set, its Clusters, its revisions and its caches for one reconcile. @module */
import type { Cluster, ReleaseSet } from "../../shared/api/mod.ts";
import { selectsCluster } from "../../shared/api/releaseset/mod.ts";
import type { SetDeps } from "./deps.ts";
import { listMembers, listUsableClusters } from "./indexes.ts";
import { InstallPreviews } from "./install_previews.ts";
import { SoakTimer } from "../../shared/releaseset/steps/mod.ts";
import { LackingSecrets } from "./lacking_secrets.ts";
import { DelayTimer } from "./removal/delay_timer.ts";
import { InputReader } from "./revisions/current_inputs.ts";
import { InputDifferences } from "./revisions/differences.ts";
import { RollbackComparisons } from "./revisions/rollback_comparisons.ts";
import { type Revisions, RevisionStore } from "./revisions/store.ts";
import type { SharedSnapshots } from "./sources/shared_snapshots.ts";
import { type FetchedSyncRequest, readSyncRequest } from "./sync_request.ts";
import { WorkloadPreviews } from "./workload_previews.ts";
import { ReleaseWriter } from "./writes.ts";

/** State cached for one set between reconciles. Losing it costs extra requests, and soak time since its last record. */
interface SetCache {
  uid: string;
  /** `spec.clusters.namespace`, from which the cached revisions build their Releases. */
  clusterNamespace: string | undefined;
  inputs: InputReader;
  store: RevisionStore;
  writer: ReleaseWriter;
  previews: InstallPreviews;
  workloads: WorkloadPreviews;
  differences: InputDifferences;
  rollbacks: RollbackComparisons;
  secrets: LackingSecrets;
  soakTimer: SoakTimer;
  delayTimer: DelayTimer;
  inputsDigest?: { key: string; value: string };
}

/** One reconcile of a set. */
export interface Pass {
  set: ReleaseSet;
  cache: SetCache;
  /** The Clusters that `spec.clusters` selects, by name. */
  selected: readonly Cluster[];
  revisions: Revisions;
  /** The sync request whose fetches had finished before the sources were read. */
  sync: FetchedSyncRequest | undefined;
  now: number;
  signal: AbortSignal;
}

export async function load(deps: SetDeps, cache: SetCache, set: ReleaseSet, signal: AbortSignal): Promise<Pass> {
  const now = deps.clock.now();
  const selected = listUsableClusters(deps, set)
    .filter((cluster) => !cluster.metadata.deletionTimestamp && selectsCluster(set.spec.clusters, cluster))
    .sort((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  const sync = readSyncRequest(deps, set, () => listMembers(deps.releases, set));
  const { uses } = cache.inputs.sourceCache;
  uses.startLoading(set);
  const revisions = await cache.store.load(set, signal);
  uses.cover(set, [...revisions.loaded.values()].map(({ pins }) => pins));
  uses.newest = revisions.loaded.get(revisions.progress.revisions[0]?.revision ?? "")?.pins;
  return { set, cache, selected, sync, revisions, now, signal };
}

export class SetCaches {
  readonly #caches = new Map<string, SetCache>();

  constructor(private readonly deps: SetDeps, private readonly snapshots: SharedSnapshots) {}

  get(key: string, set: ReleaseSet): SetCache {
    const { uid = "" } = set.metadata;
    const known = this.#caches.get(key);
    const clusterNamespace = set.spec.clusters.namespace;
    if (known?.uid === uid && known.clusterNamespace === clusterNamespace) return known;
    this.forget(key);
    const store = new RevisionStore(this.deps);
    const cache = {
      uid,
      clusterNamespace,
      store,
      inputs: new InputReader(set, this.snapshots.add(key)),
      writer: new ReleaseWriter(this.deps),
      previews: new InstallPreviews(this.deps, key),
      workloads: new WorkloadPreviews(this.deps.previewRenderer, key),
      differences: new InputDifferences(this.deps, set.metadata),
      rollbacks: new RollbackComparisons(this.deps.previewRenderer, key),
      secrets: new LackingSecrets(this.deps.client, set.metadata),
      soakTimer: new SoakTimer(),
      delayTimer: new DelayTimer(),
    };
    this.#caches.set(key, cache);
    return cache;
  }

  peek(key: string): SetCache | undefined {
    return this.#caches.get(key);
  }

  forget(key: string): void {
    this.#caches.get(key)?.previews.close();
    this.#caches.get(key)?.workloads.deleteUnused();
    this.#caches.get(key)?.rollbacks.close();
    this.#caches.delete(key);
    this.snapshots.forget(key);
    this.deps.dataWatches?.follow(key, []);
  }
}
