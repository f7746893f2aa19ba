/** Finds the version under which users know a Render of a Release. @module */
import { type HistoryEntry, withChangingCommit } from "../history/mod.ts";
import type { Release } from "../kinds/types.ts";
import { activeRender } from "../queries/active_render.ts";
import { readRevision } from "./versions.ts";

export type NamedVersion = Pick<HistoryEntry, "revision" | "commit" | "changedBy">;
export type RenderKey = NamedVersion & { renderRef: string; time?: string };

/** Returns the last commit that changed the Render's inputs, so that a commit to another application does not rename it. */
export function findVersion({ status }: Release, render: RenderKey): NamedVersion {
  const { history = [], next } = status ?? {};
  const rollouts = history.filter(({ renderRef }) => renderRef === render.renderRef);
  const own = rollouts.findLast(({ revision }) => revision === render.revision);
  // A pending revert has the Render of an earlier commit.
  return withChangingCommit(render === next ? own ?? render : own ?? rollouts.at(-1) ?? render);
}

/** Like {@link readRevision}, but returns the commit that names that version. A rollout counts once it is applied. */
export function readAppliedName(release: Release): string | undefined {
  const { spec, status } = release;
  const revision = readRevision(release);
  if (!spec.source.git || !revision) return revision;
  if (status!.observedSince) return readNamedRevision(release);
  return status!.renderRef ? findVersion(release, { revision, renderRef: status!.renderRef }).revision : revision;
}

/** Returns the revision that names what the Release has deployed, or what an observing one is compared with. */
export function readNamedRevision(release: Release): string | undefined {
  const { status } = release;
  const render = status?.observedSince ? status.next : activeRender(status);
  return render && findVersion(release, render).revision;
}
