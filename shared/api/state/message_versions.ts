/** Gives the revisions in messages the names under which the pages and commands show those versions. @module */
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { parseCommit } from "../queries/revision.ts";
import { findVersion } from "./named_version.ts";

/** Names a Render of the latest rollout. Any other one has no name in the history yet, and keeps its revision. */
export function nameRender(
  { release, status }: { release: Release; status: NonNullable<Release["status"]> },
  { renderRef, revision }: { renderRef: string; revision: string },
): string {
  if (status.history?.at(-1)?.renderRef !== renderRef) return revision;
  return findVersion({ ...release, status }, { renderRef, revision }).revision;
}

/** Names the last Render that was fully applied. */
export function nameAppliedRender(release: Release): string | undefined {
  const { source, renderRef = "" } = release.status ?? {};
  return source && findVersion(release, { renderRef, revision: source.revision }).revision;
}

/**
 * Replaces the commits to which a set has pinned its Releases with those that name its revisions. A Release learns that
 * name only when its rollout starts, so the message of one that waits or cannot render has the pinned commit.
 */
export function nameCommits({ status }: Pick<ReleaseSet, "status">, message: string): string {
  const all = (status?.revisions ?? []).flatMap((
    { sources = [], original },
  ) => [...sources, ...original?.sources ?? []]);
  return all.reduce((text, { revision, changedBy }) => {
    const [pinned, name] = [revision, changedBy?.revision].map(parseCommit);
    return pinned && name ? text.replaceAll(pinned, name) : text;
  }, message);
}
