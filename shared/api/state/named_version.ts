/** Chooses the commit to show as the version of a Release's rendered manifests. @module */
import { type HistoryEntry, withChangingCommit } from "../history/mod.ts";
import type { Release } from "../kinds/types.ts";
import { activeRender } from "../queries/active_render.ts";
import { readRevision } from "./versions.ts";

export type NamedVersion = Pick<HistoryEntry, "revision" | "commit" | "changedBy">;
export type RenderKey = NamedVersion & { renderRef: string; time?: string };

/**
 * Returns the last commit that changed the files from which `render` was rendered. For example, if commit A changes
 * this application and the later commit B changes only another one, the version that is shown stays A.
 */
export function findVersion({ status }: Release, render: RenderKey): NamedVersion {
  const { history = [], next } = status ?? {};
  const rollouts = history.filter(({ renderRef }) => renderRef === render.renderRef);
  const own = rollouts.findLast(({ revision }) => revision === render.revision);
  // For the version that waits to be deployed (`next`), do not fall back to an earlier rollout of identical manifests.
  // Otherwise a Git revert would be shown as the old commit whose manifests it restores.
  return withChangingCommit(render === next ? own ?? render : own ?? rollouts.at(-1) ?? render);
}

/**
 * Returns the deployed revision, as it is shown to users. For a Git source, that is the last commit that changed the
 * application's files. During a rollout, it returns the previous version until the new one is fully applied. If the
 * Release only observes, it returns the revision that the cluster is compared with.
 */
export function readAppliedName(release: Release): string | undefined {
  const { spec, status } = release;
  const revision = readRevision(release);
  if (!spec.source.git || !revision) return revision;
  if (status!.observedSince) return readNamedRevision(release);
  return status!.renderRef ? findVersion(release, { revision, renderRef: status!.renderRef }).revision : revision;
}

/**
 * Returns the revision to show for the Release's current or last rollout. If the Release only observes, returns the
 * revision to show for its desired manifests.
 */
export function readNamedRevision(release: Release): string | undefined {
  const { status } = release;
  const render = status?.observedSince ? status.next : activeRender(status);
  return render && findVersion(release, render).revision;
}
