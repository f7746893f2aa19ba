/** What the ReleaseSet reconciler reads and writes through. @module */
import type { ReleaseInventory, ReleaseSet } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { Informer, KubeClient } from "../../shared/kube/client/mod.ts";
import type { EventRecorder } from "../../shared/kube/controller/mod.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import type { WriteThroughCache } from "../../shared/status/release/mod.ts";
import type { CheckRunner } from "./checks/mod.ts";
import type { DataWatches } from "./sources/data_watches.ts";
import type { ReleaseInformers } from "../../shared/release/common/mod.ts";
import type { PreviewRenderer } from "../../shared/release/render/preview_renderer.ts";

export interface SetDeps extends Omit<ReleaseInformers, "inventories"> {
  client: KubeClient;
  artifacts: Pick<ArtifactStore, "pathDigest" | "files">;
  events: EventRecorder;
  clock: Clock;
  writeCache: WriteThroughCache;
  heartbeats?: HeartbeatMonitor;
  checks: Pick<CheckRunner, "reader" | "forget">;
  /** Without it, a Release that does not exist yet has no preview. */
  previewRenderer?: PreviewRenderer;
  /** Watches the ConfigMaps and Secrets that sets reference. If it is unset, each poll of a set reads them again. */
  dataWatches?: DataWatches;
  sets: Informer<ReleaseSet>;
  inventories: Pick<Informer<ReleaseInventory>, "get">;
}
