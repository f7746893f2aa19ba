/** The health loop's in-memory state for one Release. It is not preserved across restarts. @module */
import type { InventoryEntry } from "../../shared/api/mod.ts";
import type { ObservedVersion } from "../../shared/cluster/health/mod.ts";
import { isOlder, type Unstructured } from "../../shared/kube/client/mod.ts";
import { ReleaseCache } from "../live/mod.ts";
import { HealthSpans } from "./health_spans.ts";
import type { NodeLossWatch } from "./pods/lost_nodes.ts";
import type { Period } from "./pods/verdict.ts";
import type { PodFacts, PodTracker } from "./pods/tracker.ts";

export interface EntryCache {
  /** The latest Render for which the object is known to have been read after the apply. */
  confirmedRenderRef?: string;
  /** The monotonic time at which the loop began to wait for the object's watch event in a first rollout. */
  awaitedSince?: number;
  /** The object from a consistent list, which is used until the watch cache catches up. */
  listed?: Unstructured;
  /**
   * Whether `listed` has not been assessed yet. Later, it no longer proves that the object exists, because a watch that
   * has no such object may have seen its deletion.
   */
  justListed?: boolean;
  /** The monotonic time at which a GET request confirmed that the object does not exist. */
  absentAt?: number;
  /** The version of the object that was last Healthy. */
  lastHealthy?: InventoryEntry["lastHealthy"];
  /**
   * The last generation and status of a custom object whose operator reports no `observedGeneration`. They show whether
   * the operator has reacted to a spec change.
   */
  version?: ObservedVersion | undefined;
  pods?: PodTracker;
  /** Checks the workload's Pods for lost nodes. It is set only while the workload is unhealthy. */
  nodes?: NodeLossWatch | undefined;
  /** What is known about an object without a tracker. */
  facts?: PodFacts | undefined;
  period?: Period | undefined;
  /** Since when a CronJob has had a run that is not getting on, in ms on the cluster's clock. */
  waitingSince?: number | undefined;
}

export class HealthCache extends ReleaseCache {
  readonly entries = new Map<string, EntryCache>();
  /** The final state of Jobs and hook objects that finished and were then deleted, by entry ID. */
  readonly finished = new Map<string, Unstructured>();
  /** The monotonic time at which an object of the Release was first assessed as Progressing. */
  progressingSince: number | undefined;
  /**
   * Whether a Render or the one before it used values from a Secret, by `renderRef`. If so, the messages of custom
   * health rules must not quote the object.
   */
  readonly hasSecretInputs = new Map<string, boolean>();
  readonly spans = new HealthSpans();

  entry(id: string): EntryCache {
    return this.entries.getOrInsert(id, {});
  }

  /** Drops the state of all entries that are not in `ids`. Finished objects are retained while hooks are running. */
  retain(ids: ReadonlySet<string>, hasRunningHooks: boolean): void {
    for (const id of this.entries.keys()) if (!ids.has(id)) this.entries.delete(id);
    for (const id of this.finished.keys()) if (!hasRunningHooks && !ids.has(id)) this.finished.delete(id);
  }
}

/** Returns the newer of the watched and the listed object. Drops the listed object once the watch has caught up. */
export function selectNewest(entry: EntryCache, cached: Unstructured | undefined): Unstructured | undefined {
  const { listed } = entry;
  if (!listed) return cached;
  if (cached && !isOlder(cached.metadata.resourceVersion ?? "", listed.metadata.resourceVersion ?? "")) {
    delete entry.listed;
    return cached;
  }
  return listed;
}
