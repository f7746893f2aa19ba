/** How the plan role uses the decisions of the ReleaseSet controller, without importing that role. @module */
import type { Cluster, GrantLister, Release } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import type { ParentDeps } from "../parent/mod.ts";
import type { PullRequestSelection, SetResolution } from "../release_set/mod.ts";

/** A set and the objects around it, on one side of a change. */
export interface SetPreviewInput extends SetResolution {
  pullRequests: PullRequestSelection | undefined;
  /** All Clusters, by `namespace/name`. */
  clusters: ReadonlyMap<string, Cluster>;
  listGrants: GrantLister;
  /** The existing Releases that have the set's label. */
  releases: readonly Release[];
  /** In ms since the epoch. */
  now: number;
}

export interface PreviewedMember {
  cluster: string;
  item: string | undefined;
  live: Release | undefined;
  /** The desired Release without pins, or why the set cannot write it. */
  content: ReleaseContent | string;
  /** What an update waits for. */
  holds: string[];
}

export interface PreviewedSet {
  /** By the name of the Release. */
  members: ReadonlyMap<string, PreviewedMember>;
  /** The names of the unmatched Releases that the set deletes, with what each deletion waits for. */
  deletions: ReadonlyMap<string, string[]>;
}

/** Returns a message if the set exceeds a limit. It writes nothing. */
export type PreviewSet = (deps: ParentDeps, input: SetPreviewInput) => Promise<PreviewedSet | string>;
