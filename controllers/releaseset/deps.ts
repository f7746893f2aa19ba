/** What the ReleaseSet reconciler reads and writes through. @module */
import type {
  Cluster,
  GitRepository,
  Grant,
  GrantLister,
  Release,
  ReleaseInventory,
  ReleaseSet,
} from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { Informer, KubeClient } from "../../shared/kube/client/mod.ts";
import type { EventRecorder } from "../../shared/kube/controller/mod.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import type { WriteThroughCache } from "../../shared/status/release/mod.ts";
import type { InstallRenderer } from "../../shared/release/preview/install_renderer.ts";
import type { CheckRunner } from "./checks/mod.ts";
import type { Registries } from "./sources/types.ts";

export interface SetDeps {
  client: KubeClient;
  artifacts: Pick<ArtifactStore, "pathDigest" | "files">;
  events: EventRecorder;
  clock: Clock;
  writeCache: WriteThroughCache;
  heartbeats?: HeartbeatMonitor;
  checks: Pick<CheckRunner, "reader" | "forget">;
  /** Without it, a Release that does not exist yet has no preview. */
  installRenderer?: InstallRenderer;
  sets: Informer<ReleaseSet>;
  releases: Informer<Release>;
  inventories: Pick<Informer<ReleaseInventory>, "get">;
  clusters: Informer<Cluster>;
  repositories: Informer<GitRepository>;
  registries: Registries;
  grants: Informer<Grant>;
  listGrants: GrantLister;
}
