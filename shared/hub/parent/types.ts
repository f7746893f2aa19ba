/** The inputs of the comparison between a child and its parent. @module */
import type { Release } from "../../api/mod.ts";
import type { Informer, KubeClient, KubeObject } from "../../kube/client/mod.ts";
import type { ArtifactStore } from "../../render/artifact/mod.ts";
import type { Shard } from "../../role/mod.ts";
import type { SourceDeps } from "../source_use/mod.ts";

export interface ParentDeps extends SourceDeps {
  releases: Informer<Release>;
  client: KubeClient;
  artifacts: Pick<ArtifactStore, "files">;
  shard?: Shard;
  signal: AbortSignal;
}

/** An object that a Release may manage, and that is an input of a render. */
export interface Child {
  kind: "Release" | "ReleaseSet" | "ConfigMap" | "Secret";
  /** Of a ConfigMap or Secret, only the metadata is needed. */
  object: Pick<KubeObject, "metadata"> & { spec?: unknown };
  /** The object does not exist yet, and its metadata names the Release that may be about to create it. */
  isMissing?: boolean;
  /** The UID of the Release or ReleaseSet that renders it. */
  readerUid: string | undefined;
  /** The revisions that the render is about to read. `use` is an entry of `listSourceUses`. */
  reads: readonly { use: Release; revision: string | undefined }[];
}
