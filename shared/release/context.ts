/** The inputs of the decisions about a Release. They include no writer. Each function declares the ones that it reads. @module */
import type { Target } from "../cluster/target/mod.ts";
import type { KubeClient, Unstructured } from "../kube/client/mod.ts";
import type { ArtifactStore } from "../render/artifact/mod.ts";
import type { Clock } from "../base/runtime/mod.ts";
import type { HeartbeatMonitor } from "../status/heartbeat/mod.ts";
import type { Shard } from "../role/mod.ts";
import type { ForeignReleases } from "./peers/foreign_releases.ts";
import type { PeerReleases } from "./peers/peers.ts";
import type { Rendered, Renderer } from "./render/renderer.ts";
import type { InputStore, MissingDependencyCache } from "../render/pipeline/mod.ts";
import type { Release, ReleaseInventory, ReleaseStatus } from "../api/mod.ts";
import type { ReleaseInformers, TargetDeps } from "./common/mod.ts";

export interface ReleaseDeps extends TargetDeps, ReleaseInformers {
  client: KubeClient;
  artifacts: ArtifactStore;
  clock: Clock;
  heartbeats?: HeartbeatMonitor;
  /**
   * `shard` and `foreign` are set if the controller is sharded. `releases` then contains only the Releases of this
   * shard's Clusters.
   */
  shard?: Shard;
  foreign?: ForeignReleases | undefined;
  peers: PeerReleases;
  renderer: Renderer;
  missingDependencies: MissingDependencyCache;
}

export interface ReleaseContext extends ReleaseDeps {
  release: Release;
  /**
   * The stored status, plus what the controller has added to it in this reconcile, such as pending requests.
   */
  status: Readonly<ReleaseStatus>;
  /** Start of the reconcile by the wall clock, for the expiry of pins and mutations and for timestamps of other systems. */
  wallTime: number;
  /**
   * The value of the sync-requested-at annotation. While a new request waits for its source to be fetched or for a
   * freeze to end, this is still the last request that was handled.
   */
  syncRequest: string | undefined;
  signal: AbortSignal;
  /** Returns the cached inventory, or the last written one if that is newer. */
  inventory(): ReleaseInventory | undefined;
}

/** The context once the target cluster and the Render are known. */
export interface RenderContext extends ReleaseContext {
  target: Target;
  rendered: Rendered;
  /** The rendered objects, including hooks, with mutations and suspension applied. */
  objects: readonly Unstructured[];
}

/** The part of the context that a step reads. */
export type Uses<K extends keyof RenderContext> = Pick<RenderContext, K>;

/** A gate only reads, and only from the hub and the sources. */
export type GateContext =
  & Uses<
    | "release"
    | "status"
    | "wallTime"
    | "inventory"
    | "releases"
    | "inventories"
    | "clusters"
    | "peers"
    | "foreign"
    | "shard"
    | "heartbeats"
    | "client"
    | "signal"
  >
  & { artifacts: InputStore };
