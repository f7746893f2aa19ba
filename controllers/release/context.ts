/** The inputs of the reconcile steps. Each step declares the members that it reads. @module */
import type { ReferenceVersions } from "../../shared/api/state/mod.ts";
import type { HealthRuleObject, ReleaseSet } from "../../shared/api/mod.ts";
import type { Metrics } from "../../shared/base/runtime/mod.ts";
import type { Informer } from "../../shared/kube/client/mod.ts";
import type { EventRecorder } from "../../shared/kube/controller/mod.ts";
import type { WriterDeps } from "../../shared/status/release/mod.ts";
import type { ReleaseCaches } from "./caches/cache_store.ts";
import type { ReferenceOwners } from "./render/reference_owners.ts";
import type { ReferenceWatches } from "../../shared/render/inputs/mod.ts";
import type { DeferredCommits } from "./common/deferred_commits.ts";
import type { StatusWriter } from "./common/status_writer.ts";
import type { ReleaseContext, ReleaseDeps, RenderContext } from "../../shared/release/context.ts";
import type { PreviewRenderer } from "../../shared/release/render/preview_renderer.ts";
import type { SetRevisions } from "./render/set_revisions.ts";

/** Clients and informers that all reconciles share. */
export interface ReconcilerDeps extends ReleaseDeps {
  events: EventRecorder;
  metrics: Metrics;
  writer: WriterDeps;
  commits: DeferredCommits;
  previews: PreviewRenderer;
  setRevisions: SetRevisions;
  references: ReferenceWatches;
  referenceOwners: Pick<ReferenceOwners, "listManaged">;
  sets: Informer<ReleaseSet>;
  healthRules: Informer<HealthRuleObject>;
  /** Keys of Clusters whose connection was lost. */
  lostClusters: Set<string>;
  /** Keys of Releases that wait for their chart's dependencies to be fetched. */
  waitingForCharts: Set<string>;
  /**
   * The versions of the ConfigMaps and Secrets that each Release read in its latest reconcile, by the Release's key.
   * The Release's status reports them only later.
   */
  valueReads: Map<string, ReferenceVersions>;
  /** Keys of Releases whose running render is slow, not counting its waits. */
  slowRenders: Set<string>;
}

export interface ReconcileContext extends ReleaseContext, ReconcilerDeps, ReleaseCaches {
  statusWriter: StatusWriter;
  /** Start of the reconcile in ms, for timeouts and retries. It does not jump when the wall clock does. */
  now: number;
  /** Start of the reconcile by the monotonic clock. */
  startedAt: number;
  /** A message that explains why the health loop's results for this Release are stale. Unset if they are current. */
  healthOutage?: string | undefined;
  /** When the last outage of the health loop ended, comparable with `now`, or 0. */
  healthRecoveredAt: number;
}

/** The context of a reconcile once its target cluster and desired state are known. */
export interface RolloutContext extends ReconcileContext, RenderContext {
  /**
   * Writes the status early, with `Applied=Unknown` and this message. Call it before a side effect that the controller
   * must know about after a restart, such as the start of a rollout or the recreation of an object.
   */
  checkpoint(message: string): Promise<void>;
}

/** The part of the context that a step reads. */
export type Uses<K extends keyof RolloutContext> = Pick<RolloutContext, K>;
