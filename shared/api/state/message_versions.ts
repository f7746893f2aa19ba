/**
 * Chooses the commit that a status message mentions, so that it agrees with the web UI and the CLI. They show the last
 * commit that changed the application's files, which can be older than the fetched commit (see named_version.ts).
 * @module
 */
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { parseCommit } from "../queries/revision.ts";
import { findVersion } from "./named_version.ts";

/**
 * Returns the revision to show for a Render (a stored snapshot of rendered manifests). For the Render of the latest
 * rollout, that is the last commit that changed the files it was rendered from. Only the history records that commit,
 * so for a Render whose rollout has not started, this returns `revision` unchanged.
 */
export function nameRender(
  { release, status }: { release: Release; status: NonNullable<Release["status"]> },
  { renderRef, revision }: { renderRef: string; revision: string },
): string {
  if (status.history?.at(-1)?.renderRef !== renderRef) return revision;
  return findVersion({ ...release, status }, { renderRef, revision }).revision;
}

/** Returns the revision to show for the last manifests that were fully applied, as {@link findVersion} chooses it. */
export function nameAppliedRender(release: Release): string | undefined {
  const { source, renderRef = "" } = release.status ?? {};
  return source && findVersion(release, { renderRef, revision: source.revision }).revision;
}

/**
 * Replaces each fetched commit in a Release's message with the last commit that changed the application's files, which
 * is the one that the ReleaseSet shows. A Release that waits or cannot render mentions the fetched commit that its set
 * gave it, because it learns the last changing commit only when its rollout starts.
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
