/** Makes messages name a version by the same commit as the web UI and the CLI do (see named_version.ts). @module */
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { parseCommit } from "../queries/revision.ts";
import { findVersion } from "./named_version.ts";

/**
 * Returns the revision to show for a Render. For the Render of the latest rollout, that is the last commit that changed
 * its inputs. Any other Render is not in the history yet, so its own revision is returned.
 */
export function nameRender(
  { release, status }: { release: Release; status: NonNullable<Release["status"]> },
  { renderRef, revision }: { renderRef: string; revision: string },
): string {
  if (status.history?.at(-1)?.renderRef !== renderRef) return revision;
  return findVersion({ ...release, status }, { renderRef, revision }).revision;
}

/** Returns the revision to show for the last Render that was fully applied. */
export function nameAppliedRender(release: Release): string | undefined {
  const { source, renderRef = "" } = release.status ?? {};
  return source && findVersion(release, { renderRef, revision: source.revision }).revision;
}

/**
 * Rewrites the commits in a message. A set pins its Releases to a commit, which is replaced with the last commit that
 * changed the revision's inputs. A Release that waits or cannot render reports the pinned commit, because it learns the
 * other one only when its rollout starts.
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
