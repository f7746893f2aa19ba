/** What the modules that pin a set's inputs need. @module */
import type {
  GitRepository,
  GrantLister,
  HelmRegistry,
  OCIRegistry,
  Release,
  RequestedArtifact,
} from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import type { Informer, KubeClient } from "../../../shared/kube/client/mod.ts";
import type { InputStore } from "../../../shared/render/pipeline/mod.ts";
import type { DataWatches } from "./data_watches.ts";
import type { SourceCache } from "./source_cache.ts";

export type Registries = Readonly<Record<RequestedArtifact["kind"], Informer<HelmRegistry | OCIRegistry>>>;

export interface PinDeps {
  client: KubeClient;
  clock: Clock;
  artifacts: InputStore;
  releases: Informer<Release>;
  repositories: Informer<GitRepository>;
  registries: Registries;
  listGrants: GrantLister;
  dataWatches?: DataWatches | undefined;
  sourceCache: SourceCache;
}
