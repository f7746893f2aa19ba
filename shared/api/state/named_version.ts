/** Finds the version to show for a Render of a Release, which is the last commit that changed its inputs. @module */
import { type HistoryEntry, withChangingCommit } from "../history/mod.ts";
import type { Release } from "../kinds/types.ts";
import { activeRender } from "../queries/active_render.ts";
import { readRevision } from "./versions.ts";

export type NamedVersion = Pick<HistoryEntry, "revision" | "commit" | "changedBy">;
export type RenderKey = NamedVersion & { renderRef: string; time?: string };

/**
 * Returns the last commit that changed the Render's inputs. A commit to another application therefore does not change
 * the version that is shown.
 */
export function findVersion({ status }: Release, render: RenderKey): NamedVersion {
  const { history = [], next } = status ?? {};
  const rollouts = history.filter(({ renderRef }) => renderRef === render.renderRef);
  const own = rollouts.findLast(({ revision }) => revision === render.revision);
  // A pending revert has the same Render as an earlier commit, and must not be named after that commit's rollout.
  return withChangingCommit(render === next ? own ?? render : own ?? rollouts.at(-1) ?? render);
}

/**
 * Like {@link readRevision}, but returns the last commit that changed the inputs of that revision. The result changes
 * only once a rollout is applied.
 */
export function readAppliedName(release: Release): string | undefined {
  const { spec, status } = release;
  const revision = readRevision(release);
  if (!spec.source.git || !revision) return revision;
  if (status!.observedSince) return readNamedRevision(release);
  return status!.renderRef ? findVersion(release, { revision, renderRef: status!.renderRef }).revision : revision;
}

/**
 * Returns the revision to show for the Release's active Render. For an observing Release, it uses the Render that the
 * cluster is compared with.
 */
export function readNamedRevision(release: Release): string | undefined {
  const { status } = release;
  const render = status?.observedSince ? status.next : activeRender(status);
  return render && findVersion(release, render).revision;
}
