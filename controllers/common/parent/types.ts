/** The inputs of the comparison between a child and its parent. @module */
import type { Release, ReleaseSet } from "../../../shared/api/mod.ts";
import type { Informer, KubeClient } from "../../../shared/kube/client/mod.ts";
import type { Shard } from "../../../shared/role/mod.ts";
import type { SourceDeps } from "../source_use/mod.ts";

export interface ParentDeps extends SourceDeps {
  releases: Informer<Release>;
  client: KubeClient;
  shard?: Shard;
  signal: AbortSignal;
}

export interface Child {
  kind: "Release" | "ReleaseSet";
  object: Release | ReleaseSet;
  /** The revisions that it is about to read. `use` is an entry of `listSourceUses`. */
  reads: readonly { use: Release; revision: string | undefined }[];
  /** The ConfigMaps and Secrets of its namespace that are inputs of its render. */
  references: readonly { kind: string; name: string }[];
}
