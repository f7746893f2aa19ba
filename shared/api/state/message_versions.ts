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
 * rollout, it returns the last commit that changed the Render's source files. For any other Render, it returns
 * `revision` unchanged, because `status.history` records that commit only when a rollout starts.
 */
export function nameRender(
  { release, status }: { release: Release; status: NonNullable<Release["status"]> },
  { renderRef, revision }: { renderRef: string; revision: string },
): string {
  if (status.history?.at(-1)?.renderRef !== renderRef) return revision;
  return findVersion({ ...release, status }, { renderRef, revision }).revision;
}

/**
 * Returns the revision to show for the last fully applied Render: the last commit that changed its source files, if
 * Convoy has recorded one, and otherwise the fetched revision.
 */
export function nameAppliedRender(release: Release): string | undefined {
  const { source, renderRef = "" } = release.status ?? {};
  return source && findVersion(release, { renderRef, revision: source.revision }).revision;
}

/**
 * Rewrites the commits in a Release's message to match those that its ReleaseSet shows. The set shows the last commit
 * that changed the application's files. A Release learns that commit only when its rollout starts. Until then, its
 * messages name the fetched commit, which can be newer.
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
