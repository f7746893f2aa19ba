/** Schedules the search for untracked objects. It has its own queue, so that a search never delays a probe. @module */
import { type Cluster, type ClusterStatus, SYNC_REQUESTED_AT } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { TargetError } from "../../shared/cluster/target/mod.ts";
import { type Informer, keyOf, TransportError } from "../../shared/kube/client/mod.ts";
import type { Action } from "../../shared/kube/controller/mod.ts";

const MIN_INTERVAL_MS = 600_000;
/** The interval grows with the number of Clusters, to one hour for 1,000, which keeps the request rate constant. */
const INTERVAL_PER_CLUSTER_MS = 3_600;
const RETRY_MS = 60_000;

interface ScannerDeps {
  clock: Clock;
  clusters: Pick<Informer<Cluster>, "get" | "size">;
  search(cluster: Cluster, signal: AbortSignal): Promise<ClusterStatus["untracked"]>;
  /** Called when there is a result for the Cluster's status. */
  onResult(key: string): void;
}

interface Scan {
  uid: string | undefined;
  due: number;
  /** The last sync request that was seen. */
  request: string | undefined;
  result?: ClusterStatus["untracked"];
}

export class UntrackedScanner {
  readonly #scans = new Map<string, Scan>();

  constructor(private readonly deps: ScannerDeps) {}

  /** Returns the latest result of this process, if there is one. */
  getResult(cluster: Cluster): ClusterStatus["untracked"] {
    const scan = this.#scans.get(keyOf(cluster));
    return scan?.uid === cluster.metadata.uid ? scan?.result : undefined;
  }

  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const { clock, clusters, search, onResult } = this.deps;
    const cluster = clusters.get(key);
    if (!cluster) {
      this.#scans.delete(key);
      return { await: "change" };
    }
    const { uid, annotations } = cluster.metadata;
    const request = annotations?.[SYNC_REQUESTED_AT];
    const interval = Math.max(MIN_INTERVAL_MS, clusters.size * INTERVAL_PER_CLUSTER_MS);
    let scan = this.#scans.get(key);
    if (!scan || scan.uid !== uid) {
      const due = clock.monotonic() + interval * (0.2 + 0.8 * Math.random());
      this.#scans.set(key, scan = { uid, due, request: cluster.status?.handledSyncRequest });
    }
    if (clock.monotonic() >= scan.due || request && request !== scan.request) {
      // Reschedule first, so that a search that fails or times out is not repeated immediately.
      scan.request = request;
      scan.due = clock.monotonic() + interval;
      try {
        scan.result = await search(cluster, signal);
        onResult(key);
      } catch (error) {
        if (!(error instanceof TargetError || error instanceof TransportError)) throw error;
        scan.due = clock.monotonic() + RETRY_MS + interval * 0.2 * Math.random();
      }
    }
    return { after: Math.max(1, scan.due - clock.monotonic()) };
  }
}
