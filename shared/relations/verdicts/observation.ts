/** What a wait compares a Release with, and its result. @module */
import {
  followsSameRef,
  type GitRepository,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  type SourceRef,
} from "../../api/mod.ts";
import type { Fetch } from "../../api/state/mod.ts";
import { digestFollowedRef } from "../../hub/source_use/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";

/**
 * `failsIfLasting` is the error for a cause that only a user can end, but by changing another object. No generation shows
 * whether the status has caught up with such a change, so the wait allows a few seconds for that.
 */
export type Progress<T> = { done: T } | { failed: string } | { pending: string; failsIfLasting?: string };

export interface SourceState extends Fetch {
  /** Kind and name, for messages. */
  title: string;
  ref: SourceRef;
  /** A user who may not read the source gets only some fields, without the address. */
  object: GitRepository & { refDigest?: string };
  /** The revision that the Release's ReleaseSet follows, if it has the same files for the Release as `revision`. */
  equivalentRevision?: string | undefined;
}

/** Omits the sources and generators that do not exist or that the user may not read. */
export interface Sources {
  generators: Map<string, Release>;
  /** By the label of the input. */
  states: Map<string, SourceState>;
  /** Set if a user paused a source. */
  pauseWarning?: string | undefined;
}

/** Whether the sources are two GitRepositories that get the same commits. */
export function areTwins(a: SourceState | undefined, b: SourceState | undefined): boolean {
  if (!a || !b || keyOf(a.object) === keyOf(b.object)) return false;
  // The digest of a set's copy is that of its original, but the copy stays at one commit.
  const hasSnapshot = [a, b].some(({ object }) => object.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]);
  return !(hasSnapshot && (a.object.refDigest || b.object.refDigest)) && followSameBranch(a.object, b.object);
}

/** Compares two sources, even if the user may not read their addresses. */
function followSameBranch(a: SourceState["object"], b: SourceState["object"]): boolean {
  if (a.kind === "GitRepository" && b.kind === "GitRepository") return followsSameRef(a, b);
  const [one, other] = [a, b].map((source) =>
    source.kind === "GitRepository" ? digestFollowedRef(source) : source.refDigest
  );
  return one !== undefined && one === other;
}
