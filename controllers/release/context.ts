/** The inputs of the reconcile steps. Each step declares the members that it reads. @module */
import type {
  Cluster,
  GitRepository,
  Grant,
  GrantLister,
  HealthRuleObject,
  HelmRegistry,
  OCIRegistry,
  Release,
  ReleaseInventory,
  ReleaseStatus,
  RequestedArtifact,
} from "../../shared/api/mod.ts";
import type { Clock, Metrics } from "../../shared/base/runtime/mod.ts";
import type { Target, Targets } from "../../shared/cluster/target/mod.ts";
import type { Informer, KubeClient, Unstructured } from "../../shared/kube/client/mod.ts";
import type { EventRecorder } from "../../shared/kube/controller/mod.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import type { MissingDependencyCache } from "../../shared/render/pipeline/mod.ts";
import type { Shard } from "../../shared/role/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import type { WriterDeps } from "../../shared/status/release/mod.ts";
import type { ReleaseCaches } from "./caches/cache_store.ts";
import type { ForeignReleases } from "./peers/foreign_releases.ts";
import type { PeerReleases } from "./peers/peers.ts";
import type { ReferenceOwners } from "./render/reference_owners.ts";
import type { ReferenceWatches } from "../../shared/render/inputs/mod.ts";
import type { Rendered, Renderer } from "./render/renderer.ts";
import type { SetPreviews } from "./render/set_previews.ts";
import type { StatusWriter } from "./common/status_writer.ts";

/** Clients and informers that all reconciles share. */
export interface ReconcilerDeps {
  client: KubeClient;
  targets: Targets;
  artifacts: ArtifactStore;
  events: EventRecorder;
  metrics: Metrics;
  clock: Clock;
  writer: WriterDeps;
  heartbeats?: HeartbeatMonitor;
  /**
   * `shard` and `foreign` are set if the controller is sharded. `releases` then contains only the Releases of this
   * shard's Clusters.
   */
  shard?: Shard;
  foreign?: ForeignReleases | undefined;
  peers: PeerReleases;
  renderer: Renderer;
  setPreviews: SetPreviews;
  references: ReferenceWatches;
  referenceOwners: Pick<ReferenceOwners, "listManaged">;
  missingDependencies: MissingDependencyCache;
  releases: Informer<Release>;
  inventories: Informer<ReleaseInventory>;
  healthRules: Informer<HealthRuleObject>;
  clusters: Informer<Cluster>;
  grants: Informer<Grant>;
  listGrants: GrantLister;
  repositories: Informer<GitRepository>;
  registries: Readonly<Record<RequestedArtifact["kind"], Informer<HelmRegistry | OCIRegistry>>>;
  /** Keys of Clusters whose connection was lost. */
  lostClusters: Set<string>;
  /** Keys of Releases that wait for their chart's dependencies to be fetched. */
  waitingForCharts: Set<string>;
}

export interface ReconcileContext extends ReconcilerDeps, ReleaseCaches {
  release: Release;
  /**
   * The stored status, plus the pending requests that `recordRequests` added. In a {@link RolloutContext}, it also
   * contains what `recordStart` added.
   */
  status: Readonly<ReleaseStatus>;
  statusWriter: StatusWriter;
  /**
   * The value of the sync-requested-at annotation. While a new request waits for its source to be fetched or for a
   * freeze to end, this is still the last request that was handled.
   */
  syncRequest: string | undefined;
  /** Start of the reconcile in ms, for timeouts and retries. It does not jump when the wall clock does. */
  now: number;
  /** Start of the reconcile by the wall clock, for the expiry of pins and mutations and for timestamps of other systems. */
  wallTime: number;
  /** Start of the reconcile by the monotonic clock. */
  startedAt: number;
  signal: AbortSignal;
  /** A message that explains why the health loop's results for this Release are stale. Unset if they are current. */
  healthOutage?: string | undefined;
  /** When the last outage of the health loop ended, comparable with `now`, or 0. */
  healthRecoveredAt: number;
  /** Returns the cached inventory, or the last written one if that is newer. */
  inventory(): ReleaseInventory | undefined;
}

/** The context of a reconcile once its target cluster and desired state are known. */
export interface RolloutContext extends ReconcileContext {
  target: Target;
  rendered: Rendered;
  /** The rendered objects, including hooks, with mutations and suspension applied. */
  objects: readonly Unstructured[];
  /**
   * Writes the status early, with `Applied=Unknown` and this message. Call it before a side effect that the controller
   * must know about after a restart, such as the start of a rollout or the recreation of an object.
   */
  checkpoint(message: string): Promise<void>;
}

/** The part of the context that is needed to connect to a Release's target cluster. */
export type TargetDeps = Uses<"targets" | "clusters" | "listGrants">;

/** The part of the context that a step reads. */
export type Uses<K extends keyof RolloutContext> = Pick<RolloutContext, K>;
